//! Creates a ledger from an older copy.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::keyring::Keyring;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::input;
use jeton_core::problem::{Problem, ProblemName, Topic};
use jeton_core::text::plain_text::one_line;
use jeton_core::text::shell;
use jeton_core::token::{CLOCK_ALLOWANCE, KeyId, KeyPurpose, UnixSeconds};
use jeton_ledger::raft::{DailyBackups, DailyCopy, LedgerCopy, OpenError, salvage};
use jeton_ledger::{AccessChange, CLOCK_OFFSET_MAX, UserSettings};
use jeton_service::node::config::Config;
use jeton_service::node::opening;

use super::audit_replay::{self, AuditReplay};
use super::damaged_ledger;
use super::ledger::{become_owner_above, create_from, explain};
use super::takeover::{Takeover, take_over};
use super::unprivileged::as_controller_of;
use crate::host::plan::{Due, NoteKind, PlanStep, RunPlan, TaskKind};

/// Maximum size in bytes of a backup on stdin, which is enough for ten million links.
const BACKUP_LEN_MAX: usize = 2 << 30;

/// A ledger that was restored.
pub(crate) struct Restored {
    pub(crate) copy: LedgerCopy,
    /// It refuses links that were minted before this time.
    pub(crate) born_at: UnixSeconds,
    /// Whether its time was set back, which revokes all profile keys.
    pub(crate) is_set_back: bool,
    /// Whether users sign in, so that new bindings wait until the loss is acknowledged.
    pub(crate) holds_bindings: bool,
    pub(crate) takeover: Takeover,
    pub(crate) audit: AuditReplay,
    /// The keys in `keys.trusted` that the ledger has not revoked.
    pub(crate) trusted_keys: Vec<(KeyId, KeyPurpose)>,
    /// Why the source could not be read as a whole.
    pub(crate) damage: Option<OpenError>,
    /// The new name of the directory that was replaced.
    pub(crate) kept: Option<PathBuf>,
}

impl Restored {
    /// Returns the results that most restores do not have, and that need the administrator's attention.
    pub(crate) fn exceptions(&self) -> RunPlan {
        let mut plan = RunPlan::default();
        for error in self.audit.errors.iter().chain(&self.takeover.errors) {
            plan.add_problem(Problem::warning(one_line(error)));
        }
        for (machine, credential) in self.copy.state().credentials() {
            plan.add_problem(restored_credential(machine.as_str(), credential.added_at));
        }
        plan.extend(
            self.audit.summary().map(|text| PlanStep::new(NoteKind::RepeatedChanges, text)),
        );
        if let Some(kept) = &self.kept {
            let text = format!("The old directory is now {}.", kept.display());
            plan.add(PlanStep::new(NoteKind::FormerLedger, text));
        }
        if !self.copy.others().is_empty() {
            let text =
                "This is now a single node. The other nodes must join again with new directories.";
            plan.add(PlanStep::new(TaskKind::RejoinOtherNodes, text).due(Due::Later));
        }
        if self.is_set_back {
            let text = "All profile keys are revoked, because they may have signed links with dates in \
                        the future. Run `jeton key new` before you start the service.";
            plan.add(PlanStep::new(TaskKind::CreateProfileKey, text));
        }
        plan
    }
}

/// Returns the warning that the credential of `machine` works, although it may have been removed.
fn restored_credential(machine: &str, added_at: UnixSeconds) -> Problem {
    let cause = format!(
        "the copy brings back the credential of the machine {machine}, created at {added_at}"
    );
    let remedy = format!(
        "if you removed or replaced it later and the audit log does not show that, start the service \
         and run `jeton enforce remove {}`",
        shell::word(machine)
    );
    let problem = Problem::warning(cause).named(ProblemName::CredentialRestored);
    problem.about(Topic::Machine(machine.to_owned())).with_remedy(remedy)
}

/// Creates the ledger of `config` from the copy at `from`. The operator confirms that the nodes which
/// shared it are gone, and whether this machine's clock is right although the copy is ahead of it.
pub(crate) fn restore(
    config: &Config,
    from: &Path,
    others_are_gone: bool,
    trust_clock: bool,
) -> Result<Restored, Failure> {
    restore_at(config, from, others_are_gone, trust_clock, SystemClock.now())
}

