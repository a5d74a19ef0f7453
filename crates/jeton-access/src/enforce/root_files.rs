//! Reads and locks files at a VPN server. Root does this in directories that another user may own,
//! so it follows no link of that user, and waits for no pipe.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf, absolute};
use std::thread;
use std::time::Duration;

use jeton_core::failure::Failure;
use jeton_core::os::file_access::{LINKS_MAX, check_writers};
use jeton_core::os::{durable, input};
use rustix::fs::{Mode, OFlags, fchmod, open, openat};
use rustix::process::geteuid;

pub(super) use crate::people::connections::AS_ROOT;

/// How often to try a lock, and how long to pause in between.
const LOCK_ATTEMPTS: usize = 50;
const LOCK_PAUSE: Duration = Duration::from_millis(20);

/// Returns `true` if only root and this user can put another file at `path`.
pub(super) fn is_in_trusted_directory(path: &Path) -> bool {
    check_writers(durable::parent(path), &[geteuid().as_raw()]).is_ok()
}

/// Returns the file that a symbolic link leads to, if only root and this user can change where it
/// leads. Returns any other path unchanged.
///
/// The file itself may be missing or belong to anyone: installers remove the CRL file, copy it, and
/// give it to the user `nobody`.
pub(super) fn resolved(path: &Path) -> PathBuf {
    if !path.is_symlink() {
        return path.to_owned();
    }
    follow_trusted_links(path).unwrap_or_else(|| path.to_owned())
}

fn follow_trusted_links(link: &Path) -> Option<PathBuf> {
    let mut path = link.to_owned();
    for _ in 0..LINKS_MAX {
        if !is_in_trusted_directory(&path) {
            return None;
        }
        let Ok(target) = fs::read_link(&path) else { return canonical_name(&path) };
        path = durable::parent(&path).join(target);
    }
    None
}

/// Returns `path` with its directory in canonical form. The file need not exist.
pub(super) fn canonical_name(path: &Path) -> Option<PathBuf> {
    Some(durable::parent(path).canonicalize().ok()?.join(path.file_name()?))
}

/// Opens a regular file that another user may have replaced. Never waits, and follows only links
/// that root or this user control.
pub fn open_untrusted(path: &Path) -> io::Result<File> {
    input::open_regular(&resolved(path))
}

/// Opens a regular file as [`open_untrusted`] does, and applies the same rule to the links among its
/// directories.
pub(super) fn open_without_foreign_links(path: &Path) -> io::Result<File> {
    let path = without_links(&absolute(path)?)?;
    // Each step refuses a link, in case another user has put one there since.
    let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let mut dir = open("/", flags, Mode::empty())?;
    for name in durable::parent(&path) {
        dir = openat(&dir, name, flags | OFlags::DIRECTORY, Mode::empty())?;
    }
    let name = path.file_name().ok_or(ErrorKind::IsADirectory)?;
    let file = File::from(openat(&dir, name, flags, Mode::empty())?);
    if !file.metadata()?.is_file() {
        return Err(io::Error::other("it is not a regular file"));
    }
    Ok(file)
}

/// Replaces each link in the absolute `path` by its target. Fails if another user can change one.
fn without_links(path: &Path) -> io::Result<PathBuf> {
    let mut path = path.to_owned();
    for _ in 0..LINKS_MAX {
        let Some(link) = path.ancestors().filter(|step| step.is_symlink()).last() else {
            return Ok(path);
        };
        if !is_in_trusted_directory(link) {
            let cause = format!("another user can change the symbolic link {}", link.display());
            return Err(io::Error::other(cause));
        }
        let mut target = durable::parent(link).join(fs::read_link(link)?);
        target.extend(path.components().skip(link.components().count()));
        path = target;
    }
    Err(rustix::io::Errno::LOOP.into())
}

/// Reads a regular file. A missing file counts as empty.
pub(super) fn read(path: &Path) -> Result<Vec<u8>, Failure> {
    match input::regular(path, input::LIST_MAX) {
        Ok(bytes) => Ok(bytes.to_vec()),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(failure("read", path, &error)),
    }
}

