//! The directory that contains jeton's copies of the exports.

use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::failure::{Failure, SUDO};
use jeton_core::os::durable;
use jeton_core::profile::{Directory, ExportedProfile, ProfileSource as _};
use jeton_core::text::shell;
use jeton_core::token::UserName;
use jeton_service::node::config::{Config, ProfilesConfig};

use super::matching::{StoredExports, UserExport};
use crate::host::layout::Layout;
use crate::setup::changes::{WRITE_HINT, real, write_keeping_old};

/// Returns the directory for the copies of `source`. Rejects an installation whose users would lose
/// their profiles, or whose devices jeton could no longer revoke.
pub(super) fn choose_root(
    source: &Path,
    layout: &Layout,
    config: Option<&Config>,
) -> Result<PathBuf, Failure> {
    // With `--dir`, the administrator may already have a directory called `profiles`.
    let name = if layout.path("profiles").exists() { "jeton-profiles" } else { "profiles" };
    let root = match config.and_then(|config| config.profiles.as_ref()) {
        None => layout.path(name),
        Some(ProfilesConfig::Issue { .. } | ProfilesConfig::EasyRsa { .. }) => {
            return Err(Failure::say(
                "this installation issues certificates or takes them from a PKI, so it cannot \
                 deliver exported profiles; nothing was changed",
                "leave out --profiles, or create a separate installation with --dir DIR",
            ));
        }
        Some(ProfilesConfig::Directory { root, .. }) => {
            if real(root).starts_with(real(&layout.dir)) {
                root.clone()
            } else if real(root) == real(source) || read(root)?.is_empty() {
                layout.path(name)
            } else {
                let root = shell::path(root);
                return Err(Failure::say(
                    format!(
                        "jeton delivers the profiles in {root}, which is not its own directory"
                    ),
                    format!("first let jeton copy those files, with --profiles {root}"),
                ));
            }
        }
    };
    if real(source).starts_with(real(&root)) {
        return Err(Failure::say(
            format!("jeton keeps its own copies in {}", root.display()),
            "move your exports to another directory, and name that one",
        ));
    }
    Ok(root)
}

pub(super) fn file(root: &Path, user: &UserName) -> PathBuf {
    root.join(format!("{}.ovpn", user.as_str()))
}

/// Returns where the copy `file` stays once it is replaced or withdrawn.
fn replaced(file: &Path) -> PathBuf {
    durable::with_suffix(file, ".old")
}

/// Writes the copy of `export`, and the record of the administrator's choice of its user.
pub(super) fn write(root: &Path, export: &UserExport) -> Result<(), Failure> {
    let path = file(root, &export.user);
    write_keeping_old(&path, export.file.text().as_bytes())?;
    // Until this is written too, downloads refuse the copy, and a repeated run finishes the job.
    if let Some(assignment) = export.file.assignment().filter(|_| export.file.is_assigned()) {
        let path = ExportedProfile::assignment_path(&path);
        durable::update(&path, 0o600, assignment.as_bytes())
            .map_err(Failure::cannot("write", &path, WRITE_HINT))?;
    }
    Ok(())
}

/// Takes the copy away from `user`. It stays as `USER.ovpn.old`, like a replaced copy.
pub(super) fn withdraw(root: &Path, user: &UserName) -> Result<(), Failure> {
    let path = file(root, user);
    let assignment = ExportedProfile::assignment_path(&path);
    if assignment.exists() {
        fs::remove_file(&assignment).map_err(Failure::cannot("remove", &assignment, WRITE_HINT))?;
    }
    durable::rename(&path, &replaced(&path)).map_err(Failure::cannot("rename", &path, WRITE_HINT))
}

/// Reads the copies in `root`, which need not exist. It includes those that have expired.
pub(super) fn read(root: &Path) -> Result<StoredExports, Failure> {
    if matches!(root.try_exists(), Ok(false)) {
        return Ok(StoredExports::new());
    }
    let users = Directory::open(root).and_then(|directory| directory.users());
    let mut stored = StoredExports::new();
    for user in users.map_err(|error| Failure::new(&error, SUDO))? {
        let copy = ExportedProfile::read(&file(root, &user)).ok();
        stored.insert(user, copy);
    }
    Ok(stored)
}
