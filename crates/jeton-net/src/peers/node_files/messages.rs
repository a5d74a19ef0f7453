//! What a new node and a member get. A type that may hold a secret has no `Debug`. Pure.

use std::collections::{BTreeMap, BTreeSet};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use jeton_ledger::NodeId;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::catalog::{LINKS_CERTIFICATE, LINKS_KEY};
use super::digests::{NodeDigests, SettingValues};

/// The routes of `jeton cluster invite` and `jeton setup`. Only the local socket has them.
pub const INVITATION_PATH: &str = "/nodes/v1/invitation";
pub const COMPARISON_PATH: &str = "/nodes/v1/comparison";
pub const RELOAD_PATH: &str = "/nodes/v1/reload";

/// The route of `jeton ledger backup --others-are-gone`, which only the local socket has.
pub const SURVIVOR_BACKUP_PATH: &str = "/nodes/v1/backup";

/// The bytes of a file, in base64.
#[derive(Clone, Deserialize, Eq, PartialEq, Serialize)]
pub struct FileContent(Zeroizing<String>);

/// Files, by the settings that name them.
pub type FileContents = BTreeMap<String, FileContent>;

impl FileContent {
    pub fn new(bytes: &[u8]) -> Self {
        Self(Zeroizing::new(BASE64_STANDARD.encode(bytes)))
    }

    /// Returns `None` if the sender has sent no base64.
    pub fn bytes(&self) -> Option<Zeroizing<Vec<u8>>> {
        BASE64_STANDARD.decode(self.0.as_bytes()).ok().map(Zeroizing::new)
    }
}

/// The secrets that `jeton cluster invite` has read on its machine, and put into one invitation.
/// The service keeps them in memory, and passes them on once.
#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
pub struct InvitationSecrets {
    /// The private key of the CA that signs the certificates of devices, as in its file.
    pub ca_key: Option<Zeroizing<String>>,
    /// The token of a link for the reserved name of `jeton doctor`.
    pub test_link: Option<Zeroizing<String>>,
    /// The text of `cluster.secret_file`.
    pub shared_secret: Option<Zeroizing<String>>,
}

/// What a node will get that joins by an invitation. It names secrets, but holds none.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct InvitationTerms {
    /// The settings that name no file.
    pub settings: SettingValues,
    /// The settings that name the files.
    pub files: BTreeSet<String>,
    /// Those of `files` that are secret.
    pub secrets: BTreeSet<String>,
    /// The paths at the inviting node that the administrator has to copy, by setting.
    pub to_copy: BTreeMap<String, String>,
    pub has_ca_key: bool,
    pub has_test_link: bool,
    pub has_shared_secret: bool,
    /// `None` if the inviting node has no shared secret.
    pub secret_settings: Option<SecretSettings>,
    /// The CA certificates of the profiles, PEM, by which the node recognizes the cluster's VPN
    /// servers.
    pub ca_certificates: String,
    /// The SHA-256 of each trusted key for links, by which a restored node recognizes its cluster.
    pub keys: BTreeSet<String>,
    /// The cluster listener adds this to the terms that it sends.
    pub cluster: Option<InvitingCluster>,
}

/// The `cluster.secret_file` and `cluster.peers` of a node that admits others by a shared secret.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct SecretSettings {
    pub path: String,
    pub peers: Vec<String>,
}

/// The cluster of an inviting node.
#[derive(Debug, Deserialize, Serialize)]
pub struct InvitingCluster {
    pub ledger_id: [u8; 16],
    pub members: BTreeSet<NodeId>,
}

/// What a node passes on to another member.
#[derive(Deserialize, Serialize)]
pub struct MemberFiles {
    pub digests: NodeDigests,
    /// The trusted keys for links, PEM.
    pub keys: Vec<String>,
    pub files: FileContents,
}

/// What the service has learned from the other nodes, for `jeton setup`.
#[derive(Deserialize, Serialize)]
pub struct NodeComparison {
    /// The node that this one follows; `None` if the others follow this one.
    pub reference: Option<ReferenceNode>,
    /// The keys for links that any other node trusts, PEM.
    pub keys: BTreeSet<String>,
    /// For each node without an answer, a sentence that says why.
    pub unanswered: Vec<String>,
    /// Whether the running service differs from the node that it follows.
    pub differs: bool,
    /// The SHA-256 of each key for links that the running service trusts.
    pub trusted: BTreeSet<String>,
    /// Whether the running service differs in a setting that only a restart applies.
    #[serde(default)]
    pub needs_restart: bool,
    /// The HTTPS certificate that this node should present instead of its own.
    #[serde(default)]
    pub certificate: Option<OfferedCertificate>,
}

/// The HTTPS certificate of the node at `address`.
#[derive(Deserialize, Serialize)]
pub struct OfferedCertificate {
    pub address: String,
    pub chain: FileContent,
    pub key: FileContent,
}

impl MemberFiles {
    /// Takes the HTTPS certificate out of the files of the node at `address`.
    pub fn take_certificate(&mut self, address: &str) -> Option<OfferedCertificate> {
        let chain = self.files.remove(LINKS_CERTIFICATE.setting)?;
        let key = self.files.remove(LINKS_KEY.setting)?;
        Some(OfferedCertificate { address: address.to_owned(), chain, key })
    }
}

#[derive(Deserialize, Serialize)]
pub struct ReferenceNode {
    pub address: String,
    pub files: MemberFiles,
}
