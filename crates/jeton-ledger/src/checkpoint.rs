//! How far a node's ledger had got, in a form that is kept outside the ledger. Pure.

use std::fmt;
use std::str::FromStr;

use jeton_core::token::UnixSeconds;
use serde::{Deserialize, Serialize};
use thiserror::Error;

/// States that a node has applied an entry of its log. The audit log and the VPN servers keep
/// checkpoints, so that the node can notice if it later comes back without that entry.
///
/// Its text is the four fields in hexadecimal, with dashes between them.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(into = "String", try_from = "String")]
pub struct Checkpoint {
    /// The index of the entry.
    pub(crate) index: u64,
    /// The time of the log at that entry, or later.
    pub(crate) time: UnixSeconds,
    /// The start of the node in which the checkpoint was made.
    pub(crate) incarnation: u64,
    /// A hash of the other fields and of the IDs of the ledger and the node.
    pub(crate) seal: u64,
}

/// The error for text that is not a [`Checkpoint`].
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
#[error("not a checkpoint: expected four hexadecimal numbers with dashes between them")]
pub struct CheckpointError;

impl fmt::Display for Checkpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { index, time, incarnation, seal } = self;
        write!(f, "{index:x}-{:x}-{incarnation:x}-{seal:x}", time.get())
    }
}

impl FromStr for Checkpoint {
    type Err = CheckpointError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let numbers: Result<Vec<_>, _> =
            text.splitn(4, '-').map(|digits| u64::from_str_radix(digits, 16)).collect();
        let Ok(&[index, time, incarnation, seal]) = numbers.as_deref() else {
            return Err(CheckpointError);
        };
        Ok(Self { index, time: UnixSeconds::new(time), incarnation, seal })
    }
}

impl From<Checkpoint> for String {
    fn from(checkpoint: Checkpoint) -> Self {
        checkpoint.to_string()
    }
}

impl TryFrom<String> for Checkpoint {
    type Error = CheckpointError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_is_exactly_four_numbers() {
        let text = "2a-6b3c8f00-ffffffffffffffff-7";
        let checkpoint: Checkpoint = text.parse().unwrap();
        assert_eq!((checkpoint.index, checkpoint.to_string().as_str()), (42, text));
        for text in ["", "1-2-3", "1-2-3-", "1-2-3-4-5", "1-2-3-g", "1-2-3-10000000000000000"] {
            assert_eq!(text.parse::<Checkpoint>(), Err(CheckpointError), "{text}");
        }
    }
}
