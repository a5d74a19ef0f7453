//! What a worksheet says about its cells beside their text: merges, formats, and what is hidden.

use std::collections::BTreeSet;
use std::fmt;

/// The place of a cell. Places are ordered by line, then by column.
#[derive(Clone, Copy, Debug, Default, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct CellAddress {
    /// The row, from 1.
    pub(super) line: u64,
    /// The column, from 0.
    pub(super) column: usize,
}

/// What the text of a cell was made from.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum CellOrigin {
    /// A value that is shown as it is stored.
    Plain,
    /// This number, to which its format adds zeros or text. The text is the shown one.
    DecoratedNumber(f64),
    /// A number that is shown with the separators of the reader's locale. The text has none.
    LocalizedNumber,
    /// A value whose format jeton cannot apply. The text is the stored value.
    UnknownFormat,
    /// A day, or a day and a time. The text is in the form of ISO 8601, without a time zone.
    Date,
    /// A formula whose result is not in the file. The text is empty.
    MissingResult,
}

/// A cell that is merged, or whose text is not simply its value.
#[derive(Clone, Copy, Debug)]
pub(super) struct SpecialCell {
    pub(super) address: CellAddress,
    pub(super) origin: CellOrigin,
    /// The last column that the cell covers.
    pub(super) last_column: usize,
    /// Whether the cell repeats a merged cell that begins in an earlier row.
    pub(super) is_continuation: bool,
}

/// The appearance of one worksheet. For a text file it is empty.
#[derive(Default)]
pub(super) struct Appearance {
    /// Sorted by address.
    pub(super) cells: Vec<SpecialCell>,
    /// The rows that were hidden by hand or by a filter.
    pub(super) hidden_lines: BTreeSet<u64>,
    pub(super) hidden_columns: BTreeSet<usize>,
    /// A formula that fills several cells, and whose results are not in the file.
    pub(super) missing_array: Option<CellAddress>,
}

impl Appearance {
    /// Returns the special cell that is at `address` or extends over it from the left.
    pub(super) fn covering(&self, address: CellAddress) -> Option<&SpecialCell> {
        let after = self.cells.partition_point(|cell| cell.address <= address);
        let cell = self.cells.get(after.checked_sub(1)?)?;
        (cell.address.line == address.line && address.column <= cell.last_column).then_some(cell)
    }

    pub(super) fn origin(&self, address: CellAddress) -> CellOrigin {
        self.covering(address).map_or(CellOrigin::Plain, |cell| cell.origin)
    }

    /// Returns the formulas whose results are not in the file.
    pub(super) fn missing_results(&self) -> impl Iterator<Item = CellAddress> {
        let missing = self.cells.iter().filter(|cell| cell.origin == CellOrigin::MissingResult);
        missing.map(|cell| cell.address)
    }
}

impl CellAddress {
    /// Parses a name such as `B3`.
    pub(super) fn parse(name: &str) -> Option<Self> {
        let name = name.replace('$', "").to_ascii_uppercase();
        let (letters, digits) = name.split_at(name.find(|c: char| !c.is_ascii_uppercase())?);
        if letters.len() > 3 {
            return None;
        }
        let column =
            letters.bytes().fold(0, |sum, letter| sum * 26 + usize::from(letter - b'A') + 1);
        let line: u32 = digits.parse().ok()?;
        Some(Self { line: line.into(), column: column.checked_sub(1)? })
    }
}

/// Writes a name such as `B3`.
impl fmt::Display for CellAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut letters = Vec::new();
        let mut rest = self.column + 1;
        while rest > 0 {
            letters.extend(('A'..='Z').nth((rest - 1) % 26));
            rest = (rest - 1) / 26;
        }
        write!(f, "{}{}", letters.iter().rev().collect::<String>(), self.line)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_cells_as_spreadsheets_do() {
        for (name, column) in [("A7", 0), ("Z7", 25), ("AA7", 26), ("BA7", 52), ("XFD7", 16_383)] {
            let address = CellAddress { line: 7, column };
            assert_eq!(CellAddress::parse(name), Some(address));
            assert_eq!(address.to_string(), name);
        }
        for name in ["", "A", "7", "AAAA1", "A1B", "\u{c4}1"] {
            assert_eq!(CellAddress::parse(name), None, "{name}");
        }
    }
}
