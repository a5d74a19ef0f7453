//! `jeton setup --profiles`, from the exported files to what the configured source delivers.

use std::assert_matches;
use std::fs;

use jeton_core::failure::Failure;
use jeton_core::profile::{Clients, ExportedProfile, Profile, ProfileError};
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::ProfileKind::{self, Autologin, ServerLocked, UserLocked};
use jeton_core::token::UserName;
use jeton_core::x509::params::{certificate_params, generate_key};
use jeton_service::node::config::{Config, Environment, source};
use rcgen::{IsCa, KeyPair};

use super::model::ModelMachine;
use crate::setup::plan::services;
use crate::setup::{AcmeOptions, ExportPlan, ExportRequest, SetupRequest};
use crate::test_machine::{DAY_S, ISSUE, NOW, OPENVPN, assert_has};

const URL: Option<&str> = Some("https://links.example.com");
const PFSENSE: &str = "fw-UDP4-1194-pfsense-config.ovpn";
const SYNOLOGY: &str = "VPNConfig.ovpn";

fn data(name: &str) -> String {
    fs::read_to_string(format!("{}/tests/data/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

fn filled(sample: &str, certificate: &str, key: &str) -> String {
    data(&format!("exports/{sample}"))
        .replace("@ca@", &data("pki/ca.crt"))
        .replace("@tls-auth@", &data("unsafe-test-tls-crypt.key"))
        .replace("@cert@", certificate)
        .replace("@key@", key)
}

fn certificate(name: &str, key: &KeyPair) -> String {
    certificate_params(name, IsCa::NoCa, NOW..NOW.plus(DAY_S)).self_signed(key).unwrap().pem()
}

/// Returns `sample` with a new certificate for `name`.
fn export(sample: &str, name: &str) -> String {
    let key = generate_key().unwrap();
    filled(sample, &certificate(name, &key), &key.serialize_pem())
}

/// Returns an export for `name` that is also valid by the real clock.
pub(crate) fn lasting_export(name: &str) -> String {
    let key = generate_key().unwrap();
    let params = certificate_params(name, IsCa::NoCa, NOW..NOW.plus(20_000 * DAY_S));
    filled("aws-mutual.ovpn", &params.self_signed(&key).unwrap().pem(), &key.serialize_pem())
}

impl ModelMachine {
    fn read_exports(&self, source: &str, answer: bool) -> Result<ExportPlan, Failure> {
        self.read_exports_for(source, None, answer)
    }

    /// Plans as if only the user `busy` had a device.
    fn read_exports_for(
        &self,
        source: &str,
        user: Option<&str>,
        answer: bool,
    ) -> Result<ExportPlan, Failure> {
        let (setup, user) = (self.request(), user.map(|user| UserName::new(user).unwrap()));
        let request = ExportRequest {
            source: &self.machine.path(source),
            user: user.as_ref(),
            confirm: &|_, _| Ok(answer),
            is_in_use: &|user| Ok(user.as_str() == "busy"),
        };
        ExportPlan::new(&request, &setup.layout, setup.existing()?.as_ref(), NOW)
    }

    fn import(&self, source: &str, answer: bool) -> Result<String, Failure> {
        self.import_for(source, None, answer)
    }

    /// Runs setup for `source`, and returns its notes and steps.
    fn import_for(
        &self,
        source: &str,
        user: Option<&str>,
        answer: bool,
    ) -> Result<String, Failure> {
        let exports = self.read_exports_for(source, user, answer)?;
        let mut said = vec![exports.remarks().text()];
        if exports.first_user().is_ok() {
            let request = SetupRequest { exports: Some(&exports), openvpn: &[], ..self.request() };
            let mut plan = self.plan(&request, URL)?;
            said.extend(plan.items(false));
            plan.apply(false)?;
        }
        Ok(said.join("\n"))
    }

    fn deliver(&self, user: &str, kind: ProfileKind) -> Result<Profile, ProfileError> {
        let source = source::open(&self.config().unwrap().profiles.unwrap())?;
        source.load(&UserName::new(user).unwrap(), kind, NOW)
    }

    fn delivers(&self, user: &str, text: &str) -> bool {
        self.deliver(user, UserLocked).is_ok_and(|profile| profile.text() == text)
    }
}

#[test]
fn delivers_each_vendors_export_unchanged_in_any_encoding() {
    let run = ModelMachine::new();
    for (sample, user, own_kind) in [
        (PFSENSE, "alice", UserLocked),
        ("Staff_VPN_opnsense.ovpn", "Bob Smith", Autologin),
        (SYNOLOGY, "VPNConfig", ServerLocked),
        ("client1767225600.ovpn", "carol@router", UserLocked),
        ("vpnconfig_cert.ovpn", "P2SChildCert", Autologin),
        ("aws-mutual.ovpn", "client1.domain.tld", Autologin),
        ("downloaded-client-config.ovpn", "downloaded-client-config", ServerLocked),
    ] {
        let (name, text) = (format!("in/{sample}"), export(sample, user));
        let path = run.machine.write(&name, &text);
        assert_has(&run.import("in", false).unwrap(), &format!("{user} gets {sample}, which"));
        assert!(run.delivers(user, &text) && run.machine.read(&name) == text, "{sample}");
        assert_eq!(run.machine.mode(&format!("node/profiles/{user}.ovpn")), 0o600);
        for kind in [Autologin, ServerLocked] {
            assert_eq!(run.deliver(user, kind).is_ok(), kind == own_kind, "{sample} {kind}");
        }

        let windows = format!("\u{feff}{}", text.trim_end().replace('\n', "\r\n"));
        let [little, big] = [u16::to_le_bytes, u16::to_be_bytes]
            .map(|unit| windows.encode_utf16().flat_map(unit).collect::<Vec<_>>());
        for bytes in [little, big, windows.into_bytes()] {
            fs::write(&path, bytes).unwrap();
            assert_has(&run.read_exports(&name, false).unwrap().remarks().text(), "Already copied");
        }
    }
    let config = run.config().unwrap();
    assert!(config.has_appliance() && config.admin.signing_key.is_some());
    assert_eq!(services(&config), ["jeton"]);
    assert!(source::check(&config.profiles.unwrap(), NOW).is_empty());
    assert_eq!(run.machine.mode("node/profiles"), 0o700);
}

#[test]
fn names_each_unusable_file_with_its_remedy_and_takes_the_others() {
    let run = ModelMachine::new();
    let (good, plain) = (export(PFSENSE, "bob"), export(SYNOLOGY, ""));
    let key = generate_key().unwrap();
    let expired = certificate_params("bob", IsCa::NoCa, NOW.minus(9)..NOW).self_signed(&key);
    let mut server = certificate_params("bob", IsCa::NoCa, NOW..NOW.plus(9));
    server.extended_key_usages.push(rcgen::ExtendedKeyUsagePurpose::ServerAuth);
    let [expired, server, other] = [
        expired.unwrap().pem(),
        server.self_signed(&key).unwrap().pem(),
        certificate("bob", &generate_key().unwrap()),
    ]
    .map(|certificate| filled(PFSENSE, &certificate, &key.serialize_pem()));
    let files = [
        ("a.ZIP", String::new(), "Unpack it"),
        ("b.ovpn", "PK\x03\x04".to_owned(), "Unpack it"),
        ("c.ovpn", plain.replace("127.0.0.1", "YOUR_SERVER_IP"), "placeholder"),
        ("d.ovpn", good.replace("127.0.0.1", "0.0.0.0"), "placeholder"),
        ("e.ovpn", format!("{plain}pkcs12 bob.p12\n"), "`pkcs12` line needs another file"),
        ("f.ovpn", format!("{plain}<pkcs12>\nAAAA\n</pkcs12>\n"), "whose certificate"),
        ("g.ovpn", filled(PFSENSE, "$CLIENTCERTIFICATE", "$PRIVATEKEY"), "paste them"),
        ("h.ovpn", plain.replace("auth-user-pass", ""), "paste them"),
        ("i.ovpn", format!("{plain}<key>\n{}</key>\n", key.serialize_pem()), "paste them"),
        ("j.ovpn", format!("{good}<auth-user-pass>\na\nb\n</auth-user-pass>\n"), "stored password"),
        ("k.ovpn", format!("{good}up /bin/true\n"), "starts a program"),
        ("l.ovpn", plain.replace("ca>", "extra-certs>"), "<ca>"),
        ("m.ovpn", String::new(), "not a profile"),
        ("n.ovpn", "#".repeat((1 << 20) + 1), "cannot read"),
        ("o.ovpn", expired, "expired"),
        ("p.ovpn", server, "a server's certificate"),
        ("q.ovpn", other, "does not belong"),
        ("r .ovpn", plain.clone(), "Rename"),
        ("README.txt", plain.clone(), "Ignored"),
    ];
    for (name, text, _) in &files {
        run.machine.write(&format!("in/{name}"), text);
    }
    run.machine.write("in/.hidden.ovpn", &plain);
    assert!(run.read_exports("in", true).unwrap().first_user().is_err());

    run.machine.write("in/unpacked/OpenVPN/Alice.OVPN.txt", &plain.replace("dev tun", ""));
    let said = run.import("in", true).unwrap();
    for (name, _, reason) in files {
        assert!(
            said.lines().any(|line| line.contains(name) && line.contains(reason)),
            "{name}: {said}"
        );
    }
    assert_has(&said, "`dev tun` is missing");
    assert_has(&said, "copy the file to USER.ovpn");
    assert_eq!(run.deliver("Alice", UserLocked).unwrap().clients(), Clients::CONNECT);
    assert_eq!(fs::read_dir(run.machine.path("node/profiles")).unwrap().count(), 1);
}

#[test]
fn never_guesses_between_two_files_in_one_run_or_across_runs() {
    let key = generate_key().unwrap();
    let [ann, renewed, eve, nameless] = ["ann", "ann", "eve", "a/b"]
        .map(|name| filled(PFSENSE, &certificate(name, &key), &key.serialize_pem()));
    let (plain, moved) = (export(SYNOLOGY, ""), ann.replace("127.0.0.1", "192.0.2.1"));
    let (same_key, same_user) = ("contains the same certificate", "is also for the user");
    let asks = "Replacing it revokes the unused links of ann";
    // The last column says whether the second file replaces the first, after "no" and after "yes".
    for (first, (name, second), together, later, replaces) in [
        (&ann, ("eve", &moved), same_key, "replaces the earlier file", [true, true]),
        (&ann, ("new", &renewed), same_key, asks, [false, true]),
        (&ann, ("new", &export(PFSENSE, "ann")), same_user, asks, [false, true]),
        (&ann, ("ann", &plain), same_user, asks, [false, true]),
        (&plain, ("new", &ann), same_user, asks, [false, true]),
        (&ann, ("new", &export(PFSENSE, "Ann")), same_user, "mistaken for", [false, false]),
        (&ann, ("eve", &eve), same_key, "ann already has the same", [false, false]),
        (&nameless, ("eve", &format!("{nameless}\n")), same_key, "ann already has", [false, false]),
    ] {
        let run = ModelMachine::new();
        run.machine.write("in/1/ann.ovpn", first);
        run.machine.write(&format!("in/2/{name}.ovpn"), second);
        assert_eq!(run.import("in", true).unwrap().matches(together).count(), 2, "{later}");
        assert!(run.config().is_none());

        run.import("in/1", false).unwrap();
        assert_has(&run.import("in/2", false).unwrap(), later);
        assert!(run.delivers("ann", if replaces[0] { second } else { first }), "{later}");
        let said = run.import("in/2", true).unwrap();
        assert_eq!(said.contains("revoke any earlier links of ann"), later == asks);
        assert!(run.delivers("ann", if replaces[1] { second } else { first }), "{later}");
        assert!(["eve", "Ann"].iter().all(|user| run.deliver(user, UserLocked).is_err()));
    }
}

#[test]
fn asks_to_send_new_links_only_to_the_users_whose_file_is_replaced() {
    let run = ModelMachine::new();
    let task = |answer| {
        let task = run.read_exports("in", answer).unwrap().resending_task(&run.request().layout);
        task.map(|task| task.text().to_owned())
    };
    let plain = export(SYNOLOGY, "");
    run.machine.write("in/ann.ovpn", &plain);
    run.machine.write("in/bob.ovpn", export(PFSENSE, "bob").as_str());
    assert_eq!(task(true), None, "a first import");
    run.import("in", true).unwrap();
    run.machine.write("in/eve.ovpn", &plain);
    assert_eq!(task(true), None, "unchanged files and a new user");

    run.machine.write("in/ann.ovpn", plain.replace("127.0.0.1", "192.0.2.1").as_str());
    run.machine.write("in/bob.ovpn", export(PFSENSE, "bob").as_str());
    let without_bob = task(false).unwrap();
    assert!(without_bob.ends_with(" --user ann"), "{without_bob}");
    assert_has(&task(true).unwrap(), ":\n    ann\n    bob\nSend");
}

#[test]
fn checks_the_stored_files_again_before_writing_and_before_delivering() {
    let run = ModelMachine::new();
    let ann = export(PFSENSE, "ann");
    run.machine.write("1.ovpn", &ann);
    run.machine.write("2.ovpn", &export(PFSENSE, "ann"));
    let outdated = run.read_exports("2.ovpn", false).unwrap();
    run.import("1.ovpn", false).unwrap();
    assert!(outdated.write().is_err() && run.delivers("ann", &ann));

    run.machine.write("node/profiles/eve.ovpn", &ann);
    assert_matches!(run.deliver("eve", UserLocked), Err(ProfileError::WrongCertificate { .. }));
    assert_eq!(run.deliver("ann", UserLocked).unwrap().not_after(), Some(NOW.plus(DAY_S)));
    run.machine.write(
        "node/profiles/ann.ovpn",
        &filled(PFSENSE, "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----", ""),
    );
    assert_has(&run.import("2.ovpn", false).unwrap(), "already has a profile");
}

#[test]
fn keeps_its_copies_apart_from_the_originals() {
    let run = ModelMachine::new();
    let ann = export(PFSENSE, "ann");
    run.machine.write("node/profiles/export.ovpn", &ann);
    run.import("node/profiles", false).unwrap();
    assert!(run.delivers("ann", &ann) && !run.machine.path("node/profiles/ann.ovpn").exists());
    assert_has(&run.import("node", false).unwrap(), "Already copied");
    assert_has(run.import("node/jeton-profiles", false).unwrap_err().reason(), "its own copies");
}

#[test]
fn takes_over_a_directory_of_the_administrator_only_with_its_files() {
    let run = ModelMachine::new();
    let ann = export("aws-mutual.ovpn", "ann");
    run.machine.write("old/ann.ovpn", &ann);
    run.machine.write("bob.ovpn", &export(PFSENSE, "bob"));
    run.import("bob.ovpn", false).unwrap();
    let settings = run.machine.read("node/jeton.toml").replace("as-exported", "asked");
    run.machine.write("node/jeton.toml", &settings.replace("\"profiles\"", "\"@/old\""));
    assert_has(run.deliver("ann", UserLocked).unwrap().text(), "auth-user-pass");

    assert_has(run.import("bob.ovpn", false).unwrap_err().hint(), "first let jeton copy");
    assert_has(&run.import("old", false).unwrap(), "password prompt");
    run.machine.remove("old");
    assert!(run.delivers("ann", &ann));
}

#[test]
fn refuses_an_export_without_a_valid_root_ca() {
    let ca = |name, end| certificate_params(name, IsCa::NoCa, NOW.minus(DAY_S)..end);
    let (key, later) = (generate_key().unwrap(), NOW.plus(DAY_S));
    let root = ca("root", later).self_signed(&key).unwrap().pem();
    let expired = ca("root", NOW.minus(1)).self_signed(&key).unwrap().pem();
    let issuer = rcgen::Issuer::new(ca("root", later), key);
    let below = ca("issuing", later).signed_by(&generate_key().unwrap(), &issuer).unwrap().pem();
    for (cas, is_accepted) in [
        (below.clone(), false),
        (format!("{below}{expired}"), false),
        (format!("{below}{root}"), true),
        (format!("{expired}{root}"), true),
    ] {
        let text = export(PFSENSE, "ann").replace(&data("pki/ca.crt"), &cas);
        let file = ExportedProfile::parse(text.as_bytes(), "ann.ovpn".as_ref()).unwrap();
        match file.check(&UserName::new("ann").unwrap(), NOW) {
            Ok(_) => assert!(is_accepted, "{cas}"),
            Err(error) => {
                assert!(!is_accepted && error_chain(&error).contains("root CA"), "{error}");
            }
        }
    }
}

#[test]
fn refuses_an_installation_that_issues_certificates() {
    let run = ModelMachine::new();
    run.plan(&run.request(), URL).unwrap().apply(false).unwrap();
    run.machine.write("ann.ovpn", &export(PFSENSE, "ann"));
    assert_has(run.import("ann.ovpn", true).unwrap_err().reason(), "issues certificates");
    assert_eq!(services(&run.config().unwrap()), ["jeton", "jeton-enforce"]);
}

#[test]
fn a_later_plain_setup_gets_a_certificate_without_looking_for_a_server() {
    let run = ModelMachine::new();
    run.machine.write("ann.ovpn", &export(PFSENSE, "ann"));
    run.import("ann.ovpn", false).unwrap();
    let mut request = SetupRequest { openvpn: &[], ..run.request() };
    assert!(run.plan(&request, None).unwrap().is_empty());

    let directory = Some("https://127.0.0.1:9/directory");
    request.acme = Some(AcmeOptions { directory, ca_file: None, contact: None });
    let config = run.plan(&request, None).unwrap().apply(false).unwrap();
    assert!(config.acme.is_some() && config.has_appliance());
}

#[test]
fn the_setting_needs_a_directory_reaches_other_nodes_and_respects_a_crl() {
    let machine = ModelMachine::new().machine;
    let setting = "passwords = 'as-exported'\n";
    let (_, faults) =
        Config::parse(&format!("{ISSUE}{setting}"), &Environment::default(), &machine.path("x"));
    assert!(faults.iter().any(|fault| fault.is_about("profiles.passwords")));

    let text =
        format!("[profiles]\nsource = 'directory'\nroot = '@/in'\ncrl = '@/index.txt'\n{setting}");
    assert!(!machine.config(&format!("{text}{OPENVPN}")).has_appliance());
    let config = machine.config(&text);
    assert_eq!(config.file_sources().copied["profiles.passwords"], "as-exported");

    let key = "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----";
    machine.write("index.txt", &data("pki/index.txt"));
    machine.create_dir("in");
    let source = source::open(&config.profiles.unwrap()).unwrap();
    let [alice, carol] = [("alice", "pki/issued/alice.crt"), ("carol", "pki/carol-revoked.crt")]
        .map(|(user, file)| {
            machine.write(&format!("in/{user}.ovpn"), &filled("aws-mutual.ovpn", &data(file), key));
            source.load(&UserName::new(user).unwrap(), UserLocked, NOW.plus(100 * DAY_S))
        });
    assert_eq!(alice.unwrap().exported_kind(), UserLocked, "the key has a passphrase");
    assert_matches!(carol, Err(ProfileError::CertificateRevoked { .. }));
}

#[test]
fn gives_a_file_to_the_chosen_user_and_a_later_run_on_the_folder_follows() {
    let run = ModelMachine::new();
    let [first, second] = ["client1"; 2].map(|name| export(PFSENSE, name));
    run.machine.write("in/a.ovpn", &first);
    assert_has(&run.import("in", false).unwrap(), "--profiles FILE --user NAME");
    assert_has(run.import_for("in", Some("mira"), false).unwrap_err().reason(), "takes one file");

    let moved = run.import_for("in/a.ovpn", Some("mira"), false).unwrap();
    assert_has(&moved, "take that key away from client1");
    run.machine.write("in/b.ovpn", &second);
    run.import_for("in/b.ovpn", Some("nora"), false).unwrap();
    assert_has(
        &run.import("in", true).unwrap(),
        "Already copied: a.ovpn for mira, b.ovpn for nora",
    );
    assert!(run.delivers("mira", &first) && run.delivers("nora", &second));
    assert!(run.deliver("client1", UserLocked).is_err());

    // The choice covers one certificate, so a misplaced copy still gives nobody another person's key.
    run.machine.write("node/profiles/mira.ovpn", &second);
    assert_matches!(run.deliver("mira", UserLocked), Err(ProfileError::WrongCertificate { .. }));
}

#[test]
fn a_chosen_user_gets_neither_a_key_that_is_in_use_nor_a_new_certificate_without_an_answer() {
    let run = ModelMachine::new();
    let (own, other) = (export(PFSENSE, "mira"), export(PFSENSE, "client1"));
    run.machine.write("in/busy.ovpn", &export(PFSENSE, "busy"));
    run.machine.write("in/mira.ovpn", &own);
    run.machine.write("in/other.ovpn", &other);
    run.import("in", false).unwrap();

    let refusal = run.import_for("in/busy.ovpn", Some("nora"), true).unwrap_err();
    assert_has(refusal.reason(), "busy has the same certificate");
    assert!(run.deliver("busy", UserLocked).is_ok() && run.deliver("nora", UserLocked).is_err());

    run.import_for("in/other.ovpn", Some("mira"), false).unwrap();
    assert!(run.delivers("mira", &own) && run.delivers("client1", &other));
    run.import_for("in/other.ovpn", Some("mira"), true).unwrap();
    assert!(run.delivers("mira", &other) && run.deliver("client1", UserLocked).is_err());
}

#[test]
fn reads_version_1_of_an_assignment() {
    let run = ModelMachine::new();
    run.machine.write("ann.ovpn", &export(PFSENSE, "ann"));
    run.import("ann.ovpn", false).unwrap();
    let key = "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----";
    run.machine
        .write("node/profiles/mira.ovpn", &filled(PFSENSE, &data("pki/issued/alice.crt"), key));
    let source = source::open(&run.config().unwrap().profiles.unwrap()).unwrap();
    let load = || source.load(&UserName::new("mira").unwrap(), UserLocked, NOW.plus(100 * DAY_S));

    assert_matches!(load(), Err(ProfileError::WrongCertificate { .. }));
    run.machine.write("node/profiles/mira.ovpn.assigned", &data("exports/alice.ovpn.assigned"));
    assert!(load().is_ok());
}

#[test]
fn counts_identical_files_once_unless_they_name_different_users() {
    let run = ModelMachine::new();
    let (router, plain) = (export(PFSENSE, "client1"), export(SYNOLOGY, ""));
    for (text, names) in [(&router, ["ann", "ann (1)", "bob"]), (&plain, ["eve (1)", "eve", "joe"])]
    {
        for name in names {
            run.machine.write(&format!("in/{name}.ovpn"), text);
        }
    }
    assert_has(&run.import("in", false).unwrap(), "import it once, and mint all links for client1");
    let source = source::open(&run.config().unwrap().profiles.unwrap()).unwrap();
    let users: Vec<_> = source.users().unwrap().iter().map(ToString::to_string).collect();
    assert_eq!(users, ["client1", "eve", "joe"]);
}

#[test]
fn takes_a_file_with_lines_that_need_advice() {
    let run = ModelMachine::new();
    let plain = export(SYNOLOGY, "");
    // The last column says whether the share page may offer the import.
    for (user, text, advice, can_import) in [
        (
            "ann",
            format!("ca ca.crt\nkey a.key\n{}", export(PFSENSE, "ann")),
            "line 2: `key`: OpenVPN Connect and Tunnelblick look",
            false,
        ),
        ("bob", format!("keysize 256\n{}", export(PFSENSE, "bob")), "line 1: `keysize`", false),
        ("eve", plain.clone(), "add the line `setenv CLIENT_CERT 0`", true),
        ("joe", format!("client-cert-not-required\n{plain}"), "OpenVPN 2 rejects", true),
        ("lea", format!("key-method 2\n{}", export(PFSENSE, "lea")), "OpenVPN 2 rejects", true),
        ("max", format!("tls-remote vpn\n{}", export(PFSENSE, "max")), "OpenVPN 2 rejects", true),
        ("ned", format!("key-method 1\n{}", export(PFSENSE, "ned")), "line 1: `key-method`", false),
    ] {
        let name = format!("{user}.ovpn");
        run.machine.write(&name, &text);
        assert_has(&run.import(&name, false).unwrap(), advice);
        let profile = run.deliver(user, UserLocked).unwrap();
        assert!(profile.text() == text && profile.clients().contain(Clients::CONNECT), "{user}");
        assert_eq!(profile.has_rejected_option(), !can_import, "{user}");
    }

    assert_has(&run.import("ann.ovpn", false).unwrap(), "line 1: `ca`");

    // OpenVPN Connect rejects the second line, but older clients accept both.
    let old = format!("key-method 2\ntopology subnet\n{}", export(PFSENSE, "pat"));
    run.machine.write("pat.ovpn", &old);
    assert_has(&run.import("pat.ovpn", false).unwrap(), "line 1: `key-method`");
    assert!(run.deliver("pat", UserLocked).unwrap().has_rejected_option());
}

#[test]
fn the_advice_about_a_replaced_file_keeps_the_direction_of_tls_auth() {
    for (lines, advice) in [
        ("tls-auth ta.key 1", "replace the line with `key-direction 1`"),
        ("tls-auth [inline] 0", "replace the line with `key-direction 0`"),
        ("key-direction 0\ntls-auth ta.key 1", "replace the line with `key-direction 1`"),
        ("key-direction 1\ntls-auth ta.key 1", "delete the line"),
        ("tls-auth ta.key 0\nkey-direction 1", "delete the line"),
        ("tls-auth ta.key", "delete the line"),
    ] {
        let run = ModelMachine::new();
        run.machine.write("ann.ovpn", &export(PFSENSE, "ann").replace("key-direction 1", lines));
        assert_has(&run.import("ann.ovpn", false).unwrap(), advice);
        assert!(run.deliver("ann", UserLocked).unwrap().has_rejected_option(), "{lines}");
    }
}

#[test]
fn skips_a_file_that_no_client_can_load() {
    let text = export(PFSENSE, "kim");
    let connection = "<connection>\nremote vpn.example.com\ntls-auth ta.key 1\n</connection>";
    let line_of_ca = data("pki/ca.crt").lines().nth(2).unwrap().to_owned();
    for (damaged, reason) in [
        // OpenVPN 2 uses the later of the two, and would look for the file.
        (format!("{text}ca ca.crt\n"), "delete the line"),
        (format!("{connection}\n{text}"), "keep that number in a line `key-direction N`"),
        (text.replacen("-----END CERT", "\n-----END CERT", 1), "`ca`: remove the blank lines"),
        (text.replace("-----END PRIVATE", "\n-----END PRIVATE"), "`key`: remove the blank lines"),
        (text.replace(&format!("{line_of_ca}\n"), ""), "`ca`: a part of this certificate"),
    ] {
        let run = ModelMachine::new();
        run.machine.write("kim.ovpn", &damaged);
        let exports = run.read_exports("kim.ovpn", false).unwrap();
        assert_has(&exports.remarks().text(), reason);
        assert!(exports.first_user().is_err(), "{reason}");
    }
}

#[test]
fn openvpn_connect_gets_no_tls_key_with_spaces() {
    let run = ModelMachine::new();
    let text = export(PFSENSE, "ann").replace("\n-----END OpenVPN", " \n-----END OpenVPN");
    run.machine.write("ann.ovpn", &text);
    assert_has(
        &run.import("ann.ovpn", false).unwrap(),
        "`tls-auth`: remove the blank lines and spaces",
    );
    assert_eq!(run.deliver("ann", UserLocked).unwrap().clients(), Clients::V2);
}
