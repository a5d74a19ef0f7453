//! Nodes that join and leave by themselves, and voters that the leader maintains.

use futures_util::FutureExt as _;
use futures_util::future::join_all;
use tokio::time::{Instant, sleep};

use super::upgrade::{later_jeton, restart_with};
use super::world::{World, simulate};
use super::*;
use crate::autopilot::VoterCount;
use crate::{MemberTraits, Membership as _, MembershipError, RegistryChange};

pub(super) const PERSISTENT: MemberTraits = MemberTraits { is_ephemeral: false, hosts_vpn: false };
const EPHEMERAL: MemberTraits = MemberTraits::EPHEMERAL;

/// Waits until `holds`, and fails if that takes more than `seconds`.
pub(super) async fn within(seconds: u64, what: &str, holds: impl Fn() -> bool) {
    let give_up = Instant::now() + Duration::from_secs(seconds);
    while !holds() {
        assert!(Instant::now() < give_up, "not within {seconds} s: {what}");
        sleep(Duration::from_millis(20)).await;
    }
}

impl World {
    pub(super) async fn start_new(&self, node: u64, address: &str) {
        self.add_machine(node);
        self.move_machine(node, address);
        self.start(node).await;
    }

    /// Records that no member hosts a VPN server.
    pub(super) async fn report_no_servers(&self) {
        let members = self.members().into_iter().map(NodeId);
        let reports = members.map(|node| RegistryChange::SetHostsVpn { node, hosts_vpn: false });
        self.node(1).register(reports.collect()).await.unwrap();
    }

    pub(super) async fn join(&self, node: u64, traits: MemberTraits) {
        self.join_at(node, format!("node-{node}"), traits).await;
    }

    /// Starts a new node, and has a voter admit it. Successive nodes ask different voters.
    async fn join_at(&self, node: u64, address: String, traits: MemberTraits) {
        self.start_new(node, &address).await;
        let voters: Vec<_> = self.voters().into_iter().filter_map(|id| self.running(id)).collect();
        let voter = &voters[usize::try_from(node).unwrap() % voters.len()];
        voter.admit(NodeId(node), address, traits).await.unwrap();
    }

    /// Returns what `node` has for the audit log, with short ids.
    fn audit(&self, node: u64) -> Vec<String> {
        let ledger = self.node(node);
        let lines = std::iter::from_fn(|| ledger.next_automatic_change().now_or_never()?);
        lines.map(|line| line.replace("000000000000000", "")).collect()
    }
}

#[test]
fn ten_nodes_join_at_once_through_different_members_and_never_vote() {
    simulate(1, async |world| {
        world.inner().voters = VoterCount::new(5);
        world.create_cluster(3).await;
        world.converged().await;
        let began = Instant::now();
        join_all((4..14).map(|node| world.join(node, EPHEMERAL))).await;
        world.converged().await;
        assert!(began.elapsed() < Duration::from_secs(3), "{:?}", began.elapsed());

        let ledger = world.node(2);
        let listed = ledger.members().await.members;
        assert_eq!(listed.iter().filter(|member| member.traits == EPHEMERAL).count(), 10);
        let refused = Err(MembershipError::IsEphemeral(NodeId(4)));
        assert_eq!(ledger.promote(nodes([4, 5])).await, refused);
        assert_eq!(ledger.replace(NodeId(3), NodeId(4)).await, refused);
        wait_secs(12).await;
        assert_eq!(world.voters().len(), 3);
    });
}

#[test]
fn an_ephemeral_node_is_removed_when_it_leaves_has_a_successor_or_is_silent_for_a_minute() {
    simulate(1, async |world| {
        world.create_cluster(1).await;
        join_all((2..5).map(|node| world.join(node, EPHEMERAL))).await;
        world.converged().await;
        for _ in 0..2 {
            world.node(2).leave().await.unwrap();
        }
        world.destroy(4).await;
        world.join_at(5, world.destroy(3).await, EPHEMERAL).await;
        for second in 0..59 {
            assert_eq!(world.node(1).peer_errors(), []);
            assert!(second < 2 || world.members() == [1, 4, 5].into());
            wait_secs(1).await;
        }
        wait_secs(2).await;
        assert_eq!(world.members(), [1, 5].into());
        let silent = [3, 4].map(|node| format!("removed {node}, which did not answer"));
        assert_eq!(world.audit(1), ["removed 2, which left", &silent[0], &silent[1]]);
    });
}

#[test]
fn nothing_grows_as_ephemeral_nodes_come_and_go_and_a_forgotten_one_is_harmless() {
    simulate(1, async |world| {
        world.create_cluster(1).await;
        let ledger = world.node(1);
        world.join(2, EPHEMERAL).await;
        world.converged().await;
        world.suspend(2, false);
        let mut sizes = Vec::new();
        for round in [200..300, 300..310] {
            for node in round.clone() {
                world.join(node, EPHEMERAL).await;
                within(5, "it is ready", || world.node(node).status().ready.is_ok()).await;
                world.node(node).leave().await.unwrap();
                world.destroy(node).await;
            }
            wait_secs(11).await;
            for node in round.chain([2]).map(NodeId) {
                assert_eq!(ledger.peers.incarnations.peer(node), None);
                assert!(ledger.peers.reports.of(node).is_none());
            }
            assert_eq!(ledger.peers.before_proposal().0.len(), 0);
            let remembered = ledger.copy().state.nodes().ephemeral().count();
            sizes.push((remembered, world.disks(1)[2].files()["runs"].len()));
        }
        assert_eq!(sizes[0], sizes[1]);

        world.resume(2);
        let spent = world.call(2, async |it| it.spend(spend(1, 1, 1)).await).await.unwrap();
        assert!(spent.is_err());
        within(10, "it knows", || world.node(2).is_removed()).await;
        assert_eq!(ledger.spend(spend(1, 1, 2)).await.unwrap().unwrap().used(), 1);
    });
}

