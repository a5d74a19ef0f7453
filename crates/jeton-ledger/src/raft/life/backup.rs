//! A backup of a ledger in one file, made while its node runs.
//!
//! ```text
//! backup = "jeton ledger backup 1\n" | member* | snapshot        see `snapshot.rs`
//! member = "member " | the address of another node | "\n"
//! ```
//!
//! A ledger that begins from it needs the members only to ask whether they are gone.

use std::fs;
use std::path::Path;

use jeton_core::text::format_version::NewerFormat;

use crate::raft::store::OpenError;
use crate::snapshot::{self, SnapshotError};
use crate::{State, StateVersion};

const FIRST_LINE: &str = "jeton ledger backup 1\n";
const MEMBER: &str = "member ";

/// Returns the backup of a state that the nodes at these addresses share.
#[must_use]
pub fn encode_backup(state: &State, others: &[String]) -> Vec<u8> {
    let mut bytes = Vec::new();
    write_backup(state.clone(), others, |part| bytes.extend_from_slice(part));
    bytes
}

/// Passes the bytes of [`encode_backup`] to `sink`, part by part.
pub(super) fn write_backup(state: State, others: &[String], mut sink: impl FnMut(&[u8])) {
    sink(FIRST_LINE.as_bytes());
    for address in others.iter().filter(|address| !address.contains('\n')) {
        sink([MEMBER, address, "\n"].concat().as_bytes());
    }
    snapshot::write(state, sink);
}

/// Reads the backup at `path`, and returns its state and the addresses of the other nodes.
#[expect(clippy::disallowed_methods, reason = "jeton's own format")]
pub(super) fn read_backup(path: &Path) -> Result<(State, Vec<String>), OpenError> {
    decode_backup(&fs::read(path).map_err(OpenError::io("read", path))?, path)
}

/// Decodes the `bytes` of [`encode_backup`], unless a newer release wrote them. Errors call them
/// `path`.
pub(super) fn decode_backup(bytes: &[u8], path: &Path) -> Result<(State, Vec<String>), OpenError> {
    let (state, others) =
        parse(bytes).map_err(|source| OpenError::Backup { path: path.to_owned(), source })?;
    state.version().check(StateVersion::NEWEST)?;
    Ok((state, others))
}

fn parse(bytes: &[u8]) -> Result<(State, Vec<String>), SnapshotError> {
    NewerFormat::check(FIRST_LINE, bytes)?;
    let mut rest = bytes.strip_prefix(FIRST_LINE.as_bytes()).ok_or(SnapshotError::Magic)?;
    let mut others = Vec::new();
    while let Some(line) = rest.strip_prefix(MEMBER.as_bytes()) {
        let end = line.iter().position(|byte| *byte == b'\n').ok_or(SnapshotError::Magic)?;
        let (address, after) = line.split_at(end);
        others.push(String::from_utf8_lossy(address).into_owned());
        rest = after.get(1..).unwrap_or_default();
    }
    Ok((snapshot::decode(rest)?, others))
}
