//! Writes results to stdout and notes to stderr. Only terminals get colors.

use std::borrow::Cow;
use std::io::{self, IsTerminal as _, Write};
use std::ops::ControlFlow;

use jeton_core::failure::Failure;
use jeton_core::text::plain_text::{steers, visible_json};
use serde::Serialize;

/// Writes a result, which ends with a line feed, to stdout. A closed pipe, as after `| head`, is
/// not an error.
pub fn show(result: &str) -> Result<(), Failure> {
    show_part(result).map(|_flow| ())
}

/// Writes a result that cannot be shown again to stdout. A closed pipe is an error.
pub fn show_all(result: &str) -> Result<(), Failure> {
    if show_part(result)?.is_continue() {
        return Ok(());
    }
    let hint = "check the program that reads the output";
    Err(Failure::say("cannot write the result: the pipe is closed", hint))
}

/// Writes a part of a result to stdout, and returns `Break` if the pipe is closed, so that the rest
/// need not be made.
pub fn show_part(part: &str) -> Result<ControlFlow<()>, Failure> {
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

/// Writes a note and a line feed to stderr.
pub fn remark(text: &str) {
    // There is no other place to report an error of stderr.
    let _ = writeln!(anstream::stderr().lock(), "{}", for_terminal(text));
}

/// Returns `value` as one line of JSON.
pub fn to_json(value: &impl Serialize) -> Result<String, Failure> {
    let json = serde_json::to_string(value).map_err(|error| Failure::bug(&error))?;
    Ok(visible_json(json) + "\n")
}

/// Returns `text` without what could steer a terminal, other than tabs, line ends and colors.
pub fn for_terminal(text: &str) -> Cow<'_, str> {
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
