//! What an invitation encloses, what a join stores, and what it says afterwards.

use jeton_api::json::cluster::MemberInfo;
use jeton_core::keyring;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_net::peers::node_files::FileContent;
use jeton_openvpn::pki::read_certificates;
use jeton_openvpn::server::VpnServer;
use jeton_service::listeners::cluster::{JoinLine, NodeSupplies, Secret, TrustedKeyFile};
use jeton_service::node::config::ClusterAddresses;
use serde_json::{Value, json};

use super::{TestNode, URL, key};
use crate::cluster::inviting::{ca_key, own_address, shared_secret};
use crate::cluster::join::contents::{NodeContents, add_trusted_keys, write_admin_key};
use crate::cluster::joining::{JoinPlan, addresses, check_repeated, check_same_cluster};
use crate::cluster::local_servers::LocalServers;
use crate::cluster::rejoining::choose_listener;
use crate::cluster::secret_choice::SecretChoice;
use crate::cluster::starting::{NodeStart, earlier_attempts, membership_advice};
use crate::host::key_trust::is_joined;
use crate::host::layout::Layout;
use crate::host::plan::{ChangeKind, PlanStep};
use crate::init::staging::Staging;
use crate::test_machine::{Machine, assert_has};

const LISTENER: &str = "cluster.listen = '0.0.0.0:7000'\ncluster.address = 'node2:7000'";

fn line() -> JoinLine {
    JoinLine {
        address: "127.0.0.1:7443".parse().unwrap(),
        fingerprint: "ab".repeat(32).parse().unwrap(),
        secret: Secret::new([2; 32]),
    }
}

/// Returns the plan of a join by an invitation with the usual terms and `more`.
fn plan<'a>(
    layout: &'a Layout,
    line: &'a JoinLine,
    more: &Value,
    servers: LocalServers,
) -> JoinPlan<'a> {
    let mut terms = json!({
        "settings": { "public_url": "https://127.0.0.1:9", "profiles.source": "issue" },
        "files": ["profiles.template", "profiles.ca_cert", "profiles.tls_crypt"],
        "secrets": ["profiles.tls_crypt"],
    });
    terms.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    let listener = addresses(line, None, Some("node2")).unwrap();
    JoinPlan::with_terms(
        layout,
        line,
        serde_json::from_value(terms).unwrap(),
        listener,
        servers,
        SecretChoice::NotNeeded,
    )
    .unwrap()
}

/// Returns more than any terms name.
fn supplies() -> NodeSupplies {
    let names = ["profiles.template", "profiles.ca_cert", "profiles.tls_crypt", "share.logo"];
    let files: Value = names.into_iter().map(|name| (name, "AAAA")).collect();
    let enclosures = json!({ "ca_key": "KEY", "test_link": "LINK" });
    serde_json::from_value(json!({ "files": files, "enclosures": enclosures })).unwrap()
}

#[test]
fn stores_a_secret_only_if_the_plan_has_named_it() {
    for (has_ca_key, has_test_link) in [(false, false), (true, false), (false, true)] {
        let (machine, line) = (Machine::new(), line());
        let layout = Layout::in_one(&machine.path("node"));
        let terms = json!({ "has_ca_key": has_ca_key, "has_test_link": has_test_link });
        let plan = plan(&layout, &line, &terms, LocalServers::default());
        let steps = plan.run_plan().items(true).join("\n");
        assert_has(&steps, "these secrets there: the key of the cluster, the TLS key");
        assert_has(&steps, "the trusted keys, the CA certificate, the template\n");
        let named = ["the key of the CA", "one link for a test"].map(|text| steps.contains(text));
        assert_eq!(named, [has_ca_key, has_test_link]);

        let names = plan.names();
        assert_eq!([names[0], names[1], names[names.len() - 1]], ["ledger", "keys", "jeton.toml"]);
        let staging = Staging::begin(&layout, &names).unwrap();
        plan.contents(&supplies()).unwrap().write(&staging.path("jeton.toml")).unwrap();
        staging.publish(&names[2..names.len() - 1]).unwrap();
        for (name, is_stored) in [
            ("control-channel.key", true),
            ("tls/key.pem", true),
            ("ca/ca.key", has_ca_key),
            ("test-link", has_test_link),
            ("logo", false),
            ("unfinished-join", false),
        ] {
            assert_eq!(layout.path(name).exists(), is_stored, "{name}");
            assert!(!is_stored || machine.mode(&format!("node/{name}")) == 0o600, "{name}");
        }
    }
}

