//! The settings of a new node, and what a second run does with an existing one.

use std::net::TcpListener;

use jeton_core::failure::Failure;
use jeton_core::keyring::encode_any_private;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::x509::params::{certificate_params, generate_key};
use jeton_mint::keys::passphrase::Passphrase;
use jeton_net::tls::fault_of_file;
use jeton_openvpn::findings::CA_BACKDATED_S;
use jeton_redeem::ca::NewAuthority;
use rcgen::{BasicConstraints, IsCa};

use super::model::ModelMachine;
use crate::init::authority;
use crate::init::authority::parent::Parent;
use crate::init::openvpn_server::DevicesAtOnce;
use crate::server_edit::pool_move::PoolChoice;
use crate::setup::CertificateChoice::{Device, Pki};
use crate::setup::plan::node::NodePlan;
use crate::setup::{AcmeOptions, RealSurroundings, SetupPlan, SetupRequest, parse_organization};
use crate::test_machine::{DAY_S, NOW, OPENVPN, assert_has};

const NO_OPTIONS: AcmeOptions<'static> =
    AcmeOptions { directory: None, ca_file: None, contact: None };

impl ModelMachine {
    /// Gives the PKI a CA below which there may be `limit` further CAs.
    fn limit_path_length(&self, limit: u8) {
        let is_ca = IsCa::Ca(BasicConstraints::Constrained(limit));
        let key = generate_key().unwrap();
        let params = certificate_params("root", is_ca, NOW..NOW.plus(20_000 * DAY_S));
        self.machine.write("vpn/pki/ca.crt", &params.self_signed(&key).unwrap().pem());
        std::fs::write(self.machine.path("vpn/pki/private/ca.key"), key.serialize_pem()).unwrap();
    }
}

fn plan(request: &SetupRequest<'_>) -> Result<NodePlan, Failure> {
    plan_again(request, "https://localhost:9")
}

#[test]
fn names_a_second_pki_of_the_server_and_leaves_its_root_out_of_the_profiles() {
    let run = ModelMachine::new();
    let said =
        || super::hints::said(&run.plan(&run.request(), Some("https://localhost:9")).unwrap());
    assert!(!said().contains("profiles-lack-ca"), "{}", said());

    let now = SystemClock.now();
    let next = NewAuthority::root("Next CA", now.plus(CA_BACKDATED_S), now.plus(20_000 * DAY_S));
    run.machine.write("vpn/next/ca.crt", &next.unwrap().certificates);
    run.machine.write("vpn/next/index.txt", "");
    let root = run.machine.read("vpn/next/ca.crt");
    run.machine.write("vpn/both.crt", &(run.machine.read("vpn/pki/ca.crt") + &root));
    run.machine.append("vpn/server.conf", "ca both.crt");
    assert_has(&said(), "profiles lack its root \"Next CA\"");

    run.run(&run.request(), Some("https://localhost:9"));
    assert!(!run.machine.read("node/ca/ca.crt").contains(&root));
}

#[test]
fn gives_each_device_a_certificate_unless_that_may_cost_connections() {
    let unchanged: fn(&ModelMachine) = |_| {};
    let no_key: fn(&ModelMachine) = |run| run.machine.remove("vpn/pki/private/ca.key");
    let script: fn(&ModelMachine) =
        |run| run.machine.append("vpn/server.conf", "tls-verify check.sh");
    let refusing: fn(&ModelMachine) =
        |run| run.machine.append("vpn/server.conf", "remote-cert-ku 88");
    let last_ca: fn(&ModelMachine) = |run| run.limit_path_length(0);
    for (why, change, certificates, issues) in [
        ("the default", unchanged, None, Some(true)),
        ("declined", unchanged, Some(Pki), Some(false)),
        ("no key", no_key, None, Some(false)),
        ("no key", no_key, Some(Device), None),
        ("a script", script, None, Some(false)),
        ("a script", script, Some(Device), Some(true)),
        ("refused", refusing, None, Some(false)),
        ("refused", refusing, Some(Device), None),
        ("no further CA", last_ca, None, Some(false)),
        ("no further CA", last_ca, Some(Device), None),
        ("one further CA", |run| run.limit_path_length(1), None, Some(true)),
    ] {
        let run = ModelMachine::new();
        change(&run);
        let planned = plan(&SetupRequest { certificates, ..run.request() }).ok();
        let found = planned.map(|plan| {
            [plan.needs.issues, plan.needs.ca.is_some(), plan.config.admin.signing_key.is_some()]
        });
        assert_eq!(found, issues.map(|issues| [issues; 3]), "{why} {certificates:?}");
    }
}

