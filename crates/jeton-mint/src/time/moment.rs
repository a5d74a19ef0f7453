//! Times in UTC, and how long it is until them.

use jeton_core::text::counted;
use jeton_core::token::UnixSeconds;
use jiff::tz::TimeZone;

use super::local_time::{ended_day, format_in, on_paper_in};

const MINUTE_S: u64 = 60;

/// A time, in forms for people and for programs.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Moment {
    /// To the second, such as `2026-12-01T12:00:42Z`.
    pub exact: String,
    /// To the minute, such as `1 December 2026, 12:00 UTC`; for an event, to the second.
    pub date: String,
    /// Relative to now, such as `in 57 minutes` or `3 hours ago`.
    pub relative: String,
}

impl Moment {
    /// Formats an end, past or future. Rounds down, so that the time left is never overstated.
    pub fn end(at: UnixSeconds, now: UnixSeconds) -> Self {
        let relative = match at.get().checked_sub(now.get()) {
            Some(left) if left > 0 => format!("in {}", span(left)),
            _ => format!("{} ago", span(now.get().saturating_sub(at.get()))),
        };
        let date = match ended_day(at, &TimeZone::UTC) {
            Some(day) => day.strftime("%-d %B %Y, 24:00 UTC").to_string(),
            None => on_paper_in(at, &TimeZone::UTC),
        };
        Self { exact: at.to_string(), date, relative }
    }

    /// Formats the time of an event, to the second.
    pub fn event(at: UnixSeconds, now: UnixSeconds) -> Self {
        Self {
            date: format_in(at, &TimeZone::UTC, "%-d %B %Y, %H:%M:%S UTC"),
            ..Self::end(at, now)
        }
    }

    /// Formats a beginning. Rounds up, so that it is never announced too early.
    pub fn beginning(at: UnixSeconds, now: UnixSeconds) -> Self {
        let rounded_up = |seconds: u64| seconds.div_ceil(MINUTE_S).saturating_mul(MINUTE_S);
        let wait = rounded_up(at.get().saturating_sub(now.get()));
        Self {
            exact: at.to_string(),
            date: on_paper_in(UnixSeconds::new(rounded_up(at.get())), &TimeZone::UTC),
            relative: format!("in {}", span(wait)),
        }
    }
}

/// Formats a span in its one or two largest units, rounded down.
fn span(seconds: u64) -> String {
    let minutes = seconds / MINUTE_S;
    let hours = minutes / 60;
    let days = minutes / (24 * 60);
    let (large, small) = if days > 0 {
        (counted(days, "day"), (hours % 24, "hour"))
    } else if hours > 0 {
        (counted(hours, "hour"), (minutes % 60, "minute"))
    } else if minutes > 0 {
        (counted(minutes, "minute"), (0, ""))
    } else {
        return "less than a minute".to_owned();
    };
    match small {
        (0, _) => large,
        (number, unit) => format!("{large} {}", counted(number, unit)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AT: UnixSeconds = UnixSeconds::new(1_800_003_642);

    #[test]
    fn rounds_the_time_left_down() {
        for (seconds_left, relative) in [
            (1, "in less than a minute"),
            (59, "in less than a minute"),
            (60, "in 1 minute"),
            (3_599, "in 59 minutes"),
            (3_600, "in 1 hour"),
            (5_100, "in 1 hour 25 minutes"),
            (86_399, "in 23 hours 59 minutes"),
            (90_000, "in 1 day 1 hour"),
            (7 * 86_400, "in 7 days"),
        ] {
            let moment = Moment::end(AT, AT.minus(seconds_left));
            assert_eq!(moment.relative, relative);
            assert_eq!(moment.date, "15 January 2027, 09:00 UTC");
            assert_eq!(moment.exact, "2027-01-15T09:00:42Z");
        }
        assert_eq!(Moment::end(AT, AT).relative, "less than a minute ago");
        assert_eq!(Moment::end(AT, AT.plus(7_300)).relative, "2 hours 1 minute ago");
    }

    #[test]
    fn formats_events_to_the_second() {
        let moment = Moment::event(AT, AT.plus(7_300));
        assert_eq!(moment.date, "15 January 2027, 09:00:42 UTC");
        assert_eq!(moment.relative, "2 hours 1 minute ago");
    }

    #[test]
    fn rounds_a_beginning_up() {
        let moment = Moment::beginning(AT, AT.minus(61));
        assert_eq!(moment.relative, "in 2 minutes");
        assert_eq!(moment.date, "15 January 2027, 09:01 UTC");
        assert_eq!(Moment::beginning(AT, AT.minus(1)).relative, "in 1 minute");
    }

    #[test]
    fn formats_a_time_beyond_the_calendar() {
        let moment = Moment::end(UnixSeconds::new(u64::MAX), AT);
        assert_eq!(moment.date, "unix second 18446744073709551615");
    }
}
