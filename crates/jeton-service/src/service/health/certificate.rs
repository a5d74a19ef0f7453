//! The problems of the certificate of the links.

use jeton_core::problem::{Level, Problem, ProblemName};
use jeton_net::acme::AcmeStatus;
use jeton_net::tls::CertificateFault;

use crate::service::Service;

const SEE_GUIDE: &str = "see \"HTTPS\" in the manual";

/// What is known of the certificate that recipients see.
#[derive(Debug, Default)]
pub struct CertificateState {
    pub fault: Option<CertificateFault>,
    /// Whether it has signed itself.
    pub is_self_signed: bool,
    /// The state of its order, with `[acme]`.
    pub order: Option<AcmeStatus>,
}

impl CertificateState {
    /// Returns the problems of the certificate.
    #[must_use]
    pub fn problems(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        if let Some(fault) = self.fault {
            problems.push(fault.to_problem("the HTTPS certificate").with_remedy(SEE_GUIDE));
        }
        if let Some(order) = &self.order
            && let Some(cause) = order.trouble()
        {
            let is_dead = self.is_self_signed && order.last_error.is_some();
            let level = if is_dead { Level::Fault } else { Level::Warning };
            problems.push(
                Problem::new(level, cause)
                    .named(ProblemName::LinksCertificateOverdue)
                    .with_remedy(order.remedy()),
            );
        } else if self.is_self_signed {
            let cause = "the HTTPS certificate is self-signed, so browsers show recipients a \
                         security warning, and VPN apps may refuse the link";
            let problem = Problem::warning(cause).named(ProblemName::LinksCertificateSelfSigned);
            let remedy = "`jeton setup` gets a trusted certificate. In a cluster, run it on the first \
                          node, and then on the others";
            problems.push(problem.with_remedy(remedy));
        }
        problems
    }
}

impl Service {
    pub(super) fn certificate_state(&self) -> CertificateState {
        let Some(served) = &self.certificate else { return CertificateState::default() };
        CertificateState {
            fault: served.fault(),
            is_self_signed: served.is_self_signed() || served.is_placeholder(),
            order: served.renewal(),
        }
    }
}

#[cfg(test)]
mod tests {
    use jeton_core::token::UnixSeconds;
    use jeton_net::acme::ReloadEffect;

    use super::*;

    #[test]
    fn a_failed_order_explains_a_self_signed_certificate() {
        let names = |state: CertificateState| -> Vec<_> {
            state.problems().iter().map(|problem| (problem.name, problem.is_fault())).collect()
        };
        let self_signed = || CertificateState { is_self_signed: true, ..Default::default() };
        let text = || Some("text".to_owned());

        assert_eq!(names(CertificateState::default()), []);
        assert_eq!(names(self_signed()), [(Some(ProblemName::LinksCertificateSelfSigned), false)]);
        for (last_error, is_self_signed, is_fault) in
            [(None, true, false), (text(), true, true), (text(), false, false)]
        {
            let (next_attempt, reload) = (UnixSeconds::default(), ReloadEffect::Orders { left: 4 });
            let order =
                Some(AcmeStatus { has_certificate: false, next_attempt, last_error, reload });
            let unissued = CertificateState { order, is_self_signed, ..Default::default() };
            assert_eq!(names(unissued), [(Some(ProblemName::LinksCertificateOverdue), is_fault)]);
        }
        let expiring = CertificateState {
            fault: Some(CertificateFault::ExpiresSoon(UnixSeconds::new(9), UnixSeconds::new(5))),
            ..Default::default()
        };
        assert_eq!(names(expiring), [(Some(ProblemName::LinksCertificateOverdue), false)]);
        let expired =
            CertificateState { fault: Some(CertificateFault::OtherHost), ..Default::default() };
        assert_eq!(names(expired), [(Some(ProblemName::LinksCertificateRefused), true)]);
    }
}
