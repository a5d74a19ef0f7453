//! The difference between the machine and the decision, and applying it.

pub(super) mod advice;

use std::thread::sleep;
use std::time::{Duration, Instant};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::Problem;
use jeton_core::text::shell;
use jeton_core::token::url::PublicUrl;
use jeton_openvpn::pki::read_certificates;
use jeton_service::certificates::acme::AcmeSettings;
use jeton_service::node::config::Config;

use super::decide::{Offer, SetupAnswers, SetupDecision, decide};
use super::firewall::FirewallRule;
use super::firewall::opened::OpenedPorts;
use super::former_ca::{self, RetirableCa};
use super::node::NodePlan;
use super::observe::{MachineState, observe};
use super::outcome::{Promise, SetupOutcome};
use super::plan_step::{PlanStep, StepTopic};
use super::request::SetupRequest;
use super::restart::{RestartOffer, RestartReasons};
use super::server_plan::ServerPlan;
use super::surroundings::{RealSurroundings, Surroundings};
use super::systemd::{self, SERVICES};
use super::{ca_directory, ports, secrets_step, start_problems, wording};
use crate::client::health::{self, ProxyHeader};
use crate::client::{AdminClient, confirmation};
use crate::setup::check::collide;
use crate::setup::{doctor, grant};

/// How long to wait for the first certificate, and how often to look.
const ORDERING: Duration = Duration::from_secs(45);
const POLL: Duration = Duration::from_millis(200);

/// How long `jeton-enforce` may take to report on the servers.
const REPORTING: Duration = Duration::from_secs(15);

/// The unit with which systemd listens in jeton's place, whatever `public.listen` says.
const SOCKET_UNIT: &str = "jeton.socket";

/// Returns the administrator's answer to an offer; `None` if nobody can be asked.
pub(crate) type AskOffer<'a> = &'a dyn Fn(&Offer) -> Result<Option<bool>, Failure>;

/// The steps from the machine as it is to a link that works.
pub(crate) struct SetupPlan<'a> {
    request: &'a SetupRequest<'a>,
    surroundings: &'a dyn Surroundings,
    state: MachineState,
    decision: SetupDecision,
    pub(super) node: NodePlan,
    servers: Vec<ServerPlan>,
    /// Whether systemd runs the node.
    has_services: bool,
    /// Whether the services have to load other settings than they run with.
    restarts_services: bool,
}

impl<'a> SetupPlan<'a> {
    /// Observes this machine, and plans for links at `url`, or else at the configured URL.
    pub(crate) fn new(
        request: &'a SetupRequest<'a>,
        url: Option<&PublicUrl>,
        ask: AskOffer<'_>,
    ) -> Result<Self, Failure> {
        Self::within(&RealSurroundings, request, url, ask)
    }

