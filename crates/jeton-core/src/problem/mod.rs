//! Something that is wrong, but does not end the command that found it. Pure.
//!
//! A [`Problem`] stays a value until it is printed, so no decision depends on its words.

mod name;

use std::fmt;
use std::path::PathBuf;

use serde::{Serialize, Serializer};

pub use self::name::{FindingName, ProblemName};
#[cfg(feature = "system")]
use crate::failure::Failure;
use crate::text::plain_text::one_line;
use crate::token::{UnixSeconds, UserName};

/// An expiry is an error for at most this many seconds before it.
pub const LAST_WEEK_S: u64 = 7 * 86_400;

/// Returns when the expiry of a certificate or a CRL becomes an error: in its last seven days, or in
/// the last tenth of its life if that is shorter.
pub fn last_stretch(start: UnixSeconds, end: UnixSeconds) -> UnixSeconds {
    end.minus(LAST_WEEK_S.min(end.get().saturating_sub(start.get()) / 10))
}

/// How bad a problem is. Faults sort first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Level {
    /// Something does not work, or is unsafe. A check that finds a fault fails.
    Fault,
    /// Something probably fails, fails for single users, or will fail soon.
    Warning,
}

impl Level {
    /// Returns the word that the API uses.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Fault => "fault",
            Self::Warning => "warning",
        }
    }

    /// Returns the word that people read.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Fault => "error",
            Self::Warning => "warning",
        }
    }

    pub fn parse(word: &str) -> Option<Self> {
        [Self::Fault, Self::Warning].into_iter().find(|level| level.as_str() == word)
    }
}

/// What a problem is about.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Topic {
    /// A setting of `jeton.toml`, such as `ledger.dir`.
    Setting(&'static str),
    /// A section of `jeton.toml`, such as `mail`.
    Section(&'static str),
    /// The VPN server with this configuration file.
    Server(PathBuf),
    /// Any other file or directory.
    File(PathBuf),
    Port(u16),
    /// A machine, by its name or address.
    Machine(String),
}

impl fmt::Display for Topic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Setting(name) => write!(f, "`{name}`"),
            Self::Section(name) => write!(f, "[{name}]"),
            Self::Server(file) | Self::File(file) => write!(f, "{}", file.display()),
            Self::Port(port) => write!(f, "port {port}"),
            Self::Machine(name) => f.write_str(name),
        }
    }
}

/// A fault or a warning. It holds no secret.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Problem {
    pub name: Option<ProblemName>,
    pub level: Level,
    pub subject: Option<Topic>,
    /// What is wrong: lower case, no period.
    pub cause: String,
    /// What to do about it.
    pub remedy: Option<String>,
    /// The users whose access is not as it should be. An alert is repeated for each new name.
    pub users: Vec<UserName>,
    /// From when this warning counts as an error for those who watch the site; see [`Self::raised_at`].
    pub error_from: Option<UnixSeconds>,
}

impl Problem {
    pub fn new(level: Level, cause: impl Into<String>) -> Self {
        Self {
            name: None,
            level,
            subject: None,
            cause: cause.into(),
            remedy: None,
            users: Vec::new(),
            error_from: None,
        }
    }

    pub fn fault(cause: impl Into<String>) -> Self {
        Self::new(Level::Fault, cause)
    }

    pub fn warning(cause: impl Into<String>) -> Self {
        Self::new(Level::Warning, cause)
    }

    /// Takes the error of `failure` as the cause, and its hint as the remedy.
    #[cfg(feature = "system")]
    pub fn from_failure(level: Level, failure: &Failure) -> Self {
        Self::new(level, failure.reason()).with_remedy(failure.hint())
    }

    pub fn named(self, name: impl Into<ProblemName>) -> Self {
        Self { name: Some(name.into()), ..self }
    }

    pub fn is_named(&self, name: impl Into<ProblemName>) -> bool {
        self.name == Some(name.into())
    }

    pub fn with_remedy(self, remedy: impl Into<String>) -> Self {
        Self { remedy: Some(remedy.into()), ..self }
    }

    pub fn about(self, subject: Topic) -> Self {
        Self { subject: Some(subject), ..self }
    }

    pub fn about_setting(self, name: &'static str) -> Self {
        self.about(Topic::Setting(name))
    }

    pub fn of_users(self, users: Vec<UserName>) -> Self {
        Self { users, ..self }
    }

