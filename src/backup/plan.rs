//! What `jeton restore` will change, and doing it.
//!
//! Each file is replaced atomically, and the ledger comes after the files. A repeated run therefore
//! plans only what is left. A mark next to `jeton.toml` tells it that a working ledger is its own.

use std::fs::{self, File};
use std::io;
use std::net::IpAddr;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jeton_core::failure::{Failure, SUDO};
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::{durable, input};
use jeton_core::problem::ProblemName;
use jeton_core::text::shell;
use jeton_core::token::UnixSeconds;
use jeton_core::token::UserName;
use jeton_ledger::raft::{Identity, LedgerCopy};
use jeton_ledger::{AccessChange, Integrity, Revocation, State};
use jeton_service::node::config::Config;
use jeton_service::node::opening::explain_ledger;
use rustix::process::geteuid;

use super::archive::{ArchiveItem, BackupArchive, BackupManifest};
use super::changes::RestoredFiles;
use super::collecting::{KEPT_PREFIX, RESTORE_MARK};
use super::conflict::ServerConflict;
use super::impact::RestoreImpact;
use super::old_address;
use super::owners::IdTable;
use super::placing::HostFiles;
use super::preview::RestorePreview;
use super::{former_server, services, summary};
use crate::cluster::automatic::check_no_other_ledger;
use crate::dialog::{Consent, RunResult};
use crate::host::layout::Layout;
use crate::host::plan::{ChangeKind, Due, NoteKind, PlanStep, RunPlan, TaskKind};
use crate::host::wording;
use crate::recovery::damaged_ledger;
use crate::recovery::restore::{self, Restored};
use crate::recovery::unprivileged::{as_controller_of, first_foreign};
use crate::setup::Surroundings;

/// What the administrator has confirmed.
#[derive(Clone, Copy, Default)]
pub(crate) struct RestoreOptions {
    pub(crate) others_are_gone: bool,
    pub(crate) trust_clock: bool,
    /// Nothing has changed on the old machine since the backup.
    pub(crate) is_final: bool,
    /// A server that is in use may get another CA.
    pub(crate) replace_server: bool,
}

/// The steps from this machine to the one in a backup.
pub(super) struct RestorePlan {
    archive: BackupArchive,
    host: HostFiles,
    options: RestoreOptions,
    /// `None` if an interrupted run has already restored the files and the ledger.
    ledger: Option<LedgerCopy>,
    /// The content of that ledger.
    state: State,
    changes: RestoredFiles,
    impact: RestoreImpact,
    /// The directory for the files that are replaced.
    kept: PathBuf,
}

impl RestorePlan {
    /// Reads and checks the backup at `path`, or on stdin for `-`. Changes nothing.
    pub(super) fn new(
        path: &Path,
        options: RestoreOptions,
        surroundings: &dyn Surroundings,
    ) -> Result<Self, Failure> {
        let mut archive = read_archive(path)?;
        let copy = LedgerCopy::from_backup(&archive.ledger, path)
            .map_err(|error| explain_ledger(&error))?;
        check_user(&archive.manifest)?;
        let host = HostFiles::new(IdTable::users().local_id(&archive.manifest.service)?);
        let now = SystemClock.now();
        let kept = archive
            .manifest
            .config
            .with_file_name(KEPT_PREFIX.to_owned() + &damaged_ledger::time_in_name(now));
        let is_resumed = has_restored_ledger(&archive.manifest)?;
        let mut saved = std::mem::take(&mut archive.files);
        if is_resumed {
            saved.clear();
        }
        let preview = RestorePreview { host: &host, saved: &saved };
        let impact = RestoreImpact::new(&archive.manifest, preview, surroundings, now);
        let (state, changes) = (copy.state().clone(), RestoredFiles::default());
        let mut plan = Self { archive, host, options, ledger: None, state, changes, impact, kept };
        if is_resumed {
            return Ok(plan);
        }

        let manifest = &plan.archive.manifest;
        let copy = match damaged_ledger::remains(&manifest.ledger)? {
            Some(remains) => combine(copy, remains, now),
            None => copy,
        };
        if !copy.others().is_empty() && !options.others_are_gone {
            return Err(plan.member_of_cluster(path, copy.others()));
        }
        if restore::is_ahead(&copy, now) && !options.trust_clock {
            return Err(restore::ahead(&copy, now, false));
        }
        for (path, item) in &plan.archive.service_files {
            // A file in a directory of the service gets the owner of that directory.
            if path.symlink_metadata().is_err() && first_foreign(path).is_none() {
                plan.host.owner(item)?;
            }
        }
        plan.changes = RestoredFiles::plan(&plan.host, manifest, &plan.impact, saved)?;
        plan.ledger = Some(copy);
        Ok(plan)
    }

