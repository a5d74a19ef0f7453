//! Runs `setup` and `restore` from their arguments to their result, on a model machine. The tests
//! compare the identities of steps, tasks and problems, and what has become of the machine.

mod joining;
mod packaged;
mod restore;
mod setup;
mod tasks;
mod trust;
mod undo;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use clap::{Args, Command, FromArgMatches};
use jeton_core::os::acl::Acl;

use super::setup::SetupArgs;
use crate::cli::global::Global;
use crate::dialog::tests::{RunRecord, ScriptedConsole};
use crate::host::model_programs;
use crate::setup::tests::model::{CONF, ModelMachine};

const ADDRESS: &str = "203.0.113.7";
const TEMPLATE: &str = "vpn/client-template.txt";
const RESTART: &str = "systemctl restart openvpn-server@server";

/// Returns a machine at [`ADDRESS`] as an install script leaves it.
fn vpn_host(has_firewall: bool) -> ModelMachine {
    let mut model = ModelMachine::new();
    for file in [CONF, TEMPLATE] {
        model.machine.write(file, &model.machine.read(file).replace("127.0.0.1", ADDRESS));
    }
    model_programs::install(&model.machine.path("vpn"), has_firewall);
    model.is_started = false;
    model
}

/// Returns such a machine with a running jeton.
fn installed(options: &str) -> ModelMachine {
    let mut model = vpn_host(false);
    setup(&model, &format!("--yes --restart-openvpn {options}"), pipe()).succeeded();
    model_programs::take_commands();
    model.is_started = true;
    model
}

fn pipe() -> ScriptedConsole {
    ScriptedConsole::default()
}

/// Returns a terminal at which someone gives these `answers`, and then presses Enter.
fn terminal(answers: &[&'static str]) -> ScriptedConsole {
    ScriptedConsole::answering(answers)
}

fn parse<A: Args + FromArgMatches>(line: &str) -> A {
    let command = A::augment_args(Command::new("jeton")).no_binary_name(true);
    A::from_arg_matches(&command.try_get_matches_from(line.split_whitespace()).unwrap()).unwrap()
}

fn setup(model: &ModelMachine, options: &str, console: ScriptedConsole) -> RunRecord {
    let [dir, vpn] = ["node", "vpn"].map(|name| model.machine.path(name));
    // No test may plan to reach a real ACME server, and a join takes that setting from the cluster.
    let acme = if options.contains("--join") { "" } else { "--no-acme" };
    let dir = match model_programs::package_root() {
        Some(_) => String::new(),
        None => format!("--dir {}", dir.display()),
    };
    run_setup(model, &format!("{dir} --openvpn {} {acme} {options}", vpn.display()), console)
}

/// Runs `jeton setup` with exactly these `arguments`.
fn run_setup(model: &ModelMachine, arguments: &str, console: ScriptedConsole) -> RunRecord {
    let args: SetupArgs = parse(arguments);
    console.record(args.dialog_options(), |dialog| args.run(&Global::default(), model, dialog))
}

/// Returns the content and the permissions of each file of the machine.
fn files(model: &ModelMachine) -> BTreeMap<PathBuf, (Vec<u8>, Acl)> {
    fn add(dir: &Path, files: &mut BTreeMap<PathBuf, (Vec<u8>, Acl)>) {
        for path in fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()) {
            if path.is_dir() {
                add(&path, files);
            }
            let permissions = Acl::read(&path, &path.symlink_metadata().unwrap());
            files.insert(path.clone(), (fs::read(path).unwrap_or_default(), permissions));
        }
    }
    let mut files = BTreeMap::new();
    add(&model.machine.path(""), &mut files);
    files
}

/// Runs `command`, and checks that it leaves the files, the units and the firewall alone.
#[track_caller]
fn changing_nothing(model: &ModelMachine, command: impl FnOnce() -> RunRecord) -> RunRecord {
    let before = files(model);
    let record = command();
    assert!(files(model) == before, "{}", record.screen);
    assert_eq!(model_programs::take_commands(), [""; 0]);
    record
}
