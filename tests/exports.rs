//! What the commands say about exported profiles, which jeton cannot revoke.

use std::fs;
use std::path::PathBuf;

use serde_json::Value;
use tempfile::TempDir;

use crate::support::process::{Running, fetch, fetch_as, free_port, jeton, link_in, text};

/// A machine that delivers the exports of alice and bob, and has no VPN server.
struct Appliance {
    service: Option<Running>,
    dir: TempDir,
    admin_port: u16,
}

impl Appliance {
    fn new() -> Self {
        let admin_port = free_port();
        let mut machine = Self { service: None, dir: tempfile::tempdir().unwrap(), admin_port };
        for dir in ["node", "exports"] {
            fs::create_dir(machine.path(dir)).unwrap();
        }
        machine.export("alice", "exports/alice.ovpn");
        machine.export("bob", "exports/bob.ovpn");
        let url = format!("https://127.0.0.1:{}", free_port());
        machine.must(&format!(
            "setup --yes --no-acme --dir . --public-url {url} --profiles ../exports"
        ));

        let config = machine.path("node/jeton.toml");
        let settings = fs::read_to_string(&config).unwrap();
        fs::write(config, settings.replace(":8444", &format!(":{admin_port}"))).unwrap();
        machine.service = Some(Running::serve(&machine.path("node")));
        machine
    }

    fn path(&self, file: &str) -> PathBuf {
        self.dir.path().join(file)
    }

    /// Writes a profile with a new certificate for `name`.
    fn export(&self, name: &str, file: &str) {
        self.export_with(rcgen::CertificateParams::default(), name, file);
    }

    fn export_with(&self, mut params: rcgen::CertificateParams, name: &str, file: &str) {
        let key = rcgen::KeyPair::generate().unwrap();
        params.distinguished_name.push(rcgen::DnType::CommonName, name);
        let (certificate, key) = (params.self_signed(&key).unwrap().pem(), key.serialize_pem());
        let options = "client\ndev tun\nremote 192.0.2.1 1194\nremote-cert-tls server";
        let blocks =
            format!("<ca>\n{certificate}</ca>\n<cert>\n{certificate}</cert>\n<key>\n{key}</key>");
        fs::write(self.path(file), format!("{options}\n{blocks}\n")).unwrap();
    }

    /// Returns whether the command has succeeded, and all that it has printed.
    fn run(&self, command: &str) -> (bool, String) {
        let output =
            jeton(&self.path("node"), &Vec::from_iter(command.split(' '))).output().unwrap();
        (output.status.success(), text(&output.stdout) + &text(&output.stderr))
    }

    #[track_caller]
    fn must(&self, command: &str) -> String {
        let (has_succeeded, said) = self.run(command);
        assert!(has_succeeded, "{command}: {said}");
        said
    }

    /// Returns the first JSON value that the command prints.
    fn json(&self, command: &str) -> Value {
        let (_, said) = self.run(&format!("{command} --format json"));
        serde_json::Deserializer::from_str(&said).into_iter().next().unwrap().unwrap()
    }

    fn download(&self, user: &str) -> String {
        let link = link_in(&self.must(&format!("mint --user {user}")));
        let (status, profile) = fetch(&self.path("node"), &link);
        assert_eq!(status, 200, "{profile}");
        profile
    }
}

