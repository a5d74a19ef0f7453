//! `jeton restore` on a new machine.

use jeton_core::problem::{Problem, ProblemName};
use jeton_ledger::raft::LedgerCopy;
use jeton_mint::keys::passphrase::PassphraseArgs;

use super::super::restore::MachineRestoreArgs;
use super::joining::RunningService;
use super::*;
use crate::backup::{MachineBackup, former_server};
use crate::host::plan::ChangeKind::*;
use crate::host::plan::TaskKind::*;
use crate::host::plan::{Due, NoteKind};

const HOST: &str = "vpn.test";

/// The server of the new machine has two profiles, so it counts as being in use.
const YES: &str = "--yes --replace-server";

/// Backs the machine up, and replaces it by one on which the install script has run.
fn move_to(model: &mut ModelMachine, address: &str) {
    let config = model.config().unwrap();
    let mut backup = MachineBackup::collect(&config, &PassphraseArgs::default()).unwrap();
    backup.save(&model.machine.path("saved")).unwrap();
    model.machine.remove("node");
    model.reinstall();
    model.machine.append(CONF, &format!("local {address}\npush \"dhcp-option DNS {address}\""));
    (model.address, model.is_started) = (address.parse().unwrap(), false);
}

fn restore(model: &ModelMachine, options: &str, console: ScriptedConsole) -> RunRecord {
    let args: MachineRestoreArgs =
        parse(&format!("{} {options}", model.machine.path("saved").display()));
    console.record(args.dialog_options(), |dialog| args.run(model, dialog))
}

#[test]
fn brings_back_the_files_and_switches_nothing_on_that_the_old_machine_had_declined() {
    let mut model = installed("--no-minting --no-revoke-in-pki");
    let saved =
        ["node/jeton.toml", "vpn/pki/ca.crt", CONF].map(|name| (name, model.machine.read(name)));
    move_to(&mut model, ADDRESS);
    let run = restore(&model, "", terminal(&["y"])).succeeded();
    assert_eq!(run.questions.len(), 1, "{}", run.screen);
    assert_eq!(saved.clone().map(|(name, _)| (name, model.machine.read(name))), saved);

    assert!(
        [RestoreFiles, KeepReplacedFiles, RestoreLedger, RunSetup]
            .iter()
            .all(|it| run.changes().contains(it))
    );
    assert_eq!(run.problems, ["keys-replaced"]);
    assert_eq!(run.tasks(Due::Now), [RestartServer, StartService]);
    assert_eq!(run.tasks(Due::Later), [RepeatLaterChanges]);
    assert!(run.step(NoteKind::Restored).is_some() && !run.says_nothing_changes());
    // A finished restore never replaces its ledger.
    assert!(changing_nothing(&model, || restore(&model, YES, pipe())).failure.is_some());
}

#[test]
fn changes_nothing_after_enter_or_without_a_terminal() {
    let mut model = installed("");
    move_to(&mut model, ADDRESS);
    for (options, console, fails) in [
        ("", terminal(&[]), true),
        ("", pipe(), true),
        ("--yes", terminal(&[]), true),
        ("--dry-run --yes", pipe(), false),
    ] {
        let run = changing_nothing(&model, || restore(&model, options, console));
        assert_eq!((run.failure.is_some(), run.changes().contains(&RestoreLedger)), (fails, true));
    }
}

#[test]
fn only_a_final_backup_leaves_no_loss_to_acknowledge() {
    for (option, has_gap) in [("", true), (" --final", false)] {
        let mut model = installed("");
        move_to(&mut model, ADDRESS);
        restore(&model, &format!("{YES}{option}"), pipe()).succeeded();
        let ledger = LedgerCopy::read(&model.config().unwrap().ledger.dir).unwrap();
        assert_eq!(ledger.state().access().loss().gap.is_some(), has_gap);
    }
}

#[test]
fn can_be_repeated_after_an_error_of_the_checks() {
    let mut model = installed("");
    move_to(&mut model, ADDRESS);
    (model.is_started, model.problems) =
        (true, vec![Problem::fault("cause").named(ProblemName::DiskFault)]);
    let run = restore(&model, YES, pipe());
    assert!(run.failure.is_some() && run.step(RepeatLaterChanges).is_some());
    model.problems.clear();
    assert_eq!(restore(&model, YES, pipe()).succeeded().changes()[0], FinishRestore);
}

