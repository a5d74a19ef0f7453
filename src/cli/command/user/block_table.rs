//! `jeton user block --csv`: ends the access of the people in a table, now or on their last days.

use std::path::Path;

use jeton_access::people::ending::{EndingPlan, ListedLeaver, PlannedEnd};
use jeton_access::people::keeping::KeepRules;
use jeton_api::json::people::{LAST_DAYS_MAX, NewLastDay};
use jeton_api::names::{NameQuestion, NameSource, cleaned};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::text::counted;
use jeton_core::token::UserName;
use jeton_service::node::config::Config;
use jeton_tables::TableOptions;
use jeton_tables::fates::{self, PersonRow};
use serde_json::json;

use super::block::{BlockArgs, block_users};
use super::set;
use crate::cli::ending::{self, Consent, DerivedPlan, EndingCommand, WithoutYes};
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output::{self, Details};
use crate::cli::terminal::table;
use crate::client::AdminClient;

const AS_CELL: NameQuestion = NameQuestion::to_end(NameSource::Cell);

pub(super) fn run(
    path: &Path,
    args: &BlockArgs,
    node: &AdminClient,
    config: &Config,
) -> Result<(), Failure> {
    let patterns = args.keep.patterns()?;
    let rows = read(path, args, node)?;
    let kept = node.resolve_names(&KeepRules::names_among(patterns), AS_CELL)?;
    let mut plan = EndingPlan::of_leavers(&rows, &KeepRules::new(patterns, &kept));
    let excess = plan.excess(&rows, args.at_most, || node.count_users_with_access())?;

    let is_json = args.format == Some(ChangeFormat::Json);
    let consent = Consent::Derived(DerivedPlan {
        yes: args.yes,
        heading: (!is_json).then(String::new),
        refusal: excess.map(|count| too_many(count, args.at_most)),
        // For scripts, the success of `user block` means that the users are blocked.
        without_yes: WithoutYes::Fail,
    });
    let mut blocked = Vec::new();
    let result = ending::run(&mut plan, EndingCommand::Block, consent, |plan| {
        // A last day that cannot be stored must not keep anybody from being blocked.
        let dated = set_last_days(&plan.on_date, is_json, node);
        if !plan.now.is_empty() {
            let outcome = block_users(plan, NameSource::Cell, args.wait, node, config)?;
            blocked = outcome.to_json();
            if !is_json {
                output::show(&outcome.result.text())?;
            }
            let ended = outcome.result.conclude();
            return dated.and(ended);
        }
        dated
    });

    if is_json {
        let EndingPlan { now, on_date, undone, .. } = plan;
        let report =
            json!({ "block": now, "last_days": on_date, "undone": undone, "blocked": blocked });
        output::show(&table::to_json(&report)?)?;
    }
    result
}

fn read(path: &Path, args: &BlockArgs, node: &AdminClient) -> Result<Vec<ListedLeaver>, Failure> {
    let options = TableOptions { staff_columns: args.leavers.columns(), ..args.table.options() };
    let list = fates::read_leavers(path, &options, SystemClock.now())?;
    Details::new(!args.yes).show_with_warnings(&list.remarks);
    let names = node.resolve_names(&Vec::from_iter(list.rows.iter().map(given)), AS_CELL)?;
    let addresses = Vec::from_iter(list.rows.iter().flat_map(|row| row.addresses.clone()));
    let mut addresses = node.resolve_names(&addresses, AS_CELL)?.into_iter();

    let mut leavers = Vec::new();
    for (name, row) in names.into_iter().zip(list.rows) {
        let mut leaver = ListedLeaver { name, fate: row.fate };
        for address in addresses.by_ref().take(row.addresses.len()) {
            leaver.add_address(address);
        }
        leavers.push(leaver);
    }
    Ok(leavers)
}

/// Returns the cell of a row before it was cleaned, because a user may have exactly that name.
fn given(row: &PersonRow) -> UserName {
    let cell = UserName::new(&row.text).ok();
    cell.filter(|_| cleaned(&row.text) == row.user.as_str()).unwrap_or_else(|| row.user.clone())
}

fn too_many(count: usize, at_most: Option<u32>) -> Failure {
    let limit = at_most.map_or_else(|| "half of all".to_owned(), |it| format!("the limit of {it}"));
    Failure::say(
        format!("the plan takes the access of {}, more than {limit}", counted(count, "user")),
        format!(
            "if all have left, add --at-most {count}. For a list of current staff, use `jeton user \
             sync`. No one was blocked"
        ),
    )
}

fn set_last_days(ends: &[PlannedEnd], is_json: bool, node: &AdminClient) -> Result<(), Failure> {
    let day = |end: &PlannedEnd| {
        Some(NewLastDay { user: end.user.clone(), until: end.until?, from_leaving_date: true })
    };
    for part in Vec::from_iter(ends.iter().filter_map(day)).chunks(LAST_DAYS_MAX) {
        for mut changed in node.set_last_days(part)?.users {
            if !is_json {
                output::show(&format!("{}\n", set::last_day(&changed)))?;
            }
            // The plan has shown which names are unknown, or near a user.
            changed.is_new = false;
            changed.namesakes.clear();
            set::warnings(&changed).iter().for_each(output::report);
        }
    }
    Ok(())
}
