//! What `jeton setup` cannot do itself: the router, a proxy, a firewall, and the declined offers.

use std::net::{Ipv4Addr, SocketAddr};

use jeton_core::problem::{Problem, ProblemName};
use jeton_core::text::shell;
use jeton_openvpn::client::is_private;
use jeton_openvpn::server::port_number;
use jeton_service::node::config::Config;

use super::SetupPlan;
use crate::diagnose::problems::{KnownProblem, ProblemSource};
use crate::host::plan::{Due, PlanStep, RunPlan, TaskKind};
use crate::server_edit::link_route::LinkRoute;
use crate::server_edit::server_plan::ServerPlan;
use crate::setup::decide::{PlanChoice, PortHolder};
use crate::setup::observe::proxy;

impl SetupPlan<'_> {
    /// Returns the problems that speak against "Nothing needs to change." if this plan is empty.
    pub(crate) fn obstacles(&self) -> Vec<KnownProblem> {
        let old_config = self.node.old_config.as_ref();
        let mut obstacles =
            old_config.map(|it| self.surroundings.obstacles(it)).unwrap_or_default();
        let mut own = Vec::from_iter(self.closed_port());
        // These two are only suspicions, and any certain problem is the likelier cause.
        if obstacles.is_empty() && own.is_empty() {
            own.extend(self.outdated_address().or_else(|| self.missing_proxy()));
        }
        obstacles.extend(own);
        obstacles
    }

    fn closed_port(&self) -> Option<KnownProblem> {
        let port = self.ports_left_closed().find(|port| self.state.firewalls.is_closed(*port))?;
        Some(obstacle(ProblemName::LinksPortClosed, format!("a firewall closes TCP port {port}")))
    }

    fn outdated_address(&self) -> Option<KnownProblem> {
        let change = self.addresses.open.iter().find(|change| change.is_urgent)?;
        Some(obstacle(ProblemName::OutdatedAddress, change.reason()))
    }

    fn missing_proxy(&self) -> Option<KnownProblem> {
        let links = &self.state.facts.links;
        // A well-known proxy on the port may work, although this machine cannot reach the URL.
        let is_missing = matches!(self.decision.links.route, LinkRoute::Proxy(_))
            && !links.is_reached
            && matches!(links.holders.get(&links.url_port), None | Some(PortHolder::Other(_)));
        let cause = format!("jeton finds no reverse proxy that passes {} on", self.node.url);
        is_missing.then(|| obstacle(ProblemName::ProxyMissing, cause))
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

    /// Returns the tasks to do before the plan is confirmed. The router's rule is last, so that it
    /// stands directly above the question. A closed port is among them only if the run `can_wait`,
    /// because the result reports it otherwise.
    pub(crate) fn preparations(&self, can_wait: bool) -> Vec<PlanStep> {
        let mut tasks = Vec::new();
        if can_wait {
            tasks.extend(
                self.ports_left_closed().filter_map(|port| self.state.firewalls.task(port)),
            );
        }
        if self.state.address_behind_nat.is_some() {
            for moved in self.addresses.moves.iter().filter(|moved| is_private(moved.new)) {
                let text = format!(
                    "On your router, forward the ports of {} to {} instead.",
                    moved.old, moved.new
                );
                tasks.push(PlanStep::new(TaskKind::MoveForwarding, text).about(moved.old));
            }
        }
        if let Some(rules) = self.router_rules().filter(|_| self.moves_links()) {
            let text = format!("Before you go ahead, on your router: {rules}.");
            tasks.push(PlanStep::new(TaskKind::ForwardPorts, text));
        }
        tasks.into_iter().map(|task| task.due(Due::Before)).collect()
    }

    /// Returns the tasks that are known before anything is changed: the edits that jeton cannot make,
    /// the offers that were not accepted, and the consequences of a new address.
    pub(super) fn foreseen_tasks(&self) -> RunPlan {
        let mut tasks: RunPlan =
            self.servers.iter().filter_map(ServerPlan::template_task).collect();
        let command = self.request.command();
        for change in &self.addresses.open {
            let task = PlanChoice::ChangeAddress(change.clone()).task(&command);
            tasks.add(task.fixing(ProblemName::OutdatedAddress));
        }
        // The task for a closed port has the firewall's own command, which is shorter.
        let offers = self.decision.unanswered.iter();
        let offers = offers.filter(|offer| !matches!(offer, PlanChoice::OpenFirewall { .. }));
        tasks.extend(offers.map(|offer| offer.task(&command)));
        if let Some(doubt) = &self.addresses.doubt {
            let text = format!(
                "{} If --vpn-host was a mistake: {command} {}",
                doubt.reason(),
                shell::option("--vpn-host", &doubt.new)
            );
            tasks.add(
                PlanStep::new(TaskKind::CheckVpnHost, text)
                    .fixing(ProblemName::VpnAddressUnreachable),
            );
        }
        // New profiles would replace working ones with profiles that may not connect.
        tasks.extend(self.node.renewal_task.clone().map(|task| match &self.addresses.doubt {
            Some(doubt) => {
                task.after(&format!("Do this only once {} leads to this machine:", doubt.old))
            }
            None => task,
        }));
        tasks
    }

    fn ports_left_closed(&self) -> impl Iterator<Item = u16> {
        let ports = self.decision.incoming_ports().into_iter();
        ports.filter(|port| !self.decision.ports_to_open.contains(port))
    }

    /// Returns `false` if the plan would put the links behind a firewall, so that it had better wait.
    pub(crate) fn is_recommended(&self) -> bool {
        !self.moves_links()
            || !self.ports_left_closed().any(|port| self.state.firewalls.is_closed(port))
    }

    /// Returns the task to check the public URL, if jeton does not answer there.
    pub(in crate::setup) fn url_task(&self) -> Option<PlanStep> {
        let url = &self.node.url;
        if self.surroundings.is_reached(url) {
            return None;
        }
        let router = self.router_rules().map(|rules| {
            format!("Your router must {rules}. If it cannot, use `jeton mint --save`.\n")
        });
        let text = format!(
            "{}If {url} is the wrong address: jeton setup{} --public-url https://HOST",
            router.unwrap_or_default(),
            self.request.layout.config_option()
        );
        Some(PlanStep::new(TaskKind::CheckPublicUrl, text).due(Due::Later))
    }

    /// Returns what a reverse proxy and the firewall still need, now that `config` is in place.
    pub(in crate::setup) fn network_tasks(&self, config: &Config) -> Vec<PlanStep> {
        let url = &self.node.url;
        let mut tasks = Vec::new();
        if config.public.plain_http && !self.surroundings.is_reached(url) {
            let (program, shared) = self.find_proxy();
            let lines = proxy::lines_for(program.as_deref(), url, config.public.listen, shared);
            tasks.push(
                PlanStep::new(TaskKind::ConfigureProxy, lines).fixing(ProblemName::ProxyMissing),
            );
            if program.is_none() && matches!(self.decision.links.route, LinkRoute::Custom(_)) {
                let text = format!("If you have no proxy: {} --no-proxy", self.request.command());
                tasks.push(PlanStep::new(TaskKind::GiveUpProxy, text));
            }
        }
        // The administrator may have opened a port while a question was waiting.
        if self.ports_left_closed().any(|port| self.state.firewalls.task(port).is_some()) {
            let firewalls = self
                .surroundings
                .firewalls(url)
                .expecting(self.state.link_clients, self.state.url.port());
            tasks.extend(self.ports_left_closed().filter_map(|port| firewalls.task(port)));
        }
        tasks
    }

    /// Returns the name of the program that gets the requests for the public URL. If a VPN server has
    /// that port, this is the program to which its `port-share` passes them, and the result
    /// also says where that program listens.
    fn find_proxy(&self) -> (Option<String>, Option<SocketAddr>) {
        let url_port = self.node.url.port();
        let mut sharing = self.state.servers.iter().filter(|server| server.has_tcp_port(url_port));
        let shared = sharing.find_map(|server| port_number(&server.port_share.as_ref()?.value.1));
        let port = shared.unwrap_or(url_port);
        let mut sockets = self.surroundings.listening_sockets().into_iter();
        match sockets.find(|socket| socket.address.port() == port) {
            Some(socket) => (socket.program, shared.map(|_| socket.address)),
            None => (None, shared.map(|port| (Ipv4Addr::UNSPECIFIED, port).into())),
        }
    }
}

/// Returns a warning that only `setup` knows, and whose `name` is therefore not printed.
fn obstacle(name: ProblemName, cause: String) -> KnownProblem {
    let problem = Problem::warning(cause);
    KnownProblem { source: ProblemSource::Machine, name: name.to_string(), problem }
}
