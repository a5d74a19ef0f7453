//! The VPN servers that confirm what is revoked.

use std::fmt;
use std::str::FromStr;

use jeton_core::text::plain_fields::plain;
use jeton_core::token::UnixSeconds;
use jeton_ledger::NodeId;
use serde::{Deserialize, Serialize};
use thiserror::Error;
use utoipa::ToSchema;
use zeroize::Zeroizing;

/// The longest that one request waits for servers, in seconds.
pub const WAIT_MAX_S: u32 = 30;

/// What is in effect at the VPN servers.
#[derive(Clone, Debug, Default, Deserialize, Serialize, ToSchema)]
#[schema(as = Confirmation)]
pub struct ServerConfirmation {
    /// Each server that is configured or has reported, sorted by name. If there is none, nothing
    /// confirms that a device is refused.
    pub servers: Vec<ServerInfo>,
    /// The files in `[gate]` of the node that was asked, if they are not current.
    pub files: Vec<ServerInfo>,
    /// `handshake` if there are servers, and each of them has that proof.
    #[serde(default)]
    pub proof: Proof,
}

/// A VPN server, or a file for one.
#[derive(Clone, Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = VpnServer)]
pub struct ServerInfo {
    /// The id of its node or the name of its machine, and its configuration file.
    #[serde(deserialize_with = "plain")]
    #[schema(example = "gateway2/server.conf")]
    pub name: String,
    /// The same for people: a server on the node that was asked has only its file.
    #[serde(deserialize_with = "plain")]
    pub label: String,
    pub state: ServerState,
    #[serde(default)]
    pub proof: Proof,
    /// Why there is no handshake, although the server's files have the revocation.
    #[serde(default, deserialize_with = "plain")]
    pub no_proof: Option<String>,
    /// Why it is not confirmed; `null` if it is.
    #[serde(deserialize_with = "plain")]
    #[schema(required = true)]
    pub cause: Option<String>,
    /// What to do about `cause` or `no_proof`.
    #[serde(deserialize_with = "plain")]
    #[schema(required = true)]
    pub remedy: Option<String>,
    /// Whether waiting will not change the state.
    pub is_settled: bool,
    /// How many clients were disconnected since the position `since`.
    pub tunnels_cut: u32,
    /// Why a tunnel that is up may last, and what to do about it; `null` if no tunnel is left.
    #[serde(deserialize_with = "plain")]
    #[schema(required = true)]
    pub tunnels_left: Option<String>,
    /// When it last reported; `null` if it never has.
    #[schema(required = true)]
    pub reported_at: Option<UnixSeconds>,
}

/// `handshake`: the running server has refused a test device that was revoked afterwards, and has
/// accepted a valid one. `none`: jeton has not seen that.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Proof {
    Handshake,
    #[default]
    None,
}

impl Proof {
    pub const ALL: [Self; 2] = [Self::Handshake, Self::None];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Handshake => "handshake",
            Self::None => "none",
        }
    }
}

/// `confirmed`: the server's files have all revocations up to the position; `proof` says whether
/// jeton has seen the server refuse. `pending`: its report or its handshake is still to come.
/// `failed`: it may accept revoked devices. `silent`: it has not reported for 30 seconds, or never.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ServerState {
    Confirmed,
    Pending,
    Failed,
    Silent,
}

impl ServerState {
    pub const ALL: [Self; 4] = [Self::Confirmed, Self::Pending, Self::Failed, Self::Silent];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Confirmed => "confirmed",
            Self::Pending => "pending",
            Self::Failed => "failed",
            Self::Silent => "silent",
        }
    }
}

impl ServerInfo {
    /// Returns the node on whose machine the server runs.
    pub fn node(&self) -> Option<NodeId> {
        node_beside(&self.name)
    }
}

/// Returns the node on whose machine the server with this `name` runs.
pub fn node_beside(name: &str) -> Option<NodeId> {
    let (machine, _file) = name.split_once('/')?;
    machine.parse().ok().filter(|id: &NodeId| id.to_string() == machine)
}

impl ServerConfirmation {
    /// Returns the servers and the files.
    pub fn all(&self) -> impl Iterator<Item = &ServerInfo> {
        self.servers.iter().chain(&self.files)
    }

    /// Returns `true` if waiting will change nothing.
    pub fn is_settled(&self) -> bool {
        self.all().all(|server| server.is_settled)
    }
}

/// Another machine with a VPN server.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewServer {
    /// Its name. It must not look like the id of a node.
    #[schema(pattern = "^[a-z0-9][a-z0-9.-]{0,62}$", example = "gateway2")]
    pub name: String,
    /// Whether to replace the credential of a machine that has this name.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replace: bool,
}

/// What `jeton enforce` on that machine needs.
#[derive(Deserialize, Serialize, ToSchema)]
pub struct ServerCredential {
    /// It is a secret. It reads what is revoked and reports for that machine, and does nothing else.
    #[serde(deserialize_with = "plain")]
    #[schema(value_type = String)]
    pub credential: Zeroizing<String>,
}

/// A server that no longer has to confirm.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ServerRemoval {
    /// The name or the label of a server, or the name of a machine with all its servers.
    pub name: String,
}

/// What was removed.
#[derive(Deserialize, Serialize, ToSchema)]
pub struct ServersRemoved {
    /// The names of the servers, and that of the machine if its credential was removed.
    #[serde(deserialize_with = "plain")]
    pub removed: Vec<String>,
}

/// The name of another machine with a VPN server.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct MachineName(String);

/// The text is not the name of a machine.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
#[error("expected 1 to 63 of a-z, 0-9, `.` and `-` that begin with a letter or digit")]
pub struct MachineNameError;

impl MachineName {
    /// Returns `true` if servers beside a node could have this name.
    pub fn is_reserved(&self) -> bool {
        self.0.parse::<NodeId>().is_ok_and(|id| id.to_string() == self.0)
    }
}

impl FromStr for MachineName {
    type Err = MachineNameError;

    fn from_str(text: &str) -> Result<Self, MachineNameError> {
        let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
        let is_name = text.len() < 64
            && text.starts_with(is_plain)
            && text.chars().all(|c| is_plain(c) || ".-".contains(c));
        is_name.then(|| Self(text.to_owned())).ok_or(MachineNameError)
    }
}

impl fmt::Display for MachineName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
