//! What `jeton device renew` does with a guest's short certificate from the PKI.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::json;
use tempfile::TempDir;

use crate::support::process::{Running, free_port, jeton, text};

/// The demo's VPN server after `jeton setup`. Its PKI gave alice and bob 825 days, and gus 20.
pub(crate) struct ServerWithGuest {
    pub(crate) service: Running,
    dir: TempDir,
    pub(crate) admin_port: u16,
}

impl ServerWithGuest {
    pub(crate) fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let (node, vpn) = (dir.path().join("node"), dir.path().join("demo/openvpn"));
        fs::create_dir(&node).unwrap();
        must(&node, "init --demo --dir ../demo");
        issue_from_pki(&vpn.join("pki"), "gus", 20);
        let place = format!("--public-url https://127.0.0.1:{} --dir .", free_port());
        must(&node, &format!("setup --yes --no-acme {place} --openvpn {}", vpn.display()));

        let config = node.join("jeton.toml");
        let settings = fs::read_to_string(&config).unwrap();
        let admin_port = free_port();
        let settings = settings.replace(":8444", &format!(":{admin_port}"));
        fs::write(config, settings.replace("\n[openvpn]\n", "\n[openvpn]\nprobe = false\n"))
            .unwrap();
        Self { service: Running::serve(&node).without_log(), dir, admin_port }
    }

    pub(crate) fn node(&self) -> PathBuf {
        self.dir.path().join("node")
    }

    pub(crate) fn pki(&self) -> PathBuf {
        self.dir.path().join("demo/openvpn/pki")
    }
}

/// Returns the standard output and the standard error of a command that has succeeded.
#[track_caller]
fn must(dir: &Path, command: &str) -> (String, String) {
    // Without a PATH, no command finds an OpenVPN client, and so none sends a packet to a server.
    let output = jeton(dir, &Vec::from_iter(command.split(' '))).env("PATH", "").output().unwrap();
    assert!(output.status.success(), "{command}: {}", text(&output.stderr));
    (text(&output.stdout), text(&output.stderr))
}

/// Gives `user` a certificate for `days`, with alice's key.
pub(crate) fn issue_from_pki(pki: &Path, user: &str, days: u32) {
    let settings = "[ca]\ndefault_ca = pki\n[pki]\ndatabase = index.txt\nserial = serial\n\
                    new_certs_dir = certs_by_serial\npolicy = any\n[any]\ncommonName = supplied\n";
    fs::write(pki.join("ca.cnf"), settings).unwrap();
    for command in [
        format!("req -new -key private/alice.key -subj /CN={user} -out {user}.req"),
        format!(
            "ca -batch -notext -config ca.cnf -cert ca.crt -keyfile private/ca.key -md sha256 \
             -days {days} -in {user}.req -out issued/{user}.crt"
        ),
    ] {
        let mut openssl = Command::new("openssl");
        let output = openssl.args(command.split(' ')).current_dir(pki).output().unwrap();
        assert!(output.status.success(), "{}", text(&output.stderr));
    }
}

#[test]
fn a_guest_is_renewed_only_on_request_or_up_to_a_last_day() {
    let server = ServerWithGuest::new();
    let node = server.node();
    for (selection, others) in [("", 0), ("--from-pki ", 2), ("--all ", 2)] {
        let (plan, notes) =
            must(&node, &format!("device renew {selection}--dry-run --format json"));
        assert!(plan.lines().count() == others && !plan.contains("gus"), "{selection}: {plan}");
        assert!(notes.contains("does not renew gus.pki-") && notes.contains("--until"), "{notes}");
    }

    let (links, notes) = must(&node, "device renew --user gus");
    assert!(links.is_empty() && notes.contains("--include-guests"), "{links}{notes}");
    let (plan, notes) = must(&node, "device renew --user gus --include-guests --dry-run");
    assert!(plan.contains("gus.pki-") && !notes.contains("does not renew"), "{plan}{notes}");
    assert!(notes.contains("The new profile is valid for 3,6"), "{notes}");

    must(&node, "user set gus --until 45d");
    let (_, notes) = must(&node, "device renew --all --dry-run");
    assert!(notes.contains("The new profiles are valid for 45 days to 3,6"), "{notes}");
    let (links, notes) = must(&node, "device renew --format url");
    assert_eq!(links.matches("https://").count(), 1, "{links}");
    assert!(notes.contains("The new profile is valid for 45 days, until"), "{notes}");
}

#[test]
fn the_api_renews_a_guest_only_on_request() {
    let server = ServerWithGuest::new();
    let (token, _) = must(&server.node(), "admin-link --format token");
    let (plan, _) = must(&server.node(), "device renew --include-guests --dry-run --format json");
    let planned: serde_json::Value = serde_json::from_str(&plan).unwrap();
    let client = ureq::Agent::config_builder().http_status_as_error(false).proxy(None).build();
    let client = client.new_agent();

    for (include_guests, status) in [(false, 409), (true, 201)] {
        let request =
            json!({ "user": "gus", "renews": planned["device"], "include_guests": include_guests });
        let answer = client
            .post(format!("http://127.0.0.1:{}/api/v1/tokens", server.admin_port))
            .header("Authorization", format!("Bearer {}", token.trim()))
            .content_type("application/json")
            .send(request.to_string());
        assert_eq!(answer.unwrap().status(), status);
    }
}
