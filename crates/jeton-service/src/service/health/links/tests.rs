//! Broken and healthy layouts, as the check sees them.

use std::time::Duration;

use jeton_api::json::links::LinkHealth::{Dead, Unchecked, Working};
use jeton_net::tls::CertificateFault::{self, Expired, ExpiresSoon, OtherHost};
use jeton_net::visit::VisitError::{Broken, NotTried, Refused, TimedOut};

use super::checks::RepeatedCheck;
use super::decide::UrlAnswer::{self, Missing, OtherLedger, OwnLedger, Stranger};
use super::decide::decide;
use super::*;

const DATE: UnixSeconds = UnixSeconds::new(1_800_000_000);
const OWN: &str = "192.0.2.1";
const OTHER: &str = "203.0.113.9";
const NO_CLIENT: UrlAnswer = OwnLedger { fault: None, is_trusted: true, lacks_client: true };
const SELF_SIGNED: UrlAnswer = OwnLedger { fault: None, is_trusted: false, lacks_client: false };

const fn jeton(fault: Option<CertificateFault>) -> UrlAnswer {
    OwnLedger { fault, is_trusted: true, lacks_client: false }
}

fn listening(listen: &str) -> Deployment {
    Deployment {
        url: "https://vpn.test".parse().unwrap(),
        listen: listen.parse().unwrap(),
        has_tls: true,
        is_container: false,
        hostname: Hostname::new("gateway"),
        has_other_nodes: false,
        has_answered: false,
    }
}

fn direct() -> Deployment {
    listening("0.0.0.0:443")
}

fn forwarded() -> Deployment {
    listening("0.0.0.0:8443")
}

fn proxied() -> Deployment {
    Deployment { has_tls: false, ..listening("127.0.0.1:8080") }
}

fn localhost(is_container: bool) -> Deployment {
    Deployment { url: "https://localhost".parse().unwrap(), is_container, ..forwarded() }
}

fn judged(deployment: &Deployment, answers: &[(&str, UrlAnswer)]) -> LinkOutcome {
    let results = answers.iter().map(|(ip, answer)| AddressResult {
        address: SocketAddr::new(ip.parse().unwrap(), 443),
        is_own: *ip != OTHER,
        answer: answer.clone(),
    });
    decide(deployment, &Vec::from_iter(results))
}

fn outcome(deployment: &Deployment, answers: &[(&str, UrlAnswer)]) -> (LinkHealth, &'static str) {
    let LinkOutcome { health, problem, .. } = judged(deployment, answers);
    assert_eq!(problem.as_ref().is_some_and(Problem::is_fault), health == Dead);
    (health, problem.map_or("", |problem| problem.name.unwrap().as_str()))
}

#[test]
fn a_url_that_evidently_does_not_lead_to_jeton_is_an_error() {
    for (layout, deployment, address, answer) in [
        ("no proxy", proxied(), OWN, Missing(Refused)),
        ("no proxy, at home", proxied(), "192.168.1.50", Missing(Refused)),
        ("a hung proxy", proxied(), OWN, Missing(TimedOut)),
        ("a proxy without TLS", proxied(), OWN, Missing(Broken(String::new()))),
        ("the default site", proxied(), OWN, Stranger(404)),
        ("a site that answers everything", proxied(), OWN, Stranger(200)),
        ("a redirect", proxied(), OWN, Stranger(302)),
        ("the wrong upstream", proxied(), OWN, Stranger(502)),
        ("no X-Forwarded-For", proxied(), OTHER, NO_CLIENT),
        ("the wrong port", forwarded(), OWN, Missing(Refused)),
        ("the same on loopback", localhost(false), "127.0.0.1", Missing(Refused)),
        ("DNS names the old server", direct(), OTHER, OtherLedger),
    ] {
        assert_eq!(
            outcome(&deployment, &[(address, answer)]),
            (Dead, "links-unreachable"),
            "{layout}"
        );
    }
}

#[test]
fn a_certificate_in_front_of_this_ledger_counts_at_any_address() {
    for (fault, expected) in [
        (Expired(DATE), (Dead, "links-certificate-refused")),
        (OtherHost, (Dead, "links-certificate-refused")),
        (ExpiresSoon(DATE, DATE), (Working, "links-certificate-overdue")),
    ] {
        assert_eq!(outcome(&proxied(), &[(OTHER, jeton(Some(fault)))]), expected);
    }
}

