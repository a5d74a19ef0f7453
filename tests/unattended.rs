//! `jeton status --mail` and the daily `jeton backup`, with a running service.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::PathBuf;
use std::sync::mpsc::{self, Receiver};
use std::{fs, thread};

use jeton_core::os::clock::{Clock as _, SystemClock};
use serde_json::Value;

use crate::sending::{BROKEN, MailingServer, NO_SUCH_USER};

const IT: &str = "it@example.com";
const SECRET_PATH: &str = "/ping/5ecre7";

/// Returns a server whose alerts go to [`IT`], with these further `settings` of `[alerts]`.
fn watched(settings: &str) -> MailingServer {
    let server = MailingServer::new();
    // The test's machine may have any firewall, and no VPN server runs that could confirm anything.
    let ignore = "ignore = ['links-port-closed', 'revocations-not-in-effect']";
    server.configure(&format!("[alerts]\n{ignore}\n{settings}"));
    server
}

/// Makes `count` runs that exit with `code`, and returns the emails.
#[track_caller]
fn watch(server: &MailingServer, count: usize, code: i32) -> Vec<String> {
    for _ in 0..count {
        let (out, err) = server.run("status --mail", code);
        assert!(!(out + &err).contains(SECRET_PATH));
    }
    server.take_emails(IT)
}

/// Writes the file `heartbeat` with the URL of a server that answers `status`, and returns its requests.
fn heartbeat(server: &MailingServer, status: u16) -> Receiver<String> {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    server
        .write("heartbeat", &format!("http://{}{SECRET_PATH}\r\n", listener.local_addr().unwrap()));
    let (sender, requests) = mpsc::channel();
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
            sender.send(head.concat()).unwrap();
            write!(&stream, "HTTP/1.1 {status} X\r\nContent-Length: 0\r\n\r\n").unwrap();
        }
    });
    requests
}

fn stop_service(server: &mut MailingServer) {
    server.0.service.0.kill().unwrap();
    server.0.service.0.wait().unwrap();
}

fn problem_names(server: &MailingServer, code: i32) -> Vec<String> {
    let overview: Value = server.run("status --format json", code).0.parse().unwrap();
    let problems = overview["problems"].as_array().unwrap().iter();
    problems.map(|problem| problem["name"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn a_healthy_site_is_quiet_and_a_dead_service_is_told_once() {
    let mut server = watched(&format!("to = ['{IT}']\nheartbeat_url_file = 'heartbeat'"));
    let requests = heartbeat(&server, 200);
    let audit = server.read("audit.jsonl");
    assert_eq!(watch(&server, 3, 0), [""; 0]);
    assert_eq!(server.read("audit.jsonl"), audit);
    let (status, _) = server.run("status", 0);
    assert!(status.contains(&format!("to {IT}, the heartbeat URL; last run")), "{status}");

    stop_service(&mut server);
    assert_eq!(watch(&server, 1, 0), [""; 0], "it may be a restart");
    let [email] = watch(&server, 3, 0).try_into().unwrap();
    for part in
        ["Subject: 127.0.0.1", "Auto-Submitted", "status-unknown: cannot reach", "start jeton"]
    {
        assert!(email.contains(part), "{part}: {email}");
    }
    let requests = Vec::from_iter(requests.try_iter());
    assert!(
        requests.len() == 7
            && requests.iter().all(|head| head.starts_with(&format!("GET {SECRET_PATH} ")))
    );
}

#[test]
fn a_wrong_setting_elsewhere_is_told() {
    for mistake in ["[limits]\nrate_burst = 'many'", "[limits]\nrate_burst"] {
        let server = watched(&format!("to = ['{IT}']"));
        server.configure(mistake);
        let [email] = watch(&server, 2, 0).try_into().unwrap();
        assert!(email.contains("status-unknown") && email.contains("jeton.toml: line"), "{email}");
    }
}

#[test]
fn a_failed_email_is_tried_again_and_stops_the_heartbeat() {
    let mut server =
        watched(&format!("to = ['{IT}', 'gone@example.com']\nheartbeat_url_file = 'heartbeat'"));
    let requests = heartbeat(&server, 200);
    stop_service(&mut server);
    server.write(&format!("refuse-{IT}"), BROKEN);
    server.write("refuse-gone@example.com", NO_SUCH_USER);
    watch(&server, 1, 0);
    assert_eq!(watch(&server, 2, 1), [""; 0]);
    assert_eq!(requests.try_iter().count(), 1);

    fs::remove_file(server.0.node().join(format!("refuse-{IT}"))).unwrap();
    assert_eq!(watch(&server, 1, 1).len(), 1, "one recipient has it");
    assert_eq!(watch(&server, 1, 0), [""; 0]);
}

#[test]
fn a_refused_login_is_not_tried_at_each_run() {
    let mut server = watched(&format!("to = ['{IT}']"));
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let smtp = format!(
        "host = '127.0.0.1'\nport = {}\nsecurity = 'none'\nuser = 'vpn'\npassword_file = 'password'",
        listener.local_addr().unwrap().port()
    );
    server.write("password", "wrong");
    let settings = server.read("jeton.toml").replace("sendmail = '/bin/sh sendmail'", &smtp);
    server.write("jeton.toml", &settings);
    let (sender, logins) = mpsc::channel();
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            write!(&stream, "220 ready\r\n").unwrap();
            for line in BufReader::new(&stream).lines().map_while(Result::ok) {
                let is_login = line.starts_with("AUTH ");
                if is_login {
                    sender.send(()).unwrap();
                }
                let reply = if is_login { "535 no" } else { "250-mail\r\n250 AUTH PLAIN" };
                _ = write!(&stream, "{reply}\r\n");
            }
        }
    });

    stop_service(&mut server);
    watch(&server, 1, 0);
    watch(&server, 3, 1);
    assert_eq!(logins.try_iter().count(), 1);
}

