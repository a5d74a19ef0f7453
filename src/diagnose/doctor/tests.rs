//! What the doctor concludes from handshakes. No test here sends a packet.

use std::time::Duration;

use jeton_core::problem::{FindingName, Problem, Topic};
use jeton_openvpn::probe::Handshake::{self, Dropped, Silent, Unresolved};
use jeton_openvpn::probe::LeadsHere::{self, CannotTell, No, Yes};
use jeton_openvpn::probe::Probe;
use jeton_openvpn::probe::routes::{self, ControlledAttempt, RouteAttempt};
use jeton_openvpn::server::VpnServer;

use super::check::CheckResult::{self, Fault, NotTested, Ok as Passes, Warning};
use super::check::DoctorCheck;
use super::connecting::{Connecting, ProfileOwner};
use super::{lint, revocation};

const PASSED: Handshake = Handshake::Passed(Duration::ZERO);
const REFUSED: Handshake = Handshake::Refused(None);

/// Returns a server with these `lines`, by default on UDP port 1194.
fn server(lines: &str) -> VpnServer {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("server.conf");
    std::fs::write(&file, format!("dev tun\nserver 10.8.0.0 255.255.255.0\n{lines}\n")).unwrap();
    VpnServer::read(&file).unwrap()
}

/// Returns a profile with a certificate and these `lines`.
fn probe(lines: &str) -> Probe {
    let text = format!("<cert>\nc\n</cert>\n<key>\nk\n</key>\n{lines}\n");
    Probe::from_download(text.as_bytes()).unwrap()
}

fn at(leads_here: LeadsHere, handshake: Handshake) -> RouteAttempt {
    RouteAttempt { leads_here: Some(leads_here), handshake }
}

/// Pairs the routes, first to `servers` and then to the other remotes, with `attempts`.
fn connecting<'a>(
    probe: &'a Probe,
    servers: &'a [VpnServer],
    attempts: Vec<RouteAttempt>,
) -> Connecting<'a> {
    let routes = routes::all(servers, probe);
    assert_eq!(routes.len(), attempts.len());
    let attempts = routes.into_iter().zip(attempts).collect();
    Connecting { probe, owner: ProfileOwner::Doctor, servers, attempts, refusing_all: Vec::new() }
}

/// Returns the result of each route.
fn results(connecting: &Connecting<'_>) -> Vec<CheckResult> {
    connecting.checks().iter().take(connecting.attempts.len()).map(|check| check.result).collect()
}

#[test]
fn tries_each_listener_and_each_other_remote_once() {
    for (lines, remote, expected) in [
        ("", "127.0.0.1", "(udp 127.0.0.1 1194)"),
        ("", "127.0.0.1 1195", "(udp 127.0.0.1 1194), remote 127.0.0.1 1195 udp"),
        ("proto tcp", "127.0.0.1", "(tcp 127.0.0.1 1194), remote 127.0.0.1 1194 udp"),
        ("local 0.0.0.0", "a\nremote a", "(udp 127.0.0.1 1194), remote a 1194 udp"),
        ("local 192.0.2.7", "192.0.2.7", "(udp 192.0.2.7 1194)"),
        ("proto udp6\nbind ipv6only", "::1", "(udp ::1 1194)"),
    ] {
        let servers = [server(lines)];
        let routes = routes::all(&servers, &probe(&format!("remote {remote}")));
        let labels: Vec<_> = routes.iter().map(|route| route.label()).collect();
        assert_eq!(labels.join(", "), format!("server.conf {expected}"));
    }
}

#[test]
fn says_which_handshakes_have_tried_a_remote_of_the_profile() {
    let servers = [server("")];
    for (remote, expected) in [("127.0.0.1", &[true][..]), ("vpn.example 1195", &[false, true])] {
        let probe = probe(&format!("remote {remote}"));
        let attempts = expected.iter().map(|_| at(Yes, PASSED)).collect();
        let checks = connecting(&probe, &servers, attempts).checks();
        let found = checks.iter().take(expected.len()).map(|check| check.has_tried_remote);
        assert_eq!(Vec::from_iter(found), expected, "{remote}");
    }
}

#[test]
fn does_not_blame_the_tls_key_for_a_lost_local_address() {
    let (probe, servers) = (probe("remote 203.0.113.99"), [server("local 203.0.113.99")]);
    let check = connecting(&probe, &servers, vec![at(No, Silent)]).checks().remove(0);
    assert!(check.is_fault() && check.hint.unwrap().contains("jeton setup"));
}

