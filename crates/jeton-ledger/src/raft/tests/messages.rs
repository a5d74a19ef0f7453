//! What a node believes of the messages that reach it, and when it takes part.

use std::assert_matches;
use std::pin::pin;
use std::time::Duration;

use futures_util::FutureExt as _;
use tokio::time::sleep;

use super::super::peers::VoteRequest;
use super::super::peers::{
    Envelope, MESSAGE_FORMATS, PeerAddress, Request, Response, decode_body, decode_head, encode,
};
use super::super::store::{History, PeerRecord};
use super::super::types::Vote;
use super::world::{World, simulate};
use super::{nodes, spend, token_of, *};
use crate::{Command, Membership as _, NodeId, Revocation};

/// Has a message arrive, and returns the answer.
pub(super) async fn deliver(world: &World, head: &Envelope, request: &Request) -> Response {
    let message = encode(*MESSAGE_FORMATS.end(), head, request).unwrap();
    let answer = world.node(head.to.0).receive(head.from, &message).await;
    decode_body(decode_head(&answer, &MESSAGE_FORMATS).unwrap().2).unwrap()
}

/// The sender was told that the first copy had no effect.
#[test]
fn a_second_copy_of_a_refused_forward_is_never_carried_out() {
    simulate(1, |world| async move {
        world.create_cluster(3).await;
        let leader = world.leader().await;
        let sender = world.node(1 + leader % 3);
        let since = sender.forwarder.log_time();
        let forward = Request::Forward(since, vec![Command::Spend(spend(1, 3, 1))]);
        let before = sender.peers.head(NodeId(leader), None).unwrap();
        drop(sender);
        world.crash(before.from.0).await;

        // After a restart, the sender has to introduce itself first.
        let incarnation = before.incarnation + 1;
        let first = Envelope { incarnation, ..before.clone() };
        let history = History::new(vec![before.incarnation, incarnation], before.acknowledged);
        let number = before.number + 1;
        let second = Envelope { number, introduction: Some(history), ..first.clone() };
        assert_matches!(deliver(&world, &first, &forward).await, Response::Introduce);
        let introduced = deliver(&world, &second, &Request::Members).await;
        assert_matches!(introduced, Response::MembersWithTraits(_));
        let again = deliver(&world, &first, &forward).await;
        assert_matches!(again, Response::Failed(_));
        assert!(world.converged().await.token(spend(1, 3, 1).token).is_none());
    });
}

#[test]
fn a_node_believes_a_member_or_a_removed_node_that_it_has_forgotten_something() {
    // A member, and a node that is none by its log.
    for claims in [2, 4] {
        simulate(1, |world| async move {
            world.create_cluster(3).await;
            world.add_learner(4).await;
            world.node(1).transfer_leader(Some(NodeId(3))).await.unwrap();
            let head = world.node(claims).peers.head(NodeId(1), None).unwrap();
            world.node(1).remove(nodes([4])).await.unwrap();
            world.converged().await;
            // It names a start that this node does not remember.
            let known = PeerRecord { incarnation: 99, ..head.known_receiver.unwrap() };
            let head = Envelope { known_receiver: Some(known), ..head };
            deliver(&world, &Envelope { ledger_id: [0; 16], ..head.clone() }, &Request::Members)
                .await;
            assert!(!world.node(1).peers.is_old(), "by a node of another ledger");
            deliver(&world, &head, &Request::Members).await;
            assert!(world.node(1).peers.is_old(), "by node {claims}");
            assert!(world.node(1).status().ready.is_err(), "by node {claims}");

            // One that has forgotten something neither leads nor votes.
            assert!(world.node(1).peers.why_not_lead().is_some());
            let vote = Request::Vote(VoteRequest::new(Vote::new(99, NodeId(2)), None));
            let to = PeerAddress { node_id: NodeId(1), address: "node-1".to_owned() };
            let answer = world.node(2).peers.ask(&to, &vote, Duration::from_secs(1)).await;
            assert!(!matches!(answer, Ok(Response::Vote(_))), "after the claim of node {claims}");
        });
    }
}

