//! What `jeton setup` does to one VPN server.

mod steps;
mod template_lines;

use std::path::{Path, PathBuf};

use jeton_access::enforce::ClosedCrl;
use jeton_access::enforce::gate::ROOT_RULES;
use jeton_core::failure::Failure;
use jeton_core::problem::{Problem, ProblemName, Topic};
use jeton_openvpn::findings::ServerInspection;
use jeton_openvpn::server::{GATE_SCRIPT, KeyHandover, Restart, VpnServer};
use jeton_service::node::config::Config;

use super::additions::{self, Addition};
use super::address_move::AddressMove;
use super::apparmor::LocalRules;
use super::confinement::Confinement;
use super::crl_access::ClosedDirectories;
use super::left_out::{LeftOut, unchangeable};
use super::named_file::NamedFile;
use super::node_needs::NodeNeeds;
use super::pool_move::{PoolChoice, PoolMove};
use super::rollback::{FileEdit, recover};
use super::server_file::ServerFile;
use super::task_limit::TaskLimitDropIn;
use super::{ca_directory, line_paths, own_lines};
use crate::host::config_block::{self, LineReplacement};
use crate::host::plan::RunPlan;
use crate::host::restart::{RestartReasons, WaitingCost};
use crate::host::systemd::{self, ServerStart};

pub(crate) struct ServerPlan {
    pub(crate) server: VpnServer,
    file: ServerFile,
    has_block: bool,
    additions: Vec<Addition>,
    /// jeton's lines that give way to lines of the administrator, or that no longer fit.
    superseded: Vec<String>,
    /// jeton's directory of `capath`, if the CA was renewed or replaced since it was written.
    outdated_cas: Option<PathBuf>,
    /// The deleted files that jeton's existing lines need.
    lost_files: Vec<NamedFile>,
    /// AppArmor's local file, and the rules that are missing from it.
    apparmor: Option<(LocalRules, Vec<String>)>,
    task_limit: Option<TaskLimitDropIn>,
    repairs: Vec<LineReplacement>,
    /// The administrator's `local` lines that get the machine's new address.
    local_lines: Vec<LineReplacement>,
    closed_directories: Option<ClosedDirectories>,
    closed_crl: Option<ClosedCrl>,
    pool_step: Option<String>,
    /// Empty unless the server runs without something that it has or will have.
    pub(crate) restart: RestartReasons,
    /// The unit that runs the server now.
    pub(crate) unit: Option<String>,
    /// The unit, if it fails to start for a reason that this run removes.
    failed_unit: Option<String>,
}

impl ServerPlan {
    /// Plans for the server that is started with `path`. Adds to `remarks` what is left out.
    pub(crate) fn new(
        path: &Path,
        needs: &NodeNeeds,
        remarks: &mut RunPlan,
        detect: impl FnOnce(&VpnServer) -> Confinement,
    ) -> Result<Self, Failure> {
        // The text is read first, so that any edit after the parsing is noticed.
        let file = ServerFile::read(path)?;
        let facts = ServerInspection::read(VpnServer::read(path)?);
        let confinement = detect(&facts.server);

        let block = file.block()?;
        let mut kept = file.own_lines()?;
        let mut superseded = superseded_lines(&file, &facts.server)?;
        let remaining =
            drop_unfit_lines(&kept, &facts.server, &confinement, needs, &mut superseded);
        kept.retain(|line| !superseded.contains(line));
        let mut additions =
            additions::beside_own_key_check(&remaining, &confinement, needs, remarks)?;
        additions.extend(additions::missing(&remaining, &confinement, needs, remarks));
        remarks.problems.extend(password_only_warning(&facts.server, needs));
        remarks.problems.extend(facts.too_old().map(|finding| finding.to_problem()));

        let mut plan = Self {
            has_block: block.is_some(),
            additions,
            superseded,
            lost_files: kept
                .iter()
                .filter_map(|line| own_lines::missing_file(line, &facts.server, &confinement))
                .collect(),
            outdated_cas: needs.ca.as_ref().and_then(|ca| ca.outdated_directory(&facts.server)),
            apparmor: None,
            task_limit: None,
            unit: confinement.unit.clone().filter(|unit| systemd::is_active(unit)),
            failed_unit: None,
            repairs: Vec::new(),
            local_lines: Vec::new(),
            closed_directories: None,
            closed_crl: None,
            pool_step: None,
            restart: RestartReasons::default(),
            server: facts.server.clone(),
            file,
        };
        let block = block.unwrap_or_default();
        if needs.pool != PoolChoice::Ignore
            && let Some(needed) = PoolMove::needed(&facts)
        {
            plan.plan_pool(needed, needs.pool, &block, remarks);
        }
        plan.task_limit =
            TaskLimitDropIn::missing(&plan.server, &confinement, plan.will_have_gate());
        plan.plan_paths(remarks)?;

        let lines = kept.iter().chain(plan.additions.iter().map(|addition| &addition.line));
        let rules = own_lines::missing_apparmor_rules(lines, &plan.server, &confinement);
        plan.apparmor = confinement.apparmor_rules.zip((!rules.is_empty()).then_some(rules));

        if plan.unit.is_some() || facts.started_at.is_some() {
            plan.restart = plan.restart_reasons(&block, &facts.restart());
        }
        Ok(plan)
    }

