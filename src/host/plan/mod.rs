//! What `setup`, `setup --join`, `setup --undo` and `restore` are going to do. Pure.
//!
//! A [`RunPlan`] consists of steps and problems. Each has an identity apart from its wording, so
//! consent and the tests never depend on a sentence.

mod kind;
mod step;

use jeton_core::failure::Failure;
use std::path::Path;

use jeton_core::problem::{Problem, ProblemName, Topic};

pub(crate) use self::kind::{ChangeKind, Due, NoteKind, StepKind, StepTopic, TaskKind};
pub(crate) use self::step::{PlanStep, StepId};

/// The steps of a plan or of a part of it, and the problems that planning has found.
#[derive(Clone, Debug, Default)]
pub(crate) struct RunPlan {
    pub(crate) steps: Vec<PlanStep>,
    pub(crate) problems: Vec<Problem>,
}

impl RunPlan {
    /// Adds `step`, unless the plan already has it.
    ///
    /// Two texts with one identity are a mistake, usually a forgotten [`PlanStep::about`]. That fails a
    /// test, but the administrator gets both steps rather than losing one.
    pub(crate) fn add(&mut self, step: PlanStep) {
        if !self.contains(&step) {
            #[cfg(test)]
            assert!(!self.has_step(step.id()), "two steps have the identity {:?}", step.id());
            self.steps.push(step);
        }
    }

    /// Adds `problem`, unless the plan already has that problem.
    pub(crate) fn add_problem(&mut self, problem: Problem) {
        if !self.has_problem(&problem) {
            self.problems.push(problem);
        }
    }

    pub(crate) fn append(&mut self, other: Self) {
        self.extend(other.steps);
        other.problems.into_iter().for_each(|problem| self.add_problem(problem));
    }

    pub(crate) fn has_step(&self, id: &StepId) -> bool {
        self.steps.iter().any(|step| step.id() == id)
    }

    /// Returns `true` if the plan has a step with the identity and the text of `step`.
    pub(crate) fn contains(&self, step: &PlanStep) -> bool {
        self.steps.iter().any(|known| known.id() == step.id() && known.text() == step.text())
    }

    pub(crate) fn has_problem(&self, problem: &Problem) -> bool {
        self.problems.iter().any(|known| known.is_same_as(problem))
    }

    /// Returns the steps that need consent.
    pub(crate) fn changes(&self) -> impl Iterator<Item = &PlanStep> {
        self.steps.iter().filter(|step| matches!(step.kind(), StepKind::Change(_)))
    }

    pub(crate) fn has_changes(&self) -> bool {
        self.changes().next().is_some()
    }

    pub(crate) fn notes(&self) -> impl Iterator<Item = &PlanStep> {
        self.steps.iter().filter(|step| matches!(step.kind(), StepKind::Note(_)))
    }

    /// Returns the tasks that are `due` at this time.
    pub(crate) fn tasks(&self, due: Due) -> impl Iterator<Item = &PlanStep> {
        self.steps.iter().filter(move |step| step.when_due() == Some(due))
    }

    /// Returns the tasks that remain once the changes are made.
    pub(crate) fn tasks_afterwards(&self) -> impl Iterator<Item = &PlanStep> {
        self.tasks(Due::Later).chain(self.tasks(Due::Now)).chain(self.tasks(Due::Last))
    }

    /// Returns the items of the list of changes: every change, or else one item for each topic.
    pub(crate) fn items(&self, with_details: bool) -> Vec<String> {
        step::items(self.changes().collect(), with_details)
    }

    /// Returns all texts, for tests of their content.
    #[cfg(test)]
    pub(crate) fn text(&self) -> String {
        let steps = self.steps.iter().map(|step| step.text().to_owned());
        steps.chain(self.problems.iter().map(Problem::to_string)).collect::<Vec<_>>().join("\n")
    }
}

/// A change that has a question of its own. The run can usually go on without it.
#[derive(Debug)]
pub(crate) struct StepOffer {
    pub(crate) step: PlanStep,
    /// What the administrator needs to know for the answer, or an empty text.
    pub(crate) reason: String,
    pub(crate) question: String,
    pub(crate) is_recommended: bool,
    /// The error that ends the run if the change is not accepted.
    pub(crate) if_declined: Option<Failure>,
}

/// Returns the warning `name` about the VPN server with the configuration `file`.
pub(crate) fn about_server(name: ProblemName, file: &Path, cause: String) -> Problem {
    Problem::warning(cause).named(name).about(Topic::Server(file.to_owned()))
}

/// Returns `problem` as a plan shows it: without its name, and with the lines of its texts.
pub(crate) fn paragraph(problem: &Problem) -> String {
    let hint = problem.remedy.as_ref().map(|remedy| format!("\nhint: {remedy}"));
    format!("{}: {}{}", problem.level.label(), problem.cause, hint.unwrap_or_default())
}

impl Extend<PlanStep> for RunPlan {
    fn extend<T: IntoIterator<Item = PlanStep>>(&mut self, steps: T) {
        steps.into_iter().for_each(|step| self.add(step));
    }
}

impl FromIterator<PlanStep> for RunPlan {
    fn from_iter<T: IntoIterator<Item = PlanStep>>(steps: T) -> Self {
        let mut plan = Self::default();
        plan.extend(steps);
        plan
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic(expected = "two steps have the identity")]
    fn two_steps_with_one_identity_fail_a_test() {
        RunPlan::default()
            .extend(["a", "b"].map(|text| PlanStep::new(TaskKind::SetUpOtherNodes, text)));
    }

    #[test]
    fn a_repeat_has_the_same_kind_and_subject() {
        let open = |port: u16, text: &str| PlanStep::new(ChangeKind::OpenPort, text).about(port);
        let close = PlanStep::new(ChangeKind::ClosePort, "a").about(80);
        let mut plan = RunPlan::from_iter([open(80, "a"), open(80, "a"), open(443, "a"), close]);
        assert_eq!(plan.steps.len(), 3);

        let problem =
            |name, port, cause: &str| Problem::warning(cause).named(name).about(Topic::Port(port));
        let (x, y) = (ProblemName::PortTaken, ProblemName::PortChanges);
        for (name, port, cause) in [(x, 80, "a"), (x, 80, "b"), (x, 443, "a"), (y, 80, "a")] {
            plan.add_problem(problem(name, port, cause));
        }
        assert_eq!(plan.problems.len(), 3);
    }
}
