//! What `jeton setup` changes on a member.

use jeton_core::keyring;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_net::peers::node_files::SensitiveTopic::{self, Proxies, PublicUrl, SignIn};
use jeton_net::peers::node_files::{FileContent, NodeComparison, OfferedCertificate};
use jeton_redeem::ca::self_signed;

use super::{TestNode, block, key};
use crate::cluster::following::FollowPlan;
use crate::host::settings_file::SettingsEdit;
use crate::test_machine::assert_has;

const SERVER: &str = "openvpn.config = ['/none/server.conf']\n";
const ORIGINAL: &str = "keys.signing = 'keys/signing'\n";
const TLS: &str = "public.tls_cert = 'tls/cert.pem'\npublic.tls_key = 'tls/key.pem'\n";
const ACME: &str = "acme.agree_to_terms = true\n";
const PROXY: &str = "public.plain_http = true\n";
const TEMPLATE: &str = "node/client-template.txt";

/// What a run has planned, with `@` for the node's machine.
#[derive(Debug)]
struct Run {
    steps: String,
    left: String,
    needs_restart: bool,
}

fn run(node: &TestNode, comparison: NodeComparison, confirmed: &[SensitiveTopic]) -> Run {
    let config = node.config();
    let mut plan = FollowPlan::from_comparison(&node.layout, &config, comparison).unwrap();
    plan.confirm(&[], confirmed).unwrap();
    plan.write().unwrap();
    let root = node.machine.path("").display().to_string();
    let text = |lines: Vec<String>| lines.join("; ").replace(&root, "@");
    let left = text(plan.differences().iter().map(|task| task.text().to_owned()).collect());
    Run { steps: text(plan.run_plan().items(true)), left, needs_restart: plan.needs_restart() }
}

fn follow(node: &TestNode, other: &TestNode) -> Run {
    run(node, node.compared_with(other), &[])
}

fn with_tls_key(setting: &str, file: &str, body: &str) -> TestNode {
    let node = TestNode::new(&format!("profiles.{setting} = '{file}'"));
    node.with(&format!("node/{file}"), &block("OpenVPN Static key V1", body))
}

fn with_logo(body: &str) -> TestNode {
    TestNode::new("share.logo = 'a.png'").with("node/a.png", body)
}

#[test]
fn one_run_makes_a_member_equal_and_restarts_only_if_a_reload_is_not_enough() {
    let plain = || TestNode::new("");
    let outside = TestNode::new("profiles.template = '@/vpn/t'").with("vpn/t", "client\nverb 1\n");
    for (node, other, steps, needs_restart) in [
        (
            plain(),
            plain().with(TEMPLATE, "client\nverb 4\n"),
            "write the template of n1 to @/node/client-template.txt\n    + verb 4",
            false,
        ),
        (
            outside,
            plain(),
            "write the template of n1 to @/node/client-template.txt\n    - verb 1; \
             set `profiles.template` to \"client-template.txt\"",
            false,
        ),
        (
            with_tls_key("tls_crypt", "own.key", "aa"),
            with_tls_key("tls_crypt", "k", "bb"),
            "write the TLS key of n1 to @/node/own.key",
            false,
        ),
        (
            with_tls_key("tls_auth", "own.key", "aa"),
            with_tls_key("tls_crypt", "k", "aa"),
            "write the TLS key of n1 to @/node/own.key; remove `profiles.tls_auth`; \
             set `profiles.tls_crypt` to \"own.key\"",
            false,
        ),
        (with_tls_key("tls_crypt", "k", "aa"), plain(), "remove `profiles.tls_crypt`", false),
        (
            plain(),
            TestNode::new("profiles.certificate_days = 9"),
            "set `profiles.certificate_days` to 9",
            false,
        ),
        (plain(), TestNode::new("share.name = 'B'"), "set `share.name` to \"B\"", true),
        (TestNode::new("limits.rate_burst = 7"), plain(), "remove `limits.rate_burst`", true),
        (
            plain(),
            with_logo("b"),
            "write the logo of n1 to @/node/logo; set `share.logo` to \"logo\"",
            true,
        ),
        (with_logo("a"), with_logo("b"), "write the logo of n1 to @/node/a.png", true),
        (with_logo("a"), plain(), "remove `share.logo`", true),
        (TestNode::new(TLS), TestNode::new(ACME), "set `acme.agree_to_terms` to true", true),
    ] {
        let found = follow(&node, &other);
        assert_eq!(found.steps, format!("{steps}; reload jeton"));
        assert_eq!((found.left.as_str(), found.needs_restart), ("", needs_restart), "{steps}");
        assert!(!node.compared_with(&other).differs, "{steps}");
        assert_eq!(follow(&node, &other).steps, "");
    }
}

