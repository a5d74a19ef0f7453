//! The edits of a server's file, and what follows a restart that fails.

use std::cell::RefCell;

use super::*;
use crate::host::config_block::{BEGIN, END};
use crate::host::restart::RestartAnswer;
use crate::host::systemd::ServerStart::{Down, Serving};
use crate::server_edit::tests::{SERVER, needs};
use crate::test_machine::{Machine, assert_has};

const FILE: &str = "vpn/server.conf";

impl ServerPlan {
    fn edits(&self) -> Vec<String> {
        RunPlan::from_iter(self.steps()).items(true)
    }
}

/// Plans for a server without restrictions, which lacks only the management socket.
fn plan(machine: &Machine) -> ServerPlan {
    let unconfined = |_: &VpnServer| Confinement::default();
    ServerPlan::new(&machine.path(FILE), &needs(true), &mut RunPlan::default(), unconfined).unwrap()
}

fn machine(lines: &str) -> Machine {
    let machine = Machine::new();
    machine.write(FILE, &format!("{SERVER}crl-verify crl.pem\n{lines}"));
    machine
}

#[test]
fn adds_its_block_once_and_keeps_a_copy_of_the_file_without_it() {
    let machine = machine("");
    let before = machine.read(FILE);
    let first = plan(&machine);
    let new_files =
        ["vpn/jeton-sockets", "vpn/server.conf.before-jeton"].map(|name| machine.path(name));
    assert_eq!((first.edits().len(), first.new_files()), (1, new_files.to_vec()));
    assert_eq!(first.revocation_files(true), [machine.path("vpn/crl.pem")]);
    assert!(first.revocation_files(false).is_empty());

    first.carry_out(&machine.config(""), true).unwrap();
    assert!(machine.read(FILE).starts_with(BEGIN) && new_files[0].is_dir());
    assert_eq!(machine.read("vpn/server.conf.before-jeton"), before);
    assert_eq!(machine.mode("vpn/server.conf.before-jeton"), 0o600);
    assert_eq!(plan(&machine).edits(), [""; 0]);

    // The administrator's own line takes the place of jeton's.
    machine.append(FILE, "management own.sock unix");
    let last = plan(&machine);
    assert!(last.edits()[0].starts_with("remove from") && last.new_files().is_empty());
    last.carry_out(&machine.config(""), true).unwrap();
    assert_eq!(machine.read(FILE), format!("{before}management own.sock unix\n"));
    assert!(!machine.path("vpn/server.conf.before-jeton.2").exists());
}

#[test]
fn gives_a_copied_file_a_socket_of_its_own_and_leaves_a_renamed_one_alone() {
    let machine = machine("");
    plan(&machine).carry_out(&machine.config(""), false).unwrap();
    let original = machine.read(FILE);
    let copy = machine.write("vpn/tcp.conf", &original);
    let plan_of_copy = || {
        ServerPlan::new(&copy, &needs(true), &mut RunPlan::default(), |_| Confinement::default())
            .unwrap()
    };
    assert_eq!(plan(&machine).edits(), [""; 0]);
    plan_of_copy().carry_out(&machine.config(""), false).unwrap();
    assert_eq!(
        machine.read("vpn/tcp.conf"),
        original.replace("jeton-server.sock", "jeton-tcp.sock")
    );
    assert_eq!(plan_of_copy().edits(), [""; 0]);

    machine.write("vpn/tcp.conf", &original);
    machine.remove(FILE);
    assert_eq!(plan_of_copy().edits(), [""; 0]);
}

#[test]
fn edits_no_file_that_a_tool_manages() {
    let machine = machine("# Ansible managed\n");
    let before = machine.read(FILE);
    let first = plan(&machine);
    assert_has(first.template_task().unwrap().text(), "management /");
    assert!(first.edits().is_empty() && first.restart_reasons(&[], &Restart::NotNeeded).is_empty());
    first.carry_out(&machine.config(""), true).unwrap();
    assert_eq!(machine.read(FILE), before);

    machine.append(FILE, "management own.sock unix");
    assert!(plan(&machine).template_task().is_none());
}

#[test]
fn restarts_only_for_what_the_running_server_lacks() {
    use WaitingCost::{BlocksUnchecked, OldCaExpires, TunnelsStay};
    let own = "management own.sock unix\n";
    let block = format!("{BEGIN}\nmanagement jeton.sock unix\n{END}\n");
    let pending = |option: &str| Restart::Pending([option.to_owned()].into());
    for (lines, pending, expected) in [
        ("", Restart::NotNeeded, &[TunnelsStay][..]),
        (own, Restart::Unknown, &[]),
        (&block, Restart::NotNeeded, &[]),
        (&block, Restart::Unknown, &[TunnelsStay, BlocksUnchecked]),
        (&block, pending("management"), &[TunnelsStay, BlocksUnchecked]),
        (&block, pending("cipher"), &[BlocksUnchecked]),
    ] {
        let plan = plan(&machine(lines));
        let block = plan.file.block().unwrap().unwrap_or_default();
        let found: Vec<_> = plan.restart_reasons(&block, &pending).costs().collect();
        assert_eq!(found, expected, "{lines} {pending:?}");
        // No process runs with this file.
        assert!(plan.restart.is_empty());
    }

    let machine = machine(own);
    let outdated = ServerPlan { outdated_cas: Some("cas".into()), ..plan(&machine) };
    assert!(outdated.restart_reasons(&[], &Restart::NotNeeded).costs().eq([OldCaExpires]));
}