#[test]
fn judges_each_handshake_with_a_local_server() {
    let probe = probe("remote 127.0.0.1");
    let servers = [server("")];
    for (handshake, result, words) in [
        (PASSED, Passes, "accepts the keys of a new device"),
        (REFUSED, Fault, "refuses the keys of a new device"),
        (Silent, Fault, "no answer"),
        (Dropped, Fault, "stops before"),
        (Unresolved, Fault, "does not resolve"),
        (Handshake::Unreachable("why".into()), Fault, "cannot reach a server: why"),
        (Handshake::Distrusted("why".into()), Fault, "refuses its certificate: why"),
        (Handshake::Invalid("why".into()), Fault, "refuses the profile: why"),
        (Handshake::NotRun("why".into()), NotTested, "why"),
    ] {
        let check = connecting(&probe, &servers, vec![at(Yes, handshake)]).checks().remove(0);
        assert_eq!((check.name, check.result), ("handshake", result), "{check:?}");
        assert!(check.detail.contains(words), "{check:?}");
        assert_eq!(check.hint.is_some(), result == Fault, "{check:?}");
    }
}

#[test]
fn silence_is_a_fault_only_where_users_would_meet_it_too() {
    let servers = [server("")];
    // The results beside a known server, without a known server, and for a file.
    for (host, leads_here, beside, alone, for_file) in [
        ("127.0.0.2", Some(Yes), Fault, Fault, Fault),
        ("localhost", Some(Yes), Fault, Fault, Fault),
        ("vpn.example", Some(Yes), Warning, Fault, Fault),
        ("vpn.example", Some(CannotTell), NotTested, NotTested, NotTested),
        ("vpn.example", Some(No), NotTested, Warning, Fault),
        ("vpn.example", None, Warning, Warning, Fault),
    ] {
        let probe = probe(&format!("remote {host}"));
        // Over UDP a server is silent, and over TCP the connection is refused.
        for handshake in [Silent, Handshake::Unreachable(String::new())] {
            let silent = || RouteAttempt { leads_here, handshake: handshake.clone() };
            let known = connecting(&probe, &servers, vec![at(Yes, PASSED), silent()]);
            assert_eq!(results(&known), [Passes, beside], "{host} {leads_here:?}");

            let mut unknown = connecting(&probe, &[], vec![silent()]);
            assert_eq!(results(&unknown), [alone], "{host} {leads_here:?}");
            unknown.owner = ProfileOwner::File;
            assert_eq!(results(&unknown), [for_file], "{host} {leads_here:?}");
        }
    }
}

#[test]
fn a_loopback_address_discredits_a_name_even_in_the_other_family() {
    // `127.1` stands for a name in /etc/hosts: only the resolver knows that it means 127.0.0.1.
    let probe = probe("remote 127.1 1194 udp6");
    let run = Connecting::run(&probe, ProfileOwner::File, &[]);
    assert_eq!(run.attempts[0].1.leads_here, Some(CannotTell));
    assert_eq!(results(&run), [NotTested]);
}

#[test]
fn a_name_at_a_loopback_address_confirms_nothing_and_excuses_no_local_server() {
    let (probe, servers) = (probe("remote vpn.example"), [server("")]);
    for (direct, by_name, expected) in [
        (PASSED, PASSED, [Passes, NotTested]),
        (PASSED, Unresolved, [Passes, NotTested]),
        (Silent, Silent, [Fault, NotTested]),
        (REFUSED, REFUSED, [Fault, NotTested]),
    ] {
        let attempts = vec![at(Yes, direct), at(CannotTell, by_name)];
        assert_eq!(results(&connecting(&probe, &servers, attempts)), expected);
    }
    for (only, expected) in [(PASSED, Passes), (REFUSED, Fault)] {
        assert_eq!(results(&connecting(&probe, &[], vec![at(CannotTell, only)])), [expected]);
    }
}

#[test]
fn a_failed_server_is_a_warning_if_the_profile_may_reach_another_server() {
    let servers = [server(""), server("proto tcp")];
    for (protocol, outside, expected) in [
        ("tcp", Silent, [Warning, Passes, NotTested]),
        ("udp", Silent, [Fault, Passes, NotTested]),
        ("udp", PASSED, [Warning, Passes, Passes]),
        ("tcp", REFUSED, [Fault, Passes, Fault]),
    ] {
        let probe = probe(&format!("remote vpn.example 443 {protocol}"));
        let attempts = vec![at(Yes, Silent), at(Yes, PASSED), at(No, outside)];
        assert_eq!(results(&connecting(&probe, &servers, attempts)), expected);
    }
}

