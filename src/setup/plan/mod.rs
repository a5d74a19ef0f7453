//! The difference between the machine and the decision, as steps that the administrator confirms.

mod address;
mod advice;
mod link_settings;
pub(crate) mod node;
pub(super) mod option_settings;
pub(crate) mod pki_offer;
mod profile_refit;
mod secrets_step;

use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_core::token::url::PublicUrl;
use jeton_service::node::config::Config;

use self::address::AddressPlan;
use self::node::NodePlan;
use super::ca::former_ca::RetirableCa;
use super::decide::{SetupAnswers, SetupDecision, decide};
use super::observe::address::AddressObserver;
use super::observe::surroundings::Surroundings;
use super::observe::{MachineState, needs_no_server, observe, ports};
use super::request::{AskOffer, SetupRequest};
use crate::diagnose::check::is_needed_by;
use crate::diagnose::start_problems;
use crate::grant;
use crate::host::firewall::FirewallRule;
use crate::host::plan::{ChangeKind, PlanStep, RunPlan, StepOffer};
use crate::host::restart::RestartAnswer;
use crate::host::restart::{self, RestartReasons};
use crate::host::systemd::{self, SERVICES};
use crate::host::wording;
use crate::server_edit::server_plan::ServerPlan;

/// The unit with which systemd listens in jeton's place, whatever `public.listen` says.
pub(super) const SOCKET_UNIT: &str = "jeton.socket";

/// The steps from the machine as it is to a link that works.
pub(crate) struct SetupPlan<'a> {
    pub(super) request: &'a SetupRequest<'a>,
    pub(super) surroundings: &'a dyn Surroundings,
    pub(super) state: MachineState,
    pub(super) decision: SetupDecision,
    pub(super) node: NodePlan,
    pub(super) addresses: AddressPlan,
    pub(super) servers: Vec<ServerPlan>,
    /// Whether systemd runs the node.
    pub(super) has_services: bool,
    /// Whether the services have to load other settings than they run with.
    pub(super) restarts_services: bool,
}

impl<'a> SetupPlan<'a> {
    /// Observes the machine, and plans for links at `url`, or else at the configured URL.
    pub(crate) fn new(
        surroundings: &'a dyn Surroundings,
        request: &'a SetupRequest<'a>,
        url: Option<&PublicUrl>,
        ask: AskOffer<'_>,
    ) -> Result<Self, Failure> {
        let (mut installation, mut state) = observe(request, url, surroundings)?;
        let observer = AddressObserver::new(&installation, &state, surroundings);
        let nat_unit = surroundings.nat_unit().filter(|_| !state.servers.is_empty());
        let mut addresses = AddressPlan::ask(&observer, request.vpn_host, nat_unit, ask)?;
        let answered = SetupRequest {
            vpn_host: addresses.vpn_host.as_deref().or(request.vpn_host),
            ..request.clone()
        };
        // An accepted address counts as an option, which changes what there is to observe.
        if addresses.vpn_host.is_some() || addresses.url.is_some() {
            (installation, state) =
                observe(&answered, addresses.url.as_ref().or(url), surroundings)?;
        }

        let mut answers = SetupAnswers { options: request.consents, given: Vec::new() };
        let mut decision = decide(&state.facts, &answers);
        // One answer can make another offer unnecessary, or cause a new one.
        while let Some(offer) = decision.unanswered.first() {
            let Some(answer) = ask(offer)? else { break };
            answers.given.push((offer.clone(), answer));
            decision = decide(&state.facts, &answers);
        }
        if decision.links.is_refused {
            return Err(Failure::say(
                format!("port {} is in use, so nothing was changed", decision.links.url_port),
                "choose another port; or, if a reverse proxy listens there, run this without --yes",
            ));
        }

        let mut node = NodePlan::new(&answered, installation, &state, &decision)?;
        let mut servers = Vec::new();
        for (file, server) in state.server_files.iter().zip(&state.servers) {
            let confinement = surroundings.confinement(server);
            let is_hindered = node.old_config.as_ref().is_some_and(|old| {
                start_problems::of_server(server, old, &confinement).iter().any(Problem::is_fault)
            });
            let mut plan =
                ServerPlan::new(file, &node.needs, &mut node.changes.plan, |_| confinement)?;
            let may_start =
                node.has_work() || !plan.steps().is_empty() || !plan.new_files().is_empty();
            // A failing server is started only if jeton has caused the failure, and this run may end it.
            if may_start && (is_hindered || !node.needs.is_new && plan.raises_task_limit()) {
                plan.start_if_failing();
            }
            servers.push(plan);
        }
        addresses.move_servers(&mut servers);

        let has_services = request.layout.service && systemd::is_running();
        let restarts_services = node.has_work()
            || has_services
                && node
                    .old_config
                    .as_ref()
                    .is_some_and(|it| listens_elsewhere(it, &state, surroundings));
        Ok(Self {
            request,
            surroundings,
            state,
            decision,
            node,
            addresses,
            servers,
            has_services,
            restarts_services,
        })
    }

