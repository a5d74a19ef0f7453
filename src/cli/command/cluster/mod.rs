//! `jeton cluster`: several nodes that share one ledger.

mod change;
mod invite;
mod join;
mod status;

use clap::{Args, Subcommand};
use jeton_core::failure::Failure;

use crate::cli::global::Global;

const EXAMPLES: &str = "\
From one node to three:
  node1# jeton cluster invite --address node1.example.com --signer
  node2# jeton setup --join -                # paste the line
  node1# jeton cluster invite
  node3# jeton setup --join -
  node1# jeton cluster promote --all

A voter is a node that counts for the majority, which must agree to each change. Three
voters tolerate the loss of one, five the loss of two. Further nodes stay learners: they
serve links as well, but do not count for the majority. Two voters would be no better than
one, so the number of voters is always odd.

All nodes need correct clocks: run NTP. The manual explains upgrades, lost nodes,
backups and stolen keys.";

/// Run jeton on several machines that share their data
///
/// Each machine is a node. All nodes share one ledger, which holds the uses of links, the devices,
/// the settings of users, and the revocations.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ClusterArgs {
    #[command(subcommand)]
    command: ClusterCommand,
}

#[derive(Subcommand)]
enum ClusterCommand {
    Status(status::StatusArgs),
    Invite(invite::InviteArgs),
    Join(join::JoinArgs),
    #[command(flatten)]
    Change(change::ChangeCommand),
}

pub(crate) fn run(args: ClusterArgs, global: &Global) -> Result<(), Failure> {
    match args.command {
        ClusterCommand::Status(args) => status::run(&args, global),
        ClusterCommand::Invite(args) => invite::run(&args, global),
        ClusterCommand::Join(args) => join::run(args),
        ClusterCommand::Change(command) => change::run(&command, global),
    }
}
