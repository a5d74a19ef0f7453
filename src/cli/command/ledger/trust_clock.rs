//! `jeton ledger trust-clock`: the operator says that the clock of a node is right.

use clap::Args;
use jeton_api::json::node::{NewClockTrust, TrustedClock};
use jeton_core::failure::Failure;
use jeton_core::token::AdminRole;

use crate::cli::global::Global;
use crate::cli::node_choice::NodeChoice;
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;

const EXAMPLES: &str = "\
Examples:
  date; jeton ledger trust-clock               # look at the clock first

jeton refuses links while its clock may be wrong: after the clock was set, the machine was
paused, or the clock was ahead for more than an hour. This command makes jeton accept links
again. Links that are used up stay used up.

A link that was minted while the clock was ahead starts to work at the time that the clock
showed. Revoking its user before then stops the link only if `jeton list` shows it, so
revoke it by its id or batch. If you revoked a user's devices while the clock was ahead,
revoke that user's unlimited links again with --downloads, by id or batch.

The ledger keeps its own time, and can undo only what that time has advanced in the last
day. If that is not enough, all links must be replaced: run `jeton key new` and `jeton
ledger new`, and remove the old profile keys from keys.trusted.";

/// Confirm that this machine's clock is right
///
/// Run this only after you have compared the clock with another one. If the ledger's time is ahead
/// of the clock, jeton sets the ledger's time back. In a cluster, that applies to all nodes.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(super) struct TrustClockArgs {
    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,

    #[command(flatten)]
    node: NodeChoice,
}

pub(super) fn run(args: &TrustClockArgs, global: &Global) -> Result<(), Failure> {
    let node = args.node.open(global)?;
    let trusted: TrustedClock = node.post(AdminRole::Admin, "clock", &NewClockTrust {})?;
    let TrustedClock { now, log_time_before } = trusted;
    output::show_change(args.format, format!("The clock of the service shows {now}."), &trusted)?;
    if now < log_time_before {
        output::remark(&format!(
            "The ledger was at {log_time_before}. It follows the clock again."
        ));
    }
    Ok(())
}