#[test]
fn a_later_run_switches_pivpn_to_several_devices() {
    let run = ModelMachine::new();
    run.machine.append("vpn/server.conf", "client-config-dir ccd");
    run.machine.write("vpn/ccd/olga", "ifconfig-push 10.8.0.2 255.255.255.0\n");
    run.machine.write("vpn/pki/Default.txt", &run.machine.read("vpn/client-template.txt"));
    let has_plain_names =
        |plan: &NodePlan| plan.config.profiles.as_ref().unwrap().has_plain_names();
    let mentions_pivpn =
        |plan: &NodePlan| plan.changes.plan.items(false).concat().contains("`pivpn revoke`");

    let interactive = plan(&SetupRequest { is_interactive: true, ..run.request() }).unwrap();
    assert!(!has_plain_names(&interactive) && mentions_pivpn(&interactive));
    assert!(interactive.needs.pool == PoolChoice::Move);
    let mut scripted = plan(&run.request()).unwrap();
    assert!(has_plain_names(&scripted) && scripted.needs.pool == PoolChoice::Warn);
    scripted.carry_out(&run.request()).unwrap();

    let url = "https://localhost:9";
    assert!(has_plain_names(&plan_again(&run.request(), url).unwrap()));
    let several = SetupRequest { devices: Some(DevicesAtOnce::Several), ..run.request() };
    run.machine.write("vpn/ccd/noor", "disable\n");
    run.machine.write("vpn/ccd/DEFAULT", "disable\n");
    assert_has(plan_again(&several, url).err().unwrap().reason(), "would bypass");
    run.machine.remove("vpn/ccd/DEFAULT");
    assert_has(&plan_again(&several, url).unwrap().changes.plan.text(), "get no links: noor.");
    run.machine.remove("vpn/ccd/noor");

    let mut switch = plan_again(&several, url).unwrap();
    assert!(mentions_pivpn(&switch));
    assert!(!switch.carry_out(&several).unwrap().profiles.unwrap().has_plain_names());
    assert!(!plan_again(&several, url).unwrap().has_work());
}

#[test]
fn takes_a_ca_that_another_machine_has_signed_as_it_is() {
    for (dir, is_named) in [("answer", true), ("node/ca", true), ("node/ca", false)] {
        let run = ModelMachine::new();
        let now = SystemClock.now();
        let root = Parent::open(&run.machine.path("vpn/pki"), None, &Passphrase::none(), now);
        let new = authority::under(&root.unwrap(), "VPN".into(), now, now.plus(DAY_S)).unwrap();
        run.machine.remove("vpn/pki/private/ca.key");
        run.machine.write(&format!("{dir}/ca.crt"), &new.certificates);
        run.machine.write(&format!("{dir}/ca.key"), &encode_any_private(&new.key, None).unwrap());
        run.machine.chmod(&format!("{dir}/ca.key"), 0o600);

        let path = run.machine.path(dir);
        let request = SetupRequest { pki: is_named.then_some(&path), ..run.request() };
        let mut plan = plan(&request).unwrap();
        assert!(plan.needs.issues && plan.needs.ca.is_some(), "{dir}");
        plan.carry_out(&request).unwrap();
        assert_eq!(run.machine.read("node/ca/ca.crt"), new.certificates);
        assert_eq!(run.machine.mode("node/ca/ca.key"), 0o600);
    }
}

#[test]
fn takes_no_right_that_the_administrator_has_declined() {
    let run = ModelMachine::new();
    for (may_mint, revokes_in_pki) in [(true, false), (false, true)] {
        let plan = plan(&SetupRequest { may_mint, revokes_in_pki, ..run.request() }).unwrap();
        assert_eq!(plan.config.admin.signing_key.is_some(), may_mint);
        assert_eq!(plan.config.openvpn.revoke_in_pki, revokes_in_pki);
        let steps = plan.changes.plan.items(true).concat();
        assert_eq!(
            [steps.contains("minting key"), steps.contains("let root revoke")],
            [may_mint, revokes_in_pki]
        );
        assert!(!plan.changes.plan.text().contains("will not revoke"));
    }
}

