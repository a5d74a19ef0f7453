//! Writes results to stdout and remarks for people to stderr. Only terminals get colors, unless
//! `NO_COLOR` is set.

use std::cell::RefCell;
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
use serde::Serialize;

use super::format::ChangeFormat;
use super::table;

thread_local! {
    /// The remarks that [`quiet_if_idle`] is holding back.
    static HELD: RefCell<Option<Vec<String>>> = const { RefCell::new(None) };
}

/// Runs `command`. If it `may_be_nightly`, its remarks reach stderr only if it fails or calls
/// [`speak_up`], because cron emails all output. A person at a terminal always gets them.
pub(crate) fn quiet_if_idle(
    may_be_nightly: bool,
    command: impl FnOnce() -> Result<(), Failure>,
) -> Result<(), Failure> {
    HELD.set((may_be_nightly && !io::stderr().is_terminal()).then(Vec::new));
    let result = command().inspect_err(|_| speak_up());
    HELD.set(None);
    result
}

/// Writes the remarks that were held back, and lets all further ones through. Call this before a
/// change, and before a warning that somebody has to act on.
pub(crate) fn speak_up() {
    for text in HELD.take().unwrap_or_default() {
        output::remark(&text);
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
    let text = priority.mark(text);
    HELD.with_borrow_mut(|held| match held {
        Some(held) => held.push(text.into_owned()),
        None => output::remark(&text),
    });
}