    /// Returns the plan, apart from the restart of VPN servers and from the preparations.
    pub(crate) fn run_plan(&self) -> RunPlan {
        let starts_services = self.has_services && !are_services_up(&self.node.config);
        let mut plan = RunPlan::default();
        if starts_services || self.restarts_services {
            plan.add(self.listening_step(starts_services));
            plan.extend(self.access_steps(starts_services));
        }

        plan.append(self.node.changes.plan.clone());
        if self.gives_up_socket_unit() {
            plan.add(PlanStep::new(
                ChangeKind::DisableSocketUnit,
                format!("disable {SOCKET_UNIT}"),
            ));
        }
        for rule in self.firewall_rules() {
            let text = format!("open TCP port {}: {}", rule.port(), rule.opening_command());
            plan.add(PlanStep::new(ChangeKind::OpenPort, text).about(rule.port()));
        }
        plan.extend(self.cas_to_retire().map(RetirableCa::step));
        plan.append(self.addresses.steps.clone());
        plan.extend(self.servers.iter().flat_map(ServerPlan::steps));
        let new_files: Vec<_> = self.servers.iter().flat_map(ServerPlan::new_files).collect();
        if !new_files.is_empty() {
            let text = format!("create {}", wording::paths(&new_files));
            plan.add(PlanStep::new(ChangeKind::CreateServerFiles, text));
        }
        // The service writes these files later, but this is the only moment to ask for consent.
        if starts_services
            || self.node.needs.is_new
            || self.servers.iter().any(ServerPlan::is_new_to_revocations)
        {
            plan.extend(self.revocation_step());
        }

        if self.has_services && (starts_services || self.restarts_services) {
            plan.add(self.services_step(starts_services));
        }
        plan.append(self.foreseen_tasks());
        plan
    }

    fn services_step(&self, starts_services: bool) -> PlanStep {
        let (kind, verb) = if starts_services {
            (ChangeKind::StartServices, "enable and start")
        } else {
            (ChangeKind::RestartServices, "restart")
        };
        let enforce =
            if needs_no_server(&self.node.config) { "" } else { ", jeton-enforce (as root)" };
        let text = format!("{verb} the services jeton{enforce} and jeton-grant (as root)");
        PlanStep::new(kind, text).only_in_detail()
    }

    pub(super) fn firewall_rules(&self) -> impl Iterator<Item = FirewallRule> {
        self.decision.ports_to_open.iter().filter_map(|port| self.state.firewalls.rule_for(*port))
    }

    pub(super) fn cas_to_retire(&self) -> impl Iterator<Item = &RetirableCa> {
        self.state.former_cas.iter().filter(|ca| self.decision.cas_to_retire.contains(&ca.name))
    }

    /// Returns `true` if the packaged service leaves a port that a VPN server needs.
    pub(super) fn gives_way(&self) -> bool {
        let Some(old) = &self.node.old_config else { return false };
        self.has_services
            && self.node.has_work()
            && self.state.servers.iter().any(|server| is_needed_by(server, old.public.listen))
    }

    pub(super) fn gives_up_socket_unit(&self) -> bool {
        self.gives_way() && systemd::is_active(SOCKET_UNIT)
    }

