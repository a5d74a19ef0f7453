//! A configuration file of the administrator's. Only jeton's lines in it are ever changed, an IP
//! address that the machine has lost, and the CAs of `jeton ca trust`.

use std::fs;
use std::path::{Path, PathBuf};

use jeton_access::enforce::OpenWriter;
use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};

use crate::host::config_block::{self, LinePosition, LineReplacement, OpenBlock, SecretText};
use crate::host::managed;

pub(crate) const WRITABLE: &str = "run this as root, and check that the disk is not full";

/// The file, as it was read or last written. It may have a key.
#[derive(Clone)]
pub(crate) struct ServerFile {
    /// The path after all symbolic links.
    path: PathBuf,
    text: SecretText,
}

impl ServerFile {
    pub(crate) fn read(file: &Path) -> Result<Self, Failure> {
        let unreadable = Failure::cannot("read", file, "run this as root");
        let path = fs::canonicalize(file).map_err(&unreadable)?;
        let text = input::bytes(&path, input::LIST_MAX).map_err(unreadable)?;
        Ok(Self { path, text })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) const fn text(&self) -> &SecretText {
        &self.text
    }

    /// Returns the lines that are valid UTF-8, without their line ends.
    pub(super) fn lines(&self) -> impl Iterator<Item = &str> {
        self.text.split(|byte| matches!(byte, b'\n' | b'\r')).flat_map(str::from_utf8)
    }

    /// Returns the lines of jeton's blocks; `None` if there is no block.
    pub(crate) fn block(&self) -> Result<Option<Vec<String>>, Failure> {
        config_block::lines(&self.text).map_err(|error| self.damaged(&error))
    }

    /// Returns the lines that jeton has written, in a block or not.
    pub(crate) fn own_lines(&self) -> Result<Vec<String>, Failure> {
        config_block::own_lines(&self.text).map_err(|error| self.damaged(&error))
    }

    /// Returns `true` if the file has a block, or a line that outlasts a block.
    pub(crate) fn has_lines_of_jeton(&self) -> bool {
        let has = |marker: &&str| memchr::memmem::find(&self.text, marker.as_bytes()).is_some();
        [config_block::BEGIN, config_block::KEPT, config_block::KEPT_POOL].iter().any(has)
    }

    /// Returns jeton's lines that have to give way to lines of the administrator.
    pub(crate) fn superseded_lines(&self) -> Result<Vec<String>, Failure> {
        config_block::superseded(&self.text).map_err(|error| self.damaged(&error))
    }

    /// Returns the number of the line that says that a tool such as Ansible writes the file.
    pub(crate) fn managed_notice(&self) -> Option<usize> {
        managed::notice_in(&self.text)
    }

    /// Returns where [`Self::keep_copy`] puts the copy: the first name that has no other content.
    /// No unit of systemd takes these names for a configuration.
    pub(crate) fn copy_path(&self) -> PathBuf {
        let is_usable = |copy: &Path| {
            copy.symlink_metadata().is_err()
                || input::regular(copy, input::LIST_MAX).is_ok_and(|text| text == self.text)
        };

        let mut copy = durable::with_suffix(&self.path, ".before-jeton");
        let mut number = 1_u32;
        while !is_usable(&copy) {
            number += 1;
            copy = durable::with_suffix(&self.path, &format!(".before-jeton.{number}"));
        }
        copy
    }

    /// Writes a copy that only its owner can read.
    pub(crate) fn keep_copy(&self) -> Result<(), Failure> {
        let copy = self.copy_path();
        durable::update(&copy, 0o600, &self.text).map_err(Failure::cannot("write", &copy, WRITABLE))
    }

    /// Adds, removes and repairs lines of jeton's, and returns the file as it is then.
    pub(crate) fn edit(
        &self,
        added: &[(LinePosition, String)],
        removed: &[String],
        repairs: &[LineReplacement],
    ) -> Result<Self, Failure> {
        let mut text = self.text.clone();
        for LineReplacement { old, new } in repairs {
            text = config_block::with_line_replaced(&text, old, new);
        }
        let text = config_block::edited(&text, added, removed);
        self.replace(text.map_err(|error| self.damaged(&error))?)
    }

    /// Takes the blocks out, except for `crl-verify`, and returns the file as it is then.
    pub(crate) fn take_block_out(&self) -> Result<Self, Failure> {
        self.replace(config_block::without(&self.text).map_err(|error| self.damaged(&error))?)
    }

    /// Makes the file what it was `earlier`.
    pub(crate) fn put_back(&self, earlier: &Self) -> Result<(), Failure> {
        self.replace(earlier.text.clone()).map(drop)
    }

    /// Fails if another program has changed the file since it was read, or is still writing it.
    pub(crate) fn check_unchanged(&self) -> Result<(), Failure> {
        if let Ok(data) = self.path.metadata()
            && let Some(writer) = OpenWriter::find(&self.path, &data)
        {
            let what = format!("process {} is writing {}", writer.pid, self.path.display());
            return Err(Failure::say(what, "run this again when that process has closed the file"));
        }

        if Self::read(&self.path)?.text == self.text {
            return Ok(());
        }
        let what = format!("{} has changed meanwhile, so jeton left it alone", self.path.display());
        Err(Failure::say(what, "run this again"))
    }

    pub(super) fn replace(&self, text: SecretText) -> Result<Self, Failure> {
        let unwritable = Failure::cannot("write", &self.path, WRITABLE);
        let old = input::open_regular(&self.path).map_err(&unwritable)?;
        let staged = durable::write_beside_like(&self.path, &old, &text).map_err(&unwritable)?;

        // Syncing the new file can take seconds, so the comparison comes after that.
        self.check_unchanged()?;
        durable::rename(&staged, &self.path).map_err(&unwritable)?;
        Ok(Self { path: self.path.clone(), text })
    }

    fn damaged(&self, error: &OpenBlock) -> Failure {
        let what = format!("jeton's block in {} is damaged: {error}", self.path.display());
        Failure::say(what, "add that line below jeton's lines")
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
        let lines = [(LinePosition::Top, "script-security 2".to_owned())];
        let plain = ServerFile::read(&path).unwrap();
        let added = plain.edit(&lines, &[], &[]).unwrap();
        let edited = format!("verb 4\n{}", fs::read_to_string(&path).unwrap());
        fs::write(&path, &edited).unwrap();

        for failure in [
            added.edit(&lines, &[], &[]).err(),
            added.take_block_out().err(),
            added.put_back(&plain).err(),
        ] {
            assert!(failure.unwrap().reason().contains("has changed meanwhile"));
        }
        assert_eq!(fs::read_to_string(&path).unwrap(), edited);
        assert_eq!(fs::read_dir(temp.path()).unwrap().count(), 1);
    }

    #[test]
    fn overwrites_no_earlier_copy() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("server.conf");
        for text in ["first", "second", "second"] {
            fs::write(&path, text).unwrap();
            ServerFile::read(&path).unwrap().keep_copy().unwrap();
        }

        let read = |suffix| fs::read_to_string(format!("{}.{suffix}", path.display())).ok();
        let copies = ["before-jeton", "before-jeton.2", "before-jeton.3"].map(read);
        assert_eq!(copies, [Some("first".into()), Some("second".into()), None]);
    }
}
