//! What `jeton setup` still has to do, and doing it.

use std::thread::sleep;
use std::time::{Duration, Instant};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::text::shell;
use jeton_core::token::url::PublicUrl;
use jeton_openvpn::server::port_number;
use jeton_service::certificates::acme::AcmeSettings;
use jeton_service::node::config::Config;

use super::node::{NodePlan, NodeWork, SetupRequest};
use super::outcome::{LINKS, Promise, SetupOutcome};
use super::plan_step::{PlanStep, StepTopic};
use super::restart::{RestartOffer, RestartReasons};
use super::server_plan::ServerPlan;
use super::systemd::{self, SERVICES};
use super::{conflicts, firewall, proxy, secrets_step, wording};
use crate::client::health::{self, ProxyHeader};
use crate::client::{AdminClient, confirmation};
use crate::setup::doctor::{self, CheckResult, DoctorCheck};
use crate::setup::grant;

/// How long to wait for the first certificate, and how often to look.
const ORDERING: Duration = Duration::from_secs(45);
const POLL: Duration = Duration::from_millis(200);

/// How long `jeton-enforce` may take to report on the servers.
const REPORTING: Duration = Duration::from_secs(15);

/// The steps from the machine as it is to a link that works.
pub(crate) struct SetupPlan<'a> {
    request: &'a SetupRequest<'a>,
    node: NodePlan,
    servers: Vec<ServerPlan>,
    /// Whether systemd runs the node.
    has_services: bool,
}

impl<'a> SetupPlan<'a> {
    /// Plans a new node with links at `url`.
    pub(crate) fn new(request: &'a SetupRequest<'a>, url: PublicUrl) -> Result<Self, Failure> {
        Self::with_servers(request, NodePlan::new(request, url)?)
    }

    /// Plans what is still wrong with the node of `config`, whose links are to be at `url`.
    pub(crate) fn existing(
        request: &'a SetupRequest<'a>,
        url: Option<&PublicUrl>,
        config: &Config,
    ) -> Result<Self, Failure> {
        config.check_access()?;
        conflicts::check(request, config)?;
        let mut node = NodePlan::existing(request, url, config)?;
        node.notes.extend(conflicts::unused(request, config));
        Self::with_servers(request, node)
    }

    fn with_servers(request: &'a SetupRequest<'a>, mut node: NodePlan) -> Result<Self, Failure> {
        let mut servers = Vec::new();
        for file in &node.servers {
            servers.push(ServerPlan::new(file, &node.needs, &mut node.notes)?);
        }
        let has_services = request.layout.service && systemd::is_running();
        Ok(Self { request, node, servers, has_services })
    }

    /// Returns what was chosen, and why.
    pub(crate) fn notes(&self) -> &[String] {
        &self.node.notes
    }