#[test]
fn makes_a_relative_path_absolute_without_a_restart() {
    let machine = Machine::new();
    let block = format!("{BEGIN}\ncrl-verify jeton-crl.pem\n{END}\n");
    machine.write(FILE, &format!("{block}{SERVER}management own.sock unix\n"));
    let absolute = machine.write("vpn/jeton-crl.pem", "").display().to_string();
    let expected = machine.read(FILE).replace("jeton-crl.pem", &absolute);

    let first = plan(&machine);
    assert_has(&first.edits().concat(), &absolute);
    assert!(first.restart_reasons(&[], &Restart::NotNeeded).is_empty());
    first.carry_out(&machine.config(""), false).unwrap();
    assert_eq!(machine.read(FILE), expected);
    assert_eq!(plan(&machine).edits(), [""; 0]);
}

#[test]
fn knows_whether_a_block_can_work() {
    let socket_is_left_out = |_: &VpnServer| Confinement {
        command_line: vec!["management".into()],
        ..Confinement::default()
    };
    let machine = machine("");
    let config = machine.config("");
    let usual = plan(&machine);
    assert!(usual.will_have_socket(&config) && usual.will_refuse_revoked(true));
    assert!(!usual.will_refuse_revoked(false));

    let file = machine.write(FILE, SERVER);
    let bare = ServerPlan::new(&file, &needs(false), &mut RunPlan::default(), socket_is_left_out);
    let bare = bare.unwrap();
    assert!(!bare.will_have_socket(&config) && !bare.will_refuse_revoked(true));
}

#[test]
fn leaves_the_restart_to_the_administrator_unless_it_may_restart_a_unit() {
    for (unit, answer, words) in [
        (None, RestartAnswer::Yes, "for the new lines in"),
        (Some("jeton-test"), RestartAnswer::NotAsked, "systemctl restart jeton-test"),
    ] {
        let machine = machine("");
        let restart = [WaitingCost::TunnelsStay].into_iter().collect();
        let plan = ServerPlan { restart, unit: unit.map(str::to_owned), ..plan(&machine) };
        assert_has(plan.restart_task(answer).unwrap().text(), words);
    }
}

#[test]
fn brings_a_server_back_without_losing_an_edit_of_the_administrator() {
    for (edit, start, has_block, words) in [
        ("", Serving, false, "is restored, and the server runs again"),
        ("", Down, false, "is restored, and the server IS STILL DOWN"),
        ("verb 4", Serving, false, "took the block out"),
        ("verb 4", Down, true, "starts neither with jeton's block nor without"),
    ] {
        let machine = machine("");
        let plan = plan(&machine);
        let edited = plan.edit_file().unwrap();
        if !edit.is_empty() {
            machine.append(FILE, edit);
        }

        let started_with = RefCell::new(Vec::new());
        let restart = || {
            started_with.borrow_mut().push(machine.read(FILE).contains(BEGIN));
            start
        };
        let report = recover(&plan.server, "vpn", Some(&edited), restart).unwrap();
        assert!(report.contains(words) && !report.contains("REVOKED"), "{report}");
        assert_eq!(started_with.take(), [false]);
        let text = machine.read(FILE);
        assert!(text.contains(edit) && text.contains(BEGIN) == has_block, "{text}");
    }
}

#[test]
fn says_that_the_server_has_lost_its_gate() {
    let gate = format!("{BEGIN}\nscript-security 2\ntls-crypt-v2-verify jeton-gate.sh\n{END}\n");
    let machine = machine(&gate);
    let report = recover(&plan(&machine).server, "vpn", None, || Serving).unwrap();
    assert_has(&report, "REVOKED DEVICES CAN CONNECT AGAIN");
}

#[test]
fn moves_the_pool_only_on_request_and_again_when_a_fixed_address_reaches_it() {
    let machine = machine("management own.sock unix\ntopology subnet\nclient-config-dir ccd\n");
    let moving = NodeNeeds { pool: PoolChoice::Move, ..needs(true) };
    for (host, expected) in [(2, "10.8.0.128 10.8.0.254"), (250, "10.8.0.128 10.8.0.249")] {
        let line = format!("ifconfig-push 10.8.0.{host} 255.255.255.0\n");
        machine.write(&format!("vpn/ccd/user{host}"), &line);
        assert_eq!(plan(&machine).edits(), [""; 0]);

        let unconfined = |_: &VpnServer| Confinement::default();
        let moved =
            ServerPlan::new(&machine.path(FILE), &moving, &mut RunPlan::default(), unconfined);
        let moved = moved.unwrap();
        assert_has(&moved.edits().concat(), &format!("  {}, for", expected.replace(' ', " to ")));
        moved.carry_out(&machine.config(""), false).unwrap();
        let network = "server 10.8.0.0 255.255.255.0";
        let block =
            format!("{network}\n{BEGIN}\n{network} nopool\nifconfig-pool {expected}\n{END}\n");
        assert!(machine.read(FILE).starts_with(&block), "{}", machine.read(FILE));
        let again =
            ServerPlan::new(&machine.path(FILE), &moving, &mut RunPlan::default(), unconfined);
        assert_eq!(again.unwrap().edits(), [""; 0]);
    }
}
