//! `jeton user sync`: blocks the users who are not on a list of current staff.

use std::path::PathBuf;

use clap::ValueHint;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::Problem;
use jeton_core::text::{counted, shell};
use jeton_core::token::{AdminRole, UserName};
use jeton_service::api::staff::{
    KEEP_MAX, LeavingRow, SparedUser, SparingReason, StaffList, StaffPlan, StaffRefusal,
};
use jeton_service::node::config::Config;
use jeton_service::people::staff::LeavingRows;
use jeton_service::tables::TableOptions;
use jeton_service::tables::staff_table;
use jeton_service::texts::humanize::local_time;
use serde::Serialize;
use serde_json::Value;

use super::block::block_users;
use crate::cli::confirmation::WaitArgs;
use crate::cli::table_args::{LeaverArgs, TableArgs};
use crate::cli::terminal::format::CheckFormat;
use crate::cli::terminal::{output, table};
use crate::client::AdminClient;

/// The most undecided users that an error repeats. The plan lists all of them.
const NAMED_MAX: usize = 10;

const EXAMPLES: &str = "\
Examples:
  jeton user sync staff.csv                          # show the plan
  jeton user sync staff.csv --keep 'router-*' --yes  # carry it out, but spare the routers
  jeton user sync entra.csv --user-column mail       # name the column of the users
  jeton user sync hr.xlsx --status-column Status --active Employed --leaving Left

A block revokes the user's devices for good. So jeton refuses a list that names fewer than
half of the users, that has a nested group, or that has a column which may mark leavers
in a way that jeton does not know. Letter case does not matter. jeton does not block a user
whose row contradicts itself, a missing user whose last day is still to come, or a user whom
the list contains in another spelling, with or without a domain, or by an email address.";

/// Block everyone who is not on a list of current staff, or is disabled there
///
/// Shows the plan, and carries it out only with --yes. It never adds or unblocks a user.
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct SyncArgs {
    /// The staff, in any form that `jeton mint --csv` reads, or `-` for stdin
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    file: PathBuf,

    /// Carry out the plan
    #[arg(long)]
    yes: bool,

    /// Never block these users; `*` stands for any characters and `?` for one. Can be repeated
    #[arg(long, value_name = "PATTERN")]
    keep: Vec<UserName>,

    /// Also block missing users who have only certificates from before jeton
    #[arg(long)]
    include_pki: bool,

    /// Refuse a plan that blocks more users [default: a tenth of the users, but at least 3]
    #[arg(long, value_name = "N")]
    at_most: Option<u32>,

    #[command(flatten)]
    table: TableArgs,

    #[command(flatten)]
    leavers: LeaverArgs,

    #[command(flatten)]
    wait: WaitArgs,

    /// Output format
    #[arg(long, value_enum, default_value_t = CheckFormat::Text)]
    format: CheckFormat,
}

/// The result for programs.
#[derive(Serialize)]
struct SyncReport<'a> {
    #[serde(flatten)]
    plan: &'a StaffPlan,
    /// The row that decided about each user of `block` whom the list marks as having left.
    leaving_rows: Vec<&'a LeavingRow>,
    /// The rows that contradict themselves, and whose users therefore keep their access.
    contradictions: Vec<&'a LeavingRow>,
    /// What `jeton user block` reports for each user who was blocked.
    blocked: Vec<Value>,
}

pub(super) fn run(args: &SyncArgs, node: &AdminClient, config: &Config) -> Result<(), Failure> {
    let (list, leaving_rows) = args.read_list()?;
    let plan: StaffPlan = node.post(AdminRole::Admin, "staff-plans", &list)?;
    let rows = LeavingRows::new(&leaving_rows);
    if args.format == CheckFormat::Text {
        output::show(&describe(&plan, &rows))?;
    }
    warn(&plan, &rows);

    let marked = || plan.block.iter().filter(|leaver| leaver.disabled);
    let report = |blocked| {
        table::to_json(&SyncReport {
            plan: &plan,
            leaving_rows: marked().filter_map(|leaver| rows.of(&leaver.user)).collect(),
            contradictions: contradictions(&plan, &rows).into_iter().map(|(_, row)| row).collect(),
            blocked,
        })
    };

    let leavers: Vec<_> = plan.block.iter().map(|leaver| leaver.user.clone()).collect();
    let has_work = !leavers.is_empty() || !plan.unfinished.is_empty();
    if args.yes && plan.refusal.is_none() && has_work {
        let outcome = block_users(&leavers, &plan.unfinished, args.wait, node, config)?;
        output::show(&match args.format {
            CheckFormat::Text => format!("\n{}", outcome.result.text()),
            CheckFormat::Json => report(outcome.to_json())?,
        })?;
        outcome.result.conclude()?;
        return refuse_undecided(&undecided(&plan, &rows));
    }

    if args.format == CheckFormat::Json {
        output::show(&report(Vec::new())?)?;
    }
    if let Some(refusal) = plan.refusal {
        return Err(explain(refusal, &plan));
    }
    if !leavers.is_empty() {
        let effect = match node.has_appliance() {
            Some(true) => " and stop their links",
            Some(false) => " and revoke their devices",
            None => "",
        };
        output::remark(&format!("No one was blocked. To block these users{effect}, add --yes."));
    }
    refuse_undecided(&undecided(&plan, &rows))
}

