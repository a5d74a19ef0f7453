//! Spends under a single fault.

use std::assert_matches;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use tokio::time::{Instant, sleep, timeout};

use super::super::peers::{Request, Response};
use super::messages::deliver;
use super::network::NetworkFaults;
use super::sim_disk::DiskFailure;
use super::world::simulate;
use super::{spend, *};
use crate::{Command, Membership as _};

#[test]
fn a_repeated_request_whose_response_was_lost_counts_once() {
    simulate(1, |world| async move {
        world.create_cluster(3).await;
        let leader = world.leader().await;
        let node = 1 + leader % 3;
        // Until then, the node does not know the time of the log.
        sleep(Duration::from_secs(2)).await;
        // Requests arrive; responses do not.
        world.cut(leader, node);
        let ledger = world.node(node);
        let began = Instant::now();
        let spending = tokio::spawn(async move { ledger.spend(spend(1, 3, 1)).await });
        sleep(Duration::from_millis(900)).await;
        let counted = world.node(leader).applied.show(|s| s.token(spend(1, 3, 1).token));
        assert_eq!(counted.unwrap().used, 1, "the leader has not counted the use once");
        assert!(!spending.is_finished());
        world.heal();
        let grant = spending.await.unwrap().unwrap().unwrap();
        assert_eq!(grant.used(), 1);
        assert!(began.elapsed() < Duration::from_secs(5));
        assert_eq!(world.converged().await.token(spend(1, 3, 1).token).unwrap().used, 1);
    });
}

#[test]
fn a_repeated_permission_does_not_undo_a_later_one() {
    simulate(1, |world| async move {
        world.create_cluster(3).await;
        let leader = world.leader().await;
        let node = 1 + leader % 3;
        sleep(Duration::from_secs(2)).await;
        let alice = || UserName::new("alice").unwrap();
        // Requests arrive; responses do not.
        world.cut(leader, node);
        let ledger = world.node(node);
        let permitting = tokio::spawn(async move { ledger.permit(alice(), true).await });
        while world.node(leader).autologin_users().is_empty() {
            sleep(Duration::from_millis(10)).await;
        }
        world.node(leader).permit(alice(), false).await.unwrap();
        world.heal();
        permitting.await.unwrap().unwrap();
        assert!(world.converged().await.autologin_users().is_empty());
    });
}

#[test]
fn a_forward_that_arrives_late_is_not_counted_again_even_if_the_senders_clock_was_ahead() {
    simulate(1, |world| async move {
        world.create_cluster(3).await;
        let (leader, node) = (world.leader().await, 1 + world.leader().await % 3);
        let command = Command::Spend(spend(1, 3, 1));
        let request = Request::Forward(world.node(node).forwarder.log_time(), vec![command]);
        let deliver = async || {
            world.set_clock(node, 50);
            let head = world.node(node).peers.head(NodeId(leader), None).unwrap();
            world.set_clock(node, 0);
            sleep(Duration::from_secs(45)).await;
            let Response::Forward(outcomes) = deliver(&world, &head, &request).await else {
                panic!("no outcome")
            };
            outcomes[0].ok()
        };
        assert_eq!(deliver().await, None);
        let grant = world.node(leader).spend(spend(1, 3, 1)).await.unwrap().unwrap();
        assert_eq!(grant.used(), 1);
        assert_eq!(deliver().await, None);
        assert_eq!(world.converged().await.token(spend(1, 3, 1).token).unwrap().used, 1);
    });
}

/// The verdict of the first attempt is forgotten by the time at which it is written.
#[test]
fn a_forward_that_waits_while_the_clocks_leap_is_not_counted_again() {
    simulate(1, |world| async move {
        world.create_cluster(3).await;
        let leader = world.leader().await;
        let node = world.node(1 + leader % 3);
        sleep(Duration::from_secs(2)).await;
        let since = node.forwarder.log_time();
        let request = Request::Forward(since, vec![Command::Spend(spend(1, 3, 1))]);
        let ledger = world.node(leader);
        assert!(ledger.spend(spend(1, 3, 1)).await.unwrap().is_ok());
        let head = node.peers.head(NodeId(leader), None).unwrap();
        // As many batches as may be under way wait for the other nodes.
        world.isolate(leader);
        for number in 10..18 {
            let ledger = world.node(leader);
            tokio::spawn(async move { ledger.spend(spend(number, 3, 1)).await });
            sleep(Duration::from_millis(5)).await;
        }
        world.suspend_all(600);
        let heal = async {
            sleep(Duration::from_millis(100)).await;
            world.heal();
        };
        tokio::join!(deliver(&world, &head, &request), heal);
        drop((node, ledger));
        assert_eq!(world.converged().await.token(spend(1, 3, 1).token).unwrap().used, 1);
    });
}

