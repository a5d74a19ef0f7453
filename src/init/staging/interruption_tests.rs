//! What the next run does with the hidden directory of a run that was killed.

use std::fs;
use std::path::Path;

use super::{Staging, finish_interrupted};
use crate::host::layout::Layout;
use crate::test_machine::Machine;

fn names(dir: &Path) -> String {
    let entries = fs::read_dir(dir).unwrap();
    let mut names: Vec<_> =
        entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names.join(" ")
}

#[test]
fn finishes_a_run_only_if_its_files_had_begun_to_move() {
    for (hidden, published, expected) in [
        ("keys ledger tls", "", "other"),
        ("keys ledger tls jeton.toml", "", "other"),
        ("ledger tls", "", "other"),
        ("ledger tls jeton.toml", "keys", "jeton.toml keys ledger other tls"),
        ("tls jeton.toml", "keys ledger tls", "jeton.toml keys ledger other tls"),
    ] {
        let machine = Machine::new();
        machine.write("node/other/jeton.toml", "");
        for (dir, files) in [("node/.jeton-init-1", hidden), ("node", published)] {
            files
                .split_whitespace()
                .for_each(|name| drop(machine.write(&format!("{dir}/{name}"), dir)));
        }

        finish_interrupted(&Layout::in_one(&machine.path("node"))).unwrap();
        assert_eq!(names(&machine.path("node")), expected, "{hidden}");
        assert!(
            published
                .split_whitespace()
                .all(|name| machine.read(&format!("node/{name}")) == "node")
        );
    }
}

#[test]
fn creates_the_ledger_that_an_interrupted_run_has_lost() {
    let machine = Machine::new();
    machine.write("node/.jeton-init-1/jeton.toml", "");
    finish_interrupted(&Layout::in_one(&machine.path("node"))).unwrap();
    assert_eq!(names(&machine.path("node")), "jeton.toml ledger");
    assert!(machine.path("node/ledger/log").is_dir());
}

#[test]
fn follows_no_link_with_the_name_of_a_hidden_directory() {
    let machine = Machine::new();
    machine.write("elsewhere/jeton.toml", "");
    machine.create_dir("node");
    machine.link("node/.jeton-init-1", "../elsewhere");
    finish_interrupted(&Layout::in_one(&machine.path("node"))).unwrap();
    assert_eq!(names(&machine.path("elsewhere")), "jeton.toml");
    assert_eq!(names(&machine.path("node")), ".jeton-init-1");
}

#[test]
fn takes_a_dangling_link_for_a_file_and_keeps_a_directory_that_it_has_found() {
    let machine = Machine::new();
    machine.create_dir("node");
    let layout = Layout::in_one(&machine.path("node"));
    drop(Staging::begin(&layout, &["a"]).unwrap());
    assert_eq!(names(&machine.path("node")), "");

    machine.link("node/a", "missing");
    Staging::begin(&layout, &["a"]).unwrap_err();
}

#[test]
fn puts_only_the_ledger_of_a_service_elsewhere() {
    for (dir, service, ledger, option) in [
        ("/etc/jeton", true, "/var/lib/jeton/ledger", ""),
        ("/srv", false, "/srv/ledger", " --config /srv/jeton.toml"),
        (".", false, "./ledger", ""),
    ] {
        let layout = Layout { dir: dir.into(), service };
        assert_eq!(
            [layout.path("ledger"), layout.path("keys")],
            [ledger.into(), Path::new(dir).join("keys")]
        );
        assert_eq!(layout.config_option(), option);
    }
}

#[test]
fn creates_no_ledger_for_a_hidden_directory_that_was_being_removed() {
    let machine = Machine::new();
    machine.write("node/.jeton-init-1.discarded/jeton.toml", "");
    finish_interrupted(&Layout::in_one(&machine.path("node"))).unwrap();
    assert_eq!(names(&machine.path("node")), "");
}
