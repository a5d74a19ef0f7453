//! The messages of `POST /invitation` and `POST /join`.

use std::fmt;

use jeton_core::keyring;
use jeton_core::token::KeyPurpose;
use jeton_ledger::{MemberTraits, NodeId};
use jeton_net::peers::node_files::{FileContents, InvitationSecrets, VoterFiles};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

/// The paths for callers with an invitation.
pub(super) const JOIN_PATH: &str = "/join";
pub(super) const TERMS_PATH: &str = "/invitation";

/// The maximum size of a request to join, in bytes.
pub(super) const REQUEST_LEN_MAX: usize = 8 * 1024;

/// The maximum size of a welcome in bytes: over a thousand trusted keys, and each file at its limit.
pub(super) const WELCOME_LEN_MAX: usize = 16 * 1024 * 1024;

/// A question about the terms of an invitation, which stays valid.
#[derive(Deserialize, Serialize)]
pub(super) struct TermsRequest {
    /// The secret of the join line.
    pub(super) secret: Zeroizing<String>,
}

/// A new node's request to become a member.
#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct JoinRequest {
    /// The secret of the join line.
    pub secret: Zeroizing<String>,
    /// The new node's id.
    pub node_id: NodeId,
    /// The address at which other nodes reach it.
    pub address: String,
    /// Its version of jeton.
    pub version: String,
    /// Its message format, see [`MESSAGE_FORMAT`](jeton_ledger::raft::MESSAGE_FORMAT).
    pub format: u16,
    /// Whether it wants the files for profiles, too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub wants_files: bool,
    /// What the new node knows about its machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub machine: Option<JoiningMachine>,
}

/// The kind of machine that a new node runs on.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum JoiningMachine {
    /// It has no volume, and hosts no VPN server.
    Ephemeral,
    /// It keeps its ledger.
    Persistent { hosts_vpn: bool },
}

impl JoinRequest {
    /// Returns what the ledger records about the new node.
    pub(super) const fn traits(&self) -> MemberTraits {
        match self.machine {
            Some(JoiningMachine::Ephemeral) => MemberTraits::EPHEMERAL,
            Some(JoiningMachine::Persistent { hosts_vpn }) => {
                MemberTraits { is_ephemeral: false, hosts_vpn }
            }
            None => MemberTraits::UNKNOWN,
        }
    }
}

/// What a new member needs, including the key of the cluster's authority.
#[derive(Deserialize, Serialize)]
pub struct Welcome {
    /// The certificate of the cluster's authority, PEM.
    pub ca: String,
    /// Its key, PEM.
    pub ca_key: Zeroizing<String>,
    /// The ledger's id, 32 hexadecimal digits.
    pub ledger_id: String,
    /// When the ledger began to count, in Unix seconds.
    pub born_at: u64,
    /// The URL at which users reach the nodes.
    pub public_url: String,
    /// The public keys that the inviting node trusts.
    pub trusted: Vec<TrustedKeyFile>,
    /// The inviting node.
    pub node_id: NodeId,
    /// Its version of jeton.
    pub version: String,
    /// The files for profiles, if the new node wants them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub supplies: Option<NodeSupplies>,
}

/// What a new node needs to deliver the same profiles as the inviting node.
#[derive(Deserialize, Serialize)]
pub struct NodeSupplies {
    pub files: FileContents,
    pub enclosures: InvitationSecrets,
    /// For an ephemeral node, which follows the voters where most of them differ from the inviting node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub voters: Option<VoterFiles>,
}

/// A public key that nodes trust.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct TrustedKeyFile {
    /// `profile` or `admin`.
    pub purpose: String,
    /// The key, PEM.
    pub pem: String,
}

impl TrustedKeyFile {
    /// Returns the SHA-256 of the key, if it is for links.
    pub(super) fn sha256_for_links(&self) -> Option<String> {
        let key = keyring::decode_public(&self.pem).ok()?;
        (self.purpose == KeyPurpose::Profile.as_str()).then(|| key.sha256())
    }
}

/// Why a node is not admitted.
#[derive(Debug, Deserialize, Serialize)]
pub(super) struct JoinRefusal {
    /// What is wrong.
    pub(super) error: String,
    /// What to do.
    pub(super) hint: String,
}

impl fmt::Debug for JoinRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("JoinRequest")
            .field("node_id", &self.node_id)
            .field("address", &self.address)
            .field("version", &self.version)
            .finish_non_exhaustive()
    }
}

impl fmt::Debug for Welcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Welcome").field("ledger_id", &self.ledger_id).finish_non_exhaustive()
    }
}
