//! What `jeton setup` does to one VPN server.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_openvpn::findings::ServerInspection;
use jeton_openvpn::server::{GATE_SCRIPT, KeyHandover, Restart, VpnServer};
use jeton_service::enforce::ClosedCrl;
use jeton_service::enforce::gate::ROOT_RULES;
use jeton_service::node::config::Config;

use super::additions::{self, Addition};
use super::apparmor::LocalRules;
use super::config_block::LineReplacement;
use super::confinement::Confinement;
use super::crl_access::ClosedDirectories;
use super::left_out::{LeftOut, unchangeable};
use super::named_file::NamedFile;
use super::node_needs::NodeNeeds;
use super::pool_move::{PoolChoice, PoolMove};
use super::recovery::{FileEdit, recover};
use super::restart::{RestartReasons, WaitingCost};
use super::server_file::ServerFile;
use super::systemd::{self, ServerStart};
use super::task_limit::TaskLimitDropIn;
use super::{ca_directory, config_block, gate_script, line_paths, wording};

pub(super) struct ServerPlan {
    pub(super) server: VpnServer,
    file: ServerFile,
    has_block: bool,
    additions: Vec<Addition>,
    /// jeton's lines that give way to lines of the administrator.
    superseded: Vec<String>,
    /// jeton's directory of `capath`, if the CA was renewed or replaced since it was written.
    outdated_cas: Option<PathBuf>,
    apparmor: Option<LocalRules>,
    task_limit: Option<TaskLimitDropIn>,
    repairs: Vec<LineReplacement>,
    closed_directories: Option<ClosedDirectories>,
    closed_crl: Option<ClosedCrl>,
    pool_step: Option<String>,
    /// Empty unless the server runs without something that it has or will have.
    pub(super) restart: RestartReasons,
    /// The unit that runs the server now.
    pub(super) unit: Option<String>,
}

impl ServerPlan {
    /// Plans for the server that is started with `path`. Adds to `notes` what is left out.
    pub(super) fn new(
        path: &Path,
        needs: &NodeNeeds,
        notes: &mut Vec<String>,
    ) -> Result<Self, Failure> {
        Self::with_confinement(path, needs, notes, Confinement::detect)
    }

    fn with_confinement(
        path: &Path,
        needs: &NodeNeeds,
        notes: &mut Vec<String>,
        detect: impl FnOnce(&VpnServer) -> Confinement,
    ) -> Result<Self, Failure> {
        // The text is read first, so that any edit after the parsing is noticed.
        let file = ServerFile::read(path)?;
        let facts = ServerInspection::read(VpnServer::read(path)?);
        let confinement = detect(&facts.server);

        let block = file.block()?;
        let mut additions =
            additions::beside_own_key_check(&facts.server, &confinement, needs, notes)?;
        additions.extend(additions::missing(&facts.server, &confinement, needs, notes));

        let mut plan = Self {
            has_block: block.is_some(),
            additions,
            superseded: superseded_lines(&file, &facts.server)?,
            outdated_cas: needs.ca.as_ref().and_then(|ca| ca.outdated_directory(&facts.server)),
            apparmor: confinement.apparmor_rules,
            task_limit: TaskLimitDropIn::missing(&facts.server, &confinement),
            unit: confinement.unit.filter(|unit| systemd::is_active(unit)),
            repairs: Vec::new(),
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
            plan.plan_pool(needed, needs.pool, &block, notes);
        }
        if !plan.will_have_gate() {
            plan.task_limit = None;
        }

        plan.plan_paths(notes)?;

        if plan.unit.is_some() || facts.started_at.is_some() {
            plan.restart = plan.restart_reasons(&block, &facts.restart());
        }
        Ok(plan)
    }

