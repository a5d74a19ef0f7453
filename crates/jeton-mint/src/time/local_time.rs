//! Formats times in UTC and in the local time zone.

use jeton_core::token::UnixSeconds;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};

const TO_THE_SECOND: &str = "%F %T %Z";

/// Formats a time in UTC, and also in the local time zone if that differs:
/// `2026-12-01T12:00:00Z (2026-12-01 13:00:00 CET)`.
pub fn both(at: UnixSeconds) -> String {
    both_in(at, &TimeZone::system())
}

/// Formats a time in the local time zone: `2026-12-01 13:00:00 CET`.
pub fn local(at: UnixSeconds) -> String {
    format_in(at, &TimeZone::system(), TO_THE_SECOND)
}

/// Formats a time for paper, in the local time zone and rounded down to the minute:
/// `1 December 2026, 13:00 CET`.
pub fn on_paper(at: UnixSeconds) -> String {
    on_paper_in(at, &TimeZone::system())
}

/// Returns the day of a time in the local time zone.
pub fn day(at: UnixSeconds) -> Date {
    timestamp(at).map_or(Date::MAX, |at| at.to_zoned_datetime(TimeZone::system()).date())
}

/// Returns the last second of the day that ends `at` this time in `zone`, if one does. Pages show such
/// an end as 24:00 of that day, so that a last day reads as it was entered.
pub fn ended_day(at: UnixSeconds, zone: &TimeZone) -> Option<ZonedDateTime> {
    let zoned = |at| Some(timestamp(at)?.to_zoned_datetime(zone.clone()));
    // The pages end a last day at the next midnight, and the command line at its last second.
    let mut seconds = [at.minus(1), at].into_iter().filter_map(zoned);
    seconds.find(|it| (it.hour(), it.minute(), it.second()) == (23, 59, 59))
}

fn both_in(at: UnixSeconds, zone: &TimeZone) -> String {
    let differs = timestamp(at).is_some_and(|at| zone.to_offset(at).seconds() != 0);
    if differs { format!("{at} ({})", format_in(at, zone, TO_THE_SECOND)) } else { at.to_string() }
}

/// Formats a time as [`on_paper`] does, in `zone`.
pub(super) fn on_paper_in(at: UnixSeconds, zone: &TimeZone) -> String {
    format_in(at, zone, "%-d %B %Y, %H:%M %Z")
}

/// Formats a time by a pattern of `strftime`, or as a number if it is beyond the calendar.
pub(super) fn format_in(at: UnixSeconds, zone: &TimeZone, pattern: &str) -> String {
    let zoned = timestamp(at).map(|at| at.to_zoned_datetime(zone.clone()));
    zoned.map_or_else(|| at.to_string(), |at| at.strftime(pattern).to_string())
}

fn timestamp(at: UnixSeconds) -> Option<Timestamp> {
    Timestamp::from_second(i64::try_from(at.get()).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_utc_and_local_time() {
        let zone = TimeZone::fixed(jiff::tz::offset(1));
        let at = UnixSeconds::new(1_796_126_400);
        assert_eq!(both_in(at, &zone), "2026-12-01T12:00:00Z (2026-12-01 13:00:00 +01)");
        assert_eq!(both_in(at, &TimeZone::UTC), "2026-12-01T12:00:00Z");
        assert_eq!(both_in(UnixSeconds::new(u64::MAX), &zone), "unix second 18446744073709551615");
    }

    #[test]
    fn a_time_on_paper_has_its_zone() {
        let zone = TimeZone::fixed(jiff::tz::offset(1));
        let at = UnixSeconds::new(1_796_126_459);
        assert_eq!(on_paper_in(at, &zone), "1 December 2026, 13:00 +01");
    }
}
