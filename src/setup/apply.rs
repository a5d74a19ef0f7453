//! Applies a plan, starts the services, and checks the result.

use std::thread::sleep;
use std::time::{Duration, Instant};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::text::shell;
use jeton_core::token::UnixSeconds;
use jeton_net::acme::AcmeSettings;
use jeton_net::visit::Visit;
use jeton_openvpn::pki::read_certificates;
use jeton_service::node::config::Config;

use super::ca::former_ca;
use super::exports::ExportPlan;
use super::observe::{needs_no_server, ports};
use super::plan::{SOCKET_UNIT, SetupPlan, are_services_up, services};
use crate::client::{AdminClient, confirmation, health};
use crate::diagnose::check::collide;
use crate::dialog::{Consent, Dialog, Promise, SetupProof};
use crate::grant;
use crate::host::firewall::opened::OpenedPorts;
use crate::host::key_trust::is_joined;
use crate::host::plan::{NoteKind, PlanStep, TaskKind};
use crate::host::restart::{self, RestartAnswer};
use crate::host::systemd;
use crate::server_edit::ca_directory;
use crate::server_edit::server_plan::ServerPlan;

/// How long to wait for the first certificate, and how often to look.
const ORDERING: Duration = Duration::from_secs(45);
const POLL: Duration = Duration::from_millis(200);

/// How long `jeton-enforce` may take to report on the servers.
const REPORTING: Duration = Duration::from_secs(15);

const APPLIANCE: &str =
    "jeton has not tested the profiles at your VPN server, and cannot revoke them there.";

