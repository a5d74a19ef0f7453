//! Tables of decisions. `guided/tests/convergence.rs` applies them to a model machine.

use super::PortHolder::Vpn;
use super::ShareTarget::{Elsewhere, Loopback, Unset};
use super::*;
use crate::host::firewall::PortAccess;
use crate::server_edit::link_route::LinkRoute::{Custom, Direct, Forwarded, Proxy, Shared};

fn pihole() -> PortHolder {
    PortHolder::Other("pihole-FTL".into())
}

fn nginx() -> PortHolder {
    PortHolder::Proxy("nginx".into())
}

/// Returns a machine with a public URL on port 443.
fn machine(route: Option<LinkRoute>, holders: &[(u16, PortHolder)]) -> MachineFacts {
    let links = LinkFacts {
        url_port: 443,
        old_url_port: route.map(|_| 443),
        route,
        holders: holders.iter().cloned().collect(),
        ..LinkFacts::default()
    };
    MachineFacts { links, ..MachineFacts::default() }
}

fn with_yes(facts: &MachineFacts) -> SetupDecision {
    decide(facts, &SetupAnswers::default())
}

fn answering(facts: &MachineFacts, answer: fn(&PlanChoice) -> bool) -> SetupDecision {
    let mut answers = SetupAnswers::default();
    while let Some(offer) = decide(facts, &answers).unanswered.first() {
        answers.given.push((offer.clone(), answer(offer)));
    }
    decide(facts, &answers)
}

fn with_enter(facts: &MachineFacts) -> SetupDecision {
    answering(facts, PlanChoice::is_recommended)
}

#[test]
fn the_holder_of_the_port_decides_the_route() {
    // The results are for --yes, for Enter on a public address, and for Enter behind NAT.
    for (route, holders, expected) in [
        (None, vec![], [Direct(443); 3]),
        (None, vec![(443, Vpn(Unset))], [Shared(8443); 3]),
        (None, vec![(443, Vpn(Loopback(10)))], [Shared(10); 3]),
        (None, vec![(443, Vpn(Loopback(10))), (10, nginx())], [Proxy(8080); 3]),
        (None, vec![(443, Vpn(Elsewhere))], [Proxy(8080); 3]),
        (None, vec![(443, nginx()), (8080, pihole())], [Proxy(8081); 3]),
        (None, vec![(443, pihole())], [Proxy(8080), Direct(8443), Forwarded(8443)]),
        (Some(Proxy(9000)), vec![(443, nginx())], [Proxy(9000); 3]),
        (Some(Proxy(8080)), vec![(443, pihole())], [Proxy(8080), Direct(8443), Forwarded(8443)]),
        (Some(Proxy(8080)), vec![], [Proxy(8080), Direct(443), Direct(443)]),
        (Some(Proxy(8080)), vec![(443, Vpn(Loopback(10)))], [Proxy(8080), Shared(10), Shared(10)]),
        (Some(Direct(443)), vec![(443, Vpn(Unset))], [Shared(8443); 3]),
        (Some(Shared(8443)), vec![], [Direct(443); 3]),
        (Some(Forwarded(9443)), vec![], [Forwarded(9443), Direct(443), Forwarded(9443)]),
        (Some(Forwarded(9443)), vec![(443, pihole()), (9443, Vpn(Unset))], [Forwarded(8443); 3]),
        (Some(Custom(9000)), vec![], [Custom(9000); 3]),
    ] {
        let public = machine(route, &holders);
        let mut at_home = public.clone();
        at_home.links.is_behind_nat = true;
        let found = [with_yes(&public), with_enter(&public), with_enter(&at_home)];
        assert_eq!(found.map(|decision| decision.links.route), expected, "{route:?} {holders:?}");
    }
}

#[test]
fn leaves_an_unknown_proxy_alone_if_it_works_or_the_administrator_says_so() {
    for holders in [vec![], vec![(443, pihole())], vec![(443, Vpn(Unset))]] {
        let mut facts = machine(Some(Proxy(8080)), &holders);
        facts.links.is_reached = true;
        let decision = with_yes(&facts);
        assert_eq!((decision.links.route, decision.unanswered), (Proxy(8080), Vec::new()));
    }
    assert_eq!(answering(&machine(None, &[(443, pihole())]), |_| false).links.route, Proxy(8080));
}