    /// Returns the refusal to start a second ledger from the backup at `path`. Its hint overwrites
    /// no file, because the machine's CRL and index may be newer than those in the backup.
    fn member_of_cluster(&self, path: &Path, others: &[String]) -> Failure {
        let manifest = &self.archive.manifest;
        let mut steps = Vec::new();
        if manifest.ledger.exists() {
            steps.push(format!("move {} away", manifest.ledger.display()));
        }
        if !manifest.config.exists() {
            if self.impact.replaces_ca {
                steps
                    .push("move away the files of this machine's VPN, which has another CA".into());
            }
            steps.push(format!(
                "add the missing files with `tar -xf {} -C / --skip-old-files --exclude jeton-backup`",
                if path.as_os_str() == "-" { "FILE".to_owned() } else { shell::path(path) }
            ));
            steps.push("restart OpenVPN".into());
        }
        steps.push(
            "run `jeton cluster invite` on another node and `jeton setup --join -` here".into(),
        );
        Failure::say(
            format!("this backup is from a member of a cluster with {}", others.join(", ")),
            format!(
                "nothing was changed. Join the cluster again: {}. Only if all other nodes are lost \
                 for good, add --others-are-gone",
                steps.join("; ")
            ),
        )
    }

    /// Returns the path of the restored `jeton.toml`.
    pub(super) fn config_file(&self) -> &Path {
        &self.archive.manifest.config
    }

    pub(super) fn run_plan(&self, surroundings: &dyn Surroundings) -> RunPlan {
        let manifest = &self.archive.manifest;
        let mut plan = RunPlan { steps: Vec::new(), problems: self.impact.warnings.clone() };
        plan.append(self.changes.run_plan(manifest, &self.kept));
        plan.add(match &self.ledger {
            Some(copy) => {
                let time = copy.log_time();
                let text = format!("restore the ledger as of {time}; all older links stop working");
                PlanStep::new(ChangeKind::RestoreLedger, text)
            }
            None => PlanStep::new(ChangeKind::FinishRestore, "finish the interrupted restore"),
        });
        if !manifest.servers.is_empty() {
            let restart = if self.starts_servers() { "restart OpenVPN, and " } else { "" };
            plan.add(PlanStep::new(
                ChangeKind::RunSetup,
                format!("{restart}finish with `jeton setup`"),
            ));
        }
        plan.extend(self.destination(surroundings));
        plan.extend(self.tasks_of_move(surroundings));
        plan.extend(self.impact.conflicts.iter().map(ServerConflict::task));
        plan
    }

    /// Says where the restored profiles connect.
    fn destination(&self, surroundings: &dyn Surroundings) -> Option<PlanStep> {
        let addresses = &self.impact.addresses;
        let first = addresses.first()?.host.parse();
        let all: Vec<_> = addresses.iter().map(ToString::to_string).collect();
        let text = format!("Profiles connect to {}.", all.join(" or "));
        // Exports lead to an appliance, and a host name can follow the move.
        if self.archive.manifest.servers.is_empty()
            || first.ok().is_none_or(|it| surroundings.is_own(it))
        {
            return Some(PlanStep::new(NoteKind::RestoredAddresses, text));
        }
        let text = format!(
            "{text} This machine does not have that address. Unless you move or forward it here, every \
             user needs a new profile, after `jeton setup --vpn-host HOST`."
        );
        Some(PlanStep::new(TaskKind::MoveAddressHere, text).due(Due::Before))
    }

    /// Returns the tasks for whatever still leads to the old machine.
    pub(super) fn tasks_of_move(&self, surroundings: &dyn Surroundings) -> Vec<PlanStep> {
        let mut tasks = self.impact.outdated_lines.clone();
        if let Some(host) = self.host_name() {
            let task = old_address::host_task(host, &self.impact.lost_addresses, surroundings);
            tasks.extend(task.map(|task| task.fixing(ProblemName::ServerNotManaged)));
        }
        tasks
    }

    /// Returns the name by which profiles reach the restored servers, unless they have an address.
    fn host_name(&self) -> Option<&str> {
        // Further hosts may belong to standby servers.
        let host = &self.impact.addresses.first()?.host;
        let is_of_server = !self.archive.manifest.servers.is_empty();
        (is_of_server && host.parse::<IpAddr>().is_err()).then_some(host)
    }

    /// Returns that name, if it may lead users to a former machine that jeton cannot see.
    pub(super) fn unseen_host(&self, surroundings: &dyn Surroundings) -> Option<&str> {
        // A machine that has a ledger is the one to repair, or has been through this before.
        let is_new_machine = !self.archive.manifest.ledger.exists();
        self.host_name()
            .filter(|host| is_new_machine && old_address::is_answered_here(host, surroundings))
    }