#[test]
fn says_why_it_will_not_revoke_in_the_pki() {
    let run = ModelMachine::new();
    run.machine.chmod("vpn/pki/index.txt", 0o646);
    let plan = plan(&run.request()).unwrap();
    assert!(!plan.config.openvpn.revoke_in_pki);
    assert_has(
        &plan.changes.plan.text(),
        "will not revoke certificates in your PKI: other users can write",
    );
}

#[test]
fn plans_a_certificate_for_a_private_host_only_from_a_named_acme_server() {
    let run = ModelMachine::new();
    for (directory, has_acme) in [(None, false), (Some("https://acme.test/directory"), true)] {
        let acme = Some(AcmeOptions { directory, ..NO_OPTIONS });
        let plan = plan(&SetupRequest { acme, ..run.request() }).unwrap();
        assert_eq!(plan.config.acme.is_some(), has_acme);
        assert_eq!(plan.changes.plan.text().contains("is not public"), !has_acme);
    }
}

#[test]
fn appends_the_servers_only_to_a_file_that_lacks_them_and_is_not_managed() {
    for (first_line, last_lines, is_completed) in [
        ("", "", true),
        ("", OPENVPN, false),
        ("", "[openvpn]\n", false),
        ("# Ansible managed\n", "", false),
    ] {
        let run = ModelMachine::new();
        let text = format!("{first_line}public_url = 'https://localhost:9'\n{last_lines}");
        run.machine.write("node/jeton.toml", &text);
        let before = run.machine.read("node/jeton.toml");
        let request = run.request();
        let mut plan = plan(&request).unwrap();
        assert_eq!(plan.has_work(), is_completed, "{text}");

        plan.carry_out(&request).unwrap();
        let after = run.machine.read("node/jeton.toml");
        assert_eq!(after.strip_prefix(&before).unwrap().contains("server.conf"), is_completed);
    }
}

#[test]
fn a_later_option_changes_its_setting_once() {
    let run = ModelMachine::new();
    let acme = AcmeOptions { directory: Some("https://a.test/"), ..NO_OPTIONS };
    let usual = SetupRequest { acme: Some(acme.clone()), ..run.request() };
    plan(&usual).unwrap().carry_out(&usual).unwrap();
    let text = run.machine.read("vpn/client-template.txt") + "redirect-gateway def1\n";
    let template = run.machine.write("other.txt", &text);
    let second = [run.machine.write("vpn/two.conf", &run.machine.read("vpn/server.conf"))];

    let contact = Some(AcmeOptions { contact: Some("mailto:a@example.com"), ..acme });
    for (request, line) in [
        (SetupRequest { may_mint: false, ..usual.clone() }, "#signing_key"),
        (SetupRequest { revokes_in_pki: false, ..usual.clone() }, "revoke_in_pki = false"),
        (SetupRequest { devices: Some(DevicesAtOnce::One), ..usual.clone() }, "name = \"user\""),
        (SetupRequest { acme: contact, ..usual.clone() }, "contact = \"a@example.com\""),
        (run.request(), "agree_to_terms = false"),
        (usual.clone(), "agree_to_terms = true"),
        (SetupRequest { template: Some(&template), ..usual.clone() }, "other.txt"),
        (SetupRequest { vpn_port: Some(950), ..usual.clone() }, "\"client-template.txt"),
        (SetupRequest { openvpn: &second, ..usual.clone() }, "two.conf"),
    ] {
        assert!(!run.machine.read("node/jeton.toml").contains(line), "{line}");
        plan(&request).unwrap().carry_out(&request).unwrap();
        assert_has(&run.machine.read("node/jeton.toml"), line);
        assert!(!plan(&request).unwrap().has_work(), "{line}");
    }
    let fitted = run.machine.read("node/client-template.txt");
    assert!(fitted.contains(" 950 ") && fitted.contains("redirect-gateway"), "{fitted}");

    let other_source = SetupRequest { certificates: Some(Pki), ..usual };
    assert_has(plan(&other_source).err().unwrap().reason(), "--certificates contradicts");
}

#[test]
fn follows_a_server_that_another_script_has_installed_in_another_place() {
    let run = ModelMachine::new();
    plan(&run.request()).unwrap().carry_out(&run.request()).unwrap();
    run.reinstall();
    let openvpn = [run.machine.path("elsewhere")];
    std::fs::rename(run.machine.path("vpn"), &openvpn[0]).unwrap();

    let request = SetupRequest { openvpn: &openvpn, is_interactive: true, ..run.request() };
    let config = run.plan(&request, None).unwrap().apply(false).unwrap();
    assert_eq!(config.openvpn.config, [run.machine.path("elsewhere/server.conf")]);
    assert_eq!(run.profile_errors(), [""; 0]);
    assert!(run.plan(&request, None).unwrap().is_empty());
}