#[test]
fn fails_if_something_that_the_plan_has_named_is_not_sent() {
    let (machine, line) = (Machine::new(), line());
    let layout = Layout::in_one(&machine.path("node"));
    let plan = plan(&layout, &line, &json!({ "has_ca_key": true }), LocalServers::default());
    let (mut without_key, mut without_file) = (supplies(), supplies());
    without_key.enclosures.ca_key = None;
    without_file.files.remove("profiles.template");
    for supplies in [without_key, without_file] {
        assert!(plan.contents(&supplies).is_err());
    }
}

pub(super) fn servers(machine: &Machine, ca: &str, revokes_in_pki: bool) -> LocalServers {
    let server = || VpnServer::read(&machine.path("vpn/server.conf")).unwrap();
    let mut tunnel = server();
    (tunnel.is_multi_client, tunnel.file) = (false, machine.path("tunnel.conf"));
    LocalServers::choose(
        vec![tunnel, server(), server()],
        &read_certificates(&machine.path(ca)),
        revokes_in_pki,
    )
}

#[test]
fn names_each_server_that_trusts_the_ca_of_the_cluster_once() {
    let machine = Machine::with_server();
    machine.root_ca("other", 10);
    let named = ("openvpn.config".to_owned(), Some(json!([machine.path("vpn/server.conf")])));
    for (ca, is_named) in [("vpn/pki/ca.crt", true), ("unknown", true), ("other/ca.crt", false)] {
        let found = servers(&machine, ca, false);
        assert_eq!(found.settings(), Vec::from_iter(is_named.then(|| named.clone())), "{ca}");
        assert_eq!(
            (found.run_plan().changes().count(), found.run_plan().notes().count()),
            if is_named { (1, 0) } else { (0, 1) }
        );
    }
}

#[test]
fn offers_to_revoke_in_the_pki_only_where_that_can_work() {
    let machine = Machine::with_server();
    let revoking = ("openvpn.revoke_in_pki".to_owned(), Some(json!(true)));
    let found = servers(&machine, "vpn/pki/ca.crt", true);
    assert!(found.settings().contains(&revoking), "{found:?}");
    assert_has(&found.run_plan().items(true)[1], "--no-revoke-in-pki");

    machine.remove("vpn/pki/private/ca.key");
    let found = servers(&machine, "vpn/pki/ca.crt", true);
    assert!(
        !found.settings().contains(&revoking) && found.run_plan().notes().count() == 1,
        "{found:?}"
    );
}

#[test]
fn a_join_with_a_server_stays_unfinished_until_the_blocks_are_applied() {
    let (machine, line) = (Machine::with_server(), line());
    let layout = Layout::in_one(&machine.path("node"));
    let plan = plan(&layout, &line, &json!({}), servers(&machine, "vpn/pki/ca.crt", false));
    assert_has(plan.run_plan().items(true).last().unwrap(), "vpn/server.conf");
    assert!(plan.names().contains(&"unfinished-join"));

    let staging = Staging::begin(&layout, &[]).unwrap();
    plan.contents(&supplies()).unwrap().write(&staging.path("jeton.toml")).unwrap();
    staging.publish(&["unfinished-join"]).unwrap();
    assert!(NodeStart::is_unfinished(&layout));
    NodeStart::new(&layout, machine.config("")).mark_finished().unwrap();
    assert!(!NodeStart::is_unfinished(&layout));
}

