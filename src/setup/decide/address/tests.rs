//! Tables of addresses. `setup/tests/address.rs` applies the changes to a model machine.

use super::ServerAnswer::{Forwarded, Own, Silent, Unknown};
use super::*;

const OLD: &str = "203.0.113.7";
const NEW: &str = "198.51.100.9";
const LAN: &str = "192.168.1.50";

/// A machine at the address `own`, to which `here.test` resolves. `routed.test` is forwarded to it.
#[derive(Clone, Copy)]
struct Network {
    own: &'static str,
    elsewhere: ServerAnswer,
    is_url_reached: Option<bool>,
}

const MOVED: Network = Network { own: NEW, elsewhere: Silent, is_url_reached: Some(false) };
const HOME: Network = Network { own: LAN, ..MOVED };
const FLOATING: Network = Network { elsewhere: Forwarded, ..MOVED };
const STOPPED: Network = Network { elsewhere: Unknown, ..MOVED };

impl AddressLookup for Network {
    fn answer(&self, host: &str) -> ServerAnswer {
        match host {
            "routed.test" => Forwarded,
            _ if [self.own, "here.test"].contains(&host) => Own(self.own.parse().unwrap()),
            _ => self.elsewhere,
        }
    }

    fn address_instead_of(&self, old: IpAddr) -> Option<IpAddr> {
        self.own.parse().ok().filter(|own| *own != old)
    }

    fn is_url_reached(&self) -> Option<bool> {
        self.is_url_reached
    }
}

fn facts(profiles: &str, links: &str) -> AddressFacts {
    AddressFacts {
        lost: Vec::new(),
        profile_host: Some(profiles.to_owned()),
        named_host: None,
        second_host: None,
        url: url_at(links, 443, "").unwrap(),
        may_move_url: true,
        may_search: true,
    }
}

fn new_url(old: &str, new: &str) -> AddressFacts {
    AddressFacts {
        second_host: Some(SecondHost::PublicUrl(new.to_owned())),
        may_move_url: false,
        ..facts(old, new)
    }
}

fn lost(old: &str, new: &str, facts: AddressFacts) -> AddressFacts {
    AddressFacts {
        lost: vec![AddressMove { old: old.parse().unwrap(), new: new.parse().unwrap() }],
        ..facts
    }
}

fn named(host: &str, facts: AddressFacts) -> AddressFacts {
    AddressFacts { named_host: Some(host.to_owned()), ..facts }
}

/// Lists the offers, each after the answer that Enter gives. `!` marks an urgent offer.
fn offers(facts: &AddressFacts, network: Network) -> String {
    let mut lines = Vec::new();
    for change in propose(facts, &network) {
        let answer = match (change.is_accepted, change.is_recommended) {
            (true, _) => "done",
            (false, true) => "yes",
            (false, false) => "no",
        };
        lines.push(format!(
            "{answer}{} {}",
            if change.is_urgent { "!" } else { "" },
            change.action()
        ));
    }
    lines.join("; ").replace(NEW, "NEW").replace(LAN, "LAN")
}

#[test]
fn offers_nothing_without_a_sign_of_a_new_address() {
    for (why, facts, network) in [
        ("its own address", facts(NEW, NEW), MOVED),
        ("a name for links", facts(NEW, "here.test"), MOVED),
        ("a proxy elsewhere", facts("here.test", "proxy.test"), MOVED),
        ("a floating address", facts(OLD, OLD), FLOATING),
        ("a floating address for the VPN", facts(OLD, "here.test"), FLOATING),
        ("a router without loopback", facts(OLD, OLD), HOME),
        ("two routers", facts("192.168.0.2", "192.168.0.2"), HOME),
        ("a local DNS record", facts("vpn.test", "here.test"), HOME),
        (
            "a name in /etc/hosts",
            facts("vpn.test", "here.test"),
            Network { own: "127.0.1.1", ..HOME },
        ),
        ("a matter of DNS", facts("vpn.test", "vpn.test"), MOVED),
        ("stunnel", facts("127.0.0.1", NEW), MOVED),
        ("a trial", new_url(OLD, "localhost"), HOME),
        ("no evidence", facts(OLD, "here.test"), STOPPED),
        ("no evidence yet", facts(OLD, OLD), Network { is_url_reached: None, ..STOPPED }),
        ("the links answer", facts(NEW, OLD), Network { is_url_reached: Some(true), ..MOVED }),
        ("a load balancer", AddressFacts { may_move_url: false, ..facts(NEW, OLD) }, MOVED),
        ("silenced", AddressFacts { may_search: false, ..facts(OLD, OLD) }, MOVED),
    ] {
        assert_eq!(offers(&facts, network), "", "{why}");
    }
}

