//! One step of a plan, and the two forms of a list of changes. Pure.

use std::fmt::Display;

use jeton_core::problem::ProblemName;

use super::kind::{Due, StepKind, StepTopic};
use crate::host::wording;

/// Identifies a step, whatever its wording.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct StepId {
    pub(crate) kind: StepKind,
    /// The file, port, setting or key. It is empty for a kind that a run has only once.
    pub(crate) subject: String,
}

/// A change, a task or a note. Its texts may have several lines.
#[derive(Clone, Debug)]
pub(crate) struct PlanStep {
    id: StepId,
    text: String,
    /// The text of a change in the short plan; `None` if that plan leaves the change out.
    brief: Option<String>,
    /// When a task is due.
    due: Due,
    /// The name of the warning that a task resolves. A result then shows only the task.
    fixes: Option<ProblemName>,
}

impl PlanStep {
    /// Returns a step that is always shown. A task is due now.
    pub(crate) fn new(kind: impl Into<StepKind>, text: impl Into<String>) -> Self {
        let (id, text) = (StepId { kind: kind.into(), subject: String::new() }, text.into());
        Self { id, brief: Some(text.clone()), text, due: Due::Now, fixes: None }
    }

    /// Tells the step apart from others of its kind.
    pub(crate) fn about(self, subject: impl Display) -> Self {
        Self { id: StepId { subject: subject.to_string(), ..self.id }, ..self }
    }

    /// Gives a change a text of its own for the short plan.
    pub(crate) fn briefly(self, brief: impl Into<String>) -> Self {
        Self { brief: Some(brief.into()), ..self }
    }

    /// Leaves a change out of the short plan. It must not be the only step that names a secret, or
    /// an edit of one of the administrator's files.
    pub(crate) fn only_in_detail(self) -> Self {
        Self { brief: None, ..self }
    }

    /// Puts a `line` in front of the text of a task.
    pub(crate) fn after(self, line: &str) -> Self {
        Self { text: format!("{line}\n{}", self.text), ..self }
    }

    pub(crate) fn due(self, due: Due) -> Self {
        Self { due, ..self }
    }

    pub(crate) fn fixing(self, warning: ProblemName) -> Self {
        Self { fixes: Some(warning), ..self }
    }

    pub(crate) const fn id(&self) -> &StepId {
        &self.id
    }

    pub(crate) const fn kind(&self) -> StepKind {
        self.id.kind
    }

    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    /// Returns the topic, if this is a change.
    pub(crate) const fn topic(&self) -> Option<StepTopic> {
        if let StepKind::Change(kind) = self.id.kind { Some(kind.topic()) } else { None }
    }

    /// Returns when the step is due, if it is a task.
    pub(crate) const fn when_due(&self) -> Option<Due> {
        if let StepKind::Task(_) = self.id.kind { Some(self.due) } else { None }
    }

    pub(crate) fn fixes(&self, warning: &str) -> bool {
        self.fixes.is_some_and(|name| name.as_str() == warning)
    }
}

/// Returns the items for these `changes`. A plan that has only details shows them in both forms.
pub(super) fn items(mut changes: Vec<&PlanStep>, with_details: bool) -> Vec<String> {
    changes.sort_by_key(|step| step.topic());
    if with_details || changes.iter().all(|step| step.brief.is_none()) {
        return changes.into_iter().map(|step| step.text.clone()).collect();
    }

    changes.retain(|step| step.brief.is_some());
    changes.chunk_by(|one, next| share_item(one, next)).map(short_item).collect()
}

fn share_item(one: &PlanStep, next: &PlanStep) -> bool {
    one.topic() == next.topic()
        && !matches!(one.topic(), Some(StepTopic::Server | StepTopic::Other))
}

/// Joins the short texts of `steps`, on one line as far as they fit.
fn short_item(steps: &[&PlanStep]) -> String {
    let mut item = String::new();
    for part in steps.iter().filter_map(|step| step.brief.as_deref()) {
        if !item.is_empty() {
            item += if wording::has_room(&item, "- , and ,".len() + part.len()) {
                ", and "
            } else {
                ",\n  and "
            };
        }
        item += part;
    }
    item
}

#[cfg(test)]
mod tests {
    use super::super::ChangeKind::{AddLines, CreateCa, CreateNode, Join, ServeLinks, StartNode};
    use super::super::{RunPlan, TaskKind};
    use super::*;

    #[test]
    fn the_short_plan_has_one_item_for_each_topic_and_each_edit() {
        let plan = RunPlan::from_iter([
            PlanStep::new(StartNode, "start"),
            PlanStep::new(Join, "join"),
            PlanStep::new(AddLines, "edit a").about("a"),
            PlanStep::new(CreateNode, "create b and c").briefly("create keys"),
            PlanStep::new(ServeLinks, "listen").only_in_detail(),
            PlanStep::new(AddLines, "edit d").about("d"),
            PlanStep::new(CreateCa, "sign"),
            PlanStep::new(TaskKind::RenewDevices, "no change"),
        ]);
        assert_eq!(
            plan.items(false),
            ["create keys, and sign", "edit a", "edit d", "start", "join"]
        );
        assert_eq!(plan.items(true)[..4], ["create b and c", "sign", "listen", "edit a"]);
    }

    #[test]
    fn the_short_plan_is_empty_only_if_nothing_changes() {
        let plan = RunPlan::from_iter([PlanStep::new(ServeLinks, "listen").only_in_detail()]);
        assert_eq!(plan.items(false), ["listen"]);
        assert!(RunPlan::default().items(false).is_empty());
    }

    #[test]
    fn an_item_continues_on_the_next_line_before_column_100() {
        for (len, lines) in [(86, 1), (87, 2)] {
            let steps =
                [PlanStep::new(CreateNode, "x".repeat(len)), PlanStep::new(CreateCa, "sign")];
            assert_eq!(RunPlan::from_iter(steps).items(false)[0].lines().count(), lines);
        }
    }
}
