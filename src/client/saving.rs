//! Downloads a profile from the service on this machine into a new file.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_core::token::Token;
use jeton_service::node::config::Config;

use super::link_client::LinkClient;

/// The bytes that are written in advance, so that a full disk fails before a use is spent. A profile
/// usually has less than a tenth of that.
const RESERVED_LEN: usize = 128 << 10;

/// A new file with mode 600, which is removed again unless it receives a profile.
pub(crate) struct ProfileFile<'a> {
    path: &'a Path,
    file: File,
    is_complete: bool,
}

impl<'a> ProfileFile<'a> {
    /// Creates the file. Fails if anything exists at `path`, even a dangling symbolic link.
    pub(crate) fn reserve(path: &'a Path) -> Result<Self, Failure> {
        let unwritable = Failure::cannot("create", path, "nothing was used up; name another file");
        let file = File::options().write(true).create_new(true).mode(0o600).open(path);
        let mut reserved = Self { path, file: file.map_err(&unwritable)?, is_complete: false };
        reserved.file.write_all(&vec![b'\n'; RESERVED_LEN]).map_err(unwritable)?;
        Ok(reserved)
    }

    /// Spends a use of `token` at the public listener of `config`, and writes the profile.
    pub(crate) fn download(mut self, token: &Token, config: &Config) -> Result<(), Failure> {
        let client = LinkClient::local(config);
        let answer = client.fetch(token.as_str()).and_then(|(status, body)| {
            let is_profile = status == 200 && LinkClient::is_first_download(&body, token);
            is_profile.then_some(body).ok_or_else(|| format!("its status is {status}"))
        });
        let profile = answer.map_err(|why| {
            Failure::say(
                format!("{} has sent no profile: {why}", client.origin),
                "see `jeton status`, and restart jeton if you have changed [public]",
            )
        })?;

        let hint = "try again, and revoke the unused device that `jeton device list` shows";
        self.fill(&profile).map_err(Failure::cannot("write", self.path, hint))?;
        self.is_complete = true;
        Ok(())
    }

    fn fill(&self, profile: &[u8]) -> io::Result<()> {
        self.file.write_all_at(profile, 0)?;
        self.file.set_len(profile.len() as u64)?;
        self.file.sync_all()?;
        durable::sync_name(self.path)
    }
}

impl Drop for ProfileFile<'_> {
    fn drop(&mut self) {
        if !self.is_complete {
            // The earlier failure is the one to report.
            let _ = fs::remove_file(self.path);
        }
    }
}
