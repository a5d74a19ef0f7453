//! What a node and the prober of its machine send each other. `docs/internals/node-protocol.md`
//! specifies it; it is no part of the admin API.

use jeton_ledger::{RevocationPosition, ServerName};
use jeton_openvpn::probe::{
    ControlFailure, ProbeObstacle, ProbeOutcome, ProbeProfiles, ServerLocation,
};
use serde::{Deserialize, Serialize};

/// Tells one run of a VPN server from the next. A handshake holds only while this stays the same.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct ServerIdentity {
    /// A digest that identifies the server's process; `None` if no process was found.
    pub process: Option<String>,
    /// A digest of the versions of the configuration, the CA file and the scripts.
    pub files: String,
    /// How often jeton has restored the CRL file after another program wrote it.
    pub(crate) crl_restorations: u64,
    pub ports: Vec<u16>,
    /// `max-clients`, if the server listens on UDP.
    pub(crate) max_clients: Option<u32>,
}

/// Asks for the probes that are due.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub struct ProbeQuery {
    /// Why the sender can try none.
    pub obstacle: Option<ProbeObstacle>,
}

/// A probe of one server.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct ProbeJob {
    pub server: ServerName,
    pub id: u64,
    pub location: ServerLocation,
    pub profiles: ProbeProfiles,
}

/// The answer to the job with this server and id.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct ProbeResult {
    pub server: ServerName,
    pub id: u64,
    pub outcome: ProbeOutcome,
}

/// What the node adds to the report of a server.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct ProbeStatus {
    /// The last outcome.
    pub outcome: Option<ProbeOutcome>,
    /// Revocations from this position on have to wait for another probe.
    pub(crate) pending_from: Option<RevocationPosition>,
    /// How the server, as it runs now, fails the valid test device.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) control_failure: Option<ControlFailure>,
}
