//! Writes the cells of a sheet as comma-separated values. A cell that is merged over several rows
//! is repeated in each row that has a cell of its own.

use std::collections::BTreeMap;
use std::iter;

use super::archive::damaged;
use super::cell_text::CellText;
use crate::appearance::{CellAddress, CellOrigin, SpecialCell};
use crate::table_error::{CELLS_MAX, LINES_MAX, TableError, WorkbookLimit};

/// The bytes that a [`SpecialCell`] counts toward the limit, so that merged cells cannot fill the
/// memory. The XML of a cell with a format is longer.
const SPECIAL_CELL_LEN: usize = 16;

/// Takes the cells that are not empty, row by row.
pub(super) struct RowWriter<'a> {
    /// The first and the last cell of each merged range.
    merges: &'a BTreeMap<CellAddress, CellAddress>,
    /// The bytes that may still be written.
    room: &'a mut usize,
    /// The merged cells that have begun, by their first column.
    open_merges: BTreeMap<usize, OpenMerge>,
    /// The last cell that was written.
    end: Option<CellAddress>,
    text: String,
    special_cells: Vec<SpecialCell>,
}

#[derive(Clone)]
struct OpenMerge {
    cell: CellText,
    last: CellAddress,
}

impl<'a> RowWriter<'a> {
    pub(super) const fn new(
        merges: &'a BTreeMap<CellAddress, CellAddress>,
        room: &'a mut usize,
    ) -> Self {
        Self {
            merges,
            room,
            open_merges: BTreeMap::new(),
            end: None,
            text: String::new(),
            special_cells: Vec::new(),
        }
    }

    pub(super) fn add(&mut self, address: CellAddress, cell: CellText) -> Result<(), TableError> {
        if address.line > LINES_MAX as u64 {
            return Err(TableError::TooManyLines);
        }
        if address.column >= CELLS_MAX {
            return Err(TableError::TooManyCells { line: address.line });
        }
        if self.end >= Some(address) {
            return Err(damaged("its cells are out of order"));
        }
        // LibreOffice can keep the values that a merged cell covers. No spreadsheet shows them.
        // They count all the same, because each can be another copy of a long shared string.
        if self.is_covered(address) {
            return self.take_room(cell.text.len());
        }

        if self.end.is_some_and(|end| end.line < address.line) {
            self.finish_row()?;
            self.open_merges.retain(|_, merge| merge.last.line >= address.line);
        }
        self.repeat_merges_before(address)?;

        let last = self.merges.get(&address).copied().unwrap_or(address);
        self.write(address, &cell.text)?;
        if last != address || cell.origin != CellOrigin::Plain {
            self.remember(SpecialCell {
                address,
                origin: cell.origin,
                last_column: last.column,
                is_continuation: false,
            })?;
        }
        if last != address {
            self.open_merges.insert(address.column, OpenMerge { cell, last });
        }
        Ok(())
    }

    /// Returns the text, and the special cells in the order of their addresses.
    pub(super) fn finish(mut self) -> Result<(String, Vec<SpecialCell>), TableError> {
        if self.end.is_some() {
            self.finish_row()?;
            self.text.push('\n');
        }
        Ok((self.text, self.special_cells))
    }

    fn is_covered(&self, address: CellAddress) -> bool {
        let nearest = self.open_merges.range(..=address.column).next_back();
        nearest.is_some_and(|(_, merge)| {
            address.line <= merge.last.line && address.column <= merge.last.column
        })
    }

    fn finish_row(&mut self) -> Result<(), TableError> {
        let Some(end) = self.end else { return Ok(()) };
        self.repeat_merges_before(CellAddress { column: CELLS_MAX, ..end })
    }

    /// Writes the merged cells that the row of `next` still lacks to the left of `next`.
    fn repeat_merges_before(&mut self, next: CellAddress) -> Result<(), TableError> {
        let first_column = match self.end {
            Some(end) if end.line == next.line => end.column + 1,
            Some(_) | None => 0,
        };
        let due = self.open_merges.range(first_column..next.column);
        let due: Vec<_> = due.map(|(column, merge)| (*column, merge.clone())).collect();

        for (column, OpenMerge { cell, last }) in due {
            let address = CellAddress { column, ..next };
            self.write(address, &cell.text)?;
            self.remember(SpecialCell {
                address,
                origin: cell.origin,
                last_column: last.column,
                is_continuation: true,
            })?;
        }
        Ok(())
    }

    fn write(&mut self, address: CellAddress, value: &str) -> Result<(), TableError> {
        let len_before = self.text.len();
        let end = self.end.replace(address).unwrap_or(CellAddress { line: 1, column: 0 });
        let commas =
            if address.line == end.line { address.column - end.column } else { address.column };
        self.text.extend((end.line..address.line).map(|_| '\n'));
        self.text.extend(iter::repeat_n(',', commas));

        if [',', '"', '\n', '\r'].into_iter().any(|mark| value.contains(mark)) {
            let value = value.replace('"', "\"\"").replace("\r\n", "\r").replace('\n', "\r");
            self.text.extend(["\"", &value, "\""]);
        } else {
            self.text.push_str(value);
        }
        self.take_room(self.text.len() - len_before)
    }

    fn remember(&mut self, cell: SpecialCell) -> Result<(), TableError> {
        self.special_cells.push(cell);
        self.take_room(SPECIAL_CELL_LEN)
    }

    fn take_room(&mut self, len: usize) -> Result<(), TableError> {
        if len > *self.room {
            return Err(TableError::LargeWorkbook(WorkbookLimit::Cells));
        }
        *self.room -= len;
        Ok(())
    }
}
