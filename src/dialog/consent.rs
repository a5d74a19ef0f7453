//! Shows a plan, and gets consent to it.

use jeton_core::failure::Failure;

use super::{Dialog, printable};
use crate::host::plan::{self, Due, RunPlan, StepId, StepOffer};

/// The question about a whole plan.
pub(crate) struct MainQuestion {
    pub(crate) text: &'static str,
    pub(crate) is_recommended: bool,
    pub(crate) hint_without_terminal: &'static str,
    pub(crate) hint_if_declined: &'static str,
}

impl MainQuestion {
    pub(crate) const fn go_ahead(is_recommended: bool) -> Self {
        Self {
            text: "Go ahead?",
            is_recommended,
            hint_without_terminal: "add --yes to carry out this plan",
            hint_if_declined: "`jeton setup --help` has the options",
        }
    }
}

/// The questions about a plan, in their order.
pub(crate) struct ConsentQuestions {
    /// The offers on which the answer to the main question may depend.
    pub(crate) before: Vec<StepOffer>,
    pub(crate) main: MainQuestion,
    /// An offer that matters only once the plan is accepted.
    pub(crate) after: Option<StepOffer>,
}

impl Default for ConsentQuestions {
    fn default() -> Self {
        Self { before: Vec::new(), main: MainQuestion::go_ahead(true), after: None }
    }
}

/// The changes of one plan that the administrator has accepted. Only [`Dialog::agree`] creates it.
#[derive(Debug)]
pub(crate) struct Consent {
    accepted: Vec<StepId>,
    /// The offers to which someone has said no.
    declined: Vec<StepId>,
}

impl Consent {
    pub(crate) fn covers(&self, change: &StepId) -> bool {
        self.accepted.contains(change)
    }

    pub(crate) fn has_declined(&self, change: &StepId) -> bool {
        self.declined.contains(change)
    }
}

impl Dialog<'_> {
    /// Shows `plan`, and asks. Returns `None` for a dry run, and an error without consent.
    pub(crate) fn agree(
        &mut self,
        plan: &RunPlan,
        questions: ConsentQuestions,
    ) -> Result<Option<Consent>, Failure> {
        self.show_plan(plan)?;
        if self.options.is_dry_run {
            // No stage will report these tasks, and they are part of what the run would mean.
            self.result.extend(plan.tasks_afterwards().cloned());
            return Ok(None);
        }

        let accepted = plan.changes().map(|step| step.id().clone()).collect();
        let mut consent = Consent { accepted, declined: Vec::new() };
        for offer in questions.before {
            self.offer(offer, &mut consent)?;
        }
        if plan.changes().any(|step| !self.accepted.contains(step.id())) {
            self.ask_main_question(&questions.main)?;
        }
        if let Some(offer) = questions.after {
            self.offer(offer, &mut consent)?;
        }
        self.accepted.extend_from_slice(&consent.accepted);
        Ok(Some(consent))
    }

    /// Shows the parts of `plan` that no earlier plan of this run had.
    pub(crate) fn show_plan(&mut self, plan: &RunPlan) -> Result<(), Failure> {
        let mut new = plan.clone();
        new.steps.retain(|step| !self.shown.contains(step));
        new.problems.retain(|problem| !self.shown.has_problem(problem));
        // The result shows the other tasks.
        new.steps.retain(|step| step.when_due().is_none_or(|due| due == Due::Before));

        new.notes().for_each(|note| self.say(note.text()));
        let items = new.items(self.options.is_verbose() || self.options.is_dry_run);
        if !items.is_empty() {
            let mut heading = "The plan".to_owned();
            if items != new.items(true) {
                heading += &format!(" ({} has the details)", self.options.details_option());
            }
            self.console.show(&printable(&format!("{heading}:\n- {}\n", items.join("\n- "))))?;
        }
        // Whatever might change the answer comes last, next to the question.
        new.problems.iter().for_each(|problem| self.say(&plan::paragraph(problem)));
        new.tasks(Due::Before).for_each(|task| self.say(task.text()));

        self.shown.append(new);
        Ok(())
    }

    fn ask_main_question(&self, question: &MainQuestion) -> Result<(), Failure> {
        if self.options.assumes_yes {
            return Ok(());
        }
        if !self.console.can_ask() {
            let what = "there is no terminal to ask, so nothing was changed";
            return Err(Failure::say(what, question.hint_without_terminal));
        }
        if self.console.yes_or_no(question.text, question.is_recommended)? {
            return Ok(());
        }
        Err(Failure::say("nothing was changed", question.hint_if_declined))
    }

    /// Asks about one change, and records the answer. `--yes` accepts no offer.
    fn offer(&mut self, offer: StepOffer, consent: &mut Consent) -> Result<(), Failure> {
        let answer = self.choose(&offer.reason, &offer.question, offer.is_recommended)?;
        if answer == Some(true) {
            consent.accepted.push(offer.step.id().clone());
            self.shown.add(offer.step);
            return Ok(());
        }
        consent.declined.extend(answer.map(|_| offer.step.id().clone()));
        offer.if_declined.map_or(Ok(()), Err)
    }
}