    fn revocation_step(&self) -> Option<PlanStep> {
        let issues = self.node.needs.issues;
        let files: Vec<_> =
            self.servers.iter().flat_map(|plan| plan.revocation_files(issues)).collect();
        let brief = format!("add revocations to {}", wording::paths(&files));
        let text = format!("{brief}, with *.jeton-* files next to it");
        (!files.is_empty())
            .then(|| PlanStep::new(ChangeKind::WriteRevocations, text).briefly(brief))
    }

    /// Returns which secrets the service may read, and which ACLs change for it.
    fn access_steps(&self, starts_services: bool) -> Vec<PlanStep> {
        let NodePlan { config, needs, .. } = &self.node;
        // A service that runs has its secrets already.
        let is_new = starts_services || needs.is_new;
        let mut steps = Vec::from_iter(secrets_step::describe(config, is_new));

        let [opened, closed] = match self.request.layout.service_user() {
            None => Default::default(),
            Some(user) if needs.is_new => {
                [Vec::new(), grant::files_to_close(&self.state.server_files, user)]
            }
            Some(_) => grant::files_to_change(config),
        };
        for (kind, action, files) in [
            (ChangeKind::GrantAccess, "give jeton's service access to", opened),
            (ChangeKind::RestrictAccess, "for safety, deny jeton access to", closed),
        ] {
            let brief = format!("{action} {}", wording::paths(&files));
            let step = PlanStep::new(kind, format!("{brief}, with an ACL entry")).briefly(brief);
            steps.extend((!files.is_empty()).then_some(step));
        }
        steps
    }

    fn listening_step(&self, starts_services: bool) -> PlanStep {
        let NodePlan { config, url, .. } = &self.node;
        let admin =
            config.admin.listen.map(|address| format!(", and the admin pages on {address}"));
        let challenge =
            self.decision.challenge_port.map(|port| format!(", ACME challenges on port {port}"));
        let text = format!(
            "serve links on TCP port {} ({}){}{}",
            url.port(),
            config.public.listen,
            challenge.unwrap_or_default(),
            admin.unwrap_or_default(),
        );
        let brief = match (self.has_services, starts_services) {
            (true, true) => format!("start jeton's services, with links at {url}"),
            (true, false) => format!("restart jeton's services, with links at {url}"),
            (false, _) => format!("serve links at {url}"),
        };
        PlanStep::new(ChangeKind::ServeLinks, text).briefly(brief)
    }

    /// Returns the restart of the VPN servers that run without jeton's lines, if systemd runs them.
    pub(crate) fn restart_offer(&self) -> Option<StepOffer> {
        let waiting = self.servers.iter().filter(|plan| !plan.restart.is_empty());
        let unit = |plan: &ServerPlan| Some((plan.unit.clone()?, systemd::outage(&plan.server)));
        restart::offer(&waiting.filter_map(unit).collect::<Vec<_>>(), &self.restart_reasons())
    }

    /// Returns the tasks for the restarts that jeton does not make.
    pub(crate) fn restart_tasks(&self, answer: RestartAnswer) -> impl Iterator<Item = PlanStep> {
        self.servers.iter().filter_map(move |plan| plan.restart_task(answer))
    }

    pub(super) fn restart_reasons(&self) -> RestartReasons {
        self.servers.iter().flat_map(|plan| plan.restart.costs()).collect()
    }
}

/// Returns `true` if the service runs, but has not been restarted since `public.listen` changed.
fn listens_elsewhere(
    config: &Config,
    state: &MachineState,
    surroundings: &dyn Surroundings,
) -> bool {
    let sockets = surroundings.listening_sockets();
    let port = config.public.listen.port();
    ports::split_by_vpn(&sockets, &state.servers).1.iter().all(|it| it.address.port() != port)
        && systemd::is_active("jeton")
        && !systemd::is_active(SOCKET_UNIT)
}

/// Returns the units that `config` needs. `jeton-enforce` does not start without a VPN server.
pub(super) const fn services(config: &Config) -> &'static [&'static str] {
    if needs_no_server(config) { &["jeton"] } else { &SERVICES }
}

pub(super) fn are_services_up(config: &Config) -> bool {
    services(config).iter().all(|unit| systemd::is_enabled(unit) && systemd::is_active(unit))
}