    pub(super) fn within(
        surroundings: &'a dyn Surroundings,
        request: &'a SetupRequest<'a>,
        url: Option<&PublicUrl>,
        ask: AskOffer<'_>,
    ) -> Result<Self, Failure> {
        let (installation, state) = observe(request, url, surroundings)?;
        let mut answers = SetupAnswers { options: request.consents, given: Vec::new() };
        let mut decision = decide(&state.facts, &answers);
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

        let mut node = NodePlan::new(request, installation, &state, &decision)?;
        let mut servers = Vec::new();
        for (file, server) in state.server_files.iter().zip(&state.servers) {
            let confinement = surroundings.confinement(server);
            let is_hindered = node.old_config.as_ref().is_some_and(|old| {
                start_problems::of_server(server, old, &confinement).iter().any(Problem::is_fault)
            });
            let mut plan =
                ServerPlan::new(file, &node.needs, &mut node.changes.notes, |_| confinement)?;
            let may_start =
                node.has_work() || !plan.steps().is_empty() || !plan.new_files().is_empty();
            if may_start && (is_hindered || !node.needs.is_new && plan.raises_task_limit()) {
                plan.start_if_failing();
            }
            servers.push(plan);
        }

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
            servers,
            has_services,
            restarts_services,
        })
    }

    /// Returns what was chosen, and why.
    pub(crate) fn notes(&self) -> &[String] {
        &self.node.changes.notes
    }

    /// Returns what will change, apart from restarts.
    pub(crate) fn steps(&self) -> Vec<PlanStep> {
        let starts_services = self.has_services && !are_services_up();
        let changes_settings = self.restarts_services;
        let mut steps = Vec::new();
        if starts_services || changes_settings {
            steps.push(self.listening_step(starts_services));
            steps.extend(self.access_steps(starts_services));
        }

        steps.extend(self.node.changes.steps.iter().cloned());
        if self.gives_up_socket_unit() {
            steps.push(PlanStep::new(StepTopic::Links, format!("disable {SOCKET_UNIT}")));
        }
        for rule in self.firewall_rules() {
            let text = format!("open TCP port {}: {}", rule.port(), rule.opening_command());
            steps.push(PlanStep::new(StepTopic::Firewall, text));
        }
        steps.extend(
            self.cas_to_retire().map(|ca| PlanStep::new(StepTopic::Revocations, ca.step())),
        );
        steps.extend(self.servers.iter().flat_map(ServerPlan::steps));
        let new_files: Vec<_> = self.servers.iter().flat_map(ServerPlan::new_files).collect();
        if !new_files.is_empty() {
            let text = format!("create {}", wording::paths(&new_files));
            steps.push(PlanStep::detail(StepTopic::Server, text));
        }
        if starts_services
            || self.node.needs.is_new
            || self.servers.iter().any(ServerPlan::is_new_to_revocations)
        {
            steps.extend(self.revocation_step());
        }

        if self.has_services && (starts_services || changes_settings) {
            let verb = if starts_services { "enable and start" } else { "restart" };
            let services = "the services jeton, jeton-enforce (as root) and jeton-grant (as root)";
            steps.push(PlanStep::detail(StepTopic::Links, format!("{verb} {services}")));
        }
        steps
    }

    fn firewall_rules(&self) -> impl Iterator<Item = FirewallRule> {
        self.decision.ports_to_open.iter().filter_map(|port| self.state.firewalls.rule_for(*port))
    }

    fn cas_to_retire(&self) -> impl Iterator<Item = &RetirableCa> {
        self.state.former_cas.iter().filter(|ca| self.decision.cas_to_retire.contains(&ca.name))
    }

    /// Returns `true` if the packaged service leaves a port that a VPN server needs.
    fn gives_way(&self) -> bool {
        let Some(old) = &self.node.old_config else { return false };
        self.has_services
            && self.node.has_work()
            && self
                .state
                .servers
                .iter()
                .any(|server| ports::is_needed_by(server, old.public.listen))
    }

    fn gives_up_socket_unit(&self) -> bool {
        self.gives_way() && systemd::is_active(SOCKET_UNIT)
    }

    fn revocation_step(&self) -> Option<PlanStep> {
        let issues = self.node.needs.issues;
        let files: Vec<_> =
            self.servers.iter().flat_map(|plan| plan.revocation_files(issues)).collect();
        let brief = format!("add jeton's revocations to {}", wording::paths(&files));
        let text = format!("{brief}, with *.jeton-* files next to it");
        (!files.is_empty()).then(|| PlanStep::new(StepTopic::Revocations, text).briefly(brief))
    }

    /// Returns which secrets the service may read, and which ACLs change for it.
    fn access_steps(&self, starts_services: bool) -> Vec<PlanStep> {
        let NodePlan { config, needs, .. } = &self.node;
        // A service that runs has its secrets already.
        let is_new = starts_services || needs.is_new;
        let mut steps = Vec::from_iter(secrets_step::describe(config, is_new));

        let changed = match self.request.layout.service_user() {
            None => Vec::new(),
            Some(user) if needs.is_new => grant::files_to_close(&self.state.server_files, user),
            Some(_) => grant::files_to_change(config),
        };
        if !changed.is_empty() {
            let files = wording::paths(&changed);
            let text = format!("limit the user jeton's access with an ACL entry on {files}");
            let brief = format!("limit jeton's access to {files}");
            steps.push(PlanStep::new(StepTopic::Secrets, text).briefly(brief));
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
        PlanStep::new(StepTopic::Links, text).briefly(brief)
    }

    /// Returns what to write into the templates of files that a tool such as Ansible manages.
    pub(crate) fn lines_for_templates(&self) -> Vec<String> {
        self.servers.iter().filter_map(ServerPlan::lines_for_template).collect()
    }

    /// Returns the restart of the VPN servers that run without jeton's lines, if systemd runs them.
    pub(crate) fn restart_offer(&self) -> Option<RestartOffer> {
        let waiting = self.servers.iter().filter(|plan| !plan.restart.is_empty());
        let unit = |plan: &ServerPlan| Some((plan.unit.clone()?, systemd::outage(&plan.server)));
        RestartOffer::new(&waiting.filter_map(unit).collect::<Vec<_>>(), &self.restart_reasons())
    }

    /// Says whether the restarts of VPN servers can wait, and what waiting costs.
    pub(crate) fn restart_advice(&self) -> Option<String> {
        self.restart_reasons().advice()
    }

    fn restart_reasons(&self) -> RestartReasons {
        self.servers.iter().flat_map(|plan| plan.restart.costs()).collect()
    }

    /// Changes the files and the firewall, and restarts VPN servers if it `may_restart`. Returns the new
    /// configuration, and what is left to the administrator.
    pub(super) fn apply(&mut self, may_restart: bool) -> Result<(Config, SetupOutcome), Failure> {
        self.servers.iter().try_for_each(ServerPlan::check_unchanged)?;
        let config = self.node.carry_out(self.request)?;
        for rule in self.firewall_rules() {
            OpenedPorts::read(&self.request.layout)?.open(&rule)?;
        }
        if self.gives_up_socket_unit() {
            systemd::run(&["disable", "--now"], &[SOCKET_UNIT])?;
        }
        if self.gives_way() {
            systemd::run(&["stop"], &["jeton"])?;
        }

        let outcome = self.change_servers(&config, may_restart);
        if outcome.is_err() && self.gives_way() {
            // Blocks need the service, too. The first failure is the one to report.
            let _ = start_services(&config, true);
        }
        Ok((config, outcome?))
    }

    fn change_servers(&self, config: &Config, may_restart: bool) -> Result<SetupOutcome, Failure> {
        let old_ca = self.node.old_config.as_ref().and_then(Config::ca_cert);
        let mut outcome =
            SetupOutcome { left: self.lines_for_templates(), ..SetupOutcome::default() };
        for plan in &self.servers {
            match old_ca {
                Some(file) if self.decision.replaces_ca => {
                    ca_directory::remove(&plan.server, &read_certificates(file))?;
                }
                Some(file) => former_ca::mark_as_used(file, &plan.server)?,
                None => {}
            }
            let list =
                if plan.restart.is_needed() { &mut outcome.left } else { &mut outcome.later };
            list.extend(plan.carry_out(config, may_restart)?);
        }
        for ca in self.cas_to_retire() {
            ca.retire(&self.state.server_files, &self.request.passphrase.read()?)?;
        }
        Ok(outcome)
    }

    /// Returns `true` if a VPN server keeps jeton's new port until it restarts.
    fn awaits_port(&self, config: &Config) -> bool {
        let sockets = self.surroundings.listening_sockets();
        let of_vpn = ports::split_by_vpn(&sockets, &self.state.servers).0;
        of_vpn.iter().any(|socket| collide(socket.address, config.public.listen))
    }

    /// Carries out the plan, and checks the result. Restarts VPN servers only if it `may_restart`.
    pub(crate) fn carry_out(
        &mut self,
        may_restart: bool,
        report: impl Fn(&str),
    ) -> Result<SetupOutcome, Failure> {
        let is_finished = self.steps().is_empty() && self.restart_reasons().is_empty();
        let is_changed = self.restarts_services;
        let awaits_template = !self.lines_for_templates().is_empty();
        let (config, SetupOutcome { mut left, mut later, .. }) = self.apply(may_restart)?;
        let awaits_port = self.has_services && self.awaits_port(&config);
        if awaits_port {
            let port = config.public.listen.port();
            left.push(format!(
                "Once the VPN server has released port {port}: systemctl restart jeton"
            ));
        } else if self.has_services {
            start_services(&config, is_changed)?;
            self.wait_for_reports(&config);
        }

        let url = health::local(&config.public);
        let answers =
            !awaits_port && health::ask(&url, ProxyHeader::expected_by(&config.public)).is_ok();
        let option = self.request.layout.config_option();
        if !answers && !self.has_services {
            left.push(format!(
                "Start jeton, and keep it running: jeton serve{option}\n\
                 It needs the right to write the VPN server's files, or `jeton enforce{option}` as root.\n\
                 Then check it all: jeton doctor{option}"
            ));
        }
        let has_old_settings = answers && is_changed && !self.has_services;
        if has_old_settings {
            left.push(format!(
                "Restart `jeton serve` for its new settings. Then check it all: jeton doctor{option}"
            ));
        }
        if let Some(acme) = &config.acme
            && answers
            && left.is_empty()
        {
            wait_for_certificate(acme, &report);
        }

        let is_started = (answers || self.has_services) && !has_old_settings && !awaits_port;
        // The checks would only report the lines that the template still lacks.
        let checks = (is_started && !awaits_template).then(|| {
            if is_finished {
                doctor::diagnose_without_changes(&config)
            } else {
                doctor::diagnose(&config, self.request.passphrase)
            }
        });
        left.extend(self.network_remedies(&config));
        let checks = checks.unwrap_or_default();
        later.extend(self.address_remedy(&checks));
        later.extend(self.unanswered_offers());

        Ok(SetupOutcome {
            checks,
            left,
            later,
            mint: format!("jeton mint{option} {} --qr", shell::option("--user", &self.node.user)),
            admin_link: config.admin.listen.map(|_| format!("jeton admin-link{option}")),
            impossible: self.impossible_promises(&config),
            issues: self.node.needs.issues,
            is_passive: is_finished,
        })
    }

    /// Waits until `jeton-enforce` has reported on each server. Before that, the checks would take the
    /// revocations that it is about to write for missing. They also report it if it stays silent.
    fn wait_for_reports(&self, config: &Config) {
        let names: Vec<_> = self.servers.iter().map(|plan| plan.server.name()).collect();
        if let Ok(node) = AdminClient::open(config, None, self.request.passphrase) {
            confirmation::wait_for_reports(&node, &names, REPORTING);
        }
    }

    fn impossible_promises(&self, config: &Config) -> Vec<Promise> {
        let has_revoker = self.node.needs.issues || config.openvpn.revoke_in_pki;
        let mut promises = Vec::new();
        if !self.servers.iter().all(|plan| plan.will_refuse_revoked(has_revoker)) {
            promises.push(Promise::BlockLocksOut);
        }
        if !self.servers.iter().all(|plan| plan.will_have_socket(config)) {
            promises.push(Promise::BlockDisconnects);
        }
        promises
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

fn are_services_up() -> bool {
    SERVICES.iter().all(|unit| systemd::is_enabled(unit) && systemd::is_active(unit))
}

/// Starts the services. Restarts them if the configuration `is_changed`, or has an `[acme]` of which
/// the node knows nothing. Has a node without a certificate try again.
fn start_services(config: &Config, is_changed: bool) -> Result<(), Failure> {
    let was_active = systemd::is_active("jeton");
    let is_unknown = |acme: &AcmeSettings| !acme.certificate_file().exists();
    if !was_active {
        // A unit that has failed too often in a row would not be started.
        let _ = systemd::run(&["reset-failed"], &SERVICES);
    }
    if is_changed || was_active && config.acme.as_ref().is_some_and(is_unknown) {
        systemd::run(&["try-restart"], &SERVICES)?;
    } else if was_active && config.acme.as_ref().is_some_and(has_failed) {
        systemd::run(&["reload"], &["jeton"])?;
    }
    if are_services_up() { Ok(()) } else { systemd::run(&["enable", "--now"], &SERVICES) }
}

fn has_failed(acme: &AcmeSettings) -> bool {
    acme.stored_status(SystemClock.now()).is_ok_and(|status| status.last_error.is_some())
}

/// Waits until the node has a certificate, or has failed and pauses.
fn wait_for_certificate(acme: &AcmeSettings, report: &impl Fn(&str)) {
    let is_pending = || {
        let now = SystemClock.now();
        acme.stored_status(now).is_ok_and(|status| status.is_pending(now))
    };
    let began = Instant::now();
    if is_pending() || acme.stored_status(SystemClock.now()).is_ok_and(|it| it.can_retry_now()) {
        report("Waiting for the certificate...");
        // A reload takes a moment to reach the node.
        sleep(POLL * 5);
    }
    while is_pending() && began.elapsed() < ORDERING {
        sleep(POLL);
    }
}
