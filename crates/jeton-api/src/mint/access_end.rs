//! `--until`, `--access-until` and the column `access_until`: a last day of access, as people type
//! it.

use std::fmt::Display;
use std::str::FromStr;

use jeton_core::text::shell;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_mint::expiry::{Expiry, ExpiryError};
use jiff::civil::Date;
use thiserror::Error;

/// When the access of a user ends.
#[derive(Clone, Debug)]
pub struct AccessEnd(Expiry);

/// Why a text is not a last day of access.
#[derive(Clone, Debug, Eq, Error, PartialEq)]
pub enum AccessEndError {
    #[error("expected a last day of access such as 2027-03-31, or a span such as 90d or 6mo")]
    Syntax,
    #[error("write the last day of access as {0}")]
    CompactDay(Date),
    #[error("the unit m is ambiguous: write {0}mo for months, or {0}min for minutes")]
    MinutesOrMonths(u32),
    #[error(
        "a last day of access must be within 136 years; `jeton user set NAME --until never` \
         removes one"
    )]
    TooLate,
    #[error(transparent)]
    Other(ExpiryError),
}

impl AccessEnd {
    /// Takes `text`, which was parsed as the `expiry` of a link. Rejects `6m`, which would revoke
    /// the user's devices after six minutes.
    pub fn new(text: &str, expiry: Result<Expiry, ExpiryError>) -> Result<Self, AccessEndError> {
        match (expiry?, unclear_minutes(text)) {
            (Expiry::After(_), Some(count)) => Err(AccessEndError::MinutesOrMonths(count)),
            (expiry, _) => Ok(Self(expiry)),
        }
    }

    /// Returns the first second without access if `day` is the last day, as if it had been typed.
    /// The day may have passed.
    pub fn after_day(day: Date) -> Result<UnixSeconds, AccessEndError> {
        day.to_string().parse::<Self>()?.moment(UnixSeconds::new(0))
    }

    /// Returns the first second without access, which is after `now`.
    pub fn moment(&self, now: UnixSeconds) -> Result<UnixSeconds, AccessEndError> {
        Ok(now.plus(self.0.seconds_from(now)?.into()))
    }
}

impl FromStr for AccessEnd {
    type Err = AccessEndError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::new(text, text.parse())
    }
}

/// Rewords the errors that speak of links, or that advise a span of seconds.
impl From<ExpiryError> for AccessEndError {
    fn from(error: ExpiryError) -> Self {
        match error {
            ExpiryError::Syntax => Self::Syntax,
            ExpiryError::NoUnit(number) => {
                number.to_string().parse().map_or(Self::Syntax, Self::CompactDay)
            }
            ExpiryError::MinutesOrMonths(count) => Self::MinutesOrMonths(count),
            ExpiryError::TooLate => Self::TooLate,
            ExpiryError::DateSerial { .. }
            | ExpiryError::SpanOrClock(_)
            | ExpiryError::TwoDays(..)
            | ExpiryError::UnknownZone
            | ExpiryError::NoZone(_)
            | ExpiryError::Zero
            | ExpiryError::Past => Self::Other(error),
        }
    }
}

/// Returns the command that gives `user` the last day `when`.
pub fn set_until_command(user: &UserName, when: impl Display) -> String {
    let name = shell::operand(user.as_str());
    // No option may follow the `--` before a name that begins with a hyphen.
    if name.starts_with('-') {
        format!("jeton user set --until {when} {name}")
    } else {
        format!("jeton user set {name} --until {when}")
    }
}

/// Returns the number before the unit `m`, unless hours or seconds show that it means minutes.
fn unclear_minutes(span: &str) -> Option<u32> {
    let span = span.replace(char::is_whitespace, "");
    let units: Vec<_> = span.split(|c: char| !c.is_ascii_alphabetic()).collect();
    if !units.contains(&"m") || units.iter().any(|unit| unit.starts_with(['h', 'H', 's', 'S'])) {
        return None;
    }
    let (before, _) = span.rsplit_once('m')?;
    before.rsplit(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: UnixSeconds = UnixSeconds::new(1_795_435_200);

    #[test]
    fn refuses_an_m_that_may_be_months() {
        for (text, expected) in [
            ("6m", Some(6)),
            ("18 m", Some(18)),
            ("1y6m", Some(6)),
            ("6mo", None),
            ("6min", None),
            ("1h30m", None),
            ("90d", None),
        ] {
            let expected = expected.map(AccessEndError::MinutesOrMonths);
            assert_eq!(text.parse::<AccessEnd>().err(), expected, "{text}");
        }
        assert_eq!("6min".parse::<AccessEnd>().unwrap().moment(NOW), Ok(NOW.plus(360)));
    }

    #[test]
    fn errors_speak_of_access() {
        for (text, words) in [
            ("9999-12-31", "within 136 years"),
            ("2300-01-01", "within 136 years"),
            ("20270331", "as 2027-03-31"),
            ("90", "such as 90d"),
            ("6M", "6mo for months, or 6min"),
        ] {
            let error = text.parse::<AccessEnd>().and_then(|end| end.moment(NOW)).unwrap_err();
            assert!(error.to_string().contains(words), "{text}: {error}");
        }
    }
}
