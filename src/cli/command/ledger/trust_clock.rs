//! `jeton ledger trust-clock`: the operator says that the clock of a node is right.

use clap::Args;

use crate::api::node::{NewClockTrust, TrustedClock};
use crate::cli::global::Global;
use crate::cli::node_choice::NodeChoice;
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;
use crate::failure::Failure;
use crate::token::AdminRole;

const EXAMPLES: &str = "\
Examples:
  date; jeton ledger trust-clock               look at the clock first

A node refuses links while its clock may be wrong: the clock was set, the machine was
paused, or the ledger has followed a clock that was ahead for more than an hour. All uses are
kept. A link that was minted by a clock that was ahead works once its time has come. An
earlier revocation of its user stops it only if `jeton list` knows the link, so revoke it by
its id or batch. If you have ended the downloads of a user while the ledger was ahead, end
those of their unlimited links again, by id or batch.

The ledger cannot go back to before a time that it passed more than a day ago. If that is
needed, all links must be replaced: run `jeton key new` and `jeton ledger new`, and remove
the old profile keys from keys.trusted.";

/// Confirm that the clock of the node is right
///
/// Run this only after you have compared the clock with another one. The node then stops doubting
/// it. If the time of the ledger is ahead of the clock, it is set back, for all nodes.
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
    let node = args.node.open(&global.load()?)?;
    let trusted: TrustedClock = node.post(AdminRole::Admin, "clock", &NewClockTrust {})?;
    let TrustedClock { now, log_time_before } = trusted;
    output::show_change(args.format, format!("The clock of the node shows {now}."), &trusted)?;
    if now < log_time_before {
        output::remark(&format!(
            "The ledger was at {log_time_before}. It follows the clock again."
        ));
    }
    Ok(())
}
