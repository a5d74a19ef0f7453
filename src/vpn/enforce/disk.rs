//! Reads and replaces files at a VPN server. Root does this in directories that another user may own,
//! so no link is followed.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt as _, fchown};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use rustix::fs::{FlockOperation, Mode, OFlags, flock};
use rustix::process::geteuid;

use crate::failure::Failure;
use crate::os::file_access::check_writers;
use crate::os::{durable, input};

/// The remedy for a lack of rights.
pub(super) const AS_ROOT: &str =
    "run `jeton enforce` as root: systemctl enable --now jeton-enforce";

/// How long to wait before the same thing is sent to a node again.
pub(super) const RETRY_AFTER: Duration = Duration::from_secs(1);

/// How often, and after what pause, a lock is tried.
const LOCK_ATTEMPTS: (usize, Duration) = (50, Duration::from_millis(20));

/// Returns the path of the writer's own file `what` beside `path`.
pub(super) fn beside(path: &Path, what: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(format!(".jeton-{what}"));
    name.into()
}

/// Returns the path of the copy that is kept of what jeton has written to `path`.
pub(crate) fn kept_path(path: &Path) -> PathBuf {
    beside(path, "kept")
}

/// Returns the file that a link leads to, if only root and this user can change where it leads.
pub(super) fn resolved(path: &Path) -> PathBuf {
    let is_trusted = path.is_symlink() && check_writers(path, &[geteuid().as_raw()]).is_ok();
    is_trusted.then(|| fs::canonicalize(path).ok()).flatten().unwrap_or_else(|| path.to_owned())
}

pub(super) fn open(path: &Path) -> io::Result<File> {
    let flags = OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let file = File::from(rustix::fs::open(path, flags, Mode::empty())?);
    if file.metadata()?.is_file() { Ok(file) } else { Err(io::Error::other("it is not a file")) }
}

/// Reads a file. One that is missing is empty.
pub(super) fn read(path: &Path) -> Result<Vec<u8>, Failure> {
    match open(path).and_then(|file| input::opened(&file, input::LIST_MAX)) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        Ok(bytes) => Ok(bytes.to_vec()),
        Err(error) => Err(failure("read", path, &error)),
    }
}

/// Returns the failure to read or write a file for the VPN server.
pub(super) fn failure(action: &str, path: &Path, error: &io::Error) -> Failure {
    let what = format!("cannot {action} {} for the VPN server: {error}", path.display());
    if [ErrorKind::PermissionDenied, ErrorKind::ReadOnlyFilesystem].contains(&error.kind()) {
        return Failure::say(what, AS_ROOT);
    }
    Failure::say(
        what,
        Failure::new(error, "check that this is the file that the server reads").hint(),
    )
}

/// Keeps other writers of jeton out of the directory of `path` while the result lives. Any user can
/// hold that lock, so after a second it goes on without.
pub(super) fn lock(path: &Path) -> Option<File> {
    let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty());
    let dir = File::open(dir.unwrap_or_else(|| Path::new("."))).ok()?;
    let (attempts, pause) = LOCK_ATTEMPTS;
    for _ in 0..attempts {
        if flock(&dir, FlockOperation::NonBlockingLockExclusive).is_ok() {
            return Some(dir);
        }
        thread::sleep(pause);
    }
    None
}

/// Writes the file that is to replace the list at `path`, and returns its path.
pub(super) fn stage_list(path: &Path, content: &[u8]) -> io::Result<PathBuf> {
    let has = |word: &[u8]| memchr::memmem::find(content, word).is_some();
    let old = fs::symlink_metadata(path).ok();
    // The server reads the file after it has given up its privileges. But it may hold its key, too.
    let private = old.as_ref().filter(|_| has(b"PRIVATE KEY") || has(b"-----BEGIN OpenVPN"));
    let mode = private.map_or(0o644, |old| old.mode() & 0o777);
    let staged = durable::write_beside(path, mode, content)?;
    let file = open(&staged)?;
    if let Some(old) = private {
        fchown(&file, Some(old.uid()), Some(old.gid()))?;
    }
    // OpenVPN reads the file again only if its length or its second differs (`tls_ctx_reload_crl`).
    let new = file.metadata()?;
    if old.is_some_and(|old| (old.len(), old.mtime()) == (new.len(), new.mtime())) {
        file.set_modified(new.modified()? - Duration::from_secs(60))?;
    }
    Ok(staged)
}
