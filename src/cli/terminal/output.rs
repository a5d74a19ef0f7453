//! Writes results to stdout and remarks for people to stderr. Only terminals get colors, unless
//! `NO_COLOR` is set.

use std::borrow::Cow;
use std::fmt::Display;
use std::fs::File;
use std::io::{self, IsTerminal as _, Write};
use std::ops::ControlFlow;
use std::os::fd::AsFd as _;

use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_core::text::plain_text::steers;
use jeton_service::node::journal::{Priority, Remark};
use serde::Serialize;

use super::format::ChangeFormat;
use super::table;

/// Writes a result, which ends with a line feed, to stdout. A closed pipe, as after `| head`, is
/// not an error.
pub(crate) fn show(result: &str) -> Result<(), Failure> {
    show_part(result).map(|_flow| ())
}

/// Writes a result that cannot be shown again to stdout. A closed pipe is an error.
pub(crate) fn show_all(result: &str) -> Result<(), Failure> {
    if show_part(result)?.is_continue() {
        return Ok(());
    }
    let hint = "check the program that reads the output";
    Err(Failure::say("cannot write the result: the pipe is closed", hint))
}

/// Writes a part of a result to stdout, and returns `Break` if the pipe is closed, so that the rest
/// need not be made.
pub(crate) fn show_part(part: &str) -> Result<ControlFlow<()>, Failure> {
    let part = if io::stdout().is_terminal() { for_terminal(part) } else { part.into() };
    // Removing colors from a long list that has none would take a tenth of its time.
    let mut stdout: Box<dyn Write> =
        if part.contains('\x1b') { Box::new(anstream::stdout()) } else { Box::new(io::stdout()) };
    match stdout.write_all(part.as_bytes()).and_then(|()| stdout.flush()) {
        Ok(()) => Ok(ControlFlow::Continue(())),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(ControlFlow::Break(())),
        Err(error) => {
            let hint = "check that the disk is not full";
            Err(Failure::say(format!("cannot write the result: {error}"), hint))
        }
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
    show(&match format {
        ChangeFormat::Text => format!("{text}\n"),
        ChangeFormat::Json => table::to_json(json)?,
    })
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
    // There is no other place to report an error of stderr.
    let _ = writeln!(anstream::stderr().lock(), "{}", priority.mark(&for_terminal(text)));
}

/// Returns `text` without what could steer a terminal, other than tabs, line ends and colors.
pub(super) fn for_terminal(text: &str) -> Cow<'_, str> {
    let is_harmless = |(at, c): (usize, char)| {
        let rest = || text.get(at + 1..).unwrap_or_default();
        match c {
            '\t' | '\n' => true,
            '\r' => rest().starts_with('\n'),
            '\x1b' => rest().strip_prefix('[').is_some_and(|style| {
                style.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';').starts_with('m')
            }),
            _ => !steers(c),
        }
    };
    if text.char_indices().all(is_harmless) {
        return text.into();
    }
    text.char_indices().map(|(at, c)| if is_harmless((at, c)) { c } else { '\u{fffd}' }).collect()
}

#[cfg(test)]
mod tests {
    use super::for_terminal;

    #[test]
    fn only_layout_and_colors_reach_a_terminal() {
        let styled = "\x1b[1;97ma\tb\x1b[0m\r\n";
        assert_eq!(for_terminal(styled), styled);
        let shown = for_terminal("a\x1b[2J\x1b]0;t\x07\rb\u{202e}\u{9b}").replace('\u{fffd}', "?");
        assert_eq!(shown, "a?[2J?]0;t??b??");
    }
}
