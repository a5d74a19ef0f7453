//! The text of a cell, from its value and its number format.

use calamine::{DataRef, ExcelDateTime};

use super::number_format::{self, DateParts, Formatted};
use crate::appearance::CellOrigin;

const MINUTES_A_DAY: f64 = 1_440.0;

/// What a cell shows, in a form that does not depend on the locale.
#[derive(Clone)]
pub(super) struct CellText {
    pub(super) text: String,
    pub(super) origin: CellOrigin,
}

impl CellText {
    pub(super) fn new(text: impl Into<String>, origin: CellOrigin) -> Self {
        Self { text: text.into(), origin }
    }

    pub(super) fn from_value(value: &DataRef<'_>, format: &str) -> Self {
        let plain = |text: String| Self::new(text, CellOrigin::Plain);
        match value {
            DataRef::Empty => plain(String::new()),
            DataRef::SharedString(text) => Self::from_text(text, format),
            DataRef::String(text) => Self::from_text(text, format),
            DataRef::Int(number) => Self::from_number(*number as f64, format),
            DataRef::Float(number) => Self::from_number(*number, format),
            DataRef::Bool(value) => plain(value.to_string().to_uppercase()),
            DataRef::Error(error) => plain(error.to_string()),
            DataRef::DurationIso(text) => plain(text.clone()),
            DataRef::DateTimeIso(text) => Self::from_date(text, format),
            DataRef::DateTime(time) => Self::from_serial(time, format),
        }
    }

    fn from_text(text: &str, format: &str) -> Self {
        match number_format::apply_to_text(format, text) {
            Some(shown) => Self::new(shown, CellOrigin::Plain),
            None => Self::new(text, CellOrigin::UnknownFormat),
        }
    }

    fn from_number(number: f64, format: &str) -> Self {
        let stored = number.to_string();
        match number_format::apply_to_number(format, number) {
            Formatted::Exact(shown) if shown == stored => Self::new(shown, CellOrigin::Plain),
            Formatted::Exact(shown) => Self::new(shown, CellOrigin::DecoratedNumber(number)),
            Formatted::Localized => Self::new(stored, CellOrigin::LocalizedNumber),
            Formatted::Unknown => Self::new(stored, CellOrigin::UnknownFormat),
        }
    }

    fn from_serial(time: &ExcelDateTime, format: &str) -> Self {
        if time.is_duration() || time.as_f64() < 1.0 {
            let minutes = (time.as_f64() * MINUTES_A_DAY).round();
            let text = format!("{:02}:{:02}", (minutes / 60.0).floor(), minutes % 60.0);
            return Self::new(text, CellOrigin::Plain);
        }
        let (year, month, day, hour, minute, second, _) = time.to_ymd_hms_milli();
        let iso = format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}");
        Self::from_date(&iso, format)
    }

    /// Keeps the time of a date in the form of ISO 8601 only if `format` shows a time.
    fn from_date(iso: &str, format: &str) -> Self {
        let text = match number_format::date_parts(format) {
            DateParts::Day => iso.split_once('T').map_or(iso, |(day, _time)| day),
            DateParts::DayAndTime => iso,
            DateParts::Time => return Self::new(iso, CellOrigin::UnknownFormat),
            DateParts::Unknown => iso.strip_suffix("T00:00:00").unwrap_or(iso),
        };
        Self::new(text, CellOrigin::Date)
    }
}
