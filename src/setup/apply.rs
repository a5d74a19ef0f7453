//! Applies a plan, starts the services, and checks the result.

use std::thread::sleep;
use std::time::{Duration, Instant};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::text::shell;
use jeton_core::token::UnixSeconds;
use jeton_openvpn::pki::read_certificates;
use jeton_service::certificates::acme::AcmeSettings;
use jeton_service::net::visit::Visit;
use jeton_service::node::config::Config;

use super::ca::former_ca;
use super::exports::ExportPlan;
use super::observe::{needs_no_server, ports};
use super::outcome::{Promise, SetupOutcome};
use super::plan::{SOCKET_UNIT, SetupPlan, are_services_up, services};
use crate::client::health::{self, ProxyHeader};
use crate::client::{AdminClient, confirmation};
use crate::diagnose::check::collide;
use crate::diagnose::doctor;
use crate::grant;
use crate::host::firewall::opened::OpenedPorts;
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
    /// Changes the files and the firewall, and restarts VPN servers if it `may_restart`. Returns the new
    /// configuration, and what is left to the administrator.
    pub(super) fn apply(&mut self, may_restart: bool) -> Result<(Config, SetupOutcome), Failure> {
        self.servers.iter().try_for_each(ServerPlan::check_unchanged)?;
        let config = self.node.carry_out(self.request)?;
        self.addresses.change_nat_rules()?;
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
        let began = SystemClock.now();
        let awaits_template = !self.lines_for_templates().is_empty();
        let (config, SetupOutcome { mut left, mut later, .. }) = self.apply(may_restart)?;
        let awaits_port = self.has_services && self.awaits_port(&config);
        if awaits_port {
            let port = config.public.listen.port();
            left.push(format!(
                "Once the VPN server has released port {port}: systemctl restart jeton"
            ));
        } else if self.has_services {
            if self.request.exports.is_some() && !is_changed && !is_finished {
                // `jeton-grant` may not notice the new files before the checks below.
                grant::grant(&config)?;
            }
            start_services(&config, is_changed)?;
            self.wait_for_reports(&config);
        }

        let url = health::local(&config.public);
        let answers =
            !awaits_port && health::ask(&url, ProxyHeader::expected_by(&config.public)).is_ok();
        let option = self.request.layout.config_option();
        if !answers && !self.has_services {
            left.push(start_advice(&config, &option));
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

        let is_url_validated = answers && is_url_validated(&config, began);
        let is_passive = is_finished && !is_url_validated;
        let is_started = (answers || self.has_services) && !has_old_settings && !awaits_port;
        // The checks would only report the lines that the template still lacks.
        let checks = (is_started && !awaits_template).then(|| {
            if is_passive {
                doctor::diagnose_without_changes(&config)
            } else {
                doctor::diagnose(&config, self.request.passphrase)
            }
        });
        later.extend(self.request.exports.and_then(ExportPlan::reminder));
        later.extend(config.has_appliance().then(|| APPLIANCE.to_owned()));

        let mut outcome = SetupOutcome {
            checks: checks.unwrap_or_default(),
            left,
            later,
            mint: format!("jeton mint{option} {} --qr", shell::option("--user", &self.node.user)),
            admin_link: config.admin.listen.map(|_| format!("jeton admin-link{option}")),
            impossible: self.impossible_promises(&config),
            issues: self.node.needs.issues,
            is_passive,
            is_url_validated,
            renewal_advice: None,
            has_appliance: config.has_appliance(),
        };
        self.add_advice(&config, &mut outcome);
        Ok(outcome)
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

/// Says how to start jeton without systemd. `option` names its configuration.
fn start_advice(config: &Config, option: &str) -> String {
    let mut text = format!("Start jeton, and keep it running: jeton serve{option}\n");
    if !needs_no_server(config) {
        text += &format!(
            "It needs the right to write the VPN server's files, or `jeton enforce{option}` as root.\n"
        );
    }
    format!("{text}Then check it all: jeton doctor{option}")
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
