//! `jeton demo` as `make run` starts it: links are minted, downloaded and refused, and stay spent.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::PathBuf;

use rustix::process::Signal;

use crate::support::process::{Running, fetch, free_port, jeton, link_in, mint};

/// Runs the demo until its last line of output; returns the process, its output and its directory.
fn demo(arguments: &[&str]) -> (Running, String, PathBuf) {
    let current_dir = std::env::temp_dir();
    let port = free_port().to_string();
    let arguments = [&["demo", "--port", &port], arguments].concat();
    let mut running = Running::start(jeton(&current_dir, &arguments));
    let mut output = String::new();
    let mut lines = BufReader::new(running.0.stdout.take().unwrap());
    while !output.contains("Ctrl-C") {
        assert_ne!(lines.read_line(&mut output).unwrap(), 0, "the demo exited: {output}");
    }
    let dir = output.split_whitespace().find_map(|word| word.strip_suffix("/tls/cert.pem"));
    let dir = PathBuf::from(dir.unwrap());
    (running, output, dir)
}

#[test]
fn links_give_one_profile_each_also_across_a_restart() {
    let (demo, output, dir) = demo(&["--keep"]);
    let gives_one_profile = |link: &str| {
        let (status, profile) = fetch(&dir, link);
        assert!(status == 200 && profile.contains("<cert>"), "{status}");
        let (status, refusal) = fetch(&dir, link);
        assert!(status == 410 && refusal.contains("used up"), "{status}");
    };
    let (printed, minted, unused) = (link_in(&output), mint(&dir), mint(&dir));
    gives_one_profile(&printed);
    gives_one_profile(&minted);
    // Dropping kills the process: what it has answered must be on the disk already.
    drop(demo);

    let node = Running::serve(&dir);
    assert_eq!([printed, minted].map(|link| fetch(&dir, &link).0), [410, 410]);
    gives_one_profile(&unused);
    node.signal(Signal::TERM);
    assert_eq!(node.wait().0, Some(0));
    fs::remove_dir_all(dir).unwrap();
}

#[test]
fn one_node_of_the_demo_refuses_the_link_that_another_has_delivered() {
    let (demo, output, dir) = demo(&["--nodes", "3"]);
    let links: Vec<_> = output.lines().filter_map(|line| line.split('"').nth(1)).collect();
    assert_ne!(links[0], links[1]);
    assert_eq!(links.iter().map(|link| fetch(&dir, link).0).collect::<Vec<_>>(), [200, 410]);
    demo.signal(Signal::TERM);
    // This reads standard error to its end, so it also shows that the other nodes have exited.
    assert_eq!(demo.wait().0, Some(0));
    assert!(!dir.exists());
}

#[test]
fn the_demo_exits_when_its_terminal_closes() {
    let (demo, _, dir) = demo(&[]);
    demo.signal(Signal::HUP);
    assert_eq!(demo.wait().0, Some(0));
    assert!(!dir.exists());
}

#[test]
fn the_demo_keeps_its_directory_with_keep() {
    let (demo, _, dir) = demo(&["--keep"]);
    demo.signal(Signal::TERM);
    let (code, stderr) = demo.wait();
    assert_eq!(code, Some(0));
    assert!(stderr.contains(dir.to_str().unwrap()), "{stderr}");
    assert!(dir.join("jeton.toml").exists());
    fs::remove_dir_all(dir).unwrap();
}

mod with_tools {
    use std::os::unix::fs::PermissionsExt as _;
    use std::process::Command;

    use super::*;
    use crate::support::process::text;

    #[test]
    #[ignore = "needs curl: make test-e2e"]
    fn the_demo_prints_a_command_that_works_and_removes_its_directory() {
        let (demo, output, dir) = demo(&[]);
        assert_eq!(fs::metadata(&dir).unwrap().permissions().mode() & 0o777, 0o700);
        let line = output.lines().find(|line| line.contains("| curl ")).unwrap();
        let work = tempfile::tempdir().unwrap();
        let run_line = || {
            let output = Command::new("sh").args(["-c", line]).current_dir(work.path()).output();
            let output = output.unwrap();
            text(&output.stdout) + &text(&output.stderr)
        };
        let profile = run_line();
        assert!(profile.contains("# OVPN_ACCESS_SERVER_AUTOLOGIN=1"), "{profile}");
        let refusal = run_line();
        assert!(refusal.contains("used up"), "{refusal}");
        demo.signal(Signal::INT);
        let (code, log) = demo.wait();
        assert_eq!(code, Some(0), "{log}");
        assert!(!dir.exists());
    }
}
