//! Verdicts with a second member.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{assert_matches, fs};

use futures_util::future::BoxFuture;
use jeton_api::json::ways_in::Verdict::{Open, Out, Unchecked};
use jeton_core::problem::ProblemName;
use jeton_ledger::raft::PeerAddress;
use jeton_ledger::{Ledger as _, NodeId, RegistryChange};
use jeton_net::peers::calls::{AnswerBytes, NodeCallError, NodeCalls, NodeTopic};
use jeton_openvpn::findings::UnnamedServer;
use serde_json::json;
use tokio::time::Instant;

use super::blocks::requests;
use crate::access::decide::doubt::Doubt;
use crate::access::test_support::{Site, TestNode, add_pki, run_until};
use crate::access::{Access, Judged, TunnelLists};
use crate::people::test_support::user;
use crate::people::{ViewOf, ViewScope};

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
                let answer = self.other.answer_about_problems(
                    serde_json::from_slice(&question).unwrap(),
                    TunnelLists::Fresh,
                );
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
async fn each_node_names_an_older_certificate_that_has_the_users_name_after_a_prefix() {
    let site = Site::new();
    let (nodes, _lines) = cluster(&site).await;
    let _pki = add_pki(&nodes[0], &["iphone_mira", "iphone_noor", "kasimira"]);
    for node in &nodes {
        let known = node.block("mira").await;
        assert_eq!((known.verdict, known.doubts.len()), (Some(Unchecked), 1));
        assert!(known.doubts[0].ends_with("run `jeton user block iphone_mira`"), "{known:?}");

        let unknown = node.block("noor").await;
        assert_eq!((unknown.verdict, unknown.did_you_mean), (Some(Unchecked), None));
    }
    assert_eq!(nodes[0].access.state().registry().pki_devices().count(), 0);
    assert_eq!(nodes[0].access.unfinished(vec![user("mira")]).await.unwrap(), []);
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
            first.block("mira").await;
        }
        to_second.is_down.store(true, Ordering::Relaxed);
        assert_eq!(first.block("mira").await.verdict, Some(expected), "{has_server:?}");
    }
}

#[tokio::test]
async fn a_member_that_the_stored_file_lists_is_no_doubt_while_it_is_down() {
    let (site, dir) = (Site::new(), tempfile::tempdir().unwrap());
    let ([first, _], [to_second, _]) = cluster(&site).await;
    to_second.is_down.store(true, Ordering::Relaxed);
    fs::write(dir.path().join("members-without-server"), "0000000000000002\n").unwrap();
    let has_reported = || first.access.state().nodes().traits(NodeId(1)).is_some();
    run_until(first.access.follow_members(dir.path()), has_reported).await;
    assert_eq!(first.block("mira").await.verdict, Some(Out));
}

#[tokio::test]
async fn a_node_that_never_met_a_member_goes_by_its_report_in_the_ledger() {
    for (hosts_vpn, expected) in [(false, Out), (true, Unchecked)] {
        let site = Site::new();
        let ([first, _], [to_second, _]) = cluster(&site).await;
        to_second.is_down.store(true, Ordering::Relaxed);
        let report = RegistryChange::SetHostsVpn { node: NodeId(2), hosts_vpn };
        site.ledger.register(vec![report]).await.unwrap();
        assert_eq!(first.block("mira").await.verdict, Some(expected));
    }
}

