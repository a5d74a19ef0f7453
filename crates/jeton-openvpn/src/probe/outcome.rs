//! What a probe is given, and what it shows. A node and its prober exchange these as JSON.

use std::fmt;
use std::net::IpAddr;

use jeton_core::text::plain_fields::plain;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::control_failure::ControlFailure;

/// Two profiles of the reserved name, which differ only in that one is revoked.
#[derive(Clone, Default, Deserialize, Serialize)]
pub struct ProbeProfiles {
    pub control: Zeroizing<String>,
    /// `None` if the only question is whether a server accepts the control.
    pub revoked: Option<Zeroizing<String>>,
    /// Whether the profiles have only a TLS key, and no certificate.
    pub is_for_gate: bool,
}

impl fmt::Debug for ProbeProfiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProbeProfiles").finish_non_exhaustive()
    }
}

/// What the node knows of where a server listens.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct ServerLocation {
    /// The name of the configuration file, if that is on the node's machine.
    pub file: Option<String>,
    /// Whether the server's process was found.
    pub is_running: bool,
    /// Whether jeton knows no other server.
    pub is_only_server: bool,
    /// The address from which another machine reports.
    pub address: Option<IpAddr>,
    /// The server's ports; empty if they are unknown.
    pub ports: Vec<u16>,
    /// The ports of all other servers; `None` if some are unknown.
    pub other_ports: Option<Vec<u16>>,
}

/// What a probe has shown.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ProbeOutcome {
    /// The server refused the revoked profile, and accepted the control.
    Refused,
    /// The server accepted the revoked profile at this address.
    Accepted(#[serde(deserialize_with = "plain")] String),
    /// The server accepted the control, and the job had no revoked profile.
    Reached,
    /// The probe showed nothing, for this reason.
    Inconclusive(#[serde(deserialize_with = "plain")] String),
    /// The server did not accept the control, for this reason. A node stores it as `Inconclusive`.
    ControlFailed(#[serde(deserialize_with = "plain")] String, ControlFailure),
    /// No probe was tried.
    Impossible(ProbeObstacle),
}

/// Why a machine probes no server.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ProbeObstacle {
    SwitchedOff,
    NoProgram,
    NoProber,
}

impl ProbeObstacle {
    pub const fn cause(self) -> &'static str {
        match self {
            Self::SwitchedOff => "`openvpn.probe` is false",
            Self::NoProgram => "the `openvpn` binary is not installed on jeton's machine",
            Self::NoProber => "`jeton enforce` does not run on jeton's machine",
        }
    }

    pub const fn remedy(self) -> Option<&'static str> {
        match self {
            Self::SwitchedOff => None,
            Self::NoProgram => Some("install OpenVPN, or set `probe = false` under [openvpn]"),
            Self::NoProber => Some("run `systemctl enable --now jeton-enforce` there"),
        }
    }
}
