//! The gate, which OpenVPN asks whether the key of a client is that of an ended download.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use crate::failure::Failure;
use crate::ledger::DownloadRules;
use crate::os::clock::{Clock as _, SystemClock};
use crate::os::input;
use crate::profile::KeyMetadata;

/// How the gate decides.
pub(crate) struct Gate<'a> {
    /// The file that says which downloads are ended.
    pub(crate) rules: &'a Path,
    /// The age at which that file is out of date, in seconds.
    pub(crate) max_age: u64,
    /// Whether to refuse clients while the file is missing, damaged or out of date.
    pub(crate) fails_closed: bool,
    /// Whether to refuse keys that name no download.
    pub(crate) named_only: bool,
}

impl Gate<'_> {
    /// Decides about a client whose key names `download`. Returns a warning if it may connect only
    /// because nothing is known.
    pub(crate) fn decide(&self, download: Option<&KeyMetadata>) -> Result<Option<String>, Failure> {
        let Some(download) = download else {
            return if self.named_only {
                let hint = "give its user a new link, or leave out --named-only";
                Err(Failure::say("the key of the client names no download", hint))
            } else {
                Ok(None)
            };
        };
        let (rules, fault) = match read(self.rules, self.max_age) {
            Ok(read) => read,
            Err(fault) => (DownloadRules::default(), Some(fault)),
        };
        let KeyMetadata { token, number, user, made_at, .. } = download;
        if rules.cover(*token, *number, user, *made_at) {
            let what = format!("the download {}/{number} of {user} is ended", token.nonce);
            return Err(Failure::say(what, "if the user may connect, mint a new link"));
        }
        match (fault, self.fails_closed) {
            (Some(fault), true) => {
                let hint = "check that the node or `jeton enforce` runs, and its log";
                Err(Failure::say(fault, hint))
            }
            (fault, _) => Ok(fault),
        }
    }
}

/// Returns the rules, and what is wrong if they are out of date.
fn read(path: &Path, max_age: u64) -> Result<(DownloadRules, Option<String>), String> {
    let fault = |error: &dyn std::fmt::Display| format!("{}: {error}", path.display());
    let text = input::text(path, input::LIST_MAX).map_err(|error| fault(&error))?;
    let rules = text.parse().map_err(|error| fault(&error))?;
    let written_at = fs::metadata(path).map_err(|error| fault(&error))?.mtime();
    // A file from the future says nothing about its age.
    let age = SystemClock.now().get().cast_signed().abs_diff(written_at);
    let old = (age > max_age).then(|| fault(&format!("it was written {age} s ago")));
    Ok((rules, old))
}
