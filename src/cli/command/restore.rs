//! `jeton restore`: brings back jeton and the VPN servers from an archive.

use std::ffi::OsStr;
use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};
use std::thread::sleep;
use std::time::Duration;

use clap::{Args, FromArgMatches as _, ValueHint};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::durable;
use jeton_core::text::plain_text::one_line;
use jeton_core::token::{CLOCK_ALLOWANCE, UnixSeconds};
use jeton_ledger::CLOCK_OFFSET_MAX;
use jeton_service::node::config::Config;

use super::ledger::report_exceptions;
use super::setup::{self, SetupArgs};
use crate::backup::{RestoreOptions, RestorePlan, services};
use crate::cli::global::Global;
use crate::cli::terminal::{output, question};

const EXAMPLES: &str = "\
Examples:
  jeton restore vpn.tar.gz             # shows its plan, and asks
  jeton restore vpn.tar.gz --dry-run   # checks the file, and lists every change

Exit codes: 0 the machine is restored, except for any steps that were printed for you; 1 a step
has failed, you declined the plan, or `jeton doctor` has found an error.";

/// Restore jeton and the VPN servers from a backup
///
/// On a new machine, first run your OpenVPN install script, which provides the accounts, units and
/// NAT. This command checks the whole file, shows a plan, and puts each file back at its old path.
/// It keeps the files that it replaces, and the revocations that the machine already has. Then it
/// restarts OpenVPN and runs `jeton setup`. If it is interrupted, run it again.
///
/// The plan says where profiles connect, and which of this machine's own profiles stop working. If
/// another server holds a port that a restored one needs, jeton offers to disable it. With --yes, it
/// only prints that command.
///
/// The backup's profiles keep working, but all older links stop working. A working ledger is never
/// replaced.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct MachineRestoreArgs {
    /// File that `jeton backup` wrote, or - for stdin
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    file: PathBuf,

    /// Ask nothing, and confirm that jeton will never run on the old machine again
    #[arg(long, short)]
    yes: bool,

    /// Check the file and show every step of the plan, but change nothing
    #[arg(long)]
    dry_run: bool,

    /// Confirm that the other nodes of the cluster will never serve the old ledger again
    #[arg(long)]
    others_are_gone: bool,

    /// Confirm that this machine's clock is right, although the backup has later times. This
    /// revokes all profile keys
    #[arg(long)]
    trust_clock: bool,
}

pub(crate) fn run(args: &MachineRestoreArgs) -> Result<(), Failure> {
    if args.file.as_os_str() == "-" && io::stdin().is_terminal() {
        return Err(Failure::say("there is no backup on stdin", "name the file, or pipe it in"));
    }
    let options =
        RestoreOptions { others_are_gone: args.others_are_gone, trust_clock: args.trust_clock };
    let mut plan = RestorePlan::new(&args.file, options)?;
    show_plan(&plan, args.dry_run)?;
    if args.dry_run {
        plan.open_conflicts().iter().for_each(|step| output::remark(&one_line(step)));
        return Ok(());
    }
    let may_ask = !args.yes && question::is_possible();
    plan.settle_conflicts(|text, default| Ok(may_ask && question::yes_or_no(text, default)?))?;
    if !args.yes {
        confirm()?;
    }

    let (config, restored) = plan.carry_out()?;
    restored.iter().for_each(report_exceptions);
    let mut left = plan.open_conflicts();
    left.extend(restart_servers(&plan, &config)?);
    let file = plan.config_file();
    let mut summary = plan.summary(&config);
    let has_vpn = !config.openvpn.config.is_empty() || config.has_appliance();
    let started = if has_vpn && file.ends_with("jeton.toml") {
        let mut setup_args = setup_args(&config, file, args.yes)?;
        setup_args.follows_restore = true;
        setup::run_amended(&setup_args, &Global::default(), |outcome| {
            outcome.later.push(std::mem::take(&mut summary).trim_end().to_owned());
            outcome.left.splice(..0, left.drain(..));
            outcome.admin_link = None;
        })
    } else {
        services::restart(&config).map(|is_started| {
            left.extend((!is_started).then(|| "Now start the service.".to_owned()));
        })
    };
    // Show the lines that have not become a part of the result of `setup`.
    summary.lines().for_each(output::remark);
    left.iter().for_each(|step| output::remark(&one_line(step)));
    started?;
    plan.finish()
}

/// Shows the warnings last, so that they are next to the question.
fn show_plan(plan: &RestorePlan, details: bool) -> Result<(), Failure> {
    let mut lines = vec!["The plan:".to_owned()];
    lines.extend(plan.steps(details).iter().map(|step| format!("- {step}")));
    lines.extend(plan.destination());
    lines.iter().try_for_each(|line| output::show(&format!("{}\n", one_line(line))))?;
    plan.warnings().for_each(output::warn);
    Ok(())
}

/// Restarts the restored VPN servers. Returns the step for those that jeton cannot restart.
fn restart_servers(plan: &RestorePlan, config: &Config) -> Result<Option<String>, Failure> {
    let is_managed = services::are_managed(plan.config_file());
    if is_managed {
        wait_until(plan.start_time()?);
    }
    let mut left = Vec::new();
    for server in &config.openvpn.config {
        if !(is_managed && services::restart_server(server)?) {
            left.push(server.display().to_string());
        }
    }
    Ok((!left.is_empty()).then(|| format!("Restart the VPN server of {}.", left.join(" and "))))
}

fn confirm() -> Result<(), Failure> {
    if !question::is_possible() {
        return Err(Failure::say(
            "there is no terminal to ask, so nothing was changed",
            "if the old machine is gone for good, add --yes to carry out this plan",
        ));
    }
    if question::confirm("Is the old machine gone for good, and should jeton go ahead?")? {
        return Ok(());
    }
    let hint = "stop jeton on the old machine first, because two machines would each allow all uses of a link";
    Err(Failure::say("nothing was changed", hint))
}

/// Waits until the ledger accepts links, because `setup` tests one.
fn wait_until(start: UnixSeconds) {
    let seconds = start.get().saturating_sub(SystemClock.now().get());
    if seconds > 0 {
        output::remark(&format!("Waiting {seconds} s until the ledger accepts new links..."));
        sleep(Duration::from_secs(seconds.min(u64::from(CLOCK_ALLOWANCE) + CLOCK_OFFSET_MAX)));
    }
}

/// Returns the options with which `setup` keeps the restored settings in `file`.
fn setup_args(config: &Config, file: &Path, yes: bool) -> Result<SetupArgs, Failure> {
    let mut words = vec![OsStr::new("setup"), OsStr::new("--restart-openvpn")];
    words.extend(yes.then_some(OsStr::new("--yes")));
    words.extend(config.acme.is_none().then_some(OsStr::new("--no-acme")));
    words.extend(config.admin.signing_key.is_none().then_some(OsStr::new("--no-minting")));
    words.extend((!config.openvpn.revoke_in_pki).then_some(OsStr::new("--no-revoke-in-pki")));
    if !services::is_packaged(file) {
        words.extend([OsStr::new("--dir"), durable::parent(file).as_os_str()]);
    }
    let matches = SetupArgs::augment_args(clap::Command::new("setup")).try_get_matches_from(words);
    matches
        .and_then(|matches| SetupArgs::from_arg_matches(&matches))
        .map_err(|error| Failure::new(&error, "run `jeton setup`"))
}
