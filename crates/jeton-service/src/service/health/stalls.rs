//! The members that answer, but make no progress. Only the leader sees that, so the others ask it.

use std::sync::Arc;
use std::time::Duration;

use jeton_core::problem::{Problem, ProblemName};
use jeton_ledger::{MemberList, StalledMember};
use jeton_net::peers::calls::NodeTopic;
use tokio::time::sleep;

use super::node::level_at;
use crate::service::Service;

const ASK_EVERY: Duration = Duration::from_secs(5);
const ANSWERED_WITHIN: Duration = Duration::from_secs(3);

impl Service {
    /// Keeps the leader's list of stalled members current. Never returns.
    pub(crate) async fn follow_stalls(&self) {
        loop {
            sleep(ASK_EVERY).await;
            let leader = self.ledger.status().leader;
            let leader = self.other_nodes().into_iter().find(|node| Some(node.node_id) == leader);
            let mut stalled: Vec<StalledMember> = Vec::new();
            if let Some(leader) = leader {
                // A leader that does not answer is a problem of its own.
                let asked = self.ask_node(&leader, NodeTopic::Stalls, &(), ANSWERED_WITHIN).await;
                stalled = asked.unwrap_or_default();
            }
            self.surveys.leader_stalls.store(Arc::new(stalled));
        }
    }

    pub(super) fn stall_problems(&self, list: &MemberList) -> Vec<Problem> {
        let status = self.ledger.status();
        if status.leader == Some(status.node_id) {
            problems(&self.cluster.stalled_members(), list)
        } else {
            problems(&self.surveys.leader_stalls.load(), list)
        }
    }
}

/// Returns a problem for each of `stalled` that is a member, and is not known to have caught up.
fn problems(stalled: &[StalledMember], list: &MemberList) -> Vec<Problem> {
    let problem = |StalledMember { node_id, seconds }: &StalledMember| {
        let member = list.members.iter().find(|it| it.node_id == *node_id && it.lag != Some(0))?;
        let cause = format!(
            "node {node_id} at {} is behind the leader, and has made no progress for {seconds} s",
            member.address
        );
        let remedy = "check its disk, and that the network from the leader carries large packets and \
                      at least 300 kbit/s";
        let problem = Problem::fault(cause).named(ProblemName::NodeStalled).with_remedy(remedy);
        Some(Problem { level: level_at(member), ..problem })
    };
    stalled.iter().filter_map(problem).collect()
}

#[cfg(test)]
mod tests {
    use jeton_ledger::{MemberRole, MemberStatus, NodeId};

    use super::*;

    #[test]
    fn a_stalled_member_is_a_fault_until_it_has_caught_up_or_is_removed() {
        let stalled = [StalledMember { node_id: NodeId(2), seconds: 25 }];
        for (id, lag, faults) in [(2, Some(232), 1), (2, None, 1), (2, Some(0), 0), (3, None, 0)] {
            let member = MemberStatus {
                node_id: NodeId(id),
                address: "far:7443".to_owned(),
                role: MemberRole::Learner,
                is_leader: false,
                lag,
                last_contact: None,
                clock_offset: None,
                version: None,
                traits: jeton_ledger::MemberTraits::UNKNOWN,
            };
            let list =
                MemberList { members: vec![member], is_by_leader: true, is_half_changed: false };
            let found = problems(&stalled, &list);
            assert_eq!(found.len(), faults, "{id}: {lag:?}");
            assert!(found.iter().all(|it| it.is_fault() && it.is_named(ProblemName::NodeStalled)));
        }
    }
}
