//! How a server has failed the control of a probe: the valid test device.

use jeton_core::text::plain_fields::plain;
use jeton_core::token::UnixSeconds;
use serde::{Deserialize, Serialize};

/// A handshake of the valid test device that failed at a server for which the profiles are meant.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct ControlFailure {
    /// Such as `127.0.0.1 1194/udp`.
    #[serde(deserialize_with = "plain")]
    pub address: String,
    pub stage: FailureStage,
    /// Whether nothing came back, not even the error of a closed port.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_timed_out: bool,
    /// The server's `max-clients`, if it is set and known.
    pub max_clients: Option<u32>,
    /// Since when the server is as it is now, if that is known. A device that has connected since
    /// then shows that the server refuses only the test device.
    pub since: Option<UnixSeconds>,
}

impl ControlFailure {
    /// Returns `true` if the server certainly does not run. A timeout is no proof, because a server
    /// whose process is hidden may ignore only the test device.
    pub fn proves_absence(&self) -> bool {
        self.stage == FailureStage::Absent && !self.has_timed_out
    }
}

/// Where a handshake ended.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum FailureStage {
    /// The server has no process, and nothing answers.
    Absent,
    /// The server's process does not answer.
    Silent,
    /// The server stopped before it showed its certificate.
    Dropped,
    /// The client refused the server's certificate.
    Distrusted,
    /// The server refused the client's certificate.
    Refused,
    /// The same, but the server has a check of names, or its configuration is unknown.
    MaybeRefusedName,
}

impl FailureStage {
    /// Returns `true` if a restart or a stall of the server looks the same.
    pub const fn is_silence(self) -> bool {
        matches!(self, Self::Absent | Self::Silent)
    }
}
