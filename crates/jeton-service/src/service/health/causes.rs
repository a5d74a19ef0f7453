//! Leaves out the problems that another problem of the same VPN server explains. Pure.
//!
//! Only what an administrator reads is shortened. The metrics keep every problem, because an alert
//! may depend on any one of them.

use std::path::Path;

use jeton_access::enforce::coordinator::ServerStanding;
use jeton_core::problem::{Problem, Topic};
use jeton_openvpn::findings::{FindingName, VpnFinding};

/// Returns `problems` without those that follow from another one. A warning never hides a fault.
pub(crate) fn without_consequences(
    problems: &[Problem],
    servers: &[ServerStanding],
) -> Vec<Problem> {
    let is_explained = |effect: &Problem| {
        let mut causes = problems.iter().filter(|cause| cause.level <= effect.level);
        causes.any(|cause| {
            is_expired_with(cause, effect)
                || servers.iter().any(|server| explains(cause, effect, server))
        })
    };
    problems.iter().filter(|problem| !is_explained(problem)).cloned().collect()
}

/// Returns `true` for an expired CA and its devices, which cannot be renewed before the CA is.
fn is_expired_with(cause: &Problem, effect: &Problem) -> bool {
    cause.is_named(FindingName::CertificateExpired)
        && cause.is_fault()
        && cause.subject.is_none()
        && effect.is_named(FindingName::DevicesExpire)
}

fn explains(cause: &Problem, effect: &Problem, server: &ServerStanding) -> bool {
    let is_finding = |problem: &Problem, name: FindingName| {
        problem.is_named(name)
            && matches!(&problem.subject, Some(Topic::Server(file)) if is_file_of(server, file))
    };
    let is_not_in_effect = |problem: &Problem| server.not_in_effect.as_ref() == Some(problem);

    if is_finding(cause, FindingName::CrlUnreadable) {
        // jeton writes no CRL that the server cannot read.
        is_not_in_effect(effect) || is_finding(effect, FindingName::CrlFileDiffers)
    } else if is_not_in_effect(cause) {
        // The report says why the file is not written, or what the restart is for.
        is_finding(effect, FindingName::CrlFileDiffers)
            || (server.lacks_lines && is_finding(effect, FindingName::ServerNotRestarted))
    } else {
        false
    }
}

/// Returns `true` if `finding` was a guess, and the probe of its server has shown that it is wrong.
pub(super) fn is_refuted(finding: &VpnFinding, servers: &[ServerStanding]) -> bool {
    let is_proven = |file| servers.iter().any(|it| it.is_proven && is_file_of(it, file));
    finding.yields_to_probe && finding.server.as_deref().is_some_and(is_proven)
}

/// A server of this machine reports under the name of its file, or else under its whole path.
fn is_file_of(server: &ServerStanding, file: &Path) -> bool {
    let label = Path::new(&server.label);
    label == file || file.file_name() == Some(label.as_os_str())
}

#[cfg(test)]
mod tests {
    use jeton_core::problem::ProblemName;

    use super::*;

    fn not_in_effect() -> Problem {
        Problem::fault("a.conf may admit revoked devices")
            .named(ProblemName::RevocationsNotInEffect)
    }

    fn server(label: &str) -> ServerStanding {
        ServerStanding { label: label.into(), ..ServerStanding::default() }
    }

    /// Parses `NAME@SERVER`. A leading `?` makes a warning, and `report` is [`not_in_effect`].
    fn problems(words: &'static str) -> Vec<Problem> {
        let problem = |word: &'static str| {
            let Some((name, server)) = word.split_once('@') else { return not_in_effect() };
            let problem = match name.strip_prefix('?') {
                Some(name) => Problem::warning("").named(ProblemName::parse(name).unwrap()),
                None => Problem::fault("").named(ProblemName::parse(name).unwrap()),
            };
            problem.about(Topic::Server(format!("/etc/openvpn/{server}.conf").into()))
        };
        words.split_whitespace().map(problem).collect()
    }

    #[test]
    fn shows_one_problem_for_one_cause() {
        for (all, lacks_lines, shown) in [
            ("report crl-unreadable@a crl-file-differs@a", false, Some("crl-unreadable@a")),
            ("crl-unreadable@b crl-file-differs@b", false, Some("crl-unreadable@b")),
            ("report crl-file-differs@a", false, Some("report")),
            ("report ?server-not-restarted@a", true, Some("report")),
            ("report ?server-not-restarted@a", false, None),
            ("report ?server-not-restarted@b", true, None),
            ("report ?crl-unreadable@a", false, None),
            ("report crl-unreadable@b", false, None),
            ("report crl-file-differs@b", false, None),
            ("crl-unreadable@a crl-file-differs@b crl-expired@a", false, None),
        ] {
            let failing = ServerStanding {
                not_in_effect: Some(not_in_effect()),
                lacks_lines,
                ..server("a.conf")
            };
            let found =
                without_consequences(&problems(all), &[failing, server("/etc/openvpn/b.conf")]);
            assert_eq!(found, problems(shown.unwrap_or(all)), "{all}");
        }
    }

    #[test]
    fn a_probe_refutes_only_a_guess_about_its_own_server() {
        for (yields_to_probe, label, is_proven, expected) in [
            (true, "a.conf", true, true),
            (true, "a.conf", false, false),
            (false, "a.conf", true, false),
            (true, "b.conf", true, false),
            (true, "openvpn/a.conf", true, false),
        ] {
            let mut finding = VpnFinding::warning(FindingName::ServerNotRestarted, "", "");
            finding.server = Some("/etc/openvpn/a.conf".into());
            finding.yields_to_probe = yields_to_probe;
            let servers = [ServerStanding { is_proven, ..server(label) }];
            assert_eq!(is_refuted(&finding, &servers), expected, "{label}");
        }
    }

    #[test]
    fn an_expired_ca_explains_expired_devices_but_an_expired_server_does_not() {
        let mut all = problems("certificate-expired@a ?devices-expire@a");
        assert_eq!(without_consequences(&all, &[]), all);
        all[0].subject = None;
        assert_eq!(without_consequences(&all, &[]), all[..1]);
    }
}
