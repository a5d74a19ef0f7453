//! `jeton ledger moved`: the operator confirms that a moved ledger is the newest copy.

use clap::Args;
use jeton_core::failure::Failure;
use jeton_ledger::raft;
use jeton_service::node::opening;
use serde_json::json;

use crate::backup::former_server;
use crate::cli::global::Global;
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;
use crate::recovery::ledger::become_owner_above;
use crate::recovery::moved::OutsideCheckpoints;
use crate::setup::RealSurroundings;

const EXAMPLES: &str = "\
Examples:
  jeton ledger moved --is-newest             # after moving it to another disk

Do not use this for a backup, or if the original was used after you copied it: links that
are used up would work again. Use `jeton ledger restore` for these.

Stop the original with `systemctl stop jeton.socket jeton`: the socket would start it again.";

/// Accept a ledger that was moved to another disk
///
/// The service does not start on a copied ledger, because a copy omits the uses that were counted
/// after it was made. With this command, you confirm that you copied the whole directory while the
/// service was stopped, and that the original has not been used since. jeton cannot see the original,
/// but it refuses if the audit log, a daily backup or a file at the VPN server on this machine is from
/// a later state of the ledger, for example after a trial of the move.
///
/// A ledger whose directory was only renamed needs no confirmation. The command is also needed if the
/// file `log/place`, which detects copies, is damaged.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(super) struct MovedArgs {
    /// Confirm that the original has not been used since it was copied, and that no other copy will
    /// be used
    #[arg(long)]
    is_newest: bool,

    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,
}

pub(super) fn run(args: &MovedArgs, global: &Global) -> Result<(), Failure> {
    let config = global.load()?;
    let dir = &config.ledger.dir;
    if !args.is_newest {
        return Err(Failure::say(
            "only you can know whether this is the newest and only copy of the ledger",
            "if the original has not been used since it was copied, and no other copy will be \
             used, run `jeton ledger moved --is-newest`. Otherwise rename this directory and run \
             `jeton ledger restore` with its new name",
        ));
    }
    let checkpoints = OutsideCheckpoints::read(&config)?;
    // Only root may be able to write the mark.
    let former = former_server::record_copied(&config, &RealSurroundings)?;
    become_owner_above(dir)?;
    checkpoints.check_ledger_is_newest(&config)?;
    let needed = raft::accept_clone(dir).map_err(|error| opening::explain_ledger(&error))?;
    let dir = dir.display();
    let json = json!({ "dir": dir.to_string(), "was_needed": needed });
    output::show_change(args.format, dir, &json)?;
    output::remark(if needed {
        "Accepted as the newest and only copy of this ledger."
    } else {
        "The ledger was not copied. Nothing was changed."
    });
    if let Some(task) = former {
        output::remark(task.text());
    }
    Ok(())
}
