//! Creates ledgers, for `init`, `ledger new`, `ledger restore` and `cluster join`.

use std::ffi::OsStr;
use std::fs::{self, File, Metadata};
use std::io;
use std::os::fd::{AsFd as _, BorrowedFd};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{MetadataExt as _, fchown};
use std::path::{Path, absolute};
use std::sync::Arc;

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::random;
use jeton_core::token::UnixSeconds;
use jeton_ledger::NodeId;
use jeton_ledger::raft::{self, Identity, LedgerCopy, OpenError};
use jeton_service::node::config::Config;
use jeton_service::node::startup::runtime;
use rustix::fs::{CWD, Dir, Mode, OFlags, openat};
use rustix::io::Errno;
use rustix::process::geteuid;

use super::audit_replay::{self, AuditReplay};
use super::takeover::with_lost_devices;
use super::unprivileged::switch_user;

/// Creates a ledger in the new directory `dir`, completely or not at all. The ledger refuses links
/// minted before `born_at`.
pub(crate) fn create(dir: &Path, born_at: UnixSeconds) -> Result<(), Failure> {
    let identity = draw_identity(born_at)?;
    let created = runtime()?.block_on(raft::create(dir, identity, Arc::new(SystemClock)));
    created.map_err(|error| explain(&error))
}

/// Creates a ledger as [`create`] does, which begins with what `copy` knows.
pub(crate) fn create_from(
    dir: &Path,
    born_at: UnixSeconds,
    copy: &LedgerCopy,
) -> Result<(), Failure> {
    let creation = raft::create_from(dir, draw_identity(born_at)?, Arc::new(SystemClock), copy);
    runtime()?.block_on(creation).map_err(|error| explain(&error))
}

/// Creates a ledger in place of the lost ledger of `config`. With `[sign_in]`, it holds new bindings.
/// Returns `true` if jeton's CA has not been replaced, so that unlisted devices may connect, and what
/// the ledger has taken from the audit log.
pub(crate) fn replace_lost(
    config: &Config,
    born_at: UnixSeconds,
) -> Result<(bool, AuditReplay), Failure> {
    let (dir, now) = (&config.ledger.dir, SystemClock.now());
    let copy = with_lost_devices(config, now);
    let has_lost_devices = copy.is_some();
    let mut copy = copy.unwrap_or_else(LedgerCopy::empty);
    let audit = audit_replay::replay(config, &mut copy, now);
    become_owner_above(dir)?;
    if config.sign_in.is_some() {
        copy.hold_bindings();
    }
    create_from(dir, born_at, &copy)?;
    Ok((has_lost_devices, audit))
}

/// Draws the ids of a new ledger and its first node.
pub(crate) fn draw_identity(born_at: UnixSeconds) -> Result<Identity, Failure> {
    Ok(Identity { ledger_id: random::bytes()?, node_id: draw_node_id()?, born_at })
}

pub(crate) fn draw_node_id() -> Result<NodeId, Failure> {
    // Zero is not a node id.
    Ok(NodeId(u64::from_be_bytes(random::bytes()?).max(1)))
}

/// Has root go on as the owner of the directory above `ledger`, the user of a service. Whoever has
/// broken into that service can put links there, which root must not follow. What root has copied to
/// `ledger` is given to that user first.
///
/// Call this before any thread is started.
pub(crate) fn become_owner_above(ledger: &Path) -> Result<(), Failure> {
    let ledger = absolute(ledger)
        .map_err(|error| Failure::new(&error, "name the directory with `ledger.dir`"))?;
    let above = ledger.parent().unwrap_or(&ledger);
    let owner = fs::metadata(above).ok().filter(|owner| geteuid().is_root() && owner.uid() != 0);
    let Some(owner) = owner else { return Ok(()) };
    give_to_owner_of(above, &ledger)?;
    switch_user(&owner).map_err(|error| {
        let what = format!("cannot become the owner of {}: {error}", above.display());
        Failure::say(what, "run this as the user that runs jeton")
    })
}

/// Gives what root has created in `ledger` to the owner of `dir`.
pub(crate) fn give_to_owner_of(dir: &Path, ledger: &Path) -> Result<(), Failure> {
    let give = || {
        let (owner, is_root) = (fs::metadata(dir)?, geteuid().is_root());
        if is_root && owner.uid() != 0 { give(CWD, ledger, &owner) } else { Ok(()) }
    };
    give().map_err(|error: io::Error| {
        let what =
            format!("cannot give {} to the owner of {}: {error}", ledger.display(), dir.display());
        Failure::say(what, "chown it to the user that runs jeton")
    })
}

/// Gives away `name` in `dir`, if it exists. Follows no link, even if one appears meanwhile.
fn give(dir: BorrowedFd<'_>, name: &Path, owner: &Metadata) -> io::Result<()> {
    let file = match openat(dir, name, OFlags::NOFOLLOW | OFlags::NONBLOCK, Mode::empty()) {
        // Nothing, a link, or a socket.
        Err(Errno::NOENT | Errno::LOOP | Errno::NXIO) => return Ok(()),
        opened => File::from(opened?),
    };
    let data = file.metadata()?;
    if data.is_dir() {
        for entry in Dir::read_from(&file)? {
            match entry?.file_name().to_bytes() {
                b"." | b".." => {}
                name => give(file.as_fd(), OsStr::from_bytes(name).as_ref(), owner)?,
            }
        }
    }
    // Another name of the file may be anywhere.
    let is_ours = data.uid() == 0 && (data.is_dir() || data.nlink() == 1);
    if is_ours { fchown(&file, Some(owner.uid()), Some(owner.gid())) } else { Ok(()) }
}

/// Adds a hint to the error of a ledger that could not be created.
pub(crate) fn explain(error: &OpenError) -> Failure {
    let hint = if matches!(error, OpenError::Exists(_)) {
        "keep it: a new ledger refuses all links minted so far. If it is damaged, move it away \
         first"
    } else if matches!(error, OpenError::Unfinished(_)) {
        "if so, delete it and try again. Never serve it: it may be missing revocations"
    } else {
        "nothing was created; check that the disk is not full and that you may write to the directory"
    };
    Failure::new(error, hint)
}
