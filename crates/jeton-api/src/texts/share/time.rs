//! Dates in a language, and how long it is until them.

use jeton_core::token::UnixSeconds;
use jeton_mint::time::local_time::ended_day;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};

use super::language::Language;
use super::message::Html;

const MINUTE_S: u64 = 60;

/// A time on a page.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct LocalizedTime {
    /// A `<time>` with the date to the minute, in this machine's zone as in emails.
    pub date: Html,
    /// Such as `in 57 minutes` or `3 hours ago`.
    pub relative: String,
}

impl Language {
    /// Formats a time in `zone`, rounded down to the minute: `1 December 2026, 13:00 CET`. One
    /// beyond the calendar is a number.
    pub fn date(self, at: UnixSeconds, zone: &TimeZone) -> String {
        let second = i64::try_from(at.get()).ok();
        let Some(timestamp) = second.and_then(|second| Timestamp::from_second(second).ok()) else {
            return at.to_string();
        };
        let at = timestamp.to_zoned_datetime(zone.clone());
        self.day_and_time(&at, &at.strftime("%H:%M").to_string())
    }

    /// Formats an end as [`date`](Self::date) does, but the end of a day as 24:00 of that day.
    pub fn end_date(self, at: UnixSeconds, zone: &TimeZone) -> String {
        match ended_day(at, zone) {
            Some(day) => self.day_and_time(&day, "24:00"),
            None => self.date(at, zone),
        }
    }

    fn day_and_time(self, at: &ZonedDateTime, time: &str) -> String {
        let month = self.message("month").count("number", at.month().unsigned_abs().into());
        // A zone without a name has only its offset, such as +03.
        let zone = at.strftime("%Z").to_string();
        let zone = if zone.starts_with(['+', '-']) { format!("UTC{zone}") } else { zone };
        self.message("date")
            .count("day", at.day().unsigned_abs().into())
            .part("month", month.plain())
            .part("year", at.year().to_string())
            .part("time", time.to_owned())
            .part("zone", zone)
            .plain()
    }

    /// Formats an end, past or future. Rounds down, so that the time left is never overstated.
    pub fn end(self, at: UnixSeconds, now: UnixSeconds) -> LocalizedTime {
        let id = if at > now { "in-span" } else { "span-ago" };
        self.time(at, &self.end_date(at, &TimeZone::system()), id, at.get().abs_diff(now.get()))
    }

    /// Formats a beginning. Rounds up, so that it is never announced too early.
    pub fn beginning(self, at: UnixSeconds, now: UnixSeconds) -> LocalizedTime {
        let rounded_up = |seconds: u64| seconds.div_ceil(MINUTE_S).saturating_mul(MINUTE_S);
        let wait = rounded_up(at.get().saturating_sub(now.get()));
        let date = self.date(UnixSeconds::new(rounded_up(at.get())), &TimeZone::system());
        self.time(at, &date, "in-span", wait)
    }

    /// Formats a short wait to the second: `in 20 seconds`.
    pub fn in_seconds(self, seconds: u64) -> String {
        let span = self.message("seconds").count("count", seconds).plain();
        self.message("in-span").part("span", span).plain()
    }

    fn time(self, at: UnixSeconds, date: &str, id: &str, seconds: u64) -> LocalizedTime {
        LocalizedTime {
            date: Html::element("time", &[("datetime", &at.to_string())], date),
            relative: self.message(id).part("span", self.span(seconds)).plain(),
        }
    }

    /// Formats a span in its one or two largest units, rounded down. The units have the case that
    /// "in" and "ago" take.
    fn span(self, seconds: u64) -> String {
        let minutes = seconds / MINUTE_S;
        let units = [("days", minutes / (24 * 60)), ("hours", minutes / 60 % 24)];
        let units = units.into_iter().chain([("minutes", minutes % 60)]);
        let mut shown = units
            .skip_while(|(_, count)| *count == 0)
            .take(2)
            .filter(|(_, count)| *count > 0)
            .map(|(unit, count)| self.message(unit).count("count", count).plain());
        match (shown.next(), shown.next()) {
            (Some(large), Some(small)) => {
                self.message("two-units").part("large", large).part("small", small).plain()
            }
            (Some(large), None) => large,
            (None, _) => self.text("under-a-minute"),
        }
    }
}