#[test]
fn lists_what_still_leads_to_the_old_machine() {
    const NEW: &str = "198.51.100.9";
    for (record, hostname, has_router, expected) in [
        (ADDRESS, "debian", false, Some(Due::Now)),
        (ADDRESS, HOST, false, Some(Due::Now)),
        (NEW, "debian", false, None),
        (NEW, HOST, false, Some(Due::Later)),
        ("127.0.1.1", "debian", false, Some(Due::Later)),
        ("192.0.2.1", "debian", true, Some(Due::Later)),
    ] {
        let mut model = installed(&format!("--vpn-host {HOST}"));
        model.machine.append(CONF, &format!("push \"dhcp-option DNS {ADDRESS}\""));
        move_to(&mut model, if has_router { "192.168.1.50" } else { NEW });
        model.names.insert(HOST, record.parse().unwrap());
        model.hostname = hostname;
        model.router = has_router.then(BTreeMap::new);
        for options in ["--dry-run", YES] {
            let run = restore(&model, options, pipe()).succeeded();
            assert_eq!(
                run.step(PointHostHere).and_then(|task| task.when_due()),
                expected,
                "{}",
                run.screen
            );
            assert!(run.step(CorrectOldAddress).unwrap().text().contains("dhcp-option DNS"));
        }
    }
}

#[test]
fn marks_a_former_server_that_it_cannot_see_unless_that_is_confirmed_to_be_stopped() {
    const NEW: &str = "198.51.100.9";
    for (record, hostname, is_in_hosts_file, answers, expected) in [
        (NEW, "debian", false, None, false),
        (ADDRESS, HOST, false, None, false),
        (NEW, HOST, false, None, true),
        (NEW, "debian", true, None, true),
        ("127.0.1.1", "debian", true, None, true),
        (NEW, HOST, false, Some(&["y"][..]), true),
        (NEW, HOST, false, Some(&["y", "y"]), false),
    ] {
        let mut model = installed(&format!("--vpn-host {HOST}"));
        move_to(&mut model, NEW);
        model.names.insert(HOST, record.parse().unwrap());
        (model.hostname, model.hosts_file) =
            (hostname, Vec::from_iter(is_in_hosts_file.then_some(HOST)));
        let run = match answers {
            Some(answers) => restore(&model, "--final", terminal(answers)),
            None => restore(&model, &format!("{YES} --final"), pipe()),
        };
        let run = run.succeeded();
        let is_marked = model.machine.path("node/former-server").exists();
        let has_task = run.step(ConfirmFormerServer).is_some();
        assert_eq!([is_marked, has_task], [expected; 2], "{}", run.screen);
    }
}

#[test]
fn a_move_by_copying_marks_only_a_former_server_that_it_cannot_see() {
    for (is_in_hosts_file, has_server, expected) in
        [(true, true, true), (false, true, false), (true, false, false)]
    {
        let mut model = installed(&format!("--vpn-host {HOST}"));
        model.names.insert(HOST, ADDRESS.parse().unwrap());
        model.hosts_file = Vec::from_iter(is_in_hosts_file.then_some(HOST));
        let mut config = model.config().unwrap();
        if !has_server {
            config.openvpn.config.clear();
        }

        let task = former_server::record_copied(&config, &model).unwrap();
        let is_marked = model.machine.path("node/former-server").exists();
        assert_eq!([is_marked, task.is_some()], [expected; 2], "{is_in_hosts_file} {has_server}");
    }
}

#[test]
fn names_the_users_whose_unused_links_it_ends() {
    let mut model = RunningService::prepare("");
    let service = RunningService::start(&model);
    for user in ["noor", "mira"] {
        let link = serde_json::json!({ "user": user });
        service
            .client
            .post::<serde_json::Value>(jeton_core::token::AdminRole::Admin, "tokens", &link)
            .unwrap();
    }
    crate::client::blocks::block(&service.client, &["mira".parse().unwrap()]).unwrap();
    drop(service);
    move_to(&mut model, ADDRESS);
    let run = restore(&model, YES, pipe()).succeeded();
    assert!(run.step(InviteAgain).unwrap().text().ends_with(":\n    noor"), "{}", run.screen);
}
