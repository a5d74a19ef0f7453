//! The ZIP archive of a workbook: its limits, and the XML of its parts.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::{self, BufReader, Cursor, Read};

use jeton_core::os::input;
use quick_xml::Reader;
use quick_xml::events::Event;
use zip::ZipArchive;

use crate::excerpts::excerpt;
use crate::table_error::{
    DEPTH_MAX, LEN_MAX, MINOR_PART_LEN_MAX, PARTS_MAX, STRINGS_MAX, STYLE_TAG_LEN_MAX,
    STYLE_TAGS_MAX, TableError, WorkbookLimit,
};

/// How the names of the parts end that are limited to [`MINOR_PART_LEN_MAX`].
const MINOR_PARTS: [&str; 4] = ["workbook.xml", "styles.xml", "theme1.xml", ".rels"];

/// An archive that is within the limits.
pub(super) struct WorkbookArchive<'a> {
    zip: ZipArchive<Cursor<&'a [u8]>>,
    /// The index of each part that has not been read, by [`part_key`].
    unread: BTreeMap<String, usize>,
}

impl<'a> WorkbookArchive<'a> {
    pub(super) fn open(bytes: &'a [u8]) -> Result<Self, TableError> {
        let mut zip = ZipArchive::new(Cursor::new(bytes)).map_err(damaged)?;
        let unread = check_parts(&mut zip)?;
        Ok(Self { zip, unread })
    }

    /// Passes the XML of the part `name` to `visit`, as [`read_events`] does.
    ///
    /// Each part can be read once, so that sheets which share a part cannot multiply the work.
    pub(super) fn read_xml(
        &mut self,
        name: &str,
        visit: impl FnMut(&Event<'_>),
    ) -> Result<(), TableError> {
        let index = self.unread.remove(&part_key(name));
        let index = index.ok_or_else(|| damaged(format_args!("{name} is missing")))?;
        read_events(self.zip.by_index(index).map_err(damaged)?, visit)
    }
}

/// Passes `xml` to `visit`, unless it is nested too deeply. An empty element is a start and an end.
fn read_events(xml: impl Read, mut visit: impl FnMut(&Event<'_>)) -> Result<(), TableError> {
    let mut reader = Reader::from_reader(BufReader::new(xml));
    reader.config_mut().expand_empty_elements = true;
    reader.config_mut().check_end_names = false;

    let mut buffer = Vec::new();
    let mut depth = 0_usize;
    loop {
        let event = reader.read_event_into(&mut buffer).map_err(damaged)?;
        if event == Event::Eof {
            return Ok(());
        } else if let Event::Start(_) = event {
            depth += 1;
        } else if let Event::End(_) = event {
            depth = depth.saturating_sub(1);
        }
        if depth > DEPTH_MAX {
            return Err(TableError::LargeWorkbook(WorkbookLimit::Depth));
        }
        visit(&event);
        buffer.clear();
    }
}

/// Returns the form in which the names of parts are compared. Some writers use backslashes.
fn part_key(name: &str) -> String {
    name.replace('\\', "/").trim_start_matches('/').to_ascii_lowercase()
}

pub(super) fn damaged(error: impl Display) -> TableError {
    TableError::Workbook(excerpt(&format!("{error}")))
}

/// Rejects an archive that is no workbook, or that unpacks to more than the limit. calamine would
/// hold any amount in memory. Returns the index of each part.
fn check_parts(
    archive: &mut ZipArchive<Cursor<&[u8]>>,
) -> Result<BTreeMap<String, usize>, TableError> {
    if archive.len() > PARTS_MAX {
        return Err(TableError::LargeWorkbook(WorkbookLimit::Parts));
    }

    let too_large = || TableError::LargeWorkbook(WorkbookLimit::Unpacked);
    let mut room = LEN_MAX as u64;
    let mut parts = BTreeMap::new();
    for index in 0..archive.len() {
        let mut part = archive.by_index(index).map_err(damaged)?;
        let name = part_key(&String::from_utf8_lossy(part.name_raw()));
        if name == "content.xml" {
            return Err(TableError::Format("an OpenDocument file (.ods)"));
        }

        let len = part.size();
        room = room.checked_sub(len).ok_or_else(too_large)?;
        let is_minor = MINOR_PARTS.iter().any(|end| name.ends_with(end));
        if is_minor && len > MINOR_PART_LEN_MAX as u64 {
            return Err(TableError::LargeWorkbook(WorkbookLimit::MinorPart));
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
        drop(part);
        if name.ends_with("sharedstrings.xml") {
            check_strings(archive.by_index(index).map_err(damaged)?)?;
        }
        parts.insert(name, index);
    }

    if !parts.keys().any(|name| name.contains("workbook") && name.ends_with(".xml")) {
        return Err(TableError::Format("a ZIP archive, but not an .xlsx workbook"));
    }
    Ok(parts)
}

/// Rejects shared strings that would take much memory.
fn check_strings(xml: impl Read) -> Result<(), TableError> {
    let mut count = 0;
    read_events(xml, |event| {
        if matches!(event, Event::Start(tag) if tag.local_name().as_ref() == "si") {
            count += 1;
        }
    })?;
    if count > STRINGS_MAX {
        return Err(TableError::LargeWorkbook(WorkbookLimit::Strings));
    }
    Ok(())
}

/// Rejects styles that would take much memory. Returns their length.
fn check_styles(xml: &[u8]) -> Result<u64, TableError> {
    let mut tags = xml.split(|byte| *byte == b'<');
    let is_short = tags.by_ref().take(STYLE_TAGS_MAX).all(|tag| tag.len() <= STYLE_TAG_LEN_MAX);
    if is_short && tags.next().is_none() {
        return Ok(xml.len() as u64);
    }
    Err(TableError::LargeWorkbook(WorkbookLimit::Styles))
}
