//! `jeton ledger acknowledge-loss`: the operator has dealt with what the ledger lost.

use clap::Args;
use jeton_api::json::node::{AcknowledgedLoss, NewLossAcknowledgment};
use jeton_core::failure::Failure;
use jeton_core::token::AdminRole;

use crate::cli::global::Global;
use crate::cli::node_choice::NodeChoice;
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;

const EXAMPLES: &str = "\
Examples:
  jeton revoke --downloads QmF0Y2hFeGFtcGxlSWQwMQ/1   # for each device that is not in the backup
  jeton ledger acknowledge-loss

jeton lists a device that was added after the backup once it connects, and revokes it if its
user is blocked. To revoke it earlier, use its name, which is in the audit log.";

/// Confirm that you have dealt with the devices that are missing after a restore
///
/// After a restore, `jeton revoke --downloads` and `jeton user block` fail if they may have missed
/// a device that was added after the backup. They also fail while `jeton status` reports
/// `ledger-set-back`, because a VPN server had revocations that the ledger had lost. This command
/// stops those failures and that error.
///
/// It does not help against `ledger-rolled-back`, where jeton has proof that used links look unused.
/// Only `jeton ledger restore` repairs that.
///
/// It also lets new accounts take a name by signing in again. First bind the users whom the ledger
/// has lost, with `jeton user set NAME --adopt CODE`: their names are free for any account afterward.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(super) struct AcknowledgeLossArgs {
    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,

    #[command(flatten)]
    node: NodeChoice,
}

pub(super) fn run(args: &AcknowledgeLossArgs, global: &Global) -> Result<(), Failure> {
    let node = args.node.open(global)?;
    let loss: AcknowledgedLoss = node.post(AdminRole::Admin, "loss", &NewLossAcknowledgment {})?;
    let text = if loss.restored || loss.set_back {
        "The ledger counts as complete again."
    } else {
        "The ledger knew of no loss."
    };
    output::show_change(args.format, text, &loss)
}
