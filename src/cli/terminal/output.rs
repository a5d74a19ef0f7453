//! Writes results to stdout and remarks for people to stderr. Only terminals get colors, unless
//! `NO_COLOR` is set.

use std::fmt::Display;
use std::fs::File;
use std::io::{self, IsTerminal as _};
use std::os::fd::AsFd as _;

use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_mint::terminal::output;
pub(crate) use jeton_mint::terminal::output::{
    for_terminal, secret, secret_remark, show, show_part,
};
use jeton_service::node::journal::{Priority, Remark};
use jeton_tables::TableRemarks;
use serde::Serialize;

use super::format::ChangeFormat;
use super::table;

/// Whether to write the remarks on how a table was read, on batches and on the journal. A script has a
/// use for them only if it fails.
#[derive(Clone, Copy)]
pub(crate) struct Details {
    pub(crate) are_shown: bool,
}

impl Details {
    pub(crate) const SHOWN: Self = Self { are_shown: true };

    /// Shows the details if they `are_asked` for, or if a person reads stderr.
    pub(crate) fn new(are_asked: bool) -> Self {
        Self { are_shown: are_asked || io::stderr().is_terminal() }
    }

    pub(crate) fn show(self, detail: &str) {
        if self.are_shown {
            remark(detail);
        }
    }

    /// Writes the details of a table if they are shown, and its warnings in any case.
    pub(crate) fn show_with_warnings(self, remarks: &TableRemarks) {
        remarks.details.iter().chain(&remarks.omissions).for_each(|detail| self.show(detail));
        remarks.warnings.iter().for_each(|warning| remark(warning));
    }

    /// Returns `result`. Before a failure, it writes those of `details` that it has left out.
    pub(crate) fn explain(
        self,
        details: &[String],
        result: Result<(), Failure>,
    ) -> Result<(), Failure> {
        if result.is_err() && !self.are_shown {
            details.iter().for_each(|detail| remark(detail));
        }
        result
    }
}

/// Returns `true` if stdout is a file. Progress would disturb a terminal, or a pager behind a pipe.
pub(crate) fn is_to_file() -> bool {
    let stdout = io::stdout().as_fd().try_clone_to_owned().map(File::from);
    stdout.and_then(|stdout| stdout.metadata()).is_ok_and(|stdout| stdout.is_file())
}

/// Writes the result of a change to stdout, as a line of text or of JSON.
pub(crate) fn show_change(
    format: ChangeFormat,
    text: impl Display,
    json: &impl Serialize,
) -> Result<(), Failure> {
    show(&change(format, text, json)?)
}

/// Returns the result of a change as a line of text or of JSON.
pub(crate) fn change(
    format: ChangeFormat,
    text: impl Display,
    json: &impl Serialize,
) -> Result<String, Failure> {
    match format {
        ChangeFormat::Text => Ok(format!("{text}\n")),
        ChangeFormat::Json => table::to_json(json),
    }
}

/// Writes a problem and its remedy to stderr.
pub(crate) fn report(problem: &Problem) {
    log(&problem.into());
}

/// Writes a warning that needs no hint to stderr.
pub(crate) fn warn(cause: impl Display) {
    report(&Problem::warning(cause.to_string()));
}

/// Writes a remark and a line feed to stderr.
pub(crate) fn remark(remark: &str) {
    write_to_stderr(Priority::Info, remark);
}

/// Writes a remark and a line feed to stderr, with its priority if stderr is the journal.
pub(crate) fn log(remark: &Remark) {
    write_to_stderr(remark.priority, &remark.text);
}

fn write_to_stderr(priority: Priority, text: &str) {
    output::remark(&priority.mark(text));
}
