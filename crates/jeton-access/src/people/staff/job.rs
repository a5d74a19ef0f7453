//! The decision of `jeton staff`: one function of the list, the users, the stored findings and the date.
//! Pure.

use std::collections::{BTreeMap, HashSet};

use jeton_api::json::staff::{Leaver, StaffPlan};
use jeton_api::json::staff_runs::{NewStaffRun, StaffReport, StaffRun};
use jeton_core::token::UserName;
use jeton_ledger::{StaffFinding, StaffNews, StaffStanding, StaffUpdate, State};

use super::comparison::{StaffComparison, apply_thresholds, limit};
use super::joiners::{Belongings, Joiners};
use super::judgement::{JobJudgement, UserCase};
use super::report;
use crate::people::view::People;

/// What a run is to do, and what the ledger is to store before that.
#[derive(Debug)]
pub struct StaffDecision {
    pub run: StaffRun,
    /// Empty if nothing has changed.
    pub updates: Vec<StaffUpdate>,
}

/// The finding about each name that matters, and what to report.
type StaffFindings = BTreeMap<UserName, (StaffFinding, Vec<StaffNews>)>;

/// Decides one run. If its plan has a refusal, nothing is to be done or stored.
pub fn decide(people: &People, state: &State, run: &NewStaffRun) -> StaffDecision {
    let comparison = StaffComparison::new(people, state, &run.list);
    let (plan, mut findings) = judge_users(&comparison, run);
    if plan.refusal.is_some() {
        return StaffDecision {
            run: StaffRun { plan, ..StaffRun::default() },
            updates: Vec::new(),
        };
    }

    let belongings = Belongings::new(people, state);
    let mut joiners = Joiners::default();
    if run.invite {
        let leavers: HashSet<_> = plan.block.iter().map(|leaver| &leaver.user).collect();
        joiners = Joiners::find(&comparison, &belongings, run, &leavers);
        joiners.limit_to(limit(plan.users, run.invite_at_most));
    }
    for (name, cause) in joiners.uninvited {
        let (before, news) = findings.remove(&name).unzip();
        let finding = report::uninvited(before.as_ref(), &cause);
        findings.insert(name, (finding, news.unwrap_or_default()));
    }

    let news = findings.iter().flat_map(|(user, (_, news))| news.iter().map(move |it| (user, it)));
    let invited = joiners.invited.iter().map(|user| (user, &StaffNews::Invited));
    let undone = findings.iter().filter_map(|(user, (finding, _))| report::undone(user, finding));
    let report =
        StaffReport { changes: report::changes(news.chain(invited)), undone: undone.collect() };
    let updates = updates(findings, state, &belongings);
    StaffDecision { run: StaffRun { plan, invite: joiners.invited, report }, updates }
}

fn judge_users(comparison: &StaffComparison<'_>, run: &NewStaffRun) -> (StaffPlan, StaffFindings) {
    let (mut plan, mut findings) = (comparison.totals(), StaffFindings::new());
    let mut counted = 0;
    for user in &comparison.users {
        let record = comparison.state.staff().record(&user.person.name);
        let JobJudgement { finding, blocks, news } =
            UserCase { user, record, run, now: comparison.people.now }.judge();
        // A missing user counts once, with the first export, which is then refused as a whole.
        let was_counted = matches!(record.standing(), Some(StaffStanding::Missing(_)));
        let is_ending = blocks || matches!(finding.standing, StaffStanding::Missing(_));
        counted += usize::from(is_ending && !was_counted && user.counts_toward_limit(&run.list));
        if blocks {
            plan.block.push(Leaver { cause: finding.words.clone(), ..user.listed.leaver() });
        }
        findings.insert(user.person.name.clone(), (finding, news));
    }
    (apply_thresholds(plan, counted, run.list.at_most), findings)
}

/// Returns what the ledger does not have yet.
fn updates(
    findings: StaffFindings,
    state: &State,
    belongings: &Belongings<'_>,
) -> Vec<StaffUpdate> {
    let outdated = state.staff().records();
    let outdated =
        outdated.filter(|(user, it)| it.finding.is_some() && !findings.contains_key(user));
    let mut updates = Vec::from_iter(outdated.map(|(user, _)| StaffUpdate {
        user: user.clone(),
        finding: None,
        invitation: None,
        news: Vec::new(),
    }));
    for (user, (finding, news)) in findings {
        // Words have line numbers, which move with each export. Only a problem needs the latest.
        let is_stored = state.staff().record(&user).finding.as_ref().is_some_and(|stored| {
            (stored.standing, stored.leaves) == (finding.standing, finding.leaves)
                && (stored.words == finding.words
                    || !matches!(stored.standing, StaffStanding::Undone(_)))
        });
        let invitation = belongings.unnoted(&user);
        if !is_stored || invitation.is_some() || !news.is_empty() {
            updates.push(StaffUpdate { user, finding: Some(finding), invitation, news });
        }
    }
    updates
}