impl SyncArgs {
    fn read_list(&self) -> Result<(StaffList, Vec<LeavingRow>), Failure> {
        if self.keep.len() > KEEP_MAX {
            return Err(Failure::say(
                format!(
                    "--keep has {} patterns, more than the limit of {KEEP_MAX}",
                    self.keep.len()
                ),
                "one pattern can match many users, such as 'router-*'; no one was blocked",
            ));
        }
        let options =
            TableOptions { staff_columns: self.leavers.columns(), ..self.table.options() };
        let table = staff_table::read(&self.file, &options, SystemClock.now())?;
        table.remarks.iter().for_each(|remark| output::remark(remark));
        let list = StaffList {
            staff: table.staff,
            disabled: table.disabled,
            addresses: table.addresses,
            keep: self.keep.clone(),
            include_pki: self.include_pki,
            at_most: self.at_most,
        };
        Ok((list, table.leaving_rows))
    }
}

fn describe(plan: &StaffPlan, rows: &LeavingRows<'_>) -> String {
    let mut lines = vec![format!(
        "The list names {} of {}. The plan blocks {}.",
        plan.matched,
        counted(plan.users, "user"),
        counted(plan.block.len(), "user")
    )];
    for leaver in &plan.block {
        let row = rows.of(&leaver.user).filter(|_| leaver.disabled);
        let reason = row.map_or_else(|| "not in the list".to_owned(), cells);
        let devices = counted(leaver.devices, "device");
        lines.push(format!("  block {}: {reason}; {devices}", leaver.user));
    }
    for user in &plan.unfinished {
        lines.push(format!("  finish {user}: blocked before, but not known to be out"));
    }
    for spared in plan.spared.iter().filter(|spared| spared.reason == SparingReason::Kept) {
        lines.push(format!("  keep {}: matches --keep", spared.user));
    }
    for (user, why) in undecided(plan, rows) {
        lines.push(format!("  keep {user}: {why}"));
    }
    lines.join("\n") + "\n"
}

fn cells(LeavingRow { line, cell, contradicted_by, .. }: &LeavingRow) -> String {
    match contradicted_by {
        Some(other) => format!("{cell}, but {other} (line {line})"),
        None => format!("{cell} (line {line})"),
    }
}

/// Returns the users who are spared for a row that contradicts itself, unless `--keep` accepts it.
fn contradictions<'a>(
    plan: &'a StaffPlan,
    rows: &LeavingRows<'a>,
) -> Vec<(&'a UserName, &'a LeavingRow)> {
    let spared = plan.spared.iter().filter(|spared| spared.reason != SparingReason::Kept);
    let found = spared.filter_map(|spared| Some((&spared.user, rows.of(&spared.user)?)));
    found.filter(|(_, row)| row.contradicted_by.is_some()).collect()
}

/// Returns the users about whom the evidence disagrees, each with that evidence.
fn undecided<'a>(plan: &'a StaffPlan, rows: &LeavingRows<'a>) -> Vec<(&'a UserName, String)> {
    let contradicted = contradictions(plan, rows).into_iter().map(|(user, row)| (user, cells(row)));
    let contractors = plan.spared.iter().filter_map(|spared| {
        let until = local_time::on_paper(spared.until?);
        Some((&spared.user, format!("not in the list, but has access until {until}")))
    });
    contradicted.chain(contractors).collect()
}

/// Fails if a user is undecided, so that a scheduled run is noticed.
fn refuse_undecided(found: &[(&UserName, String)]) -> Result<(), Failure> {
    if found.is_empty() {
        return Ok(());
    }
    let named = || found.iter().take(NAMED_MAX);
    let mut names: Vec<_> = named().map(|(user, why)| format!("{user}: {why}")).collect();
    if found.len() > NAMED_MAX {
        names.push(format!("and {} more", found.len() - NAMED_MAX));
    }
    let keep: Vec<_> = named().map(|(user, _)| shell::option("--keep", user.as_str())).collect();
    Err(Failure::say(
        format!(
            "these users are not blocked, because jeton cannot tell whether they have left: {}",
            names.join("; ")
        ),
        format!(
            "correct the list, or add `{}` if they stay. If one has left, run `jeton user block \
             NAME`. --ignore-column COLUMN skips a column that does not matter",
            keep.join(" ")
        ),
    ))
}

