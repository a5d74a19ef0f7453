//! A running service whose ledger is rolled back or lost, and the secrets that commands print.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use flate2::Compression;
use flate2::write::GzEncoder;
use tempfile::TempDir;

use crate::serve::init;
use crate::support::process::{Running, TIMEOUT, fetch, jeton, mint, run, text};

/// Runs a command that must exit with `code`, and returns all that it has printed.
#[track_caller]
fn said(dir: &Path, line: &str, code: i32) -> String {
    let output = run(dir, &Vec::from_iter(line.split(' ')));
    let both = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{both}");
    both
}

fn stop(service: Running) {
    service.signal(rustix::process::Signal::TERM);
    assert_eq!(service.wait().0, Some(0));
}

/// Starts a service that may be unready, and waits until `jeton status` prints `words`.
fn serve_until(dir: &Path, words: &str) -> Running {
    let (service, began) = (Running::start(jeton(dir, &["serve"])), std::time::Instant::now());
    while !text(&run(dir, &["status"]).stdout).contains(words) {
        assert!(began.elapsed() < TIMEOUT, "the status never contains {words}");
        std::thread::sleep(std::time::Duration::from_millis(50));
    }
    service
}

/// Copies the ledger of a stopped service.
fn copy_ledger(dir: &Path, from: &str, to: &str) {
    for name in [to, "ledger.backups"] {
        let _ = fs::remove_dir_all(dir.join(name));
    }
    assert!(Command::new("cp").args(["-a", from, to]).current_dir(dir).status().unwrap().success());
}

/// Puts the copy `old` in place as a volume's snapshot would, so that the service starts on it.
fn roll_back(dir: &Path) {
    copy_ledger(dir, "old", "ledger");
    fs::rename(dir.join("audit.jsonl"), dir.join("aside")).unwrap();
    said(dir, "ledger moved --is-newest", 0);
    fs::rename(dir.join("aside"), dir.join("audit.jsonl")).unwrap();
}

/// Returns a stopped node with a used link, and with the copy `old` of its ledger from before.
fn after_a_download() -> (TempDir, String) {
    let (dir, _) = init();
    copy_ledger(dir.path(), "ledger", "old");
    let service = Running::serve(dir.path());
    let link = mint(dir.path());
    assert_eq!(fetch(dir.path(), &link).0, 200);
    run(dir.path(), &["user", "block", "bob", "--wait", "0"]);
    stop(service);
    (dir, link)
}

fn rename_audit_log(dir: &Path) {
    fs::rename(dir.join("audit.jsonl"), dir.join("audit.jsonl.1")).unwrap();
}

/// Does what logrotate's `copytruncate` and `compress` do, which can leave zeros in the present file.
fn compress_audit_log(dir: &Path) {
    let present = dir.join("audit.jsonl");
    let rotated = File::create(dir.join("audit.jsonl.1.gz")).unwrap();
    rotated.set_permissions(Permissions::from_mode(0o600)).unwrap();
    let mut encoder = GzEncoder::new(rotated, Compression::fast());
    io::copy(&mut File::open(&present).unwrap(), &mut encoder).unwrap();
    encoder.finish().unwrap();
    fs::write(present, [0; 300]).unwrap();
}

#[test]
fn a_rollback_stops_links_until_a_restore_which_repeats_the_lost_block() {
    let rotations: [fn(&Path); 3] = [|_| {}, rename_audit_log, compress_audit_log];
    for rotate in rotations {
        let (dir, link) = after_a_download();
        let dir = dir.path();
        roll_back(dir);
        rotate(dir);

        let service = serve_until(dir, "ledger-rolled-back");
        assert_eq!(fetch(dir, &link).0, 503);
        said(dir, "user deny-autologin alice", 0);
        said(dir, "ledger acknowledge-loss", 1);
        assert_eq!(fetch(dir, &link).0, 503);
        assert!(said(dir, "ledger restore", 1).contains("stop jeton"));
        stop(service);

        assert!(said(dir, "ledger restore", 0).contains("Blocked again: bob."));
        let _service = Running::serve(dir);
        assert_eq!(fetch(dir, &link).0, 410);
    }
}

#[test]
fn a_rolled_back_ledger_gives_no_link_and_no_backup() {
    let (dir, _) = after_a_download();
    let dir = dir.path();
    roll_back(dir);
    let service = serve_until(dir, "ledger-rolled-back");
    for line in [
        "mint --user alice",
        "sacli --user alice AddProfileToken",
        "ledger backup copy",
        "backup archive",
    ] {
        let refusal = said(dir, line, 1);
        assert!(refusal.contains("rolled back") && !refusal.contains("http"), "{line}: {refusal}");
    }
    stop(service);
    for line in ["mint --user alice", "backup archive"] {
        assert!(said(dir, line, 1).contains("rolled back"), "{line}");
    }
    assert!(["copy", "archive", "ledger.backups"].iter().all(|name| !dir.join(name).exists()));
}

