//! Reads the merged cells, the hidden rows and columns, and the formulas without a result from the
//! XML of a workbook. Source: ECMA-376, part 1, sections 18.2 and 18.3.

use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;

use quick_xml::XmlVersion;
use quick_xml::events::{BytesStart, Event};

use super::archive::{WorkbookArchive, damaged};
use crate::appearance::CellAddress;
use crate::table_error::{CELLS_MAX, TableError};

/// Where the sheets of a workbook are.
#[derive(Default)]
pub(super) struct SheetIndex {
    /// The part of each sheet, by the sheet's name.
    parts: BTreeMap<String, String>,
    /// Whether the workbook asks to be calculated when it is opened. Libraries that cannot
    /// calculate set this, and XlsxWriter then stores 0 as the result of each formula.
    is_uncalculated: bool,
}

/// The layout of one sheet.
#[derive(Default)]
pub(super) struct SheetLayout {
    /// The first and the last cell of each merged range.
    pub(super) merges: BTreeMap<CellAddress, CellAddress>,
    pub(super) hidden_lines: BTreeSet<u64>,
    pub(super) hidden_columns: BTreeSet<usize>,
    /// The formulas whose results are not in the file.
    pub(super) missing_results: BTreeSet<CellAddress>,
    /// The first of these formulas that fills several cells.
    pub(super) missing_array: Option<CellAddress>,
}

/// Collects a [`SheetLayout`] from the events of a sheet's XML.
#[derive(Default)]
struct LayoutReader {
    layout: SheetLayout,
    is_uncalculated: bool,
    /// The current cell. A row or a cell without an address follows the one before.
    address: CellAddress,
    cell: OpenCell,
}

/// What has been read of the current cell.
#[derive(Default)]
struct OpenCell {
    has_formula: bool,
    fills_several_cells: bool,
    is_text: bool,
    /// The stored result of the formula, from its opening tag on.
    result: Option<String>,
}

impl SheetIndex {
    pub(super) fn read(archive: &mut WorkbookArchive<'_>) -> Result<Self, TableError> {
        let package = relationships(archive, "", "/officeDocument")?;
        let workbook =
            package.values().next().ok_or_else(|| damaged("its main part is missing"))?;
        let mut worksheets = relationships(archive, workbook, "/worksheet")?;

        let mut index = Self::default();
        archive.read_xml(workbook, |event| {
            let Event::Start(tag) = event else { return };
            match tag.local_name().as_ref() {
                "sheet" => {
                    let part = attribute(tag, "id").and_then(|id: String| worksheets.remove(&id));
                    index.parts.extend(attribute(tag, "name").zip(part));
                }
                "calcPr" => index.is_uncalculated = is_set(tag, "fullCalcOnLoad"),
                _ => {}
            }
        })?;
        Ok(index)
    }

    /// Reads the layout of the sheet `name`.
    pub(super) fn layout(
        &self,
        archive: &mut WorkbookArchive<'_>,
        name: &str,
    ) -> Result<SheetLayout, TableError> {
        let part = self.parts.get(name).ok_or_else(|| damaged("a sheet is missing"))?;
        let mut reader =
            LayoutReader { is_uncalculated: self.is_uncalculated, ..LayoutReader::default() };
        archive.read_xml(part, |event| reader.read(event))?;
        Ok(reader.layout)
    }
}

/// Returns the parts of one `kind` to which the part `source` refers, by the id of each reference.
fn relationships(
    archive: &mut WorkbookArchive<'_>,
    source: &str,
    kind: &str,
) -> Result<BTreeMap<String, String>, TableError> {
    let (directory, file) = source.split_at(source.rfind('/').map_or(0, |slash| slash + 1));
    let resolve = |target: String| match target.strip_prefix('/') {
        Some(absolute) => absolute.to_owned(),
        None => format!("{directory}{target}"),
    };

    let mut parts = BTreeMap::new();
    archive.read_xml(&format!("{directory}_rels/{file}.rels"), |event| {
        if let Event::Start(tag) = event
            && attribute(tag, "Type").is_some_and(|found: String| found.ends_with(kind))
        {
            parts.extend(attribute(tag, "Id").zip(attribute(tag, "Target").map(resolve)));
        }
    })?;
    Ok(parts)
}