impl SetupPlan<'_> {
    /// Carries out the plan, checks the machine, and adds both to the result of the `dialog`.
    pub(crate) fn carry_out(
        &mut self,
        consent: &Consent,
        dialog: &mut Dialog<'_>,
    ) -> Result<(), Failure> {
        let (plan, began) = (self.run_plan(), SystemClock.now());
        let is_finished = !plan.has_changes() && self.restart_reasons().is_empty();
        let may_restart = consent.covers(&restart::step_id());
        let config = self.apply(may_restart)?;
        // This comes before anything else can fail, because the next run finds the copies unchanged.
        if let Some(exports) = self.request.exports {
            dialog.result.extend(exports.resending_task(&self.request.layout));
        }
        // A restore or a join may have asked for the same restarts, and for the same proxy.
        dialog.result.add_unless_given(self.restart_tasks(
            match (may_restart, consent.has_declined(&restart::step_id())) {
                (true, _) => RestartAnswer::Yes,
                (false, true) => RestartAnswer::No,
                (false, false) => RestartAnswer::NotAsked,
            },
        ));

        let service = self.start(&config, is_finished)?;
        dialog.result.add_unless_given(service.task(&config, &self.request.layout.config_option()));
        let awaits_template = self.servers.iter().any(|server| server.template_task().is_some());
        // While a task is open, the ACME server would only fail to reach this machine.
        if let Some(acme) = &config.acme
            && service.answers()
            && !awaits_template
            && !dialog.result.has_required_tasks()
        {
            wait_for_certificate(acme, dialog);
        }

        let is_url_validated = service.answers() && is_url_validated(&config, began);
        // A run that changes nothing must not create and revoke a test device either.
        let is_passive = is_finished && !is_url_validated;
        let mut proof =
            SetupProof { is_passive, is_url_validated, ..self.unchecked_proof(&config) };
        // The checks would only report the lines that the template still lacks.
        if service.can_be_checked() && !awaits_template {
            let passphrase = (!is_passive).then_some(self.request.passphrase);
            proof.checks = self.surroundings.diagnose(&config, passphrase);
        }

        dialog.result.add_unless_given(self.network_tasks(&config));
        dialog.result.extend(plan.tasks_afterwards().cloned());
        dialog.result.extend(self.request.exports.and_then(ExportPlan::reminder));
        if config.has_appliance() {
            dialog.result.add(PlanStep::new(NoteKind::ExportsUntested, APPLIANCE));
        }
        // An open task is the likelier reason why links do not work.
        if proof.doubts_links() && !dialog.result.has_required_tasks() {
            dialog.result.extend(self.url_task());
        }
        dialog.result.proof = Some(proof);
        Ok(())
    }

    /// Changes the files and the firewall, and restarts VPN servers if it `may_restart`. Returns the new
    /// configuration.
    pub(super) fn apply(&mut self, may_restart: bool) -> Result<Config, Failure> {
        self.servers.iter().try_for_each(ServerPlan::check_unchanged)?;
        let config = self.node.carry_out(self.request)?;
        self.addresses.change_nat_rules()?;
        for rule in self.firewall_rules() {
            OpenedPorts::read(&self.request.layout)?.open(&rule)?;
        }
        // jeton has to release its port before the VPN server can restart on it.
        if self.gives_up_socket_unit() {
            systemd::run(&["disable", "--now"], &[SOCKET_UNIT])?;
        }
        if self.gives_way() {
            systemd::run(&["stop"], &["jeton"])?;
        }

        let changed = self.change_servers(&config, may_restart);
        if changed.is_err() && self.gives_way() {
            // Blocks need the service, too. The first failure is the one to report.
            let _ = start_services(&config, true);
        }
        changed.map(|()| config)
    }

    fn change_servers(&self, config: &Config, may_restart: bool) -> Result<(), Failure> {
        let old_ca = self.node.old_config.as_ref().and_then(Config::ca_cert);
        for plan in &self.servers {
            match old_ca {
                Some(file) if self.decision.replaces_ca => {
                    ca_directory::remove(&plan.server, &read_certificates(file))?;
                }
                // An earlier `--undo` may have recorded that this CA has no devices, which can change now.
                Some(file) => former_ca::mark_as_used(file, &plan.server)?,
                None => {}
            }
            plan.carry_out(config, may_restart)?;
        }
        for ca in self.cas_to_retire() {
            ca.retire(&self.state.server_files, &self.request.passphrase.read()?)?;
        }
        Ok(())
    }

    /// Starts or restarts the services if systemd runs them, and returns the state of the service.
    fn start(&self, config: &Config, is_finished: bool) -> Result<ServiceState, Failure> {
        if !self.has_services {
            return Ok(
                match (self.surroundings.has_service(&config.public), self.restarts_services) {
                    (false, _) => ServiceState::NotStarted,
                    (true, true) => ServiceState::HasOldSettings,
                    (true, false) => ServiceState::Running,
                },
            );
        }
        if self.awaits_port(config) {
            return Ok(ServiceState::AwaitsPort);
        }
        if self.request.exports.is_some() && !self.restarts_services && !is_finished {
            // `jeton-grant` may not notice the new files before the checks.
            grant::grant(config)?;
        }
        start_services(config, self.restarts_services)?;
        self.wait_for_reports(config);
        let answers = self.surroundings.has_service(&config.public);
        Ok(if answers { ServiceState::Running } else { ServiceState::Silent })
    }

    /// Returns `true` if a VPN server keeps jeton's new port until it restarts.
    fn awaits_port(&self, config: &Config) -> bool {
        let sockets = self.surroundings.listening_sockets();
        let of_vpn = ports::split_by_vpn(&sockets, &self.state.servers).0;
        of_vpn.iter().any(|socket| collide(socket.address, config.public.listen))
    }

    /// Returns what the checks have to prove for `config`, and the commands to go on with.
    fn unchecked_proof(&self, config: &Config) -> SetupProof {
        let option = self.request.layout.config_option();
        let mut mint =
            format!("jeton mint{option} {} --qr", shell::option("--user", &self.node.user));
        if self.node.old_config.as_ref().is_some_and(is_joined) {
            mint += "    # on a node that can mint links";
        }
        SetupProof {
            mint,
            admin_link: config.admin.listen.map(|_| format!("jeton admin-link{option}")),
            impossible: self.impossible_promises(config),
            issues_certificates: self.node.needs.issues,
            has_appliance: config.has_appliance(),
            ..SetupProof::default()
        }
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

/// The state of jeton's service once the plan is carried out.
#[derive(Clone, Copy, Eq, PartialEq)]
enum ServiceState {
    Running,
    /// systemd has started it, but it does not answer. The checks say why.
    Silent,
    /// It cannot start until a VPN server has released its port.
    AwaitsPort,
    /// No service manager runs it, and neither does the administrator yet.
    NotStarted,
    /// The administrator runs it, and has to restart it.
    HasOldSettings,
}

impl ServiceState {
    const fn answers(self) -> bool {
        matches!(self, Self::Running | Self::HasOldSettings)
    }

    const fn can_be_checked(self) -> bool {
        matches!(self, Self::Running | Self::Silent)
    }

    /// Returns what the administrator has to do. `option` names the configuration in a command.
    fn task(self, config: &Config, option: &str) -> Option<PlanStep> {
        let check = format!("Then check it all: jeton doctor{option}");
        Some(match self {
            Self::Running | Self::Silent => return None,
            Self::AwaitsPort => {
                let port = config.public.listen.port();
                let text = format!(
                    "Once the VPN server has released port {port}: systemctl restart jeton"
                );
                PlanStep::new(TaskKind::RestartService, text)
            }
            Self::NotStarted => {
                let mut text = format!("Start jeton, and keep it running: jeton serve{option}\n");
                if !needs_no_server(config) {
                    text += &format!(
                        "Also start this as root, and keep it running, because blocks and revocations need it: jeton enforce{option}\n"
                    );
                }
                PlanStep::new(TaskKind::StartService, text + &check)
            }
            Self::HasOldSettings => {
                let text = format!("Restart `jeton serve` for its new settings. {check}");
                PlanStep::new(TaskKind::RestartService, text)
            }
        })
    }
}

/// Starts the services. Restarts them if the configuration `is_changed`, or has an `[acme]` of which
/// the node knows nothing. Has a node without a certificate try again.
fn start_services(config: &Config, is_changed: bool) -> Result<(), Failure> {
    let was_active = systemd::is_active("jeton");
    let is_unknown = |acme: &AcmeSettings| !acme.certificate_file().exists();
    if !was_active {
        // A unit that has failed too often in a row would not be started.
        let _ = systemd::run(&["reset-failed"], services(config));
    }
    if is_changed || was_active && config.acme.as_ref().is_some_and(is_unknown) {
        systemd::run(&["try-restart"], services(config))?;
    } else if was_active && config.acme.as_ref().is_some_and(has_failed) {
        systemd::run(&["reload"], &["jeton"])?;
    }
    if are_services_up(config) {
        Ok(())
    } else {
        systemd::run(&["enable", "--now"], services(config))
    }
}

/// Returns `true` if the ACME server has reached jeton through the public URL `since` that time, and
/// this machine trusts the certificate.
fn is_url_validated(config: &Config, since: UnixSeconds) -> bool {
    let Some((acme, url)) = config.acme.as_ref().zip(config.public_url.as_ref()) else {
        return false;
    };
    acme.was_reached(url.port(), since)
        && Visit::make(url, "/readyz", health::reachable(config.public.listen))
            .is_ok_and(|visit| visit.rejection.is_none())
}

fn has_failed(acme: &AcmeSettings) -> bool {
    acme.stored_status(SystemClock.now()).is_ok_and(|status| status.last_error.is_some())
}

/// Waits until the node has a certificate, or has failed and pauses.
fn wait_for_certificate(acme: &AcmeSettings, dialog: &Dialog<'_>) {
    let is_pending = || {
        let now = SystemClock.now();
        acme.stored_status(now).is_ok_and(|status| status.is_pending(now))
    };
    let began = Instant::now();
    if is_pending() || acme.stored_status(SystemClock.now()).is_ok_and(|it| it.can_retry_now()) {
        dialog.say("Waiting for the certificate...");
        // A reload takes a moment to reach the node.
        sleep(POLL * 5);
    }
    while is_pending() && began.elapsed() < ORDERING {
        sleep(POLL);
    }
}