    /// Plans to change the address in `local`. Returns `false` if jeton can edit no such line.
    pub(crate) fn move_local(&mut self, moved: AddressMove) -> bool {
        let lines = moved.replacements(&self.file, "local");
        if lines.is_empty() {
            return false;
        }
        self.local_lines.extend(lines);
        self.restart = self.restart.costs().chain([WaitingCost::NobodyConnects]).collect();
        self.start_if_failing();
        true
    }

    /// Plans to start the server if its unit is failing. That disconnects nobody, so it needs no question.
    pub(crate) fn start_if_failing(&mut self) {
        self.failed_unit = systemd::unit_for(&self.server).filter(|unit| systemd::is_failing(unit));
        if self.failed_unit.is_some() {
            self.restart = RestartReasons::default();
        }
    }

    pub(crate) const fn raises_task_limit(&self) -> bool {
        self.task_limit.is_some()
    }

    /// Plans what the server needs to reach jeton's files from any directory, and to read its CRL.
    fn plan_paths(&mut self, remarks: &mut RunPlan) -> Result<(), Failure> {
        let server = &self.server;
        let new_crl = self.named_files().find(|file| matches!(file, NamedFile::Crl(_)));
        let closed = ClosedDirectories::before_crl(server, new_crl.map(NamedFile::path));
        if let Some(closed) = &closed {
            closed.check(server)?;
        }
        self.closed_crl = ClosedCrl::find(server);
        if let Some(crl) = &self.closed_crl {
            crl.check()?;
        }

        let on_the_way = ClosedDirectories::before_files_in(server, line_paths::home(server));
        let is_opened = |dir: &&PathBuf| closed.as_ref().is_some_and(|all| all.contains(dir));
        if let Some(dir) = on_the_way.iter().find(|dir| !is_opened(dir)) {
            // A relative path works here, and an absolute path would not.
            additions::leave_out_ca_path(&mut self.additions, server, dir, remarks);
        } else {
            let mut lines = self.file.own_lines()?;
            lines.retain(|line| !self.superseded.contains(line));
            self.repairs =
                lines.iter().filter_map(|line| line_paths::repair(line, server)).collect();
        }
        self.closed_directories = closed;
        Ok(())
    }

    /// Adds the lines that move the pool, or else a warning. jeton's earlier lines are in `block`.
    fn plan_pool(
        &mut self,
        mut needed: PoolMove<'_>,
        choice: PoolChoice,
        block: &[String],
        remarks: &mut RunPlan,
    ) {
        let (option, place) = (needed.pool.option(), &needed.pool.place);
        // That pool is going away, and the next run looks at the administrator's new one.
        if self.superseded.iter().any(|line| config_block::option(line) == option) {
            return;
        }
        if place.is_command_line() {
            needed.target = Err(LeftOut::CommandLine(option));
        } else if unchangeable(&self.server).is_some() {
            needed.target = Err(LeftOut::Container);
        }

        let step = needed.step();
        if choice == PoolChoice::Move
            && let Ok(target) = needed.target
        {
            self.pool_step = step;
            let addition = |line| Addition::overriding(place, line, "moves the pool");
            self.additions.extend(target.lines.into_iter().map(addition));
            self.superseded
                .extend(block.iter().filter(|old| config_block::option(old) == option).cloned());
        } else {
            remarks.add_problem(needed.warning(&self.server));
        }
    }