#[test]
fn a_move_of_an_older_copy_is_refused_with_the_file_that_contradicts_it() {
    let (dir, _) = after_a_download();
    let dir = dir.path();
    fs::rename(dir.join("ledger.backups"), dir.join("aside")).unwrap();
    copy_ledger(dir, "old", "ledger");
    assert!(said(dir, "ledger moved --is-newest", 1).contains("audit.jsonl"));
    fs::remove_file(dir.join("audit.jsonl")).unwrap();
    fs::rename(dir.join("aside"), dir.join("ledger.backups")).unwrap();
    assert!(said(dir, "ledger moved --is-newest", 1).contains("ledger.backups"));
    assert!(said(dir, "serve", 1).contains("a copy"), "a refusal accepts nothing");
}

#[test]
fn a_move_marks_the_former_server_if_this_machine_answers_for_its_name() {
    // The C library resolves `127.1` without DNS, as it does a name in /etc/hosts.
    for (host, expected) in [("192.0.2.1", false), ("127.1", true)] {
        let (dir, _) = init();
        let dir = dir.path();
        let template = dir.join("openvpn/client-template.txt");
        fs::write(&template, fs::read_to_string(&template).unwrap().replace("127.0.0.1", host))
            .unwrap();
        copy_ledger(dir, "ledger", "moved");
        copy_ledger(dir, "moved", "ledger");
        let mut command = jeton(dir, &["ledger", "moved", "--is-newest"]);
        let output = command.env("JETON_OPENVPN_CONFIG", "openvpn/server.conf").output().unwrap();
        let remarks = text(&output.stderr);
        assert!(output.status.success(), "{remarks}");
        let is_marked = dir.join("former-server").exists();
        assert_eq!([is_marked, remarks.contains("former-server")], [expected; 2], "{remarks}");
    }
}

#[test]
fn a_crash_and_a_move_are_no_rollback() {
    let (dir, used) = after_a_download();
    let dir = dir.path();
    let service = Running::serve(dir);
    let unused = mint(dir);
    drop(service);
    copy_ledger(dir, "ledger", "moved");
    copy_ledger(dir, "moved", "ledger");
    said(dir, "ledger moved --is-newest", 0);
    let _service = Running::serve(dir);
    assert_eq!([used, unused].map(|link| fetch(dir, &link).0), [410, 200]);
}

#[test]
fn a_repair_repeats_the_later_changes_that_reduce_access() {
    let (dir, _) = init();
    let dir = dir.path();
    let service = Running::serve(dir);
    for line in [
        "user allow-autologin bob",
        "enforce add kept",
        "enforce add removed",
        "enforce add replaced",
        "ledger backup copy",
        "user set alice --until 30d",
        "user deny-autologin bob",
        "enforce remove removed",
        "enforce add replaced --replace",
    ] {
        said(dir, line, 0);
    }
    stop(service);
    fs::remove_dir_all(dir.join("ledger")).unwrap();
    let result = said(dir, "ledger restore copy --format json", 0);
    for words in [r#""credentials":["kept"]"#, "access of alice ends", "bob is denied autologin"] {
        assert!(result.contains(words), "{words} is missing in {result}");
    }

    fs::remove_dir_all(dir.join("ledger")).unwrap();
    assert!(said(dir, "ledger new --forget-downloads", 0).contains("access of alice ends"));
}

#[test]
fn a_credential_is_replaced_only_on_request_and_only_if_it_can_be_saved() {
    let (dir, _) = init();
    let (dir, add) = (dir.path(), "enforce add gateway --output");
    let _service = Running::serve(dir);
    said(dir, &format!("{add} missing/file"), 1);
    said(dir, &format!("{add} file"), 0);
    let first = fs::read_to_string(dir.join("file")).unwrap();
    assert!(first.starts_with("jeton-server:gateway:"));
    assert_eq!(dir.join("file").metadata().unwrap().permissions().mode() & 0o777, 0o600);

    said(dir, "enforce add other --output file", 1);
    assert!(said(dir, &format!("{add} second"), 1).contains("--replace"));
    assert!(!dir.join("second").exists());
    assert_eq!(fs::read_to_string(dir.join("file")).unwrap(), first);
    said(dir, &format!("{add} file --replace"), 0);
    assert_ne!(fs::read_to_string(dir.join("file")).unwrap(), first);
}

#[test]
fn only_a_redirected_secret_makes_its_file_private() {
    let (dir, _) = init();
    let _service = Running::serve(dir.path());
    for (line, mode) in [
        ("mint --user alice", 0o600),
        ("sacli --user alice AddProfileToken", 0o600),
        ("admin-link", 0o600),
        ("enforce add gateway", 0o600),
        ("backup -", 0o600),
        ("ledger backup -", 0o600),
        ("user list", 0o644),
    ] {
        let file = File::create(dir.path().join("output")).unwrap();
        file.set_permissions(Permissions::from_mode(0o644)).unwrap();
        let mut command = jeton(dir.path(), &Vec::from_iter(line.split(' ')));
        let output = command.stdout(file.try_clone().unwrap()).output().unwrap();
        let data = file.metadata().unwrap();
        assert!(data.len() > 0, "{line}: {}", text(&output.stderr));
        assert_eq!(data.permissions().mode() & 0o777, mode, "{line}");
    }
}
