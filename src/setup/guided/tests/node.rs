//! The settings of a new node, and what a second run does with an existing one.

use std::net::TcpListener;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::keyring::encode_any_private;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::x509::params::{certificate_params, generate_key};
use jeton_service::mint::signing::passphrase::{Passphrase, PassphraseArgs};
use jeton_service::net::tls::fault_of_file;
use rcgen::{BasicConstraints, IsCa};

use crate::setup::authority::{self, parent::Parent};
use crate::setup::guided::CertificateChoice::{Device, Pki};
use crate::setup::guided::node::{NodePlan, NodeWork};
use crate::setup::guided::pool_move::PoolChoice;
use crate::setup::guided::{AcmeOptions, SetupRequest, conflicts, parse_organization, plan_step};
use crate::setup::layout::Layout;
use crate::setup::openvpn_server::DevicesAtOnce;
use crate::setup::tests::{DAY_S, EASY_RSA, ISSUE, Machine, NOW, OPENVPN, assert_has};

const NO_OPTIONS: AcmeOptions<'static> =
    AcmeOptions { directory: None, ca_file: None, contact: None };

/// A machine with a server, and what a request borrows.
struct Run {
    machine: Machine,
    openvpn: [PathBuf; 1],
    passphrase: PassphraseArgs,
}

impl Run {
    fn new() -> Self {
        let machine = Machine::with_server();
        Self { openvpn: [machine.path("vpn")], passphrase: PassphraseArgs::default(), machine }
    }

    fn request(&self) -> SetupRequest<'_> {
        SetupRequest {
            layout: Layout::in_one(&self.machine.path("node")),
            openvpn: &self.openvpn,
            pki: None,
            certificates: None,
            ca_key: None,
            template: None,
            revokes_in_pki: true,
            devices: None,
            is_interactive: false,
            moves_pool: false,
            vpn_port: None,
            acme: None,
            may_mint: true,
            organization: None,
            passphrase: &self.passphrase,
        }
    }

    /// Gives the PKI a CA below which there may be `limit` further CAs.
    fn limit_path_length(&self, limit: u8) {
        let is_ca = IsCa::Ca(BasicConstraints::Constrained(limit));
        let key = generate_key().unwrap();
        let params = certificate_params("root", is_ca, NOW..NOW.plus(20_000 * DAY_S));
        self.machine.write("vpn/pki/ca.crt", &params.self_signed(&key).unwrap().pem());
        std::fs::write(self.machine.path("vpn/pki/private/ca.key"), key.serialize_pem()).unwrap();
    }
}

/// Plans for links on a port of loopback that no program is likely to have.
fn plan(request: &SetupRequest<'_>) -> Result<NodePlan, Failure> {
    NodePlan::new(request, "https://localhost:9".parse().unwrap())
}