    /// Returns why the running server has to restart. `block` has jeton's earlier lines, and `pending`
    /// says what the process has not loaded.
    fn restart_reasons(&self, block: &[String], pending: &Restart) -> RestartReasons {
        let is_edited = self.edits_file();
        let added = self.additions.iter().filter(|_| is_edited).map(|addition| &addition.line);
        let is_unread = |line: &&String| pending.may_lack(config_block::option(line));
        let has_own_key_check = self.server.own_key_check().is_some();
        let lines = added.chain(block.iter().filter(is_unread));
        let mut costs: Vec<_> =
            lines.filter_map(|line| WaitingCost::of(line, has_own_key_check)).collect();

        if is_edited && self.superseded.iter().any(|line| own_lines::is_port_share(line)) {
            costs.push(WaitingCost::LinksDown);
        }
        if self.lost_files.iter().any(|file| matches!(file, NamedFile::SocketDir { .. })) {
            costs.push(WaitingCost::TunnelsStay);
        }
        if self.outdated_cas.is_some() {
            costs.push(WaitingCost::OldCaExpires);
        }
        if self.server.asks_gate() && self.task_limit.is_some() {
            costs.push(WaitingCost::GateFails);
        }
        if (self.has_block && !pending.is_not_needed())
            || (is_edited && !self.superseded.is_empty())
        {
            costs.push(WaitingCost::BlocksUnchecked);
        }
        costs.into_iter().collect()
    }

    const fn needs_other_lines(&self) -> bool {
        !self.additions.is_empty()
            || !self.superseded.is_empty()
            || !self.repairs.is_empty()
            || !self.local_lines.is_empty()
    }

    /// Returns `true` if an edit is the first, or changes a line of the administrator.
    const fn needs_copy(&self) -> bool {
        !self.has_block || !self.local_lines.is_empty()
    }

    fn edits_file(&self) -> bool {
        self.needs_other_lines() && self.file.managed_notice().is_none()
    }

    fn named_files(&self) -> impl Iterator<Item = &NamedFile> {
        self.additions.iter().filter_map(|addition| addition.file.as_ref()).chain(&self.lost_files)
    }

    fn will_have_gate(&self) -> bool {
        self.server.asks_gate() || self.named_files().any(|file| matches!(file, NamedFile::Gate(_)))
    }

    /// Returns `true` if the server will refuse the devices that jeton revokes. `has_revoker` says
    /// whether jeton signs a CRL, of its own CA or of the PKI.
    pub(crate) fn will_refuse_revoked(&self, has_revoker: bool) -> bool {
        let is_crl = |file: &NamedFile| matches!(file, NamedFile::Crl(_));
        let has_crl = self.server.crl_file().is_some() || self.named_files().any(is_crl);
        self.will_have_gate() || (has_revoker && has_crl)
    }

    /// Returns `true` if the server will have a management socket, perhaps one that `config` names.
    pub(crate) fn will_have_socket(&self, config: &Config) -> bool {
        let is_socket = |file: &NamedFile| matches!(file, NamedFile::SocketDir { .. });
        let server = config.openvpn.management.apply_to(self.server.clone());
        server.management.is_some() || self.named_files().any(is_socket)
    }

    /// Returns the files and directories that will be created.
    pub(crate) fn new_files(&self) -> Vec<PathBuf> {
        let mut files: Vec<_> = self.named_files().map(|file| file.path().to_owned()).collect();
        if self.edits_file() && self.needs_copy() {
            files.push(self.file.copy_path());
        }
        files.retain(|file| !file.exists());
        files
    }

    /// Returns `true` if this run may be the first to give the server jeton's revocations.
    pub(crate) fn is_new_to_revocations(&self) -> bool {
        self.named_files().any(|file| match file {
            NamedFile::Crl(_) | NamedFile::Gate(_) => true,
            NamedFile::CaDirectory(_) | NamedFile::SocketDir { .. } | NamedFile::Peers(_) => {
                !self.has_block
            }
        })
    }

    /// Returns the files of the server to which jeton will write its revocations.
    pub(crate) fn revocation_files(&self, issues: bool) -> Vec<PathBuf> {
        let mut files = Vec::new();
        if issues && let Some(crl) = self.server.crl_file() {
            files.push(crl.canonicalize().unwrap_or_else(|_| crl.clone()));
        }

        for file in self.named_files() {
            if let NamedFile::Crl(crl) = file {
                files.push(crl.clone());
            }
        }
        if self.will_have_gate() {
            files.push(self.server.directory.join(ROOT_RULES));
        }
        files
    }

    /// Fails if the server's file was edited since the plan was made.
    pub(crate) fn check_unchanged(&self) -> Result<(), Failure> {
        self.file.check_unchanged()
    }

