//! What jeton could not check, and what an administrator can do about it. Pure.
//!
//! A [`Doubt`] becomes a sentence only for output. Each sentence contains its answer: a command, or
//! the name of a [`Limitation`] for `openvpn.ignore`.

use std::collections::BTreeSet;
use std::path::PathBuf;

use jeton_api::json::owners::UNASSIGNED;
use jeton_core::problem::ProblemName;
use jeton_core::text::{counted, shell};
use jeton_core::token::{UnixSeconds, UserName};
use serde::{Deserialize, Serialize};

use super::command_lines::CommandLines;
use super::intrusions::Intrusion;

/// The most names that one sentence lists.
pub(super) const NAMES_MAX: usize = 8;

/// The remedy for a running server that no setting names.
pub(super) const NAME_IT: &str = "add its file, which no other server may use, to `config` under \
                                  [openvpn] in jeton.toml and restart jeton (on a node without that \
                                  section, run `jeton setup`), or stop that server, which locks out \
                                  its users";

/// A permanent cause of doubts, which `openvpn.ignore` can accept.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Limitation {
    ServerNotNamed,
    ServerNotManaged,
    ServerElsewhere,
    ServerNotTested,
    OtherCa,
    FormerCa,
    DeviceUnknown,
    UnknownFingerprint,
    SessionTokens,
    PkiUnreadable,
    IndexIncomplete,
    SocketUnusable,
    UnknownTunnelOwner,
    Unassigned,
}

impl Limitation {
    pub const ALL: [Self; 14] = [
        Self::ServerNotNamed,
        Self::ServerNotManaged,
        Self::ServerElsewhere,
        Self::ServerNotTested,
        Self::OtherCa,
        Self::FormerCa,
        Self::DeviceUnknown,
        Self::UnknownFingerprint,
        Self::SessionTokens,
        Self::PkiUnreadable,
        Self::IndexIncomplete,
        Self::SocketUnusable,
        Self::UnknownTunnelOwner,
        Self::Unassigned,
    ];

    /// Returns the word for `openvpn.ignore`, which never changes.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::ServerNotNamed => ProblemName::ServerNotNamed.as_str(),
            Self::ServerNotManaged => ProblemName::ServerNotManaged.as_str(),
            Self::ServerElsewhere => "server-elsewhere",
            Self::ServerNotTested => "server-not-tested",
            Self::OtherCa => "other-ca-trusted",
            Self::FormerCa => "former-ca-trusted",
            Self::DeviceUnknown => "device-unknown",
            Self::UnknownFingerprint => "fingerprint-unknown",
            Self::SessionTokens => "session-tokens",
            Self::PkiUnreadable => ProblemName::PkiUnreadable.as_str(),
            Self::IndexIncomplete => "index-incomplete",
            Self::SocketUnusable => ProblemName::ManagementSocketUnusable.as_str(),
            Self::UnknownTunnelOwner => "tunnel-owner-unknown",
            Self::Unassigned => UNASSIGNED,
        }
    }

    /// Returns `true` if `words` contains the name of this limitation.
    pub fn is_among(self, words: &[String]) -> bool {
        words.iter().any(|word| word == self.as_str())
    }

    /// Adds to `text` how to accept this limitation.
    pub(crate) fn offer(self, text: &str) -> String {
        format!("{text}; to accept this, add \"{}\" to `openvpn.ignore`", self.as_str())
    }
}