#[test]
fn a_joined_node_is_known_by_an_admin_key_that_no_other_node_gets() {
    assert!(!is_joined(&TestNode::new("").config()));
    let machine = Machine::new();
    let staging = Staging::begin(&Layout::in_one(&machine.path("node")), &[]).unwrap();
    write_admin_key(&staging.path("keys")).unwrap();
    staging.publish(&["keys"]).unwrap();
    machine.write("node/keys/trusted/admin/inviter.pem", &keyring::encode_public(&key(1)));
    assert!(is_joined(&machine.config("")));
    assert!(!machine.path("node/keys/trusted/profile").exists());
}

#[test]
fn derives_what_the_options_leave_out_of_the_addresses() {
    for (listen, address, expected) in [
        (None, None, "127.0.0.1:7443 127.0.0.1:7443"),
        (None, Some("192.0.2.2"), "0.0.0.0:7443 192.0.2.2:7443"),
        (None, Some("192.0.2.2:1"), "0.0.0.0:1 192.0.2.2:1"),
        (Some("192.0.2.3:2"), None, "192.0.2.3:2 192.0.2.3:2"),
        (Some("0.0.0.0:2"), Some("node2"), "0.0.0.0:2 node2:2"),
    ] {
        let found = addresses(&line(), listen.map(|text| text.parse().unwrap()), address).unwrap();
        assert_eq!(format!("{} {}", found.listen, found.address), expected);
    }
}

#[test]
fn a_join_is_repeated_only_on_a_new_member_with_the_same_address() {
    for (lines, is_same, inviter, address, refusal) in [
        (LISTENER, true, "node1:7000", None, None),
        (LISTENER, true, "node1:7000", Some("node2"), None),
        (LISTENER, true, "node1:7000", Some("node2:1"), Some("has joined with the address")),
        (LISTENER, true, "node2:7000", None, Some("has made the invitation")),
        (LISTENER, false, "node1:7000", None, Some("not a node of that cluster")),
        ("", true, "node1:7000", None, Some("not a node of that cluster")),
    ] {
        let config = TestNode::new(lines).config();
        match check_repeated(&config, is_same, &inviter.parse().unwrap(), address) {
            Ok(()) => assert_eq!(refusal, None),
            Err(failure) => assert_has(failure.reason(), refusal.unwrap()),
        }
    }
}

#[test]
fn an_invitation_cannot_change_the_address_of_a_member() {
    for (lines, text, expected) in [
        ("", "node1", Some("node1:7443")),
        (LISTENER, "node2", Some("node2:7000")),
        (LISTENER, "node2:7443", None),
        (LISTENER, "node3", None),
    ] {
        let found = own_address(&TestNode::new(lines).config(), text).ok();
        assert_eq!(found.map(|address| address.to_string()).as_deref(), expected, "{text}");
    }
}

#[test]
fn an_invitation_encloses_no_file_but_the_key_of_the_ca() {
    let enclosed = |node: &TestNode| ca_key(&node.config(), &PassphraseArgs::default(), &|_| ());
    let signer = TestNode::new("profiles.ca_key = 'ca/ca.key'").with_ca();
    assert_eq!(*enclosed(&signer).unwrap().unwrap(), signer.machine.read("node/ca/ca.key"));

    let mistaken = TestNode::new("profiles.ca_key = '@/other/ca.key'").with_ca();
    mistaken.machine.root_ca("other", 10);
    enclosed(&mistaken).unwrap_err();
    enclosed(&TestNode::new("").with_ca()).unwrap_err();
    assert!(enclosed(&TestNode::new("").with("node/jeton.toml", URL)).unwrap().is_none());
}

#[test]
fn a_node_does_not_start_before_the_administrator_has_copied_the_keys_of_users() {
    let profiles = "[profiles]\nsource = 'directory'\nroot = 'profiles'";
    let node = TestNode::new("").with("node/jeton.toml", profiles).with("node/test-link", "");
    let origins = [("profiles.root".to_owned(), "/srv/ovpn".to_owned())].into();
    let start = NodeStart::new(&node.layout, node.config()).with_origins(origins);
    assert_has(&start.missing_copies().unwrap(), "the profiles from /srv/ovpn to ");
    assert!(start.steps().is_empty());

    node.machine.create_dir("node/profiles");
    assert_eq!(start.missing_copies(), None);
    assert_eq!(
        Vec::from_iter(start.steps().iter().map(PlanStep::kind)),
        [ChangeKind::TestDownload.into()]
    );
}

