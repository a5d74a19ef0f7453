//! What `jeton setup` prints: its plan and its result.

use jeton_core::failure::Failure;
use jeton_core::text::counted;
use jeton_core::text::plain_text::without_steering;

use crate::cli::command::doctor;
use crate::cli::terminal::output;
use crate::setup::SetupOutcome;

/// Shows the `items` below a heading. Shows nothing if there are none.
pub(super) fn show_list(heading: &str, items: &[String]) -> Result<(), Failure> {
    if items.is_empty() {
        return Ok(());
    }
    let lines: String = items.iter().flat_map(|item| ["\n- ", item]).collect();
    output::show(&lines_of(&format!("{heading}:{lines}\n")))
}

/// Reports a plan without steps, which is good news only if there are no `errors`.
pub(super) fn show_empty_plan(errors: &[String]) -> Result<(), Failure> {
    if errors.is_empty() {
        return output::show("Nothing needs to change.\n");
    }
    show_list("This run changes nothing, but these errors remain (see `jeton status`)", errors)
}

/// Shows the checks that need attention, or all of them if it `is_verbose`, and then what is left
/// to do and the result.
pub(super) fn conclude(outcome: &SetupOutcome, is_verbose: bool) -> Result<(), Failure> {
    let checks = if is_verbose { outcome.checks.clone() } else { outcome.remarkable() };
    output::show(&format!("{}\n", doctor::text(&checks)))?;
    if let Some(text) = outcome.instructions() {
        say(&text);
    }

    let faults = outcome.checks.iter().filter(|check| check.is_fault()).count();
    if faults > 0 {
        let what = format!("`jeton doctor` has found {}, see above", counted(faults, "error"));
        return Err(Failure::say(what, "fix the first error, and run this again"));
    }

    output::show(&lines_of(&outcome.result()))
}

/// Returns `text` without what would steer a terminal, but for line ends and tabs.
pub(super) fn lines_of(text: &str) -> String {
    let line = |line: &str| without_steering(&line.replace('\t', "    ")).into_owned();
    text.split('\n').map(line).collect::<Vec<_>>().join("\n")
}

pub(super) fn say(text: &str) {
    output::remark(&lines_of(text));
}