/// Does what [`restore`] does on a machine whose `clock` shows this time.
pub(crate) fn restore_at(
    config: &Config,
    from: &Path,
    others_are_gone: bool,
    trust_clock: bool,
    clock: UnixSeconds,
) -> Result<Restored, Failure> {
    let dir = &config.ledger.dir;
    if dir.exists() {
        return Err(explain(&OpenError::Exists(dir.clone())));
    }
    let (copy, damage) =
        if from.is_dir() { read_directory(from, dir)? } else { (read_copy(from)?, None) };
    check_alone(copy.others(), others_are_gone)?;
    if let Some(damage) = &damage {
        check_no_member(config, damage, others_are_gone)?;
    }
    let restored = prepare(config, copy, trust_clock, clock)?;
    become_owner_above(dir)?;
    create_from(dir, restored.born_at, &restored.copy)?;
    Ok(Restored { damage, ..restored })
}

/// Replaces the damaged or missing ledger of `config` by the newest state that this machine has.
pub(crate) fn restore_in_place(
    config: &Config,
    others_are_gone: bool,
    trust_clock: bool,
) -> Result<Restored, Failure> {
    config.check_access()?;
    let dir = &config.ledger.dir;
    let Some(damage) = damaged_ledger::defect(dir)? else { return Err(still_works(dir)) };
    if !damaged_ledger::is_replaceable(&damage) {
        return Err(opening::explain_ledger(&damage));
    }
    check_no_member(config, &damage, others_are_gone)?;
    let copy = damaged_ledger::remains(dir)?.ok_or_else(|| {
        let hint = "nothing in it is readable, and there is no daily backup. Run `jeton restore \
                    FILE`, or move the directory away and run `jeton ledger restore COPY` or \
                    `jeton ledger new`";
        Failure::new(&damage, hint)
    })?;
    check_alone(copy.others(), others_are_gone)?;
    let restored = prepare(config, copy, trust_clock, SystemClock.now())?;
    let kept = damaged_ledger::replace(dir, restored.born_at, &restored.copy)?;
    Ok(Restored { damage: Some(damage), kept, ..restored })
}

/// Returns the refusal to replace the ledger that works or is being served in `dir`.
pub(crate) fn still_works(dir: &Path) -> Failure {
    if damaged_ledger::is_rolled_back(dir) {
        let what = format!("jeton is using {}, so nothing was changed", dir.display());
        return Failure::say(what, "stop jeton, and run this again");
    }
    Failure::say(
        format!("{} is a working ledger, so nothing was changed", dir.display()),
        "keep it, because a restore refuses all links minted so far. To replace it anyway, stop \
         jeton and move that directory away",
    )
}

/// Fails if this node may belong to a cluster. Other nodes may have joined after the `damage`, so
/// the readable part of the ledger cannot rule that out.
fn check_no_member(
    config: &Config,
    damage: &OpenError,
    others_are_gone: bool,
) -> Result<(), Failure> {
    if config.cluster.listener.is_none() || others_are_gone {
        return Ok(());
    }
    Err(Failure::new(damage, opening::member_repair_hint(config, damage)))
}

/// Reads the ledger in `from`. If it is damaged, also returns the damage, and uses the daily backups
/// of the ledger in `own`.
fn read_directory(from: &Path, own: &Path) -> Result<(LedgerCopy, Option<OpenError>), Failure> {
    let backups = DailyBackups::beside(own);
    let damage = match LedgerCopy::read_directory(from, &backups) {
        Ok(copy) => return Ok((copy, None)),
        Err(error) if error.is_damage() => error,
        Err(error) => return Err(unreadable(&error)),
    };
    let mut daily = as_controller_of(own, || DailyCopy::newest(&backups))?;
    let copy = salvage(from, &mut daily).map_err(|error| unreadable(&error))?;
    Ok((copy.ok_or_else(|| unreadable(&damage))?, Some(damage)))
}

