//! The decisions of the collector. `tests/problems.rs` runs the commands themselves.

use jeton_core::problem::{Level, Problem, ProblemName};
use jeton_service::node::config::Public;

use super::*;

/// Parses names. A leading `?` makes a warning, and `=` stands before a setting.
fn problems(words: &'static str, cause: &str) -> Vec<Problem> {
    let parsed = words.split_whitespace().map(|word| {
        let level = if word.starts_with('?') { Level::Warning } else { Level::Fault };
        let (problem, name) = (Problem::new(level, cause), word.trim_start_matches('?'));
        match name.strip_prefix('=') {
            Some(setting) => problem.about_setting(setting),
            None => problem.named(ProblemName::parse(name).unwrap()),
        }
    });
    parsed.collect()
}

fn from_service(words: &'static str) -> ProblemLists {
    let service = problems(words, "service").into_iter().map(Into::into).collect();
    ProblemLists { service, ..ProblemLists::default() }
}

fn sources(lists: ProblemLists) -> String {
    Vec::from_iter(merge(lists).into_iter().map(|known| known.problem.cause)).join(" ")
}

#[test]
fn a_cause_that_the_service_and_the_files_show_is_one_problem() {
    for (service, settings, findings, expected) in [
        ("disk-fault", "?=gate.status", None, "service settings"),
        ("crl-expired", "", None, "service"),
        ("crl-expired", "", Some(""), ""),
        ("crl-expired disk-fault", "", Some("crl-expired"), "files service"),
        ("?devices-expire profiles-unreadable", "", Some(""), "service service"),
        ("profiles-unreadable", "", Some("profiles-unreadable"), "files"),
        ("profiles-unreadable", "=profiles", None, "service"),
        ("?profiles-unreadable", "=profiles", None, "settings"),
        ("profiles-unreadable", "?=profiles", None, "service settings"),
        ("profiles-unreadable", "=profiles", Some("profiles-unreadable"), "settings"),
        ("links-certificate-refused", "=public.tls_cert", None, "service"),
        ("links-certificate-refused", "=public.tls_cert", Some(""), "settings"),
        ("certificate-expired", "certificate-expired", None, "service"),
        ("?certificate-expired", "certificate-expired", None, "settings service"),
    ] {
        let lists = ProblemLists {
            settings: problems(settings, "settings"),
            findings: findings.map(|words| problems(words, "files")),
            ..from_service(service)
        };
        assert_eq!(sources(lists), expected, "{service}, {settings}, {findings:?}");
    }
}

#[test]
fn the_reason_why_the_only_server_cannot_start_replaces_the_warning_that_it_does_not_run() {
    for (machine, has_one_server, expected) in [
        ("?server-cannot-start", true, "machine"),
        ("apparmor-rules-missing", true, "machine"),
        ("?server-cannot-start", false, "machine service"),
        ("?apparmor-rules-missing", true, "machine service"),
        ("?server-not-running", true, "service"),
    ] {
        let lists = ProblemLists {
            machine: problems(machine, "machine"),
            has_one_server,
            ..from_service("?server-not-running")
        };
        assert_eq!(sources(lists), expected, "{machine}");
    }
}

#[test]
fn a_file_that_the_service_cannot_read_is_reported_once() {
    for (service, expected) in [("", "root"), ("profiles-unreadable", "service")] {
        let missing_access = problems("?profiles-unreadable", "root").pop();
        assert_eq!(sources(ProblemLists { missing_access, ..from_service(service) }), expected);
    }
}

#[test]
fn errors_and_silent_addresses_speak_against_an_installation_but_expiries_do_not() {
    let lists = from_service("?crl-expires ?links-unreachable ?vpn-address-unreachable disk-fault");
    let obstacles = Diagnosis { problems: merge(lists), links: None }.into_obstacles();
    let names: Vec<_> = obstacles.into_iter().map(|known| known.name).collect();
    assert_eq!(names, ["disk-fault", "links-unreachable", "vpn-address-unreachable"]);
}

#[test]
fn the_firewall_matters_only_at_a_port_that_recipients_connect_to() {
    for (layout, host, listen, plain_http, has_listener, expected) in [
        ("a forwarded port", "vpn.test", "0.0.0.0:8443", false, true, Some(8443)),
        ("a local proxy", "vpn.test", "127.0.0.1:8080", true, true, Some(443)),
        ("a tunnel", "vpn.test", "127.0.0.1:8080", true, false, None),
        ("a proxy in a container", "vpn.test", "172.17.0.1:8080", true, true, None),
        ("a trial", "localhost", "0.0.0.0:443", false, true, None),
        ("the demo", "127.0.0.1", "0.0.0.0:443", false, true, None),
    ] {
        let public = Public {
            listen: listen.parse().unwrap(),
            tls_cert: None,
            tls_key: None,
            plain_http,
            trusted_proxies: Vec::new(),
            proxy_protocol: false,
            port_share_dir: None,
        };
        let url = format!("https://{host}").parse().unwrap();
        assert_eq!(firewall::incoming_port(&url, &public, |_| has_listener), expected, "{layout}");
    }
}
