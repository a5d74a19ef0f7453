//! `jeton setup --undo`, and what to know before jeton leaves a machine.
//!
//! Devices keep connecting without jeton. `issued` reports on the devices with certificates of
//! jeton's CA, and `gated` on the devices that share their users' certificates. `pki_commands`
//! presents the steps that revoke either.

mod device_count;
mod gated;
mod issued;
mod pki_commands;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::{Problem, ProblemName, Topic};
use jeton_core::token::UnixSeconds;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_openvpn::pki;
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::{Config, ConfigError, Environment, ProfilesConfig};

use self::device_count::DeviceCount;
use self::issued::CaCertificate;
use crate::dialog::{Consent, RunResult};
use crate::grant;
use crate::host::firewall::FirewallRule;
use crate::host::firewall::opened::OpenedPorts;
use crate::host::layout::Layout;
use crate::host::plan::{
    ChangeKind, Due, NoteKind, PlanStep, RunPlan, StepOffer, TaskKind, about_server,
};
use crate::host::restart::{self, Outage, RestartReasons};
use crate::host::systemd::{self, SERVICES, ServerStart};
use crate::host::{config_block, package, wording};
use crate::server_edit::ca_directory::{self, entries};
use crate::server_edit::server_file::ServerFile;
use crate::server_edit::task_limit::TaskLimitDropIn;
use crate::server_edit::{apparmor, gate_script};

/// The directories that purging the package empties.
const PURGED: [&str; 3] = ["/etc/jeton", "/var/cache/jeton", "/var/lib/jeton"];

/// Where OpenVPN's units look for configurations.
const USUAL_DIRS: [&str; 2] = ["/etc/openvpn", "/etc/openvpn/server"];

/// What leaving takes back.
pub(crate) struct UndoPlan {
    config: Config,
    servers: Vec<VpnServer>,
    blocks: Vec<BlockRemoval>,
    /// The configurations that could not be read.
    skipped: Vec<PathBuf>,
    ca_certificates: Vec<CaCertificate>,
    /// When the ledger was found to list only test devices, if it was.
    empty_at: Option<UnixSeconds>,
    layout: Layout,
    /// The rules that `setup` has added to a firewall.
    firewall_rules: Vec<FirewallRule>,
    /// jeton's units that are enabled or running.
    units: Vec<&'static str>,
    /// What may go wrong without jeton, and how to prevent it.
    warnings: Vec<Problem>,
}

/// A server that has a block of jeton's.
struct BlockRemoval {
    server: VpnServer,
    file: ServerFile,
    /// The lines that go.
    lines: Vec<String>,
    /// Whether the block has a moved pool, which stays.
    has_pool: bool,
}

impl BlockRemoval {
    fn steps(&self) -> Vec<PlanStep> {
        let file = self.server.file.display();
        let pool = if self.has_pool { " and the moved pool" } else { "" };
        let lines = wording::indented(self.lines.iter().map(|line| gate_script::shown(line)));
        let text =
            format!("take jeton's block out of {file}, except for `crl-verify`{pool}{lines}");
        let mut steps = vec![PlanStep::new(ChangeKind::RemoveBlock, text).about(&file)];
        if let Some(own) = self.own_key_check() {
            let text = format!(
                "let {own} check all keys again. If it admits only the keys that it knows,\n  as \
                 PiVPN's script does, DEVICES FROM JETON NO LONGER CONNECT"
            );
            steps.push(PlanStep::new(ChangeKind::RestoreKeyCheck, text).about(&file));
        }
        steps
    }

    /// Returns the server's own command, if jeton's block keeps it from judging jeton's keys.
    fn own_key_check(&self) -> Option<String> {
        self.server.gate.handover?;
        Some(self.server.own_key_check()?.value.to_owned())
    }
}

