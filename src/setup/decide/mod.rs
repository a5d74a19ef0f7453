//! Decides what a machine should look like, from what was observed and what the administrator has
//! answered. A first run is the case in which jeton has no route and no CA yet. Pure.
//!
//! A change that could be unwanted is a [`PlanChoice`]. Until an offer is answered, the decision assumes
//! "no" and lists the offer, so that the caller can ask and decide again.

pub(super) mod address;
mod links;
mod offer;
#[cfg(test)]
mod tests;
mod web_ports;

use std::collections::BTreeMap;

pub(super) use links::{LinkFacts, PortHolder, ShareTarget, spare_ports};
use offer::OfferLog;
pub(crate) use offer::{OfferOptionsGiven, PlanChoice, SetupAnswers};
pub(super) use web_ports::{HTTP, HTTPS};

use crate::host::firewall::OpenablePort;
use crate::server_edit::link_route::{LinkRoute, LinkTarget};

/// Everything about a machine that the decision depends on.
#[derive(Clone, Debug, Default)]
pub(super) struct MachineFacts {
    pub(super) links: LinkFacts,
    pub(super) acme: AcmeUse,
    /// The offer that has to be accepted first, if an earlier run has switched ACME off.
    pub(super) acme_offer: Option<PlanChoice>,
    /// The closed ports that jeton could open.
    pub(super) closed_ports: BTreeMap<u16, OpenablePort>,
    /// Whether `openvpn.ignore` contains `links-port-closed`.
    pub(super) ignores_closed_port: bool,
    /// Whether no VPN server accepts jeton's CA, and this machine can sign a new one.
    pub(super) needs_new_ca: bool,
    /// The names of jeton's former CAs that the servers still accept, each with whether it is known to
    /// have issued only test devices.
    pub(super) former_cas: BTreeMap<String, bool>,
    pub(super) profiles: ProfileFit,
}

/// Whether jeton gets its HTTPS certificate through ACME.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) enum AcmeUse {
    /// The administrator has declined it or has a certificate, or the host is not public.
    #[default]
    Unwanted,
    Wanted,
    Active {
        uses_http: bool,
    },
}

/// How the settings for profiles match the VPN servers.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) enum ProfileFit {
    #[default]
    Fits,
    /// The server listens on this port, and profiles specify another one, which may be forwarded.
    OtherPort(u16),
    /// No profile can connect, or a file that profiles need is gone.
    Broken,
}

/// What the machine should look like.
#[derive(Debug)]
pub(super) struct SetupDecision {
    pub(super) links: LinkTarget,
    pub(super) uses_acme: bool,
    /// The port on which the ACME server validates the host, if it is not the port of the links.
    pub(super) challenge_port: Option<u16>,
    /// Whether ACME would need port 80, which another program uses.
    pub(super) is_challenge_blocked: bool,
    /// The port that the links have had so far, if the administrator ignores that it is closed.
    ignored_port: Option<u16>,
    pub(super) ports_to_open: Vec<u16>,
    pub(super) replaces_ca: bool,
    pub(super) cas_to_retire: Vec<String>,
    pub(super) refits_profiles: bool,
    /// The port that new profiles should connect to, if it changes.
    pub(super) vpn_port: Option<u16>,
    /// The offers without an answer, in the order in which to ask.
    pub(super) unanswered: Vec<PlanChoice>,
}

impl SetupDecision {
    /// Returns the ports of this machine that must be reachable from the internet, except for an
    /// ignored one.
    pub(super) fn incoming_ports(&self) -> Vec<u16> {
        let links =
            Some(self.links.incoming_port()).filter(|port| Some(*port) != self.ignored_port);
        links.into_iter().chain(self.challenge_port).collect()
    }
}

pub(super) fn decide(facts: &MachineFacts, answers: &SetupAnswers) -> SetupDecision {
    let mut offers = OfferLog::new(answers);
    let is_http_taken = !facts.links.is_free(HTTP);
    let loses_certificate = is_http_taken && facts.acme != AcmeUse::Unwanted;
    let links = links::choose(&facts.links, loses_certificate, &mut offers);

    let keeps_port = facts.links.old_url_port == Some(links.url_port);
    let needs_http = links.url_port != HTTPS;
    let is_blocked = needs_http && is_http_taken;
    let (uses_acme, uses_http, is_challenge_blocked) = match facts.acme {
        _ if matches!(links.route, LinkRoute::Proxy(_)) => (false, false, false),
        AcmeUse::Unwanted => (false, false, false),
        AcmeUse::Wanted
            if !is_blocked
                && facts.acme_offer.clone().is_some_and(|offer| !offers.is_accepted(offer)) =>
        {
            (false, false, false)
        }
        AcmeUse::Active { uses_http } if keeps_port => (true, uses_http, false),
        // The present certificate stays in use until it expires.
        AcmeUse::Active { .. } => (true, needs_http && !is_blocked, is_blocked),
        AcmeUse::Wanted => (!is_blocked, needs_http && !is_blocked, is_blocked),
    };

    // `openvpn.ignore` says nothing about a port to which this run moves the links.
    let ignored_port = facts.links.old_incoming_port().filter(|_| facts.ignores_closed_port);
    let mut decision = SetupDecision {
        links,
        uses_acme,
        challenge_port: uses_http.then_some(HTTP),
        is_challenge_blocked,
        ignored_port,
        ports_to_open: Vec::new(),
        replaces_ca: facts.needs_new_ca && offers.is_accepted(PlanChoice::ReplaceCa),
        cas_to_retire: Vec::new(),
        refits_profiles: facts.profiles == ProfileFit::Broken,
        vpn_port: None,
        unanswered: Vec::new(),
    };
    let mut ports = decision.incoming_ports();
    if answers.options.opens_firewall && !ports.contains(&links.incoming_port()) {
        // The option also opens an ignored port, about which jeton asks no question.
        ports.insert(0, links.incoming_port());
    }
    for port in ports {
        if let Some(&OpenablePort { firewall, access }) = facts.closed_ports.get(&port)
            && offers.is_accepted(PlanChoice::OpenFirewall { firewall, port, access })
        {
            decision.ports_to_open.push(port);
        }
    }
    for (name, &is_unused) in &facts.former_cas {
        if offers.is_accepted(PlanChoice::RetireCa { name: name.clone(), is_unused }) {
            decision.cas_to_retire.push(name.clone());
        }
    }
    if let ProfileFit::OtherPort(port) = facts.profiles {
        let offer = PlanChoice::FollowVpnPort { port, may_be_forwarded: facts.links.is_behind_nat };
        decision.vpn_port = offers.is_accepted(offer).then_some(port);
    }
    decision.unanswered = offers.unanswered;
    decision
}
