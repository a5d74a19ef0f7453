//! `jeton mint --dry-run`: who would get which link.

use jeton_core::failure::Failure;
use jeton_core::text::counted;
use jeton_core::token::UnixSeconds;
use jeton_tables::OrderRow;
use jeton_tables::orders_csv::Orders;

use crate::cli::terminal::format::{ListFormat, MintFormat};
use crate::cli::terminal::output;
use crate::cli::terminal::table::{Column, Table, TableParts};

/// How many lines are shown together.
const PART_LEN: usize = 1_000;

/// An order, and when its link would expire.
type Planned = (OrderRow, UnixSeconds);

const COLUMNS: [Column<Planned>; 7] = [
    ("line", |(row, _)| Some(row.recipient.line).filter(|line| *line > 0).into()),
    ("user", |(row, _)| row.order.user.name().as_str().into()),
    ("profile_type", |(row, _)| row.order.kind.as_str().into()),
    ("uses", |(row, _)| row.order.uses.count().into()),
    ("network", |(row, _)| row.order.network.map(|network| network.to_string()).into()),
    ("expires_at", |(_, expires_at)| expires_at.to_string().into()),
    ("email", |(row, _)| row.recipient.email.as_deref().into()),
];

/// Shows a line for each order.
pub(super) fn show(
    orders: &Orders<'_>,
    format: Option<MintFormat>,
    now: UnixSeconds,
) -> Result<(), Failure> {
    let is_csv = format == Some(MintFormat::Csv);
    let mut parts = TableParts::new(if is_csv { ListFormat::Csv } else { ListFormat::Text });
    let mut rows = orders.rows().peekable();
    while rows.peek().is_some() {
        let planned = |row: OrderRow| {
            let expires_at = now.plus(row.order.lifetime.seconds().into());
            (row, expires_at)
        };
        let part = rows.by_ref().take(PART_LEN).map(|row| row.map(planned));
        let table = Table::from_items(&part.collect::<Result<Vec<_>, _>>()?, &COLUMNS);
        if format == Some(MintFormat::Json) {
            output::show(&table.to_json_lines()?)?;
        } else {
            output::show(&parts.add(&table.naming_unlimited())?)?;
        }
    }

    output::Details::SHOWN.show_with_warnings(&orders.remarks);
    output::remark(&format!(
        "Nothing was minted. There would be {}.",
        counted(orders.count, "link")
    ));
    Ok(())
}
