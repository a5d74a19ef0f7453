//! The one question that jeton asks about a staff list, and the options that answer it. Pure.

use std::fmt;

use jeton_api::json::staff::{ColumnQuestion, QuestionKind};

use super::excerpts::{excerpt, listed};
use super::option_style::{OptionStyle, OptionValue};

/// The most values that the question shows of a column, if there are several candidates.
const VALUES_SHOWN: usize = 4;

/// What jeton must know before it can tell who has left.
#[derive(Debug)]
pub(super) enum LeaverQuestion {
    /// Which column says who has left?
    Column {
        /// The most likely column comes first.
        candidates: Vec<Candidate>,
        /// The column that `--status-column` names. That option cannot be repeated.
        status_column: Option<String>,
    },
    /// What do the `unnamed` values of the status column mean?
    Values { column: Candidate, unnamed: Vec<String> },
}

/// A column that may say who has left.
#[derive(Debug)]
pub(super) struct Candidate {
    pub(super) column: String,
    pub(super) kind: QuestionKind,
    /// Whether its heading or a value is a word for leaving.
    pub(super) has_leaving_word: bool,
    /// Whether its heading is a word for a status.
    pub(super) has_status_heading: bool,
    /// Each value, with what it seems to mean. A column of dates has one example.
    pub(super) values: Vec<(String, ValueMeaning)>,
}

/// What a value seems to mean. jeton only suggests this in a hint, and never acts on it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum ValueMeaning {
    Active,
    Leaving,
    Unknown,
}

impl LeaverQuestion {
    /// Returns the question about `candidates`, or `None` if there are none.
    pub(super) fn about(
        mut candidates: Vec<Candidate>,
        status_column: Option<String>,
    ) -> Option<Self> {
        candidates.sort_by_key(|candidate| {
            let has_leaver = candidate.values.iter().any(|(_, it)| *it == ValueMeaning::Leaving);
            (
                !candidate.has_leaving_word,
                !has_leaver,
                !candidate.has_status_heading,
                candidate.values.len(),
            )
        });
        (!candidates.is_empty()).then_some(Self::Column { candidates, status_column })
    }

    /// Returns the options to add to the command.
    pub(super) fn hint(&self, style: OptionStyle) -> String {
        let (candidates, status_column) = match self {
            Self::Column { candidates, status_column } => (candidates, status_column),
            Self::Values { unnamed, .. } => return format!("add {}", for_each_of(unnamed, style)),
        };
        let has_likely = candidates.iter().any(|candidate| candidate.has_leaving_word);
        let (dates, statuses): (Vec<_>, Vec<_>) =
            candidates.iter().partition(|candidate| candidate.kind == QuestionKind::LeavingDate);
        let (dates, other_dates): (Vec<_>, Vec<_>) =
            dates.into_iter().partition(|candidate| candidate.has_leaving_word || !has_likely);
        let status = statuses.first().copied().filter(|first| {
            let is_likely = first.has_leaving_word || first.has_status_heading;
            status_column.is_none() && (is_likely || statuses.len() == 1)
        });

        // A status and a date may mark different people, so one suggestion covers both.
        let mut choices = Vec::from_iter(suggestion(status, &dates, style));
        let others = statuses.iter().skip(status.iter().len());
        let others: Vec<_> = others.map(|candidate| candidate.column.clone()).collect();
        match status_column {
            _ if others.is_empty() => {}
            Some(named) => choices.push(format!(
                "make {} the status column instead of `{}`, with its own values",
                listed(&others),
                excerpt(named)
            )),
            None => choices.push(format!(
                "if the status is among {}, name it with {}",
                listed(&others),
                style.quoted("status-column", "COLUMN")
            )),
        }
        choices.extend(other_dates.iter().map(|candidate| {
            let option = style.given(&[candidate.date_option()]);
            format!("add {option} if that column has leaving dates")
        }));

        let ignoring = candidates.iter().map(|one| ("ignore-column", one.column.as_str()));
        let ignoring = style.given(&Vec::from_iter(ignoring));
        let otherwise = if candidates.len() == 1 { "it does not say" } else { "none of them says" };
        format!("{}. If {otherwise} who has left, add {ignoring}", choices.join("; "))
    }

    /// Returns the candidates as the API describes them.
    pub(super) fn into_api(self) -> Vec<ColumnQuestion> {
        let candidates = match self {
            Self::Column { candidates, .. } => candidates,
            Self::Values { column, .. } => vec![column],
        };
        let question = |Candidate { column, kind, values, .. }| {
            let values = values.into_iter().map(|(value, _)| value).collect();
            ColumnQuestion { kind, column, values }
        };
        candidates.into_iter().map(question).collect()
    }
}

impl fmt::Display for LeaverQuestion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Column { candidates, .. } => {
                if let [only] = candidates.as_slice() {
                    let column = only.describe(usize::MAX);
                    return write!(f, "cannot tell whether the column {column} says who has left");
                }
                let all: Vec<_> = candidates.iter().map(|one| one.describe(VALUES_SHOWN)).collect();
                write!(f, "cannot tell which column says who has left: {}", all.join(", "))
            }
            Self::Values { column, unnamed } => write!(
                f,
                "cannot tell what these values of the column `{}` mean: {}",
                excerpt(&column.column),
                with_empty_cells(unnamed)
            ),
        }
    }
}

impl Candidate {
    /// Returns the heading, with at most `count` values.
    fn describe(&self, count: usize) -> String {
        let shown: Vec<_> = self.values.iter().take(count).map(|(it, _)| it.clone()).collect();
        let start = if self.kind == QuestionKind::LeavingDate { "dates such as " } else { "" };
        let end = if shown.len() < self.values.len() { ", ..." } else { "" };
        format!("`{}` ({start}{}{end})", excerpt(&self.column), with_empty_cells(&shown))
    }

    const fn date_option(&self) -> OptionValue<'_> {
        ("leaving-date-column", self.column.as_str())
    }
}

/// Suggests the options that use all of these columns; `None` if there is no column.
fn suggestion(
    status: Option<&Candidate>,
    dates: &[&Candidate],
    style: OptionStyle,
) -> Option<String> {
    let mut options = Vec::new();
    let mut unknown = Vec::new();
    if let Some(status) = status {
        options.push(("status-column", status.column.as_str()));
        for (value, meaning) in &status.values {
            match meaning {
                ValueMeaning::Active => options.push(("active", value)),
                ValueMeaning::Leaving => options.push(("leaving", value)),
                ValueMeaning::Unknown => unknown.push(value.clone()),
            }
        }
    }
    options.extend(dates.iter().map(|candidate| candidate.date_option()));

    let values = (!unknown.is_empty()).then(|| format!(" and {}", for_each_of(&unknown, style)));
    (!options.is_empty())
        .then(|| format!("add {}{}", style.given(&options), values.unwrap_or_default()))
}

fn for_each_of(values: &[String], style: OptionStyle) -> String {
    let empty = if values.iter().any(String::is_empty) { " (write them as '')" } else { "" };
    let [active, leaving] = ["active", "leaving"].map(|name| style.quoted(name, "VALUE"));
    format!("{active} or {leaving} for {}{empty}", with_empty_cells(values))
}

fn with_empty_cells(values: &[String]) -> String {
    match (listed(values), values.iter().any(String::is_empty)) {
        (filled, false) => filled,
        (filled, true) if filled.is_empty() => "empty cells".to_owned(),
        (filled, true) => format!("{filled} and empty cells"),
    }
}
