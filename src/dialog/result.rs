//! Collects what the stages of a run have to say at its end.

use jeton_core::failure::Failure;
use jeton_core::problem::Problem;

use super::proof::SetupProof;
use crate::diagnose::problems::KnownProblem;
use crate::host::plan::{Due, PlanStep, RunPlan};

#[derive(Default)]
pub(crate) struct RunResult {
    /// The notes, the tasks and the problems.
    pub(super) remarks: RunPlan,
    /// `Some` if the run has found nothing to change, with the problems that remain nevertheless.
    pub(super) obstacles: Option<Vec<KnownProblem>>,
    /// The checks of the finished machine; `None` if the run has not got that far.
    pub(crate) proof: Option<SetupProof>,
    /// The error with which the run ends, although all of its stages have run.
    pub(crate) failure: Option<Failure>,
}

impl RunResult {
    pub(crate) fn add(&mut self, step: PlanStep) {
        self.remarks.add(step);
    }

    /// Adds the `tasks`, except those that an earlier stage has already given in its own words.
    pub(crate) fn add_unless_given(&mut self, tasks: impl IntoIterator<Item = PlanStep>) {
        let mut new: RunPlan = tasks.into_iter().collect();
        new.steps.retain(|task| !self.remarks.has_step(task.id()));
        self.remarks.append(new);
    }

    pub(crate) fn add_problem(&mut self, problem: Problem) {
        self.remarks.add_problem(problem);
    }

    /// Returns `true` if the administrator has to do something before the machine works.
    pub(crate) fn has_required_tasks(&self) -> bool {
        self.remarks.tasks(Due::Now).next().is_some()
    }

    pub(crate) fn append(&mut self, remarks: RunPlan) {
        self.remarks.append(remarks);
    }

    pub(super) fn is_fixed_by_task(&self, name: &str) -> bool {
        self.remarks.steps.iter().any(|task| task.fixes(name))
    }
}

impl Extend<PlanStep> for RunResult {
    fn extend<T: IntoIterator<Item = PlanStep>>(&mut self, steps: T) {
        self.remarks.extend(steps);
    }
}
