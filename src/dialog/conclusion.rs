//! Prints the result of a run, in which each cause appears once.

use std::fmt::Write as _;

use anstyle::{AnsiColor, Style};
use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_core::text::counted;

use super::{Dialog, printable};
use crate::diagnose::doctor::{CheckResult, DoctorCheck};
use crate::diagnose::problems::KnownProblem;
use crate::host::plan::{self, NoteKind, PlanStep, StepKind};

/// Playbooks test for this line, so it never changes.
pub(crate) const NOTHING_TO_CHANGE: &str = "Nothing needs to change.\n";

/// Maximum number of lines in the last paragraph of a run.
const LAST_LINES_MAX: usize = 5;

impl Dialog<'_> {
    /// Records that the last stage has found nothing to change, unless an earlier plan had a change.
    /// Only then are the `obstacles` looked for, which can take seconds.
    pub(crate) fn record_no_changes(&mut self, obstacles: impl FnOnce() -> Vec<KnownProblem>) {
        if !self.has_shown_changes() {
            self.result.obstacles = Some(obstacles());
        }
    }

    /// Prints the result of the run whose `stages` have ended like this, and returns its error.
    ///
    /// After a failed stage, the administrator still needs the tasks of the earlier ones.
    pub(crate) fn conclude(&mut self, stages: Result<(), Failure>) -> Result<(), Failure> {
        let checks = self.checks_to_show();
        let errors = checks.iter().filter(|check| check.is_fault()).count();
        let mut head = match &self.result.obstacles {
            Some(obstacles) if errors == 0 && obstacles.is_empty() => NOTHING_TO_CHANGE,
            Some(_) if errors == 0 => {
                "This run changes nothing, but something needs your attention:\n"
            }
            Some(_) | None => "",
        }
        .to_owned();
        head += &check_lines(&checks);
        for problem in self.problems_to_show() {
            head += &printable(&(plan::paragraph(problem) + "\n"));
        }
        // These look as in `jeton status`, whose page in the manual explains their names.
        for obstacle in self.obstacles_to_show(&checks) {
            head += &printable(&(obstacle.to_problem().to_remark() + "\n"));
        }
        // An empty line sets the verdict apart.
        head.extend(self.result.proof.as_ref().map(|_| '\n'));
        self.console.show(&head)?;

        let has_tasks = self.result.has_required_tasks();
        let proof = self.result.proof.as_ref().filter(|_| stages.is_ok() && errors == 0);
        let last_lines = proof.map(|proof| proof.last_lines(has_tasks)).unwrap_or_default();
        self.show_remarks(last_lines.lines().count())?;
        self.console.show(&printable(&last_lines))?;

        stages?;
        if errors > 0 {
            let what =
                format!("the final checks have found {}, see above", counted(errors, "error"));
            return Err(Failure::say(what, "fix the first error, and run this again"));
        }
        self.result.failure.take().map_or(Ok(()), Err)
    }

    /// Returns the checks that tell something new, or with `--verbose` all of them.
    pub(super) fn checks_to_show(&self) -> Vec<DoctorCheck> {
        let Some(proof) = &self.result.proof else { return Vec::new() };
        if self.options.is_verbose() {
            return proof.checks.clone();
        }
        let mut checks = Vec::new();
        for check in proof.remarkable() {
            // An error is always shown, because it decides the exit code.
            if check.is_fault() || !self.is_told_otherwise(&check, &checks) {
                checks.push(check);
            }
        }
        checks
    }

    /// Returns `true` if a plan or one of the `earlier` checks has shown the problem that `check` reports,
    /// or if a task fixes it.
    fn is_told_otherwise(&self, check: &DoctorCheck, earlier: &[DoctorCheck]) -> bool {
        let Some(known) = &check.reports else { return false };
        // One check may list several problems of one name, such as one for each user.
        let others = earlier.iter().filter(|other| other.name != check.name);
        others.flat_map(|other| &other.reports).any(|other| other.name == known.name)
            || self.shown.has_problem(&known.problem)
            || self.result.is_fixed_by_task(&known.name)
    }

    /// Returns the problems of the result that no plan has shown.
    pub(super) fn problems_to_show(&self) -> impl Iterator<Item = &Problem> {
        self.result.remarks.problems.iter().filter(|problem| !self.shown.has_problem(problem))
    }

    /// Returns the obstacles that neither a plan, nor one of the `checks`, nor a task tells.
    pub(super) fn obstacles_to_show(&self, checks: &[DoctorCheck]) -> Vec<&KnownProblem> {
        let mut obstacles: Vec<_> = self.result.obstacles.iter().flatten().collect();
        obstacles.retain(|obstacle| {
            let mut reported = checks.iter().flat_map(|check| &check.reports);
            // A task does not say how severe its cause is, so it stands in only for a warning.
            let is_task =
                !obstacle.problem.is_fault() && self.result.is_fixed_by_task(&obstacle.name);
            !is_task
                && !self.shown.has_problem(&obstacle.problem)
                && !reported.any(|known| known.name == obstacle.name)
        });
        obstacles
    }

    /// Shows the notes and then the tasks, so that the required ones are nearest to the last lines, of
    /// which there are `lines_below`.
    fn show_remarks(&self, lines_below: usize) -> Result<(), Failure> {
        let remarks = &self.result.remarks;
        let (results, others): (Vec<_>, Vec<_>) = remarks.notes().partition(|note| is_result(note));
        for note in results {
            self.console.show(&printable(&format!("{}\n", note.text())))?;
        }

        let paragraphs: Vec<_> =
            others.into_iter().chain(remarks.tasks_afterwards()).map(PlanStep::text).collect();
        let lines = paragraphs.iter().flat_map(|text| text.lines()).count();
        if lines == 0 {
            return Ok(());
        }
        // Long instructions stand apart, so that the last paragraph stays short.
        self.say(&if lines + lines_below <= LAST_LINES_MAX {
            paragraphs.join("\n")
        } else {
            paragraphs.join("\n\n") + if lines_below > 0 { "\n" } else { "" }
        });
        Ok(())
    }
}

/// Returns `true` if `note` says what a node's run has achieved, which belongs on stdout.
const fn is_result(note: &PlanStep) -> bool {
    matches!(note.kind(), StepKind::Note(NoteKind::NodeFollows | NoteKind::TestDownload))
}

/// Returns a line for each check, and one for each hint.
pub(crate) fn check_lines(checks: &[DoctorCheck]) -> String {
    let mut text = String::new();
    for DoctorCheck { name, result, detail, hint, .. } in checks {
        let (word, style) = match result {
            CheckResult::Ok => ("ok", AnsiColor::Green.on_default()),
            CheckResult::Warning => ("warning", AnsiColor::Yellow.on_default()),
            CheckResult::Fault => ("error", AnsiColor::Red.on_default().bold()),
            CheckResult::NotTested => ("not tested", Style::new().dimmed()),
        };
        // Programs know this check as `node`, a word that means nothing on one machine.
        let name = if *name == "node" { "service" } else { *name };
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{style}{word:<10}{style:#}  {name}: {detail}");
        if let Some(hint) = hint {
            let _ = writeln!(text, "{:<10}  hint: {hint}", "");
        }
    }
    text
}
