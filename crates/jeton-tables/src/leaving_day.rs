//! Whether the date in a cell has passed. Pure.
//!
//! Exports write dates in any order and language. To know whether a day has passed, it is enough
//! that all readings of the cell are on the same side of today.

use jeton_api::names::plain_letters;
use jeton_mint::expiry::serial_day;
use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;

use super::people::is_blank;
use super::status_words::sounds_like_no_date;

/// The names of each month in English, German, French, Spanish, Italian, Portuguese, Dutch and Swedish,
/// without accents.
const MONTHS: [&str; 12] = [
    "january januari janvier enero gennaio janeiro",
    "february februari fevrier febrero febbraio fevereiro",
    "march marzo maerz mars marco maart",
    "april avril abril aprile",
    "mayo maio maggio mei maj",
    "june junio juin giugno junho",
    "july julio juillet luglio julho",
    "augusti augustus aout agosto",
    "september septembre septiembre settembre setembro",
    "october oktober octobre octubre ottobre outubro",
    "november novembre noviembre novembro",
    "december dezember decembre diciembre dicembre dezembro",
];

/// The fewest letters of an abbreviated month.
const MONTH_LEN_MIN: usize = 3;

/// The seconds from 1601, where Windows begins to count, to 1970.
const WINDOWS_EPOCH_S: i64 = 11_644_473_600;

/// Programs write a day in this year or later, such as 9999-12-31, for "never".
const NEVER_YEAR: i16 = 2100;

/// What a cell says about the last day of a person.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum LeavingDay {
    /// The cell is empty, or has a placeholder such as `0000-00-00`.
    Unset,
    /// Before today. This is the latest reading of the cell.
    Past(Date),
    /// Today or later.
    Coming(Date),
    /// Today or later, but the cell has several readings.
    ComingUnclear,
    /// One reading has passed, and another has not.
    Ambiguous,
}

impl LeavingDay {
    /// Reads a date that is written as one; `None` for any other text.
    pub(super) fn read(cell: &str, today: Date) -> Option<Self> {
        if is_blank(cell) {
            return Some(Self::Unset);
        }
        // The time of day does not count.
        let day = cell
            .split_once(':')
            .map_or(cell, |(day, _)| day.trim_end_matches(|c: char| c.is_ascii_digit()));
        let numbers = day.split(|c: char| !c.is_ascii_digit()).filter(|part| !part.is_empty());
        let numbers: Vec<_> = numbers.take(4).collect();
        if numbers.len() == 3 && !day.contains(|c| matches!(c, '1'..='9')) {
            return Some(Self::Unset);
        }
        Self::judge(&readings(day, &numbers), today)
    }

    /// Reads a cell of a column that is about leaving, where a number or `never` is a date, too.
    pub(super) fn read_any(cell: &str, today: Date) -> Option<Self> {
        if ["0", &i64::MAX.to_string()].contains(&cell) {
            return Some(Self::Unset);
        }
        Self::read(cell, today)
            .or_else(|| Self::judge(&[counted_day(cell)?], today))
            .or_else(|| sounds_like_no_date(cell).then_some(Self::Unset))
    }

    pub(super) const fn may_have_passed(self) -> bool {
        matches!(self, Self::Past(_) | Self::Ambiguous)
    }

    pub(super) const fn may_be_coming(self) -> bool {
        matches!(self, Self::Coming(_) | Self::ComingUnclear | Self::Ambiguous)
    }

    fn judge(readings: &[Date], today: Date) -> Option<Self> {
        let (first, last) = (*readings.iter().min()?, *readings.iter().max()?);
        // Programs write the start of their calendar for no date.
        let is_start =
            last.year() <= 1900 || (last.year(), last.month(), last.day()) == (1970, 1, 1);
        Some(if is_start || first.year() >= NEVER_YEAR {
            Self::Unset
        } else if last < today {
            Self::Past(last)
        } else if first == last {
            Self::Coming(first)
        } else if today <= first {
            Self::ComingUnclear
        } else {
            Self::Ambiguous
        })
    }
}

/// Returns the days that `text` with these `numbers` may be, or the first and the last of them.
fn readings(text: &str, numbers: &[&str]) -> Vec<Date> {
    let month = month_in(text).map(|number| number.to_string());
    let has_word = text.chars().filter(|c| c.is_alphabetic()).count() >= 3;

    let orders = match (numbers, month.as_deref()) {
        (&[year, month, day], _) if year.len() == 4 => vec![[year, month, day]],
        // Only the order day, month, year is written with periods.
        (&[day, month, year], _) if text.contains('.') => vec![[year, month, day]],
        (&[one, other, year], _) => vec![[year, other, one], [year, one, other]],
        (&[year, day], Some(month)) if year.len() == 4 => vec![[year, month, day]],
        (&[day, year], Some(month)) => vec![[year, month, day]],
        // The month has a name in another language.
        (&[day, year], None) if has_word && year.len() == 4 && day.len() <= 2 => {
            vec![[year, "1", "1"], [year, "12", "31"]]
        }
        _ => Vec::new(),
    };
    orders.into_iter().filter_map(date).collect()
}

