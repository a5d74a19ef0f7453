//! Tracks which settings, keys and files the voters have, for the learners that follow them.

use futures_util::future::join_all;
use jeton_ledger::MemberRole;
use jeton_ledger::raft::PeerAddress;
use jeton_net::peers::calls::NodeTopic;
use jeton_net::peers::node_files::{KnownDigests, MemberFiles, VoterFiles, keys_of_majority};

use super::Service;
use super::node_comparison::ANSWERED_WITHIN;

impl Service {
    /// Publishes the voters' part of the `known` digests, and the keys that most voters trust.
    pub(super) fn note_voters(&self, known: &KnownDigests) {
        let voters = self.voters().into_iter();
        let digests: Vec<_> = voters.map(|voter| known.get(&voter.node_id)?.clone().ok()).collect();
        if *self.comparisons.voters.borrow() != digests {
            self.redeemer.keys.replace_expected(keys_of_majority(&digests));
            self.comparisons.voters.send_replace(digests);
        }
    }

    /// Collects the settings, keys and files of the voters.
    pub(crate) async fn fetch_voter_files(&self) -> VoterFiles {
        let voters = self.voters();
        VoterFiles(join_all(voters.iter().map(|voter| self.files_of(voter))).await)
    }

    async fn files_of(&self, node: &PeerAddress) -> Option<MemberFiles> {
        if node.node_id == self.ledger.status().node_id {
            return self.files_for_member().await;
        }
        // Do not wait for a node that was silent in the last comparison.
        if self.comparisons.known.lock().get(&node.node_id).is_some_and(Result::is_err) {
            return None;
        }
        self.ask_node(node, NodeTopic::Files, &(), ANSWERED_WITHIN).await.ok()
    }

    fn voters(&self) -> Vec<PeerAddress> {
        let members = self.cluster.members_known_here().members.into_iter();
        members
            .filter(|member| member.role == MemberRole::Voter)
            .map(|member| PeerAddress { node_id: member.node_id, address: member.address })
            .collect()
    }
}