#[test]
fn an_ignored_problem_is_not_told() {
    let server = MailingServer::new();
    let ignore = "'links-port-closed', 'revocations-not-in-effect', 'block-unchecked'";
    server.configure(&format!("[alerts]\nto = '{IT}'\nignore = [{ignore}]"));
    server.add_device("mira");
    server.run("user block mira --yes", 0);
    assert_eq!(watch(&server, 3, 0), [""; 0]);
}

#[test]
fn without_recipients_an_error_stops_the_heartbeat() {
    let mut server = watched("heartbeat_url_file = 'heartbeat'");
    let _refused = heartbeat(&server, 404);
    assert!(
        server.run("status --mail", 1).1.contains("heartbeat URL: it answers with the status 404")
    );
    let requests = heartbeat(&server, 200);
    watch(&server, 1, 0);
    stop_service(&mut server);
    watch(&server, 1, 0);
    assert_eq!(requests.try_iter().count(), 1);
}

#[test]
fn an_unchecked_block_is_told_for_each_user() {
    let server = watched(&format!("to = ['{IT}']"));
    for user in ["mira", "nora"] {
        server.add_device(user);
        // The certificates of the PKI have no owners, so any of them may be hers.
        server.run(&format!("user block {user} --yes"), 0);
        let [email] = watch(&server, 3, 0).try_into().unwrap();
        assert!(email.contains("block-unchecked") && email.contains("no owner"), "{email}");
    }
}

#[test]
fn the_daily_backup_needs_its_directory_and_keeps_only_the_latest_of_its_own() {
    let server = MailingServer::new();
    assert!(server.run("backup", 1).1.contains("`backup.to` is not set"));
    assert!(server.run("status", 0).0.contains("nobody is told"));
    server.configure("[backup]\nto = '../safe'\nkeep = 2");
    let safe = server.0.node().join("../safe");
    assert!(
        server.run("backup", 1).1.contains("cannot open the backup directory") && !safe.exists()
    );
    if SystemClock.uptime().as_secs() > 3_600 {
        let (status, _) = server.run("status", 1);
        assert!(
            status.contains("job-overdue: [backup]") && status.contains("mount its"),
            "{status}"
        );
    }

    fs::create_dir(&safe).unwrap();
    let mut kept = vec![server.run("backup ../safe", 0).0];
    kept.extend((0..4).map(|_| server.run("backup", 0).0).skip(2));
    let mut kept = Vec::from_iter(kept.iter().map(|path| path.trim().rsplit('/').next().unwrap()));
    let files = Vec::from_iter(fs::read_dir(&safe).unwrap().flatten());
    let mut names =
        Vec::from_iter(files.iter().map(|file| file.file_name().into_string().unwrap()));
    kept.sort_unstable();
    names.sort_unstable();
    assert_eq!(names, kept);
    assert!(files.iter().all(|file| file.metadata().unwrap().permissions().mode() & 0o077 == 0));
    assert!(!problem_names(&server, 0).contains(&"job-overdue".to_owned()));
    assert!(!server.run("status", 0).0.contains("none of this machine"));
}

#[test]
fn an_incomplete_backup_replaces_no_complete_one_and_a_killed_run_leaves_nothing() {
    let server = MailingServer::new();
    server.configure("[backup]\nto = '../safe'\nkeep = 1");
    let safe = server.0.node().join("../safe");
    fs::create_dir(&safe).unwrap();
    let complete = PathBuf::from(server.run("backup", 0).0.trim());
    let name = complete.file_name().unwrap().to_str().unwrap();
    let unfinished = safe.join(format!(".{name}Ab3xYz.jeton-tmp"));
    fs::write(&unfinished, "").unwrap();

    // Nobody can read a link to itself, not even root.
    symlink("loop", server.0.pki().join("loop")).unwrap();
    let (incomplete, _) = server.run("backup", 1);
    assert!(incomplete.trim().ends_with(".incomplete.tar.gz"), "{incomplete}");
    assert!(safe.join(name).exists() && !unfinished.exists());
}
