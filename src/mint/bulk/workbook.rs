//! The sheets of a workbook in Excel's format (.xlsx), as the text of tables. A line is a row.

use std::fmt::Display;
use std::io::{self, Cursor, Read as _};

use calamine::{DataRef, Reader as _, SheetType, SheetVisible, Xlsx};
use zip::ZipArchive;

use super::spreadsheet::Spreadsheet;
use super::table_error::{CELLS_MAX, LEN_MAX, LINES_MAX, TableError, excerpt};
use crate::os::input;

/// The first bytes of a ZIP archive.
pub(super) const MAGIC: &[u8] = b"PK\x03\x04";

/// The most files in a workbook. One with a hundred sheets has some hundred.
const PARTS_MAX: usize = 2_000;

/// The most bytes of a part that is neither a sheet nor its texts, such as the styles.
const MINOR_PART_LEN_MAX: usize = 8 << 20;

/// The most tags of the styles, and the most bytes of one. calamine copies a font into each style
/// that uses it. Excel allows 65,490 styles.
const STYLE_TAGS_MAX: usize = 100_000;
const STYLE_TAG_LEN_MAX: usize = 2_048;

/// Returns the visible sheets that have a cell, or the sheet named `wanted`, with their names.
pub(super) fn sheets(
    bytes: &[u8],
    wanted: Option<&str>,
) -> Result<Vec<(String, Spreadsheet)>, TableError> {
    if bytes.len() > LEN_MAX {
        return Err(TableError::TooLong);
    }
    check_parts(bytes)?;
    let mut workbook = Xlsx::new(Cursor::new(bytes)).map_err(damaged)?;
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
        return Err(TableError::LargeWorkbook("it has more than 2000 sheets"));
    }
    let (mut sheets, mut room) = (Vec::new(), LEN_MAX);
    for name in names {
        let text = text_of(&mut workbook, &name, room)?;
        room = room.saturating_sub(text.len());
        if !text.is_empty() {
            sheets.push((name, Spreadsheet { text, separator: Some(','), is_ragged: true }));
        }
    }
    Ok(sheets)
}

fn damaged(error: impl Display) -> TableError {
    TableError::Workbook(excerpt(&format!("{error}")))
}

/// Rejects an archive that is no workbook, or that unpacks to more than the limit. calamine would
/// hold any amount in memory.
fn check_parts(bytes: &[u8]) -> Result<(), TableError> {
    let mut archive = ZipArchive::new(Cursor::new(bytes)).map_err(damaged)?;
    if archive.len() > PARTS_MAX {
        return Err(TableError::LargeWorkbook("it has more than 2000 parts"));
    }
    let too_large = || TableError::LargeWorkbook("it unpacks to more than the limit of 64 MiB");
    let (mut room, mut has_workbook) = (LEN_MAX as u64, false);
    for index in 0..archive.len() {
        let mut part = archive.by_index(index).map_err(damaged)?;
        let name = String::from_utf8_lossy(part.name_raw()).to_ascii_lowercase();
        if name == "content.xml" {
            return Err(TableError::Format("an OpenDocument file (.ods)"));
        }
        has_workbook |= name.contains("workbook") && name.ends_with(".xml");
        let len = part.size();
        room = room.checked_sub(len).ok_or_else(too_large)?;
        let is_minor =
            ["workbook.xml", "styles.xml", ".rels"].iter().any(|end| name.ends_with(end));
        if is_minor && len > MINOR_PART_LEN_MAX as u64 {
            return Err(TableError::LargeWorkbook("its styles or names exceed the limit of 8 MiB"));
        }
        // The stated size may be false.
        let found = if name.ends_with("styles.xml") {
            check_styles(&input::start(&mut part, MINOR_PART_LEN_MAX).map_err(damaged)?)?
        } else {
            io::copy(&mut part.by_ref().take(len + 1), &mut io::sink()).map_err(damaged)?
        };
        if found > len {
            return Err(damaged("a part is larger than it says"));
        }
    }
    if has_workbook { Ok(()) } else { Err(TableError::Format("a ZIP archive, but no .xlsx")) }
}

/// Rejects styles that would take much memory. Returns their length.
fn check_styles(xml: &[u8]) -> Result<u64, TableError> {
    let mut tags = xml.split(|byte| *byte == b'<');
    let is_short = tags.by_ref().take(STYLE_TAGS_MAX).all(|tag| tag.len() <= STYLE_TAG_LEN_MAX);
    if is_short && tags.next().is_none() {
        return Ok(xml.len() as u64);
    }
    Err(TableError::LargeWorkbook("its styles exceed the limit of 100000 tags of 2 KiB"))
}

/// Returns a sheet as comma-separated values of at most `room` bytes.
fn text_of(
    workbook: &mut Xlsx<Cursor<&[u8]>>,
    name: &str,
    room: usize,
) -> Result<String, TableError> {
    let mut cells = workbook.worksheet_cells_reader(name).map_err(damaged)?;
    let (mut text, mut end) = (String::new(), (0, 0));
    while let Some(cell) = cells.next_cell().map_err(damaged)? {
        let value = shown(cell.get_value());
        if value.is_empty() {
            continue;
        }
        let (row, column) = cell.get_position();
        let [row, column] = [row, column].map(|at| usize::try_from(at).unwrap_or(usize::MAX));
        if row >= LINES_MAX {
            return Err(TableError::TooManyLines);
        }
        if column >= CELLS_MAX {
            return Err(TableError::TooManyCells { line: row as u64 + 1 });
        }
        if (row, column) <= end && !text.is_empty() {
            return Err(damaged("its cells are out of order"));
        }
        text += &"\n".repeat(row - end.0);
        text += &",".repeat(if row == end.0 { column - end.1 } else { column });
        end = (row, column);
        if text.len() + value.len() > room {
            return Err(TableError::LargeWorkbook("its cells exceed the limit of 64 MiB"));
        }
        if [',', '"', '\n', '\r'].into_iter().any(|mark| value.contains(mark)) {
            let value = value.replace('"', "\"\"").replace("\r\n", "\r").replace('\n', "\r");
            text.extend(["\"", &value, "\""]);
        } else {
            text.push_str(&value);
        }
    }
    Ok(text)
}

/// Returns a value as a person would type it, whatever the locale.
fn shown(value: &DataRef<'_>) -> String {
    match value {
        DataRef::Empty => String::new(),
        DataRef::SharedString(text) => (*text).to_owned(),
        DataRef::String(text) | DataRef::DurationIso(text) => text.clone(),
        DataRef::DateTimeIso(text) => text.strip_suffix("T00:00:00").unwrap_or(text).to_owned(),
        DataRef::Int(number) => number.to_string(),
        DataRef::Float(number) => number.to_string(),
        DataRef::Bool(value) => value.to_string().to_uppercase(),
        DataRef::Error(error) => error.to_string(),
        DataRef::DateTime(time) if time.is_duration() || time.as_f64() < 1.0 => {
            let minutes = (time.as_f64() * 1_440.0).round();
            format!("{:02}:{:02}", (minutes / 60.0).floor(), minutes % 60.0)
        }
        DataRef::DateTime(time) => match time.to_ymd_hms_milli() {
            (year, month, day, 0, 0, 0, _) => format!("{year:04}-{month:02}-{day:02}"),
            (year, month, day, hour, minute, second, _) => {
                format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}")
            }
        },
    }
}