#[test]
fn gives_each_device_a_certificate_unless_that_may_cost_connections() {
    let unchanged: fn(&Run) = |_| {};
    let no_key: fn(&Run) = |run| run.machine.remove("vpn/pki/private/ca.key");
    let script: fn(&Run) = |run| run.machine.append("vpn/server.conf", "tls-verify check.sh");
    let refusing: fn(&Run) = |run| run.machine.append("vpn/server.conf", "remote-cert-ku 88");
    let last_ca: fn(&Run) = |run| run.limit_path_length(0);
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
        let run = Run::new();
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
    let run = Run::new();
    run.machine.append("vpn/server.conf", "client-config-dir ccd");
    run.machine.write("vpn/ccd/olga", "ifconfig-push 10.8.0.2 255.255.255.0\n");
    run.machine.write("vpn/pki/Default.txt", &run.machine.read("vpn/client-template.txt"));
    let has_plain_names =
        |plan: &NodePlan| plan.config.profiles.as_ref().unwrap().has_plain_names();
    let mentions_pivpn =
        |plan: &NodePlan| plan_step::items(&plan.steps, false).concat().contains("`pivpn revoke`");

    let interactive = plan(&SetupRequest { is_interactive: true, ..run.request() }).unwrap();
    assert!(!has_plain_names(&interactive) && mentions_pivpn(&interactive));
    assert!(interactive.needs.pool == PoolChoice::Move);
    let scripted = plan(&run.request()).unwrap();
    assert!(has_plain_names(&scripted) && scripted.needs.pool == PoolChoice::Warn);
    scripted.work.carry_out(&run.request()).unwrap();

    let url = "https://localhost:9";
    assert!(has_plain_names(&plan_again(&run.request(), url).unwrap()));
    let several = SetupRequest { devices: Some(DevicesAtOnce::Several), ..run.request() };
    run.machine.write("vpn/ccd/noor", "disable\n");
    assert_has(plan_again(&several, url).err().unwrap().reason(), "would bypass");
    run.machine.remove("vpn/ccd/noor");

    let switch = plan_again(&several, url).unwrap();
    assert!(mentions_pivpn(&switch));
    assert!(!switch.work.carry_out(&several).unwrap().profiles.unwrap().has_plain_names());
    assert!(matches!(plan_again(&several, url).unwrap().work, NodeWork::None));
}

#[test]
fn takes_a_ca_that_another_machine_has_signed_as_it_is() {
    for (dir, is_named) in [("answer", true), ("node/ca", true), ("node/ca", false)] {
        let run = Run::new();
        let now = SystemClock.now();
        let root = Parent::open(&run.machine.path("vpn/pki"), None, &Passphrase::none(), now);
        let new = authority::under(&root.unwrap(), "VPN".into(), now, now.plus(DAY_S)).unwrap();
        run.machine.remove("vpn/pki/private/ca.key");
        run.machine.write(&format!("{dir}/ca.crt"), &new.certificates);
        run.machine.write(&format!("{dir}/ca.key"), &encode_any_private(&new.key, None).unwrap());
        run.machine.chmod(&format!("{dir}/ca.key"), 0o600);

        let path = run.machine.path(dir);
        let request = SetupRequest { pki: is_named.then_some(&path), ..run.request() };
        let plan = plan(&request).unwrap();
        assert!(plan.needs.issues && plan.needs.ca.is_some(), "{dir}");
        plan.work.carry_out(&request).unwrap();
        assert_eq!(run.machine.read("node/ca/ca.crt"), new.certificates);
        assert_eq!(run.machine.mode("node/ca/ca.key"), 0o600);
    }
}

#[test]
fn takes_no_right_that_the_administrator_has_declined() {
    let run = Run::new();
    for (may_mint, revokes_in_pki) in [(true, false), (false, true)] {
        let plan = plan(&SetupRequest { may_mint, revokes_in_pki, ..run.request() }).unwrap();
        assert_eq!(plan.config.admin.signing_key.is_some(), may_mint);
        assert_eq!(plan.config.openvpn.revoke_in_pki, revokes_in_pki);
        let steps = plan_step::items(&plan.steps, true).concat();
        assert_eq!(
            [steps.contains("minting key"), steps.contains("let root revoke")],
            [may_mint, revokes_in_pki]
        );
        assert!(!plan.notes.concat().contains("will not revoke"));
    }
}

#[test]
fn says_why_it_will_not_revoke_in_the_pki() {
    let run = Run::new();
    run.machine.chmod("vpn/pki/index.txt", 0o646);
    let plan = plan(&run.request()).unwrap();
    assert!(!plan.config.openvpn.revoke_in_pki);
    assert_has(
        &plan.notes.concat(),
        "will not revoke certificates in your PKI: other users can write",
    );
}