impl UndoPlan {
    /// Plans the removal of the node in `layout`; `None` if there is no node. A mistake in a
    /// configuration only causes a warning, because the packages are removed all the same.
    pub(crate) fn new(
        layout: &Layout,
        passphrase: &PassphraseArgs,
    ) -> Result<Option<Self>, Failure> {
        let file = layout.path("jeton.toml");
        if matches!(file.try_exists(), Ok(false)) {
            return Ok(None);
        }

        let mut warnings = Vec::new();
        let config = match Config::load(Some(&file)) {
            Err(ConfigError::Faults { .. }) => {
                let cause =
                    format!("{} has a mistake, so this report may be incomplete.", file.display());
                warnings.push(unreadable(&file, cause));
                best_guess(layout, &file)?
            }
            loaded => loaded?,
        };
        config.check_access()?;

        let mut plan = Self {
            units: running_units(layout),
            servers: Vec::new(),
            blocks: Vec::new(),
            skipped: Vec::new(),
            ca_certificates: Vec::new(),
            empty_at: None,
            layout: layout.clone(),
            firewall_rules: Vec::new(),
            config,
            warnings,
        };
        for path in plan.config.openvpn.config.clone() {
            if let Err(failure) = plan.add_server(&path) {
                let cause = format!("{} is left as it is: {}", path.display(), failure.reason());
                plan.warnings.push(unreadable(&path, cause));
                plan.skipped.push(path);
            }
        }

        plan.add_firewall_rules();
        plan.ca_certificates = issued::ca_certificates(layout, &plan.config, &plan.servers);
        plan.warn_of_issued_devices(passphrase);
        if let Some(ProfilesConfig::EasyRsa { .. } | ProfilesConfig::Directory { .. }) =
            plan.config.profiles
        {
            let condition = plan.condition_to_connect();
            if let Some(report) = gated::report(&plan.config, &plan.servers, &condition) {
                plan.warnings.push(Problem::warning(report).named(ProblemName::DevicesStay));
            }
        }
        Ok(Some(plan))
    }

    /// Says when devices from jeton can connect. A server's own check of keys may refuse them once
    /// jeton's lines are gone.
    fn condition_to_connect(&self) -> String {
        match self.blocks.iter().find(|block| block.own_key_check().is_some()) {
            Some(block) => format!("connect only while {} has jeton's lines", block.server.name()),
            None => "still connect without jeton".to_owned(),
        }
    }

    /// Says what becomes of the devices with certificates of jeton's CA, unless there are none.
    fn warn_of_issued_devices(&mut self, passphrase: &PassphraseArgs) {
        let has_ca = !self.ca_certificates.is_empty();
        let count = if has_ca { device_count::read(&self.config, passphrase) } else { None };
        if count == Some(DeviceCount::default()) {
            self.empty_at = Some(SystemClock.now());
            return;
        }
        for block @ BlockRemoval { server, .. } in &self.blocks {
            if ca_directory::own_directory(server).is_some() && block.own_key_check().is_none() {
                let cause = format!(
                    "Without jeton's `capath` line in {}, apps such as Passepartout cannot connect \
                     with profiles from jeton.",
                    server.name()
                );
                self.warnings.push(about_server(ProblemName::CaPathGoes, &server.file, cause));
            }
        }
        if has_ca {
            let condition = self.condition_to_connect();
            let Self { ca_certificates, config, servers, .. } = &*self;
            let report = issued::report(count, &condition, ca_certificates, config, servers);
            self.warnings.push(Problem::warning(report).named(ProblemName::IssuedDevicesStay));
        }
    }

    /// Plans to close the ports that `setup` has opened, except those that a VPN server uses by now.
    fn add_firewall_rules(&mut self) {
        match OpenedPorts::read(&self.layout) {
            Ok(opened) => self.firewall_rules = opened.rules,
            Err(failure) => {
                let cause = format!("No port is closed: {}", failure.reason());
                self.warnings.push(Problem::warning(cause).named(ProblemName::Unreadable));
            }
        }
        self.firewall_rules
            .retain(|rule| !self.servers.iter().any(|server| server.has_tcp_port(rule.port())));
    }

    fn add_server(&mut self, path: &Path) -> Result<(), Failure> {
        let server = VpnServer::read(path)?;
        self.warnings.extend(dependencies(&server));
        self.servers.push(server.clone());

        let file = ServerFile::read(path)?;
        let Some(mut lines) = file.block()? else { return Ok(()) };
        if file.managed_notice().is_some() {
            let cause = format!(
                "{} is managed by a tool. Take jeton's lines out of its template too, except for \
                 `crl-verify`.",
                path.display()
            );
            self.warnings.push(about_server(ProblemName::TemplateKeepsLines, &server.file, cause));
        }
        let has_pool = lines.iter().any(|line| config_block::sets_pool(line));
        lines.retain(|line| !config_block::outlasts(line));
        self.blocks.push(BlockRemoval { server, file, lines, has_pool });
        Ok(())
    }

    /// Returns a plan that has only the warnings.
    pub(crate) fn warnings(&self) -> RunPlan {
        RunPlan { steps: Vec::new(), problems: self.warnings.clone() }
    }