/// A reason for the verdict `unchecked`.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) enum Doubt {
    NoServer,
    /// jeton has only the exported profiles of the VPN server.
    Appliance,
    /// The finding about a server whose files jeton cannot read.
    ServerUnreadable(String),
    /// Why the index of a PKI cannot be read, or may be out of date.
    PkiUnreadable(String),
    PkiNotListed {
        server: String,
    },
    /// `file` shows that a CA signs certificates without its index.
    IndexIncomplete {
        file: PathBuf,
    },
    /// The files of `server` show certificates of the CA that the index of `pki` does not know.
    IndexOutdated {
        server: String,
        pki: PathBuf,
    },
    /// `problem` says why the server's OpenVPN may miss a revocation, and what to do.
    ServerTooOld {
        server: String,
        problem: String,
    },
    ServerElsewhere {
        server: String,
    },
    /// The `mark` of a move says that nobody has confirmed the end of the former machine's server.
    FormerServer {
        mark: PathBuf,
    },
    UnnamedServer {
        label: String,
    },
    /// A second process with the configuration of a named server.
    TwinServer {
        label: String,
    },
    /// `change` says what the process may not have loaded.
    NotRestarted {
        server: String,
        change: String,
        is_certain: bool,
    },
    /// The files no longer contain the root of a certificate, but the process may have loaded it.
    OldRootLoaded {
        server: String,
    },
    SessionTokens {
        line: String,
    },
    UnknownFingerprints {
        server: String,
        count: usize,
    },
    OtherCa {
        server: String,
        ca: String,
    },
    FormerCa {
        server: String,
        ca: String,
    },
    DeviceOfRevokedCa {
        device: String,
    },
    DeviceOlderThanCa {
        device: String,
    },
    /// A replaced or outdated device of the same user, which may be the revoked phone itself.
    OlderProfile {
        device: String,
        /// Nodes compare their doubts as JSON, and older nodes do not know this field.
        #[serde(skip)]
        is_from_pki: bool,
        label: String,
        last_seen: Option<UnixSeconds>,
    },
    /// The number of working devices that were recovered without their links.
    UnknownLinks {
        count: usize,
    },
    /// The `line` lets several people use one profile, each with a password.
    SharedProfile {
        line: String,
        users: Vec<UserName>,
    },
    OpaqueProfile {
        user: UserName,
    },
    /// The PKIs keep the files of their certificates in `dirs`.
    UnknownCertificate {
        user: UserName,
        dirs: BTreeSet<PathBuf>,
    },
    /// `count` older certificates work and have no owner. The `similar` ones resemble the user.
    Unassigned {
        count: usize,
        similar: Vec<NamedCertificate>,
    },
    /// The files of these certificates resemble `user`, but they are listed under their common names.
    SimilarFiles {
        user: UserName,
        similar: Vec<NamedCertificate>,
    },
    /// The working `device` of another user has replaced a certificate of `user`.
    StraySuccessor {
        user: UserName,
        device: String,
        is_from_pki: bool,
        /// `false` if the device only has the common name of a certificate whose successor is unknown.
        /// Nodes compare their doubts as JSON, and older nodes do not know this field.
        #[serde(skip)]
        is_certain: bool,
    },
    /// `other` is the only user with access who has the stored address of `user`.
    SameAddress {
        user: UserName,
        other: UserName,
    },

    NoProcess {
        server: String,
    },
    /// The server's files contain the revocation, but no probe has confirmed it.
    NotTested {
        server: String,
        reason: String,
        is_unfinished: bool,
    },
    /// The server lacks jeton's own revocations, although its CRL lists the subject.
    NotConfirmed {
        cause: String,
        remedy: String,
    },
    RemotesPending,

    SocketUnusable {
        server: String,
        why: String,
    },
    NoList {
        server: String,
    },
    /// What a server has said at the revocation, which counts if there is no list of its tunnels.
    ServerRemark {
        server: String,
        remark: String,
    },
    /// The names of tunnels that may be anyone's; `None` for a tunnel without a name.
    UnknownTunnels {
        server: String,
        names: Vec<Option<String>>,
    },
    MayBeConnected {
        server: String,
        user: UserName,
    },
    /// A tunnel has the certificate of `holder`, who has access, and the blocked `user` as its login.
    BlockedLogin {
        server: String,
        user: UserName,
        holder: UserName,
        device: Option<String>,
    },
    CameBack {
        user: UserName,
        intrusion: Intrusion,
    },

    /// `is_certain` is `false` if a node that has not answered may know the name.
    UnknownName {
        user: UserName,
        near: Vec<UserName>,
        is_certain: bool,
    },
    SimilarNames {
        user: UserName,
        related: Vec<UserName>,
    },
    NodeUnasked {
        node: String,
        is_too_old: bool,
    },
    /// A doubt of another node, which has put it into words.
    AtNode {
        node: String,
        text: String,
        source: DoubtSource,
    },
}

/// An older certificate, as a sentence names it.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) struct NamedCertificate {
    pub(super) user: UserName,
    pub(super) device: String,
    /// The name of its file, if that is not its common name.
    pub(super) file_name: Option<String>,
}

/// The kind of evidence that a doubt lacks.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum DoubtSource {
    Files,
    Tunnels,
    /// Who has a certificate or another name. No repetition of a block changes that.
    Owners,
    /// Whether an older profile is on the revoked device, too. The device itself is not in doubt.
    OtherProfiles,
    #[default]
    #[serde(other)]
    Other,
}

impl Doubt {
    pub(crate) const fn source(&self) -> DoubtSource {
        match self {
            Self::NoServer
            | Self::Appliance
            | Self::ServerUnreadable(_)
            | Self::PkiUnreadable(_)
            | Self::PkiNotListed { .. }
            | Self::UnknownLinks { .. }
            | Self::IndexIncomplete { .. }
            | Self::IndexOutdated { .. }
            | Self::ServerTooOld { .. }
            | Self::ServerElsewhere { .. }
            | Self::FormerServer { .. }
            | Self::UnnamedServer { .. }
            | Self::TwinServer { .. }
            | Self::NotRestarted { .. }
            | Self::OldRootLoaded { .. }
            | Self::SessionTokens { .. }
            | Self::UnknownFingerprints { .. }
            | Self::OtherCa { .. }
            | Self::FormerCa { .. }
            | Self::DeviceOfRevokedCa { .. }
            | Self::DeviceOlderThanCa { .. }
            | Self::SharedProfile { .. }
            | Self::OpaqueProfile { .. }
            | Self::UnknownCertificate { .. }
            | Self::NodeUnasked { .. } => DoubtSource::Files,
            Self::OlderProfile { .. } => DoubtSource::OtherProfiles,
            Self::SocketUnusable { .. }
            | Self::NoList { .. }
            | Self::ServerRemark { .. }
            | Self::UnknownTunnels { .. }
            | Self::MayBeConnected { .. }
            | Self::BlockedLogin { .. } => DoubtSource::Tunnels,
            Self::NoProcess { .. }
            | Self::NotTested { .. }
            | Self::NotConfirmed { .. }
            | Self::RemotesPending
            | Self::CameBack { .. }
            | Self::UnknownName { .. }
            | Self::SimilarNames { .. } => DoubtSource::Other,
            Self::Unassigned { .. }
            | Self::SimilarFiles { .. }
            | Self::StraySuccessor { .. }
            | Self::SameAddress { .. } => DoubtSource::Owners,
            Self::AtNode { source, .. } => *source,
        }
    }

