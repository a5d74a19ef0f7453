//! Finds the owner of the service's files, and notices a user who has no access to them, as after a
//! forgotten `sudo`.

use std::io::ErrorKind::{NotFound, PermissionDenied};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::{fs, io};

use jeton_core::failure::{Failure, SUDO};
use jeton_core::os::durable;

use super::Config;

/// Returns the owner of the ledger in `dir`. If `dir` is missing, as on a wiped node that is about to
/// join again, returns the owner of the directory above it.
pub(crate) fn ledger_owner(dir: &Path) -> io::Result<u32> {
    let is_missing = dir.symlink_metadata().is_err_and(|error| error.kind() == NotFound);
    Ok(fs::metadata(if is_missing { durable::parent(dir) } else { dir })?.uid())
}

impl Config {
    /// Fails if this user cannot get to the ledger. Such a user cannot tell who runs the service
    /// either, and would take each of the service's files for a fault or for that of an intruder.
    pub fn check_access(&self) -> Result<(), Failure> {
        let dir = &self.ledger.dir;
        if fs::metadata(dir).is_err_and(|error| error.kind() == PermissionDenied) {
            let what =
                format!("this user has no access to jeton's files, such as {}", dir.display());
            return Err(Failure::say(what, SUDO));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::Environment;
    use super::*;

    #[test]
    fn a_missing_ledger_has_the_user_of_its_directory_but_a_dangling_link_has_none() {
        let state = tempfile::tempdir().unwrap();
        let owner = state.path().metadata().unwrap().uid();
        std::os::unix::fs::symlink("unmounted", state.path().join("link")).unwrap();
        for (dir, expected) in [("ledger", Some(owner)), ("link", None), ("gone/ledger", None)] {
            let (text, file) =
                (format!("[ledger]\ndir = '{dir}'"), state.path().join("jeton.toml"));
            let (config, _) = Config::parse(&text, &Environment::default(), &file);
            assert_eq!(config.service_user().ok(), expected, "{dir}");
        }
    }
}
