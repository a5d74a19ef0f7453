//! One line of the doctor's report.

use jeton_core::failure::Failure;
use jeton_core::problem::{Level, Problem, ProblemName, Topic};
use jeton_core::text::plain_text::one_line;
use serde::Serialize;

use crate::diagnose::problems::KnownProblem;

/// How a check ended.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CheckResult {
    Ok,
    Warning,
    Fault,
    /// The result cannot be seen from this machine.
    NotTested,
}

/// A check and its result. It holds no secret.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct DoctorCheck {
    /// What was checked, or the name of a finding. Several checks may have one name.
    pub(crate) name: &'static str,
    pub(crate) result: CheckResult,
    /// What was seen, or why nothing was.
    pub(crate) detail: String,
    /// What to do about it.
    pub(crate) hint: Option<String>,
    /// Whether the check speaks against a working installation, even if it is only a warning.
    #[serde(skip)]
    pub(crate) is_obstacle: bool,
    /// Whether the check is a handshake at an address and port that the profiles contain.
    #[serde(skip)]
    pub(crate) has_tried_remote: bool,
    /// The problem of `jeton status` that this check reports, if any.
    #[serde(skip)]
    pub(crate) reports: Option<Box<KnownProblem>>,
}

impl From<Level> for CheckResult {
    fn from(level: Level) -> Self {
        match level {
            Level::Fault => Self::Fault,
            Level::Warning => Self::Warning,
        }
    }
}

impl DoctorCheck {
    pub(crate) fn new(result: CheckResult, name: &'static str, detail: impl AsRef<str>) -> Self {
        Self {
            name,
            result,
            detail: one_line(detail.as_ref()),
            hint: None,
            is_obstacle: result == CheckResult::Fault,
            has_tried_remote: false,
            reports: None,
        }
    }

    /// Returns the check that `failure` ended.
    pub(crate) fn from_failure(result: CheckResult, name: &'static str, failure: &Failure) -> Self {
        Self::new(result, name, failure.reason()).hint(failure.hint())
    }

    pub(super) fn hint(self, hint: impl AsRef<str>) -> Self {
        Self { hint: Some(one_line(hint.as_ref())), ..self }
    }

    /// Turns an error into a warning, which remains an obstacle.
    pub(super) fn into_warning(self) -> Self {
        Self { result: if self.is_fault() { CheckResult::Warning } else { self.result }, ..self }
    }

    pub(crate) fn is_fault(&self) -> bool {
        self.result == CheckResult::Fault
    }
}

/// A finding keeps its name. Any other problem belongs to the check `configuration`.
impl From<Problem> for DoctorCheck {
    fn from(problem: Problem) -> Self {
        let Problem { name, level, subject, cause, remedy, .. } = problem;
        let detail = match subject {
            Some(Topic::Server(file)) => {
                format!("{}: {cause}", file.file_name().unwrap_or_default().display())
            }
            Some(subject) => format!("{subject}: {cause}"),
            None => cause,
        };
        let check =
            Self::new(level.into(), name.unwrap_or(ProblemName::Configuration).as_str(), detail);
        Self { hint: remedy.as_deref().map(one_line), ..check }
    }
}