    /// Returns the plan, apart from the restart of VPN servers.
    pub(crate) fn run_plan(&self) -> RunPlan {
        let mut plan = self.warnings();
        let copies: Vec<_> =
            self.ca_certificates.iter().filter_map(CaCertificate::missing_copy).collect();
        if !copies.is_empty() {
            let text = format!("copy the certificate of jeton's CA to {}", wording::paths(&copies));
            plan.add(PlanStep::new(ChangeKind::SaveCaCertificates, text));
        }

        plan.extend(self.blocks.iter().flat_map(BlockRemoval::steps));
        for rule in &self.firewall_rules {
            let text = format!("close TCP port {} again: {}", rule.port(), rule.closing_command());
            // Two firewalls may each have a rule for one port.
            plan.add(PlanStep::new(ChangeKind::ClosePort, text).about(rule_name(rule)));
        }

        if !self.units.is_empty() {
            let units = self.units.join(" and ");
            let text = format!("stop and disable the services {units}: links no longer work");
            plan.add(PlanStep::new(ChangeKind::StopServices, text));
        }
        // Repeating this is harmless, so it is no reason to say that a second undo has work to do.
        if plan.has_changes() && self.has_service_user() {
            let text = "remove jeton's copies of keys, and its entries in the ACLs of your files";
            plan.add(PlanStep::new(ChangeKind::RemoveAccess, text));
        }
        plan
    }

    fn has_service_user(&self) -> bool {
        package::may_administer() && package::user_of(&self.config).is_ok_and(|user| user != 0)
    }

    /// Returns the units of the running VPN servers whose lines change.
    fn restarts(&self) -> Vec<(String, Outage)> {
        let changed = self.blocks.iter().filter(|block| !block.lines.is_empty());
        let unit = |block: &BlockRemoval| {
            let unit = systemd::unit_for(&block.server).filter(|unit| systemd::is_active(unit))?;
            Some((unit, systemd::outage(&block.server)))
        };
        changed.filter_map(unit).collect()
    }

    /// Returns the restart of those servers. It can wait, because the files of jeton's lines stay.
    pub(crate) fn restart_offer(&self) -> Option<StepOffer> {
        restart::offer(&self.restarts(), &RestartReasons::default())
    }

    /// Copies the CA's certificates to where the printed commands find them after a purge.
    pub(crate) fn save_ca_certificates(&self) -> Result<(), Failure> {
        self.ca_certificates.iter().try_for_each(CaCertificate::save)?;
        issued::record_use(&self.ca_certificates, &self.config, self.empty_at)
    }

    /// Carries out the plan, and adds what stays to the `result`. The files that the lines have
    /// named stay, because a running server uses them.
    pub(crate) fn carry_out(
        &self,
        consent: &Consent,
        result: &mut RunResult,
    ) -> Result<(), Failure> {
        self.save_ca_certificates()?;
        for block in &self.blocks {
            block.file.take_block_out()?;
        }
        if !self.units.is_empty() {
            systemd::run(&["disable", "--now"], &self.units)?;
        }
        if self.has_service_user() {
            grant::take_back(&self.config)?;
        }

        for rule in self.firewall_rules.iter().rev() {
            if !OpenedPorts::read(&self.layout)?.close(rule)? {
                let text =
                    format!("This has failed, so run it yourself: {}", rule.closing_command());
                result.add(PlanStep::new(TaskKind::CloseFirewall, text).about(rule_name(rule)));
            }
        }
        for (unit, _) in self.restarts() {
            result.extend(restart_server(&unit, consent.covers(&restart::step_id()))?);
        }

        if !self.skipped.is_empty() {
            let what = format!("jeton's lines may still be in {}", wording::paths(&self.skipped));
            return Err(Failure::say(what, "fix what the warning above names, and run this again"));
        }
        let text =
            "jeton's keys, ledger and configuration stay, and `jeton setup` starts it again.";
        result.add(PlanStep::new(NoteKind::NodeStays, text));
        result.extend(self.leftovers());
        Ok(())
    }

    /// Returns a note that names what jeton has put on the VPN host, as it is now.
    pub(crate) fn leftovers(&self) -> Option<PlanStep> {
        let mut changed = BTreeSet::new();
        let mut dirs = BTreeSet::new();
        for server in &self.servers {
            if ServerFile::read(&server.file).is_ok_and(|file| file.has_lines_of_jeton()) {
                changed.insert(format!("jeton's lines in {}", server.file.display()));
            }
            let crl = server.crl_file().and_then(|file| file.canonicalize().ok());
            if let Some(crl) = &crl
                && self.ca_certificates.iter().any(|ca| ca.has_crl_in(crl))
            {
                changed.insert(format!("jeton's CRL in {}", crl.display()));
            }

            let files = [Some(server.file.clone()), server.file.canonicalize().ok(), crl];
            dirs.extend(
                files.iter().flatten().filter_map(|file| file.parent().map(Path::to_owned)),
            );
            dirs.extend(server.chroot.iter().map(|jail| jail.value.clone()));
            dirs.insert(server.directory.clone());
            dirs.extend(pki::find_all(server, &[]));
        }
        dirs.extend(self.config.openvpn.pki.clone());
        changed.extend(
            apparmor::changed_files().map(|file| format!("jeton's rules in {}", file.display())),
        );

        for rule in OpenedPorts::read(&self.layout).iter().flat_map(|opened| &opened.rules) {
            changed.insert(format!("jeton's rule for TCP port {}", rule_name(rule)));
        }

        let mut own: Vec<_> = dirs
            .iter()
            .flat_map(|dir| entries(dir))
            .filter(|path| is_named_by_jeton(path))
            .collect();
        let inside = own.iter().filter(|path| path.is_dir()).flat_map(|dir| entries(dir));
        own.extend(inside.filter(|path| is_named_by_jeton(path)).collect::<Vec<_>>());
        let units = self.servers.iter().filter_map(systemd::unit_for);
        own.extend(units.map(|unit| TaskLimitDropIn::new(&unit).path).filter(|path| path.exists()));
        own.sort();

        let lines: Vec<_> =
            changed.into_iter().chain(own.iter().map(|path| path.display().to_string())).collect();
        let text = format!("This stays at the VPN server:{}", wording::indented(&lines));
        (!lines.is_empty()).then(|| PlanStep::new(NoteKind::Leftovers, text))
    }
}

