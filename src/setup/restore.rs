//! Creates a ledger from an older copy.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal as _};
use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::keyring::Keyring;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::input;
use jeton_core::token::{CLOCK_ALLOWANCE, KeyPurpose, UnixSeconds};
use jeton_ledger::log::LogError;
use jeton_ledger::raft::{LedgerCopy, OpenError};
use jeton_ledger::{AccessChange, CLOCK_OFFSET_MAX, UserSettings};
use jeton_service::node::config::Config;
use jeton_service::node::opening;

use crate::setup::ledger::{become_owner_above, create_from, explain};
use crate::setup::takeover::{Takeover, take_over};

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
pub(super) fn restore_at(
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
    let mut copy = read_copy(from)?;
    check_alone(copy.others(), others_are_gone)?;
    let is_ahead = |copy: &LedgerCopy| clock.plus(CLOCK_OFFSET_MAX) < copy.log_time();
    let is_set_back = trust_clock && is_ahead(&copy);
    if is_set_back {
        let keys = Keyring::load(&config.keys.trusted)?;
        let keys = keys.iter().filter(|(_, key)| key.purpose == KeyPurpose::Profile);
        copy.set_time_back(clock, keys.map(|(_, trusted)| trusted.key.id()).collect());
    }
    if is_ahead(&copy) {
        return Err(ahead(&copy, clock, trust_clock));
    }
    // `born_at` must be later than the log.
    let now = clock.max(copy.log_time());
    let born_at = now.plus(CLOCK_ALLOWANCE.into());
    // Only root may be able to read these files.
    let takeover = take_over(config, &mut copy, now);
    // A key that has signed links may be retired before their downloads are ended.
    let keys: BTreeSet<_> =
        copy.state().downloads().iter().map(|one| one.id.token.key_id).collect();
    copy.change_access((!keys.is_empty()).then(|| AccessChange::Keys(keys.into_iter().collect())));

    // `[sign_in]` may be put back only after the restore.
    let was_bound = |settings: &UserSettings| settings.account.is_some() || settings.was_unbound;
    let holds_bindings = config.sign_in.is_some()
        || copy.state().registry().users().any(|(_, settings)| was_bound(settings));
    if holds_bindings {
        copy.hold_bindings();
    }

    become_owner_above(dir)?;
    create_from(dir, born_at, &copy)?;
    Ok(Restored { copy, born_at, is_set_back, holds_bindings, takeover })
}

/// Reads the copy at `from`, or the backup on stdin if `from` is `-`.
fn read_copy(from: &Path) -> Result<LedgerCopy, Failure> {
    if from.as_os_str() == "-" {
        let hint = "nothing was created. Pipe in a complete backup; `docker exec` and `kubectl \
                    exec` need -i, and no -t";
        let (stdin, name) = (io::stdin(), Path::new("stdin"));
        if !stdin.is_terminal() {
            let backup = input::stream(stdin, BACKUP_LEN_MAX)
                .map_err(Failure::cannot("read", name, hint))?;
            if !backup.is_empty() {
                return LedgerCopy::from_backup(&backup, name)
                    .map_err(|error| Failure::new(&error, hint));
            }
        }
        // Until 0.5.0, `ledger backup -` wrote a file with this name.
        if !from.exists() {
            return Err(Failure::say("there is no backup on stdin", hint));
        }
    }
    LedgerCopy::read(from).map_err(|error| unreadable(&error))
}

/// Fails if `others` may still serve the copy.
pub(super) fn check_alone(others: &[String], are_gone: bool) -> Result<(), Failure> {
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

/// Returns the failure of a copy that is ahead of this machine's clock.
fn ahead(copy: &LedgerCopy, clock: UnixSeconds, is_trusted: bool) -> Failure {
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
    let hint = if matches!(error, OpenError::Log { source: LogError::Locked, .. }) {
        "jeton is using this ledger: name a copy, or stop jeton and move the directory aside"
    } else if matches!(error, OpenError::Permissions(_)) {
        opening::CLOSE_TO_OTHERS
    } else {
        "nothing was created. Name the directory of a ledger that was copied as a whole while \
         jeton was stopped. Without one, use `jeton ledger new`, which has no revocations"
    };
    Failure::new(error, hint)
}