#[test]
fn keeps_the_old_file_and_closes_a_new_one() {
    let node = TestNode::new("");
    follow(&node, &with_tls_key("tls_crypt", "k", "aa").with(TEMPLATE, "new"));
    assert_eq!(node.machine.read("node/client-template.txt.old"), "client\n");
    for (name, mode) in [
        ("client-template.txt", 0o644),
        ("client-template.txt.old", 0o600),
        ("control-channel.key", 0o600),
    ] {
        assert_eq!(node.machine.mode(&format!("node/{name}")), mode, "{name}");
    }
}

#[test]
fn never_writes_to_a_file_of_the_administrator() {
    for (setting, link) in [
        ("@/vpn/t", None),
        ("../vpn/t", None),
        ("@/node-2/t", None),
        ("t", Some(("node/t", "../vpn/t"))),
        ("linked/t", Some(("node/linked", "../vpn"))),
    ] {
        let node = TestNode::new(&format!("profiles.template = '{setting}'"));
        let node = node.with("vpn/t", "theirs").with("node-2/t", "theirs");
        link.into_iter().for_each(|(name, target)| node.machine.link(name, target));
        follow(&node, &TestNode::new("").with(TEMPLATE, "new"));
        let texts = ["vpn/t", "node-2/t", TEMPLATE].map(|name| node.machine.read(name));
        assert_eq!(texts, ["theirs", "theirs", "new"], "{setting}");
    }
}

#[test]
fn keeps_the_profiles_that_were_made_for_the_vpn_server_of_this_machine() {
    let other = TestNode::new("profiles.certificate_days = 9\nshare.name = 'B'")
        .with(TEMPLATE, "new")
        .with("node/ca/ca.crt", &block("CERTIFICATE", "BBBB"));
    for (lines, follows_profiles, takes_ca) in [
        (ORIGINAL.to_owned(), true, true),
        (SERVER.to_owned(), true, true),
        (format!("{SERVER}{ORIGINAL}"), false, true),
        (format!("{SERVER}profiles.template = '@/vpn/t'"), false, true),
        (format!("{SERVER}{ORIGINAL}profiles.ca_cert = '@/vpn/t'"), false, false),
    ] {
        let found = follow(&TestNode::new(&lines).with("vpn/t", "theirs"), &other);
        for (step, left, is_taken) in [
            ("write the template", "The template differs", follows_profiles),
            ("certificate_days", "[profiles] differs", follows_profiles),
            ("write the CA certificate", "The CA certificate differs", takes_ca),
            ("share.name", "share.name", true),
        ] {
            let outcome = (found.steps.contains(step), found.left.contains(left));
            assert_eq!(outcome, (is_taken, !is_taken), "{step}: {lines} {found:?}");
        }
    }
}

#[test]
fn leaves_another_source_and_a_file_that_was_not_sent_to_the_administrator() {
    let node = TestNode::new("");
    for content in [None, Some(FileContent::new(b""))] {
        let mut comparison = node.compared_with(&TestNode::new("").with(TEMPLATE, "new"));
        let files = &mut comparison.reference.as_mut().unwrap().files.files;
        files.clear();
        files.extend(content.map(|content| ("profiles.template".to_owned(), content)));
        let found = run(&node, comparison, &[]);
        assert_eq!(found.steps, "");
        assert_eq!(found.left, "The template differs from that of n1. Make them equal by hand.");
    }
    let directory = "[profiles]\nsource = 'directory'\nroot = 'profiles'";
    let other = TestNode::new("").with("node/jeton.toml", &format!("{}{directory}", super::URL));
    assert_has(&follow(&node, &other).left, "[profiles] differs from that of n1.");
}

