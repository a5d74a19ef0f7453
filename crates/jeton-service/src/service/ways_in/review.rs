//! The ways in and the connections of users who must be out, as problems for `jeton status` and the
//! pages.

use std::collections::BTreeMap;
use std::time::Duration;

use jeton_core::problem::Problem;
use jeton_core::text::{counted, shell};
use jeton_core::token::UserName;
use jeton_ledger::{LastDay, LastDayState};
use tokio::time::Instant;

use super::access_view::{AccessView, OtherNames};
use super::net::{is_recent, revocation_times};
use crate::base::api::connections::SocketState;
use crate::base::api::ways_in::WayIn;
use crate::people::connections::{ServerTunnels, TunnelClaim, TunnelSurvey};
use crate::people::verdict::{JudgedUser, VerdictFacts, VerdictSubject, decide};
use crate::people::ways_in::NAME_IT;
use crate::people::{Device, People, Person};
use crate::service::Service;

/// How long a list of problems waits for the closing of a tunnel.
const CLOSED_WITHIN: Duration = Duration::from_secs(2);

/// The most warnings about blocks that could not be checked.
const DOUBTS_MAX: usize = 20;

/// The names under which `docs/reference/problems.md` explains the problems.
const WAY_IN_OPEN: &str = "way-in-open";
const CONNECTED: &str = "blocked-user-connected";
const UNCHECKED: &str = "block-unchecked";
const NOT_NAMED: &str = "server-not-named";
const LAST_DAY_HELD: &str = "last-day-held";

fn named(name: &'static str, problem: Problem, remedy: impl Into<String>) -> Problem {
    Problem { name: Some(name), ..problem.with_remedy(remedy) }
}

impl Service {
    /// Returns what is wrong with the access of users who must be out and of revoked devices, each
    /// with its user, and the servers that no setting names. None of it affects downloads.
    pub(crate) async fn access_faults(&self, people: &People) -> Vec<(Option<UserName>, Problem)> {
        let shut_out: Vec<_> = people.users().filter(|person| person.must_be_out()).collect();
        let names = shut_out.iter().map(|person| person.name.clone()).collect();
        // This fails only if the node is stopping.
        let Ok(view) = self.access_view(people, names).await else { return Vec::new() };

        let mut lists = self.people_sources.connections.tunnels(None);
        if !shut_out.is_empty() && self.close_tunnels(people, &lists, None) > 0 {
            self.tunnels_after_closing(&view, None, Some(Instant::now() + CLOSED_WITHIN)).await;
            lists = self.people_sources.connections.tunnels(None);
        }
        let survey = TunnelSurvey::new(people, &lists);

        let mut problems = Vec::new();
        for person in people.users() {
            let own = open_way_faults(&view, person).into_iter();
            let own = own.chain(self.connection_fault(&survey, person));
            let own = own.chain(held_last_day(&view, person));
            problems.extend(own.map(|problem| (Some(person.name.clone()), problem)));
        }
        let doubts = self.doubt_warnings(&view, &survey, &shut_out);
        let unnamed = view.facts.unnamed.iter().map(|server| {
            let cause = format!("{} trusts the same CA, but no setting names it", server.label());
            named(NOT_NAMED, Problem::warning(cause), NAME_IT)
        });
        problems.extend(doubts.into_iter().chain(unnamed).map(|problem| (None, problem)));
        problems
    }

    fn connection_fault(&self, survey: &TunnelSurvey<'_>, person: &Person) -> Option<Problem> {
        if !person.must_be_out() {
            return None;
        }
        let user = &person.name;
        let own = survey.claimed(user, TunnelClaim::Own);
        if let Some(found) = own.iter().find(|found| !found.tunnel.is_closed) {
            let list = survey.servers.iter().find(|list| list.server == found.server);
            let cause = format!("{} is connected to {}", standing(person), found.server);
            return Some(named(CONNECTED, Problem::fault(cause), closing_remedy(list)));
        }

        let cause = self.intrusions.lock().after_block(user, self.now())?.describe(user);
        let remedy = "the server's log has the certificate or the login that it admitted; revoke or \
                      disable that. This fault ends after a day";
        Some(named(CONNECTED, Problem::fault(cause), remedy))
    }

