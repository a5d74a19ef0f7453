//! Turns the collected problems into checks. Pure.

use jeton_core::problem::ProblemName;

use super::check::DoctorCheck;
use crate::diagnose::problems::{KnownProblem, ProblemSource};

/// The problems that the checks `links` and `handshake` report.
const IN_OTHER_CHECKS: [ProblemName; 6] = [
    ProblemName::LinksCertificateRefused,
    ProblemName::LinksCertificateSelfSigned,
    ProblemName::LinksUnreachable,
    ProblemName::ServerNotRunning,
    ProblemName::TestDeviceRefused,
    ProblemName::TestDeviceUntried,
];

/// Returns the check for a problem, unless another check reports it. With ACME, `certificate` does.
///
/// The service's errors are warnings here, because a link still gives a profile that connects. For
/// `setup`, so are those of the machine: scripts rely on its exit code.
pub(super) fn to_check(
    known: &KnownProblem,
    has_acme: bool,
    is_setup: bool,
) -> Option<DoctorCheck> {
    let name = &known.name;
    if known.is_any_of(&IN_OTHER_CHECKS)
        || (has_acme && *name == ProblemName::LinksCertificateOverdue)
    {
        return None;
    }
    let check = DoctorCheck {
        is_obstacle: known.is_obstacle(),
        reports: Some(known.clone().into()),
        ..known.to_problem().into()
    };
    Some(match known.source {
        ProblemSource::Service => DoctorCheck { name: "service", ..check.into_warning() },
        ProblemSource::Machine if *name == ProblemName::LinksPortClosed => {
            DoctorCheck { name: "firewall", ..check }
        }
        ProblemSource::Machine if is_setup => check.into_warning(),
        ProblemSource::Machine | ProblemSource::Settings | ProblemSource::Findings => check,
    })
}

#[cfg(test)]
mod tests {
    use jeton_core::problem::Problem;

    use super::ProblemSource::{Findings, Machine, Service};
    use super::*;

    #[test]
    fn every_error_is_an_obstacle_but_only_some_fail_the_command() {
        // The name of the check, and whether `doctor` and `setup` fail.
        for (source, name, shown_as, fails) in [
            (Findings, "crl-expired", "crl-expired", [true, true]),
            (Machine, "server-cannot-start", "server-cannot-start", [true, false]),
            (Service, "way-in-open", "service", [false, false]),
            (Service, "links-certificate-overdue", "service", [false, false]),
        ] {
            let known = KnownProblem::new(
                source,
                Problem::fault("").named(ProblemName::parse(name).unwrap()),
            );
            let checks = [false, true].map(|is_setup| to_check(&known, false, is_setup).unwrap());
            assert!(checks.iter().all(|check| check.is_obstacle && check.name == shown_as));
            assert_eq!(checks.map(|check| check.is_fault()), fails, "{name}");
        }
    }
}