#[test]
fn a_refusal_proves_nothing_if_only_the_probe_may_be_refused() {
    for (server_lines, profile_lines, owner, expected) in [
        ("", "", ProfileOwner::Doctor, Fault),
        ("", "<key>\nENCRYPTED\n</key>", ProfileOwner::File, NotTested),
        ("tls-verify /bin/check", "", ProfileOwner::Doctor, NotTested),
        ("verify-x509-name staff- name-prefix", "", ProfileOwner::Doctor, NotTested),
        ("tls-verify /bin/check", "", ProfileOwner::User("mira"), Fault),
    ] {
        let probe = probe(&format!("remote 127.0.0.1\n{profile_lines}"));
        let servers = [server(server_lines)];
        let run = Connecting { owner, ..connecting(&probe, &servers, vec![at(Yes, REFUSED)]) };
        assert_eq!(results(&run), [expected], "{server_lines}{profile_lines}");
    }
}

#[test]
fn proves_a_revocation_once_for_each_server_that_accepted_the_device() {
    let probe = probe("remote vpn.example");
    let servers = [server(""), server("port 1195")];
    for (handshakes, passed, is_refused) in [
        ([PASSED, PASSED, PASSED], 2, false),
        ([REFUSED, Silent, PASSED], 1, false),
        ([REFUSED, Silent, Silent], 0, true),
        ([Silent, Dropped, Silent], 0, false),
    ] {
        let attempts = handshakes.map(|handshake| at(Yes, handshake));
        let run = connecting(&probe, &servers, attempts.into());
        assert_eq!((run.passed().len(), run.is_refused()), (passed, is_refused));
    }
}

#[test]
fn a_refusal_counts_only_beside_a_control_that_passes() {
    let route = routes::all(&[], &probe("remote vpn.example")).remove(0);
    for (revoked, control, expected) in [
        (at(Yes, REFUSED), PASSED, Passes),
        (at(Yes, Silent), PASSED, Passes),
        (at(No, Dropped), PASSED, Passes),
        (at(Yes, Silent), Silent, Fault),
        (at(Yes, REFUSED), REFUSED, Fault),
        (at(Yes, Handshake::Distrusted(String::new())), PASSED, NotTested),
        (at(Yes, PASSED), PASSED, Fault),
        (at(Yes, PASSED), Silent, Fault),
        (at(No, PASSED), PASSED, Fault),
    ] {
        let attempt = ControlledAttempt { revoked, control };
        let check = revocation::judge(&route, &attempt, Duration::ZERO, false);
        assert_eq!(check.result, expected, "{check:?}");
    }
}

#[test]
fn reports_only_the_lines_that_clients_refuse() {
    for (line, expected) in [
        ("verb 3", None),
        ("ca ca.crt", None),
        ("no-such-option", Some(Fault)),
        ("fragment 1300", Some(Warning)),
    ] {
        let checks = lint(&format!("client\ndev tun\nremote vpn.example\n{line}\n"));
        assert_eq!(checks.first().map(|check| check.result), expected, "{line}: {checks:?}");
    }
}

#[test]
fn a_problem_becomes_one_check() {
    let finding = Problem::fault("old").named(FindingName::CrlExpired);
    for (problem, expected) in [
        (
            finding.about(Topic::Server("/etc/s.conf".into())).with_remedy("renew"),
            r#"{"name":"crl-expired","result":"fault","detail":"s.conf: old","hint":"renew"}"#,
        ),
        (
            Problem::warning("a\nb").about_setting("c"),
            r#"{"name":"configuration","result":"warning","detail":"`c`: a b","hint":null}"#,
        ),
    ] {
        assert_eq!(serde_json::to_string(&DoctorCheck::from(problem)).unwrap(), expected);
    }
}

#[test]
fn names_the_encoding_of_a_profile_that_openvpn_cannot_read() {
    let machine = crate::test_machine::Machine::new();
    let utf16 = "\u{feff}client\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    for (bytes, cause) in [
        (utf16, "UTF-16"),
        (b"{\\rtf1 client}".to_vec(), "rich text"),
        (b"client\n# caf\xe9\n".to_vec(), "no `remote`"),
    ] {
        std::fs::write(machine.path("a.ovpn"), bytes).unwrap();
        let checks = super::diagnose_profile(&machine.path("a.ovpn"), &machine.config("")).unwrap();
        assert!(checks.len() == 1 && format!("{checks:?}").contains(cause), "{checks:?}");
    }
}
