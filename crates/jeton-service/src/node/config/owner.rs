//! Finds the owner of the service's files.

use std::io::ErrorKind::NotFound;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::{fs, io};

use jeton_core::os::durable;

/// Returns the owner of the ledger in `dir`. If `dir` is missing, as on a wiped node that is about to
/// join again, returns the owner of the directory above it.
pub(crate) fn ledger_owner(dir: &Path) -> io::Result<u32> {
    let is_missing = dir.symlink_metadata().is_err_and(|error| error.kind() == NotFound);
    Ok(fs::metadata(if is_missing { durable::parent(dir) } else { dir })?.uid())
}

#[cfg(test)]
mod tests {
    use super::super::{Config, Environment};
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
