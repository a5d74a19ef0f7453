//! The options of the commands that read a table of people.

use jeton_api::json::staff::{KEEP_MAX, StaffPlan};
use jeton_api::texts::humanize::first_names;
use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_core::token::UserName;
use jeton_tables::TableOptions;
use jeton_tables::staff_table::StaffColumns;

use super::terminal::output;

// Where the users are.
#[derive(clap::Args)]
pub(super) struct TableArgs {
    /// Column with the users, by its name or its number [default: `user`, or the obvious one]
    #[arg(long, value_name = "COLUMN")]
    user_column: Option<String>,

    /// Read `anna@example.com` and `CORP\anna` as the user anna
    #[arg(long)]
    drop_domain: bool,

    /// The table has no header: its first line is a person
    #[arg(long)]
    no_header: bool,

    /// Sheet of the workbook [default: the only one that lists users]
    #[arg(long, value_name = "NAME")]
    worksheet: Option<String>,
}

// Which columns say who has left.
#[derive(clap::Args)]
pub(super) struct LeaverArgs {
    /// Column that says who has left; give each of its values to --active or to --leaving
    #[arg(long, value_name = "COLUMN")]
    status_column: Option<String>,

    /// A value of --status-column for current staff. Can be repeated
    #[arg(long, value_name = "VALUE", requires = "status_column")]
    active: Vec<String>,

    /// A value of --status-column for those who have left. Can be repeated
    #[arg(long, value_name = "VALUE", requires = "status_column")]
    leaving: Vec<String>,

    /// Column with each person's last day; those whose day has passed have left. Can be repeated
    #[arg(long, value_name = "COLUMN")]
    leaving_date_column: Vec<String>,

    /// Column that does not say who has left. Can be repeated
    #[arg(long, value_name = "COLUMN")]
    ignore_column: Vec<String>,
}

// Whose access a table must not end.
#[derive(clap::Args)]
pub(super) struct KeepArgs {
    /// Never block these users; `*` stands for any characters and `?` for one. Can be repeated
    #[arg(long, value_name = "PATTERN")]
    keep: Vec<UserName>,
}

impl KeepArgs {
    pub(super) fn patterns(&self) -> Result<&[UserName], Failure> {
        if self.keep.len() <= KEEP_MAX {
            return Ok(&self.keep);
        }
        Err(Failure::say(
            format!("--keep has {} patterns, more than the limit of {KEEP_MAX}", self.keep.len()),
            "one pattern can match many users, such as 'router-*'; no one was blocked",
        ))
    }
}

impl TableArgs {
    pub(super) fn options(&self) -> TableOptions<'static> {
        TableOptions {
            user_column: self.user_column.clone(),
            has_no_header: self.no_header,
            worksheet: self.worksheet.clone(),
            drops_domain: self.drop_domain,
            ..TableOptions::default()
        }
    }
}

impl LeaverArgs {
    pub(super) fn columns(&self) -> StaffColumns {
        StaffColumns {
            status: self.status_column.clone(),
            active: self.active.clone(),
            leaving: self.leaving.clone(),
            leaving_dates: self.leaving_date_column.clone(),
            ignored: self.ignore_column.clone(),
            includes_disabled: false,
        }
    }
}

/// Writes the warnings of a comparison with a staff list. `keep` is where its patterns come from.
pub(super) fn warn_of_plan(plan: &StaffPlan, keep: &str) {
    if !plan.unused_patterns.is_empty() {
        let patterns = first_names(&plan.unused_patterns);
        let warning =
            Problem::warning(format!("these patterns of {keep} match no user: {patterns}"));
        output::report(
            &warning.with_remedy("a pattern must match the whole name, such as 'router-*'"),
        );
    }
    plan.warnings.iter().for_each(output::warn);
}