    /// Returns what the verdicts of recent blocks could not check. A password that may work with a
    /// shared profile stays a warning until the administrator has closed it.
    fn doubt_warnings(
        &self,
        view: &AccessView<'_>,
        survey: &TunnelSurvey<'_>,
        shut_out: &[&Person],
    ) -> Vec<Problem> {
        let revoked_at = revocation_times(&self.ledger.copy().state);
        let names = OtherNames::new(view.people);
        let mut users_by_doubt = BTreeMap::<String, Vec<&UserName>>::new();
        for user in shut_out.iter().map(|person| &person.name) {
            let doubts = if is_recent(revoked_at.get(user), view.people.now) {
                recent_doubts(
                    view,
                    survey,
                    JudgedUser { is_known: true, ..names.judged_user(user) },
                )
            } else {
                Vec::from_iter(view.shared_profile_doubt(user))
            };
            for doubt in doubts {
                users_by_doubt.entry(doubt).or_default().push(user);
            }
        }

        // These have problems of their own.
        for doubt in view.facts.unnamed_doubts().chain(view.people.pki_doubts.iter().cloned()) {
            users_by_doubt.remove(&doubt);
        }
        let warning = |(doubt, users): (String, Vec<&UserName>)| {
            let whose = match users.as_slice() {
                [only] => only.to_string(),
                several => counted(several.len(), "user"),
            };
            let cause = format!("jeton could not check that the block of {whose} holds: {doubt}");
            named(UNCHECKED, Problem::warning(cause), "`jeton user block NAME` checks again")
        };
        users_by_doubt.into_iter().take(DOUBTS_MAX).map(warning).collect()
    }
}

/// Returns the doubts of a verdict about `user`. What the servers confirm has problems of its own.
fn recent_doubts(
    view: &AccessView<'_>,
    survey: &TunnelSurvey<'_>,
    user: JudgedUser,
) -> Vec<String> {
    let own = survey.claimed(&user.name, TunnelClaim::Own);
    let mut tunnels = survey.checks(&user.name, |it| own.iter().all(|own| own.tunnel != it));
    for (check, list) in tunnels.iter_mut().zip(survey.servers) {
        // A current list shows whether the user is connected, even if it is from a status file.
        if list.tunnels.is_some() {
            check.socket = Some(SocketState::Answered);
        }
    }
    let facts = VerdictFacts { tunnels, ..VerdictFacts::from(view.judge(&user.name)) };
    decide(&VerdictSubject::User(user), facts).doubts
}

fn closing_remedy(list: Option<&ServerTunnels>) -> String {
    match list.and_then(|list| list.socket.as_ref()) {
        Some(SocketState::Unusable(why)) => why.clone(),
        Some(SocketState::Held { cause, remedy }) => format!("{cause}: {remedy}"),
        Some(SocketState::Answered) | None => {
            "if jeton does not close the connection within a minute, restart the server".to_owned()
        }
    }
}

fn standing(person: &Person) -> String {
    let state = if person.is_blocked { "blocked" } else { "past the last day of access" };
    format!("{} is {state}, but", person.name)
}

/// Returns the devices that were revoked through jeton. A finding covers what only the PKI revoked.
fn revoked_devices(person: &Person) -> impl Iterator<Item = &Device> {
    person.devices.iter().filter(|device| {
        device.revocation_request.is_some()
            || (device.revoked_at.is_some() && device.created_at.is_some())
    })
}

fn open_way_faults(view: &AccessView<'_>, person: &Person) -> Vec<Problem> {
    let user = &person.name;
    let mut ways = if person.must_be_out() {
        view.judge(user).open_ways
    } else {
        revoked_devices(person).flat_map(|device| view.judge_device(user, device.id)).collect()
    };
    ways.dedup();

    let fault = |way: WayIn| {
        let subject = if person.must_be_out() {
            standing(person)
        } else {
            format!("a revoked device of {user}")
        };
        let cause = format!("{subject} can still connect: {}", way.cause);
        named(WAY_IN_OPEN, Problem::fault(cause), way.remedy)
    };
    ways.into_iter().map(fault).collect()
}

fn held_last_day(view: &AccessView<'_>, person: &Person) -> Option<Problem> {
    let Some(LastDay { until, state: LastDayState::Held }) = person.settings.last_day else {
        return None;
    };
    if person.is_blocked {
        return None;
    }

    let user = &person.name;
    let problem = Problem::fault(format!(
        "the clock has jumped past the last day of {user}, {until}, so jeton refuses the user's \
         links but has revoked no device"
    ));
    let remedy = format!(
        "if the clock is right, run `{}`; otherwise correct the clock, and set the date again",
        view.facts.command("user confirm-last-day", &shell::operand(user.as_str()))
    );
    Some(named(LAST_DAY_HELD, problem, remedy))
}
