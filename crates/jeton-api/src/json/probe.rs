//! What a node and the prober of its machine send each other. `contributing/node-protocol.md`
//! specifies it; it is no part of the admin API.

use jeton_ledger::{RevocationPosition, ServerName};
use jeton_openvpn::client::VpnAddress;
use jeton_openvpn::probe::knock::KnockResult;
use jeton_openvpn::probe::{
    ControlFailure, ProbeObstacle, ProbeOutcome, ProbeProfiles, RemoteAddress, ServerLocation,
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
    pub crl_restorations: u64,
    pub ports: Vec<u16>,
    /// `max-clients`, if the server listens on UDP.
    pub max_clients: Option<u32>,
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
    /// Makes this a probe of the other addresses in the profiles, of which these have accepted before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remotes: Option<Vec<RemoteAddress>>,
    /// If this is not empty, the job only asks whether a server answers at these addresses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub knock_at: Vec<VpnAddress>,
}

/// The answer to the job with this server and id.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct ProbeResult {
    pub server: ServerName,
    pub id: u64,
    pub outcome: ProbeOutcome,
    /// For a job with `remotes`: the addresses that accept the revoked profile.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accepting: Option<Vec<RemoteAddress>>,
    /// Whether nothing listens on the server's port, and the profiles lead to no other machine.
    #[serde(default)]
    pub is_absent: bool,
    /// For a job with `knock_at`: the result at each address that could be tried.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub knocked: Vec<KnockResult>,
}

/// What the node adds to the report of a server.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct ProbeStatus {
    /// The last outcome.
    pub outcome: Option<ProbeOutcome>,
    /// Revocations from this position on have to wait for another probe.
    pub pending_from: Option<RevocationPosition>,
    /// How the server, as it runs now, fails the valid test device.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub control_failure: Option<ControlFailure>,
    /// As in the last [`ProbeResult`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_absent: bool,
    #[serde(default, skip_serializing_if = "RemoteStatus::is_empty")]
    pub remotes: RemoteStatus,
}

/// What the probes of the other addresses in the profiles have shown.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct RemoteStatus {
    /// The addresses at which a server has accepted a revoked test device.
    pub accepting: Vec<RemoteAddress>,
    /// Whether verdicts have to wait for a probe that is under way.
    pub is_pending: bool,
    /// Whether a server accepts although the profiles have only one host, so that it is no standby.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_only_host: bool,
}

impl RemoteStatus {
    const fn is_empty(&self) -> bool {
        self.accepting.is_empty() && !self.is_pending
    }
}
