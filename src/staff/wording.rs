//! The plan and the report of the staff job, in words. Pure.

use std::collections::{BTreeMap, HashMap};

use jeton_api::json::staff_runs::{StaffChange, StaffChangeKind, StaffRun};
use jeton_api::json::verdict::AccessVerdict;
use jeton_api::json::ways_in::Verdict;
use jeton_core::text::counted;
use jeton_core::text::plain_text::one_line;
use jeton_core::token::UserName;
use jeton_mail::AdminNotice;

/// Returns the report of `changes`, with the `verdicts` on the blocked users.
pub(super) fn report(
    machine: &str,
    changes: &[StaffChange],
    verdicts: &HashMap<&UserName, AccessVerdict>,
) -> AdminNotice {
    let line = |one: &StaffChange| match (one.change, verdicts.get(&one.user)) {
        (StaffChangeKind::Blocked, Some(verdict)) => {
            format!("{}, {}", change(one), outcome(verdict))
        }
        _ => change(one),
    };
    let mut counts = BTreeMap::<_, usize>::new();
    for one in changes {
        *counts.entry(one.change).or_default() += 1;
    }
    let counts = counts.into_iter().map(|(kind, count)| format!("{count} {}", summary(kind)));
    AdminNotice {
        subject: format!("{machine}: {}", Vec::from_iter(counts).join(", ")),
        text: lines(changes.iter().map(line)),
    }
}

/// Returns what `run` would do, with a line for each user.
pub(super) fn plan(run: &StaffRun) -> String {
    let StaffRun { plan, invite, report } = run;
    let heading = format!(
        "The list names {} of {}. The plan invites {}, and blocks {}.",
        plan.matched,
        counted(plan.users, "user"),
        invite.len(),
        plan.block.len()
    );
    let invitations = invite.iter().map(|user| format!("Invite: {user}"));
    let blocks = plan.block.iter().map(|leaver| {
        format!("Block: {} ({}; {})", leaver.user, leaver.cause, counted(leaver.devices, "device"))
    });
    let is_deed = |one: &&StaffChange| {
        matches!(one.change, StaffChangeKind::Invited | StaffChangeKind::Blocked)
    };
    let others = report.changes.iter().filter(|one| !is_deed(one)).map(change);
    let undone = report.undone.iter().map(|one| format!("Undone: {} ({})", one.user, one.cause));
    lines([heading].into_iter().chain(invitations).chain(blocks).chain(others).chain(undone))
}

fn lines(lines: impl Iterator<Item = String>) -> String {
    lines.map(|line| one_line(&line) + "\n").collect()
}

fn change(StaffChange { user, change, detail }: &StaffChange) -> String {
    match change {
        StaffChangeKind::Invited => format!("Invited: {user}"),
        StaffChangeKind::Blocked => format!("Blocked: {user}"),
        StaffChangeKind::Leaves => format!("Leaves on {detail}: {user}"),
        StaffChangeKind::Stays => format!("No longer has a leaving date: {user}"),
        StaffChangeKind::Missing => {
            format!("Missing, and blocked if the next export agrees: {user}")
        }
        StaffChangeKind::Returned => format!("In the list again: {user}"),
        StaffChangeKind::Kept => format!("Kept, although {detail}: {user}"),
        StaffChangeKind::Differs => format!("Differs from the list: {user} ({detail})"),
    }
}

const fn summary(kind: StaffChangeKind) -> &'static str {
    match kind {
        StaffChangeKind::Invited => "invited",
        StaffChangeKind::Blocked => "blocked",
        StaffChangeKind::Leaves => "leaving",
        StaffChangeKind::Stays => "staying",
        StaffChangeKind::Missing => "missing",
        StaffChangeKind::Returned => "listed again",
        StaffChangeKind::Kept => "kept",
        StaffChangeKind::Differs => "listed differently",
    }
}

fn outcome(verdict: &AccessVerdict) -> String {
    let ways = verdict.open_ways.iter().map(|way| way.cause.as_str());
    match verdict.verdict {
        Verdict::Out => "who is out".to_owned(),
        Verdict::Unchecked => format!("but not all is checked: {}", verdict.doubts.join("; ")),
        Verdict::Open => format!("who can still connect: {}", Vec::from_iter(ways).join("; ")),
    }
}
