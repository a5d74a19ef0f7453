//! What `jeton setup` cannot do itself: the router, a proxy, a firewall, and the declined offers.

use jeton_openvpn::client::is_private;
use jeton_openvpn::server::port_number;
use jeton_service::node::config::Config;

use super::SetupPlan;
use crate::diagnose::problems::{self, Asker};
use crate::server_edit::link_route::LinkRoute;
use crate::setup::decide::address::AddressChange;
use crate::setup::decide::{Offer, PortHolder};
use crate::setup::observe::proxy;
use crate::setup::outcome::SetupOutcome;

/// Returns the cause of each error that `jeton status` would show, also if the service is stopped.
pub(crate) fn known_errors(config: &Config) -> Vec<String> {
    problems::collect(config, Asker::Setup).errors()
}

impl SetupPlan<'_> {
    /// Returns the errors that remain if this plan has no steps.
    pub(crate) fn errors(&self) -> Vec<String> {
        let mut errors = self.node.old_config.as_ref().map(known_errors).unwrap_or_default();
        if let Some(port) =
            self.ports_left_closed().find(|port| self.state.firewalls.is_closed(*port))
        {
            errors.push(format!("a firewall closes TCP port {port}"));
        }
        if errors.is_empty() {
            errors.extend(
                self.addresses
                    .open
                    .iter()
                    .filter(|change| change.is_urgent)
                    .map(AddressChange::reason),
            );
        }
        let links = &self.state.facts.links;
        if errors.is_empty()
            && matches!(self.decision.links.route, LinkRoute::Proxy(_))
            && !links.is_reached
            && matches!(links.holders.get(&links.url_port), None | Some(PortHolder::Other(_)))
        {
            errors.push(format!("jeton finds no reverse proxy that passes {} on", self.node.url));
        }
        errors
    }

    /// Returns the rules that a router needs, if this machine is behind one. A cluster has a load
    /// balancer instead.
    fn router_rules(&self) -> Option<String> {
        let (address, links) = (self.state.address_behind_nat?, self.decision.links);
        if matches!(links.route, LinkRoute::Custom(_))
            || self.node.config.cluster.listener.is_some()
        {
            return None;
        }
        let challenge =
            self.decision.challenge_port.map(|port| format!(", and {port} to port {port}"));
        Some(format!(
            "forward TCP port {} to {address}, port {}{}",
            links.url_port,
            links.incoming_port(),
            challenge.unwrap_or_default()
        ))
    }

    /// Returns `true` if requests from the internet will arrive on another way than before.
    fn moves_links(&self) -> bool {
        let (old, new) = (&self.state.facts.links, self.decision.links);
        old.route != Some(new.route) || old.old_url_port != Some(new.url_port)
    }

    /// Returns what to do before the plan is confirmed. The router's rule is last, so that it stands
    /// directly above the question. Closed ports matter only if the run `can_wait`.
    pub(crate) fn preparations(&self, can_wait: bool) -> Vec<String> {
        let mut advice = if can_wait { self.closed_ports() } else { Vec::new() };
        if self.state.address_behind_nat.is_some() {
            for moved in self.addresses.moves.iter().filter(|moved| is_private(moved.new)) {
                advice.push(format!(
                    "On your router, forward the ports of {} to {} instead.",
                    moved.old, moved.new
                ));
            }
        }
        let rules = self.router_rules().filter(|_| self.moves_links());
        advice.extend(rules.map(|rules| format!("Before you go ahead, on your router: {rules}.")));
        advice
    }

    /// Returns what a run would leave to the administrator, as far as the plan shows it.
    pub(crate) fn foreseen_advice(&self) -> Vec<String> {
        let mut outcome =
            SetupOutcome { left: self.lines_for_templates(), ..SetupOutcome::default() };
        self.add_open_changes(&mut outcome);
        outcome.tasks()
    }

    /// Adds what the administrator has to do, now that `config` is in place and was checked.
    pub(in crate::setup) fn add_advice(&self, config: &Config, outcome: &mut SetupOutcome) {
        outcome.left.extend(self.network_remedies(config));
        self.add_open_changes(outcome);
        if outcome.left.is_empty() && outcome.doubts_links() {
            outcome.later.extend(self.address_remedy());
        }
    }

    /// Adds the commands for offers that were not accepted, and the consequences of a new address.
    fn add_open_changes(&self, outcome: &mut SetupOutcome) {
        for change in &self.addresses.open {
            let list = if change.is_urgent { &mut outcome.left } else { &mut outcome.later };
            list.push(Offer::ChangeAddress(change.clone()).advice(&self.request.command()));
        }
        outcome.left.extend_from_slice(&self.addresses.left);
        outcome.later.extend_from_slice(&self.addresses.later);
        outcome.later.extend(self.unanswered_offers());
        outcome.renewal_advice.clone_from(&self.node.renewal_advice);
    }

    fn ports_left_closed(&self) -> impl Iterator<Item = u16> {
        let ports = self.decision.incoming_ports().into_iter();
        ports.filter(|port| !self.decision.ports_to_open.contains(port))
    }

    /// Returns what to do about each port that the node needs, and that this plan does not open.
    fn closed_ports(&self) -> Vec<String> {
        self.ports_left_closed().flat_map(|port| self.state.firewalls.remedies(port)).collect()
    }

    /// Returns `false` if the plan would put the links behind a firewall, so that it had better wait.
    pub(crate) fn is_recommended(&self) -> bool {
        !self.moves_links()
            || !self.ports_left_closed().any(|port| self.state.firewalls.is_closed(port))
    }

    /// Returns the commands for the offers that nobody could be asked about. [`Self::closed_ports`]
    /// has those for a firewall.
    pub(in crate::setup) fn unanswered_offers(&self) -> Vec<String> {
        let offers = self.decision.unanswered.iter();
        let offers = offers.filter(|offer| !matches!(offer, Offer::OpenFirewall { .. }));
        offers.map(|offer| offer.advice(&self.request.command())).collect()
    }

    /// Returns what may be wrong with the address of the links, if jeton does not answer there.
    fn address_remedy(&self) -> Option<String> {
        let url = &self.node.url;
        if self.surroundings.is_reached(url) {
            return None;
        }
        let router = self.router_rules().map(|rules| {
            format!("Your router must {rules}. If it cannot, use `jeton mint --save`.\n")
        });
        Some(format!(
            "{}If {url} is the wrong address: jeton setup{} --public-url https://HOST",
            router.unwrap_or_default(),
            self.request.layout.config_option()
        ))
    }

    /// Returns what a web server and the firewall still need.
    fn network_remedies(&self, config: &Config) -> Vec<String> {
        let url = &self.node.url;
        let mut left = Vec::new();
        if config.public.plain_http && !self.surroundings.is_reached(url) {
            let mut sharing =
                self.state.servers.iter().filter(|server| server.has_tcp_port(url.port()));
            let shared =
                sharing.find_map(|server| port_number(&server.port_share.as_ref()?.value.1));
            let port = shared.unwrap_or_else(|| url.port());
            let mut sockets = self.surroundings.listening_sockets().into_iter();
            let program = sockets
                .find(|socket| socket.address.port() == port)
                .and_then(|socket| socket.program);
            left.push(proxy::lines_for(program.as_deref(), url, config.public.listen));
            if program.is_none() && matches!(self.decision.links.route, LinkRoute::Custom(_)) {
                left.push(format!("If you have no proxy: {} --no-proxy", self.request.command()));
            }
        }
        // The administrator may have opened a port while a question was waiting.
        if !self.closed_ports().is_empty() {
            let firewalls = self.surroundings.firewalls(url);
            left.extend(self.ports_left_closed().flat_map(|port| firewalls.remedies(port)));
        }
        left
    }
}
