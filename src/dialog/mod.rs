//! How `setup`, `setup --join`, `setup --undo` and `restore` talk to the administrator.
//!
//! Each of them observes the machine, makes a [`RunPlan`], gets consent, and applies the plan. A run
//! may have several such stages, which all add to one result. The form of plans and results belongs
//! here, and the text of a step beside the code that plans it.
//!
//! ```text
//! consent     shows a plan, and asks: `Dialog::agree`
//! result      collects the notes, tasks and problems of all stages
//! proof       whether the checks have proved that links and blocks work
//! conclusion  prints the result: `Dialog::conclude`
//! ```

mod conclusion;
mod consent;
mod proof;
mod result;
#[cfg(test)]
pub(crate) mod tests;

use jeton_core::failure::Failure;
use jeton_core::text::plain_text::safe_for_terminal;

pub(crate) use self::conclusion::{NOTHING_TO_CHANGE, check_lines};
pub(crate) use self::consent::{Consent, ConsentQuestions, MainQuestion};
pub(crate) use self::proof::{Promise, SetupProof};
pub(crate) use self::result::RunResult;
use crate::host::plan::{RunPlan, StepId};
use crate::host::wording;

/// The administrator's terminal, or whatever takes its place.
pub(crate) trait Console {
    /// Writes to stdout.
    fn show(&self, text: &str) -> Result<(), Failure>;

    /// Writes a line to stderr.
    fn remark(&self, text: &str);

    /// Returns `true` if someone can see a question and answer it.
    fn can_ask(&self) -> bool;

    fn ask(&self, question: &str) -> Result<String, Failure>;

    /// Returns `true` for yes. Enter gives the `default`.
    fn yes_or_no(&self, question: &str, default: bool) -> Result<bool, Failure>;
}

/// `--yes`, `--dry-run` and `--verbose`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DialogOptions {
    pub(crate) assumes_yes: bool,
    pub(crate) is_dry_run: bool,
    /// `None` if the command has no such option.
    pub(crate) is_verbose: Option<bool>,
}

impl DialogOptions {
    fn is_verbose(self) -> bool {
        self.is_verbose == Some(true)
    }

    /// Returns the option that shows every step of a plan.
    const fn details_option(self) -> &'static str {
        if self.is_verbose.is_some() { "--verbose" } else { "--dry-run" }
    }
}

/// One run of a command.
pub(crate) struct Dialog<'a> {
    console: &'a dyn Console,
    options: DialogOptions,
    /// Everything that the plans of this run have shown. No later plan repeats it.
    shown: RunPlan,
    /// The changes that the administrator has accepted in this run. No later plan asks again.
    accepted: Vec<StepId>,
    pub(crate) result: RunResult,
}

impl<'a> Dialog<'a> {
    pub(crate) fn new(console: &'a dyn Console, options: DialogOptions) -> Self {
        let (shown, result) = (RunPlan::default(), RunResult::default());
        Self { console, options, shown, accepted: Vec::new(), result }
    }

    pub(crate) const fn assumes_yes(&self) -> bool {
        self.options.assumes_yes
    }

    pub(crate) const fn is_dry_run(&self) -> bool {
        self.options.is_dry_run
    }

    /// Returns `true` if a person confirms the plan, or would do so without `--dry-run`.
    pub(crate) fn is_interactive(&self) -> bool {
        !self.options.assumes_yes && self.console.can_ask()
    }

    pub(crate) fn may_ask(&self) -> bool {
        self.is_interactive() && !self.options.is_dry_run
    }

    pub(crate) fn has_shown_changes(&self) -> bool {
        self.shown.has_changes()
    }

    /// Prints a result.
    pub(crate) fn show(&self, text: &str) -> Result<(), Failure> {
        self.console.show(&printable(text))
    }

    /// Prints a remark that belongs to this moment, such as the reason for a wait or a question.
    pub(crate) fn say(&self, text: &str) {
        self.console.remark(&printable(text));
    }

    /// Asks for a text. Call this only if the dialog [`may_ask`](Self::may_ask).
    pub(crate) fn ask(&self, question: &str) -> Result<String, Failure> {
        self.console.ask(question)
    }

    /// Asks a question whose answer shapes the plan. Returns `None` if nobody may be asked.
    pub(crate) fn choose(
        &self,
        reason: &str,
        question: &str,
        is_recommended: bool,
    ) -> Result<Option<bool>, Failure> {
        if !self.may_ask() {
            return Ok(None);
        }
        // A short reason shares the line of its question, so that a default run fits on one screen.
        let fits =
            !reason.contains('\n') && wording::has_room(reason, question.len() + "  [Y/n] ".len());
        let prompt = if fits {
            format!("{reason} {question}")
        } else {
            self.say(reason);
            question.to_owned()
        };
        self.console.yes_or_no(&printable(prompt.trim_start()), is_recommended).map(Some)
    }
}

/// Returns `text` without anything that would steer a terminal, because parts of it come from files
/// and from other nodes. Line ends stay.
fn printable(text: &str) -> String {
    let lines =
        text.split('\n').map(|line| safe_for_terminal(&line.replace('\t', "    ")).into_owned());
    lines.collect::<Vec<_>>().join("\n")
}

/// Returns whether `answer` is yes, `default` for no answer, and `None` for any other text.
pub(crate) fn parse_yes_or_no(answer: &str, default: bool) -> Option<bool> {
    match answer.to_ascii_lowercase().as_str() {
        "y" | "yes" => Some(true),
        "n" | "no" => Some(false),
        "" => Some(default),
        _ => None,
    }
}