#[test]
fn a_cluster_grows_to_three_voters_and_survives_the_loss_of_each_disk_in_turn() {
    simulate(1, async |world| {
        world.inner().voters = VoterCount::new(3);
        world.create_cluster(1).await;
        world.report_no_servers().await;
        assert!(world.node(1).spend(spend(1, 1, 1)).await.unwrap().is_ok());
        world.join(2, PERSISTENT).await;
        world.join(3, MemberTraits::UNKNOWN).await;
        wait_secs(9).await;
        assert_eq!(world.voters().len(), 1);
        wait_secs(2).await;
        assert_eq!(world.audit(1), ["promoted 2, 3"]);

        for (old, new) in [(2, 4), (1, 5), (3, 6)] {
            world.join_at(new, world.destroy(old).await, PERSISTENT).await;
            within(1, "the successor votes", || !world.voters().contains(&old)).await;
        }
        wait_secs(5).await;
        assert_eq!(world.voters(), [4, 5, 6].into());
        assert_eq!(world.members(), [3, 4, 5, 6].into(), "node 3 may have a VPN server");
        assert_eq!(world.node(6).spend(spend(1, 1, 2)).await.unwrap(), Err(SpendRefusal::UsedUp));
    });
}

#[test]
fn a_voter_is_demoted_after_five_minutes_under_one_leader() {
    simulate(1, async |world| {
        world.inner().voters = VoterCount::new(3);
        world.create_cluster(3).await;
        world.join(4, PERSISTENT).await;
        world.crash(3).await;
        wait_secs(20).await;
        world.node(1).transfer_leader(Some(NodeId(2))).await.unwrap();
        wait_secs(298).await;
        assert_eq!(world.voters(), [1, 2, 3].into());
        wait_secs(4).await;
        assert_eq!(world.audit(2), ["promoted 4 and demoted 3, which did not answer"]);
        world.start(3).await;
        world.converged().await;
        assert_eq!((world.voters(), world.members().len()), ([1, 2, 4].into(), 4));
    });
}

#[test]
fn a_spare_replaces_a_voter_whose_log_hangs_so_that_another_voter_may_fail() {
    simulate(1, async |world| {
        world.inner().voters = VoterCount::new(3);
        world.create_cluster(3).await;
        world.join(4, PERSISTENT).await;
        world.hang_log(3);
        within(310, "the spare votes", || world.voters() == [1, 2, 4].into()).await;
        world.crash(2).await;
        assert!(world.node(1).spend(spend(1, 1, 1)).await.unwrap().is_ok());
    });
}

#[test]
fn a_leader_without_a_majority_removes_nobody() {
    simulate(1, async |world| {
        world.create_cluster(3).await;
        world.join(4, EPHEMERAL).await;
        world.converged().await;
        (1..=4).for_each(|node| world.isolate(node));
        wait_secs(70).await;
        assert_eq!(world.all(|ledger| ledger.view.members().len()), [4].into());
    });
}

#[test]
fn a_removed_node_finds_out_although_it_does_not_know_the_new_leader() {
    simulate(1, async |world| {
        world.create_cluster(3).await;
        world.join(4, PERSISTENT).await;
        world.converged().await;
        world.stop(4).await;
        world.join(5, PERSISTENT).await;
        let ledger = world.node(1);
        ledger.remove(nodes([4])).await.unwrap();
        ledger.replace(NodeId(3), NodeId(5)).await.unwrap();
        world.converged().await;
        ledger.transfer_leader(Some(NodeId(5))).await.unwrap();
        world.start(4).await;
        within(6, "both know", || [3, 4].iter().all(|id| world.node(*id).is_removed())).await;
        assert_eq!(world.all(RaftLedger::is_removed), [false].into());
    });
}

#[test]
fn a_new_member_that_reaches_only_a_former_leader_does_not_take_itself_for_removed() {
    simulate(1, async |world| {
        world.create_cluster(3).await;
        world.converged().await;
        world.isolate(1);
        wait_secs(5).await;
        world.join(4, PERSISTENT).await;
        wait_secs(2).await;
        for other in [2, 3] {
            world.cut(other, 4);
        }
        wait_secs(10).await;
        assert!(world.node(4).peers.refusal().is_some());
        assert!(!world.node(4).is_removed());
    });
}

#[test]
fn only_a_running_ephemeral_node_delays_a_new_state_version() {
    simulate(1, async |world| {
        world.create_cluster(1).await;
        world.join(2, EPHEMERAL).await;
        world.converged().await;
        restart_with(&world, 1, &later_jeton()).await;
        wait_secs(15).await;
        assert_eq!(world.converged().await.version(), StateVersion::NEWEST);
        world.destroy(2).await;
        within(6, "the upgrade", || world.node(1).applied.version() == later_jeton().0).await;
    });
}

#[test]
fn the_clocks_of_ephemeral_nodes_do_not_outvote_the_voters() {
    for voters in [1, 3] {
        simulate(1, async |world| {
            world.create_cluster(voters).await;
            for node in 4..9 {
                world.join(node, EPHEMERAL).await;
                world.set_clock(node, 3_600);
            }
            wait_secs(5).await;
            let status = world.node(1).status();
            assert_eq!((status.ready, status.leader), (Ok(()), Some(NodeId(1))));
            assert!(status.log_time.get().abs_diff(world.true_time()) <= 2);
        });
    }
}
