//! Notices a user who has no access to the files of the service, as after a forgotten `sudo`.

use std::fs;
use std::io::ErrorKind::PermissionDenied;

use jeton_core::failure::{Failure, SUDO};

use super::Config;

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
