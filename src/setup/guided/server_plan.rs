//! What `jeton setup` does to one VPN server.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_openvpn::findings::ServerInspection;
use jeton_openvpn::server::{GATE_SCRIPT, KeyHandover, VpnServer};
use jeton_service::enforce::gate::ROOT_RULES;
use jeton_service::node::config::Config;

use super::additions::{self, Addition};
use super::apparmor::LocalRules;
use super::confinement::Confinement;
use super::left_out::{LeftOut, unchangeable};
use super::named_file::NamedFile;
use super::node_needs::NodeNeeds;
use super::pool_move::{PoolChoice, PoolMove};
use super::restart_wait::RestartWait;
use super::server_file::ServerFile;
use super::systemd::{self, ServerStart};
use super::task_limit::TaskLimitDropIn;
use super::{ca_directory, config_block, gate_script, wording};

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
    /// Whether the server runs without lines that it has or will have.
    pub(super) needs_restart: bool,
    pub(super) restart_wait: RestartWait,
    /// The question whether to move the pool, if that is needed, possible, and not decided.
    pub(super) pool_question: Option<String>,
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
            needs_restart: false,
            restart_wait: RestartWait::default(),
            pool_question: None,
            server: facts.server.clone(),
            file,
        };
        let block = block.unwrap_or_default();
        if needs.pool != PoolChoice::Ignore
            && let Some(needed) = PoolMove::needed(&facts)
        {
            plan.offer(needed, needs.pool, &block, notes);
        }
        if !plan.will_have_gate() {
            plan.task_limit = None;
        }

        let is_running = plan.unit.is_some() || facts.started_at.is_some();
        plan.needs_restart = plan.must_restart(is_running, facts.is_older);

        let added = plan.additions.iter().map(|addition| addition.line.as_str());
        let unread = block.iter().filter(|_| facts.is_older).map(String::as_str);
        plan.restart_wait =
            RestartWait::without(added.chain(unread), plan.server.own_key_check().is_some());
        Ok(plan)
    }

    /// Adds the lines that move the pool, or else a warning. jeton's earlier lines are in `block`.
    fn offer(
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
        if choice == PoolChoice::Move
            && let Ok(target) = needed.target
        {
            let addition = |line| Addition::overriding(place, line, "moves the pool");
            self.additions.extend(target.lines.into_iter().map(addition));
            self.superseded
                .extend(block.iter().filter(|old| config_block::option(old) == option).cloned());
        } else {
            self.pool_question = needed.question(&name);
            notes.push(needed.warning(&name));
        }
    }

    /// `is_older` says whether the server's process is older than its files.
    fn must_restart(&self, is_running: bool, is_older: bool) -> bool {
        let is_behind = (self.has_block && is_older)
            || self.outdated_cas.is_some()
            || (self.server.asks_gate() && self.task_limit.is_some());
        is_running && (is_behind || self.edits_file())
    }

    const fn needs_other_lines(&self) -> bool {
        !self.additions.is_empty() || !self.superseded.is_empty()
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
        if self.named_files().any(|file| matches!(file, NamedFile::Gate(_)))
            && let Some(own) = self.server.own_key_check()
        {
            steps.push(format!(
                "let jeton judge its own keys, and hand all others to {}",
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
        for file in self.named_files() {
            file.create(&self.server, config)?;
        }
        if let Some(dir) = &self.outdated_cas {
            ca_directory::write(dir, config)?;
        }
        let edited = self.edits_file().then(|| self.edit_file()).transpose()?;

        if !self.needs_restart {
            return Ok(None);
        }
        let advice = self.restart_wait.advice().map(|text| format!("\n{text}")).unwrap_or_default();
        let Some(unit) = &self.unit else {
            let name = self.server.file.display();
            return Ok(Some(format!(
                "Restart the VPN server for the new lines in {name}.{advice}"
            )));
        };
        if !may_restart {
            return Ok(Some(format!(
                "Restart the VPN server for its new lines: systemctl restart {unit}{advice}"
            )));
        }

        // The handshake of `jeton doctor` shows whether a silent server accepts clients.
        let restart = || systemd::restart_server(unit);
        if restart() != ServerStart::Down {
            return Ok(None);
        }
        Err(Failure::say(self.recover(unit, edited.as_ref(), restart)?, systemd::see_log(unit)))
    }

    fn edit_file(&self) -> Result<ServerFile, Failure> {
        if !self.has_block {
            self.file.keep_copy()?;
        }
        let placed = |addition: &Addition| (addition.position(&self.server), addition.line.clone());
        let added: Vec<_> = self.additions.iter().map(placed).collect();
        self.file.edit(&added, &self.superseded)
    }

    /// Brings up a server that has not started, and returns a report. `edited` is the server's file,
    /// if this run has changed it.
    fn recover(
        &self,
        unit: &str,
        edited: Option<&ServerFile>,
        restart: impl Fn() -> ServerStart,
    ) -> Result<String, Failure> {
        let name = self.server.file.display();
        if let Some(edited) = edited
            && edited.check_unchanged().is_ok()
        {
            edited.put_back(&self.file)?;
            let state = restart().again();
            return Ok(format!(
                "{unit} did not start with the new lines. {name} is put back, and the server {state}"
            ));
        }

        // The administrator may have edited the file since jeton added its block.
        let current = ServerFile::read(&self.server.file)?;
        let without = current.take_block_out()?;
        let start = restart();
        if start == ServerStart::Down {
            without.put_back(&current)?;
            return Ok(format!(
                "{unit} IS DOWN: it starts neither with jeton's block nor without. The block stays in {name}"
            ));
        }

        let has_lost_gate = self.server.asks_gate()
            && !VpnServer::read(&self.server.file).is_ok_and(|server| server.asks_gate());
        let loss = if has_lost_gate {
            ". Without the gate, REVOKED DEVICES CAN CONNECT AGAIN, unless a CRL lists them"
        } else {
            ""
        };
        Ok(format!(
            "{unit} did not start with jeton's block. jeton took the block out of {name}, except for \
             `crl-verify`, and the server {}{loss}",
            start.again()
        ))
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