    /// Lets this warning count as an error from `time` on.
    pub fn becoming_error_at(self, time: UnixSeconds) -> Self {
        Self { error_from: (!self.is_fault()).then_some(time), ..self }
    }

    /// Returns the problem as `jeton status`, the pages, the metrics and the alerts show it at `now`.
    /// All else keeps the warning, because links, checks and `setup` still work.
    pub fn raised_at(self, now: UnixSeconds) -> Self {
        let is_due = self.error_from.is_some_and(|time| time <= now);
        if is_due { Self { level: Level::Fault, ..self } } else { self }
    }

    pub fn is_fault(&self) -> bool {
        self.level == Level::Fault
    }

    /// Returns `true` if both have the same name and subject, whatever their words and levels.
    pub fn is_same_as(&self, other: &Self) -> bool {
        self.name.is_some() && self.name == other.name && self.subject == other.subject
    }

    /// Returns the text for a terminal: `warning: CAUSE`, and `hint: REMEDY` on a second line.
    pub fn to_remark(&self) -> String {
        let first_line = one_line(&format!("{}: {}", self.level.label(), self.summary()));
        match &self.remedy {
            Some(remedy) => format!("{first_line}\nhint: {}", one_line(remedy)),
            None => first_line,
        }
    }

    /// Returns the line for a list of the problems in `file`. Only warnings are labeled there.
    pub fn to_line_in(&self, file: &str) -> String {
        one_line(&match self.level {
            Level::Fault => format!("{file}: {self}"),
            Level::Warning => format!("{file}: warning: {self}"),
        })
    }

    /// Returns `SUBJECT: CAUSE: REMEDY`, for a log line or a health check.
    pub fn to_unnamed_line(&self) -> String {
        Self { name: None, ..self.clone() }.to_string()
    }

    /// Returns `NAME: SUBJECT: CAUSE`, without the parts that are missing.
    fn summary(&self) -> String {
        let subject = self.subject.as_ref().map(Topic::to_string);
        let parts = [self.name.map(ProblemName::as_str), subject.as_deref(), Some(&self.cause)];
        parts.into_iter().flatten().collect::<Vec<_>>().join(": ")
    }
}

/// Writes `NAME: SUBJECT: CAUSE: REMEDY`, without the parts that are missing.
impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.summary())?;
        match &self.remedy {
            Some(remedy) => write!(f, ": {remedy}"),
            None => Ok(()),
        }
    }
}

/// Writes one string, which is what scripts expect of `config check` and `healthcheck`.
impl Serialize for Problem {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn is_one_string_in_json() {
        let plain = || Problem::fault("bad");
        let named = plain().with_remedy("renew").named(FindingName::CrlExpired);
        for (problem, expected) in [
            (plain(), "bad"),
            (plain().about_setting("ledger.dir"), "`ledger.dir`: bad"),
            (plain().about(Topic::Section("mail")).with_remedy("mend"), "[mail]: bad: mend"),
            (named.clone(), "crl-expired: bad: renew"),
            (named.about(Topic::Server("/s.conf".into())), "crl-expired: /s.conf: bad: renew"),
        ] {
            assert_eq!(serde_json::to_value(problem).unwrap(), expected);
        }
    }

    #[test]
    fn an_expiry_is_an_error_in_its_last_week_or_the_last_tenth_of_its_life() {
        let end = UnixSeconds::new(1_800_000_000);
        for (life_hours, error_hours) in
            [(825 * 24, 168), (70 * 24, 168), (45 * 24, 108), (160, 16)]
        {
            let from = last_stretch(end.minus(life_hours * 3_600), end);
            assert_eq!(from, end.minus(error_hours * 3_600));
            let warning = || Problem::warning("expires").becoming_error_at(from);
            assert!(!warning().raised_at(from.minus(1)).is_fault());
            assert!(warning().raised_at(from).is_fault());
        }
    }

    #[test]
    fn prints_no_control_characters() {
        let problem = Problem::warning("a\nb").with_remedy("c\u{1b}");
        assert_eq!(problem.to_remark(), "warning: a b\nhint: c\u{fffd}");
        assert_eq!(problem.to_line_in("f"), "f: warning: a b: c\u{fffd}");
        assert_eq!(Problem::fault("a\nb").to_line_in("f"), "f: a b");
    }
}
