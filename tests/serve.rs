//! `jeton serve` as a process: how it starts, reloads and stops, and how it fails.

use std::fs::{self, File, Permissions};
use std::io::{BufRead as _, BufReader};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::{Duration, Instant};

use rustix::process::Signal;
use tempfile::TempDir;

use crate::support::footprint::footprints;
use crate::support::process::{Running, TIMEOUT, fetch, free_port, jeton, mint, run, text};

/// Initializes a node with the demo's PKI in a new directory; returns it and the public port.
pub(crate) fn init() -> (TempDir, u16) {
    let dir = tempfile::tempdir().unwrap();
    let port = free_port();
    let url = format!("https://127.0.0.1:{port}");
    let output = run(dir.path(), &["init", "--demo", "--public-url", &url]);
    assert!(output.status.success(), "{}", text(&output.stderr));
    // Tests run at the same time, so their nodes must not share the default admin port.
    let file = dir.path().join("jeton.toml");
    let config = fs::read_to_string(&file).unwrap();
    let admin = format!("127.0.0.1:{}", free_port());
    fs::write(&file, config.replace("127.0.0.1:8444", &admin)).unwrap();
    (dir, port)
}

/// Starts a node while the ledger is locked for reading. Returns the lock, the node and its log.
fn start_beside_a_reader(dir: &Path) -> (File, Running, impl Iterator<Item = String>) {
    let reader = File::open(dir.join("ledger/log/lock")).unwrap();
    reader.lock_shared().unwrap();
    let mut node = Running::start(jeton(dir, &["serve"]));
    let mut log = BufReader::new(node.0.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(log.any(|line| line.contains("waiting for a command")));
    (reader, node, log)
}

#[test]
fn a_waiting_start_does_not_open_another_ledger() {
    let ((dir, _), (other, _)) = (init(), init());
    let (_reader, _node, mut log) = start_beside_a_reader(dir.path());
    let identity = |dir: &TempDir| dir.path().join("ledger/identity.toml");
    fs::rename(identity(&other), identity(&dir)).unwrap();
    assert!(log.any(|line| line.contains("the ledger was replaced")));
}

#[test]
fn a_start_waits_for_a_command_that_reads_the_ledger_but_not_for_another_node() {
    let (dir, _) = init();
    let dir = dir.path();
    let (reader, _node, mut log) = start_beside_a_reader(dir);
    drop(reader);
    assert!(log.any(|line| line.contains("ledger ready")));

    let mut second = jeton(dir, &["serve"]);
    for setting in ["JETON_PUBLIC_LISTEN", "JETON_ADMIN_LISTEN"] {
        second.env(setting, format!("127.0.0.1:{}", free_port()));
    }
    let (code, said) = Running::start(second).wait();
    assert_eq!(code, Some(1));
    assert!(said.contains("in use by another process") && !said.contains("waiting"), "{said}");
}

/// What is broken, how to break it, and the words expected in the error and the hint.
type StartFault = (&'static str, fn(&Path, u16) -> Option<TcpListener>, &'static str, &'static str);

const START_FAULTS: [StartFault; 9] = [
    ("no ledger", no_ledger, "there is no ledger in", "jeton ledger new"),
    ("an open ledger", open_ledger, "ledger", "chmod"),
    ("an open audit log", open_audit_log, "audit.jsonl", "chmod"),
    ("no key", no_key, "no key for profiles", "jeton key new"),
    ("an open TLS key", open_tls_key, "tls/key.pem", "tls_key"),
    ("no PKI", no_pki, "openvpn/pki", "profiles"),
    ("an open signing key", open_signing_key, "private key", "make a new key"),
    ("a key for another purpose", admin_key_to_mint, "is a key for admin links", "jeton key list"),
    ("a port in use", port_in_use, "cannot listen on 127.0.0.1:", "JETON_PUBLIC_LISTEN"),
];

fn no_ledger(dir: &Path, _: u16) -> Option<TcpListener> {
    fs::remove_dir_all(dir.join("ledger")).unwrap();
    fs::create_dir(dir.join("ledger")).unwrap();
    fs::set_permissions(dir.join("ledger"), Permissions::from_mode(0o700)).unwrap();
    None
}

fn open_ledger(dir: &Path, _: u16) -> Option<TcpListener> {
    fs::set_permissions(dir.join("ledger"), Permissions::from_mode(0o755)).unwrap();
    None
}

fn open_audit_log(dir: &Path, _: u16) -> Option<TcpListener> {
    fs::write(dir.join("audit.jsonl"), "").unwrap();
    fs::set_permissions(dir.join("audit.jsonl"), Permissions::from_mode(0o644)).unwrap();
    None
}

fn no_key(dir: &Path, _: u16) -> Option<TcpListener> {
    fs::remove_dir_all(dir.join("keys/trusted/profile")).unwrap();
    None
}

fn open_tls_key(dir: &Path, _: u16) -> Option<TcpListener> {
    fs::set_permissions(dir.join("tls/key.pem"), Permissions::from_mode(0o644)).unwrap();
    None
}

fn no_pki(dir: &Path, _: u16) -> Option<TcpListener> {
    fs::rename(dir.join("openvpn/pki"), dir.join("openvpn/away")).unwrap();
    None
}

/// Returns the path of the private key for `purpose`, relative to the node's directory.
fn private_key(dir: &Path, purpose: &str) -> String {
    let entries = fs::read_dir(dir.join("keys/signing")).unwrap();
    let mut names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    format!("keys/signing/{}", names.find(|name| name.starts_with(purpose)).unwrap())
}

fn open_signing_key(dir: &Path, _: u16) -> Option<TcpListener> {
    let key = dir.join(private_key(dir, "profile-"));
    // Outside `keys.signing`, where all keys are checked.
    let moved = dir.join("mine.pem");
    fs::rename(key, &moved).unwrap();
    fs::set_permissions(&moved, Permissions::from_mode(0o660)).unwrap();
    mint_with(dir, "mine.pem");
    None
}

fn admin_key_to_mint(dir: &Path, _: u16) -> Option<TcpListener> {
    mint_with(dir, &private_key(dir, "admin-"));
    None
}

/// Sets the node's signing key in its configuration.
fn mint_with(dir: &Path, key: &str) {
    let file = dir.join("jeton.toml");
    let config = fs::read_to_string(&file).unwrap();
    let line = config.lines().find(|line| line.starts_with("signing_key")).unwrap();
    fs::write(&file, config.replace(line, &format!("signing_key = \"{key}\""))).unwrap();
}

fn port_in_use(_: &Path, port: u16) -> Option<TcpListener> {
    Some(TcpListener::bind(("127.0.0.1", port)).unwrap())
}

#[test]
fn a_node_that_cannot_serve_gives_the_reason_and_changes_nothing() {
    for (what, break_it, error, hint) in START_FAULTS {
        let (dir, port) = init();
        let taken = break_it(dir.path(), port);
        let before = footprints(dir.path());
        let refused = run(dir.path(), &["serve"]);
        let stderr = text(&refused.stderr);
        assert_eq!(refused.status.code(), Some(1), "{what}: {stderr}");
        let lines: Vec<&str> = stderr.lines().collect();
        let [error_line, hint_line] = lines[..] else { panic!("{what}: {stderr}") };
        assert!(
            error_line.starts_with("error: ") && error_line.contains(error),
            "{what}: {stderr}"
        );
        assert!(hint_line.starts_with("hint: ") && hint_line.contains(hint), "{what}: {stderr}");
        assert_eq!(footprints(dir.path()), before, "{what}");
        drop(taken);
    }
}

#[test]
fn a_second_node_cannot_open_the_ledger_of_the_first() {
    let (dir, _) = init();
    let first = Running::serve(dir.path());
    let other = [
        ("JETON_PUBLIC_LISTEN", format!("127.0.0.1:{}", free_port())),
        ("JETON_ADMIN_LISTEN", "off".to_owned()),
    ];
    let refused = jeton(dir.path(), &["serve"]).envs(other).output().unwrap();
    assert_eq!(refused.status.code(), Some(1));
    assert!(text(&refused.stderr).contains("another"), "{}", text(&refused.stderr));
    first.signal(Signal::TERM);
    assert_eq!(first.wait().0, Some(0));
}

/// A fault of this kind: Keycloak 13867.
#[test]
fn a_use_stays_spent_after_a_restart() {
    let (dir, _) = init();
    let node = Running::serve(dir.path());
    let link = mint(dir.path());
    let (status, profile) = fetch(dir.path(), &link);
    assert_eq!(status, 200, "{profile}");
    assert!(profile.contains("<cert>"), "{profile}");
    assert_eq!(fetch(dir.path(), &link).0, 410);
    node.signal(Signal::TERM);
    let (code, log) = node.wait();
    assert_eq!(code, Some(0), "{log}");
    let token = link.rsplit('=').next().unwrap();
    assert!(!log.contains(token), "the log contains the token");
    let node = Running::serve(dir.path());
    assert_eq!(fetch(dir.path(), &link).0, 410);
    node.signal(Signal::INT);
    assert_eq!(node.wait().0, Some(0));
}

/// Returns the outcome of each line of the audit log `name`: its reason, or else its event.
fn audited_outcomes(dir: &Path, name: &str) -> Vec<String> {
    let log = fs::read_to_string(dir.join(name)).unwrap_or_default();
    let outcome = |line: &str| {
        let line: serde_json::Value = serde_json::from_str(line).unwrap();
        let outcome = line.get("reason").or_else(|| line.get("event")).unwrap();
        outcome.as_str().unwrap().to_owned()
    };
    log.lines().map(outcome).collect()
}

#[test]
fn the_audit_log_records_every_outcome_and_survives_rotation() {
    let (dir, _) = init();
    let dir = dir.path();
    let node = Running::serve(dir);
    let link = mint(dir);
    assert_eq!(fetch(dir, &link).0, 200);
    assert_eq!(fetch(dir, &link).0, 410);
    let started = Instant::now();
    // The log is written in the background: an event that is still queued goes to the new file.
    while audited_outcomes(dir, "audit.jsonl").len() < 3 {
        assert!(started.elapsed() < TIMEOUT, "the events were not written");
        std::thread::sleep(Duration::from_millis(20));
    }
    fs::rename(dir.join("audit.jsonl"), dir.join("audit.jsonl.1")).unwrap();
    node.signal(Signal::HUP);
    while !dir.join("audit.jsonl").exists() {
        assert!(started.elapsed() < TIMEOUT, "the audit log was not reopened");
        std::thread::sleep(Duration::from_millis(20));
    }
    assert!(run(dir, &["revoke", "--user", "alice"]).status.success());
    assert_eq!(fetch(dir, &format!("{link}x")).0, 404);
    node.signal(Signal::TERM);
    assert_eq!(node.wait().0, Some(0));
    assert_eq!(audited_outcomes(dir, "audit.jsonl.1"), ["operation", "delivered", "used-up"]);
    assert_eq!(audited_outcomes(dir, "audit.jsonl"), ["operation", "unverified"]);
    let mode = fs::metadata(dir.join("audit.jsonl")).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    let log = fs::read_to_string(dir.join("audit.jsonl.1")).unwrap();
    assert!(!log.contains(link.rsplit('=').next().unwrap()), "the log contains the token");
}

#[test]
fn a_hangup_reloads_the_keys_and_a_bad_set_changes_nothing() {
    let (dir, _) = init();
    let mut node = Running::serve(dir.path());
    let trusted = dir.path().join("keys/trusted/profile");
    let is_refused = |link: &str| fetch(dir.path(), link).0 == 404;
    // The reload happens some time after the signal.
    let wait_until_accepted = || {
        let link = mint(dir.path());
        let started = Instant::now();
        while is_refused(&link) {
            assert!(started.elapsed() < TIMEOUT, "the keys were not reloaded");
            std::thread::sleep(Duration::from_millis(20));
        }
    };
    // `mint` now signs with a new key, which the node does not know yet.
    assert!(run(dir.path(), &["key", "new"]).status.success());
    let link = mint(dir.path());
    assert!(is_refused(&link));
    fs::write(trusted.join("bad.pem"), "no key").unwrap();
    node.signal(Signal::HUP);
    wait_for_log(&mut node, "new keys rejected, the old ones stay in use");
    assert!(is_refused(&link), "a bad set was accepted");
    fs::remove_file(trusted.join("bad.pem")).unwrap();
    node.signal(Signal::HUP);
    wait_until_accepted();
    node.signal(Signal::TERM);
    assert_eq!(node.wait().0, Some(0));
}

/// Reads the log of a running node up to the first line with `words`; returns that line.
fn wait_for_log(node: &mut Running, words: &str) -> String {
    let lines = BufReader::new(node.0.stderr.as_mut().unwrap()).lines();
    lines.map(Result::unwrap).find(|line| line.contains(words)).unwrap()
}

#[test]
fn a_hangup_loads_a_new_signing_key_and_keeps_the_old_one_if_the_new_one_is_bad() {
    let (dir, _) = init();
    let signing = dir.path().join(private_key(dir.path(), "profile-"));
    let mut node = Running::serve(dir.path());
    let first = wait_for_log(&mut node, "the admin pages and the API can mint links");
    let id = |line: &str| line.rsplit_once("key_id=").unwrap().1.to_owned();
    fs::write(&signing, "no key").unwrap();
    node.signal(Signal::HUP);
    wait_for_log(&mut node, "new signing key rejected, the old one stays in use");
    // A second, trusted key replaces the first.
    fs::remove_file(&signing).unwrap();
    assert!(run(dir.path(), &["key", "new"]).status.success());
    let new = dir.path().join(private_key(dir.path(), "profile-"));
    fs::rename(new, &signing).unwrap();
    node.signal(Signal::HUP);
    let second = wait_for_log(&mut node, "signing key reloaded");
    assert_ne!(id(&first), id(&second));
    node.signal(Signal::TERM);
    assert_eq!(node.wait().0, Some(0));
}

/// A stolen node without a signing key cannot mint.
#[test]
fn a_new_node_has_no_signing_key_by_default() {
    let dir = tempfile::tempdir().unwrap();
    let output = run(dir.path(), &["init", "--public-url", "https://vpn.example.com"]);
    assert!(output.status.success(), "{}", text(&output.stderr));
    let config = fs::read_to_string(dir.path().join("jeton.toml")).unwrap();
    assert!(config.lines().any(|line| line.starts_with("#signing_key = ")), "{config}");
}

#[test]
fn a_stopping_node_accepts_no_connection_and_a_second_signal_ends_the_wait() {
    let (dir, port) = init();
    let node = Running::serve(dir.path());
    // A client that has connected and sends nothing.
    let slow = std::net::TcpStream::connect(("127.0.0.1", port)).unwrap();
    node.signal(Signal::TERM);
    let started = Instant::now();
    while std::net::TcpStream::connect(("127.0.0.1", port)).is_ok() {
        // The node waits up to 30 seconds for open requests.
        assert!(started.elapsed() < Duration::from_secs(15), "the node still accepts connections");
        std::thread::sleep(Duration::from_millis(10));
    }
    // After a second signal it does not wait for them.
    node.signal(Signal::TERM);
    assert_eq!(node.wait().0, Some(0));
    drop(slow);
}

/// Runs a command that must exit with `code`, and returns all that it has printed.
#[track_caller]
fn said(dir: &Path, line: &str, code: i32) -> String {
    let output = run(dir, &line.split(' ').collect::<Vec<_>>());
    let said = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{line}: {said}");
    said
}

#[test]
fn delivers_exported_profiles_on_a_machine_without_a_vpn_server() {
    let (appliance, port) = init();
    let read = |name| fs::read_to_string(appliance.path().join("openvpn/pki").join(name)).unwrap();
    let [alice, bob, carol] = [
        include_str!("data/exports/Staff_VPN_opnsense.ovpn"),
        include_str!("data/exports/VPNConfig.ovpn"),
        include_str!("data/exports/downloaded-client-config.ovpn"),
    ]
    .map(|sample| {
        sample
            .replace("@ca@", &read("ca.crt"))
            .replace("@cert@", &read("issued/alice.crt"))
            .replace("@key@", &read("private/alice.key"))
    });
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path();
    fs::create_dir(dir.join("in")).unwrap();
    for (name, text) in
        [("x.ovpn", &alice), ("bob.ovpn", &bob), ("carol.ovpn", &carol), ("a.zip", &bob)]
    {
        fs::write(dir.join("in").join(name), text).unwrap();
    }

    let setup = format!("setup --dir . --public-url https://127.0.0.1:{port}");
    assert!(said(dir, &format!("{setup} --openvpn in"), 1).contains("--profiles"));
    assert!(
        said(dir, &format!("{setup} --profiles in --dry-run"), 0).contains("alice gets x.ovpn")
    );
    said(dir, &format!("{setup} --profiles in"), 1);
    assert_eq!(fs::read_dir(dir).unwrap().count(), 1);
    assert!(said(dir, &format!("{setup} --profiles in --yes"), 0).contains("skipped 1 file"));
    fs::write(dir.join("alice.ovpn"), &bob).unwrap();
    assert!(
        said(dir, &format!("{setup} --profiles alice.ovpn --yes"), 1).contains("on a terminal")
    );

    let config = fs::read_to_string(dir.join("jeton.toml")).unwrap();
    fs::write(dir.join("jeton.toml"), config.replace("127.0.0.1:8444", "off")).unwrap();
    let _node = Running::serve(dir);
    assert!(fetch(dir, &mint(dir)).1.ends_with(&alice));
    for (user, words) in
        [("alice", "No password needed"), ("bob", "Name and password"), ("carol", "AWS VPN Client")]
    {
        let link = text(&run(dir, &["mint", "--user", user, "--format", "share"]).stdout);
        let page = fetch(dir, link.trim()).1;
        assert!(page.contains(words) && page.contains("openvpn://") == (user != "carol"), "{page}");
    }
    said(dir, "mint --user bob --sheet cards.html", 0);
    assert!(fs::read_to_string(dir.join("cards.html")).unwrap().contains(">Connect.<"));
    assert!(said(dir, "doctor", 0).contains("does not contact the VPN server"));

    let block = "user block alice --format json";
    assert!(said(dir, block, 1).contains("revoke each certificate of alice"));
    said(dir, "user set alice --closed-elsewhere", 0);
    assert!(said(dir, block, 0).contains("\"unchecked\""));
    said(dir, "status", 0);
}

#[test]
fn setup_says_where_profiles_connect_and_changes_that_with_an_option() {
    let dir = tempfile::tempdir().unwrap();
    assert!(run(dir.path(), &["init", "--demo", "--dir", "demo"]).status.success());
    let url = format!("https://localhost:{}", free_port());
    let usual =
        ["setup", "--yes", "--dir", "node", "--openvpn", "demo/openvpn", "--public-url", &url];
    for (options, host, is_changed) in [
        (&["--vpn-host", "a.test"][..], "a.test", false),
        (&["--vpn-host", "b.test"], "b.test", true),
        (&[], "b.test", false),
    ] {
        let output = run(dir.path(), &[&usual[..], options].concat());
        let (notes, result) = (text(&output.stderr), text(&output.stdout));
        assert!(
            output.status.success()
                && notes.contains(&format!("New profiles connect to {host}, UDP 1194.")),
            "{notes}"
        );
        assert_eq!(notes.contains("jeton device renew"), is_changed, "{notes}");
        assert!(
            result.lines().nth_back(1).unwrap().starts_with("Setup is not finished."),
            "{result}"
        );
        let template = fs::read_to_string(dir.path().join("node/client-template.txt")).unwrap();
        assert!(template.contains(&format!("\nremote {host} 1194\n")), "{template}");
    }
    let refused = run(dir.path(), &[&usual[..], &["--vpn-host", "c.test:1194"]].concat());
    assert_eq!(refused.status.code(), Some(2));
}