#[test]
fn goes_behind_the_program_that_has_the_port_of_the_links() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = listener.local_addr().unwrap().port();
    let vpn = "proto tcp\nport 9";
    for (port, lines, is_proxied, reads_peers) in [
        (9, String::new(), false, false),
        (taken, String::new(), true, false),
        (9, vpn.to_owned(), false, true),
        (9, format!("{vpn}\nport-share localhost 10"), false, true),
        (9, format!("{vpn}\nport-share localhost {taken}"), true, false),
        (9, format!("{vpn}\nport-share 192.0.2.1 10"), true, false),
    ] {
        let run = Run::new();
        run.machine.write(
            "vpn/server.conf",
            &run.machine.read("vpn/server.conf").replace("proto udp4", ""),
        );
        run.machine.append("vpn/server.conf", &lines);
        let plan =
            NodePlan::new(&run.request(), format!("https://localhost:{port}").parse().unwrap())
                .unwrap();
        assert_eq!((plan.is_proxied, plan.needs.reads_peers), (is_proxied, reads_peers), "{lines}");
        assert_eq!(plan.needs.listen.port() == port, !is_proxied && !reads_peers, "{lines}");
    }
}

#[test]
fn plans_a_certificate_for_a_private_host_only_from_a_named_acme_server() {
    let run = Run::new();
    for (directory, has_acme) in [(None, false), (Some("https://acme.test/directory"), true)] {
        let acme = Some(AcmeOptions { directory, ..NO_OPTIONS });
        let plan = plan(&SetupRequest { acme, ..run.request() }).unwrap();
        assert_eq!(plan.config.acme.is_some(), has_acme);
        assert_eq!(plan.notes.concat().contains("is not public"), !has_acme);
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
        let run = Run::new();
        let text = format!("{first_line}public_url = 'https://localhost:9'\n{last_lines}");
        run.machine.write("node/jeton.toml", &text);
        let before = run.machine.read("node/jeton.toml");
        let request = run.request();
        let plan =
            NodePlan::existing(&request, None, &request.existing().unwrap().unwrap()).unwrap();
        assert_eq!(matches!(plan.work, NodeWork::Complete(..)), is_completed, "{text}");

        plan.work.carry_out(&request).unwrap();
        let after = run.machine.read("node/jeton.toml");
        assert_eq!(after.strip_prefix(&before).unwrap().contains("server.conf"), is_completed);
    }
}

#[test]
fn refuses_an_option_that_the_existing_configuration_contradicts() {
    let run = Run::new();
    let minting = "[admin]\nsigning_key = 'key.pem'\n";
    let acme = "[acme]\nagree_to_terms = true\ncontact = 'a@example.com'\n";
    let default = || run.request();
    let with_acme = |options| SetupRequest { acme: Some(options), ..default() };
    for (text, request, words) in [
        (minting, default(), None),
        (minting, SetupRequest { may_mint: false, ..default() }, Some("--no-minting")),
        ("", SetupRequest { may_mint: false, ..default() }, None),
        (ISSUE, SetupRequest { certificates: Some(Device), ..default() }, None),
        (ISSUE, SetupRequest { certificates: Some(Pki), ..default() }, Some("--certificates")),
        (EASY_RSA, SetupRequest { certificates: Some(Pki), ..default() }, None),
        (
            EASY_RSA,
            SetupRequest { certificates: Some(Device), ..default() },
            Some("--certificates"),
        ),
        (acme, default(), Some("--no-acme")),
        (acme, with_acme(NO_OPTIONS), None),
        (
            acme,
            with_acme(AcmeOptions { contact: Some("mailto:a@example.com"), ..NO_OPTIONS }),
            None,
        ),
        (
            acme,
            with_acme(AcmeOptions { contact: Some("b@example.com"), ..NO_OPTIONS }),
            Some("`contact ="),
        ),
        (
            acme,
            with_acme(AcmeOptions { directory: Some("https://a.test"), ..NO_OPTIONS }),
            Some("`directory ="),
        ),
        (
            acme,
            with_acme(AcmeOptions { ca_file: Some(Path::new("/a")), ..NO_OPTIONS }),
            Some("`ca_file ="),
        ),
    ] {
        let config = run.machine.config(&format!("public_url = 'https://vpn.test'\n{text}"));
        let failure = conflicts::check(&request, &config).err();
        assert_eq!(failure.is_some(), words.is_some(), "{text} {words:?}");
        if let Some((failure, words)) = failure.zip(words) {
            assert_has(&failure.to_string(), words);
        }
    }
}