impl LayoutReader {
    fn read(&mut self, event: &Event<'_>) {
        if let Event::Start(tag) = event {
            self.open(tag);
        } else if let Event::End(tag) = event {
            if tag.local_name().as_ref() == "c" {
                self.close_cell();
            }
        } else if let Some(result) = &mut self.cell.result {
            result.push_str(event.trim());
        }
    }

    fn open(&mut self, tag: &BytesStart<'_>) {
        match tag.local_name().as_ref() {
            "col" if is_hidden(tag, "width") => self.hide_columns(tag),
            "row" => {
                let line = attribute::<u32>(tag, "r").map_or(self.address.line + 1, u64::from);
                self.address = CellAddress { line, column: 0 };
                if is_hidden(tag, "ht") {
                    self.layout.hidden_lines.insert(line);
                }
            }
            "c" => {
                let address =
                    attribute(tag, "r").and_then(|name: String| CellAddress::parse(&name));
                self.address = address.unwrap_or(self.address);
                let is_text = attribute(tag, "t").is_some_and(|kind: String| kind == "str");
                self.cell = OpenCell { is_text, ..OpenCell::default() };
            }
            "f" => {
                let is_array = attribute(tag, "t").is_some_and(|kind: String| kind == "array");
                self.cell.has_formula = true;
                self.cell.fills_several_cells = is_array && range(tag).is_some();
            }
            "v" | "is" if self.cell.has_formula => self.cell.result = Some(String::new()),
            "mergeCell" => self.layout.merges.extend(range(tag)),
            _ => {}
        }
    }

    fn hide_columns(&mut self, tag: &BytesStart<'_>) {
        let first = attribute::<usize>(tag, "min").unwrap_or(1).saturating_sub(1);
        let end = attribute(tag, "max").unwrap_or(0).min(CELLS_MAX);
        // Valid ranges do not overlap. Stopping at an overlap bounds the work.
        for column in first..end {
            if !self.layout.hidden_columns.insert(column) {
                break;
            }
        }
    }

    fn close_cell(&mut self) {
        let has_result = match self.cell.result.take().as_deref() {
            None => false,
            Some("") => self.cell.is_text && !self.is_uncalculated,
            Some("0") => !self.is_uncalculated,
            Some(_) => true,
        };
        if self.cell.has_formula && !has_result {
            self.layout.missing_results.insert(self.address);
            if self.cell.fills_several_cells {
                self.layout.missing_array.get_or_insert(self.address);
            }
        }
        self.address.column += 1;
    }
}

/// Parses the attribute `name`, in any namespace.
fn attribute<T: FromStr>(tag: &BytesStart<'_>, name: &str) -> Option<T> {
    let mut attributes = tag.attributes();
    let mut attributes = attributes.with_checks(false).flatten();
    let found = attributes.find(|attribute| attribute.key.local_name().as_ref() == name)?;
    found.normalized_value(XmlVersion::Implicit1_0).ok()?.parse().ok()
}

fn is_set(tag: &BytesStart<'_>, name: &str) -> bool {
    attribute(tag, name).is_some_and(|value: String| value == "1" || value == "true")
}

/// Returns `true` if a row or a column is hidden, or if its attribute `size` is zero.
fn is_hidden(tag: &BytesStart<'_>, size: &str) -> bool {
    is_set(tag, "hidden") || attribute(tag, size) == Some(0.0_f64)
}

/// Returns the first and the last cell of the attribute `ref`, if it names several cells.
fn range(tag: &BytesStart<'_>) -> Option<(CellAddress, CellAddress)> {
    let text: String = attribute(tag, "ref")?;
    let (first, last) = text.split_once(':')?;
    let first = CellAddress::parse(first)?;
    let last = CellAddress::parse(last)?;
    (first < last && first.column <= last.column).then_some((first, last))
}
