//! `jeton mint --save`: redeems the link on this machine instead of showing it.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::token::NewUserName;
use jeton_tables::MintedParts;

use super::service::{MintService, ShownLinks};
use crate::cli::global::Global;
use crate::cli::terminal::output;
use crate::client::saving::ProfileFile;

/// Rejects a run that could not save its profile, before anything is minted or stored.
pub(super) fn check(path: &Path, users: &[NewUserName]) -> Result<(), Failure> {
    if users.len() != 1 {
        return Err(Failure::say("--save writes one profile", "run it once for each --user"));
    }
    if path == Path::new("-") {
        return Err(Failure::say("--save does not write to stdout", "name a file"));
    }
    ProfileFile::reserve(path).map(drop)
}

/// Records the link in `parts`, and downloads its profile to `path`.
pub(super) fn run(
    path: &Path,
    parts: MintedParts<'_>,
    service: &MintService,
    global: &Global,
) -> Result<(), Failure> {
    for part in parts {
        for link in part?.links {
            let file = ProfileFile::reserve(path)?;
            service.record(&ShownLinks { tokens: vec![link.token.clone()], notes: Vec::new() })?;
            file.download(&link.token, global.loaded()?)?;
            let (user, path) = (link.claims.user, path.display());
            output::show(&format!("Saved the profile for {user} as {path}. Keep it private.\n"))?;
        }
    }
    Ok(())
}