/// The time has leapt in entries that the new leader has not applied yet.
#[test]
fn a_forward_that_reaches_a_new_leader_after_the_time_leapt_is_not_counted_again() {
    for seed in 0..10 {
        simulate(seed, |world| async move {
            world.create_cluster(3).await;
            let since = world.node(1).forwarder.log_time();
            let request = Request::Forward(since, vec![Command::Spend(spend(1, 3, 1))]);
            assert!(world.node(1).spend(spend(1, 3, 1)).await.unwrap().is_ok());
            world.suspend_all(600);
            sleep(Duration::from_secs(5)).await;
            assert!(world.node(1).forwarder.log_time() > since.plus(600));
            for node in 1..=3 {
                world.crash(node).await;
            }
            for node in 1..=3 {
                // With the right time, the leader would know by its clock that the forward is too old.
                world.set_clock(node, -600);
                world.start(node).await;
            }
            let leader = loop {
                sleep(Duration::from_millis(1)).await;
                if let Some(leader) = (1..=3).find(|node| world.node(*node).is_leader()) {
                    break leader;
                }
            };
            let head = world.node(1 + leader % 3).peers.head(NodeId(leader), None).unwrap();
            deliver(&world, &head, &request).await;
            (1..=3).for_each(|node| world.set_clock(node, 0));
            assert_eq!(world.converged().await.token(spend(1, 3, 1).token).unwrap().used, 1);
        });
    }
}

#[test]
fn a_forward_is_new_only_once_whatever_came_between() {
    simulate(1, |world| async move {
        world.create_cluster(1).await;
        let peers = &world.node(1).peers;
        let is_first = |incarnation, number| peers.is_first(NodeId(2), incarnation, number);
        // More than are remembered.
        let numbers = 0..5_000;
        assert!(numbers.clone().all(|number| is_first(7, number)));
        assert!(!numbers.clone().any(|number| is_first(7, number)));
        assert!(is_first(7, numbers.end) && is_first(8, 0));
    });
}

/// The sender was told that the first copy had no effect.
#[test]
fn a_second_copy_of_a_forward_is_never_carried_out() {
    simulate(1, |world| async move {
        world.create_cluster(3).await;
        let leader = world.leader().await;
        let next = 1 + leader % 3;
        let command = Command::Spend(spend(1, 3, 1));
        let request = Request::Forward(world.node(leader).forwarder.log_time(), vec![command]);
        let head = world.node(leader).peers.head(NodeId(next), None).unwrap();
        assert_matches!(deliver(&world, &head, &request).await, Response::NotLeader);
        world.node(next).transfer_leader(Some(NodeId(next))).await.unwrap();
        assert_matches!(deliver(&world, &head, &request).await, Response::Failed(_));
        assert!(world.converged().await.token(spend(1, 3, 1).token).is_none());
    });
}

#[test]
fn other_nodes_grant_within_three_seconds_of_a_leader_crash() {
    for seed in 0..20 {
        simulate(seed, |world| async move {
            world.create_cluster(3).await;
            let leader = world.leader().await;
            let node = 1 + leader % 3;
            let crashed = Instant::now();
            world.crash(leader).await;
            let grant = world.node(node).spend(spend(1, 1, 1)).await;
            assert_eq!(grant.unwrap().unwrap().used(), 1);
            assert!(crashed.elapsed() <= Duration::from_secs(3), "{:?}", crashed.elapsed());
        });
    }
}

/// The second case is openraft 2080.
#[test]
fn the_voters_that_hear_a_useless_leader_elect_another() {
    for seed in 0..20 {
        simulate(seed, |world| async move {
            world.create_cluster(5).await;
            let leader = world.leader().await;
            let [near, down, far, other] = [0, 1, 2, 3].map(|next| 1 + (leader + next) % 5);
            match seed % 4 {
                0 => world.ids().into_iter().for_each(|node| world.cut(node, leader)),
                1 => {
                    world.crash(down).await;
                    for node in [far, other] {
                        world.cut(node, leader);
                        world.cut(leader, node);
                    }
                }
                2 => world.close_port(leader),
                _ => world.lose_entries(leader),
            }
            sleep(Duration::from_secs(8)).await;
            assert_ne!(world.leader_of(near).await, leader);
            assert_eq!(world.node(far).spend(spend(1, 1, 1)).await.unwrap().unwrap().used(), 1);
        });
    }
}

