//! One verdict from those of several nodes.

use jeton_api::json::revocations::NewRevocation;
use jeton_api::json::verdict::AccessVerdict;
use jeton_api::json::ways_in::Verdict::{Open, Out, Unchecked};
use jeton_core::token::{Batch, KeyId, Nonce, TokenId, UnixSeconds};
use jeton_ledger::{DeviceId, DownloadId};
use jeton_net::peers::calls::NodeCallError;
use serde_json::{Value, json};

use super::scene::{Change, Scene, standby, tunnel, unusable, verdict_of};
use crate::access::decide::cases::{Case, Judged};
use crate::access::decide::command_lines::CommandLines;
use crate::access::decide::doubt::Doubt;
use crate::access::decide::node_verdict::NodeVerdict;
use crate::access::decide::reasons::Reasons;
use crate::access::decide::verdict::{JudgedUser, VerdictSubject};
use crate::people::test_support::user;

const NODE: &str = "vpn:7443";

fn sent(case: Case) -> Value {
    json!(NodeVerdict::new(case, &CommandLines::default()))
}

/// Returns the case of a node that has no server, and does not know the name.
fn stranger(name: &str) -> Case {
    let subject =
        VerdictSubject::User(JudgedUser { is_known: false, ..JudgedUser::new(user(name)) });
    Case { subject, reasons: Reasons::default(), scopes: Vec::new(), all_devices_of: None }
}

fn combined(mut own: Case, other: Value) -> AccessVerdict {
    own.add_nodes(
        &[(NODE, &serde_json::from_value(other).unwrap())],
        &[],
        &CommandLines::default(),
    );
    verdict_of(&own)
}

#[test]
fn a_node_without_a_server_has_the_verdict_of_the_node_with_one() {
    let table: [(&str, Change, _); 9] = [
        ("mira", |it| it.reports[0].tunnels_cut = 2, Out),
        ("mira", |it| _ = it.office.pki("mira", 100, None), Open),
        ("mira", |it| it.runs[0].remotes.accepting = vec![standby()], Open),
        ("mira", |it| it.connect(tunnel("mira.4f3c2a10")), Open),
        ("mira", |it| it.facts.servers[0].trust.add_unlisted("Other"), Unchecked),
        ("mira", |it| it.lists[0].socket = unusable(), Unchecked),
        ("mira", |it| _ = it.office.issue("mira-b", 100), Unchecked),
        ("olgs", |it| it.block("olgs"), Unchecked),
        ("Olga", |it| it.block("Olga"), Open),
    ];
    for (row, (name, change, expected)) in table.into_iter().enumerate() {
        let case = Scene::after(change).case(name);
        let direct = verdict_of(&case);
        let answer = sent(case.clone());
        let far = combined(stranger(name), answer.clone());
        assert_eq!((far.verdict, &far.summary), (expected, &direct.summary), "row {row}");
        assert_eq!(far.pki_certificate, direct.pki_certificate, "row {row}");
        assert_eq!(far.tunnels_left.is_some(), direct.tunnels_left.is_some(), "row {row}");
        assert_eq!(far.doubts.len(), direct.doubts.len(), "row {row}");
        assert!(far.doubts.iter().zip(&direct.doubts).all(|(far, near)| far.ends_with(near)));

        // What both nodes find counts once, but each has closed its own connections.
        let both = combined(case, answer);
        assert_eq!(AccessVerdict { summary: direct.summary.clone(), ..both }, direct, "row {row}");
    }
}

#[test]
fn adds_the_connections_of_all_nodes_and_names_the_node_in_a_remedy() {
    let case = Scene::after(|it| it.reports[0].tunnels_cut = 2).case("mira");
    let both = combined(case.clone(), sent(case));
    assert_eq!(both.summary, "mira is out: 1 device revoked, 4 connections closed");

    let there = Scene::after(|it| _ = it.office.pki("mira", 100, None)).case("mira");
    let far = combined(Scene::new().case("mira"), sent(there));
    assert!(far.open_ways[0].remedy.starts_with("at the node vpn:7443: as root"), "{far:?}");
    assert_eq!(far.pki_certificate, Some(true));
}