#[test]
fn a_lost_device_stays_open_until_its_user_has_another_certificate() {
    let machine = Appliance::new();
    machine.download("alice");
    let devices = machine.json("device list --user alice");
    let revoke = format!("device revoke {}", devices[0]["name"].as_str().unwrap());

    assert!(machine.run("revoke --downloads --user alice").1.contains("cannot revoke exported"));
    let (has_succeeded, said) = machine.run(&revoke);
    assert!(!has_succeeded && said.contains("--profiles FILE --user alice"), "{said}");
    assert!(!said.contains("--closed-elsewhere") && !said.contains("repeat"), "{said}");
    assert_eq!(machine.json(&revoke)["verdict"], "open");
    assert!(machine.run("status").1.contains("error: way-in-open: a revoked device of alice"));
    let minted = machine.must("mint --user bob --user alice");
    assert_eq!(minted.matches("the key of a revoked device").count(), 1, "{minted}");
    assert!(minted.contains("the links of alice deliver"), "{minted}");
    assert!(!minted.contains("way-in-open"), "{minted}");

    // The replacement's certificate has another name, and the service needs no restart for it.
    machine.export("client7", "new.ovpn");
    fs::remove_file(machine.path("node/profiles/alice.ovpn")).unwrap();
    assert_eq!(machine.json(&revoke)["verdict"], "open");
    machine.must("setup --yes --no-acme --dir . --profiles ../new.ovpn --user alice");
    assert!(
        machine.download("alice").ends_with(&fs::read_to_string(machine.path("new.ovpn")).unwrap())
    );

    assert_eq!(machine.json(&revoke)["verdict"], "unchecked");
    assert!(!machine.must(&revoke).contains("is revoked"));
    assert!(!machine.run("status").1.contains("way-in-open"));
    assert!(!machine.must("mint --user alice").contains("the key of a revoked device"));
}

#[test]
fn an_earlier_link_never_delivers_the_key_of_a_later_user_of_its_name() {
    let mut machine = Appliance::new();
    let import = "setup --yes --no-acme --dir . --profiles ../exports";
    let [first, other] = ["alice", "bob"]
        .map(|user| link_in(&machine.must(&format!("mint --user {user} --offline"))));
    fs::remove_file(machine.path("node/profiles/alice.ovpn")).unwrap();
    machine.export("alice", "exports/alice.ovpn");
    let said = machine.must(import);
    assert!(said.contains("revoke any earlier links of alice,"), "{said}");
    assert_eq!([first, other].map(|link| fetch(&machine.path("node"), &link).0), [410, 200]);
    machine.download("alice");

    // An offline link leaves no trace, so not even a new name gets its profile without the service.
    machine.service = None;
    machine.export("carol", "exports/carol.ovpn");
    let (has_succeeded, said) = machine.run(import);
    assert!(!has_succeeded && said.contains("earlier links of carol, but does not run"), "{said}");
    assert!(!machine.path("node/profiles/carol.ovpn").exists());
}

#[test]
fn a_router_that_counts_from_01_again_has_an_alarm_for_each_loss_until_its_replacement() {
    let machine = Appliance::new();
    let import = |year| {
        let mut params = rcgen::CertificateParams::default();
        params.serial_number = Some(vec![1].into());
        params.not_after = rcgen::date_time_ymd(year, 1, 1);
        machine.export_with(params, "alice", "new.ovpn");
        fs::remove_file(machine.path("node/profiles/alice.ovpn")).unwrap();
        machine.must("setup --yes --no-acme --dir . --profiles ../new.ovpn");
        machine.download("alice");
    };
    let alarms = || {
        let has_error = machine.run("status").1.contains("way-in-open");
        [has_error, machine.must("mint --user alice").contains("the key of a revoked device")]
    };
    import(2090);
    assert_eq!(machine.json("device revoke alice.pki-01")["verdict"], "open");
    assert_eq!(alarms(), [true, true]);

    import(2091);
    assert_eq!(alarms(), [false, false]);
    let (has_succeeded, said) = machine.run("device revoke alice.pki-01");
    assert!(!has_succeeded && said.contains("the same serial number (01)"), "{said}");
    assert_eq!(alarms(), [true, true]);
    assert_eq!(machine.json("device list --user alice --all").as_array().unwrap().len(), 1);

    import(2092);
    assert_eq!(alarms(), [false, false]);
}

#[test]
fn a_last_day_ends_the_links_but_not_the_profile() {
    let machine = Appliance::new();
    for command in ["mint --user alice --access-until 30d", "user set bob --until 30d"] {
        let said = machine.must(command);
        assert!(said.contains("stop working at"), "{said}");
        assert!(said.contains("jeton cannot revoke the exported profile"), "{said}");
        assert!(!said.contains("valid for 30 days") && !said.contains("revoke_in_pki"), "{said}");
    }
    // The year in which rcgen's certificates expire.
    assert!(machine.download("alice").contains("# valid until 4096-"));
    let said = machine.must("device renew --all --user alice --dry-run");
    let lifetime = said.lines().find(|line| line.starts_with("The new profile is valid for"));
    assert!(lifetime.unwrap().contains(" 4096"), "{said}");
}

