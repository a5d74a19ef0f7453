//! `jeton restore`: brings back jeton and the VPN servers from an archive.

use std::io::{self, IsTerminal as _};
use std::path::PathBuf;

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;

use crate::backup::{self, RestoreOptions};
use crate::cli::terminal::question::StandardStreams;
use crate::dialog::{Dialog, DialogOptions};
use crate::setup::{RealSurroundings, Surroundings};

const EXAMPLES: &str = "\
Examples:
  jeton restore vpn.tar.gz             # shows its plan, and asks
  jeton restore vpn.tar.gz --final     # a move: the old machine was stopped before the backup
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

    /// Confirm that the old machine was stopped before this backup, so that no device is newer. This
    /// replaces `jeton ledger acknowledge-loss`
    #[arg(long = "final")]
    is_final: bool,

    /// With --yes: replace the CA of a VPN server that is in use here, which locks its users out
    #[arg(long)]
    replace_server: bool,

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
    args.run(&RealSurroundings, &mut Dialog::new(&StandardStreams, args.dialog_options()))
}

impl MachineRestoreArgs {
    pub(crate) const fn dialog_options(&self) -> DialogOptions {
        DialogOptions { assumes_yes: self.yes, is_dry_run: self.dry_run, is_verbose: None }
    }

    /// Runs the command on the machine that has these `surroundings`.
    pub(crate) fn run(
        &self,
        surroundings: &dyn Surroundings,
        dialog: &mut Dialog<'_>,
    ) -> Result<(), Failure> {
        let options = RestoreOptions {
            others_are_gone: self.others_are_gone,
            trust_clock: self.trust_clock,
            is_final: self.is_final,
            replace_server: self.replace_server,
        };
        backup::restore(&self.file, options, surroundings, dialog)
    }
}
