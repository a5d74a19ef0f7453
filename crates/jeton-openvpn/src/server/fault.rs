//! Why a server may not refuse revoked devices, in the form in which root reports it.

use jeton_core::failure::Failure;
use jeton_core::text::plain_fields::plain;
use serde::{Deserialize, Serialize};

/// Why a server may not refuse revoked devices.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct ServerFault {
    pub kind: ServerFaultKind,
    #[serde(deserialize_with = "plain")]
    pub cause: String,
    #[serde(deserialize_with = "plain")]
    pub remedy: String,
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ServerFaultKind {
    /// A finding about its configuration, which a node beside it reports, too.
    Finding,
    /// The server seems to need a restart.
    Restart,
    /// The fault may pass by itself, so it is worth waiting.
    Passing,
}

impl ServerFault {
    /// The most bytes of a cause or a remedy. A whole report must fit into an entry of the ledger.
    const TEXT_LEN_MAX: usize = 500;

    pub fn new(kind: ServerFaultKind, cause: &str, remedy: &str) -> Self {
        Self { kind, cause: Self::shortened(cause), remedy: Self::shortened(remedy) }
    }

    /// Returns as much of `text` as a report has room for.
    pub fn shortened(text: &str) -> String {
        let longest = (0..=Self::TEXT_LEN_MAX).rev().find_map(|len| text.get(..len));
        longest.unwrap_or_default().to_owned()
    }
}

impl From<Failure> for ServerFault {
    fn from(failure: Failure) -> Self {
        Self::new(ServerFaultKind::Passing, failure.reason(), failure.hint())
    }
}