#[test]
fn recommends_the_host_at_which_the_server_answers() {
    for (facts, network, expected) in [
        (facts(OLD, OLD), MOVED, "yes! use NEW for new profiles and links"),
        (facts(OLD, OLD), STOPPED, "yes! use NEW for new profiles and links"),
        (facts(NEW, OLD), MOVED, "yes! use NEW for links"),
        (facts(OLD, "proxy.test"), MOVED, "yes! use NEW for new profiles"),
        (facts(OLD, "here.test"), MOVED, "yes! use here.test for new profiles"),
        (facts("192.168.1.9", "a.test"), HOME, "yes! use LAN for new profiles"),
        (new_url(OLD, NEW), STOPPED, "yes! use NEW for new profiles"),
        (new_url(OLD, NEW), FLOATING, "yes use NEW for new profiles"),
        (new_url(OLD, NEW), HOME, "yes! use NEW for new profiles"),
        (new_url(OLD, "routed.test"), HOME, "yes! use routed.test for new profiles"),
        (new_url(OLD, "routed.test"), FLOATING, "no use routed.test for new profiles"),
        (new_url(OLD, "a.test"), HOME, "no use a.test for new profiles"),
        (new_url(NEW, "here.test"), MOVED, "no use here.test for new profiles"),
        (new_url("vpn.test", NEW), STOPPED, "no use NEW for new profiles"),
        (named(NEW, facts(OLD, OLD)), HOME, "yes! use NEW for links"),
        (named("a.test", facts(OLD, OLD)), HOME, "yes use a.test for links"),
        (named("a.test", facts(OLD, OLD)), FLOATING, "no use a.test for links"),
        (named("192.0.2.9", facts(OLD, OLD)), MOVED, "yes! use NEW for links"),
        (
            AddressFacts {
                second_host: Some(SecondHost::OldProfiles(NEW.into())),
                ..facts(OLD, OLD)
            },
            HOME,
            "no! use NEW for new profiles",
        ),
    ] {
        assert_eq!(offers(&facts, network), expected, "{:?} {}", facts.profile_host, facts.url);
    }
}

#[test]
fn doubts_a_named_host_exactly_when_a_later_run_would() {
    for (host, links, network, expected) in [
        (OLD, NEW, MOVED, Some(NEW)),
        ("typo.test", "here.test", MOVED, Some("here.test")),
        ("192.168.1.5", LAN, HOME, Some(LAN)),
        (NEW, NEW, MOVED, None),
        ("routed.test", NEW, MOVED, None),
        (OLD, NEW, FLOATING, None),
        (OLD, NEW, STOPPED, None),
        (OLD, "a.test", HOME, None),
    ] {
        let doubt = doubt_named_host(&named(host, facts(links, links)), &network);
        assert_eq!(doubt.map(|change| change.new).as_deref(), expected, "{host}");
        let mut later = propose(&facts(host, links), &network).into_iter();
        assert_eq!(later.any(|change| change.in_profiles && change.is_urgent), expected.is_some());
    }
}

#[test]
fn asks_once_about_a_lost_address() {
    for (facts, network, expected) in [
        (
            lost(OLD, NEW, facts(OLD, OLD)),
            STOPPED,
            "yes! use NEW for the VPN server, new profiles and links",
        ),
        (
            lost(OLD, NEW, facts(OLD, "a.test")),
            STOPPED,
            "yes! use NEW for the VPN server and new profiles",
        ),
        (
            lost("10.0.0.5", LAN, facts("10.0.0.5", "a.test")),
            HOME,
            "yes! use LAN for the VPN server and new profiles",
        ),
        (lost(OLD, LAN, facts(OLD, OLD)), HOME, "yes! use LAN for the VPN server"),
        (
            named(NEW, lost(OLD, NEW, facts(OLD, OLD))),
            STOPPED,
            "done! use NEW for the VPN server; yes! use NEW for links",
        ),
        (
            named("b.test", lost(OLD, NEW, facts(OLD, "a.test"))),
            STOPPED,
            "yes! use NEW for the VPN server",
        ),
    ] {
        assert_eq!(offers(&facts, network), expected);
    }
}

#[test]
fn a_new_url_keeps_its_port_and_path() {
    let facts = AddressFacts {
        url: "https://[2001:db8::1]:8443/vpn".parse().unwrap(),
        ..facts("2001:db8::1", OLD)
    };
    let change = &propose(&facts, &Network { own: "2001:db8::2", ..MOVED })[0];
    assert_eq!(
        change.options().unwrap(),
        "--vpn-host 2001:db8::2 --public-url 'https://[2001:db8::2]:8443/vpn'"
    );
}