#[test]
fn stops_signing_only_if_the_new_ca_certificate_has_another_key() {
    for has_same_key in [true, false] {
        let node = TestNode::new("profiles.ca_key = 'ca/ca.key'").with_ca();
        let own = node.machine.read("node/ca/ca.crt");
        let other = TestNode::new("").with_ca();
        if has_same_key {
            other.machine.write("node/ca/ca.crt", &own);
            node.machine.remove("node/ca/ca.crt");
        }
        let steps = follow(&node, &other).steps;
        assert_has(&steps, "write the CA certificate of n1");
        assert_eq!(steps.contains("remove `profiles.ca_key`"), !has_same_key, "{steps}");
    }
}

#[test]
fn a_sensitive_setting_waits_for_its_confirmation() {
    let sign_in = "sign_in.issuer = 'https://id.example.com'\nsign_in.client_id = 'j'";
    for (own, lines, topic, remedy, needs_restart) in [
        ("", "public_url = 'https://links.example.com'", PublicUrl, "--public-url URL", true),
        ("", "public.trusted_proxies = ['192.0.2.7']", Proxies, "in a terminal", true),
        (&format!("{TLS}{ACME}"), PROXY, Proxies, "in a terminal", true),
        ("", sign_in, SignIn, "in a terminal", false),
    ] {
        let (node, other) = (TestNode::new(own), TestNode::new(lines));
        let mut others = vec![PublicUrl, Proxies, SignIn];
        others.retain(|one| *one != topic);
        let unconfirmed = run(&node, node.compared_with(&other), &others);
        assert_eq!(unconfirmed.steps, "");
        assert_has(&unconfirmed.left, remedy);

        let confirmed = run(&node, node.compared_with(&other), &[topic]);
        assert_eq!((confirmed.left.as_str(), confirmed.needs_restart), ("", needs_restart));
        assert!(!node.compared_with(&other).differs, "{lines}");
    }
}

#[test]
fn a_new_public_url_moves_the_usual_listener() {
    let node = TestNode::new("public_url = 'https://127.0.0.1:9'\npublic.listen = '127.0.0.1:9'");
    let other = TestNode::new("public_url = 'https://192.0.2.1:9'");
    run(&node, node.compared_with(&other), &[PublicUrl]);
    assert_eq!(node.config().public.listen.to_string(), "0.0.0.0:9");
}

/// Returns a certificate for `host` that was made `age` seconds ago.
fn certificate(host: &str, age: u64) -> OfferedCertificate {
    let (chain, key) = self_signed::create(host, SystemClock.now().minus(age)).unwrap();
    let [chain, key] = [chain.as_str(), key.as_str()].map(|pem| FileContent::new(pem.as_bytes()));
    OfferedCertificate { address: "n3".to_owned(), chain, key }
}

#[test]
fn takes_an_https_certificate_only_if_it_works_with_the_settings_to_come() {
    const MOVED: &str = "public_url = 'https://links.example.com'";
    let good = || certificate("vpn.example.com", 0);
    let certbot = "public.tls_cert = '@/live/cert.pem'\npublic.tls_key = '@/live/key.pem'";
    let one_file = "public.tls_cert = 'tls/cert.pem'\npublic.tls_key = 'tls/cert.pem'";
    let half_outside = "public.tls_cert = 'tls/cert.pem'\npublic.tls_key = '@/live/key.pem'";
    let with_acme = format!("{TLS}{ACME}");
    for (own, other, offer, confirmed, is_taken, is_left) in [
        (TLS, "", good(), None, true, false),
        (TLS, "", certificate("vpn.example.com", 1 << 25), None, false, false),
        (TLS, "", OfferedCertificate { key: good().key, ..good() }, None, false, false),
        (TLS, MOVED, certificate("links.example.com", 0), None, false, false),
        (TLS, MOVED, certificate("links.example.com", 0), Some(PublicUrl), true, false),
        (TLS, MOVED, good(), Some(PublicUrl), false, false),
        (TLS, ACME, good(), None, false, false),
        (&with_acme, ACME, good(), None, false, false),
        (&with_acme, "", good(), None, true, false),
        (ACME, "", good(), None, true, false),
        (PROXY, PROXY, good(), None, false, false),
        (PROXY, "", good(), Some(Proxies), true, false),
        (certbot, "", good(), None, false, true),
        (half_outside, "", good(), None, false, true),
        (one_file, "", good(), None, false, true),
    ] {
        let node =
            TestNode::new(own).with("node/tls/cert.pem", "old").with("node/tls/key.pem", "old");
        let sent = [&offer.chain, &offer.key].map(|file| file.bytes().unwrap().to_vec());
        let comparison = node.compared_with(&TestNode::new(other));
        let comparison = NodeComparison { certificate: Some(offer), ..comparison };
        let found = run(&node, comparison, confirmed.as_slice());

        let stored = ["cert", "key"].map(|name| node.machine.read(&format!("node/tls/{name}.pem")));
        assert_eq!(stored.map(String::into_bytes) == sent, is_taken, "{own} {other} {found:?}");
        assert_eq!(found.left.contains("HTTPS certificate differs from that of n3"), is_left);
        assert!(!is_taken || node.config().public.tls_key == Some(node.layout.path("tls/key.pem")));
    }
}