/// Adds to `copy` the later revocations that this machine knows of. Changes no file.
pub(crate) fn prepare(
    config: &Config,
    mut copy: LedgerCopy,
    trust_clock: bool,
    clock: UnixSeconds,
) -> Result<Restored, Failure> {
    let is_set_back = trust_clock && is_ahead(&copy, clock);
    if is_set_back {
        let keys = Keyring::load(&config.keys.trusted)?;
        let keys = keys.iter().filter(|(_, key)| key.purpose == KeyPurpose::Profile);
        copy.set_time_back(clock, keys.map(|(_, trusted)| trusted.key.id()).collect());
    }
    if is_ahead(&copy, clock) {
        return Err(ahead(&copy, clock, trust_clock));
    }
    // `born_at` must be later than the log.
    let now = clock.max(copy.log_time());
    let born_at = now.plus(CLOCK_ALLOWANCE.into());
    // Only root may be able to read these files.
    let takeover = take_over(config, &mut copy, now);
    // The service reports keys that cannot be read.
    let keyring = config.keys.load_trusted().ok();
    let trusted = keyring.iter().flat_map(Keyring::iter);
    let mut trusted_keys: Vec<_> = trusted.map(|(_, one)| (one.key.id(), one.purpose)).collect();
    // A key that has signed links may be retired before their downloads are ended.
    let mut keys: BTreeSet<_> =
        copy.state().downloads().iter().map(|one| one.id.token.key_id).collect();
    let for_links = trusted_keys.iter().filter(|(_, purpose)| *purpose == KeyPurpose::Profile);
    keys.extend(for_links.map(|(id, _)| *id));
    copy.change_access((!keys.is_empty()).then(|| AccessChange::Keys(keys.into_iter().collect())));
    let audit = audit_replay::replay(config, &mut copy, now);
    trusted_keys.retain(|(id, _)| copy.state().revoked_keys().all(|revoked| revoked != *id));

    // `[sign_in]` may be put back only after the restore.
    let was_bound = |settings: &UserSettings| settings.account.is_some() || settings.was_unbound;
    let holds_bindings = config.sign_in.is_some()
        || copy.state().registry().users().any(|(_, settings)| was_bound(settings));
    if holds_bindings {
        copy.hold_bindings();
    }

    Ok(Restored {
        copy,
        born_at,
        is_set_back,
        holds_bindings,
        takeover,
        audit,
        trusted_keys,
        damage: None,
        kept: None,
    })
}

/// Reads the copy at `from`, or the backup on stdin if `from` is `-`.
fn read_copy(from: &Path) -> Result<LedgerCopy, Failure> {
    if from.as_os_str() != "-" {
        return LedgerCopy::read(from).map_err(|error| unreadable(&error));
    }
    let hint = "nothing was created. Pipe in a complete backup; `docker exec` and `kubectl exec` \
                need -i, and no -t";
    let (stdin, name) = (io::stdin(), Path::new("stdin"));
    let backup = if stdin.is_terminal() {
        Default::default()
    } else {
        input::stream(stdin, BACKUP_LEN_MAX).map_err(Failure::cannot("read", name, hint))?
    };
    if backup.is_empty() {
        return Err(Failure::say("there is no backup on stdin", hint));
    }
    LedgerCopy::from_backup(&backup, name).map_err(|error| Failure::new(&error, hint))
}

/// Fails if `others` may still serve the copy.
pub(crate) fn check_alone(others: &[String], are_gone: bool) -> Result<(), Failure> {
    if are_gone || others.is_empty() {
        return Ok(());
    }
    let others = others.join(", ");
    Err(Failure::say(
        format!("according to the copy, other nodes share this ledger: {others}"),
        "if they still run, let this machine join them again: `jeton cluster invite` there, `jeton \
         setup --join` here. If they are lost for good, use --others-are-gone; if they ran again, a \
         link would work both there and here",
    ))
}

/// Returns `true` if `copy` ends later than a correct `clock` allows.
pub(crate) fn is_ahead(copy: &LedgerCopy, clock: UnixSeconds) -> bool {
    clock.plus(CLOCK_OFFSET_MAX) < copy.log_time()
}

/// Returns the failure of a copy that is ahead of this machine's clock.
pub(crate) fn ahead(copy: &LedgerCopy, clock: UnixSeconds, is_trusted: bool) -> Failure {
    let hint = if is_trusted {
        "a clock was ahead for more than a day. Run `jeton key new` and `jeton ledger new`, and \
         remove the old profile keys from keys.trusted"
    } else {
        "set this machine's clock. If it is right, a clock was ahead when the copy was made: use \
         --trust-clock"
    };
    let end = copy.log_time();
    Failure::say(format!("the copy ends at {end}, but this machine's clock shows {clock}"), hint)
}

/// Adds a hint to the error of a copy that cannot be read.
fn unreadable(error: &OpenError) -> Failure {
    let hint = if error.is_locked() {
        "jeton is using this ledger: name a copy, or stop jeton and move the directory aside"
    } else if matches!(error, OpenError::Permissions(_)) {
        opening::CLOSE_TO_OTHERS
    } else {
        "nothing was created. Name the directory of a ledger that was copied as a whole while \
         jeton was stopped. Without one, use `jeton ledger new`, which has no revocations"
    };
    Failure::new(error, hint)
}
