//! The sheets of a workbook in Excel's format (.xlsx), as the text of tables. A line is a row.
//!
//! calamine reads the values. [`layout`] reads what calamine does not report, [`cell_text`] applies
//! the number formats, and [`rows`] writes the text.

mod archive;
mod cell_text;
mod layout;
mod number_format;
mod rows;

use std::io::Cursor;

use calamine::{Reader as _, SheetType, SheetVisible, Xlsx};

use self::archive::{WorkbookArchive, damaged};
use self::cell_text::CellText;
use self::layout::{SheetIndex, SheetLayout};
use self::rows::RowWriter;
use super::appearance::{Appearance, CellAddress, CellOrigin};
use super::spreadsheet::Spreadsheet;
use super::table_error::{LEN_MAX, PARTS_MAX, TableError, WorkbookLimit};

/// The first bytes of a ZIP archive.
pub(super) const MAGIC: &[u8] = b"PK\x03\x04";

type Workbook<'a> = Xlsx<Cursor<&'a [u8]>>;

/// Returns the visible sheets that have a cell, or the sheet named `wanted`, with their names.
pub(super) fn sheets(
    bytes: &[u8],
    wanted: Option<&str>,
) -> Result<Vec<(String, Spreadsheet)>, TableError> {
    // calamine has no limits, so `archive` reads each large part before it does.
    let mut archive = WorkbookArchive::open(bytes)?;
    let index = SheetIndex::read(&mut archive)?;
    let mut workbook = Xlsx::new(Cursor::new(bytes)).map_err(damaged)?;

    let mut sheets = Vec::new();
    let mut room = LEN_MAX;
    for name in sheet_names(&workbook, wanted)? {
        let layout = index.layout(&mut archive, &name)?;
        let sheet = read_sheet(&mut workbook, &name, layout, &mut room)?;
        if !sheet.text.is_empty() {
            sheets.push((name, sheet));
        }
    }
    Ok(sheets)
}

fn sheet_names(workbook: &Workbook<'_>, wanted: Option<&str>) -> Result<Vec<String>, TableError> {
    let all = workbook.sheets_metadata().iter().filter(|sheet| sheet.typ == SheetType::WorkSheet);
    let chosen = all.clone().filter(|sheet| match wanted {
        Some(wanted) => sheet.name.to_lowercase() == wanted.to_lowercase(),
        None => sheet.visible == SheetVisible::Visible,
    });
    let names: Vec<_> = chosen.map(|sheet| sheet.name.clone()).collect();

    if names.is_empty() {
        let sheets = all.map(|sheet| sheet.name.clone()).collect();
        return Err(TableError::Worksheet { what: "the workbook has no such sheet", sheets });
    }
    if names.len() > PARTS_MAX {
        return Err(TableError::LargeWorkbook(WorkbookLimit::Sheets));
    }
    Ok(names)
}

/// Reads one sheet, and subtracts its bytes from `room`.
fn read_sheet(
    workbook: &mut Workbook<'_>,
    name: &str,
    layout: SheetLayout,
    room: &mut usize,
) -> Result<Spreadsheet, TableError> {
    let mut reader = workbook.worksheet_cells_reader(name).map_err(damaged)?;
    let mut writer = RowWriter::new(&layout.merges, room);
    while let Some((cell, style)) = reader.next_cell_with_style_id().map_err(damaged)? {
        let (row, column) = cell.get_position();
        let column = usize::try_from(column).map_err(damaged)?;
        let address = CellAddress { line: u64::from(row) + 1, column };
        let format = reader.styles().get(style).and_then(|style| style.number_format.as_ref());
        let format = format.map_or(number_format::GENERAL, |format| &format.format_code);

        if layout.missing_results.contains(&address) {
            writer.add(address, CellText::new("", CellOrigin::MissingResult))?;
            continue;
        }
        let shown = CellText::from_value(cell.get_value(), format);
        if !shown.text.is_empty() {
            writer.add(address, shown)?;
        }
    }

    let (text, cells) = writer.finish()?;
    let SheetLayout { hidden_lines, hidden_columns, missing_array, .. } = layout;
    let appearance = Appearance { cells, hidden_lines, hidden_columns, missing_array };
    Ok(Spreadsheet { text, separator: Some(','), is_ragged: true, appearance })
}
