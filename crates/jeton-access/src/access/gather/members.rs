//! Asks the other members, each of which alone sees the VPN servers on its machine.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use futures_util::future::join_all;
use jeton_core::token::UserName;
use jeton_ledger::raft::PeerAddress;
use jeton_ledger::{NodeId, RegistryChange, WatchTopic};
use jeton_net::peers::calls::{NodeCallError, NodeTopic};
use jeton_net::wake;
use serde::Serialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use tokio::time::sleep;

use crate::access::state::{Access, NoteFile};
use crate::error::ServiceError;

/// How long a member gets to say whether it has a VPN server.
const REPORT_WITHIN: Duration = Duration::from_secs(2);

/// How often this node looks for a VPN server on its own machine.
const LOOK_EVERY: Duration = Duration::from_secs(10);

/// How long to wait before the ledger is tried again.
const RETRY: Duration = Duration::from_secs(1);

/// What the members have said that have, or may have, a VPN server.
pub(in crate::access) struct MemberAnswers<T> {
    /// The answers of those that have one.
    pub(in crate::access) answers: Vec<(PeerAddress, T)>,
    pub(in crate::access) failures: Vec<(PeerAddress, NodeCallError)>,
}

impl<T> MemberAnswers<T> {
    /// Returns the nodes that have spoken for their servers.
    pub(in crate::access) fn covered(&self) -> BTreeSet<NodeId> {
        self.answers.iter().map(|(node, _)| node.node_id).collect()
    }
}

impl Access {
    /// Returns the other members on whose machines a VPN server has reported.
    pub(in crate::access) fn reporting_members(&self) -> Vec<PeerAddress> {
        let mut others = self.nodes.members();
        if !others.is_empty() {
            let reporting = self.coordinator.nodes_with_servers();
            others.retain(|other| reporting.contains(&other.node_id));
        }
        others
    }

    /// Returns the address of a member with a VPN server, if this node has none.
    pub(super) fn server_node(&self) -> Option<String> {
        if self.machine.has_named_server() {
            return None;
        }
        self.reporting_members().into_iter().next().map(|node| node.address)
    }

    /// Returns the ids of all other members.
    pub(in crate::access) fn member_ids(&self) -> BTreeSet<NodeId> {
        self.nodes.members().iter().map(|other| other.node_id).collect()
    }

    /// Asks all other members, and waits at most `within` for each that has a VPN server. A member
    /// that had none is no failure if it does not answer.
    pub(in crate::access) async fn ask_members<T: DeserializeOwned>(
        &self,
        topic: NodeTopic,
        question: &impl Serialize,
        within: Duration,
    ) -> MemberAnswers<T> {
        let reporting = &self.coordinator.nodes_with_servers();
        let is_needed = &|node: NodeId| {
            let recorded = self.state().nodes().traits(node);
            self.members.lock().is_needed(node, recorded, reporting)
        };
        let asked = self.nodes.members().into_iter().map(|node| async move {
            if !is_needed(node.node_id) {
                self.ask_for_report(&node).await;
            }
            let answer = if is_needed(node.node_id) {
                self.ask_member(&node, topic, question, within).await
            } else {
                Ok(None)
            };
            (node, answer)
        });

        let mut all = MemberAnswers { answers: Vec::new(), failures: Vec::new() };
        for (node, answer) in join_all(asked).await {
            match answer {
                Ok(answer) => all.answers.extend(answer.map(|answer| (node, answer))),
                Err(error) => all.failures.push((node, error)),
            }
        }
        all
    }

    /// A member without a VPN server answers each question about access with `null`.
    async fn ask_member<T: DeserializeOwned>(
        &self,
        node: &PeerAddress,
        topic: NodeTopic,
        question: &impl Serialize,
        within: Duration,
    ) -> Result<Option<T>, NodeCallError> {
        let answer: Option<T> = self.nodes.ask(node, topic, question, within).await?;
        self.members.lock().note(node.node_id, answer.is_some());
        Ok(answer)
    }

    /// Finds out whether `node` has a VPN server. It asks for the problems of the reserved name,
    /// which has none.
    async fn ask_for_report(&self, node: &PeerAddress) {
        let (topic, nobody) = (NodeTopic::AccessProblems, UserName::doctor());
        // Without an answer, the member's last report stands.
        let _ = self.ask_member::<IgnoredAny>(node, topic, &nobody, REPORT_WITHIN).await;
    }

    /// Reports to the ledger whether this member has a VPN server. Until the other members have done
    /// the same, a file in the ledger's directory `dir` may list those that have none. Never returns.
    pub async fn follow_members(&self, dir: &Path) {
        let mut file = NoteFile::open(dir.join("members-without-server"), b"");
        self.members.lock().restore(&String::from_utf8_lossy(&file.saved));

        let mut changes = self.ledger.watch(WatchTopic::Access);
        let mut settings = self.machine.watch();
        while !self.state().nodes().is_ephemeral(self.ledger.status().node_id) {
            let members = self.member_ids();
            let has_reported = |member: &NodeId| self.state().nodes().traits(*member).is_some();
            // A node that has just started may not know its members yet.
            if !self.is_stale() && members.iter().all(has_reported) {
                file.remove().await;
            }
            if members.is_empty() {
                if wake::changed(&mut changes, wake::SLOW_RECHECK).await {
                    // The engine lists a new member a moment after the change is announced.
                    sleep(wake::POLL).await;
                }
            } else {
                let is_reported = self.report_own_server().await.is_ok();
                // A server that no setting names starts without an event.
                wake::changed(&mut settings, if is_reported { LOOK_EVERY } else { RETRY }).await;
            }
        }
        std::future::pending::<()>().await;
    }

    /// Records whether this machine has a VPN server, unless the ledger already says so.
    async fn report_own_server(&self) -> Result<(), ServiceError> {
        let node = self.ledger.status().node_id;
        let hosts_vpn =
            self.coordinator.nodes_with_servers().contains(&node) || self.has_server().await?;
        if self.state().nodes().traits(node).map(|traits| traits.hosts_vpn) != Some(hosts_vpn) {
            self.ledger.status().check_fresh()?;
            self.ledger.register(vec![RegistryChange::SetHostsVpn { node, hosts_vpn }]).await?;
        }
        Ok(())
    }
}