#[tokio::test(start_paused = true)]
async fn each_member_reports_its_server_and_then_the_stored_file_goes() {
    let (site, dir) = (Site::new(), tempfile::tempdir().unwrap());
    let (node, file) = (site.bare_node(), dir.path().join("members-without-server"));
    line(&node, &site.bare_node(), 2);
    fs::write(&file, "0000000000000002\n").unwrap();
    let mut task = Box::pin(node.access.follow_members(dir.path()));

    let reported = || node.access.state().nodes().traits(NodeId(1)).map(|it| it.hosts_vpn);
    run_until(&mut task, || reported() == Some(false)).await;
    let servers = vec!["server.conf".into()];
    node.access.machine.configure(crate::access::AccessSettings { servers, ..Default::default() });
    run_until(&mut task, || reported() == Some(true)).await;

    assert!(file.exists(), "the other member has not reported yet");
    let report = RegistryChange::SetHostsVpn { node: NodeId(2), hosts_vpn: false };
    site.ledger.register(vec![report]).await.unwrap();
    run_until(&mut task, || !file.exists()).await;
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

#[tokio::test(start_paused = true)]
async fn a_member_answers_only_if_it_is_current_and_has_the_revocation() {
    let site = Site::new();
    let node = site.node().await;
    site.block("mira").await;
    let at = node.access.state().access().position().0;
    for (position, cut_off_s, answers) in
        [(0, 0, true), (at, 0, true), (at + 1, 0, false), (at, 60, false)]
    {
        *site.ledger.cut_off.lock().unwrap() = Duration::from_secs(cut_off_s);
        let question = json!({ "judged": [], "position": position, "wait_ms": 0 });
        let answer = node.access.answer_about_verdicts(serde_json::from_value(question).unwrap());
        assert_eq!(answer.await.is_ok(), answers, "{position} {cut_off_s}");
    }
}

#[tokio::test]
async fn no_node_calls_a_verdict_settled_while_root_is_about_to_revoke() {
    let site = Site::new();
    let (nodes, _lines) = cluster(&site).await;
    let _pki = add_pki(&nodes[0], &["olga"]);
    for (name, is_settled) in [("mira", true), ("olga", false)] {
        site.block(name).await;
        for node in nodes.iter().rev() {
            requests(&nodes[0]);
            let list =
                node.access.verdicts(&[Judged::User(user(name))], None, Instant::now()).await;
            assert_eq!(list.unwrap().is_settled, is_settled, "{name}");
        }
    }
}

#[tokio::test]
async fn a_node_without_a_server_refers_to_the_member_that_has_one() {
    let site = Site::new();
    let ([first, second], _lines) = cluster(&site).await;
    site.report(NodeId(2), |_| {}).await;
    let third = site.bare_node();
    line(&third, &second, 3);
    for (node, expected) in [(first, None), (second, Some("other:7443")), (third, None)] {
        let people = node.access.view(ViewScope::Devices, ViewOf::All).await.unwrap();
        assert_eq!(people.server_node.as_deref(), expected);
    }
}

#[tokio::test]
async fn the_page_of_a_user_shows_only_the_problems_of_that_user_on_each_node() {
    let site = Site::new();
    let (nodes, _lines) = cluster(&site).await;
    let _pki = add_pki(&nodes[0], &["mira", "olga"]);
    site.block("mira").await;
    site.block("olga").await;
    for node in &nodes {
        let people = node.access.view(ViewScope::Everything, ViewOf::All).await.unwrap();
        let found = node.access.problems_of(&people, people.user(&user("mira")).unwrap()).await;
        let found: Vec<_> = found.into_iter().map(|(user, problem)| (user, problem.name)).collect();
        assert_eq!(found, [(Some(user("mira")), Some(ProblemName::WayInOpen))]);
    }
}

#[tokio::test]
async fn a_block_suggests_a_user_whom_only_another_node_knows() {
    let site = Site::new();
    let ([first, second], _lines) = cluster(&site).await;
    let _pki = add_pki(&first, &["olga"]);
    let info = second.block("Olga").await;
    assert_eq!((info.known, info.did_you_mean), (Some(false), Some(user("olga"))));
}

#[tokio::test]
async fn a_member_leaves_the_servers_of_the_asking_node_out_of_its_answer() {
    let site = Site::new();
    let ([first, _], _lines) = cluster(&site).await;
    site.report(NodeId(2), |_| {}).await;
    site.block("mira").await;
    let question = json!({ "judged": [{ "User": "mira" }], "position": 0, "wait_ms": 20_000 });
    let answer = first.access.answer_about_verdicts(serde_json::from_value(question).unwrap());
    assert_eq!(json!(answer.await.unwrap())["verdicts"][0]["doubts"], json!([]));

    let people = first.access.view(ViewScope::Everything, ViewOf::All).await.unwrap();
    let files = first.access.file_evidence(&people, vec![], &[].into()).await.unwrap();
    assert_matches!(files.facts.blind_spots[..], [Doubt::ServerElsewhere { .. }]);
}

#[tokio::test]
async fn a_block_is_completed_once_and_so_spares_a_later_certificate() {
    let site = Site::new();
    let node = site.bare_node();
    site.block("mira").await;
    node.access.request_pki_revocations().await.unwrap();
    let _pki = add_pki(&node, &["mira", "olga"]);
    site.block("olga").await;
    node.access.request_pki_revocations().await.unwrap();
    assert_eq!(requests(&node), ["02".parse().unwrap()]);
}

#[tokio::test]
async fn a_member_without_a_server_gives_no_verdict() {
    let question = serde_json::from_value(json!({ "judged": [], "position": 0, "wait_ms": 0 }));
    let access = Site::new().bare_node().access;
    assert!(access.answer_about_verdicts(question.unwrap()).await.unwrap().is_none());
}
