//! The ways in and the connections of users who must be out, as problems for `jeton status` and the
//! pages.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jeton_core::problem::{Level, Problem};
use jeton_core::text::plain_fields::plain;
use jeton_core::text::{counted, shell};
use jeton_core::token::UserName;
use jeton_ledger::{LastDay, LastDayState, NodeId};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::access_view::{AccessView, OtherNames};
use super::decide::survey::TunnelSurvey;
use super::witnesses::WitnessAnswers;
use crate::access::decide::NAME_IT;
use crate::access::decide::node_verdict::at_node;
use crate::access::decide::verdict::{JudgedUser, VerdictFacts, VerdictSubject, decide};
use crate::api::connections::SocketState;
use crate::api::ways_in::{WayIn, WayInKind};
use crate::peers::calls::NodeTopic;
use crate::people::connections::{ServerTunnels, TunnelClaim};
use crate::people::{People, Person, ViewOf, ViewScope};
use crate::service::{Service, ServiceError};

/// How long a list of problems waits for the closing of a tunnel.
const CLOSED_WITHIN: Duration = Duration::from_secs(2);

/// How long it waits for the problems of another node.
const ANSWERED_WITHIN: Duration = Duration::from_secs(3);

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

/// A problem as another node sends it.
#[derive(Deserialize, Serialize)]
pub(crate) struct NodeProblem {
    user: Option<UserName>,
    name: String,
    is_fault: bool,
    #[serde(deserialize_with = "plain")]
    cause: String,
    #[serde(deserialize_with = "plain")]
    remedy: String,
}

impl NodeProblem {
    fn new((user, problem): (Option<UserName>, Problem)) -> Self {
        Self {
            user,
            name: problem.name.unwrap_or_default().to_owned(),
            is_fault: problem.is_fault(),
            cause: problem.cause,
            remedy: problem.remedy.unwrap_or_default(),
        }
    }

    /// Returns the problem of the node with this `address`; `None` if each node finds it by itself.
    fn at(self, address: &str) -> Option<(Option<UserName>, Problem)> {
        let name = [WAY_IN_OPEN, CONNECTED, UNCHECKED, NOT_NAMED]
            .into_iter()
            .find(|name| *name == self.name)?;
        let level = if self.is_fault { Level::Fault } else { Level::Warning };
        let problem = Problem::new(level, self.cause);
        Some((self.user, named(name, problem, at_node(address, &self.remedy))))
    }
}

impl Service {
    /// Returns what is wrong with the access of users who must be out and of revoked devices, each
    /// with its user, and the servers that no setting names. None of it affects downloads.
    pub(crate) async fn access_faults(&self, people: &People) -> Vec<(Option<UserName>, Problem)> {
        self.faults_on_all_nodes(people, None).await
    }

    /// Returns those of [`Self::access_faults`] that are about `person`, whom `people` covers.
    pub(crate) async fn faults_of(
        &self,
        people: &People,
        person: &Person,
    ) -> Vec<(Option<UserName>, Problem)> {
        if !person.may_have_faults() {
            return Vec::new();
        }
        let mut faults = self.faults_on_all_nodes(people, Some(&person.name)).await;
        faults.retain(|(user, _)| user.as_ref() == Some(&person.name));
        faults
    }

    /// The other nodes may leave out what is not `about` that user.
    async fn faults_on_all_nodes(
        &self,
        people: &People,
        about: Option<&UserName>,
    ) -> Vec<(Option<UserName>, Problem)> {
        let heard: WitnessAnswers<Vec<NodeProblem>> =
            self.ask_witnesses(NodeTopic::AccessProblems, &about, ANSWERED_WITHIN).await;
        let mut problems = self.own_access_faults(people, &heard.covered()).await;
        let own: BTreeSet<_> = problems.iter().map(|(_, problem)| problem.cause.clone()).collect();
        for (node, theirs) in heard.answers {
            let others = theirs.into_iter().filter(|problem| !own.contains(&problem.cause));
            problems.extend(others.filter_map(|problem| problem.at(&node.address)));
        }
        problems
    }

