//! What a node and the prober of its machine send each other. `docs/node-protocol.md` specifies it;
//! it is no part of the admin API.

use std::fmt;
use std::net::IpAddr;

use jeton_core::text::plain_fields::plain;
use jeton_ledger::{RevocationPosition, ServerName};
use jeton_openvpn::probe::ControlFailure;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

/// Tells one run of a VPN server from the next. A handshake holds only while this stays the same.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct ServerIdentity {
    /// A digest that identifies the server's process; `None` if no process was found.
    pub(crate) process: Option<String>,
    /// A digest of the versions of the configuration, the CA file and the scripts.
    pub(crate) files: String,
    /// How often jeton has restored the CRL file after another program wrote it.
    pub(crate) crl_restorations: u64,
    pub(crate) ports: Vec<u16>,
    /// `max-clients`, if the server listens on UDP.
    pub(crate) max_clients: Option<u32>,
}

/// Why a machine probes no server.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ProbeObstacle {
    SwitchedOff,
    NoProgram,
    NoProber,
}

impl ProbeObstacle {
    pub(crate) const fn cause(self) -> &'static str {
        match self {
            Self::SwitchedOff => "`openvpn.probe` is false",
            Self::NoProgram => "the program `openvpn` is not installed on jeton's machine",
            Self::NoProber => "`jeton enforce` does not run on jeton's machine",
        }
    }

    pub(crate) const fn remedy(self) -> Option<&'static str> {
        match self {
            Self::SwitchedOff => None,
            Self::NoProgram => {
                Some("install OpenVPN 2.6 or newer, or set `probe = false` under [openvpn]")
            }
            Self::NoProber => Some("run `systemctl enable --now jeton-enforce` there"),
        }
    }
}

/// Asks for the probes that are due.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(crate) struct ProbeQuery {
    /// Why the sender can try none.
    pub(crate) obstacle: Option<ProbeObstacle>,
}

/// Two profiles of the reserved name, which differ only in that one is revoked.
#[derive(Clone, Default, Deserialize, Serialize)]
pub(crate) struct ProbeProfiles {
    pub(crate) control: Zeroizing<String>,
    /// `None` if the only question is whether a server accepts the control.
    pub(crate) revoked: Option<Zeroizing<String>>,
    /// Whether the profiles have only a TLS key, and no certificate.
    pub(crate) is_for_gate: bool,
}

impl fmt::Debug for ProbeProfiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProbeProfiles").finish_non_exhaustive()
    }
}

/// What the node knows of where a server listens.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct ServerLocation {
    /// The name of the configuration file, if that is on the node's machine.
    pub(crate) file: Option<String>,
    /// Whether the server's process was found.
    pub(crate) is_running: bool,
    /// Whether jeton knows no other server.
    pub(crate) is_only_server: bool,
    /// The address from which another machine reports.
    pub(crate) address: Option<IpAddr>,
    /// The server's ports; empty if they are unknown.
    pub(crate) ports: Vec<u16>,
    /// The ports of all other servers; `None` if some are unknown.
    pub(crate) other_ports: Option<Vec<u16>>,
}

/// A probe of one server.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct ProbeJob {
    pub(crate) server: ServerName,
    pub(crate) id: u64,
    pub(crate) location: ServerLocation,
    pub(crate) profiles: ProbeProfiles,
}

/// The answer to the job with this server and id.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct ProbeResult {
    pub(crate) server: ServerName,
    pub(crate) id: u64,
    pub(crate) outcome: ProbeOutcome,
}

/// What a probe has shown.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ProbeOutcome {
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

/// What the node adds to the report of a server.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct ProbeStatus {
    /// The last outcome.
    pub(crate) outcome: Option<ProbeOutcome>,
    /// Revocations from this position on have to wait for another probe.
    pub(crate) pending_from: Option<RevocationPosition>,
    /// How the server, as it runs now, fails the valid test device.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) control_failure: Option<ControlFailure>,
}