    pub(super) fn starts_servers(&self) -> bool {
        services::are_managed(self.config_file())
    }

    /// Returns a server that is in use and gets another CA, unless the administrator has allowed that.
    pub(super) fn server_in_use(&self) -> Option<&Path> {
        self.impact.server_in_use.as_deref().filter(|_| !self.options.replace_server)
    }

    /// Returns the servers of this machine that are in the way of restored ones.
    pub(super) fn conflicts(&self) -> &[ServerConflict] {
        &self.impact.conflicts
    }

    /// Returns the result of a restore that has led to `config`, and what the backup cannot know.
    pub(super) fn summary(&self, config: &Config) -> Vec<PlanStep> {
        let counts = summary::counts(&self.state, &config.pki_places(), SystemClock.now());
        let text = format!("Restored the backup of {}: {counts}.", self.archive.manifest.made_at);
        let mut steps = vec![PlanStep::new(NoteKind::Restored, text)];

        let invited = summary::invited(&self.state, self.archive.manifest.made_at);
        if !invited.is_empty() {
            let names = wording::indented(invited.iter().map(UserName::as_str));
            let text = format!("These users had an unused link, and need a new one:{names}");
            steps.push(PlanStep::new(TaskKind::InviteAgain, text).due(Due::Later));
        }

        let mut text = if self.options.is_final {
            "Replace older links and admin tokens."
        } else {
            "Repeat any blocks and changes since the backup, and replace older links and admin tokens."
        }
        .to_owned();
        if has_loss(&self.state) {
            text += "\nThen run `jeton ledger acknowledge-loss`.";
        }
        steps.push(PlanStep::new(TaskKind::RepeatLaterChanges, text).due(Due::Later));
        steps.extend(former_server::task(self.config_file()));
        if !self.impact.counterparts.is_empty() {
            let text = "Add and revoke users only with jeton, because your install script may manage \
                        another server.";
            steps.push(PlanStep::new(TaskKind::UseOnlyJeton, text).due(Due::Later));
        }
        steps
    }

    /// Disables each server in the way for which there is `consent`. Adds a task for the others.
    pub(super) fn disable_conflicts(
        &self,
        consent: &Consent,
        result: &mut RunResult,
    ) -> Result<(), Failure> {
        for conflict in &self.impact.conflicts {
            match &conflict.unit {
                Some(unit) if conflict.step().is_some_and(|step| consent.covers(step.id())) => {
                    services::disable_server(unit)?;
                }
                _ => result.add(conflict.task()),
            }
        }
        Ok(())
    }

    /// Restores the files and the ledger. Returns no ledger if an earlier run has restored it.
    /// `is_former_stopped` is the answer about an [unseen host](Self::unseen_host), if there is one.
    pub(super) fn carry_out(
        &mut self,
        is_former_stopped: Option<bool>,
    ) -> Result<(Config, Option<Restored>), Failure> {
        let manifest = &self.archive.manifest;
        if services::are_managed(&manifest.config) {
            services::stop()?;
        }
        self.changes.carry_out(&self.host, &self.kept)?;
        if let Some(is_stopped) = is_former_stopped {
            former_server::record(&manifest.config, is_stopped)?;
        }
        let config = Config::load(Some(&manifest.config))?;
        let mut restored = None;
        if let Some(copy) = self.ledger.take() {
            check_no_other_ledger(Some(&manifest.config), self.options.others_are_gone)?;
            // A final backup says nothing about what an earlier restore has lost.
            let is_complete = self.options.is_final && !has_loss(copy.state());
            let mut new =
                restore::prepare(&config, copy, self.options.trust_clock, SystemClock.now())?;
            new.copy.change_access(is_complete.then_some(AccessChange::AcknowledgeLoss));
            let (mark, text) = mark(manifest);
            durable::replace(&mark, 0o600, text.as_bytes())
                .map_err(Failure::cannot("write", &mark, SUDO))?;
            let kept = damaged_ledger::replace(&manifest.ledger, new.born_at, &new.copy)?;
            self.state = new.copy.state().clone();
            restored = Some(Restored { kept, ..new });
        }
        for (path, item) in &self.archive.service_files {
            self.add_service_file(path, item)?;
        }
        Ok((config, restored))
    }