    /// Returns the same without asking another node. The nodes beside VPN servers have the rest in
    /// their own metrics.
    pub(crate) async fn unasked_access_faults(
        &self,
        people: &People,
    ) -> Vec<(Option<UserName>, Problem)> {
        let covered = self.known_witnesses().iter().map(|node| node.node_id).collect();
        self.own_access_faults(people, &covered).await
    }

    /// Returns the problems by this machine, of all users or at least those `about` one; `None` if it
    /// has no VPN server.
    pub(crate) async fn answer_about_problems(
        &self,
        about: Option<UserName>,
    ) -> Result<Option<Vec<NodeProblem>>, ServiceError> {
        if !self.access_sources.is_beside_server() {
            return Ok(None);
        }
        // The look closes the tunnels of blocked users, and a stale node may be wrong about them.
        if self.ledger.status().staleness.is_stale() {
            return Err(ServiceError::behind());
        }
        let of = about.map_or(ViewOf::All, |user| ViewOf::users([&user]));
        let people = self.people_of(ViewScope::Devices, of).await?;
        let problems = self.own_access_faults(&people, &self.other_node_ids()).await;
        Ok(Some(problems.into_iter().map(NodeProblem::new).collect()))
    }

    /// Returns the problems that this node finds. The nodes in `covered` speak for their own servers.
    async fn own_access_faults(
        &self,
        people: &People,
        covered: &BTreeSet<NodeId>,
    ) -> Vec<(Option<UserName>, Problem)> {
        let shut_out: Vec<_> = people.users().filter(|person| person.must_be_out()).collect();
        let names = shut_out.iter().map(|person| person.name.clone()).collect();
        // This fails only if the node is stopping.
        let Ok(view) = self.access_view(people, names, covered).await else { return Vec::new() };

        let mut lists = self.people_sources.connections.tunnels(None);
        let mut owners = self.tunnel_owners(people, &lists).await;
        if !shut_out.is_empty() && self.close_tunnels(&owners, &lists, None) > 0 {
            self.tunnels_after_closing(&view, None, Some(Instant::now() + CLOSED_WITHIN)).await;
            lists = self.people_sources.connections.tunnels(None);
            owners = self.tunnel_owners(people, &lists).await;
        }
        let survey = TunnelSurvey::new(&owners, &lists);

        let mut problems = Vec::new();
        for person in people.users().filter(|person| person.may_have_faults()) {
            let own = open_way_faults(&view, person).into_iter();
            let own = own.chain(self.connection_fault(&survey, person));
            let own = own.chain(held_last_day(&view, person));
            problems.extend(own.map(|problem| (Some(person.name.clone()), problem)));
        }
        let doubts = self.doubt_warnings(&view, &survey, &shut_out);
        let unnamed = view.facts.unnamed.iter().map(|server| {
            let trusts = if server.has_unknown_cas { "may trust" } else { "trusts" };
            let cause = format!("{} {trusts} the same CA, but no setting names it", server.label());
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
        if view.is_relayed {
            return Vec::new();
        }
        let names = OtherNames::new(view.people);
        let mut users_by_doubt = BTreeMap::<String, Vec<&UserName>>::new();
        for user in shut_out.iter().map(|person| &person.name) {
            let doubts = if self.is_recently_revoked(user) {
                let judged = JudgedUser { is_known: true, ..names.judged_user(user) };
                let mut doubts = recent_doubts(view, survey, judged);
                doubts.extend(self.unknown_certificate_doubt(view, survey.servers, user));
                doubts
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

fn open_way_faults(view: &AccessView<'_>, person: &Person) -> Vec<Problem> {
    let user = &person.name;
    let mut ways = if person.must_be_out() {
        view.judge(user).open_ways
    } else {
        person.revoked_devices().flat_map(|device| view.judge_device(user, device.id)).collect()
    };
    ways.dedup();
    ways.retain(|way| !view.is_relayed || way.kind == WayInKind::UnnamedServer);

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