    /// Plans what the server needs to reach jeton's files from any directory, and to read its CRL.
    fn plan_paths(&mut self, notes: &mut Vec<String>) -> Result<(), Failure> {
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

        let on_the_way = ClosedDirectories::before_files_in(server, additions::home(server));
        let is_opened = |dir: &&PathBuf| closed.as_ref().is_some_and(|all| all.contains(dir));
        if let Some(dir) = on_the_way.iter().find(|dir| !is_opened(dir)) {
            // A relative path works here, and an absolute path would not.
            additions::leave_out_ca_path(&mut self.additions, server, dir, notes);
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
        notes: &mut Vec<String>,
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

        let name = self.server.name();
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
            notes.push(needed.warning(&name));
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
        !self.additions.is_empty() || !self.superseded.is_empty() || !self.repairs.is_empty()
    }

    fn edits_file(&self) -> bool {
        self.needs_other_lines() && self.file.managed_notice().is_none()
    }

    fn named_files(&self) -> impl Iterator<Item = &NamedFile> {
        self.additions.iter().filter_map(|addition| addition.file.as_ref())
    }

    fn will_have_gate(&self) -> bool {
        self.server.asks_gate() || self.named_files().any(|file| matches!(file, NamedFile::Gate(_)))
    }

    /// Returns `true` if the server will refuse the devices that jeton revokes. `has_revoker` says
    /// whether jeton signs a CRL, of its own CA or of the PKI.
    pub(super) fn will_refuse_revoked(&self, has_revoker: bool) -> bool {
        let is_crl = |file: &NamedFile| matches!(file, NamedFile::Crl(_));
        let has_crl = self.server.crl_file().is_some() || self.named_files().any(is_crl);
        self.will_have_gate() || (has_revoker && has_crl)
    }

    /// Returns `true` if the server will have a management socket, perhaps one that `config` names.
    pub(super) fn will_have_socket(&self, config: &Config) -> bool {
        let is_socket = |file: &NamedFile| matches!(file, NamedFile::SocketDir { .. });
        let server = config.openvpn.management.apply_to(self.server.clone());
        server.management.is_some() || self.named_files().any(is_socket)
    }

    fn apparmor_rules(&self) -> Option<(LocalRules, Vec<String>)> {
        let rules = self.additions.iter().filter_map(|addition| addition.apparmor_rule.clone());
        let rules: Vec<_> = rules.collect();
        (!rules.is_empty()).then_some((self.apparmor?, rules))
    }

    /// Returns the changes to existing files, and to the unit.
    pub(super) fn steps(&self) -> Vec<String> {
        let name = self.server.file.display();
        let mut steps = Vec::new();
        if self.edits_file() && !self.additions.is_empty() {
            let lines = wording::indented(self.additions.iter().map(Addition::commented));
            steps.push(format!("add to {name}, in effect after a restart:{lines}"));
        }
        if self.edits_file() {
            steps.extend(self.pool_step.clone());
        }
        if self.edits_file() && !self.repairs.is_empty() {
            let lines = self.shown_repairs();
            steps.push(format!("make jeton's paths in {name} absolute:{lines}"));
        }
        steps.extend(self.closed_directories.as_ref().map(ClosedDirectories::step));
        if let Some(crl) = &self.closed_crl {
            steps.push(format!("make the CRL {} readable", crl.path().display()));
        }
        if self.named_files().any(|file| matches!(file, NamedFile::Gate(_)))
            && let Some(own) = self.server.own_key_check()
        {
            steps.push(format!(
                "let jeton check its own TLS keys, and hand all others to {}",
                own.value
            ));
        }
        if self.edits_file() && !self.superseded.is_empty() {
            let lines = self.shown_superseded();
            steps.push(format!("remove from {name} what a newer line replaces:{lines}"));
        }
        if let Some(dir) = &self.outdated_cas {
            steps
                .push(format!("update jeton's CA in {}, in effect after a restart", dir.display()));
        }
        if let Some((file, rules)) = self.apparmor_rules() {
            let rules = wording::indented(rules);
            steps.push(format!(
                "add to {}, and reload AppArmor's profile:{rules}",
                file.path().display()
            ));
        }
        steps.extend(self.task_limit.as_ref().map(TaskLimitDropIn::step));
        steps
    }

    fn shown_repairs(&self) -> String {
        wording::indented(self.repairs.iter().map(|repair| &repair.new))
    }

    fn shown_superseded(&self) -> String {
        wording::indented(self.superseded.iter().map(|line| gate_script::shown(line)))
    }

    /// Returns the files and directories that will be created.
    pub(super) fn new_files(&self) -> Vec<PathBuf> {
        let mut files: Vec<_> = self.named_files().map(|file| file.path().to_owned()).collect();
        if self.edits_file() && !self.has_block {
            files.push(self.file.copy_path());
        }
        files.retain(|file| !file.exists());
        files
    }

    /// Returns the files of the server to which jeton will write its revocations.
    pub(super) fn revocation_files(&self, issues: bool) -> Vec<PathBuf> {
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

    /// Returns what to write into the template, if a tool such as Ansible writes the server's file.
    pub(super) fn lines_for_template(&self) -> Option<String> {
        let notice = self.file.managed_notice()?;
        if !self.needs_other_lines() {
            return None;
        }

        let name = self.server.file.display();
        let mut text = vec![format!(
            "{name} says in line {notice} that it is managed by a tool, so jeton does not edit it."
        )];
        for group in self.template_groups() {
            let mut lines = vec![config_block::BEGIN.to_owned()];
            lines.extend(group.iter().map(|addition| addition.for_template()));
            lines.push(config_block::END.to_owned());
            let place = match group.first().and_then(|addition| addition.overridden()) {
                None => "at the top of its template".to_owned(),
                Some(old) => format!("into its template, below the line for {old}"),
            };
            text.push(format!("Put these lines {place}:{}", wording::indented(lines)));
        }
        if !self.superseded.is_empty() {
            text.push(format!("Remove from its template:{}", self.shown_superseded()));
        }
        if !self.repairs.is_empty() {
            text.push(format!(
                "Make these paths in its template absolute:{}",
                self.shown_repairs()
            ));
        }
        text.push(
            "After `jeton setup`, deploy the template, restart the VPN server, and run `jeton doctor`."
                .to_owned(),
        );
        Some(text.join("\n"))
    }

    /// Returns the new lines, grouped by the line that they have to follow.
    fn template_groups(&self) -> Vec<Vec<&Addition>> {
        let mut additions: Vec<_> = self.additions.iter().collect();
        additions.sort_by_key(|addition| addition.position(&self.server));
        additions
            .chunk_by(|one, next| one.overridden() == next.overridden())
            .map(Vec::from)
            .collect()
    }

    /// Fails if the server's file was edited since the plan was made.
    pub(super) fn check_unchanged(&self) -> Result<(), Failure> {
        self.file.check_unchanged()
    }

    /// Changes the lines and restarts the server. Returns what is left to the administrator.
    pub(super) fn carry_out(
        &self,
        config: &Config,
        may_restart: bool,
    ) -> Result<Option<String>, Failure> {
        if let Some((file, rules)) = self.apparmor_rules() {
            file.install(&rules)?;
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

        let Some(advice) = self.restart.advice() else { return Ok(None) };
        let Some(unit) = &self.unit else {
            let name = self.server.file.display();
            return Ok(Some(format!(
                "Restart the VPN server for the new lines in {name}.\n{advice}"
            )));
        };
        if !may_restart {
            return Ok(Some(format!(
                "Restart the VPN server for its new lines: systemctl restart {unit}\n{advice}"
            )));
        }

        // The handshake of `jeton doctor` shows whether a silent server accepts clients.
        let restart = || systemd::restart_server(unit);
        if restart() != ServerStart::Down {
            return Ok(None);
        }
        let report = recover(&self.server, unit, edited.as_ref(), restart)?;
        Err(Failure::say(report, systemd::see_log(unit)))
    }

    fn edit_file(&self) -> Result<FileEdit<'_>, Failure> {
        if !self.has_block {
            self.file.keep_copy()?;
        }
        let placed = |addition: &Addition| (addition.position(&self.server), addition.line.clone());
        let added: Vec<_> = self.additions.iter().map(placed).collect();
        let after = self.file.edit(&added, &self.superseded, &self.repairs)?;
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

#[cfg(test)]
mod tests;