    /// Writes a file of the service, unless the machine still has it.
    fn add_service_file(&self, path: &Path, item: &ArchiveItem) -> Result<(), Failure> {
        if path.symlink_metadata().is_ok() {
            return Ok(());
        }
        let dir = durable::parent(path);
        let failed = Failure::cannot("restore", path, "fix that, and run this again");
        as_controller_of(dir, || durable::create_dirs(dir, 0o700))?.map_err(&failed)?;
        if first_foreign(dir).is_none() {
            return self.host.replace(path, Some(item), &self.kept);
        }
        as_controller_of(dir, || {
            durable::replace(path, item.mode, item.bytes().unwrap_or_default())
        })?
        .map_err(failed)
    }

    /// Returns the time from which the restored ledger accepts links.
    pub(super) fn start_time(&self) -> Result<UnixSeconds, Failure> {
        let dir = &self.archive.manifest.ledger;
        let identity = as_controller_of(dir, || Identity::read(dir))?;
        Ok(identity.map_err(|error| explain_ledger(&error.into()))?.born_at)
    }

    /// Ends the restore, so that another run refuses to replace the ledger.
    pub(super) fn finish(self) -> Result<(), Failure> {
        let (mark, _) = mark(&self.archive.manifest);
        fs::remove_file(&mark)
            .and_then(|()| durable::sync_name(&mark))
            .map_err(Failure::cannot("remove", &mark, SUDO))
    }
}

/// Returns `true` if a ledger with this `state` waits for `jeton ledger acknowledge-loss`.
fn has_loss(state: &State) -> bool {
    Integrity::of(state, None) != Integrity::Whole
}

fn read_archive(path: &Path) -> Result<BackupArchive, Failure> {
    if path.as_os_str() == "-" {
        return Ok(BackupArchive::read(io::stdin().lock())?);
    }
    let service = Layout::choose(None).service_user();
    if first_foreign(path).is_some_and(|data| Some(data.uid()) == service) {
        let what = format!("jeton's service could have changed {}", path.display());
        return Err(Failure::say(
            what,
            "a backup can replace any file, so use a copy that you have kept elsewhere",
        ));
    }
    let file =
        if path.is_dir() { Err(io::ErrorKind::IsADirectory.into()) } else { File::open(path) };
    Ok(BackupArchive::read(file.map_err(Failure::cannot(
        "read",
        path,
        "name the original file from `jeton backup`, without unpacking it",
    ))?)?)
}

/// Fails unless the backup's maker runs this. Root must not write the paths that another user chose.
fn check_user(manifest: &BackupManifest) -> Result<(), Failure> {
    let maker = &manifest.made_by;
    match (maker.id == 0, geteuid().is_root()) {
        (true, false) => {
            Err(Failure::say("only root can restore this backup", "run this with sudo"))
        }
        (false, true) => Err(Failure::say(
            format!("the user {} ({}) made this backup", maker.name, maker.id),
            "run this as that user",
        )),
        (true, true) | (false, false) => Ok(()),
    }
}

/// Returns the path and the content of the mark of an unfinished restore.
fn mark(manifest: &BackupManifest) -> (PathBuf, String) {
    (manifest.config.with_file_name(RESTORE_MARK), format!("{}\n", manifest.made_at))
}

/// Returns `true` if an interrupted run has created the ledger. Fails for any other working ledger.
fn has_restored_ledger(manifest: &BackupManifest) -> Result<bool, Failure> {
    let (mark, text) = mark(manifest);
    let present = Config::load(Some(&manifest.config)).ok().map(|config| config.ledger.dir);
    for dir in [&manifest.ledger]
        .into_iter()
        .chain(present.as_ref().filter(|dir| **dir != manifest.ledger))
    {
        match damaged_ledger::defect(dir)? {
            Some(defect) if damaged_ledger::is_replaceable(&defect) => {}
            Some(defect) => return Err(explain_ledger(&defect)),
            None if input::regular(&mark, input::KEY_MAX)
                .is_ok_and(|found| *found == text.as_bytes()) =>
            {
                return Ok(true);
            }
            None => return Err(restore::still_works(dir)),
        }
    }
    Ok(false)
}

/// Returns the state to restore, given the `remains` of a ledger on this machine.
fn combine(mut saved: LedgerCopy, remains: LedgerCopy, now: UnixSeconds) -> LedgerCopy {
    if remains.log_time() < saved.log_time() {
        return saved;
    }
    let state = remains.state();
    if state.born_at() == saved.state().born_at() && saved.log_time() < remains.log_time() {
        return remains;
    }
    // The remains may be those of another installation, so they can only take access away.
    state.revoked_keys().for_each(|key| saved.revoke(Revocation::Key(key), false));
    state.download_rules().until(now).iter().for_each(|rule| saved.revoke_devices(rule));
    saved.change_access(
        state
            .access()
            .blocked()
            .iter()
            .map(|user| AccessChange::Block { user: user.clone(), at: now }),
    );
    saved
}