#[test]
fn the_followed_node_takes_a_certificate_and_nothing_else() {
    let node = TestNode::new(TLS).with("node/tls/cert.pem", "old");
    let offer = serde_json::to_string(&certificate("vpn.example.com", 0)).unwrap();
    for steps in
        ["write the HTTPS certificate of n3, and its private key, to @/node/tls; reload jeton", ""]
    {
        let certificate = serde_json::from_str(&offer).unwrap();
        let found = run(
            &node,
            NodeComparison { reference: None, certificate, ..node.compared_with(&node) },
            &[],
        );
        assert_eq!((found.steps.as_str(), found.needs_restart), (steps, false));
    }
}

#[test]
fn writes_a_confirmed_key_and_sets_aside_one_that_the_followed_node_has_dropped() {
    let (node, other) = (TestNode::new("").trusting(3), TestNode::new("").trusting(2));
    let before = node.compared_with(&other);
    assert_has(&follow(&node, &other).left, &format!("n1 trusts the key {}", key(2).id()));
    assert_eq!(node.trusted(), before.trusted);

    let config = node.config();
    let mut plan =
        FollowPlan::from_comparison(&node.layout, &config, node.compared_with(&other)).unwrap();
    plan.confirm(&[key(2).id().to_string().parse().unwrap()], &[]).unwrap();
    plan.write().unwrap();
    assert_eq!(node.trusted(), other.trusted());
    assert!(node.layout.path(&format!("keys/trusted/profile/{}.pem.old", key(3).id())).exists());

    let differing = || NodeComparison { differs: true, ..node.compared_with(&other) };
    assert!(plan.is_in_effect(&node.compared_with(&other), false));
    assert!(!plan.is_in_effect(&before, true));
    assert!(!plan.is_in_effect(&differing(), false) && plan.is_in_effect(&differing(), true));
}

#[test]
fn keeps_the_minting_key_of_this_machine_but_doubts_it_after_a_restore() {
    let id = key(2).id();
    let node = TestNode::new(&format!("admin.signing_key = 'profile-{id}.pem'")).trusting(2);
    let other = TestNode::new("");
    assert_has(
        &follow(&node, &other).left,
        &format!("On each other node: jeton setup --trust-key {id}"),
    );
    let node = node.with("node/unfinished-join", "");
    assert_has(&follow(&node, &other).left, &format!("jeton key retire {id}"));
    assert_eq!(node.trusted().len(), 2);
}

#[test]
fn a_service_that_lags_behind_its_files_is_reloaded_or_restarted() {
    let node = TestNode::new("");
    let equal = || node.compared_with(&node);
    for (comparison, steps, needs_restart) in [
        (equal(), "", false),
        (NodeComparison { needs_restart: true, ..equal() }, "", false),
        (NodeComparison { trusted: [].into(), ..equal() }, "reload jeton", false),
        (NodeComparison { differs: true, ..equal() }, "reload jeton", false),
        (NodeComparison { differs: true, needs_restart: true, ..equal() }, "reload jeton", true),
    ] {
        let found = run(&node, comparison, &[]);
        assert_eq!((found.steps.as_str(), found.needs_restart), (steps, needs_restart));
    }
}

