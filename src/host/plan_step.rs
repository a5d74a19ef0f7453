//! The steps of a plan, and its two forms: every step, or one item for each topic. Pure.

use super::wording;

/// What a step is about, in the order of a plan.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum StepTopic {
    /// jeton's own settings and keys.
    Keys,
    /// The files from which jeton makes profiles.
    Template,
    /// What the service can read.
    Secrets,
    /// The service, and the certificate of its links.
    Links,
    /// The ports that jeton opens.
    Firewall,
    /// How the VPN server tells devices apart.
    Devices,
    /// An edit of a file of the VPN server. Each edit is an item of its own.
    Server,
    /// The files to which jeton writes revocations.
    Revocations,
}

/// One change that `jeton setup` makes. Its texts may have several lines.
#[derive(Clone, Debug)]
pub(crate) struct PlanStep {
    topic: StepTopic,
    text: String,
    /// The text for the short plan; `None` if that plan leaves the step out.
    brief: Option<String>,
}

impl PlanStep {
    /// Returns a step that both forms show.
    pub(crate) fn new(topic: StepTopic, text: impl Into<String>) -> Self {
        let text = text.into();
        Self { topic, brief: Some(text.clone()), text }
    }

    /// Returns a step that the short plan leaves out. It must not be the only step that names a
    /// secret, or an edit of a file of the administrator.
    pub(crate) fn detail(topic: StepTopic, text: impl Into<String>) -> Self {
        Self { topic, text: text.into(), brief: None }
    }

    pub(crate) fn is_about(&self, topic: StepTopic) -> bool {
        self.topic == topic
    }

    /// Gives the step a text of its own for the short plan.
    pub(crate) fn briefly(self, brief: impl Into<String>) -> Self {
        Self { brief: Some(brief.into()), ..self }
    }
}

/// Returns the items of a plan. A plan that has only details shows them in both forms.
pub(crate) fn items(steps: &[PlanStep], with_details: bool) -> Vec<String> {
    let mut steps: Vec<_> = steps.iter().collect();
    steps.sort_by_key(|step| step.topic);
    if with_details || steps.iter().all(|step| step.brief.is_none()) {
        return steps.into_iter().map(|step| step.text.clone()).collect();
    }

    steps.retain(|step| step.brief.is_some());
    steps
        .chunk_by(|one, next| one.topic == next.topic && one.topic != StepTopic::Server)
        .map(short_item)
        .collect()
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
    use super::StepTopic::{Keys, Links, Server};
    use super::*;

    #[test]
    fn the_short_plan_has_one_item_for_each_topic_and_each_edit() {
        let steps = [
            PlanStep::new(Server, "edit a"),
            PlanStep::new(Keys, "create b and c").briefly("create keys"),
            PlanStep::detail(Links, "listen"),
            PlanStep::new(Server, "edit d"),
            PlanStep::new(Keys, "sign"),
        ];
        assert_eq!(items(&steps, false), ["create keys, and sign", "edit a", "edit d"]);
        assert_eq!(items(&steps, true), ["create b and c", "sign", "listen", "edit a", "edit d"]);
    }

    #[test]
    fn the_short_plan_is_empty_only_if_nothing_changes() {
        assert_eq!(items(&[PlanStep::detail(Links, "listen")], false), ["listen"]);
        assert!(items(&[], false).is_empty());
    }

    #[test]
    fn an_item_continues_on_the_next_line_before_column_100() {
        for (len, lines) in [(86, 1), (87, 2)] {
            let steps = [PlanStep::new(Keys, "x".repeat(len)), PlanStep::new(Keys, "sign")];
            assert_eq!(items(&steps, false)[0].lines().count(), lines);
        }
    }
}