#[test]
fn a_doubt_that_another_version_words_differently_counts_once() {
    let elsewhere = |server: &str| {
        let mut scene = Scene::new();
        scene.facts.blind_spots.push(Doubt::ServerElsewhere { server: server.to_owned() });
        scene.case("mira")
    };
    for (server, count) in [("far/a.conf", 1), ("far/b.conf", 2)] {
        let mut answer = sent(elsewhere(server));
        answer["doubts"][0]["text"] = "other words".into();
        answer["doubts"][0]["source"] = "a later source".into();
        assert_eq!(combined(elsewhere("far/a.conf"), answer).doubts.len(), count, "{server}");
    }
}

#[test]
fn an_answer_without_its_doubts_is_unreadable() {
    let mut answer = sent(Scene::new().case("mira"));
    answer.as_object_mut().unwrap().remove("doubts").unwrap();
    serde_json::from_value::<NodeVerdict>(answer).unwrap_err();
}

#[test]
fn an_answer_keeps_its_field_names() {
    let answer = sent(Scene::after(|it| it.lists[0].socket = None).case("mira"));
    let name = json!({
        "name": "mira", "is_past_last_day": false, "is_known": true, "related": [], "near": [],
    });
    assert_eq!(answer["subject"], json!({ "User": name }));
    assert_eq!((&answer["devices_revoked"], &answer["connections_closed"]), (&json!(1), &json!(0)));
    assert_eq!(answer["verdict"]["doubts"], json!([answer["doubts"][0]["text"]]));
}

#[test]
fn no_user_is_out_or_unknown_while_a_node_cannot_be_asked() {
    for error in [NodeCallError::TooOld, NodeCallError::NoAnswer] {
        for (mut case, doubts) in [(Scene::new().case("mira"), 1), (stranger("mira"), 2)] {
            case.add_nodes(&[], &[(NODE, error)], &CommandLines::default());
            let judged = verdict_of(&case);
            assert_eq!((judged.verdict, judged.pki_certificate), (Unchecked, None));
            assert_eq!(judged.summary, "mira is blocked, but jeton could not check everything");
            assert_eq!(judged.doubts.len(), doubts);
            assert!(judged.doubts[0].starts_with(&format!("the node {NODE} {error},")));
            assert!(judged.doubts[1..].iter().all(|doubt| doubt.starts_with("no node that has")));
        }
    }

    let mut case = Scene::after(|it| _ = it.office.pki("mira", 100, None)).case("mira");
    case.add_nodes(&[], &[(NODE, NodeCallError::NoAnswer)], &CommandLines::default());
    assert_eq!(verdict_of(&case).pki_certificate, Some(true));
}

#[test]
fn each_subject_arrives_as_it_was_sent() {
    let user = user("mira");
    let token = TokenId { key_id: KeyId([1; 4]), nonce: Nonce([2; 16]) };
    let judged = vec![
        Judged::User(user.clone()),
        Judged::Device(user.clone(), DeviceId::Jeton(DownloadId { token, number: 3 })),
        Judged::Device(user.clone(), DeviceId::Pki("0A".parse().unwrap())),
        Judged::Revocation(NewRevocation::user(user).with_downloads()),
        Judged::Revocation(NewRevocation::token(token.nonce, None)),
        Judged::Revocation(NewRevocation::token(token.nonce, Some(UnixSeconds::new(5)))),
        Judged::Revocation(NewRevocation::batch(Batch([4; 4]))),
        Judged::Revocation(NewRevocation::key(token.key_id)),
        Judged::Revocation(NewRevocation::download(format!("{}/3", token.nonce).parse().unwrap())),
    ];
    let sent = serde_json::to_vec(&judged).unwrap();
    assert_eq!(serde_json::from_slice::<Vec<Judged>>(&sent).unwrap(), judged);
}
