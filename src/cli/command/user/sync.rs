//! `jeton user sync`: blocks the users who are not on a list of current staff.

use std::collections::HashSet;
use std::mem;
use std::path::PathBuf;

use clap::ValueHint;
use jeton_access::people::ending::{EndingPlan, UndoneEnd};
use jeton_api::json::staff::{LeavingRow, StaffList, StaffPlan, StaffRefusal};
use jeton_api::names::NameSource;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::text::counted;
use jeton_core::token::AdminRole;
use jeton_service::node::config::Config;
use jeton_tables::staff_table::{self, ReadStaff};
use jeton_tables::{TableOptions, TableRemarks};
use serde::Serialize;
use serde_json::Value;

use super::block::block_users;
use crate::cli::confirmation::WaitArgs;
use crate::cli::ending::{self, Consent, DerivedPlan, EndingCommand, WithoutYes};
use crate::cli::table_args::{self, KeepArgs, LeaverArgs, TableArgs};
use crate::cli::terminal::format::CheckFormat;
use crate::cli::terminal::output::{self, Details};
use crate::cli::terminal::table;
use crate::client::AdminClient;

const EXAMPLES: &str = "\
Examples:
  jeton user sync staff.csv                          # show the plan
  jeton user sync staff.csv --keep 'router-*' --yes  # carry it out, but spare the routers
  jeton user sync entra.csv --user-column mail       # name the column of the users
  jeton user sync hr.xlsx --status-column Status --active Employed --leaving Left

A block revokes the user's devices for good. So jeton refuses a list that names fewer than
half of the users, that has a nested group, or that has a column which may mark leavers
in a way that jeton does not know. Letter case does not matter, and a user whom the list
contains in another spelling, with or without a domain, or by an email address keeps access.

If jeton cannot tell whether a user has left, it blocks the others, names that user, and
exits with 1. Examples are a typo in the list, or a status that no option names.

To follow a list every day, use `jeton staff`.";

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

    #[command(flatten)]
    keep: KeepArgs,

    /// Also block missing users who have only older certificates
    #[arg(long)]
    include_pki: bool,

    /// Refuse a plan that blocks more users [default: a tenth of the users, but at least 3]
    #[arg(long, value_name = "N")]
    at_most: Option<u32>,

    /// With --yes, say how the list was read even without a terminal
    #[arg(long)]
    verbose: bool,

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
    /// The users who keep their access until the administrator decides.
    undone: &'a [UndoneEnd],
    /// What `jeton user block` reports for each user who was blocked.
    blocked: Vec<Value>,
}

pub(super) fn run(args: &SyncArgs, node: &AdminClient, config: &Config) -> Result<(), Failure> {
    let (list, leaving_rows, remarks) = args.read_list()?;
    let staff: StaffPlan = node.post(AdminRole::Admin, "staff-plans", &list)?;
    let mut plan = EndingPlan::of_staff(&staff);
    let details = Details::new(args.verbose || !args.yes);
    details.show_with_warnings(&remarks);
    table_args::warn_of_plan(&staff, "--keep");

    let is_text = args.format == CheckFormat::Text;
    let heading = format!("The list names {} of {}. ", staff.matched, counted(staff.users, "user"));
    let consent = Consent::Derived(DerivedPlan {
        yes: args.yes,
        heading: is_text.then_some(heading),
        refusal: staff.refusal.map(|refusal| explain(refusal, &staff)),
        without_yes: WithoutYes::Remark(&|| how_to_block(node)),
    });
    let mut blocked = Vec::new();
    let result = ending::run(&mut plan, EndingCommand::Block, consent, |plan| {
        let outcome = block_users(plan, NameSource::Cell, args.wait, node, config)?;
        blocked = outcome.to_json();
        if is_text {
            output::show(&outcome.result.text())?;
        }
        outcome.result.conclude()
    });

    if !is_text {
        output::show(&table::to_json(&SyncReport {
            plan: &staff,
            leaving_rows: rows_at(&leaving_rows, staff.block.iter().map(|it| it.line)),
            contradictions: rows_at(&leaving_rows, staff.spared.iter().map(|it| it.line)),
            undone: &plan.undone,
            blocked,
        })?)?;
    }
    details.explain(&remarks.details, result)
}

fn how_to_block(node: &AdminClient) -> String {
    let effect = match node.has_appliance() {
        Some(true) => " and stop their links",
        Some(false) => " and revoke their devices",
        None => "",
    };
    format!("No one was blocked. To block these users{effect}, add --yes.")
}

impl SyncArgs {
    /// Returns the list for the service, the cells of its leavers, and remarks on how it was read.
    fn read_list(&self) -> Result<(StaffList, Vec<LeavingRow>, TableRemarks), Failure> {
        let keep = self.keep.patterns()?.to_vec();
        let options =
            TableOptions { staff_columns: self.leavers.columns(), ..self.table.options() };
        let ReadStaff { mut table, remarks, .. } =
            staff_table::read(&self.file, &options, SystemClock.now())?;
        let leaving_rows = mem::take(&mut table.leaving_rows);
        let list = StaffList {
            keep,
            include_pki: self.include_pki,
            at_most: self.at_most,
            remember: self.yes,
            ..table.into_list()
        };
        Ok((list, leaving_rows, remarks))
    }
}

/// Returns those of `rows` whose line is among `lines`.
fn rows_at(rows: &[LeavingRow], lines: impl Iterator<Item = Option<u64>>) -> Vec<&LeavingRow> {
    let lines: HashSet<_> = lines.flatten().collect();
    rows.iter().filter(|row| lines.contains(&row.line)).collect()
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
