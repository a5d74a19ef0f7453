//! Verdicts with a second member.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::BoxFuture;
use jeton_ledger::NodeId;
use jeton_ledger::raft::PeerAddress;
use jeton_openvpn::findings::UnnamedServer;
use tokio::time::Instant;

use super::site::{Site, TestNode, add_pki, run_until};
use crate::access::Access;
use crate::api::ways_in::Verdict::{Open, Out, Unchecked};
use crate::peers::calls::{AnswerBytes, NodeCallError, NodeCalls, NodeTopic};
use crate::people::tests::user;

/// The line to the one other member.
#[derive(Debug)]
struct Line {
    node_id: NodeId,
    other: Arc<Access>,
    is_down: AtomicBool,
}

impl NodeCalls for Line {
    fn knows_members(&self) -> bool {
        true
    }

    fn members(&self) -> Vec<PeerAddress> {
        vec![PeerAddress { node_id: self.node_id, address: "other:7443".to_owned() }]
    }

    fn call<'a>(
        &'a self,
        _: &'a PeerAddress,
        topic: NodeTopic,
        question: Vec<u8>,
        _: Duration,
    ) -> BoxFuture<'a, Result<AnswerBytes, NodeCallError>> {
        Box::pin(async move {
            let answer = if self.is_down.load(Ordering::Relaxed) {
                None
            } else if topic == NodeTopic::Access {
                let answer =
                    self.other.answer_about_verdicts(serde_json::from_slice(&question).unwrap());
                answer.await.ok().map(|answer| serde_json::to_vec(&answer).unwrap())
            } else {
                let answer =
                    self.other.answer_about_problems(serde_json::from_slice(&question).unwrap());
                answer.await.ok().map(|answer| serde_json::to_vec(&answer).unwrap())
            };
            answer.map(AnswerBytes::new).ok_or(NodeCallError::NoAnswer)
        })
    }
}

fn line(from: &TestNode, to: &TestNode, node_id: u64) -> Arc<Line> {
    let (other, is_down) = (Arc::clone(&to.access), AtomicBool::new(false));
    let line = Arc::new(Line { node_id: NodeId(node_id), other, is_down });
    from.access.nodes.reach(line.clone());
    line
}

/// Returns the node 1, which has a server, the node 2, and the lines from each to the other.
async fn cluster(site: &Site) -> ([TestNode; 2], [Arc<Line>; 2]) {
    site.issue("mira").await;
    let (first, second) = (site.node().await, site.bare_node());
    let lines = [line(&first, &second, 2), line(&second, &first, 1)];
    ([first, second], lines)
}

fn start_unnamed_server(node: &TestNode, process: &str) {
    let (refuses_only, process) = (Some([].into()), Some(process.to_owned()));
    node.files.lock().unnamed = vec![UnnamedServer { refuses_only, process, ..Default::default() }];
}

#[tokio::test]
async fn each_node_gives_the_same_answer_about_the_pki_or_says_that_it_cannot() {
    let site = Site::new();
    let ([first, second], [_, to_first]) = cluster(&site).await;
    let _pki = add_pki(&first, &["olga"]);
    assert_eq!(second.block("mira").await.verdict, Some(Out));

    let ways_in = async |node: &TestNode| {
        node.access.ways_in(&[user("olga")], Instant::now()).await.unwrap().remove(0)
    };
    for node in [&first, &second] {
        let access = ways_in(node).await;
        assert_eq!((access.open_ways.len(), access.pki_certificate), (1, Some(true)));
        assert_eq!(access.doubts, [""; 0]);
    }

    let info = second.block("olga").await;
    assert_eq!((info.verdict, info.known), (Some(Open), Some(true)));
    assert_eq!(first.access.state().registry().pki_devices().count(), 1);
    assert_eq!([first.problems().await, second.problems().await], [["way-in-open"]; 2]);

    to_first.is_down.store(true, Ordering::Relaxed);
    assert!(ways_in(&second).await.doubts.iter().any(|doubt| doubt.contains("does not answer")));
    assert_eq!(second.block("mira").await.verdict, Some(Unchecked));
}

#[tokio::test]
async fn a_server_on_a_member_without_settings_counts_at_each_node() {
    let site = Site::new();
    let (nodes, _lines) = cluster(&site).await;
    assert_eq!(nodes[0].block("mira").await.verdict, Some(Out));

    // The process of the first node's server, which a node on the same machine sees, too.
    start_unnamed_server(&nodes[1], "a");
    assert_eq!(nodes[0].block("mira").await.verdict, Some(Out));

    start_unnamed_server(&nodes[1], "b");
    for node in &nodes {
        assert_eq!(node.block("mira").await.verdict, Some(Open));
        assert_eq!(node.problems().await, ["way-in-open", "server-not-named"]);
    }
}

#[tokio::test]
async fn a_member_that_is_down_is_a_doubt_unless_its_last_report_listed_no_server() {
    for (has_server, expected) in [(Some(false), Out), (Some(true), Unchecked), (None, Unchecked)] {
        let site = Site::new();
        let ([first, second], [to_second, _]) = cluster(&site).await;
        if has_server == Some(true) {
            start_unnamed_server(&second, "b");
        }
        if has_server.is_some() {
            let dir = tempfile::tempdir().unwrap();
            let has_answered = || first.access.members.lock().has_answered(NodeId(2));
            run_until(first.access.follow_members(dir.path()), has_answered).await;
        }
        to_second.is_down.store(true, Ordering::Relaxed);
        assert_eq!(first.block("mira").await.verdict, Some(expected), "{has_server:?}");
    }
}

#[tokio::test]
async fn the_report_of_a_member_outlasts_a_restart() {
    let (site, dir) = (Site::new(), tempfile::tempdir().unwrap());
    let ([first, second], _lines) = cluster(&site).await;
    let file = dir.path().join("members-without-server");
    run_until(first.access.follow_members(dir.path()), || file.exists()).await;
    assert_eq!(fs::read_to_string(&file).unwrap(), "0000000000000002\n");

    let restarted = site.node().await;
    line(&restarted, &second, 2).is_down.store(true, Ordering::Relaxed);
    let has_answered = || restarted.access.members.lock().has_answered(NodeId(2));
    run_until(restarted.access.follow_members(dir.path()), has_answered).await;
    assert_eq!(restarted.block("mira").await.verdict, Some(Out));
}

#[tokio::test]
async fn the_node_with_the_pki_completes_the_block_of_another_node() {
    let site = Site::new();
    let ([first, _], _lines) = cluster(&site).await;
    let _pki = add_pki(&first, &["mira", "olga"]);
    let requested = || first.access.state().registry().pki_devices().count();
    let blocked_later = async {
        tokio::task::yield_now().await;
        site.block("mira").await;
    };
    tokio::join!(run_until(first.access.follow_blocks(), || requested() > 0), blocked_later);
    assert_eq!(requested(), 1);
}
