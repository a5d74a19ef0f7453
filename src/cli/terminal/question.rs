//! Asks the person at the terminal.

use std::io::{self, IsTerminal as _, Write as _};

use jeton_core::failure::Failure;

use super::output::{self, for_terminal};
use crate::dialog::{Console, parse_yes_or_no};

/// Returns `true` if someone can see a question and answer it.
pub(crate) fn is_possible() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Returns the answer, without the blanks around it.
pub(crate) fn ask(question: &str) -> Result<String, Failure> {
    // An error of stderr shows as a missing answer.
    let _ = write!(io::stderr(), "{} ", for_terminal(question));
    let answer = io::stdin().lines().next().and_then(Result::ok);
    let answer = answer
        .ok_or_else(|| Failure::say("the question was not answered", "nothing was changed"))?;
    Ok(answer.trim().to_owned())
}

/// Returns `true` if the answer is yes. No answer is no.
pub(crate) fn confirm(question: &str) -> Result<bool, Failure> {
    yes_or_no(question, false)
}

/// Returns `true` if the answer is yes. No answer is the `default`.
pub(crate) fn yes_or_no(question: &str, default: bool) -> Result<bool, Failure> {
    let choices = if default { "[Y/n]" } else { "[y/N]" };
    loop {
        if let Some(is_yes) = parse_yes_or_no(&ask(&format!("{question} {choices}"))?, default) {
            return Ok(is_yes);
        }
    }
}

/// The standard streams of this process.
pub(crate) struct StandardStreams;

impl Console for StandardStreams {
    fn show(&self, text: &str) -> Result<(), Failure> {
        output::show(text)
    }

    fn remark(&self, text: &str) {
        output::remark(text);
    }

    fn can_ask(&self) -> bool {
        is_possible()
    }

    fn ask(&self, question: &str) -> Result<String, Failure> {
        ask(question)
    }

    fn yes_or_no(&self, question: &str, default: bool) -> Result<bool, Failure> {
        yes_or_no(question, default)
    }
}
