//! `jeton setup --undo`.

use super::*;
use crate::host::plan::ChangeKind::*;
use crate::host::plan::{Due, NoteKind, TaskKind};

fn behind_firewall() -> ModelMachine {
    let model = vpn_host(true);
    setup(&model, "--yes --open-firewall", pipe()).succeeded();
    model_programs::take_commands();
    model
}

#[test]
fn takes_back_the_lines_and_the_port_and_restarts_only_on_request() {
    const CLOSE: &str = "ufw delete allow 443/tcp";
    for (options, console, restarts) in [
        ("--yes", pipe(), false),
        ("--yes --restart-openvpn", pipe(), true),
        ("", terminal(&["y"]), false),
        ("", terminal(&["y", "y"]), true),
    ] {
        let model = behind_firewall();
        let run = setup(&model, &format!("--undo {options}"), console).succeeded();
        let last = usize::from(restarts);
        assert_eq!(
            run.changes(),
            [SaveCaCertificates, RemoveBlock, ClosePort, RestartServers][..3 + last]
        );
        assert_eq!(model_programs::take_commands(), [CLOSE, RESTART][..=last]);
        assert_eq!(run.tasks(Due::Later), [TaskKind::RestartServer][last..]);
        assert!(run.step(NoteKind::Leftovers).is_some() && model.arguments("management").is_none());

        let again = setup(&model, "--undo", terminal(&[])).succeeded();
        assert!(
            again.says_nothing_changes()
                && again.questions.is_empty()
                && !run.says_nothing_changes()
        );
    }
}

#[test]
fn changes_nothing_after_enter_and_warns_of_the_devices_that_stay() {
    let model = behind_firewall();
    model.machine.remove("node/ledger");
    for (options, console, fails) in
        [("", terminal(&[]), true), ("", pipe(), true), ("--dry-run --yes", pipe(), false)]
    {
        let run = changing_nothing(&model, || setup(&model, &format!("--undo {options}"), console));
        assert_eq!(run.failure.is_some(), fails);
        assert!(
            run.problems.iter().any(|name| name == "issued-devices-stay"),
            "{:?}",
            run.problems
        );
    }
}

#[test]
fn the_removal_of_a_package_only_warns_and_saves_the_ca() {
    let model = behind_firewall();
    let before = files(&model);
    let run = setup(&model, "--undo --only-warn", pipe()).succeeded();
    assert!(run.changes().is_empty() && model_programs::take_commands().is_empty());
    let after = files(&model);
    assert!(before.iter().all(|(path, content)| after[path] == *content));
    assert!(after.keys().any(|path| path.to_string_lossy().contains("/jeton-ca-")));
}
