//! The gate, which OpenVPN asks whether the TLS key of a client belongs to a revoked device.
//!
//! OpenVPN serves no client while the gate runs, so nothing here may wait.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::input;
use jeton_core::profile::KeyMetadata;
use jeton_core::text::encoding;
use jeton_ledger::DownloadRules;
use jeton_openvpn::findings::GATE_RULES;

use crate::enforce::open_untrusted;
pub use jeton_openvpn::findings::ROOT_RULES;

/// How the gate decides.
pub struct Gate<'a> {
    /// The file that says which devices are revoked.
    pub rules: &'a Path,
    /// The age at which a file of rules is out of date, in seconds.
    pub max_age: u64,
    /// Whether to refuse clients while the rules are missing, damaged or out of date.
    pub fails_closed: bool,
    /// Whether to refuse keys that name no device.
    pub named_only: bool,
}

impl Gate<'_> {
    /// Decides about a client whose key names `device`. Returns a warning if the client may connect
    /// although no file has current rules.
    pub fn decide(&self, device: Option<&KeyMetadata>) -> Result<Option<String>, Failure> {
        let Some(KeyMetadata { token, number, user, made_at, .. }) = device else {
            if self.named_only {
                let hint = "run `jeton device renew --all --user NAME`, or leave out --named-only";
                return Err(Failure::say("the key of the client names no device", hint));
            }
            return Ok(None);
        };

        let files = self.files();
        let mut faults = Vec::new();
        for path in &files {
            match read_with_age(path) {
                Ok((rules, _)) if rules.cover(*token, *number, user, *made_at) => {
                    let cause = format!("the device {}/{number} of {user} is revoked", token.nonce);
                    return Err(Failure::say(cause, "if the user may connect, mint a new link"));
                }
                Ok((_, age)) if age <= self.max_age => {}
                Ok((_, age)) => faults.push(format!("{} was written {age} s ago", path.display())),
                Err(error) => faults.push(format!("{}: {error}", path.display())),
            }
        }

        // One current file is enough.
        if faults.len() < files.len() {
            return Ok(None);
        }
        let faults = faults.join("; ");
        if self.fails_closed {
            return Err(Failure::say(
                faults,
                "check that jeton or `jeton enforce` runs, and its log",
            ));
        }
        Ok(Some(faults))
    }

    /// Returns the files to read. The default file belongs to the service, so root's copy in the
    /// working directory is read first. The service can add a refusal, but cannot take one back.
    fn files(&self) -> Vec<&Path> {
        let has_root_rules = fs::symlink_metadata(ROOT_RULES).is_ok_and(|file| file.uid() == 0);
        if has_root_rules && self.rules == Path::new(GATE_RULES) {
            return vec![Path::new(ROOT_RULES), self.rules];
        }
        vec![self.rules]
    }
}

/// Reads the rules in a file that the service may have replaced. Never waits.
pub fn read_rules(path: &Path) -> io::Result<DownloadRules> {
    parse(&open_untrusted(path)?)
}

/// Returns the rules in a file, and their age in seconds. A file from the future counts as old.
fn read_with_age(path: &Path) -> io::Result<(DownloadRules, u64)> {
    let file = open_untrusted(path)?;
    let age = SystemClock.now().get().cast_signed().abs_diff(file.metadata()?.mtime());
    Ok((parse(&file)?, age))
}

fn parse(file: &File) -> io::Result<DownloadRules> {
    let text = encoding::decode(&input::opened(file, input::LIST_MAX)?)?;
    text.parse().map_err(|error| io::Error::new(ErrorKind::InvalidData, error))
}