/// Restarts `unit` if jeton `may_restart` it. Returns what the administrator has to do or to check.
fn restart_server(unit: &str, may_restart: bool) -> Result<Option<PlanStep>, Failure> {
    let (kind, text) = match may_restart.then(|| systemd::restart_server(unit)) {
        None => (
            TaskKind::RestartServer,
            format!("{unit} keeps using those lines until you restart it."),
        ),
        Some(ServerStart::Serving) => return Ok(None),
        Some(silent @ ServerStart::Silent) => {
            (TaskKind::ConnectOnce, format!("{unit} {}: connect to it once.", silent.again()))
        }
        Some(ServerStart::Down) => {
            return Err(Failure::say(format!("{unit} did not start"), systemd::see_log(unit)));
        }
    };
    Ok(Some(PlanStep::new(kind, text).about(unit).due(Due::Later)))
}

fn rule_name(rule: &FirewallRule) -> String {
    format!("{} in {}", rule.port(), rule.firewall())
}

fn unreadable(file: &Path, cause: String) -> Problem {
    Problem::warning(cause).named(ProblemName::Unreadable).about(Topic::File(file.to_owned()))
}

/// Returns the settings that can be read from a faulty `file`, and the usual ones for the service.
fn best_guess(layout: &Layout, file: &Path) -> Result<Config, Failure> {
    let (mut config, _faults) = Config::examine(Some(file), &Environment::default())?;
    if !config.ledger.dir.exists() {
        config.ledger.dir = layout.path("ledger");
    }
    if layout.service && config.openvpn.config.is_empty() {
        let files = USUAL_DIRS.iter().flat_map(|dir| entries(Path::new(dir)));
        let files = files.filter(|file| file.extension().is_some_and(|end| end == "conf"));
        config.openvpn.config = files.filter(|file| VpnServer::read(file).is_ok()).collect();
    }
    Ok(config)
}

fn running_units(layout: &Layout) -> Vec<&'static str> {
    if !layout.service || !systemd::is_running() {
        return Vec::new();
    }
    // The socket would start the service again.
    let units = systemd::timers().chain(["jeton.socket"]).chain(SERVICES);
    let runs = |unit: &str| systemd::is_active(unit) || systemd::is_activating(unit);
    units.filter(|unit| systemd::is_enabled(unit) || runs(unit)).collect()
}

fn is_named_by_jeton(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with("jeton-")
        || name.contains(".jeton-")
        || name.contains(".before-jeton")
        || path.parent().is_some_and(|dir| dir.ends_with(ca_directory::NAME))
}

/// Returns a warning for each line of `server` that fails without jeton's program or files.
fn dependencies(server: &VpnServer) -> Vec<Problem> {
    let mut warnings = Vec::new();
    if let Some(command) = &server.gate.command
        && command.value.get(1).is_some_and(|word| word == "gate")
    {
        let cause = format!(
            "{} runs jeton. Without the binary, the VPN server refuses everyone: remove that line, \
             and restart the server.",
            command.place
        );
        warnings.push(about_server(ProblemName::GateGoes, &server.file, cause));
    }

    if let Some(line) = &server.crl
        && let Some(file) = server.crl_file()
        && PURGED.iter().any(|dir| file.starts_with(dir))
    {
        let cause = format!(
            "{} names {}, which is in a directory of jeton. The VPN server does not start without \
             that file: copy it to the server's directory, and change that line.",
            line.place,
            file.display()
        );
        warnings.push(about_server(ProblemName::CrlGoes, &server.file, cause));
    }
    warnings
}
