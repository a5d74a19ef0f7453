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
use super::plan_step::{PlanStep, StepTopic};
use super::restart_wait::RestartWait;
use super::server_plan::ServerPlan;
use super::systemd::{self, SERVICES};
use super::{conflicts, firewall, proxy, secrets_step, wording};
use crate::client::health::{self, ProxyHeader};
use crate::setup::doctor::{self, CheckResult, DoctorCheck};
use crate::setup::grant;

/// How long to wait for the first certificate, and how often to look.
const ORDERING: Duration = Duration::from_secs(45);
const POLL: Duration = Duration::from_millis(200);

/// The checks of `jeton doctor` that a link needs, and what each one shows.
const NEEDED: [(&str, &str); 2] =
    [(LINKS, "recipients reach the links without a warning"), (HANDSHAKE, "a profile connects")];
const LINKS: &str = "links";
const HANDSHAKE: &str = "handshake";

/// The steps from the machine as it is to a link that works.
pub(crate) struct SetupPlan<'a> {
    request: &'a SetupRequest<'a>,
    node: NodePlan,
    servers: Vec<ServerPlan>,
    /// Whether systemd runs the node.
    has_services: bool,
}

/// What a run has come to.
pub(crate) struct SetupOutcome {
    /// The checks of `jeton doctor`; none if it is too early for them.
    pub(crate) checks: Vec<DoctorCheck>,
    /// What the administrator has to do, in paragraphs.
    pub(crate) left: Vec<String>,
    /// What the administrator can do later, in paragraphs.
    pub(crate) later: Vec<String>,
    /// The command that mints a link.
    pub(crate) mint: String,
    /// The command that opens the admin pages, unless they are off.
    pub(crate) admin_link: Option<String>,
    /// Whether a handshake needs a download, which a run that changes nothing does not make.
    is_passive: bool,
}

impl SetupOutcome {
    /// Returns `true` for a handshake that would have needed a new certificate.
    fn is_spared(&self, check: &DoctorCheck) -> bool {
        self.is_passive && check.name == HANDSHAKE && check.result == CheckResult::NotTested
    }

    /// Returns `true` if a handshake was left to `jeton doctor`.
    pub(crate) fn has_spared_handshake(&self) -> bool {
        self.checks.iter().any(|check| self.is_spared(check))
    }

    /// Returns what a link needs and no check has shown.
    pub(crate) fn unproven(&self) -> Vec<&'static str> {
        let is_proven = |name: &str| {
            let mut own = self.checks.iter().filter(|check| check.name == name).peekable();
            own.peek().is_some()
                && own.all(|check| check.result == CheckResult::Ok || self.is_spared(check))
        };
        NEEDED.iter().filter(|(name, _)| !is_proven(name)).map(|(_, what)| *what).collect()
    }

    /// Returns the checks to read: faults, warnings, and why one that a link needs was not made.
    pub(crate) fn remarkable(&self) -> Vec<DoctorCheck> {
        let is_remarkable = |check: &&DoctorCheck| match check.result {
            CheckResult::Ok => false,
            CheckResult::NotTested => {
                !self.is_spared(check) && NEEDED.iter().any(|(name, _)| *name == check.name)
            }
            CheckResult::Warning | CheckResult::Fault => true,
        };
        self.checks.iter().filter(is_remarkable).cloned().collect()
    }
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
        let text = format!("{brief}, with *.jeton-* files beside it");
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

    /// Returns the units of the VPN servers that have to restart.
    pub(crate) fn restarts(&self) -> Vec<&str> {
        self.servers
            .iter()
            .filter(|plan| plan.needs_restart)
            .filter_map(|plan| plan.unit.as_deref())
            .collect()
    }

    /// Returns whether the restarts of VPN servers can wait, and what waiting costs.
    pub(crate) fn restart_advice(&self) -> Option<String> {
        let waiting = self.servers.iter().filter(|plan| plan.needs_restart);
        waiting.fold(RestartWait::default(), |all, plan| all.and(&plan.restart_wait)).advice()
    }

    /// Returns the question whether to move the pools that have fixed addresses.
    pub(crate) fn pool_question(&self) -> Option<String> {
        let questions = self.servers.iter().filter_map(|plan| plan.pool_question.as_deref());
        Some(questions.collect::<Vec<_>>().join("\n")).filter(|all| !all.is_empty())
    }

    /// Carries out the plan, and checks the result. Restarts VPN servers only if it `may_restart`.
    pub(crate) fn carry_out(
        mut self,
        may_restart: bool,
        report: impl Fn(&str),
    ) -> Result<SetupOutcome, Failure> {
        self.servers.iter().try_for_each(ServerPlan::check_unchanged)?;
        let is_finished =
            self.steps().is_empty() && self.servers.iter().all(|plan| !plan.needs_restart);

        let work = std::mem::replace(&mut self.node.work, NodeWork::None);
        let is_changed = !matches!(work, NodeWork::None);
        let config = work.carry_out(self.request)?;
        let mut left = self.lines_for_templates();
        let awaits_template = !left.is_empty();
        let mut later = Vec::new();
        for plan in &self.servers {
            let list = if plan.restart_wait.is_harmless() { &mut later } else { &mut left };
            list.extend(plan.carry_out(&config, may_restart)?);
        }
        if self.has_services {
            start_services(&config, is_changed)?;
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

        let is_passive = is_finished && self.node.needs.issues;
        let mint = format!("jeton mint{option} {} --qr", shell::option("--user", &self.node.user));
        let admin_link = config.admin.listen.map(|_| format!("jeton admin-link{option}"));
        Ok(SetupOutcome { checks, left, later, mint, admin_link, is_passive })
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
        acme.stored_status(now).is_ok_and(|status| {
            !status.has_certificate && (status.last_error.is_none() || status.next_attempt <= now)
        })
    };
    let began = Instant::now();
    if is_pending() || has_failed(acme) {
        report("Waiting for the certificate...");
        // A reload takes a moment to reach the node.
        sleep(POLL * 5);
    }
    while is_pending() && began.elapsed() < ORDERING {
        sleep(POLL);
    }
}

#[cfg(test)]
mod tests {
    use CheckResult::{NotTested, Ok, Warning};

    use super::*;

    fn outcome(results: &[(&'static str, CheckResult)]) -> SetupOutcome {
        let checks =
            results.iter().map(|(name, result)| DoctorCheck::new(*result, name, "")).collect();
        let (left, later) = (Vec::new(), Vec::new());
        SetupOutcome {
            checks,
            left,
            later,
            mint: String::new(),
            admin_link: None,
            is_passive: false,
        }
    }

    #[test]
    fn only_passed_checks_prove_a_link() {
        let [links, connects] = NEEDED.map(|(_, what)| what);
        let passed = [("links", Ok), ("handshake", Ok), ("login", NotTested)];
        assert_eq!(outcome(&passed).unproven(), [""; 0]);
        assert!(outcome(&passed).remarkable().is_empty());
        assert_eq!(outcome(&[]).unproven(), [links, connects]);
        assert_eq!(outcome(&[("links", Warning), ("handshake", Ok)]).unproven(), [links]);
        let one_of_two = outcome(&[("links", Ok), ("handshake", Ok), ("handshake", NotTested)]);
        assert_eq!((one_of_two.unproven(), one_of_two.remarkable().len()), (vec![connects], 1));
        let second = SetupOutcome { is_passive: true, ..one_of_two };
        assert!(second.has_spared_handshake() && second.unproven().is_empty());
    }
}