/// Returns members for words such as `v:a`: a voter or learner at an address. This node is first, a
/// capital letter is a silent member, and `?` one about which the leader has said nothing.
fn members(words: &str) -> Vec<MemberInfo> {
    let member = |(at, word): (usize, &str)| {
        let (role, address) = word.split_once(':').unwrap();
        let is_reachable = (role != "?").then(|| role == role.to_lowercase());
        let role = if role.eq_ignore_ascii_case("v") { "voter" } else { "learner" };
        let member = json!({
            "node_id": format!("{:016x}", at + 1), "address": address, "role": role,
            "is_leader": false, "is_this": at == 0, "is_reachable": is_reachable, "version": null,
        });
        serde_json::from_value(member).unwrap()
    };
    words.split(' ').enumerate().map(member).collect()
}

#[test]
fn removes_only_a_silent_learner_with_the_address_of_this_node() {
    let members = members("L:a L:a l:a ?:a V:a L:b");
    assert_eq!(earlier_attempts(&members).map(|one| one.node_id.0).collect::<Vec<_>>(), [2]);
    assert_eq!(earlier_attempts(&members[1..]).count(), 0);
}

#[test]
fn advises_a_learner_to_replace_the_one_dead_voter_or_else_to_be_promoted() {
    let servers = ["0000000000000002/server.conf", "0000000000000003/server.conf"];
    let replace = "If this node replaces b for good:\n  \
                   jeton cluster replace 0000000000000002 --by 0000000000000001\n  \
                   jeton enforce remove 0000000000000002/server.conf";
    let promote =
        |when| Some(format!("{when}, let the new nodes vote: jeton cluster promote --all"));
    for (words, expected) in [
        ("v:a l:b v:c", None),
        ("l:a v:b", promote("After one more node")),
        ("l:a v:b L:c", promote("Now")),
        ("l:a V:b v:c v:d", Some(replace.to_owned())),
        ("l:a V:b V:c v:d v:e v:f", promote("After one more node")),
    ] {
        assert_eq!(membership_advice(&members(words), &servers, false), expected, "{words}");
    }
    assert_has(
        &membership_advice(&members("l:a v:b"), &servers, true).unwrap(),
        "`cluster.voters`",
    );
}

#[test]
fn a_restored_node_keeps_its_address_unless_it_has_moved_or_an_option_replaces_it() {
    for (old, listen, address, expected) in [
        ("127.0.0.1:1", None, None, "127.0.0.1:1"),
        ("127.0.0.1:1", Some("127.0.0.1:2"), None, "127.0.0.1:2"),
        ("127.0.0.1:1", None, Some("node2"), "node2:7443"),
        ("192.0.2.1:1", None, None, "127.0.0.1:7443"),
    ] {
        let known =
            ClusterAddresses { listen: old.parse().unwrap(), address: old.parse().unwrap() };
        let options = (listen.map(|text| text.parse().unwrap()), address);
        let found = choose_listener(Some(&known), &line(), options).unwrap();
        assert_eq!(found.address.as_str(), expected);
    }
}