    /// Changes the lines, and restarts the server if it needs that and jeton `may_restart` it.
    pub(crate) fn carry_out(&self, config: &Config, may_restart: bool) -> Result<(), Failure> {
        if let Some((file, rules)) = &self.apparmor {
            file.install(rules)?;
        }
        if let Some(file) = &self.task_limit {
            file.install()?;
        }
        if let Some(dirs) = &self.closed_directories {
            dirs.open()?;
        }
        if let Some(crl) = &self.closed_crl {
            crl.make_readable()?;
        }
        for file in self.named_files() {
            file.create(&self.server, config)?;
        }
        if let Some(dir) = &self.outdated_cas {
            ca_directory::write(dir, config)?;
        }
        let edited = self.edits_file().then(|| self.edit_file()).transpose()?;

        if let Some(unit) = &self.failed_unit
            && systemd::restart_server(unit) == ServerStart::Down
        {
            return Err(Failure::say(format!("{unit} IS STILL DOWN"), systemd::see_log(unit)));
        }
        let Some(unit) = self.unit.as_ref().filter(|_| may_restart && !self.restart.is_empty())
        else {
            return Ok(());
        };

        // The handshake of `jeton doctor` shows whether a silent server accepts clients.
        let restart = || systemd::restart_server(unit);
        if restart() != ServerStart::Down {
            return Ok(());
        }
        let report = recover(&self.server, unit, edited.as_ref(), restart)?;
        Err(Failure::say(report, systemd::see_log(unit)))
    }

    fn edit_file(&self) -> Result<FileEdit<'_>, Failure> {
        if self.needs_copy() {
            self.file.keep_copy()?;
        }
        let placed = |addition: &Addition| (addition.position(&self.server), addition.line.clone());
        let added: Vec<_> = self.additions.iter().map(placed).collect();
        let replaced = [self.repairs.as_slice(), &self.local_lines].concat();
        let after = self.file.edit(&added, &self.superseded, &replaced)?;
        Ok(FileEdit { before: &self.file, after })
    }
}

/// Returns jeton's lines in `file` that give way to lines of the administrator. The gate's line
/// stands beside the administrator's line as long as it hands keys to that line's command.
fn superseded_lines(file: &ServerFile, server: &VpnServer) -> Result<Vec<String>, Failure> {
    let is_gate = |line: &String| line.contains(GATE_SCRIPT);
    let mut lines = file.superseded_lines()?;

    let gives_way = match server.gate.handover {
        Some(handover) => handover == KeyHandover::Outdated,
        None => server.gate.own_command.is_some(),
    };
    if gives_way {
        lines.extend(file.block()?.into_iter().flatten().filter(is_gate));
    }
    Ok(lines)
}

/// Adds to `removed` those of jeton's `lines` that no longer fit the server or the links. Returns the
/// server without them, for which the missing lines can then be chosen as on a first run.
fn drop_unfit_lines(
    lines: &[String],
    server: &VpnServer,
    confinement: &Confinement,
    needs: &NodeNeeds,
    removed: &mut Vec<String>,
) -> VpnServer {
    let mut remaining = server.clone();
    for line in lines {
        let is_obstacle = own_lines::obstacle(line, server, confinement).is_some();
        if own_lines::is_port_share(line) && (is_obstacle || !needs.keeps_port_share(server)) {
            remaining.port_share_dir = None;
            removed.push(line.clone());
        } else if (is_obstacle || own_lines::has_copied_socket(line, server))
            && !removed.contains(line)
        {
            // Apart from `port-share`, only the line of the management socket can stop fitting.
            remaining.management = None;
            removed.push(line.clone());
        }
    }
    if removed.iter().any(|line| config_block::option(line) == "management") {
        removed.extend(lines.iter().filter(|line| line.contains(config_block::ONLY_ROOT)).cloned());
    }
    remaining
}

/// Warns that requiring certificates, which revocations need, locks out the existing users.
fn password_only_warning(server: &VpnServer, needs: &NodeNeeds) -> Option<Problem> {
    if !needs.issues || !server.login.ignores_certificates {
        return None;
    }
    let cause = format!(
        "{} asks for no certificate, so a revoked device can still connect with its password",
        server.name()
    );
    let remedy = "`verify-client-cert require` fixes that, but LOCKS OUT every existing profile without \
                  a certificate.\nSo setup does not add that line: send everyone a new link first";
    let problem = Problem::warning(cause).with_remedy(remedy).named(ProblemName::PasswordIsEnough);
    Some(problem.about(Topic::Server(server.file.clone())))
}

#[cfg(test)]
mod tests;
