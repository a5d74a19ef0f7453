//! What the staff job reports once, and what stays a problem until somebody settles it. Pure.

use std::collections::BTreeMap;

use jeton_api::json::staff_runs::{
    StaffChange, StaffChangeKind, StaffNote, StaffReport, UndoneStaffUser, UninvitedUser,
};
use jeton_api::mint::access_end::set_until_command;
use jeton_api::texts::humanize::{NAMED_MAX, first_names};
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::text::{counted, shell};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{
    RefusedStaffList, StaffDoubt, StaffFinding, StaffNews, StaffStanding, StaffUpdate, State,
};
use jeton_mint::time::local_time;

use crate::people::keeping::KeepRules;
use crate::people::person::must_be_out;

/// Returns the changes since the last success, and the users who are still undone.
pub fn since_last_success(state: &State) -> StaffReport {
    // A run may have ended before the block, and the list may have changed since.
    let is_true = |(user, news): &(&UserName, &StaffNews)| {
        **news != StaffNews::Blocked || state.access().blocked().contains(*user)
    };
    let open = open_findings(state).filter_map(|(user, finding)| undone(user, finding));
    StaffReport { changes: changes(state.staff().news().filter(is_true)), undone: open.collect() }
}

/// Returns what the ledger is to store about the joiners whose emails have `failed`.
pub fn failed_invitations(state: &State, failed: Vec<UninvitedUser>) -> Vec<StaffUpdate> {
    let update = |UninvitedUser { user, cause }| {
        let finding = Some(uninvited(state.staff().record(&user).finding.as_ref(), &cause));
        StaffUpdate { user, finding, invitation: None, news: Vec::new() }
    };
    failed.into_iter().map(update).collect()
}

/// Returns `staff-list-refused` and `staff-undone`, if they apply. `keep` is the present setting.
pub fn problems(state: &State, keep: &[UserName]) -> Vec<Problem> {
    let refused = state.staff().refusal().map(|RefusedStaffList { cause, remedy }| {
        let cause = format!("the staff job has refused its list, so leavers keep access: {cause}");
        Problem::fault(cause).named(ProblemName::StaffListRefused).with_remedy(remedy)
    });
    let keep = KeepRules::new(keep, &[]);
    let is_open = |(user, finding): &(&UserName, &StaffFinding)| {
        // A pattern does not keep a last day from taking effect.
        matches!(finding.standing, StaffStanding::Undone(StaffDoubt::Withdrawn(_)))
            || !keep.keeps(user)
    };
    let open = open_findings(state).filter(is_open).filter_map(|(user, it)| undone(user, it));
    refused.into_iter().chain(undone_problem(&Vec::from_iter(open))).collect()
}

/// Returns `staff-undone` for these users, unless there are none.
pub fn undone_problem(undone: &[UndoneStaffUser]) -> Option<Problem> {
    // A cut export or a stopped mail server gives hundreds of users the same cause.
    let mut by_cause = BTreeMap::<&str, Vec<&UndoneStaffUser>>::new();
    for one in undone {
        by_cause.entry(&one.cause).or_default().push(one);
    }
    let mut groups = Vec::from_iter(by_cause);
    groups.sort_by_key(|(_, users)| users.len());

    let (mut causes, mut remedies) = (Vec::new(), Vec::new());
    for (cause, users) in groups.iter().take(NAMED_MAX) {
        let names = Vec::from_iter(users.iter().map(|it| &it.user));
        causes.push(format!("{}: {cause}", first_names(&names)));
        let likewise = if names.len() > 1 { " (likewise for the others)" } else { "" };
        remedies.extend(users.first().map(|first| format!("{}{likewise}", first.remedy)));
    }
    remedies.push("`jeton staff` lists all of these users".to_owned());
    let count = counted(undone.len(), "user");
    let cause = format!("the staff job needs a decision about {count}: {}", causes.join("; "));
    let users = undone.iter().map(|it| it.user.clone()).collect();
    let problem = Problem::fault(cause).named(ProblemName::StaffUndone).of_users(users);
    (!undone.is_empty()).then(|| problem.with_remedy(remedies.join(". ")))
}

