//! Cells of a table that stay text in a spreadsheet.

use std::borrow::Cow;

/// The first characters of a cell that a spreadsheet evaluates as a formula. Source: OWASP, CSV
/// Injection.
const FORMULA: [char; 6] = ['=', '+', '-', '@', '\t', '\r'];

/// Returns a cell that a spreadsheet shows as it is: a formula gets an apostrophe.
pub fn as_text(cell: Cow<'_, str>) -> Cow<'_, str> {
    if is_formula(&cell) { format!("'{cell}").into() } else { cell }
}

/// Returns a cell of free text without the apostrophe that [`as_text`] added.
pub(crate) fn without_apostrophe(cell: &str) -> &str {
    cell.strip_prefix('\'').filter(|text| is_formula(text)).unwrap_or(cell)
}

/// A formula after apostrophes gets one more apostrophe, which reading removes again.
fn is_formula(cell: &str) -> bool {
    cell.trim_start_matches('\'').starts_with(FORMULA)
}
