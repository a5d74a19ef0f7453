//! The file that a VPN server is started with. Only jeton's block in it is ever changed.

use std::fs;
use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use super::block::{self, OpenBlock};
use crate::failure::Failure;
use crate::os::{durable, input};

pub(super) const WRITABLE: &str = "run this as root, and check that the disk is not full";

/// The file, as it was read or last written. It may have a key.
#[derive(Clone)]
pub(super) struct ServerFile {
    path: PathBuf,
    text: Zeroizing<Vec<u8>>,
}

impl ServerFile {
    pub(super) fn read(file: &Path) -> Result<Self, Failure> {
        let unreadable = Failure::cannot("read", file, "run this as root");
        let path = fs::canonicalize(file).map_err(&unreadable)?;
        Ok(Self { text: input::bytes(&path, input::LIST_MAX).map_err(unreadable)?, path })
    }

    /// Returns the lines of its block; `None` if it has none.
    pub(super) fn block(&self) -> Result<Option<Vec<String>>, Failure> {
        block::lines(&self.text).map_err(|error| self.damaged(&error))
    }

    /// Adds `lines` to the block, and returns the file as it is then. Keeps a copy if the block is
    /// new.
    pub(super) fn add(&self, lines: &[String]) -> Result<Self, Failure> {
        if self.block()?.is_none() {
            // No unit of systemd takes this name for a configuration. The node's user may be able
            // to enter the directory, and must not read a key in the copy.
            let copy = self.path.with_added_extension("before-jeton");
            let unwritable = Failure::cannot("write", &copy, WRITABLE);
            durable::replace(&copy, 0o600, &self.text).map_err(unwritable)?;
        }
        self.replace(block::with(&self.text, lines).map_err(|error| self.damaged(&error))?)
    }

    /// Takes the block out, but for `crl-verify`, and returns the file as it is then.
    pub(super) fn take_block_out(&self) -> Result<Self, Failure> {
        self.replace(block::without(&self.text).map_err(|error| self.damaged(&error))?)
    }

    /// Makes the file what it was `earlier`.
    pub(super) fn put_back(&self, earlier: &Self) -> Result<(), Failure> {
        self.replace(earlier.text.clone()).map(drop)
    }

    /// Writes `text`, unless someone has changed the file, such as while a question was open.
    fn replace(&self, text: Zeroizing<Vec<u8>>) -> Result<Self, Failure> {
        if Self::read(&self.path)?.text != self.text {
            let what = format!("{} has changed meanwhile, and is left alone", self.path.display());
            return Err(Failure::say(what, "run this again"));
        }
        durable::rewrite(&self.path, &text)
            .map_err(Failure::cannot("write", &self.path, WRITABLE))?;
        Ok(Self { path: self.path.clone(), text })
    }

    fn damaged(&self, error: &OpenBlock) -> Failure {
        let what = format!("the block of jeton in {} is damaged: {error}", self.path.display());
        Failure::say(what, "add that line after those of jeton")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overwrites_no_edit_that_was_made_after_it_has_read() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("server.conf");
        fs::write(&path, "port 1\n").unwrap();
        let lines = ["management a unix".to_owned()];
        let plain = ServerFile::read(&path).unwrap();
        let added = plain.add(&lines).unwrap();
        let edited = format!("verb 4\n{}", fs::read_to_string(&path).unwrap());
        fs::write(&path, &edited).unwrap();

        let attempts =
            [added.add(&lines).err(), added.take_block_out().err(), added.put_back(&plain).err()];
        for failure in attempts {
            assert!(failure.unwrap().reason().contains("has changed meanwhile"));
        }
        assert_eq!(fs::read_to_string(&path).unwrap(), edited);
    }
}
