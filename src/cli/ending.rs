//! Shows an [`EndingPlan`], gets consent, carries it out, and fails if it leaves a user undone. Every
//! command that ends or limits the access of a named user runs through [`run`].

mod wording;

use std::io::{self, IsTerminal as _};

use jeton_access::people::ending::{EndingPlan, PlannedEnd};
use jeton_api::names::{NameQuestion, ResolvedName};
use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_core::token::{UnixSeconds, UserName};

pub(super) use self::wording::EndingCommand;
use super::terminal::{output, question};
use crate::client::{AdminClient, ClientError};

/// Why a plan may be carried out.
pub(super) enum Consent<'a> {
    /// The administrator has typed the names.
    Typed,
    /// The same, but a person at a terminal first confirms each unknown name that is near a user.
    TypedOrConfirmed,
    Derived(DerivedPlan<'a>),
}

/// A plan that comes from a table, and so needs `--yes`.
pub(super) struct DerivedPlan<'a> {
    pub(super) yes: bool,
    /// What to print before the plan; `None` if the command prints JSON instead.
    pub(super) heading: Option<String>,
    /// Why the plan must not be carried out.
    pub(super) refusal: Option<Failure>,
    pub(super) without_yes: WithoutYes<'a>,
}

/// What a command does if it only shows a plan that would change something.
pub(super) enum WithoutYes<'a> {
    Fail,
    Remark(&'a dyn Fn() -> String),
}

/// Returns whom `names` mean. If the service refuses to say, they mean themselves, because a failed
/// check must not keep anybody's access from ending. Rejects a pattern, because the command would
/// succeed without a change for the users who match it.
pub(super) fn resolve(
    node: &AdminClient,
    names: &[UserName],
    question: NameQuestion,
) -> Result<Vec<ResolvedName>, Failure> {
    match node.resolve_names(names, question) {
        // The change itself fails with these, and says why.
        Err(error @ ClientError::Refused { status: 401 | 403, .. }) => Err(error.into()),
        Err(error @ ClientError::Refused { .. }) => {
            output::warn(format!("jeton could not check the names for typos: {error}"));
            Ok(names.iter().map(|name| ResolvedName::unknown(name, question)).collect())
        }
        resolved => {
            let names = resolved?;
            let pattern = names.iter().find(|name| name.is_pattern());
            pattern.map(pattern_failure).map_or(Ok(names), Err)
        }
    }
}

fn pattern_failure(name: &ResolvedName) -> Failure {
    let meant = name.suggestion().map(|user| format!("did you mean {user}? ")).unwrap_or_default();
    Failure::say(
        format!("{} is no user, and this command accepts no patterns", name.user),
        format!("{meant}`jeton user list` lists the exact names; nothing was changed"),
    )
}

/// Runs `command` for one typed name, now or at `until`. `change` makes the change for the name to
/// act on.
pub(super) fn run_for(
    name: &[ResolvedName],
    until: Option<UnixSeconds>,
    command: EndingCommand,
    mut change: impl FnMut(&UserName) -> Result<(), Failure>,
) -> Result<(), Failure> {
    run(&mut EndingPlan::of_names(name, until), command, Consent::Typed, |plan| {
        plan.now.iter().chain(&plan.on_date).try_for_each(|end| change(&end.user))
    })
}

/// Runs `plan`. `carry_out` makes its changes, and may add what it learns to the undone users.
pub(super) fn run(
    plan: &mut EndingPlan,
    command: EndingCommand,
    consent: Consent<'_>,
    mut carry_out: impl FnMut(&mut EndingPlan) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let is_derived = matches!(consent, Consent::Derived(_));
    let carried_out = match consent {
        Consent::Derived(derived) => run_derived(plan, derived, carry_out),
        Consent::TypedOrConfirmed if question::is_possible() && io::stdout().is_terminal() => {
            run_confirmed(plan, &mut carry_out)
        }
        Consent::Typed | Consent::TypedOrConfirmed => run_typed(plan, &mut carry_out),
    };

    let undone = wording::undone(&plan.undone, command, is_derived.then(wording::own_command));
    match (carried_out, undone) {
        (Ok(()), undone) => undone.map_or(Ok(()), Err),
        (Err(failure), None) => Err(failure),
        (Err(failure), Some(undone)) => {
            output::report(&Problem::warning(undone.reason()).with_remedy(undone.hint()));
            Err(failure)
        }
    }
}

fn run_typed(
    plan: &mut EndingPlan,
    carry_out: &mut impl FnMut(&mut EndingPlan) -> Result<(), Failure>,
) -> Result<(), Failure> {
    for PlannedEnd { given, user, .. } in plan.now.iter().chain(&plan.on_date) {
        if given != user {
            output::remark(&format!("Reading {given} as {user}."));
        }
    }
    if plan.is_empty() { Ok(()) } else { carry_out(plan) }
}

fn run_confirmed(
    plan: &mut EndingPlan,
    carry_out: &mut impl FnMut(&mut EndingPlan) -> Result<(), Failure>,
) -> Result<(), Failure> {
    // An open question must not delay the block of the other users.
    let is_doubtful = |end: &mut PlannedEnd| !end.known && end.did_you_mean.is_some();
    let doubtful: Vec<_> = plan.now.extract_if(.., is_doubtful).collect();
    let first = run_typed(plan, carry_out);

    let (mut confirmed, mut declined) = (EndingPlan::default(), Vec::new());
    for end in doubtful {
        let Some(meant) = end.did_you_mean.clone() else { continue };
        let name = end.user.clone();
        plan.undone.retain(|undone| undone.near_name() != Some(&name));
        output::remark(&format!("jeton knows no user {name}. Did you mean {meant}?"));
        if question::confirm(&format!("Block the name {name} anyway?"))? {
            confirmed.now.push(end);
        } else {
            declined.push((name, meant));
        }
    }
    // The answers have settled who was meant, so whoever this leaves undone does not count.
    let second = run_typed(&mut confirmed, carry_out);
    first.and(second)?;
    wording::declined(&declined).map_or(Ok(()), Err)
}

fn run_derived(
    plan: &mut EndingPlan,
    derived: DerivedPlan<'_>,
    mut carry_out: impl FnMut(&mut EndingPlan) -> Result<(), Failure>,
) -> Result<(), Failure> {
    if let Some(heading) = &derived.heading {
        output::show(&wording::describe(heading, plan))?;
    }
    if let Some(refusal) = derived.refusal {
        // The list is probably the wrong one, so its doubts need no decision.
        plan.undone.clear();
        return Err(refusal);
    }
    plan.warnings.iter().for_each(output::warn);
    if plan.is_empty() {
        return Ok(());
    }
    if derived.yes {
        if derived.heading.is_some() {
            output::show("\n")?;
        }
        return carry_out(plan);
    }
    match derived.without_yes {
        WithoutYes::Fail if plan.undone.is_empty() => {
            Err(Failure::say("no one was blocked", "to carry out this plan, add --yes"))
        }
        // The command fails anyway, and its hint for the undone users is the more important one.
        WithoutYes::Fail => {
            output::remark("No one was blocked. To carry out this plan as it is, add --yes.");
            Ok(())
        }
        WithoutYes::Remark(remark) => {
            if !plan.now.is_empty() {
                output::remark(&remark());
            }
            Ok(())
        }
    }
}