#[test]
fn nodes_learn_the_clocks_of_others_from_requests_and_from_answers() {
    simulate(1, |world| async move {
        world.create_cluster(1).await;
        // The learner only answers, and the leader only asks.
        world.add_learner(2).await;
        wait_secs(30).await;
        for (node, other) in [(1, 2), (2, 1)] {
            let peers = &world.node(node).peers;
            let ahead = peers.reports.offset(NodeId(other), peers.clock.now());
            assert_eq!(ahead, Some(0), "node {other}, by node {node}");
        }
    });
}

#[test]
fn a_clock_is_compared_with_the_median_of_the_others() {
    simulate(1, |world| async move {
        world.create_cluster(3).await;
        world.add_learner(4).await;
        let peers = &world.node(1).peers;
        let now = peers.clock.now();
        for (other, ahead) in [(2, 100), (3, 7_200), (4, 3_600)] {
            let head = Envelope::first([7; 16], NodeId(other), NodeId(1));
            peers.reports.note(Envelope { clock: now.plus(ahead), ..head }, now);
        }
        assert_eq!(peers.others_ahead(), Some(3_600));
    });
}

#[test]
fn a_node_whose_removal_was_never_committed_is_ready_again() {
    simulate(1, |world| async move {
        world.create_cluster(3).await;
        world.add_learner(4).await;
        let leader = world.leader().await;
        let voters = (1..=3).filter(|node| *node != leader).collect::<Vec<_>>();
        for voter in &voters {
            for cut_off in [leader, 4] {
                world.cut(*voter, cut_off);
                world.cut(cut_off, *voter);
            }
        }
        let ledger = world.node(leader);
        let removal = tokio::spawn(async move { ledger.remove(nodes([4])).await });
        wait_secs(8).await;
        let why = world.node(4).status().ready.unwrap_err().to_string();
        assert!(why.contains("not a member"), "{why}");
        // The leader lists what is committed.
        assert_eq!(world.node(leader).members_known_here().members.len(), 4);

        world.heal();
        removal.await.unwrap().unwrap_err();
        assert_eq!(world.converged().await.version(), StateVersion::NEWEST);
        assert_eq!(world.node(4).status().ready, Ok(()));
    });
}

#[test]
fn a_commit_that_a_leader_notices_late_does_not_make_it_fresh() {
    simulate(1, |world| async move {
        world.create_cluster(3).await;
        let leader = world.leader().await;
        let ledger = world.node(leader);
        let within = Duration::from_secs(60);
        let mut writing = pin!(ledger.forwarder.write_if_quiet(Duration::ZERO, within));
        assert!(writing.as_mut().now_or_never().is_none());
        wait_secs(1).await;
        world.isolate(leader);
        wait_secs(30).await;
        writing.await;
        assert!(ledger.status().staleness.is_stale());
    });
}

/// No other node has to confirm anything, but its log is longer than its snapshot.
#[test]
fn a_restarted_sole_voter_vouches_for_nothing_older_than_its_log() {
    for seed in 0..10 {
        simulate(seed, |world| async move {
            world.create_cluster(1).await;
            world.add_learner(2).await;
            let (ledger, token) = (world.node(1), token_of(&spend(1, 9, 0)));
            assert!(ledger.spend(spend(1, 9, 1)).await.unwrap().is_ok());
            ledger.compact().await.unwrap();
            let revocation = Revocation::Token { nonce: token.id().nonce, expires_at: None };
            ledger.revoke(revocation).await.unwrap();
            drop(ledger);
            world.crash(1).await;
            let ledger = world.start(1).await;
            let standing = loop {
                if let Ok(standing) = ledger.standing(&token) {
                    break standing;
                }
                sleep(Duration::from_micros(100)).await;
            };
            assert!(standing.revoked);
        });
    }
}

#[test]
fn a_node_with_a_wrong_clock_is_not_elected_after_a_crash_of_the_leader() {
    for seed in 0..10 {
        simulate(seed, |world| async move {
            world.create_cluster(3).await;
            let leader = world.leader().await;
            let [wrong, right] = [1 + leader % 3, 1 + (leader + 1) % 3];
            world.set_clock(wrong, 3_600);
            wait_secs(2).await;
            world.crash(leader).await;
            for _ in 0..500 {
                sleep(Duration::from_millis(10)).await;
                assert!(!world.node(wrong).is_leader(), "seed {seed}");
            }
            assert_eq!(world.leader().await, right);
        });
    }
}
