//! The problems of the certificate of the links.

use jeton_core::problem::Problem;

use crate::service::Service;

/// The name of the warning about a certificate that should have been issued or renewed.
pub(super) const OVERDUE: &str = "links-certificate-overdue";

const SEE_GUIDE: &str = "see \"HTTPS\" in the manual";

/// What is known of the certificate that recipients see.
#[derive(Debug, Default)]
pub struct CertificateState {
    /// What is wrong with it, such as `expired at ...`.
    pub fault: Option<String>,
    /// Whether clients refuse it because of `fault`.
    pub is_refused: bool,
    /// Whether it has signed itself.
    pub is_self_signed: bool,
    /// Why the ACME server has not issued or renewed it.
    pub order_failure: Option<String>,
}

impl CertificateState {
    /// The name of the fault about a certificate that clients refuse.
    pub const REFUSED: &str = "links-certificate-refused";

    /// Returns the problems of the certificate.
    #[must_use]
    pub fn problems(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        if let Some(fault) = &self.fault {
            let cause = format!("the HTTPS certificate {fault}");
            let problem = if self.is_refused {
                Problem::fault(cause).named(Self::REFUSED)
            } else {
                Problem::warning(cause).named(OVERDUE)
            };
            problems.push(problem.with_remedy(SEE_GUIDE));
        }

        if let Some(cause) = &self.order_failure {
            problems.push(Problem::warning(cause).named(OVERDUE).with_remedy(SEE_GUIDE));
        } else if self.is_self_signed {
            let cause = "the HTTPS certificate is self-signed, so browsers show recipients a \
                         security warning, and VPN apps may refuse the link";
            let problem = Problem::warning(cause).named("links-certificate-self-signed");
            problems.push(problem.with_remedy("`jeton setup` gets a trusted certificate"));
        }
        problems
    }
}

impl Service {
    pub(super) fn certificate_state(&self) -> CertificateState {
        let Some(served) = &self.certificate else { return CertificateState::default() };
        CertificateState {
            fault: served.fault(),
            is_refused: served.is_refused(),
            is_self_signed: served.is_self_signed(),
            order_failure: served.renewal().and_then(|renewal| renewal.trouble()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_order_explains_a_self_signed_certificate() {
        let names = |state: CertificateState| -> Vec<_> {
            state.problems().iter().map(|problem| (problem.name, problem.is_fault())).collect()
        };
        let self_signed = || CertificateState { is_self_signed: true, ..Default::default() };
        let text = || Some("text".to_owned());

        assert_eq!(names(CertificateState::default()), []);
        assert_eq!(names(self_signed()), [(Some("links-certificate-self-signed"), false)]);
        let unissued = CertificateState { order_failure: text(), ..self_signed() };
        assert_eq!(names(unissued), [(Some(OVERDUE), false)]);
        let expiring = CertificateState { fault: text(), ..Default::default() };
        assert_eq!(names(expiring), [(Some(OVERDUE), false)]);
        let expired = CertificateState { fault: text(), is_refused: true, ..Default::default() };
        assert_eq!(names(expired), [(Some(CertificateState::REFUSED), true)]);
    }
}