    /// Returns what will change, apart from restarts.
    pub(crate) fn steps(&self) -> Vec<PlanStep> {
        let starts_services = self.has_services && !are_services_up();
        let changes_settings = !matches!(self.node.work, NodeWork::None);
        let mut steps = Vec::new();
        if starts_services || changes_settings {
            steps.push(self.listening_step(starts_services));
            steps.extend(self.access_steps(starts_services));
        }

        steps.extend(self.node.steps.iter().cloned());
        let edits = self.servers.iter().flat_map(ServerPlan::steps);
        steps.extend(edits.map(|text| PlanStep::new(StepTopic::Server, text)));
        let new_files: Vec<_> = self.servers.iter().flat_map(ServerPlan::new_files).collect();
        if !new_files.is_empty() {
            let text = format!("create {}", wording::paths(&new_files));
            steps.push(PlanStep::detail(StepTopic::Server, text));
        }
        if !steps.is_empty() {
            steps.extend(self.revocation_step());
        }

        if self.has_services && (starts_services || changes_settings) {
            let verb = if starts_services { "enable and start" } else { "restart" };
            let services = "the services jeton, jeton-enforce (as root) and jeton-grant (as root)";
            steps.push(PlanStep::detail(StepTopic::Links, format!("{verb} {services}")));
        }
        steps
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
        let NodePlan { config, servers, work, .. } = &self.node;
        // A service that runs has its secrets already.
        let is_new = starts_services || matches!(work, NodeWork::Create(_));
        let mut steps = Vec::from_iter(secrets_step::describe(config, is_new));

        let changed = match (work, self.request.layout.service_user()) {
            (_, None) => Vec::new(),
            (NodeWork::Create(_), Some(user)) => grant::files_to_close(servers, user),
            (NodeWork::Complete(..) | NodeWork::None, Some(_)) => grant::files_to_change(config),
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
        let NodePlan { config, url, check_port, .. } = &self.node;
        let admin =
            config.admin.listen.map(|address| format!(", and the admin pages on {address}"));
        let challenge = check_port.map(|port| format!(", ACME challenges on port {port}"));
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

    /// Carries out the plan, and checks the result. Restarts VPN servers only if it `may_restart`.
    pub(crate) fn carry_out(
        mut self,
        may_restart: bool,
        report: impl Fn(&str),
    ) -> Result<SetupOutcome, Failure> {
        self.servers.iter().try_for_each(ServerPlan::check_unchanged)?;
        let is_finished = self.steps().is_empty() && self.restart_reasons().is_empty();

        let work = std::mem::replace(&mut self.node.work, NodeWork::None);
        let is_changed = !matches!(work, NodeWork::None);
        let config = work.carry_out(self.request)?;
        let mut left = self.lines_for_templates();
        let awaits_template = !left.is_empty();
        let mut later = Vec::new();
        for plan in &self.servers {
            let list = if plan.restart.is_needed() { &mut left } else { &mut later };
            list.extend(plan.carry_out(&config, may_restart)?);
        }
        if self.has_services {
            start_services(&config, is_changed)?;
            self.wait_for_reports(&config);
        }

        let url = health::local(&config.public);
        let answers = health::ask(&url, ProxyHeader::expected_by(&config.public)).is_ok();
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

        let is_started = (answers || self.has_services) && !has_old_settings;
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

    /// Returns how to correct the address of the links, if `checks` have not reached them there.
    fn address_remedy(&self, checks: &[DoctorCheck]) -> Option<String> {
        let is_doubtful =
            |check: &DoctorCheck| check.name == LINKS && check.result != CheckResult::Ok;
        (checks.iter().any(is_doubtful) && !doctor::is_reached(&self.node.url)).then(|| {
            format!(
                "If {} is the wrong address: jeton setup{} --public-url https://HOST",
                self.node.url,
                self.request.layout.config_option()
            )
        })
    }

    /// Returns what a web server and the firewall need.
    fn network_remedies(&self, config: &Config) -> Vec<String> {
        let NodePlan { url, is_proxied, .. } = &self.node;
        let mut left = Vec::new();
        if *is_proxied && !doctor::is_reached(url) {
            let sharing = self.servers.iter().filter(|plan| plan.server.has_tcp_port(url.port()));
            let shared = sharing
                .filter_map(|plan| port_number(&plan.server.port_share.as_ref()?.value.1))
                .next();
            let program = proxy::program_on(shared.unwrap_or_else(|| url.port()));
            left.push(proxy::lines_for(program.as_deref(), url, config.public.listen));
        }
        left.extend(self.closed_ports());
        left
    }

    /// Returns what to do about each port that the node needs and a firewall closes.
    pub(crate) fn closed_ports(&self) -> Vec<String> {
        let ports = [self.node.url.port()].into_iter().chain(self.node.check_port);
        ports.flat_map(|port| firewall::remedies(self.node.url.host(), port)).collect()
    }
}

fn are_services_up() -> bool {
    SERVICES.iter().all(|unit| systemd::is_enabled(unit) && systemd::is_active(unit))
}

/// Starts the services. Restarts them if the configuration `is_changed`, or has an `[acme]` of which
/// the node knows nothing. Has a node without a certificate try again.
fn start_services(config: &Config, is_changed: bool) -> Result<(), Failure> {
    let was_active = systemd::is_active("jeton");
    let is_unknown = |acme: &AcmeSettings| !acme.certificate_file().exists();
    if was_active && (is_changed || config.acme.as_ref().is_some_and(is_unknown)) {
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