#[test]
fn says_before_any_change_that_requiring_certificates_locks_users_out() {
    let run = ModelMachine::new();
    assert!(!plan(&run.request()).unwrap().changes.plan.text().contains("LOCKS OUT"));
    run.machine
        .append("vpn/server.conf", "verify-client-cert none\nplugin openvpn-plugin-auth-pam.so");
    assert_has(
        &plan(&run.request()).unwrap().changes.plan.text(),
        "LOCKS OUT every existing profile",
    );
}

/// Plans as `--yes` does, for links at `url`.
fn plan_again(request: &SetupRequest<'_>, url: &str) -> Result<NodePlan, Failure> {
    Ok(SetupPlan::new(&RealSurroundings, request, Some(&url.parse().unwrap()), &|_| Ok(None))?.node)
}

#[test]
fn corrects_the_address_and_the_organization_and_keeps_the_key_of_the_certificate() {
    let run = ModelMachine::new();
    let named = |name: &str| SetupRequest { organization: Some(name.to_owned()), ..run.request() };
    let first = named("Exampel");
    let config = plan(&first).unwrap().carry_out(&first).unwrap();
    assert_eq!(config.share.name.as_deref(), Some("Exampel"));
    let key = run.machine.read("node/tls/key.pem");

    let second = named("Example \"Ltd\"");
    let mut plan = plan_again(&second, "https://192.0.2.7:10").unwrap();
    let steps = plan.changes.plan.items(false).concat();
    assert_has(&steps, "from https://localhost:9 to https://192.0.2.7:10");
    let config = plan.carry_out(&second).unwrap();
    assert_eq!(config.public_url.unwrap().to_string(), "https://192.0.2.7:10");
    assert_eq!(config.public.listen.to_string(), "0.0.0.0:10");
    assert_eq!(config.share.name, second.organization);
    let certificate = run.machine.path("node/tls/cert.pem");
    assert_eq!(fault_of_file(&certificate, Some("192.0.2.7"), SystemClock.now()).unwrap(), None);
    assert_eq!(run.machine.read("node/tls/key.pem"), key);
    assert!(!plan_again(&second, "https://192.0.2.7:10").unwrap().has_work());
}

#[test]
fn moves_the_listener_with_the_address_unless_another_machine_is_in_front() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = listener.local_addr().unwrap().port();
    let shared = "listen = '127.0.0.1:8443'\nport_share_dir = 'peers'";
    for (public, port, expected) in [
        ("listen = '127.0.0.1:9'", 10, Ok("127.0.0.1:10")),
        ("listen = '127.0.0.2:9'", 10, Ok("127.0.0.2:10")),
        ("listen = '127.0.0.1:8080'\nplain_http = true", 10, Ok("127.0.0.1:10")),
        ("listen = '0.0.0.0:8080'\nplain_http = true", 10, Ok("0.0.0.0:8080")),
        (shared, 10, Ok("127.0.0.1:10")),
        ("listen = '127.0.0.1:9'", taken, Err("is in use")),
        ("listen = '127.0.0.1:9'", 8444, Err("is in use")),
        ("listen = '127.0.0.1:9'\n# Ansible managed", 9, Err("set `public_url` to")),
    ] {
        let run = ModelMachine::new();
        let text = format!("public_url = 'https://localhost:9'\n{OPENVPN}[public]\n{public}\n");
        run.machine.write("node/jeton.toml", &text);
        let found = plan_again(&run.request(), &format!("https://127.0.0.1:{port}"))
            .map(|plan| plan.config.public.listen.to_string())
            .map_err(|failure| failure.to_string());
        assert_eq!(found.is_ok(), expected.is_ok(), "{public} {port}: {found:?}");
        assert_has(&found.unwrap_or_else(|text| text), expected.unwrap_or_else(|text| text));
    }
}

#[test]
fn an_organization_has_a_name_of_one_short_line() {
    assert_eq!(parse_organization(" Example Ltd ").as_deref(), Ok("Example Ltd"));
    for text in ["", " ", "a\nb", "a\u{7f}", "\u{202e}a", &"x".repeat(101)] {
        assert!(parse_organization(text).is_err_and(|why| !why.is_empty()), "{text:?}");
    }
}