/// Returns the number of the month that a word of `text` names or abbreviates, if exactly one fits.
/// `mar. 17 nov.` has two, because `mar` is also Tuesday.
fn month_in(text: &str) -> Option<usize> {
    let text = plain_letters(&text.to_lowercase());
    let words = text.split(|c: char| !c.is_alphabetic()).filter(|word| word.len() >= MONTH_LEN_MIN);
    let is_named =
        |names: &str| words.clone().any(|word| names.split(' ').any(|name| name.starts_with(word)));
    let mut fitting = (1..).zip(MONTHS).filter(|(_, names)| is_named(names));
    let (number, _) = fitting.next()?;
    fitting.next().is_none().then_some(number)
}

fn date([year, month, day]: [&str; 3]) -> Option<Date> {
    let year = match (year.len(), year.parse::<i16>().ok()?) {
        (4, year) => year,
        // `99` may be long ago, or stand for never.
        (2, year @ ..70) => 2000 + year,
        _ => return None,
    };
    Date::new(year, month.parse().ok()?, day.parse().ok()?).ok()
}

/// Returns the day that a program has written as one number, which its length identifies.
fn counted_day(cell: &str) -> Option<Date> {
    let digits = cell.split(['.', ',', 'Z']).next()?;
    let number: i64 = digits.parse().ok()?;
    let unix_seconds = match digits.len() {
        5 => return serial_day(cell),
        8 | 14 => return date([digits.get(..4)?, digits.get(4..6)?, digits.get(6..8)?]),
        10 => number,
        13 => number / 1_000,
        18 => number / 10_000_000 - WINDOWS_EPOCH_S,
        _ => return None,
    };
    Some(Timestamp::from_second(unix_seconds).ok()?.to_zoned_datetime(TimeZone::UTC).date())
}

#[cfg(test)]
mod tests {
    use super::LeavingDay::{self, Ambiguous, Coming, ComingUnclear, Past, Unset};

    #[test]
    fn judges_a_date_only_if_all_its_readings_agree() {
        let today = jiff::civil::date(2026, 6, 15);
        let past = |day: &str| Some(Past(day.parse().unwrap()));
        for (expected, cells) in [
            (past("2026-06-14"), "2026-06-14|14.06.2026|6/14/2026 12:00:00 AM"),
            (past("2026-02-01"), "01/02/2026"),
            (past("2025-12-31"), "3 sierpnia 2025"),
            (past("2025-11-30"), "30-Nov-25|2025-11-30T08:00:00+01:00|2025\u{5e74}11\u{6708}30"),
            (past("2025-11-30"), "45991|20251130|20251130000000Z|1764460800|134089344000000000"),
            (Some(Coming(today)), "2026-06-15|15/06/2026|6/15/2026|June 15, 2026|15.6.26|46188"),
            (Some(ComingUnclear), "01/02/2027|3 sierpnia 2027"),
            (
                past("2026-03-10"),
                "10 Mar 2026|Tue, 10 Mar 2026|Tuesday, March 10, 2026|10-MAR-26|10. M\u{e4}rz 2026",
            ),
            (
                past("2025-11-18"),
                "mardi 18 novembre 2025|martes, 18 de noviembre de 2025|18 Nov. 2025",
            ),
            (past("2025-09-02"), "2 Sept 2025|2 septembre 2025"),
            (Some(Ambiguous), "17. marraskuuta 2026"),
            (Some(Ambiguous), "mar. 17 nov. 2026|mar. 4 ao\u{fb}t 2026|2 jui 2026"),
            (Some(Unset), "9999-12-31|2100-01-01|01/02/2999"),
            (Some(Ambiguous), "01/07/2026|3 sierpnia 2026"),
            (Some(Unset), "|-|NULL|0|0000-00-00|1900-01-01|1/1/1601|Never|9223372036854775807"),
            (None, "soon|12|12/31/99|2026-13-45|10.0.0.1"),
        ] {
            for cell in cells.split('|') {
                assert_eq!(LeavingDay::read_any(cell, today), expected, "{cell}");
            }
        }
    }
}