/// Returns the failure to read or write a file for the VPN server.
pub(super) fn failure(action: &str, path: &Path, error: &io::Error) -> Failure {
    let cause = format!("cannot {action} {} for the VPN server: {error}", path.display());
    Failure::say(cause, remedy(path, error, geteuid().is_root()))
}

fn remedy(path: &Path, error: &io::Error, is_root: bool) -> String {
    let is_read_only = error.kind() == ErrorKind::ReadOnlyFilesystem;
    let is_denied = error.kind() == ErrorKind::PermissionDenied;

    if !is_root && (is_read_only || is_denied) {
        AS_ROOT.to_owned()
    } else if is_read_only {
        let path = absolute(path).unwrap_or_else(|_| path.to_owned());
        format!(
            "if the service's sandbox is the cause, run `systemctl edit jeton-enforce`, \
             add `ReadWritePaths=\"{}\"` under `[Service]`, and restart that service; otherwise \
             mount the directory read-write",
            durable::parent(&path).display()
        )
    } else if is_denied {
        "check whether the file is immutable (`lsattr`), and whether SELinux or AppArmor denies \
         the access"
            .to_owned()
    } else {
        Failure::new(error, "check that this is the file that the server reads").hint().to_owned()
    }
}

/// Keeps other jeton processes out of the directory of `path` until the result is dropped. Any user
/// can hold this lock, so the function gives up after a second. The lock only spares writers a
/// second attempt: each has its own temporary file, and notices the changes of the others.
pub(super) fn lock(path: &Path) -> Option<File> {
    let flags = OFlags::DIRECTORY | OFlags::CLOEXEC;
    let dir = File::from(open(durable::parent(path), flags, Mode::empty()).ok()?);
    for _ in 0..LOCK_ATTEMPTS {
        if dir.try_lock().is_ok() {
            return Some(dir);
        }
        thread::sleep(LOCK_PAUSE);
    }
    None
}

/// Creates the missing directories above `path`, so that every user can enter them.
pub(super) fn create_directories(path: &Path) -> io::Result<()> {
    let is_missing = |dir: &&Path| !dir.as_os_str().is_empty() && !dir.exists();
    let missing: Vec<_> = path.ancestors().skip(1).take_while(is_missing).collect();
    for dir in missing.into_iter().rev() {
        durable::create_dirs(dir, 0o755)?;
        // The umask may have removed the access of other users.
        fchmod(open(dir, OFlags::DIRECTORY | OFlags::NOFOLLOW, Mode::empty())?, 0o755.into())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{PermissionsExt as _, symlink};

    use super::*;

    /// The unit's sandbox keeps even root from writing a CRL below `/usr`.
    #[test]
    fn root_is_not_told_to_become_root() {
        for (kind, is_root, expected) in [
            (ErrorKind::ReadOnlyFilesystem, true, "ReadWritePaths=\"/usr/share/pki\""),
            (ErrorKind::ReadOnlyFilesystem, false, AS_ROOT),
            (ErrorKind::PermissionDenied, true, "lsattr"),
            (ErrorKind::PermissionDenied, false, AS_ROOT),
        ] {
            let remedy = remedy(Path::new("/usr/share/pki/crl.pem"), &kind.into(), is_root);
            assert!(remedy.contains(expected), "{remedy}");
        }
    }

    #[test]
    fn follows_a_link_unless_others_can_change_it() {
        let dir = tempfile::tempdir().unwrap();
        let link = dir.path().join("link");
        symlink("missing", &link).unwrap();
        let target = dir.path().canonicalize().unwrap().join("missing");

        for (mode, expected) in [(0o755, &target), (0o777, &link)] {
            fs::set_permissions(&dir, fs::Permissions::from_mode(mode)).unwrap();
            assert_eq!(&resolved(&link), expected);
        }
    }
}
