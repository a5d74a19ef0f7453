//! Examines and replaces a ledger that does not open. All access to it is as the service's user.

use std::io;
use std::path::{Path, PathBuf};
use std::thread::sleep;
use std::time::Duration;

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_core::token::UnixSeconds;
use jeton_ledger::raft::{
    DailyBackups, DailyCopy, LedgerCopy, OpenError, RollbackGuard, check_ledger, salvage,
};
use jeton_service::node::config::Config;
use jeton_service::node::opening::{explain_ledger, explain_ledger_of};

use super::ledger::{create_from, give_to_owner_of};
use super::unprivileged::as_controller_of;

/// The files in a ledger's directory that a restored ledger keeps. Without them, links would fail
/// until the ACME server issues another certificate, which its rate limits may prevent, and a
/// verdict would overlook the devices that an earlier restore has lost.
pub(crate) const SURVIVING_FILES: [&str; 4] =
    ["acme/certificate.pem", "acme/state", "https/certificate.pem", "unknown-devices"];

/// The suffix of the old directory while its replacement is created.
const REPLACING: &str = ".replacing";

/// systemd keeps restarting a failed service, and each attempt holds the ledger's lock for a moment.
const LOCK_ATTEMPTS: u32 = 20;
const LOCK_PAUSE: Duration = Duration::from_millis(100);

fn when_unlocked<T>(mut read: impl FnMut() -> Result<T, OpenError>) -> Result<T, OpenError> {
    for _ in 1..LOCK_ATTEMPTS {
        match read() {
            Err(error) if error.is_locked() => sleep(LOCK_PAUSE),
            result => return result,
        }
    }
    read()
}

/// Returns `true` if the service has found that the ledger in `dir` was rolled back.
pub(crate) fn is_rolled_back(dir: &Path) -> bool {
    as_controller_of(dir, || RollbackGuard::stored_finding(dir)).is_ok_and(|time| time.is_some())
}

/// Returns why the ledger in `dir` cannot serve links, or `None` if it can or is being served.
pub(crate) fn defect(dir: &Path) -> Result<Option<OpenError>, Failure> {
    let checked = as_controller_of(dir, || when_unlocked(|| check_ledger(dir)))?;
    Ok(checked.err().filter(|error| !error.is_locked()))
}

/// Returns `true` if a restore may replace a ledger with this defect.
pub(crate) fn is_replaceable(defect: &OpenError) -> bool {
    defect.is_damage()
        || defect.is_incomplete()
        || matches!(defect, OpenError::Copied(_) | OpenError::RolledBack(_))
}

/// Returns the error and its remedy if the ledger is the reason why the service does not run.
pub(crate) fn diagnose(config: &Config) -> Option<Failure> {
    let dir = &config.ledger.dir;
    // A machine that only mints has never had a ledger.
    if !dir.exists() && !DailyBackups::beside(dir).dir().exists() {
        return None;
    }
    let defect = defect(dir).ok()?.filter(is_replaceable)?;
    // The service does start on such a ledger.
    if matches!(defect, OpenError::RolledBack(_)) {
        return None;
    }
    Some(explain_ledger_of(config, &defect))
}

/// Returns the newest state in what is left of the ledger in `dir` and in its daily backups.
pub(crate) fn remains(dir: &Path) -> Result<Option<LedgerCopy>, Failure> {
    as_controller_of(dir, || {
        let mut daily = DailyCopy::newest(&DailyBackups::beside(dir));
        let source = if dir.exists() { dir.to_owned() } else { sibling(dir, REPLACING) };
        let copy = when_unlocked(|| salvage(&source, &mut daily))
            .map_err(|error| explain_ledger(&error))?;
        // The last of two equal times wins.
        Ok(daily.map(DailyCopy::into_copy).into_iter().chain(copy).max_by_key(LedgerCopy::log_time))
    })?
}

/// Creates the ledger in `dir` from `copy`. Returns the new name of the directory that was there.
/// After an interruption, [`remains`] still finds that directory, and this can be repeated.
pub(crate) fn replace(
    dir: &Path,
    born_at: UnixSeconds,
    copy: &LedgerCopy,
) -> Result<Option<PathBuf>, Failure> {
    let stamp = time_in_name(born_at);
    let (old, kept) = (sibling(dir, REPLACING), sibling(dir, &format!(".damaged-{stamp}")));
    as_controller_of(durable::parent(dir), || {
        rename_if_there(&sibling(dir, ".new"), &sibling(dir, &format!(".unfinished-{stamp}")))?;
        if dir.exists() {
            rename_if_there(&old, &sibling(dir, &format!(".older-{stamp}")))?;
            rename_if_there(dir, &old)?;
        }
        create_from(dir, born_at, copy)?;
        if !old.exists() {
            return Ok(None);
        }
        give_to_owner_of(&old, dir)?;
        for name in SURVIVING_FILES {
            // The service starts without these files, and most ledgers do not have them all.
            let _ = as_controller_of(&old, || copy_private(&old.join(name), &dir.join(name)));
        }
        rename_if_there(&old, &kept).map(|()| Some(kept))
    })?
}

/// Formats a time for a file name. `scp` and `tar` would take a colon for the end of a host name.
pub(crate) fn time_in_name(time: UnixSeconds) -> String {
    time.to_string().replace(':', "")
}

fn sibling(dir: &Path, suffix: &str) -> PathBuf {
    durable::with_suffix(dir.components().as_path(), suffix)
}

fn rename_if_there(from: &Path, to: &Path) -> Result<(), Failure> {
    if !from.exists() {
        return Ok(());
    }
    let hint = "move it away yourself, and name it in `jeton ledger restore COPY`";
    durable::rename(from, to).map_err(Failure::cannot("rename", from, hint))
}

fn copy_private(from: &Path, to: &Path) -> io::Result<()> {
    let bytes = input::regular(from, input::KEY_MAX)?;
    durable::create_dirs(durable::parent(to), 0o700)?;
    durable::replace(to, 0o600, &bytes)
}