#[test]
fn yes_takes_the_port_of_a_new_url_only_if_it_is_free() {
    for (route, holder, expected) in [
        (Proxy(8080), None, Some(Direct(9443))),
        (Shared(8443), None, Some(Direct(9443))),
        (Custom(9000), None, Some(Custom(9000))),
        (Proxy(8080), Some(pihole()), Some(Proxy(8080))),
        (Direct(443), Some(pihole()), None),
        (Direct(443), Some(PortHolder::Reserved), None),
    ] {
        let mut facts = machine(Some(route), holder.map(|holder| (9443, holder)).as_slice());
        (facts.links.url_port, facts.links.is_url_changed) = (9443, true);
        let links = with_yes(&facts).links;
        assert_eq!((!links.is_refused).then_some(links.route), expected, "{route:?}");
    }
}

#[test]
fn orders_a_certificate_only_if_validation_can_work_and_opens_the_ports_for_it() {
    for (is_behind_nat, taken, uses_acme, opened) in [
        (false, vec![80], true, vec![443]),
        (true, vec![80, 443], true, vec![8443]),
        (false, vec![443], true, vec![8443, 80]),
        (false, vec![80, 443], false, vec![8443]),
    ] {
        let holders: Vec<_> = taken.iter().map(|port| (*port, pihole())).collect();
        let mut facts = MachineFacts { acme: AcmeUse::Wanted, ..machine(None, &holders) };
        facts.links.is_behind_nat = is_behind_nat;
        let closed = OpenablePort { firewall: "ufw", access: PortAccess::Nobody };
        facts.closed_ports = [80, 443, 8443].map(|port| (port, closed)).into();

        let decision = with_enter(&facts);
        assert_eq!((decision.uses_acme, decision.is_challenge_blocked), (uses_acme, !uses_acme));
        assert_eq!(decision.ports_to_open, opened, "{taken:?}");
    }
}

#[test]
fn ignoring_a_closed_port_covers_neither_a_new_port_nor_that_of_acme() {
    let closed = OpenablePort { firewall: "ufw", access: PortAccess::Nobody };
    for (case, route, url_port, uses_http, judged) in [
        ("the same port", Some(Direct(443)), 443, false, &[][..]),
        ("a forwarded port", Some(Forwarded(8443)), 443, false, &[]),
        ("ACME over HTTP", Some(Direct(443)), 443, true, &[80]),
        ("a new port", Some(Direct(443)), 8443, false, &[8443, 80]),
        ("a first run", None, 443, false, &[443]),
    ] {
        let mut facts = MachineFacts {
            acme: AcmeUse::Active { uses_http },
            closed_ports: [80, 443, 8443].map(|port| (port, closed)).into(),
            ignores_closed_port: true,
            ..machine(route, &[])
        };
        (facts.links.url_port, facts.links.is_behind_nat) = (url_port, true);
        let decision = with_enter(&facts);
        assert_eq!([decision.incoming_ports(), decision.ports_to_open], [judged; 2], "{case}");

        let options = OfferOptionsGiven { opens_firewall: true, ..OfferOptionsGiven::default() };
        let opening = decide(&facts, &SetupAnswers { options, given: Vec::new() });
        assert_eq!(opening.ports_to_open[0], opening.links.incoming_port(), "{case}");
    }
}

#[test]
fn yes_alone_accepts_no_offer_and_enter_none_that_could_do_harm() {
    let facts = MachineFacts {
        closed_ports: [(443, OpenablePort { firewall: "ufw", access: PortAccess::ChosenNetworks })]
            .into(),
        needs_new_ca: true,
        former_cas: [("tests".to_owned(), true), ("used".to_owned(), false)].into(),
        profiles: ProfileFit::OtherPort(1195),
        ..machine(Some(Direct(443)), &[])
    };
    let options = OfferOptionsGiven {
        has_no_proxy: false,
        opens_firewall: true,
        replaces_ca: true,
        retires_cas: true,
    };
    let with_options = decide(&facts, &SetupAnswers { options, given: Vec::new() });
    for (found, expected) in [
        (with_yes(&facts), (0, false, "", None)),
        (with_enter(&facts), (0, true, "tests", Some(1195))),
        (with_options, (1, true, "tests used", None)),
    ] {
        let retired = found.cas_to_retire.join(" ");
        assert_eq!(
            (found.ports_to_open.len(), found.replaces_ca, retired.as_str(), found.vpn_port),
            expected
        );
    }
}
