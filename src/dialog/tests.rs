//! A terminal for tests, and the rules that the four commands share.

use std::cell::RefCell;
use std::collections::VecDeque;

use jeton_core::problem::{Problem, ProblemName, Topic};

use super::*;
use crate::diagnose::doctor::{CheckResult, DoctorCheck};
use crate::diagnose::problems::{KnownProblem, ProblemSource};
use crate::host::plan::{ChangeKind, Due, NoteKind, PlanStep, StepKind, StepOffer, TaskKind};

pub(crate) use super::proof::Ending;

/// A terminal at which someone gives prepared answers, and presses Enter after those.
#[derive(Default)]
pub(crate) struct ScriptedConsole {
    /// `None` stands for a pipe.
    answers: RefCell<Option<VecDeque<&'static str>>>,
    questions: RefCell<Vec<String>>,
    stdout: RefCell<String>,
    /// stdout, stderr and the questions, in their order.
    screen: RefCell<String>,
}

impl ScriptedConsole {
    pub(crate) fn answering(answers: &[&'static str]) -> Self {
        Self { answers: RefCell::new(Some(answers.iter().copied().collect())), ..Self::default() }
    }

    /// Runs a `command`, and returns all that it has said.
    pub(crate) fn record(
        self,
        options: DialogOptions,
        command: impl FnOnce(&mut Dialog<'_>) -> Result<(), Failure>,
    ) -> RunRecord {
        let mut dialog = Dialog::new(&self, options);
        let failure = command(&mut dialog).err();
        let checks = dialog.checks_to_show();
        let own = dialog.shown.problems.iter().chain(dialog.problems_to_show());
        let mut problems: Vec<_> =
            own.map(|it| it.name.map_or("", ProblemName::as_str).to_owned()).collect();
        problems.extend(dialog.obstacles_to_show(&checks).into_iter().map(|it| it.name.clone()));
        problems.extend(checks.into_iter().filter_map(|check| Some(check.reports?.name)));
        let has_tasks = dialog.result.has_required_tasks();
        assert!(self.answers.take().unwrap_or_default().is_empty(), "{}", self.screen.borrow());
        RunRecord {
            ending: dialog.result.proof.as_ref().map(|proof| proof.ending(has_tasks)),
            steps: [dialog.shown.steps, dialog.result.remarks.steps].concat(),
            problems,
            failure,
            questions: self.questions.take(),
            stdout: self.stdout.take(),
            screen: self.screen.take(),
        }
    }
}

impl Console for ScriptedConsole {
    fn show(&self, text: &str) -> Result<(), Failure> {
        self.stdout.borrow_mut().push_str(text);
        self.screen.borrow_mut().push_str(text);
        Ok(())
    }

    fn remark(&self, text: &str) {
        self.screen.borrow_mut().push_str(&format!("{text}\n"));
    }

    fn can_ask(&self) -> bool {
        self.answers.borrow().is_some()
    }

    fn ask(&self, question: &str) -> Result<String, Failure> {
        self.remark(question);
        self.questions.borrow_mut().push(question.to_owned());
        let answer = self.answers.borrow_mut().as_mut().expect("a question to a pipe").pop_front();
        Ok(answer.unwrap_or_default().to_owned())
    }

    fn yes_or_no(&self, question: &str, default: bool) -> Result<bool, Failure> {
        Ok(parse_yes_or_no(&self.ask(question)?, default).unwrap())
    }
}

/// What one run of a command has said.
pub(crate) struct RunRecord {
    /// The steps of its plans, and then those of its result.
    pub(crate) steps: Vec<PlanStep>,
    /// The name of each problem, as often as it was shown.
    pub(crate) problems: Vec<String>,
    pub(crate) ending: Option<Ending>,
    pub(crate) failure: Option<Failure>,
    pub(crate) questions: Vec<String>,
    pub(crate) stdout: String,
    pub(crate) screen: String,
}

impl RunRecord {
    #[track_caller]
    pub(crate) fn succeeded(self) -> Self {
        assert!(self.failure.is_none(), "{}{:?}", self.screen, self.failure);
        self
    }

    pub(crate) fn changes(&self) -> Vec<ChangeKind> {
        let kinds = self.steps.iter().map(PlanStep::kind);
        kinds
            .filter_map(|kind| if let StepKind::Change(it) = kind { Some(it) } else { None })
            .collect()
    }

    pub(crate) fn tasks(&self, due: Due) -> Vec<TaskKind> {
        let kinds =
            self.steps.iter().filter(|step| step.when_due() == Some(due)).map(PlanStep::kind);
        kinds
            .filter_map(|kind| if let StepKind::Task(it) = kind { Some(it) } else { None })
            .collect()
    }

    pub(crate) fn step(&self, kind: impl Into<StepKind>) -> Option<&PlanStep> {
        let kind = kind.into();
        self.steps.iter().find(|step| step.kind() == kind)
    }

    pub(crate) fn says_nothing_changes(&self) -> bool {
        self.stdout.lines().any(|line| line == "Nothing needs to change.")
    }
}

pub(crate) const YES: DialogOptions =
    DialogOptions { assumes_yes: true, is_dry_run: false, is_verbose: None };
const DRY_RUN: DialogOptions =
    DialogOptions { assumes_yes: false, is_dry_run: true, is_verbose: None };

fn opening(port: u16) -> PlanStep {
    PlanStep::new(ChangeKind::OpenPort, "open a port").about(port)
}

fn offering(port: u16, is_recommended: bool) -> ConsentQuestions {
    let (step, reason, question) = (opening(port), String::new(), "Open it?".to_owned());
    let offer = StepOffer { step, reason, question, is_recommended, if_declined: None };
    ConsentQuestions { after: Some(offer), ..ConsentQuestions::default() }
}

fn warning() -> Problem {
    Problem::warning("the cause").named(ProblemName::DiskFault).about(Topic::Port(80))
}

fn known(problem: Problem) -> KnownProblem {
    KnownProblem::new(ProblemSource::Machine, problem)
}

fn reporting(result: CheckResult, problem: Problem) -> SetupProof {
    let check = DoctorCheck::new(result, "service", problem.cause.clone());
    let checks = vec![DoctorCheck { reports: Some(known(problem).into()), ..check }];
    SetupProof { checks, ..SetupProof::default() }
}

#[test]
fn consent_needs_a_yes_or_the_option_and_an_offer_needs_an_answer() {
    let terminal = ScriptedConsole::answering;
    // The result says which of the plan and the offer are accepted, and if the offer is declined.
    for (console, options, expected) in [
        (terminal(&[]), DialogOptions::default(), Ok(Some([true, true, false]))),
        (terminal(&["y", "n"]), DialogOptions::default(), Ok(Some([true, false, true]))),
        (terminal(&["n"]), DialogOptions::default(), Err(())),
        (ScriptedConsole::default(), DialogOptions::default(), Err(())),
        (terminal(&[]), YES, Ok(Some([true, false, false]))),
        (terminal(&[]), DRY_RUN, Ok(None)),
        (ScriptedConsole::default(), DialogOptions { is_dry_run: true, ..YES }, Ok(None)),
    ] {
        let record = console.record(options, |dialog| {
            let consent = dialog.agree(&RunPlan::from_iter([opening(80)]), offering(443, true));
            let [planned, offered] = [80, 443].map(|port| opening(port).id().clone());
            let answers =
                |it: Consent| [it.covers(&planned), it.covers(&offered), it.has_declined(&offered)];
            assert_eq!(consent.map(|it| it.map(answers)).map_err(drop), expected);
            Ok(())
        });
        assert_eq!(record.stdout, "The plan:\n- open a port\n");
        assert!(record.questions.is_empty() || !(options.assumes_yes || options.is_dry_run));
    }
}

#[test]
fn a_later_plan_asks_again_only_for_another_change_even_if_it_has_the_same_words() {
    for (later, questions) in [(80, 1), (443, 2)] {
        let record = ScriptedConsole::answering(&[]).record(DialogOptions::default(), |dialog| {
            for port in [80, later] {
                dialog.agree(&RunPlan::from_iter([opening(port)]), ConsentQuestions::default())?;
            }
            Ok(())
        });
        assert_eq!((record.questions.len(), record.changes().len()), (questions, questions));
    }
}

#[test]
fn showing_a_plan_is_not_consent() {
    let record = ScriptedConsole::default().record(DialogOptions::default(), |dialog| {
        let plan = RunPlan::from_iter([opening(80)]);
        dialog.show_plan(&plan)?;
        dialog.agree(&plan, ConsentQuestions::default()).map(drop)
    });
    assert!(record.failure.is_some());
}

#[test]
fn a_warning_appears_once_whether_a_plan_a_check_or_a_task_tells_it() {
    let task = || PlanStep::new(TaskKind::OpenFirewall, "the cause").fixing(ProblemName::DiskFault);
    for (in_plan, has_task, is_obstacle) in
        [(false, false, false), (true, false, true), (false, true, true), (false, false, true)]
    {
        let record = ScriptedConsole::default().record(YES, |dialog| {
            let problems = Vec::from_iter(in_plan.then(warning));
            dialog.show_plan(&RunPlan { steps: Vec::new(), problems })?;
            dialog.result.extend(has_task.then(task));
            dialog.result.proof = Some(reporting(CheckResult::Warning, warning()));
            dialog.record_no_changes(|| Vec::from_iter(is_obstacle.then(|| known(warning()))));
            dialog.conclude(Ok(()))
        });
        assert_eq!(record.screen.matches("the cause").count(), 1, "{}", record.screen);
        assert!(record.failure.is_none() && !record.screen.contains("error"));
        assert_eq!(record.says_nothing_changes(), !is_obstacle);
    }
}

#[test]
fn a_problem_that_two_checks_and_the_service_report_appears_once() {
    let record = ScriptedConsole::default().record(YES, |dialog| {
        let failed = || Problem::fault("open the port").named(ProblemName::DiskFault);
        let mut proof = reporting(CheckResult::Fault, failed());
        let first = proof.checks[0].clone();
        proof.checks.push(DoctorCheck { name: "links", result: CheckResult::Warning, ..first });
        dialog.result.proof = Some(proof);
        dialog.record_no_changes(|| vec![known(failed())]);
        dialog.conclude(Ok(()))
    });
    assert_eq!(record.screen.matches("open the port").count(), 1, "{}", record.screen);
    assert!(!record.failure.unwrap().reason().contains("doctor"));
}

#[test]
fn an_error_of_the_checks_fails_the_run_and_keeps_its_tasks() {
    let record = ScriptedConsole::default().record(YES, |dialog| {
        dialog
            .result
            .add(PlanStep::new(TaskKind::OpenFirewall, "open it").fixing(ProblemName::DiskFault));
        dialog.result.proof = Some(reporting(
            CheckResult::Fault,
            Problem::fault("broken").named(ProblemName::DiskFault),
        ));
        dialog.record_no_changes(Vec::new);
        dialog.conclude(Ok(()))
    });
    assert!(record.failure.is_some() && !record.says_nothing_changes());
    assert!(
        record.screen.contains("broken") && record.screen.ends_with("open it\n"),
        "{}",
        record.screen
    );
}

#[test]
fn says_that_nothing_changes_only_if_no_stage_had_a_change() {
    for has_change in [false, true] {
        let record = ScriptedConsole::default().record(YES, |dialog| {
            dialog.agree(
                &has_change.then(|| opening(80)).into_iter().collect(),
                ConsentQuestions::default(),
            )?;
            dialog.record_no_changes(Vec::new);
            dialog.conclude(Ok(()))
        });
        assert_eq!(record.says_nothing_changes(), !has_change);
    }
}

#[test]
fn required_tasks_are_nearest_to_a_last_paragraph_of_at_most_five_lines() {
    for (lines, last_lines) in [(1, 5), (2, 2)] {
        let record = ScriptedConsole::default().record(YES, |dialog| {
            dialog.result.extend([
                PlanStep::new(TaskKind::OpenFirewall, vec!["now"; lines].join("\n")),
                PlanStep::new(TaskKind::ChooseVoters, "later").due(Due::Later),
                PlanStep::new(NoteKind::Restored, "note"),
            ]);
            let admin_link = Some("admin".to_owned());
            dialog.result.proof = Some(SetupProof { admin_link, ..SetupProof::default() });
            dialog.conclude(Ok(()))
        });
        let words: Vec<_> = record.screen.split_whitespace().take(3).collect();
        assert_eq!(
            (words, record.ending),
            (vec!["note", "later", "now"], Some(Ending::TasksRemain))
        );
        assert_eq!(record.screen.trim().rsplit("\n\n").next().unwrap().lines().count(), last_lines);
    }
}

#[test]
fn a_text_from_another_node_cannot_steer_the_terminal() {
    let record = ScriptedConsole::default().record(YES, |dialog| {
        let step = PlanStep::new(ChangeKind::TakeFile, "a\x1b[2J\n  b");
        dialog
            .show_plan(&RunPlan { steps: vec![step], problems: vec![Problem::warning("\x1b[2J")] })
    });
    assert!(!record.screen.contains('\x1b') && record.screen.contains("\n  b"));
}
