//! What nodes send each other, what they learn from it, and what they report.

use std::assert_matches;

use openraft::ChangeMembers;
use openraft::vote::RaftLeaderId as _;
use tokio::time::sleep;

use super::super::peers::VoteRequest;
use super::super::peers::{Envelope, PeerAddress, PeerRefusal, Request, Response};
use super::super::store::{Acknowledged, PeerRecord};
use super::super::types::{Member, Vote};
use super::messages::deliver;
use super::world::{World, simulate};
use super::*;
use crate::{Command, Entry, Membership as _, Unavailable};

/// Creates the voters 1, 2 and 3, of which the first leads, and the learner 4. Only the leader
/// talks to a learner by itself.
async fn create_cluster(world: &World) {
    world.create_cluster(3).await;
    world.add_learner(4).await;
    world.node(1).transfer_leader(Some(NodeId(1))).await.unwrap();
    world.converged().await;
}

/// Returns `true` if one node gets an answer from another.
async fn reaches(world: &World, from: u64, to: u64) -> bool {
    let to = PeerAddress { node_id: NodeId(to), address: format!("node-{to}") };
    world.node(from).peers.ask(&to, &Request::Members, Duration::from_secs(1)).await.is_ok()
}

#[test]
fn a_node_moves_although_the_majority_needs_it() {
    simulate(1, |world| async move {
        create_cluster(&world).await;
        world.crash(3).await;
        // Without this entry, it cannot be elected and record its address as the leader.
        assert!(world.node(1).spend(spend(2, 1, 2)).await.unwrap().is_ok());
        world.crash(2).await;
        // No leader is left to append the new address.
        world.crash(1).await;
        world.start(1).await;
        world.move_machine(3, "elsewhere");
        world.start(3).await;
        wait_secs(10).await;
        assert!(world.node(1).spend(spend(1, 1, 1)).await.unwrap().is_ok());
        assert_eq!(world.node(1).applied.member(NodeId(3)).unwrap().address, "elsewhere");
    });
}

/// It applies nothing until there is a leader, and only it can become one.
#[test]
fn a_node_that_has_just_started_reaches_a_member_that_moved_after_its_snapshot() {
    simulate(1, |world| async move {
        create_cluster(&world).await;
        world.node(1).raft.trigger().snapshot().await.unwrap();
        world.crash(2).await;
        world.move_machine(2, "elsewhere");
        world.start(2).await;
        wait_secs(10).await;
        world.crash(3).await;
        world.isolate(2);
        let raft = world.node(1).raft.clone();
        tokio::spawn(async move { raft.client_write(Entry::default()).await });
        sleep(Duration::from_millis(100)).await;
        world.crash(1).await;
        world.heal();
        let ledger = world.start(1).await;
        assert_eq!(ledger.applied.member(NodeId(2)).unwrap().address, "node-2");
        wait_secs(10).await;
        assert!(ledger.spend(spend(1, 1, 1)).await.unwrap().is_ok());
    });
}

/// It sends no more heartbeats, whose answers would tell it of its successor.
#[test]
fn a_leader_that_hands_over_before_its_new_address_is_recorded_finds_its_successor() {
    simulate(1, |world| async move {
        create_cluster(&world).await;
        let raft = world.node(1).raft.clone();
        let earlier = [(NodeId(1), Member { address: "earlier".to_owned() })];
        raft.change_membership(ChangeMembers::SetNodes(earlier.into()), false).await.unwrap();
        raft.trigger().transfer_leader(NodeId(2)).await.unwrap();
        // The entries that are under way get no such answer either.
        while world.node(2).view.leader().is_some_and(|leader| leader.node_id == NodeId(1)) {
            sleep(Duration::from_micros(100)).await;
        }
        world.isolate(1);
        wait_secs(5).await;
        world.heal();
        wait_secs(15).await;
        assert_eq!(world.node(1).status().leader, Some(NodeId(2)));
    });
}

#[test]
fn idle_nodes_send_and_write_little() {
    simulate(1, |world| async move {
        create_cluster(&world).await;
        let asked = world.messages(4, 1);
        wait_secs(10).await;
        assert_eq!(world.messages(4, 1), asked, "a learner that hears the leader asks nothing");
        world.node(1).remove(nodes([4])).await.unwrap();
        wait_secs(5).await;
        let counts = || {
            let messages = [(2, 3), (4, 1), (4, 2)].map(|(from, to)| world.messages(from, to));
            (messages, world.disks(2)[2].syncs())
        };
        let (messages, syncs) = counts();
        wait_secs(60).await;
        let (later, later_syncs) = counts();
        let [between_followers, to_leader, to_follower] = [0, 1, 2].map(|n| later[n] - messages[n]);
        assert!((45..=60).contains(&between_followers), "{between_followers}");
        // A node that hears no leader asks all who may lead by now whether it is still a member.
        assert!((20..=30).contains(&to_leader), "{to_leader}");
        assert_eq!(to_follower, to_leader);
        // Two files every 10 s.
        assert!(later_syncs - syncs <= 2 * 6, "{}", later_syncs - syncs);
    });
}

