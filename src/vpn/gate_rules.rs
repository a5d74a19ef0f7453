//! The file that tells `jeton gate` which downloads are ended.
//!
//! It is written again and again: its age shows whether it is current.

use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::Duration;

use rustix::fs::{Mode, OFlags, Timespec, Timestamps, UTIME_NOW, fchmod, futimens, open};

use super::gate_faults::GateFaults;
use super::gate_file;
use crate::ledger::{DownloadRules, Ledger};
use crate::os::durable;

/// How often to look for new rules.
const CHECK: Duration = Duration::from_millis(250);

/// How often to write the same rules again.
pub(crate) const REFRESH: Duration = Duration::from_secs(5);

/// Keeps the file at `path` current while this node is. Never returns.
pub(crate) async fn keep(path: &Path, ledger: &dyn Ledger, faults: &GateFaults) {
    let write = async |rules: &DownloadRules| {
        let (path, text) = (path.to_owned(), rules.to_string());
        let writing = tokio::task::spawn_blocking(move || write(&path, &text));
        let written = writing.await.unwrap_or_else(|error| Err(io::Error::other(error)));
        written.map_err(|error| error.to_string())
    };
    gate_file::keep(path, ledger, faults, (CHECK, REFRESH), write).await;
}

/// Replaces the file at `path`. All users can read it, because OpenVPN runs the gate as a user of its
/// own.
pub(crate) fn write(path: &Path, rules: &str) -> io::Result<()> {
    if renew(path, rules).unwrap_or(false) {
        return Ok(());
    }
    let is_missing = |dir: &&Path| !dir.as_os_str().is_empty() && !dir.exists();
    let missing: Vec<_> = path.ancestors().skip(1).take_while(is_missing).collect();
    for dir in missing.into_iter().rev() {
        durable::create_dirs(dir, 0o755)?;
        // The umask may have removed the access of other users.
        fchmod(open(dir, OFlags::DIRECTORY | OFlags::NOFOLLOW, Mode::empty())?, 0o755.into())?;
    }
    // Without a sync, a power failure could leave an empty file, and ended downloads could connect.
    durable::replace(path, 0o644, rules.as_bytes())
}

/// Sets the time of the file to now, if it has these rules. That needs no sync. Returns `true` if it
/// did.
fn renew(path: &Path, rules: &str) -> io::Result<bool> {
    let file = File::from(open(path, OFlags::NOFOLLOW | OFlags::NONBLOCK, Mode::empty())?);
    if file.metadata()?.mode() & 0o777 != 0o644 || io::read_to_string(&file)? != rules {
        return Ok(false);
    }
    let now = Timespec { tv_sec: 0, tv_nsec: UTIME_NOW };
    futimens(&file, &Timestamps { last_access: now, last_modification: now })?;
    Ok(true)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn only_renews_the_time_of_a_file_that_has_the_rules() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("gate.rules");
        write(&path, "rules").unwrap();
        let first = File::open(&path).unwrap();
        first.set_modified(std::time::UNIX_EPOCH).unwrap();
        write(&path, "rules").unwrap();
        assert_ne!(first.metadata().unwrap().mtime(), 0);
        write(&path, "other").unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), "other");
    }

    #[test]
    fn follows_no_link_that_the_owner_of_the_directory_has_put_there() {
        let dir = tempfile::tempdir().unwrap();
        let path = |name| dir.path().join(name);
        fs::write(path("shadow"), "secret").unwrap();
        for name in ["gate.rules", "gate.rules.new", "gate.new"] {
            symlink(path("shadow"), path(name)).unwrap();
        }
        write(&path("gate.rules"), "rules").unwrap();
        let texts = ["shadow", "gate.rules"].map(|name| fs::read_to_string(path(name)).unwrap());
        assert_eq!(texts, ["secret", "rules"]);
    }
}