#[test]
fn an_idle_leader_stays_and_a_sole_voter_never_pauses() {
    for voters in [1, 3] {
        simulate(voters, |world| async move {
            world.create_cluster(voters).await;
            world.add_learner(4).await;
            let term = world.node(1).status().term;
            for _ in 0..40 {
                sleep(Duration::from_millis(500)).await;
                assert!(!world.read(1, |ledger| ledger.peers.is_pause()).unwrap());
            }
            assert_eq!(world.node(1).status().term, term);
        });
    }
}

#[test]
fn the_time_as_a_sole_voter_does_not_count_toward_a_pause() {
    simulate(1, |world| async move {
        world.create_cluster(3).await;
        world.node(1).demote(nodes([2, 3])).await.unwrap();
        sleep(Duration::from_millis(5_500)).await;
        let began = Instant::now();
        world.node(1).promote(nodes([2, 3])).await.unwrap();
        assert!(began.elapsed() < Duration::from_millis(400), "{:?}", began.elapsed());
    });
}

/// The simulated network loses messages, and unlike TCP it never retransmits them.
#[test]
fn a_node_grants_within_three_seconds_of_a_leader_crash_on_a_lossy_network() {
    for seed in 0..50 {
        simulate(seed, |world| async move {
            world.create_cluster(3).await;
            for request in 0..50 {
                let leader = world.leader().await;
                let grant = world.node(leader).spend(spend(1, 100, request)).await;
                assert!(grant.is_ok_and(|grant| grant.is_ok()));
            }
            world.set_network_faults(NetworkFaults {
                lost_percent: 5,
                duplicated_percent: 5,
                delay_max_ms: 50,
                ..NetworkFaults::default()
            });
            let leader = world.leader().await;
            sleep(Duration::from_secs(2)).await;
            let crashed = Instant::now();
            world.crash(leader).await;
            // A lost request takes longer, so the test waits for the first of many.
            let mut pending = FuturesUnordered::new();
            let mut request = 0;
            loop {
                for node in (1..=3).filter(|node| *node != leader) {
                    request += 1;
                    let ledger = world.node(node);
                    pending.push(async move { ledger.spend(spend(2, 1_000, request)).await });
                }
                let first = timeout(Duration::from_millis(100), pending.next()).await;
                if let Ok(Some(Ok(grant))) = first {
                    assert!(grant.is_ok());
                    break;
                }
            }
            assert!(crashed.elapsed() <= Duration::from_secs(3), "{:?}", crashed.elapsed());
        });
    }
}

/// The followers may hold an entry that the leader sent before its own disk lost it.
#[test]
fn a_leader_that_lost_entries_it_had_sent_does_not_continue_its_term() {
    for seed in 0..10 {
        simulate(seed, |world| async move {
            world.create_cluster(3).await;
            let leader = world.leader().await;
            world.plan_disk_fault(leader, DiskFailure::PowerFailure);
            for request in 0..20 {
                let ledger = world.node(leader);
                let spent = ledger.spend(spend(1, 200, request)).await;
                if spent.is_err() {
                    break;
                }
            }
            world.crash(leader).await;
            world.start(leader).await;
            for request in 100..110 {
                let grant = world.node(leader).spend(spend(1, 200, request)).await;
                assert!(grant.is_ok_and(|grant| grant.is_ok()));
            }
            world.converged().await;
        });
    }
}

#[test]
fn nothing_is_granted_without_a_majority() {
    simulate(3, |world| async move {
        world.create_cluster(3).await;
        let leader = world.leader().await;
        for node in (1..=3).filter(|node| *node != leader) {
            world.crash(node).await;
        }
        let refused = world.node(leader).spend(spend(1, 1, 1)).await.unwrap_err();
        assert_matches!(refused, LedgerError::OutcomeUnknown(_));
        sleep(Duration::from_secs(10)).await;
        let refused = world.node(leader).spend(spend(1, 1, 2)).await.unwrap_err();
        assert_matches!(refused, LedgerError::Unavailable(_));
        assert!(world.node(leader).status().ready.is_err());
    });
}