/// Plans a later run that wants the links at `url`.
fn plan_again(request: &SetupRequest<'_>, url: &str) -> Result<NodePlan, Failure> {
    NodePlan::existing(request, Some(&url.parse().unwrap()), &request.existing().unwrap().unwrap())
}

#[test]
fn corrects_the_address_and_the_organization_and_keeps_the_key_of_the_certificate() {
    let run = Run::new();
    let named = |name: &str| SetupRequest { organization: Some(name.to_owned()), ..run.request() };
    let first = named("Exampel");
    let config = plan(&first).unwrap().work.carry_out(&first).unwrap();
    assert_eq!(config.share.name.as_deref(), Some("Exampel"));
    let key = run.machine.read("node/tls/key.pem");

    let second = named("Example \"Ltd\"");
    let plan = plan_again(&second, "https://192.0.2.7:10").unwrap();
    let steps = plan_step::items(&plan.steps, false).concat();
    assert_has(&steps, "from https://localhost:9 to https://192.0.2.7:10");
    let config = plan.work.carry_out(&second).unwrap();
    assert_eq!(config.public_url.unwrap().to_string(), "https://192.0.2.7:10");
    assert_eq!(config.public.listen.to_string(), "0.0.0.0:10");
    assert_eq!(config.share.name, second.organization);
    let certificate = run.machine.path("node/tls/cert.pem");
    assert_eq!(fault_of_file(&certificate, Some("192.0.2.7"), SystemClock.now()).unwrap(), None);
    assert_eq!(run.machine.read("node/tls/key.pem"), key);
    assert!(matches!(plan_again(&second, "https://192.0.2.7:10").unwrap().work, NodeWork::None));
}

#[test]
fn moves_the_listener_with_the_address_only_if_jeton_has_the_port_itself() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = listener.local_addr().unwrap().port();
    let shared = "listen = '127.0.0.1:8443'\nport_share_dir = 'peers'";
    for (public, port, expected) in [
        ("listen = '127.0.0.1:9'", 10, Ok("127.0.0.1:10")),
        ("listen = '127.0.0.2:9'", 10, Ok("127.0.0.2:10")),
        ("listen = '127.0.0.1:8080'\nplain_http = true", 10, Ok("127.0.0.1:8080")),
        (shared, 9, Ok("127.0.0.1:8443")),
        (shared, 10, Err("OpenVPN passes the links on")),
        ("listen = '127.0.0.1:9'", taken, Err("is in use")),
        ("listen = '127.0.0.1:9'", 8444, Err("is in use")),
        ("listen = '127.0.0.1:9'\n# Ansible managed", 9, Err("set `public_url` to")),
    ] {
        let run = Run::new();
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

#[test]
fn names_each_option_that_only_a_first_run_uses() {
    let run = Run::new();
    let other = [run.machine.path("other")];
    let file = Some(Path::new("file"));
    for (text, request, count) in [
        (OPENVPN, run.request(), 0),
        (OPENVPN, SetupRequest { openvpn: &other, ..run.request() }, 1),
        ("", SetupRequest { openvpn: &other, ..run.request() }, 0),
        (
            OPENVPN,
            SetupRequest {
                pki: file,
                template: file,
                ca_key: file,
                vpn_port: Some(1),
                ..run.request()
            },
            4,
        ),
    ] {
        assert_eq!(conflicts::unused(&request, &run.machine.config(text)).len(), count);
    }
}
