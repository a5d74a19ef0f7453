//! `--expires` and `--expiring`: a span, a day or a point in time, as people type them.

use std::ops::Range;
use std::str::FromStr;

use jeton_core::token::{Lifetime, UnixSeconds};
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp, ZonedDateTime, civil};
use thiserror::Error;

use crate::time::local_time;

/// The default lifetime in seconds of a link that is emailed or printed, and so may be read days later.
pub const SENT_LIFETIME_S: u32 = 7 * 86_400;

/// The forms of a day that have one reading. Only the order day, month, year is written with periods.
const DAYS: [&str; 11] = [
    "%Y-%m-%d",
    "%Y/%m/%d",
    "%Y.%m.%d",
    "%d.%m.%Y",
    "%d %B %Y",
    "%d %b %Y",
    "%d-%b-%Y",
    "%B %d, %Y",
    "%b %d, %Y",
    "%B %d %Y",
    "%b %d %Y",
];

/// A spreadsheet stores a date as the number of days since this one.
const SERIAL_EPOCH: civil::Date = civil::date(1899, 12, 30);

/// The serial numbers of the days from 2000 to 2099.
const SERIALS: Range<i32> = 36_526..73_051;

/// When a link expires.
#[derive(Clone, Debug)]
pub enum Expiry {
    /// This long after it is minted; calendar units are counted in UTC.
    After(Span),
    /// At this time.
    At(Timestamp),
    /// At this last second of a day, in the time zone of this machine.
    EndOfDay(Timestamp),
    /// At this time, which was given without a zone and is read in the zone of this machine.
    LocalTime(Timestamp),
}

impl Expiry {
    /// Parses a date of a workbook, which may have a time but cannot have a time zone.
    pub fn from_date_cell(text: &str) -> Result<Self, ExpiryError> {
        let zone = TimeZone::system();
        let parsed = parse(text, &zone);
        let Err(ExpiryError::NoZone(time)) = parsed else { return parsed };
        let zoned = time.to_zoned_datetime(zone).map_err(|_| ExpiryError::TooLate)?;
        Ok(Self::LocalTime(zoned.timestamp()))
    }

    /// Returns a remark on how the expiry was read, if that depends on this machine's time zone.
    pub fn reading(&self) -> Option<String> {
        let (rule, at) = match self {
            Self::EndOfDay(at) => ("A date without a time means the end of that day", at),
            Self::LocalTime(at) => ("A time in a workbook is in the time zone of this machine", at),
            Self::After(_) | Self::At(_) => return None,
        };
        let at = UnixSeconds::new(at.as_second().try_into().ok()?);
        Some(format!("{rule}: {}", local_time::both(at)))
    }

    /// Returns the lifetime of a link that is minted `now`.
    pub fn lifetime(&self, now: UnixSeconds) -> Result<Lifetime, ExpiryError> {
        Lifetime::from_seconds(self.seconds_from(now)?).map_err(|_| ExpiryError::TooLate)
    }

    /// Returns the number of seconds from `now`, which is at least 1.
    pub fn seconds_from(&self, now: UnixSeconds) -> Result<u32, ExpiryError> {
        let issued_at = i64::try_from(now.get()).map_err(|_| ExpiryError::TooLate)?;
        let expires_at = self.expires_at(issued_at)?.as_second();
        match expires_at - issued_at {
            0 if matches!(self, Self::After(_)) => Err(ExpiryError::Zero),
            ..=0 => Err(ExpiryError::Past),
            seconds => u32::try_from(seconds).map_err(|_| ExpiryError::TooLate),
        }
    }

    fn expires_at(&self, issued_at: i64) -> Result<Timestamp, ExpiryError> {
        match self {
            Self::At(at) | Self::EndOfDay(at) | Self::LocalTime(at) => Ok(*at),
            Self::After(span) => {
                let issued_at =
                    Timestamp::from_second(issued_at).map_err(|_| ExpiryError::TooLate)?;
                let expires_at = issued_at.to_zoned_datetime(TimeZone::UTC).checked_add(*span);
                Ok(expires_at.map_err(|_| ExpiryError::TooLate)?.timestamp())
            }
        }
    }
}

/// Parses `90m`, `7D`, `2 weeks`, `2026-12-01`, or `2026-12-01T12:00Z`.
impl FromStr for Expiry {
    type Err = ExpiryError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        parse(text, &TimeZone::system())
    }
}

