//! `jeton device`: the certificates with which users connect.

mod assign;
mod assign_consent;
mod choice;
mod label;
pub(super) mod list;
mod remind;
mod renew;
mod renew_report;
mod revoke;

use clap::{Args, Subcommand};
use jeton_core::failure::Failure;

pub(super) use self::revoke::revoke_named;
use crate::cli::global::Global;
use crate::cli::node_choice::NodeChoice;
use crate::cli::notice;

const EXAMPLES: &str = "\
Examples:
  jeton device list --user alice
  jeton device label alice.4f3c2a10 'work phone'";

/// List, assign, label, renew and revoke the devices of users
///
/// A device is one client certificate, from jeton or from your PKI. These commands need the running
/// service and its admin key.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct DeviceArgs {
    #[command(subcommand)]
    command: DeviceCommand,

    #[command(flatten)]
    node: NodeChoice,
}

#[derive(Subcommand)]
enum DeviceCommand {
    List(list::DeviceListArgs),
    Assign(assign::AssignArgs),
    Label(label::LabelArgs),
    Revoke(revoke::RevokeDeviceArgs),
    Renew(renew::RenewArgs),
}

pub(crate) fn run(args: DeviceArgs, global: &Global) -> Result<(), Failure> {
    let config = args.node.config(global)?;
    let node = args.node.open(global)?;
    notice::around(&node, || match args.command {
        DeviceCommand::List(args) => list::run(args, &node),
        DeviceCommand::Assign(args) => assign::run(&args, &node, config),
        DeviceCommand::Revoke(args) => revoke::run(&args, &node, config),
        DeviceCommand::Label(args) => label::run(args, &node),
        DeviceCommand::Renew(renew) => {
            renew::run(&renew, node.clone(), args.node.passphrase(), global)
        }
    })
}