fn warn(plan: &StaffPlan, rows: &LeavingRows<'_>) {
    let by_name = "if they have left, run `jeton user block NAME`";
    for (reason, cause, remedy) in [
        (
            SparingReason::LetterCase,
            "the list contains their names in another letter case or spelling",
            by_name,
        ),
        (
            SparingReason::ListedTwice,
            "the list contains them both as enabled and as disabled",
            by_name,
        ),
        (
            SparingReason::PkiOnly,
            "they have only certificates from before jeton, whose names may not be their logins",
            "--include-pki blocks them, too",
        ),
    ] {
        let spared = plan.spared.iter().filter(|spared| {
            spared.reason == reason
                && rows.of(&spared.user).is_none_or(|row| row.contradicted_by.is_none())
        });
        let cause = format!("these users keep their access, because {cause}");
        warn_of(&cause, spared.map(with_listed_name), remedy);
    }

    warn_of(
        "these users are in the list, but stay blocked",
        &plan.listed_but_blocked,
        "if they are back, run `jeton user unblock NAME`",
    );
    warn_of(
        "these patterns of --keep match no user",
        &plan.unused_patterns,
        "a pattern must match the whole name, in its letter case, such as 'router-*'",
    );
    plan.warnings.iter().for_each(output::warn);
}

fn with_listed_name(SparedUser { user, listed_as, .. }: &SparedUser) -> String {
    listed_as.as_ref().map_or_else(|| user.to_string(), |name| format!("{user} (as {name})"))
}

fn warn_of(cause: &str, names: impl IntoIterator<Item: ToString>, remedy: &str) {
    let names: Vec<_> = names.into_iter().map(|name| name.to_string()).collect();
    if !names.is_empty() {
        let warning = Problem::warning(format!("{cause}: {}", names.join(", ")));
        output::report(&warning.with_remedy(remedy));
    }
}

fn explain(refusal: StaffRefusal, plan: &StaffPlan) -> Failure {
    match refusal {
        StaffRefusal::FewMatches => Failure::say(
            format!(
                "the list names fewer than half of the users: {} of {}",
                plan.matched, plan.users
            ),
            "check that the export is complete, and choose the column of the VPN's user names \
             with --user-column NAME. --drop-domain reads anna@example.com as anna. --keep \
             PATTERN exempts users such as routers. No one was blocked",
        ),
        StaffRefusal::TooManyBlocks => Failure::say(
            format!(
                "the plan blocks {}, more than the limit of {}",
                counted(plan.block.len(), "user"),
                plan.at_most
            ),
            format!("if all have left, add --at-most {}. No one was blocked", plan.block.len()),
        ),
    }
}

#[cfg(test)]
mod tests {
    use jeton_service::api::staff::StaffCell;
    use serde_json::json;

    use super::*;

    #[test]
    fn shows_the_deciding_cell_and_fails_for_a_contradiction_that_is_not_kept() {
        let cell =
            |column: &str, value: &str| StaffCell { column: column.into(), value: value.into() };
        let row = |user: &str, line, is_away: bool| LeavingRow {
            user: user.parse().unwrap(),
            line,
            cell: cell("Status", "Inactive"),
            contradicted_by: is_away.then(|| cell("Reason", "On leave")),
        };
        let rows =
            [row("Lars", 2, false), row("Ida", 3, true), row("kim", 4, true), row("x", 5, true)];
        let rows = LeavingRows::new(&rows);
        let mut plan: StaffPlan = serde_json::from_value(json!({
            "users": 4, "matched": 3, "at_most": 3, "refusal": null,
            "block": [
                { "user": "gone", "disabled": false, "devices": 0 },
                { "user": "lars", "disabled": true, "devices": 1 },
            ],
            "spared": [{ "user": "kim", "reason": "kept" }, { "user": "ida", "reason": "listed_twice" }],
            "listed_but_blocked": [], "unused_patterns": [], "warnings": [],
        }))
        .unwrap();

        assert_eq!(
            describe(&plan, &rows),
            "The list names 3 of 4 users. The plan blocks 2 users.\n  \
             block gone: not in the list; 0 devices\n  \
             block lars: `Status` is `Inactive` (line 2); 1 device\n  \
             keep kim: matches --keep\n  \
             keep ida: `Status` is `Inactive`, but `Reason` is `On leave` (line 3)\n"
        );
        let failure = refuse_undecided(&undecided(&plan, &rows)).unwrap_err();
        assert!(failure.hint().contains("`--keep ida`"), "{failure}");
        plan.spared.pop();
        assert!(refuse_undecided(&undecided(&plan, &rows)).is_ok());
    }
}
