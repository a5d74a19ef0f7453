//! Asks a cluster for the terms of an invitation, and for admission.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::token::UnixSeconds;
use jeton_core::token::url::PublicUrl;
use jeton_ledger::NodeId;
use jeton_ledger::raft::{self, Identity};
use jeton_net::peers::node_files::{InvitationTerms, PUBLIC_URL};
use jeton_service::listeners::cluster::{
    self, Authority, AuthorityFingerprint, JoinError, JoinLine, JoiningMachine, NodeAddress,
    NodeSupplies, Welcome,
};
use jeton_service::node::config::Config;
use jeton_service::node::startup::runtime;

use crate::recovery::ledger::draw_node_id;

/// A node that asks to join.
pub(crate) struct Applicant<'a> {
    pub(crate) line: &'a JoinLine,
    pub(crate) address: &'a NodeAddress,
    /// Whether it wants the files for profiles, and the secrets of the invitation.
    pub(crate) wants_files: bool,
    /// `None` if unknown. It is sent only with `wants_files`.
    pub(crate) machine: Option<JoiningMachine>,
    /// Whether it got `line` for the shared secret, so that no hint may mention an invitation.
    pub(crate) is_by_secret: bool,
}

/// A node that the cluster has added, and that has no files yet.
pub(crate) struct Admitted {
    pub(crate) node_id: NodeId,
    pub(crate) welcome: Welcome,
    /// The cluster's CA according to the join line.
    fingerprint: AuthorityFingerprint,
}

impl<'a> Applicant<'a> {
    /// Returns an invited node that wants only the ledger and the trusted keys.
    pub(crate) const fn bare(line: &'a JoinLine, address: &'a NodeAddress) -> Self {
        Self { line, address, wants_files: false, machine: None, is_by_secret: false }
    }

    /// Returns an invited node with `config` that also wants the files and secrets.
    pub(crate) fn persistent(
        line: &'a JoinLine,
        address: &'a NodeAddress,
        config: &Config,
    ) -> Self {
        let hosts_vpn = !config.openvpn.config.is_empty() || config.openvpn.revoke_in_pki;
        let machine = Some(JoiningMachine::Persistent { hosts_vpn });
        Self { wants_files: true, machine, ..Self::bare(line, address) }
    }

    /// Has the cluster add this node under a new id.
    pub(crate) fn apply(&self) -> Result<Admitted, Failure> {
        let node_id = draw_node_id()?;
        runtime()?.block_on(self.send(node_id)).map_err(|error| {
            if self.is_by_secret {
                Failure::new(&error, "if this persists, run `jeton status` on a member")
            } else {
                explain(&error, node_id)
            }
        })
    }

    async fn send(&self, node_id: NodeId) -> Result<Admitted, JoinError> {
        let (Self { line, address, .. }, version) = (self, env!("CARGO_PKG_VERSION"));
        let welcome = if self.wants_files {
            cluster::join_with_files(line, node_id, address, version, self.machine).await?
        } else {
            cluster::join(line, node_id, address, version).await?
        };
        Ok(Admitted { node_id, welcome, fingerprint: line.fingerprint })
    }
}

impl Admitted {
    pub(crate) fn supplies(&self) -> Result<&NodeSupplies, Failure> {
        self.welcome.supplies.as_ref().ok_or_else(bad_answer)
    }

    /// Creates the node's ledger, with the CA of its cluster, in the new directory `dir`.
    pub(crate) async fn write_ledger(&self, dir: &Path) -> Result<(), Failure> {
        let Welcome { ledger_id, ca, ca_key, born_at, .. } = &self.welcome;
        let ledger_id =
            u128::from_str_radix(ledger_id, 16).map_err(|_| bad_answer())?.to_be_bytes();
        let authority = Authority::from_pem(ledger_id, ca, ca_key)?;
        if authority.fingerprint() != self.fingerprint {
            return Err(bad_answer());
        }
        let identity =
            Identity { ledger_id, node_id: self.node_id, born_at: UnixSeconds::new(*born_at) };
        raft::create_joined(dir, identity)
            .await
            .map_err(|error| Failure::new(&error, "check that the disk is not full"))?;
        Ok(authority.write(dir)?)
    }
}

/// Asks the inviting node what an invitation gives. The invitation stays valid.
pub(crate) fn terms(line: &JoinLine) -> Result<InvitationTerms, Failure> {
    let terms = runtime()?.block_on(cluster::invitation_terms(line));
    terms.map_err(|error| explain(&error, NodeId::default()))
}

pub(crate) fn public_url(terms: &InvitationTerms) -> Result<PublicUrl, Failure> {
    let url = terms.settings.get(PUBLIC_URL).and_then(|url| url.as_str()?.trim().parse().ok());
    url.ok_or_else(bad_answer)
}

const SAME_VERSION: &str = "run the same version of jeton on both nodes";

pub(crate) fn bad_answer() -> Failure {
    Failure::say("the inviting node sent an invalid answer", SAME_VERSION)
}

/// Adds a hint to an error of joining. Nothing was created.
fn explain(error: &JoinError, node_id: NodeId) -> Failure {
    let hint = match error {
        JoinError::Unreachable { .. } => {
            "check that the inviting node runs and that this machine can connect to its \
             cluster.address. The invitation is still valid"
                .to_owned()
        }
        JoinError::OtherCluster(_) => {
            "another program or another cluster has that address; the secret was not sent. Create a \
             new invitation"
                .to_owned()
        }
        JoinError::Unknown { .. } => format!(
            "run `jeton cluster status` there; if it lists {node_id}, run `jeton cluster remove \
             {node_id}`. Then create a new invitation"
        ),
        JoinError::Refused { hint, .. } => hint.replace(char::is_control, " "),
        JoinError::BadResponse(_) | JoinError::Setup(_) => SAME_VERSION.to_owned(),
    };
    Failure::new(error, hint)
}