    /// Returns the name under which `openvpn.ignore` accepts the doubt. A doubt without one passes
    /// by itself, or a command answers it.
    pub(super) const fn limitation(&self) -> Option<Limitation> {
        Some(match self {
            Self::PkiUnreadable(_) | Self::PkiNotListed { .. } => Limitation::PkiUnreadable,
            Self::IndexIncomplete { .. } | Self::IndexOutdated { .. } => {
                Limitation::IndexIncomplete
            }
            Self::ServerElsewhere { .. } => Limitation::ServerElsewhere,
            Self::UnnamedServer { .. } => Limitation::ServerNotNamed,
            Self::SessionTokens { .. } => Limitation::SessionTokens,
            Self::UnknownFingerprints { .. } => Limitation::UnknownFingerprint,
            Self::OtherCa { .. } => Limitation::OtherCa,
            Self::UnknownLinks { .. } => Limitation::DeviceUnknown,
            Self::FormerCa { .. }
            | Self::DeviceOfRevokedCa { .. }
            | Self::DeviceOlderThanCa { .. } => Limitation::FormerCa,
            Self::NoProcess { .. } | Self::NotTested { is_unfinished: false, .. } => {
                Limitation::ServerNotTested
            }
            Self::SocketUnusable { .. } => Limitation::SocketUnusable,
            Self::UnknownTunnels { .. } => Limitation::UnknownTunnelOwner,
            Self::Unassigned { .. } => Limitation::Unassigned,
            Self::NoServer
            | Self::Appliance
            | Self::ServerUnreadable(_)
            | Self::ServerTooOld { .. }
            | Self::FormerServer { .. }
            | Self::TwinServer { .. }
            | Self::NotRestarted { .. }
            | Self::OldRootLoaded { .. }
            | Self::OlderProfile { .. }
            | Self::SharedProfile { .. }
            | Self::OpaqueProfile { .. }
            | Self::UnknownCertificate { .. }
            | Self::NotTested { is_unfinished: true, .. }
            | Self::NotConfirmed { .. }
            | Self::RemotesPending
            | Self::NoList { .. }
            | Self::ServerRemark { .. }
            | Self::MayBeConnected { .. }
            | Self::BlockedLogin { .. }
            | Self::CameBack { .. }
            | Self::UnknownName { .. }
            | Self::SimilarNames { .. }
            | Self::NodeUnasked { .. }
            | Self::SimilarFiles { .. }
            | Self::StraySuccessor { .. }
            | Self::SameAddress { .. }
            | Self::AtNode { .. } => return None,
        })
    }

    /// Returns `true` if the setting `openvpn.ignore`, which lists `ignore`, accepts the doubt.
    pub(super) fn is_ignored(&self, ignore: &[String]) -> bool {
        self.limitation().is_some_and(|limitation| limitation.is_among(ignore))
    }
}

/// Returns the sentence about a tunnel that has `holder`'s certificate and `user`'s login, and its
/// remedy.
pub(super) fn blocked_login(
    (server, user, holder): (&str, &UserName, &UserName),
    device: Option<&str>,
    commands: &CommandLines,
) -> (String, String) {
    let cause = format!(
        "{holder} is connected to {server} with the login of {user}, who must be out; jeton leaves \
         that tunnel up, because {holder} has access"
    );
    let device = device.map_or_else(|| "DEVICE".to_owned(), shell::operand);
    let remedy = format!(
        "if {user} is using a device of {holder}, {}; if the login belongs to {holder}, {}",
        commands.run(&commands.line("device revoke", &device), "revoke that device"),
        commands.run(&commands.for_users("user unblock", [user]), "unblock the name")
    );
    (cause, remedy)
}

/// Returns `text`, which is about the machine of the node with this `address`.
pub(super) fn at_node(address: &str, text: &str) -> String {
    format!("at the node {address}: {text}")
}

/// Joins the first names of `users`, and counts the rest.
pub(super) fn listed(users: &[UserName], conjunction: &str) -> String {
    let mut names: Vec<_> = first(users).iter().map(UserName::to_string).collect();
    if users.len() > NAMES_MAX {
        names.push(counted(users.len() - NAMES_MAX, "other user"));
    }
    names.join(conjunction)
}

/// Returns as many of `users` as one sentence lists.
pub(super) fn first(users: &[UserName]) -> &[UserName] {
    users.get(..NAMES_MAX).unwrap_or(users)
}
