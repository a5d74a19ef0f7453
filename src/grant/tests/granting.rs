//! What the service can read after a grant, and after the grant is taken back.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::os::acl::Acl;
use jeton_core::problem::Problem;
use jeton_service::node::config::Config;

use super::{SERVICE, can_read};
use crate::grant::applying::apply;
use crate::grant::needs::Needs;
use crate::grant::readable_secrets;
use crate::grant::removal::remove_entries;
use crate::test_machine::{EASY_RSA, ISSUE, Machine, OPENVPN, assert_has};

const TLS_CRYPT: &str = "tls_crypt = '@/vpn/tls-crypt.key'\n";

/// Returns a configuration without a file. Only root would make copies beside that.
fn config(machine: &Machine, text: &str) -> Config {
    machine.create_dir("node/keys/trusted");
    let mut config = machine.config(text);
    config.file = None;
    config
}

fn warnings(config: &Config) -> String {
    apply(config, SERVICE).unwrap().warnings.iter().map(Problem::to_remark).collect()
}

fn permissions(dir: &Path) -> BTreeMap<PathBuf, Acl> {
    let mut all = BTreeMap::from([(dir.to_owned(), Acl::read(dir, &dir.metadata().unwrap()))]);
    for entry in fs::read_dir(dir).into_iter().flatten() {
        all.extend(permissions(&entry.unwrap().path()));
    }
    all
}

#[test]
fn opens_what_profiles_need_and_nothing_else_below_a_closed_directory() {
    let machine = Machine::with_server();
    // Only the directories protect these files.
    let others = ["pki/private/ca.key", "pki/private/server.key", "server.conf", "notes/todo"];
    machine.write("vpn/notes/todo", "");
    others.iter().for_each(|name| machine.chmod(&format!("vpn/{name}"), 0o644));
    let config = config(&machine, &[EASY_RSA, TLS_CRYPT, OPENVPN].concat());
    let before = permissions(&machine.path(""));

    assert_eq!(apply(&config, SERVICE).unwrap().changes.len(), 2);
    for name in ["pki/private/alice.key", "pki/issued/bob.crt", "pki/index.txt", "tls-crypt.key"] {
        assert!(can_read(&machine, &format!("vpn/{name}")), "{name}");
    }
    for name in others.into_iter().chain(["", "pki"]) {
        assert!(!can_read(&machine, &format!("vpn/{name}")), "{name}");
    }
    assert_eq!(apply(&config, SERVICE).unwrap().changes, [""; 0]);

    remove_entries(&config, SERVICE).unwrap();
    assert_eq!(permissions(&machine.path("")), before);
}

#[test]
fn gives_no_key_of_the_pki_to_a_service_with_its_own_ca() {
    let machine = Machine::with_server();
    machine.root_ca("node/ca", 20_000);
    assert_eq!(warnings(&config(&machine, &[ISSUE, OPENVPN].concat())), "");
    assert!(can_read(&machine, "node/ca/ca.key") && can_read(&machine, "vpn/client-template.txt"));
    assert!(!can_read(&machine, "vpn/pki/private/alice.key"));
}

#[test]
fn keeps_the_entries_in_its_own_directory() {
    let machine = Machine::new();
    let key = machine.write("node/key.pem", "");
    machine.chmod("node/key.pem", 0o600);
    let text = "[admin]\nsigning_key = 'key.pem'";
    apply(&config(&machine, text), SERVICE).unwrap();
    assert_eq!(remove_entries(&machine.config(text), SERVICE).unwrap(), Vec::<PathBuf>::new());
    assert_eq!(remove_entries(&config(&machine, text), SERVICE).unwrap(), [key]);
}

