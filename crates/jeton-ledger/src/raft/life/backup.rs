//! A backup of a ledger in one file, made while its node runs.
//!
//! ```text
//! backup = "jeton ledger backup 1\n" | member* | snapshot        see `snapshot.rs`
//! member = "member " | the address of another node | "\n"
//! ```
//!
//! A ledger that begins from it needs the members only to ask whether they are gone.

use std::io;
use std::path::Path;

use jeton_core::text::format_version::NewerFormat;

use super::restore::LedgerCopy;
use crate::raft::node::RaftLedger;
use crate::raft::types::SnapshotMeta;
use crate::snapshot::{self, SnapshotError};
use crate::{State, StateAt, Unavailable};

const FIRST_LINE: &str = "jeton ledger backup 1\n";
const MEMBER: &str = "member ";

impl RaftLedger {
    /// Applies the rest of the log to a copy of the state. The applied state alone may lack
    /// revocations, because a restarted node stays at its last snapshot until it hears from a majority.
    pub(crate) fn state_after_whole_log(&self) -> io::Result<State> {
        self.applied.read(|_state| ()).map_err(|_| io::Error::other(Unavailable::DamagedState))?;
        // Copy the log before the state, so that a compaction in between leaves no gap.
        let entries = self.writer.state().entries().clone();
        let StateAt { applied, state } = self.applied.copy();
        let own = Some(self.identity.node_id);
        let (mut copy, _) =
            LedgerCopy::from_snapshot(Path::new("log"), own, state, &SnapshotMeta::default());
        copy.apply_log(own, &entries, applied.saturating_add(1)).map_err(io::Error::other)?;
        Ok(copy.state().clone())
    }
}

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

/// Reads what [`encode_backup`] wrote.
pub(super) fn decode_backup(bytes: &[u8]) -> Result<(State, Vec<String>), SnapshotError> {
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
