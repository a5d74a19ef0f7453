//! What `jeton setup` prints: its plan and its result.

use jeton_core::failure::Failure;
use jeton_core::text::counted;
use jeton_core::text::plain_text::without_steering;

use crate::cli::command::doctor;
use crate::cli::terminal::output;
use crate::diagnose::doctor::CheckResult;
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

/// Shows the result of `jeton doctor`, what is left to do, and the commands to begin with.
pub(super) fn conclude(outcome: &SetupOutcome) -> Result<(), Failure> {
    let with = |result| outcome.checks.iter().filter(move |check| check.result == result);
    if !outcome.checks.is_empty() {
        let mut untested: Vec<_> = with(CheckResult::NotTested).map(|check| check.name).collect();
        untested.dedup();
        let label = if untested.is_empty() { "" } else { "; not tested: " };
        let untested = untested.join(", ");
        let passed = counted(with(CheckResult::Ok).count(), "check");
        let shown = doctor::text(&outcome.remarkable());
        output::show(&format!("\n{shown}jeton doctor: {passed} ok{label}{untested}\n"))?;
    }
    outcome.left.iter().chain(&outcome.later).for_each(|paragraph| say(&format!("\n{paragraph}")));

    let faults = with(CheckResult::Fault).count();
    if faults > 0 {
        let what = format!("`jeton doctor` has found {}, see above", counted(faults, "error"));
        return Err(Failure::say(what, "fix the first error, and run this again"));
    }

    let unproven = outcome.unproven().join(", or that ");
    let then = if !outcome.left.is_empty() {
        "Then send a link".to_owned()
    } else if unproven.is_empty() && outcome.has_spared_handshake() {
        "This run changed nothing, so it did not test a link. `jeton doctor` does that.\n\
         Send a link"
            .to_owned()
    } else if unproven.is_empty() {
        "Ready. Send a link".to_owned()
    } else {
        format!(
            "jeton could not confirm that {unproven}.\nTry a link and a block yourself before you rely on them"
        )
    };
    let pages =
        outcome.admin_link.as_ref().map(|line| format!("Open the admin pages:\n  {line}\n"));
    output::show(&format!("\n{then}:\n  {}\n{}", outcome.mint, pages.unwrap_or_default()))
}

/// Returns `text` without what would steer a terminal, but for line ends and tabs.
pub(super) fn lines_of(text: &str) -> String {
    let line = |line: &str| without_steering(&line.replace('\t', "    ")).into_owned();
    text.split('\n').map(line).collect::<Vec<_>>().join("\n")
}

pub(super) fn say(text: &str) {
    output::remark(&lines_of(text));
}