/// Returns what the job has last found about `user`.
pub fn note(state: &State, user: &UserName) -> Option<StaffNote> {
    let record = state.staff().record(user);
    let StaffFinding { standing, leaves, words } = record.finding.as_ref()?;
    let finding = match (standing, leaves) {
        (StaffStanding::Missing(_), _) => format!("{words}, and blocked if the next export agrees"),
        (StaffStanding::Left | StaffStanding::PastDate | StaffStanding::Gone, _) | (_, None) => {
            words.clone()
        }
        (_, Some(until)) => format!("{words}; leaves on {}", day_before(*until)),
    };
    Some(StaffNote { finding, since: record.since })
}

/// Returns the finding for a joiner who has got no link, in place of the one `before`.
pub(super) fn uninvited(before: Option<&StaffFinding>, cause: &str) -> StaffFinding {
    StaffFinding {
        standing: StaffStanding::Undone(StaffDoubt::Uninvited),
        leaves: before.and_then(|finding| finding.leaves),
        words: format!("has no invitation, because {cause}"),
    }
}

/// Returns the findings that no command has settled since the last run.
fn open_findings(state: &State) -> impl Iterator<Item = (&UserName, &StaffFinding)> {
    state.staff().records().filter_map(|(user, record)| {
        let finding = record.finding.as_ref()?;
        let StaffStanding::Undone(doubt) = finding.standing else { return None };
        let last_day = state.registry().access_until(user);
        let is_blocked = state.access().blocked().contains(user);
        let is_settled = match doubt {
            StaffDoubt::Back => !is_blocked,
            StaffDoubt::Withdrawn(until) => {
                is_blocked
                    || last_day != Some(until)
                    || !state.user_facts(user).is_last_day_from_table
            }
            StaffDoubt::NeverListed | StaffDoubt::Unblocked => is_blocked || last_day.is_some(),
            StaffDoubt::Unclear | StaffDoubt::Missing | StaffDoubt::Uninvited => {
                must_be_out(state, user)
            }
        };
        (!is_settled).then_some((user, finding))
    })
}

pub(super) fn undone(user: &UserName, finding: &StaffFinding) -> Option<UndoneStaffUser> {
    let StaffStanding::Undone(doubt) = finding.standing else { return None };
    let name = shell::operand(user.as_str());
    let if_left =
        format!("if {user} has left, run `jeton user block {name}`; if not, correct the list");
    let remedy = match doubt {
        StaffDoubt::Unclear | StaffDoubt::Missing => {
            format!("{if_left}, or add the name to `staff.keep`")
        }
        StaffDoubt::NeverListed | StaffDoubt::Unblocked => format!(
            "{if_left}, add the name to `staff.keep`, or run `{}`",
            set_until_command(user, "DAY")
        ),
        StaffDoubt::Back => {
            format!("if {user} is back, run `jeton user unblock {name}`; if not, correct the list")
        }
        StaffDoubt::Withdrawn(_) => format!(
            "to let the list decide about {user}, run `{}`",
            set_until_command(user, "never")
        ),
        StaffDoubt::Uninvited => format!(
            "remove the cause and run `jeton staff --yes`, or run `jeton mint {} --mail ADDRESS`",
            shell::option("--user", user.as_str())
        ),
    };
    Some(UndoneStaffUser { user: user.clone(), cause: finding.words.clone(), remedy })
}

/// Returns `news` in the order of a report.
pub(super) fn changes<'a>(
    news: impl Iterator<Item = (&'a UserName, &'a StaffNews)>,
) -> Vec<StaffChange> {
    let change = |(user, news): (&UserName, &StaffNews)| {
        let (change, detail) = match news {
            StaffNews::Invited => (StaffChangeKind::Invited, String::new()),
            StaffNews::Blocked => (StaffChangeKind::Blocked, String::new()),
            StaffNews::Leaves(until) => (StaffChangeKind::Leaves, day_before(*until)),
            StaffNews::Stays => (StaffChangeKind::Stays, String::new()),
            StaffNews::Missing => (StaffChangeKind::Missing, String::new()),
            StaffNews::Returned => (StaffChangeKind::Returned, String::new()),
            StaffNews::Kept(cells) => (StaffChangeKind::Kept, cells.clone()),
            StaffNews::Differs(words) => (StaffChangeKind::Differs, words.clone()),
        };
        StaffChange { user: user.clone(), change, detail }
    };
    let mut changes = Vec::from_iter(news.map(change));
    changes.sort_by_key(|one| one.change);
    changes
}

/// Returns the leaving date that ends at `until`.
fn day_before(until: UnixSeconds) -> String {
    local_time::day(until.minus(1)).strftime("%-d %B %Y").to_string()
}
