//! What is denied to the service in the directories of a VPN server.

use jeton_core::os::acl::{Acl, ENTER};

use super::SERVICE;
use crate::grant::files_to_close;
use crate::test_machine::Machine;

const KEY: &str = "-----BEGIN PRIVATE KEY-----\n";

/// Returns what is closed for a server with these `lines`.
fn closed(machine: &Machine, lines: &str) -> String {
    let server = machine.write("vpn/server.conf", &format!("tls-server\n{lines}\n"));
    let paths = files_to_close(&[server], SERVICE);
    let names =
        paths.iter().map(|path| path.strip_prefix(machine.path("")).unwrap().to_str().unwrap());
    names.collect::<Vec<_>>().join(" ")
}

#[test]
fn closes_only_the_keys_that_the_service_could_open() {
    for (name, content, mode, dir_mode, is_closed) in [
        ("vpn/sub/a", KEY, 0o644, 0o755, true),
        ("vpn/sub/a", KEY, 0o602, 0o755, true),
        ("vpn/sub/a", KEY, 0o600, 0o755, false),
        ("vpn/sub/a", KEY, 0o644, 0o700, false),
        ("vpn/sub/a", "-----BEGIN CERTIFICATE-----\n", 0o644, 0o755, false),
        ("vpn/sub/2/3/4/5/6/7/8/a", KEY, 0o644, 0o755, true),
        ("vpn/sub/2/3/4/5/6/7/8/9/a", KEY, 0o644, 0o755, false),
    ] {
        let machine = Machine::new();
        machine.write(name, content);
        machine.chmod(name, mode);
        machine.chmod("vpn/sub", dir_mode);
        assert_eq!(
            closed(&machine, ""),
            if is_closed { name } else { "" },
            "{mode:o} {dir_mode:o}"
        );
    }
}

#[test]
fn closes_nothing_below_a_directory_that_the_service_cannot_enter() {
    let machine = Machine::new();
    machine.write("vpn/server.key", KEY);
    machine.chmod("vpn", 0o700);
    assert_eq!(closed(&machine, "key server.key"), "");
}

#[test]
fn closes_a_key_elsewhere_only_if_the_server_names_it() {
    let machine = Machine::new();
    machine.write("elsewhere/server.key", KEY);
    machine.create_dir("vpn");
    machine.link("vpn/link", "../elsewhere");
    assert_eq!(closed(&machine, ""), "");
    assert_eq!(closed(&machine, "key @/elsewhere/server.key"), "elsewhere/server.key");
    machine.chmod("elsewhere/server.key", 0o600);
    assert_eq!(closed(&machine, "key @/elsewhere/server.key"), "");
}

#[test]
fn closes_the_directory_of_a_socket_unless_other_programs_share_it() {
    for (mode, has_subdirectory, expected) in
        [(0o755, false, "run"), (0o700, false, ""), (0o1755, false, ""), (0o755, true, "")]
    {
        let machine = Machine::new();
        machine.create_dir(if has_subdirectory { "run/other" } else { "run" });
        machine.chmod("run", mode);
        assert_eq!(closed(&machine, "management @/run/socket unix"), expected, "{mode:o}");
    }
}

#[test]
fn closes_a_socket_that_the_service_could_write_to() {
    for (mode, expected) in [(0o602, "run/socket"), (0o604, "")] {
        let machine = Machine::new();
        machine.create_dir("run/other");
        machine.write("run/socket", "");
        machine.chmod("run/socket", mode);
        assert_eq!(closed(&machine, "management @/run/socket unix"), expected, "{mode:o}");
    }
}

#[test]
fn denies_new_sockets_in_a_directory_that_it_has_opened() {
    let machine = Machine::new();
    machine.create_dir("run/other");
    machine.chmod("run", 0o700);
    let run = machine.path("run");
    let acl = || Acl::read(&run, &run.metadata().unwrap());
    acl().set(&run, SERVICE, ENTER).unwrap();

    assert_eq!(closed(&machine, "management @/run/socket unix"), "run");
    acl().deny_new_entries(&run, SERVICE).unwrap();
    assert_eq!(closed(&machine, "management @/run/socket unix"), "");
}
