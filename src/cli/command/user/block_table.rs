//! `jeton user block --csv`: blocks the people in a table.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::text::counted;
use jeton_service::node::config::Config;
use jeton_service::people::leavers::{self, PlannedBlock};
use jeton_service::tables::leaver_table;
use serde_json::json;

use super::block::{BlockArgs, block_users, mistyped};
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::{output, table};
use crate::client::AdminClient;

pub(super) fn run(
    path: &Path,
    args: &BlockArgs,
    node: &AdminClient,
    config: &Config,
) -> Result<(), Failure> {
    let list = leaver_table::read(path, &args.table.options())?;
    list.remarks.iter().for_each(|remark| output::remark(remark));
    let plan = leavers::plan(&list.names, &node.users()?.users);
    let is_json = args.format == Some(ChangeFormat::Json);
    if !is_json {
        output::show(&describe(&plan))?;
    }

    if !args.yes || plan.is_empty() {
        if is_json {
            output::show(&table::to_json(&json!({ "block": plan, "blocked": [] }))?)?;
        }
        if plan.is_empty() {
            return Ok(());
        }
        // For scripts, the success of `user block` means that the users are blocked.
        return Err(Failure::say("no one was blocked", "to carry out this plan, add --yes"));
    }

    let users: Vec<_> = plan.iter().map(|block| block.user.clone()).collect();
    let outcome = block_users(&users, &[], args.wait, node, config)?;
    output::show(&if is_json {
        table::to_json(&json!({ "block": plan, "blocked": outcome.to_json() }))?
    } else {
        format!("\n{}", outcome.result.text())
    })?;
    // A list of leavers usually has people who never used the VPN.
    outcome.typos().iter().for_each(|typo| output::warn(mistyped(typo).reason()));
    outcome.result.conclude()
}

fn describe(plan: &[PlannedBlock]) -> String {
    let mut lines = vec![format!("The plan blocks {}.", counted(plan.len(), "user"))];
    for PlannedBlock { user, known, devices, did_you_mean } in plan {
        lines.push(match did_you_mean {
            _ if *known => format!("  block {user}: {}", counted(*devices, "device")),
            Some(other) => format!("  block {user}: no such user, and {other} is not blocked"),
            None => format!("  block {user}: no such user"),
        });
    }
    lines.join("\n") + "\n"
}