#[test]
fn an_error_with_a_node_is_reported_until_it_answers() {
    simulate(1, |world| async move {
        create_cluster(&world).await;
        world.cut(2, 4);
        assert!(!reaches(&world, 2, 4).await);
        assert_eq!(world.node(2).peer_errors().len(), 1);
        world.heal();
        assert!(reaches(&world, 2, 4).await);
        assert_eq!(world.node(2).peer_errors(), []);
    });
}

#[test]
fn a_restarted_node_introduces_itself_and_an_old_disk_is_reported() {
    for (from, to) in [(2, 4), (4, 2)] {
        simulate(1, |world| async move {
            create_cluster(&world).await;
            world.stop(2).await;
            let old = world.copy_disks(2);
            for _ in 0..2 {
                world.start(2).await;
                assert!(reaches(&world, from, to).await, "{from} to {to}");
                world.crash(2).await;
            }
            world.replace_disks(2, old);
            world.start(2).await;
            assert!(!reaches(&world, from, to).await, "{from} to {to}");
            let errors = world.node(4).peer_errors();
            assert_matches!(&errors[..], [one] if one.cause.contains("old disk"), "{errors:?}");
        });
    }
}

/// This happens if its machine is put back to a snapshot of its memory.
#[test]
fn a_node_learns_from_an_answer_that_it_has_forgotten_something() {
    simulate(1, |world| async move {
        create_cluster(&world).await;
        assert!(reaches(&world, 2, 4).await);
        let acknowledged = Acknowledged::new(Some(Vote::new(99, NodeId(1))), None);
        let record = PeerRecord { incarnation: world.last_start(2), acknowledged };
        world.node(4).peers.incarnations.update(NodeId(2), record);
        assert!(!world.node(2).peers.is_old());
        reaches(&world, 2, 4).await;
        assert!(world.node(2).peers.is_old());
    });
}

#[test]
fn refuses_a_sender_that_lacks_the_state_version() {
    simulate(1, |world| async move {
        create_cluster(&world).await;
        let head = world.node(2).peers.head(NodeId(1), None).unwrap();
        let head = Envelope { newest_version: StateVersion::FIRST, ..head };
        let answer = deliver(&world, &head, &Request::Members).await;
        assert_matches!(answer, Response::Refused(PeerRefusal::StateVersion(_)));
    });
}

#[test]
fn a_candidate_need_not_be_a_member_if_its_log_reaches_the_membership() {
    simulate(1, |world| async move {
        create_cluster(&world).await;
        let head = world.node(4).peers.head(NodeId(1), None).unwrap();
        world.node(1).remove(nodes([4])).await.unwrap();
        let known = world.node(1).view.metrics(|metrics| *metrics.membership_config.log_id());
        for (last, is_heard) in [(None, false), (known, true)] {
            let request = Request::PreVote(VoteRequest::new(Vote::new(99, NodeId(4)), last));
            let answer = deliver(&world, &head, &request).await;
            assert_eq!(matches!(answer, Response::Vote(_)), is_heard, "{answer:?}");
        }
    });
}

#[test]
fn a_node_takes_an_offered_leadership_only_if_its_clock_is_right() {
    for (ahead, takes_it) in [(0, true), (3_600, false)] {
        simulate(1, |world| async move {
            create_cluster(&world).await;
            world.set_clock(2, ahead);
            wait_secs(2).await;
            world.node(1).raft.trigger().transfer_leader(NodeId(2)).await.unwrap();
            let mut has_led = false;
            for _ in 0..2_000 {
                sleep(Duration::from_millis(1)).await;
                has_led |= world.node(2).is_leader();
            }
            assert_eq!(has_led, takes_it);
        });
    }
}

#[test]
fn a_follower_forwards_its_own_spends_and_no_others() {
    simulate(1, |world| async move {
        create_cluster(&world).await;
        let follower = world.node(2);
        assert!(follower.spend(spend(1, 9, 1)).await.unwrap().is_ok());
        let (command, since) = (Command::Spend(spend(1, 9, 2)), follower.forwarder.log_time());
        let refused = follower.batcher.submit_for_peer(vec![command], since).await;
        assert_eq!(refused, [Err(LedgerError::Unavailable(Unavailable::NotLeader))]);
        assert_eq!(follower.spends_forwarded(), 1);
        assert_eq!(follower.view.established_leader(), None);
        assert_eq!(
            world.node(1).view.established_leader().map(|id| *id.node_id()),
            Some(NodeId(1))
        );
    });
}

#[test]
fn a_leader_has_up_to_four_entries_under_way() {
    simulate(1, |world| async move {
        create_cluster(&world).await;
        let leader = world.node(1);
        assert!(leader.spend(spend(1, 9, 0)).await.unwrap().is_ok());
        let last = || leader.view.metrics(|metrics| metrics.last_log_index.unwrap());
        let before = last();
        world.isolate(1);
        for request in 1..9 {
            let leader = Arc::clone(&leader);
            tokio::spawn(async move { leader.spend(spend(1, 9, request)).await });
            sleep(Duration::from_millis(10)).await;
        }
        assert_eq!(last(), before + 4);
    });
}