/// Parses an expiry. A day ends in `zone`.
fn parse(text: &str, zone: &TimeZone) -> Result<Expiry, ExpiryError> {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let lower = text.to_ascii_lowercase();
    let in_utc = [" utc", " gmt"].iter().find_map(|name| lower.strip_suffix(name));
    if let Ok(at) = text.parse().or_else(|_| format!("{}Z", in_utc.unwrap_or("")).parse()) {
        return Ok(Expiry::At(at));
    }
    if let Ok(zoned) = text.parse::<ZonedDateTime>()
        && text.contains(':')
    {
        return Ok(Expiry::At(zoned.timestamp()));
    }

    if let Some(day) = day(&text)? {
        let end = day.at(23, 59, 59, 0).to_zoned_datetime(zone.clone());
        return end.map(|end| Expiry::EndOfDay(end.timestamp())).map_err(|_| ExpiryError::TooLate);
    }
    if let Some(day) = serial_day(&text) {
        return Err(ExpiryError::DateSerial { text, day });
    }

    let is_made_of = |marks: &[u8]| {
        text.starts_with(|c: char| c.is_ascii_digit())
            && text.bytes().all(|byte| byte.is_ascii_digit() || marks.contains(&byte))
    };
    if is_made_of(b"") {
        return Err(text.parse().map_or(ExpiryError::TooLate, ExpiryError::NoUnit));
    }
    if is_made_of(b":.") && text.contains(':') {
        return Err(ExpiryError::SpanOrClock(text));
    }
    if let Some(count) = text.strip_suffix('M').and_then(|count| count.trim().parse().ok()) {
        return Err(ExpiryError::MinutesOrMonths(count));
    }

    // `1Y6M` has months, and `1H30M` minutes.
    let has_months = text.contains('M') && !lower.contains("mi") && !lower.contains("mo");
    let is_clear = !has_months || lower.contains('h');
    match text.parse().or_else(|error| if is_clear { lower.parse() } else { Err(error) }) {
        Ok(span) => Ok(Expiry::After(span)),
        Err(_) if ["never", "unlimited", "forever"].contains(&&*lower) => Err(ExpiryError::TooLate),
        Err(_) if text.ends_with(']') => Err(ExpiryError::UnknownZone),
        Err(_) => Err(text.parse().map_or(ExpiryError::Syntax, ExpiryError::NoZone)),
    }
}

/// Returns the day that `text` is, if it is one with a year of four digits.
fn day(text: &str) -> Result<Option<civil::Date>, ExpiryError> {
    let read = |form: &&str| civil::Date::strptime(form, text).ok().filter(|day| day.year() > 999);
    let day_first = ["%d/%m/%Y", "%d-%m-%Y"].iter().find_map(read);
    let month_first = ["%m/%d/%Y", "%m-%d-%Y"].iter().find_map(read);
    match (day_first, month_first) {
        (Some(one), Some(other)) if one != other => Err(ExpiryError::TwoDays(one, other)),
        (one, other) => Ok(one.or(other).or_else(|| DAYS.iter().find_map(read))),
    }
}

/// Returns the day for which a spreadsheet stores the number `text`. A fraction is a time of day.
pub fn serial_day(text: &str) -> Option<civil::Date> {
    let (days, fraction) = text.split_once(['.', ',']).unwrap_or((text, ""));
    let days: i32 = days.parse().ok()?;
    if !SERIALS.contains(&days) || !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    SERIAL_EPOCH.checked_add(Span::new().days(days)).ok()
}

/// Returns the spans of `count` units that a link can have.
fn with_units(count: u32) -> String {
    let units = [("s", 1), ("m", 60), ("h", 3_600), ("d", 86_400)].into_iter();
    let fit =
        units.filter(|(_, seconds)| count.saturating_mul(*seconds) <= Lifetime::MAX.seconds());
    let spans: Vec<_> = fit.map(|(unit, _)| format!("{count}{unit}")).collect();
    match spans.as_slice() {
        [] => "a span such as 7d".to_owned(),
        [_, first, second, third] => format!("{first}, {second} or {third}"),
        [.., first, second] => format!("{first} or {second}"),
        [only] => only.clone(),
    }
}

