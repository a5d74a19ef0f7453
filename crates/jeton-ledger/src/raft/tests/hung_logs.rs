//! Members that answer messages, but whose log stores nothing.

use jeton_core::os::disk_fault::DiskFault;

use super::autopilot::{PERSISTENT, within};
use super::processor::DiskDelays;
use super::world::{World, simulate};
use super::*;
use crate::autopilot::{ANSWERED, VoterCount};
use crate::{Membership as _, MembershipError};

/// How long the leader may need to notice a hung log: a second until its next entry, three until the
/// log counts as hung, and two until the last answer is too old.
const NOTICED_WITHIN_S: u64 = 7;

impl World {
    fn delay_log(&self, node: u64, log: Duration) {
        self.slow_down_disks(node, DiskDelays { log, ..DiskDelays::default() });
    }

    pub(super) fn hang_log(&self, node: u64) {
        self.delay_log(node, Duration::MAX);
    }

    fn repair_log(&self, node: u64) {
        self.delay_log(node, Duration::ZERO);
    }

    /// Returns `true` if node 1, which leads, lists `node` with a recent answer.
    fn is_listed_up(&self, node: u64) -> bool {
        let members = self.node(1).members_known_here().members;
        let member = members.iter().find(|member| member.node_id == NodeId(node)).unwrap();
        member.last_contact.is_some_and(|ago| ago <= ANSWERED)
    }

    fn terms(&self) -> BTreeSet<u64> {
        self.all(|ledger| ledger.view.metrics(|metrics| metrics.current_term))
    }
}

#[test]
fn a_voter_whose_log_hangs_is_down_and_gets_no_leadership_until_its_disk_is_back() {
    simulate(1, async |world| {
        world.create_cluster(3).await;
        world.converged().await;
        let (leader, terms) = (world.node(1), world.terms());

        world.hang_log(3);
        within(NOTICED_WITHIN_S, "it is down", || !world.is_listed_up(3)).await;
        let refused = leader.transfer_leader(Some(NodeId(3))).await;
        assert_eq!(refused, Err(MembershipError::Silent(NodeId(3))));
        wait_secs(25).await;
        assert!(!world.is_listed_up(3));
        // A node that ignored its leader would stand for election.
        assert_eq!(world.node(3).status().leader, Some(NodeId(1)));
        assert_eq!(leader.stalled_members(), [], "one cause is one problem");
        assert!(leader.spend(spend(1, 1, 1)).await.unwrap().is_ok());

        world.repair_log(3);
        within(2, "it is up", || world.is_listed_up(3)).await;
        world.converged().await;
        assert_eq!(world.terms(), terms);
        leader.transfer_leader(Some(NodeId(3))).await.unwrap();
    });
}

#[test]
fn a_voter_whose_log_waits_for_space_is_down_until_there_is_space() {
    simulate(1, async |world| {
        world.create_cluster(3).await;
        let [log, ..] = world.disks(3);
        log.fill(0);
        // These use up the space that the log has kept back.
        for request in 0..600 {
            assert!(world.node(1).spend(spend(1, 1_000, request)).await.unwrap().is_ok());
        }
        within(NOTICED_WITHIN_S, "it is down", || !world.is_listed_up(3)).await;
        log.fill(1024 * 1024);
        within(5, "it is up", || world.is_listed_up(3)).await;
    });
}

#[test]
fn a_learner_whose_log_hangs_is_promoted_by_nobody_until_its_disk_is_back() {
    simulate(1, async |world| {
        world.inner().voters = VoterCount::new(3);
        world.create_cluster(1).await;
        world.join(2, PERSISTENT).await;
        world.join(3, PERSISTENT).await;
        world.converged().await;

        world.hang_log(3);
        wait_secs(15).await;
        let refused = world.node(1).promote(nodes([2, 3])).await;
        assert_eq!(refused, Err(MembershipError::Silent(NodeId(3))));
        assert_eq!(world.voters(), [1].into());

        world.repair_log(3);
        within(13, "both vote", || world.voters().len() == 3).await;
    });
}

#[test]
fn syncs_of_two_seconds_cause_no_election_and_put_no_voter_down() {
    for slow in [&[3][..], &[1], &[1, 2, 3]] {
        simulate(1, async |world| {
            world.create_cluster(3).await;
            world.converged().await;
            let terms = world.terms();
            for node in slow {
                world.delay_log(*node, Duration::from_secs(2));
            }
            for _ in 0..20 {
                wait_secs(1).await;
                assert!(world.is_listed_up(2) && world.is_listed_up(3), "{slow:?}");
            }
            assert_eq!(world.terms(), terms, "{slow:?}");
        });
    }
}

#[test]
fn a_leader_whose_log_hangs_leads_on_with_the_other_voters_and_can_hand_over() {
    simulate(1, async |world| {
        world.create_cluster(3).await;
        world.converged().await;
        let terms = world.terms();

        world.hang_log(1);
        wait_secs(20).await;
        assert_eq!(world.node(1).status().disk, Some(DiskFault::Hung));
        assert!(world.node(2).spend(spend(1, 2, 1)).await.unwrap().is_ok());
        assert_eq!(world.terms(), terms);

        // The old leader cannot store its new vote, so it may be unable to report the result.
        let _ = world.node(2).transfer_leader(Some(NodeId(2))).await;
        assert!(world.node(2).is_leader());
        assert!(world.node(2).spend(spend(1, 2, 2)).await.unwrap().is_ok());
    });
}