#[test]
fn an_export_that_the_app_would_reject_gets_a_warning_and_costs_the_app_no_use() {
    let machine = Appliance::new();
    let export = fs::read_to_string(machine.path("exports/bob.ovpn")).unwrap();
    fs::write(machine.path("node/profiles/bob.ovpn"), format!("ca ca.crt\n{export}")).unwrap();
    let said = machine.must("mint --user alice --user bob --qr");
    assert_eq!(said.matches("cannot import the profile of").count(), 1, "{said}");
    assert!(said.contains("cannot import the profile of bob"), "{said}");
    assert!(!machine.must("mint --user bob").contains("cannot import"));

    for (user, is_rejected) in [("alice", false), ("bob", true)] {
        let said = machine.must(&format!("sacli --user {user} AddProfileToken"));
        assert_eq!(said.contains("cannot import the profile"), is_rejected, "{said}");
        let (node, link) = (machine.path("node"), link_in(&said));
        let (status, text) = fetch_as("OpenVPN Connect/3.7", &node, &link);
        assert_eq!(
            (status, text.contains("share link")),
            (if is_rejected { 406 } else { 200 }, is_rejected)
        );
        assert_eq!(fetch(&node, &link).0, if is_rejected { 200 } else { 410 }, "{user}");
    }
}

#[test]
fn a_command_on_another_machine_knows_that_the_node_delivers_exports() {
    let machine = Appliance::new();
    machine.download("alice");
    machine.must("user set bob --until 30d");
    fs::write(machine.path("staff.csv"), "user,status\nalice,disabled\nbob,active\n").unwrap();
    let node = format!("http://127.0.0.1:{}", machine.admin_port);

    for (command, expected) in [
        ("user show bob", "Only the links end on the last day."),
        ("user sync staff.csv", "block these users and stop their links"),
        ("mint --user bob --access-until 9d --dry-run --record", "The links of bob would end"),
        ("revoke --user alice", "until you revoke it at your VPN server"),
    ] {
        // This directory has no jeton.toml.
        let mut remote = jeton(machine.dir.path(), &Vec::from_iter(command.split(' ')));
        remote.args(["--node", &node]).env("JETON_KEYS_SIGNING", machine.path("node/keys/signing"));
        let said = text(&remote.output().unwrap().stderr);
        assert!(said.contains(expected), "{command}: {said}");
    }
}

#[test]
fn a_sync_blocks_a_disabled_user_and_a_missing_one_who_has_downloaded_an_export() {
    let machine = Appliance::new();
    machine.download("alice");
    machine.download("bob");
    fs::write(machine.path("staff.csv"), "user,status\nalice,disabled\ncarol,active\n").unwrap();
    let said = machine.must("user sync ../staff.csv");
    assert!(said.contains("block alice") && said.contains("block bob"), "{said}");
}

#[test]
fn a_key_moves_only_from_a_user_who_has_neither_a_device_nor_a_link() {
    let mut machine = Appliance::new();
    let give = |file| {
        format!("setup --yes --no-acme --dir . --profiles ../exports/{file}.ovpn --user mira")
    };
    machine.download("alice");
    machine.must("mint --user bob");
    for file in ["alice", "bob"] {
        let (has_succeeded, said) = machine.run(&give(file));
        assert!(!has_succeeded && said.contains("has a device or a link"), "{said}");
    }

    machine.must("revoke --user bob");
    machine.service = None;
    assert!(machine.run(&give("alice")).1.contains("has a device or a link"));
    machine.service = Some(Running::serve(&machine.path("node")));
    machine.must(&give("bob"));
    assert!(!machine.path("node/profiles/bob.ovpn").exists());
    assert!(machine.path("node/profiles/mira.ovpn").exists());
}
