//! Cells of a table that stay text in a spreadsheet.

use std::borrow::Cow;

use jeton_core::text::plain_text::steers;

/// The first characters of a cell that a spreadsheet evaluates as a formula. Source: OWASP, CSV
/// Injection.
const FORMULA: [char; 6] = ['=', '+', '-', '@', '\t', '\r'];

/// The characters that steer, but are part of ordinary text: tabs, line breaks, and the marks in
/// Hebrew and Arabic names.
const LAYOUT: [char; 6] = ['\t', '\n', '\r', '\u{61c}', '\u{200e}', '\u{200f}'];

/// Returns a cell that a spreadsheet and a terminal show as text: a formula gets an apostrophe, and
/// characters that steer are replaced.
pub fn as_text(cell: Cow<'_, str>) -> Cow<'_, str> {
    let is_replaced = |c: char| !matches!(c, ' '..='~') && steers(c) && !LAYOUT.contains(&c);
    let cell = if cell.contains(is_replaced) {
        cell.replace(is_replaced, "\u{fffd}").into()
    } else {
        cell
    };
    if is_formula(&cell) { format!("'{cell}").into() } else { cell }
}

/// Returns a cell of free text without the apostrophe that [`as_text`] added.
pub fn without_apostrophe(cell: &str) -> &str {
    cell.strip_prefix('\'').filter(|text| is_formula(text)).unwrap_or(cell)
}

/// A formula after apostrophes gets one more apostrophe, which reading removes again.
fn is_formula(cell: &str) -> bool {
    cell.trim_start_matches('\'').starts_with(FORMULA)
}