#[test]
fn there_is_no_answer_only_if_other_nodes_exist_and_all_are_silent() {
    let node = TestNode::new("");
    let config = node.config();
    for (silent, has_keys, expected) in [(0, false, false), (1, true, false), (1, false, true)] {
        let mut comparison = node.compared_with(&node);
        comparison.unanswered = vec![String::new(); silent];
        comparison.keys.retain(|_| has_keys);
        let plan = FollowPlan::from_comparison(&node.layout, &config, comparison).unwrap();
        assert_eq!(plan.has_no_answer(), expected);
    }
}

#[test]
fn edits_jeton_toml_only_if_the_result_works_and_no_tool_manages_it() {
    let name = || ("share.name", Some("B".into()));
    for (start, lines, (name, value), refusal) in [
        ("", "", name(), None),
        ("# Ansible managed\n", "", name(), Some("a tool manages it")),
        ("", "", ("share.name", Some(7.into())), Some("`share.name`")),
        ("", "", ("share.name", None), Some("no line")),
        ("", ACME, ("acme.agree_to_terms", None), Some("`public.tls_cert`")),
    ] {
        let node = TestNode::new(lines);
        let old = format!("{start}{}", node.machine.read("node/jeton.toml"));
        let node = node.with("node/jeton.toml", &old);
        match SettingsEdit::new(&node.config(), &[(name.to_owned(), value)]) {
            Ok(edit) => {
                assert_eq!(refusal, None);
                edit.write().unwrap();
                assert_eq!(node.config().share.name.as_deref(), Some("B"));
                edit.take_back().unwrap();
            }
            Err(failure) => assert_has(failure.reason(), refusal.unwrap()),
        }
        assert_eq!(node.machine.read("node/jeton.toml"), old);
    }
}

#[test]
fn a_new_plan_lists_what_waits_for_the_administrator() {
    let (node, other) = (TestNode::new(""), TestNode::new("public_url = 'https://b'").trusting(2));
    let comparison =
        NodeComparison { unanswered: vec!["n3".to_owned()], ..node.compared_with(&other) };
    let config = node.config();
    let plan = FollowPlan::from_comparison(&node.layout, &config, comparison).unwrap();
    assert_eq!(plan.followed_url(), other.config().public_url);
    assert_eq!(plan.unconfirmed_keys(), [key(2)]);
    assert_eq!(plan.unconfirmed_settings()[0].topic, PublicUrl);
    assert!(plan.unanswered().unwrap().cause.starts_with("n3, "));
    assert!(plan.is_in_effect(&node.compared_with(&other), false));
}

#[test]
fn a_node_may_keep_differing_by_a_key_that_the_administrator_has_named() {
    let (node, other) = (TestNode::new("").trusting(2), TestNode::new(""));
    let config = node.config();
    let mut plan =
        FollowPlan::from_comparison(&node.layout, &config, node.compared_with(&other)).unwrap();
    plan.confirm(&[key(2).sha256().parse().unwrap()], &[]).unwrap();
    assert!(plan.differences().is_empty() && plan.is_in_effect(&node.compared_with(&other), false));
}

#[test]
fn an_admin_key_is_neither_removed_nor_trusted_for_links() {
    let file = "node/keys/trusted/admin/own.pem";
    let node = TestNode::new("").with(file, &keyring::encode_public(&key(2)));
    follow(&node, &TestNode::new(""));
    assert!(node.machine.path(file).exists());

    let (config, comparison) = (node.config(), node.compared_with(&TestNode::new("").trusting(2)));
    let mut plan = FollowPlan::from_comparison(&node.layout, &config, comparison).unwrap();
    plan.confirm(&[key(2).sha256().parse().unwrap()], &[]).unwrap();
    assert!(plan.write().is_err());
    assert_eq!(node.trusted().len(), 1);
}

#[test]
fn a_node_that_keeps_its_profiles_still_takes_the_logo_and_a_first_certificate() {
    let node = TestNode::new(&format!("{SERVER}{ORIGINAL}"));
    let certificate = Some(certificate("vpn.example.com", 0));
    run(&node, NodeComparison { certificate, ..node.compared_with(&with_logo("b")) }, &[]);
    assert_eq!(node.machine.read("node/logo"), "b");
    assert_eq!(
        ["node/tls", "node/tls/key.pem"].map(|name| node.machine.mode(name)),
        [0o700, 0o600]
    );
}