#[test]
fn a_healthy_layout_has_no_problem() {
    let named = Deployment { hostname: Hostname::new("vpn"), ..listening("192.0.2.1:443") };
    let trial = Deployment { has_other_nodes: true, ..localhost(false) };
    for (layout, deployment, address, answer, expected) in [
        ("a public server", direct(), OWN, jeton(None), Working),
        ("self-signed", direct(), OWN, SELF_SIGNED, Working),
        ("a load balancer", proxied(), OTHER, jeton(None), Working),
        ("the check bypasses the proxy", direct(), "127.0.0.1", NO_CLIENT, Working),
        ("NAT drops", direct(), OTHER, Missing(TimedOut), Unchecked),
        ("NAT refuses", direct(), OTHER, Missing(Refused), Unchecked),
        ("the router's own page", direct(), OTHER, Stranger(200), Unchecked),
        ("no outgoing traffic", direct(), OTHER, Missing(NotTried(String::new())), Unchecked),
        ("Pi-hole with a local record", forwarded(), "192.168.1.50", Stranger(404), Unchecked),
        ("Debian's hosts file", proxied(), "127.0.1.1", Missing(Refused), Unchecked),
        ("a published port", localhost(true), "127.0.0.1", Missing(Refused), Unchecked),
        ("a tunnel to a cluster", trial, "127.0.0.1", Missing(Refused), Unchecked),
        ("the machine's own name", named, "127.0.0.1", Missing(Refused), Unchecked),
        ("an allow list", proxied(), OWN, Stranger(403), Unchecked),
    ] {
        assert_eq!(outcome(&deployment, &[(address, answer)]), (expected, ""), "{layout}");
    }
    assert_eq!(outcome(&direct(), &[]), (Unchecked, ""));
}

#[test]
fn a_url_that_has_answered_before_and_has_stopped_is_a_warning() {
    let stopped = (Unchecked, "links-unreachable");
    for (deployment, answers, expected) in [
        (proxied(), vec![(OTHER, Missing(Refused))], stopped),
        (proxied(), vec![(OTHER, Stranger(502))], stopped),
        (direct(), vec![(OTHER, Missing(TimedOut))], stopped),
        (direct(), vec![], stopped),
        (direct(), vec![(OTHER, Missing(TimedOut)), (OWN, jeton(None))], (Working, "")),
        (proxied(), vec![(OWN, Missing(Refused))], (Dead, "links-unreachable")),
    ] {
        assert_eq!(outcome(&Deployment { has_answered: true, ..deployment }, &answers), expected);
    }
}

#[test]
fn several_addresses_count_as_they_would_for_a_client() {
    for (answers, expected) in [
        ([("::1", Missing(Refused)), (OWN, jeton(None))], Working),
        ([(OWN, Missing(Refused)), (OTHER, Missing(TimedOut))], Unchecked),
        ([("::1", Missing(NotTried(String::new()))), (OWN, Missing(Refused))], Dead),
        ([(OTHER, Missing(TimedOut)), (OWN, jeton(Some(Expired(DATE))))], Dead),
    ] {
        assert_eq!(outcome(&direct(), &answers).0, expected);
    }
}

#[test]
fn a_refused_connection_hides_nothing_that_happens_at_another_address() {
    for (refusing, other, expected, words) in [
        ("::1", (OWN, Stranger(502)), Dead, "status 502"),
        ("::1", (OWN, OtherLedger), Dead, "another ledger"),
        ("::1", (OWN, Missing(TimedOut)), Dead, "times out"),
        ("::1", (OWN, Missing(Refused)), Dead, "refused"),
        (OTHER, (OWN, Stranger(502)), Dead, "status 502"),
        ("::1", (OWN, Stranger(403)), Unchecked, "status 403"),
        ("::1", (OTHER, Stranger(200)), Unchecked, "status 200"),
    ] {
        let mut answers = [(refusing, Missing(Refused)), other];
        for _ in 0..2 {
            let LinkOutcome { health, detail, .. } = judged(&proxied(), &answers);
            let detail = detail.unwrap();
            assert!(health == expected && detail.contains(words), "{words}: {detail}");
            answers.reverse();
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_hung_check_delays_a_command_briefly_and_behind_nat_not_at_all() {
    for (health, age_s, waited_ms) in [(Working, 0, 0), (Working, 2, 250), (Unchecked, 999, 0)] {
        let checks = RepeatedCheck::default();
        let outcome = LinkOutcome { health, detail: None, problem: None };
        checks.publish(Instant::now(), outcome);
        tokio::time::advance(Duration::from_secs(age_s)).await;

        let began = Instant::now();
        checks.refresh(LinkInquiry::InPassing).await;
        assert_eq!(began.elapsed().as_millis(), waited_ms);
    }
}
