//! `jeton ledger acknowledge-loss`: the operator has dealt with what the ledger lost.

use clap::Args;

use crate::api::node::{AcknowledgedLoss, NewLossAcknowledgment};
use crate::cli::global::Global;
use crate::cli::node_choice::NodeChoice;
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;
use crate::failure::Failure;
use crate::token::AdminRole;

const EXAMPLES: &str = "\
Examples:
  jeton revoke --downloads QmF0Y2hFeGFtcGxlSWQwMQ/1   for each download that the ledger lacks
  jeton ledger acknowledge-loss

The audit log names each download. Those that are later than the backup are not listed,
and can be ended only by their names.";

/// Confirm that you have dealt with what a restored ledger has lost
///
/// After a restore, `revoke --downloads` and `user block` fail if they may have missed a
/// certificate that is later than the backup. A ledger whose disk was set back is an alarm. This
/// command ends both.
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
    let node = args.node.open(&global.load()?)?;
    let loss: AcknowledgedLoss = node.post(AdminRole::Admin, "loss", &NewLossAcknowledgment {})?;
    let text = if loss.restored || loss.set_back {
        "The ledger counts as complete again."
    } else {
        "The ledger knew of no loss."
    };
    output::show_change(args.format, text, &loss)
}