/// Why a text is not an expiry that a link can have.
#[derive(Clone, Debug, Eq, Error, PartialEq)]
pub enum ExpiryError {
    #[error(
        "expected a span such as 90m, 1h, 7d or `2 weeks`, a day such as 2026-12-01, or a time \
         such as 2026-12-01T12:00Z"
    )]
    Syntax,
    #[error("{0} has no unit: write {spans}", spans = with_units(*.0))]
    NoUnit(u32),
    #[error(
        "{text} looks like a spreadsheet's serial number for the date {day}: write that date, or \
         format the cell as a date. A span needs a unit, as in 12h"
    )]
    DateSerial { text: String, day: civil::Date },
    #[error("{0}M is ambiguous: write {0}m for minutes, or {0}mo for months")]
    MinutesOrMonths(u32),
    #[error(
        "{0} is ambiguous: for a span of hours and minutes, write it like `17h 30m`; for a time of \
         day, add the day and the zone, like 2026-12-01T17:30Z"
    )]
    SpanOrClock(String),
    #[error("the order of day and month is ambiguous: write {0} or {1}")]
    TwoDays(civil::Date, civil::Date),
    #[error("this machine does not know the time zone: write an offset such as +02:00")]
    UnknownZone,
    #[error("the time zone is missing: write {0}Z for UTC, or an offset such as {0}+02:00")]
    NoZone(civil::DateTime),
    #[error("expected at least 1 second")]
    Zero,
    #[error("that time is in the past")]
    Past,
    #[error("a link can be valid for at most 366 days")]
    TooLate,
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2026-11-23T12:00:00Z.
    const NOW: UnixSeconds = UnixSeconds::new(1_795_435_200);

    fn seconds(text: &str) -> Result<u32, ExpiryError> {
        parse(text, &TimeZone::fixed(jiff::tz::offset(1)))?.lifetime(NOW).map(Lifetime::seconds)
    }

    #[test]
    fn spans_count_from_now() {
        for (text, expected) in [
            ("90s", 90),
            ("90m", 5_400),
            ("1h", 3_600),
            ("1h 30m", 5_400),
            ("1.5h", 5_400),
            ("PT1H", 3_600),
            ("7d", 604_800),
            ("2 weeks", 1_209_600),
            ("1 month", 30 * 86_400),
            ("366d", 366 * 86_400),
            ("7D", 604_800),
            ("1H30M", 5_400),
            ("2\u{a0}Weeks", 1_209_600),
            ("90 Minutes", 5_400),
            ("P1M", 30 * 86_400),
        ] {
            assert_eq!(seconds(text), Ok(expected), "{text}");
        }
    }

    #[test]
    fn accepts_times_with_and_without_seconds() {
        for text in [
            "2026-11-23T13:00:00Z",
            "2026-11-23T13:00Z",
            "2026-11-23 13:00Z",
            "2026-11-23T14:00+01:00",
            " 2026-11-23T13:00:00.9Z ",
            "2026-11-23t13:00z",
            "2026-11-23 13:00 UTC",
            "2026-11-23T13:00[UTC]",
        ] {
            assert_eq!(seconds(text), Ok(3_600), "{text}");
        }
    }

    #[test]
    fn a_day_ends_at_local_midnight() {
        for text in [
            "2026-11-23",
            "2026/11/23",
            "23.11.2026",
            "11/23/2026",
            "23 Nov 2026",
            "november 23, 2026",
        ] {
            assert_eq!(seconds(text), Ok(11 * 3_600 - 1), "{text}");
        }
    }

    #[test]
    fn proposes_only_spans_that_a_token_can_have() {
        assert_eq!(with_units(90), "90m, 90h or 90d");
        assert_eq!(with_units(1_200), "1200m or 1200h");
    }

    #[test]
    fn names_the_date_of_a_serial_number_and_proposes_no_span() {
        for text in ["46402", "46402.75", "46402,75"] {
            let message = seconds(text).unwrap_err().to_string();
            assert!(
                message.contains("the date 2027-01-15") && !message.contains("46402m"),
                "{message}"
            );
        }
        assert_eq!(seconds("46402s"), Ok(46_402));
        assert_eq!(seconds("86400"), Err(ExpiryError::NoUnit(86_400)));
    }

    #[test]
    fn rejects_texts_that_are_not_expiries() {
        let date = |text: &str| ExpiryError::NoZone(text.parse().unwrap());
        for (text, expected) in [
            ("", ExpiryError::Syntax),
            ("soon", ExpiryError::Syntax),
            ("1x", ExpiryError::Syntax),
            ("90", ExpiryError::NoUnit(90)),
            ("1M", ExpiryError::MinutesOrMonths(1)),
            ("17:00:00", ExpiryError::SpanOrClock("17:00:00".to_owned())),
            ("01/02/2027", ExpiryError::TwoDays(civil::date(2027, 2, 1), civil::date(2027, 1, 2))),
            ("15.01.27", ExpiryError::Syntax),
            ("2026-12-01T12:00", date("2026-12-01T12:00")),
            ("0s", ExpiryError::Zero),
            ("500ms", ExpiryError::Zero),
            ("-1h", ExpiryError::Past),
            ("1h ago", ExpiryError::Past),
            ("2026-11-23T12:00:00Z", ExpiryError::Past),
            ("2020-01-01T00:00Z", ExpiryError::Past),
            ("367d", ExpiryError::TooLate),
            ("366d 1s", ExpiryError::TooLate),
            ("9000y", ExpiryError::TooLate),
            ("9999-01-01T00:00Z", ExpiryError::TooLate),
        ] {
            assert_eq!(seconds(text), Err(expected), "{text}");
        }
    }
}
