//! `jeton mint --sheet`: the page to print.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_tables::sheet::{self, SheetDesign};
use jeton_tables::{MintedPart, MintedParts};

use crate::cli::terminal::{output, progress};

/// Mints all `count` links and writes them to a sheet.
pub(super) fn write(
    path: &Path,
    parts: MintedParts<'_>,
    count: usize,
    design: &SheetDesign,
) -> Result<MintedPart, Failure> {
    let bar = progress::bar(count, "minting");
    let mut minted = MintedPart::default();
    for part in parts {
        minted.append(part?);
        bar.set_position(minted.links.len() as u64);
    }

    bar.set_message("drawing");
    bar.set_position(0);
    sheet::write(path, &minted.links, &minted.recipients, design, &bar)?;
    bar.finish_and_clear();

    if let Some(warning) = sheet::unknown_languages(&minted.recipients, design.language) {
        output::remark(&warning);
    }
    if count > sheet::CARDS_EASY_MAX {
        output::report(&large_sheet(count));
    }
    Ok(minted)
}

fn large_sheet(cards: usize) -> Problem {
    let cause = format!(
        "the sheet has {cards} cards; browsers may have problems with more than {}",
        sheet::CARDS_EASY_MAX
    );
    let remedy = "split the table and mint a sheet for each part; `--format csv` has no such limit";
    Problem::warning(cause).with_remedy(remedy)
}