#[test]
fn creates_an_https_certificate_only_if_the_node_needs_one_and_gets_none() {
    for (plain_http, is_sent, is_created) in
        [(false, false, Some(true)), (false, true, Some(false)), (true, true, None)]
    {
        let (machine, line, mut supplies) = (Machine::new(), line(), supplies());
        let mut files = vec!["profiles.template", "profiles.ca_cert"];
        for name in ["public.tls_cert", "public.tls_key"] {
            files.extend(is_sent.then_some(name));
            supplies.files.insert(name.to_owned(), FileContent::new(b"sent"));
        }
        let settings = json!({
            "public_url": "https://127.0.0.1:9", "profiles.source": "issue",
            "public.plain_http": plain_http,
        });
        let layout = Layout::in_one(&machine.path("node"));
        let terms = json!({ "settings": settings, "files": files });
        let staging = Staging::begin(&layout, &[]).unwrap();
        plan(&layout, &line, &terms, LocalServers::default())
            .contents(&supplies)
            .unwrap()
            .write(&staging.path("jeton.toml"))
            .unwrap();
        let stored = std::fs::read(staging.path("tls/key.pem")).ok();
        assert_eq!(stored.map(|key| key != b"sent"), is_created);
    }
}

#[test]
fn the_plan_names_the_acme_server_and_has_a_step_for_the_test_download() {
    let (machine, line) = (Machine::new(), line());
    let layout = Layout::in_one(&machine.path("node"));
    let steps =
        |terms| plan(&layout, &line, &terms, LocalServers::default()).run_plan().items(true);
    assert_eq!(steps(json!({ "has_test_link": true })).len(), steps(json!({})).len() + 1);
    let settings = json!({
        "public_url": "https://vpn.example.com", "profiles.source": "issue",
        "public.listen": "192.0.2.1:9", "acme.agree_to_terms": true,
        "acme.directory": "https://acme.invalid/directory",
    });
    assert_has(&steps(json!({ "settings": settings })).concat(), "acme.invalid");
}

#[test]
fn a_single_node_is_in_no_cluster_even_if_it_has_a_listener() {
    check_same_cluster(&TestNode::new(LISTENER).config(), &line(), None).unwrap_err();
}

#[test]
fn an_invitation_encloses_no_other_file_as_the_shared_secret() {
    for (text, is_enclosed) in
        [("a".repeat(32), true), (super::block("PRIVATE KEY", "AAAA"), false)]
    {
        let node = TestNode::new("cluster.secret_file = 'secret'").with("node/secret", &text);
        assert_eq!(shared_secret(&node.config(), &|_| ()).as_deref(), is_enclosed.then_some(&text));
    }
}

#[test]
fn completes_the_keys_of_an_interrupted_join_but_adds_none_to_a_complete_set() {
    let machine = Machine::new();
    let trusted = machine.path("trusted");
    let [one, two, three] = [1, 2, 3].map(|seed| TrustedKeyFile {
        purpose: "profile".into(),
        pem: keyring::encode_public(&key(seed)),
    });
    let invalid = TrustedKeyFile { pem: String::new(), ..one.clone() };
    add_trusted_keys(&trusted, &[one.clone(), invalid]).unwrap_err();
    for keys in [[one.clone(), two], [one, three]] {
        add_trusted_keys(&trusted, &keys).unwrap();
        assert_eq!(keyring::Keyring::load(&trusted).unwrap().len(), 2);
    }
}

#[test]
fn keeps_existing_files_except_for_a_certificate_without_its_key() {
    let names = ["client-template.txt", "tls/cert.pem", "tls/key.pem"];
    for (written, expected) in [(1, "old new new"), (2, "old new new"), (3, "old old old")] {
        let (machine, mut contents) = (Machine::new(), NodeContents::default());
        names.iter().for_each(|name| contents.add(name, "new"));
        // This is the order in which an interrupted run has written them.
        contents.files.keys().take(written).for_each(|name| drop(machine.write(name, "old")));
        contents.write(&machine.path("jeton.toml")).unwrap();
        assert_eq!(names.map(|name| machine.read(name)).join(" "), expected);
    }
}

#[test]
fn writes_no_settings_before_the_files_that_they_refer_to() {
    let machine = Machine::new();
    machine.write("ca", "a file in place of the directory");
    let mut contents = NodeContents { settings: Some(URL.to_owned()), ..NodeContents::default() };
    contents.add("ca/ca.crt", "");
    contents.write(&machine.path("jeton.toml")).unwrap_err();
    assert!(!machine.path("jeton.toml").exists());
}