#[test]
fn opens_a_copy_of_the_servers_key_only_as_the_key_of_the_links() {
    let machine = Machine::with_server();
    let key = machine.read("vpn/pki/private/server.key");
    for name in ["vpn/pki/private/alice.key", "node/key.pem"] {
        machine.write(name, &key);
        machine.chmod(name, 0o600);
    }

    let tls = "[public]\ntls_cert = 'cert.pem'\ntls_key = 'key.pem'\n";
    let warnings = warnings(&config(&machine, &[tls, EASY_RSA, OPENVPN].concat()));
    assert_has(&warnings, "alice.key: it has the private key of the VPN server");
    assert!(!can_read(&machine, "vpn/pki/private/alice.key") && can_read(&machine, "node/key.pem"));
}

#[test]
fn opens_nothing_in_a_directory_that_others_can_change() {
    let machine = Machine::new();
    machine.write("open/key.pem", "");
    machine.chmod("open/key.pem", 0o600);
    machine.chmod("open", 0o757);
    let warnings = warnings(&config(&machine, "[admin]\nsigning_key = '@/open/key.pem'"));
    assert_has(&warnings, "other users can write to");
    assert!(!can_read(&machine, "open/key.pem"));
}

#[test]
fn opens_no_directory_with_a_key_that_it_cannot_close() {
    let machine = Machine::new();
    machine.write("closed/logo.png", "");
    machine.write("closed/open/server.key", "-----BEGIN PRIVATE KEY-----\n");
    machine.write("closed/open/crl.pem", "");
    machine.write("vpn/server.conf", "tls-server\nkey @/closed/open/server.key\n");
    machine.chmod("closed/open", 0o757);
    machine.chmod("closed", 0o700);

    // The service writes the CRL, so the directory of the key has to stay open.
    let text = format!(
        "{OPENVPN}[share]\nlogo = '@/closed/logo.png'\n[gate]\ncrl = '@/closed/open/crl.pem'"
    );
    assert_has(&warnings(&config(&machine, &text)), "which jeton cannot hide");
    assert!(!can_read(&machine, "closed/open/server.key"));
}

#[test]
fn warns_of_a_management_port_only_without_a_password() {
    for (line, warns) in [
        ("management 127.0.0.1 7505", true),
        ("management 127.0.0.1 7505 password", false),
        ("management 127.0.0.1 7505\nmanagement-client", false),
        ("management socket unix", false),
    ] {
        let machine = Machine::new();
        machine.write("vpn/server.conf", &format!("tls-server\n{line}\n"));
        assert_eq!(warnings(&config(&machine, OPENVPN)).contains("can manage"), warns, "{line}");
    }
}

#[test]
fn warns_of_a_configuration_that_others_can_change() {
    let machine = Machine::new();
    machine.create_dir("node/keys/trusted");
    machine.write("node/jeton.toml", "");
    let config = machine.config("");
    assert_eq!(warnings(&config), "");
    machine.chmod("node/jeton.toml", 0o646);
    assert_has(&warnings(&config), "could thus get read access");
}

#[test]
fn gives_the_secrets_for_mail_and_sign_in_only_to_a_service_that_mints() {
    let machine = Machine::new();
    let text = "public_url = 'https://vpn.test'\n\
        [mail]\nfrom = 'vpn@example.com'\nhost = 'smtp.test'\nuser = 'vpn'\npassword_file = 'mail'\n\
        [sign_in]\nissuer = 'https://login.test'\nclient_id = 'jeton'\nclient_secret_file = 'oidc'\n\
        users = ['group:vpn']\n";
    for (admin, mints) in [("", false), ("[admin]\nsigning_key = 'key.pem'\n", true)] {
        let config = machine.config(&[text, ISSUE, admin].concat());
        let needs: Vec<_> =
            Needs::from_settings(&config).all.into_iter().map(|need| need.path).collect();
        for list in [needs, readable_secrets(&config)] {
            let has = |name| list.contains(&machine.path(name));
            assert_eq!(["node/mail", "node/oidc", "node/key.pem"].map(has), [mints; 3]);
            assert!(has("node/ca/ca.key"));
        }
    }
}
