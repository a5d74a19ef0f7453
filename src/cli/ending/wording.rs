//! The texts of a plan that ends access.

use std::collections::HashSet;
use std::env;

use jeton_access::people::ending::{EndingPlan, PlannedEnd, UndoneEnd, UndoneReason};
use jeton_api::mint::access_end::set_until_command;
use jeton_api::texts::humanize::NAMED_MAX;
use jeton_core::failure::Failure;
use jeton_core::text::{counted, shell};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_mint::time::local_time;
use jeton_openvpn::findings::some_of;

/// The command that runs a plan. A hint repeats it for the user who was meant.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(in crate::cli) enum EndingCommand {
    Block,
    SetLastDay,
    RevokeLinks,
    RevokeDevices,
    DenyAutologin,
}

/// Returns the plan with a line for each user, after the `heading`.
pub(super) fn describe(heading: &str, plan: &EndingPlan) -> String {
    let last_days = match plan.on_date.len() {
        0 => String::new(),
        count => format!(", and sets {}", counted(count, "last day")),
    };
    let blocks = counted(plan.now.len(), "user");
    let mut lines = vec![format!("{heading}The plan blocks {blocks}{last_days}.")];
    lines.extend(plan.now.iter().chain(&plan.on_date).map(planned));
    for user in &plan.unfinished {
        lines.push(format!("  finish {user}: blocked before, but not known to be out"));
    }
    let undone = plan.undone.iter().map(|undone| (&undone.user, &undone.cause));
    for (user, why) in plan.unchanged.iter().map(|(user, why)| (user, why)).chain(undone) {
        lines.push(format!("  keep {user}: {why}"));
    }
    lines.join("\n") + "\n"
}

fn planned(PlannedEnd { user, known, devices, until, cause, .. }: &PlannedEnd) -> String {
    let action = match until {
        Some(until) => format!("last day for {user}, {}", local_time::on_paper(*until)),
        None => format!("block {user}"),
    };
    let cause = cause.as_ref().map(|cause| format!("{cause}; ")).unwrap_or_default();
    let holdings = if *known { counted(*devices, "device") } else { "no such user".to_owned() };
    format!("  {action}: {cause}{holdings}")
}

/// Returns the failure that names the `undone` users, with the ways to decide about them. `repeat` is
/// the running command, if it accepts `--keep`.
pub(super) fn undone(
    undone: &[UndoneEnd],
    command: EndingCommand,
    repeat: Option<String>,
) -> Option<Failure> {
    let named = undone.get(..NAMED_MAX).unwrap_or(undone);
    let (withdrawn, in_doubt): (Vec<_>, Vec<_>) =
        named.iter().partition(|it| it.reason == UndoneReason::Withdrawn);
    let (near, others): (Vec<&UndoneEnd>, Vec<_>) =
        in_doubt.iter().copied().partition(|it| it.near_name().is_some());
    let mut causes = Vec::from_iter(withdrawn.iter().map(|it| format!("{} {}", it.user, it.cause)));
    causes.extend(near.iter().map(|undone| undone.cause.clone()));
    let mut hints = Vec::new();
    if !withdrawn.is_empty() {
        hints.push(
            "a table never postpones a last day. To keep one instead, set it again with `jeton user \
             set NAME --until DAY`"
                .to_owned(),
        );
    }
    if undone.iter().any(|it| matches!(it.reason, UndoneReason::Near { has_domain: true, .. })) {
        hints.extend(repeat.as_ref().map(|_| {
            "if the table has the users' names with a domain, add --drop-domain".to_owned()
        }));
    }

    // A command to paste must not end the access of several users for one name.
    let mut names = HashSet::new();
    for UndoneEnd { user, reason, .. } in near {
        if let UndoneReason::Near { name, until, .. } = reason
            && names.insert(name)
        {
            hints.push(if_meant(user, command, *until));
        }
    }
    if !others.is_empty() {
        let each = Vec::from_iter(others.iter().map(|it| format!("{}: {}", it.user, it.cause)));
        causes
            .push(format!("jeton cannot tell whether these users have left: {}", each.join("; ")));
        let users = Vec::from_iter(others.iter().map(|undone| undone.user.as_str()));
        hints.push(format!("if they have left, run `jeton user block {}`", operands(&users)));
    }
    if undone.len() > named.len() {
        causes.push(format!("and {} more", undone.len() - named.len()));
    }
    if undone.iter().any(|undone| undone.reason == UndoneReason::Reissued) {
        hints.push("if a new certificate is someone else's, give it to that user with `jeton device assign`".to_owned());
    }
    if let Some(repeat) = repeat.filter(|_| !in_doubt.is_empty()) {
        let keep =
            Vec::from_iter(in_doubt.iter().map(|it| shell::option("--keep", it.user.as_str())));
        hints
            .push(format!("if they stay, correct the table, or run `{repeat} {}`", keep.join(" ")));
    }
    (!undone.is_empty()).then(|| Failure::say(causes.join("; "), hints.join("; ")))
}

/// Returns the failure for the names that the administrator has chosen not to block, each with the
/// user who may have been meant.
pub(super) fn declined(names: &[(UserName, UserName)]) -> Option<Failure> {
    let (_, meant) = names.first()?;
    let cause = format!("not blocked: {}", some_of(names.iter().map(|(name, _)| name.as_str())));
    Some(Failure::say(cause, if_meant(meant, EndingCommand::Block, None)))
}

fn if_meant(user: &UserName, command: EndingCommand, until: Option<UnixSeconds>) -> String {
    let (operand, option) = (shell::operand(user.as_str()), shell::option("--user", user.as_str()));
    let command = match (command, until) {
        (_, Some(until)) => set_until_command(user, until),
        (EndingCommand::Block | EndingCommand::SetLastDay, None) => {
            format!("jeton user block {operand}")
        }
        (EndingCommand::RevokeLinks, None) => format!("jeton revoke {option}"),
        (EndingCommand::RevokeDevices, None) => format!("jeton revoke --downloads {option}"),
        (EndingCommand::DenyAutologin, None) => format!("jeton user deny-autologin {operand}"),
    };
    format!("if you meant {user}, run `{command}`")
}

fn operands(names: &[&str]) -> String {
    let end_of_options = names.iter().any(|name| name.starts_with('-')).then(|| "--".to_owned());
    let words = end_of_options.into_iter().chain(names.iter().map(|name| shell::word(name)));
    Vec::from_iter(words).join(" ")
}

/// Returns the command line of this process.
pub(super) fn own_command() -> String {
    let words = env::args_os().skip(1).map(|word| shell::word(&word.to_string_lossy()));
    format!("jeton {}", Vec::from_iter(words).join(" "))
}
