//! Reads CSV files and workbooks, and prints the links of a table on a [`sheet`].
//!
//! Start reading at `RowRules::judge` in `staff_row.rs`, the only place that decides what a row says
//! about its person.
//!
//! A file becomes text (`spreadsheet`, `workbook`), then cells (`cell_rows`), then people
//! (`people_table`). The result is a list of orders for links ([`orders_csv`]), of staff
//! ([`staff_table`]), of leavers ([`fates`]) or of the owners of certificates ([`owner_table`]).
//! `jeton-access` compares such a list with the users.
//!
//! This crate is internal to jeton, and may change with every version.

#![cfg_attr(
    test,
    allow(clippy::disallowed_methods, clippy::too_many_lines, reason = "these bind no test")
)]
#![expect(missing_docs, clippy::missing_errors_doc, reason = "only jeton's own crates call it")]

mod account_state;
mod appearance;
mod cell_rows;
mod column_names;
mod column_survey;
mod columns;
mod day_order;
mod excerpts;
pub mod fates;
pub mod fuzzing;
mod heading;
pub mod joiners;
mod leaver_question;
mod leaving_day;
mod name_remarks;
mod option_style;
pub mod orders_csv;
pub mod owner_table;
mod people;
mod people_table;
mod remarks;
#[cfg(test)]
#[path = "../../jeton-mint/tests/support/samples.rs"]
mod samples;
pub mod sheet;
mod skipped_rows;
mod spreadsheet;
mod staff_row;
pub mod staff_table;
mod status_words;
mod table_error;
#[cfg(test)]
mod tests;
mod user_column;
mod whole_export;
mod workbook;

use std::iter;

use jeton_api::mint::recipient::Recipient;
use jeton_core::failure::Failure;
use jeton_core::os::random;
use jeton_core::token::{Batch, UnixSeconds};

pub use self::columns::OrderRow;
pub use self::heading::TableOptions;
pub use self::name_remarks::NewNames;
pub use self::option_style::OptionStyle;
pub use self::remarks::TableRemarks;
use jeton_mint::{Minted, Minter};

/// How many links are minted together.
const PART_LEN: usize = 1_000;

/// Some links of a batch.
#[derive(Default)]
pub struct MintedPart {
    pub links: Vec<Minted>,
    /// For each link, its cells in the columns that jeton does not know.
    pub other_cells: Vec<Vec<String>>,
    /// For each link, the person who gets it.
    pub recipients: Vec<Recipient>,
}

impl MintedPart {
    /// Adds the links of `part` at the end.
    pub fn append(&mut self, part: Self) {
        self.links.extend(part.links);
        self.other_cells.extend(part.other_cells);
        self.recipients.extend(part.recipients);
    }
}

/// The links of one batch, in parts.
pub type MintedParts<'a> = Box<dyn Iterator<Item = Result<MintedPart, Failure>> + Send + 'a>;

/// Mints each part when it is asked for, so that any number of links needs little memory.
pub fn mint_in_parts(
    minter: &Minter,
    mut rows: impl Iterator<Item = Result<OrderRow, Failure>>,
    batch: Batch,
    now: UnixSeconds,
) -> impl Iterator<Item = Result<MintedPart, Failure>> {
    let mut next = move || {
        let mut part = MintedPart::default();
        let mut orders = Vec::new();
        for row in rows.by_ref().take(PART_LEN) {
            let row = row?;
            orders.push(row.order);
            part.other_cells.push(row.other_cells);
            part.recipients.push(row.recipient);
        }
        if orders.is_empty() {
            return Ok(None);
        }

        part.links = minter.mint(&orders, batch, now, random::fill)?;
        Ok(Some(part))
    };
    iter::from_fn(move || next().transpose())
}
