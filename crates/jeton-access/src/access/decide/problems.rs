//! The reasons of the verdicts as problems, for `jeton status` and the pages. Pure.

use std::collections::BTreeMap;

use jeton_api::json::connections::{SocketLoss, SocketState};
use jeton_api::json::ways_in::{WayIn, WayInKind};
use jeton_core::problem::{Level, Problem, ProblemName};
use jeton_core::text::counted;
use jeton_core::text::plain_fields::plain;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{LastDay, LastDayState};
use serde::{Deserialize, Serialize};

use super::cases::{AccessEvidence, Case, Judged};
use super::command_lines::CommandLines;
use super::doubt::{Doubt, Limitation, NAME_IT, at_node, blocked_login};
use super::files::{FileEvidence, OtherNames, is_recently_revoked};
use super::reasons::Reasons;
use super::servers::ServerEvidence;
use super::verdict::{JudgedUser, unmanaged_way};
use super::wording::stray_successor;
use crate::people::Person;

/// The most warnings about blocks that could not be checked.
const DOUBTS_MAX: usize = 20;

/// The most users in the one command that confirms their passwords as disabled.
const PASSWORDS_MAX: usize = 60;

/// For how many seconds after a last day jeton may still be about to act on it.
const OVERDUE_AFTER_S: u64 = 5;

/// The problems that only the node on a server's machine can find.
const RELAYED: [ProblemName; 7] = [
    ProblemName::WayInOpen,
    ProblemName::BlockedUserConnected,
    ProblemName::BlockedLoginInUse,
    ProblemName::BlockUnchecked,
    ProblemName::ServerNotNamed,
    ProblemName::ServerNotManaged,
    ProblemName::ManagementSocketUnusable,
];

/// A problem, and the user whom it is about.
pub(crate) type UserProblem = (Option<UserName>, Problem);

/// A problem as another node sends it.
#[derive(Deserialize, Serialize)]
pub struct NodeProblem {
    user: Option<UserName>,
    name: String,
    is_fault: bool,
    #[serde(deserialize_with = "plain")]
    cause: String,
    #[serde(deserialize_with = "plain")]
    remedy: String,
    #[serde(default)]
    users: Vec<UserName>,
}

impl NodeProblem {
    pub(crate) fn new((user, problem): UserProblem) -> Self {
        Self {
            user,
            name: problem.name.map(|name| name.to_string()).unwrap_or_default(),
            is_fault: problem.is_fault(),
            cause: problem.cause,
            remedy: problem.remedy.unwrap_or_default(),
            users: problem.users,
        }
    }
}

/// Returns the problems of the node with this `address` that this node has not found as its `own`.
pub(crate) fn from_node(
    address: &str,
    theirs: Vec<NodeProblem>,
    own: &[UserProblem],
) -> Vec<UserProblem> {
    let mut problems = Vec::new();
    for NodeProblem { user, name, is_fault, cause, remedy, users } in theirs {
        let Some(name) = RELAYED.into_iter().find(|known| name == *known) else { continue };
        let level = if is_fault { Level::Fault } else { Level::Warning };
        let problem = Problem::new(level, cause).named(name).with_remedy(&remedy).of_users(users);
        if own.iter().all(|(_, known)| *known != problem) {
            problems.push((user, problem.with_remedy(at_node(address, &remedy))));
        }
    }
    problems
}

/// Returns `false` if nothing was revoked for `person`, and nothing is due to be.
pub(crate) fn may_have_problems(person: &Person, now: UnixSeconds) -> bool {
    person.may_have_faults() || !person.has_access(now)
}

/// Returns what is wrong with the access of the users in the evidence, and with the servers.
pub(crate) fn problems(evidence: &AccessEvidence<'_>) -> Vec<UserProblem> {
    let AccessEvidence { files, servers, .. } = evidence;
    let (now, commands) = (files.people.now, &files.facts.commands);
    let mut problems = Vec::new();
    let (mut unchecked, names) = (UncheckedBlocks::default(), OtherNames::new(files.people));
    for person in files.people.holders().filter(|person| may_have_problems(person, now)) {
        let mut own = Vec::new();
        if person.must_be_out() {
            let mut case = case_of(&person.name, files, &names);
            case.complete(evidence);
            own = blocked_user_problems(person, &case.reasons, commands);
            unchecked.add(&person.name, case.reasons.doubts, files, servers);
        } else {
            own.extend(revoked_device_problems(person, files));
        }
        own.extend(held_last_day(person, now, commands));
        for problem in own {
            problems.push((Some(person.name.clone()), problem.of_users(vec![person.name.clone()])));
        }
    }

    let general = unchecked.warnings(commands).into_iter().chain(server_problems(files, servers));
    problems.extend(general.map(|problem| (None, problem)));
    problems
}

/// Returns the case of a user who must be out. Only a recent block is worth the search for other
/// names, whose doubts are no problem after a day.
fn case_of(user: &UserName, files: &FileEvidence<'_>, names: &OtherNames<'_>) -> Case {
    if !is_recently_revoked(&files.state, user, files.people.now) {
        let mut case = Case::of_user(JudgedUser::new(user.clone()), files);
        case.reasons.doubts.extend(files.successor_doubts(user));
        return case;
    }
    let mut case = Case::new(&Judged::User(user.clone()), files, names);
    case.reasons.doubts.extend(case.subject.user().and_then(JudgedUser::similar_name_doubt));
    case
}

fn blocked_user_problems(
    person: &Person,
    reasons: &Reasons,
    commands: &CommandLines,
) -> Vec<Problem> {
    let user = &person.name;
    let state = if person.is_blocked { "blocked" } else { "past the last day of access" };
    let standing = format!("{user} is {state}, but");
    let or_unblock = |remedy: &str, may_be_new_person: bool| {
        if may_be_new_person && person.is_blocked {
            format!("{remedy}; {}", commands.unblock_remedy(user))
        } else {
            remedy.to_owned()
        }
    };

    // A server that lacks the revocation, or whose socket is held, is a problem of its own.
    let mut ways: Vec<_> =
        reasons.open_ways.iter().filter(|it| it.kind != WayInKind::Device).collect();
    ways.dedup();
    let mut problems = Vec::new();
    for way in ways {
        let remedy = or_unblock(&way.remedy, is_newer_than_block(person, way));
        problems.push(way_problem(&standing, way).with_remedy(remedy));
    }

    let mut connection = reasons.connected.first().map(|tunnel| {
        (
            format!("{standing} is connected to {}", tunnel.server),
            or_unblock(&tunnel.remedy(), true),
        )
    });
    for doubt in &reasons.doubts {
        if let Doubt::CameBack { intrusion, .. } = doubt {
            let remedy = "the server's log has the certificate or the login that it admitted; revoke \
                          or disable that. This error ends after a day";
            connection.get_or_insert_with(|| (intrusion.describe(user), or_unblock(remedy, true)));
        }
        // However old the block is, only a revocation or its expiry ends this device.
        if let Doubt::StraySuccessor { device, is_certain, .. } = doubt {
            let (cause, remedy) = stray_successor(user, device, *is_certain, commands);
            let problem = Problem::warning(format!("{standing} {cause}"));
            problems.push(problem.named(ProblemName::BlockUnchecked).with_remedy(remedy));
        }
        if let Doubt::BlockedLogin { server, holder, device, .. } = doubt {
            let (cause, remedy) =
                blocked_login((server, user, holder), device.as_deref(), commands);
            problems.push(
                Problem::warning(cause).named(ProblemName::BlockedLoginInUse).with_remedy(remedy),
            );
        }
    }
    if let Some((cause, remedy)) = connection {
        problems.push(
            Problem::fault(cause).named(ProblemName::BlockedUserConnected).with_remedy(remedy),
        );
    }
    problems
}

/// Returns `true` if `way` is a certificate that the PKI has issued since the block of `person`.
fn is_newer_than_block(person: &Person, way: &WayIn) -> bool {
    let unrequested = person.devices.iter().filter(|it| it.revocation_request.is_none());
    unrequested.filter_map(|it| it.pki_certificate()).any(|it| Some(it.serial) == way.serial)
}

fn revoked_device_problems(person: &Person, files: &FileEvidence<'_>) -> Vec<Problem> {
    let ways = person.revoked_devices().flat_map(|it| files.device_ways(&person.name, it.id));
    let ways = ways.chain(files.unlisted_export_way(&person.name));
    let mut ways =
        files.own_part(Reasons { open_ways: ways.collect(), ..Reasons::default() }).open_ways;
    ways.dedup();
    let subject = format!("a revoked device of {}", person.name);
    ways.iter().map(|way| way_problem(&subject, way)).collect()
}

fn way_problem(subject: &str, way: &WayIn) -> Problem {
    let cause = format!("{subject} can still connect: {}", way.cause);
    Problem::fault(cause).named(ProblemName::WayInOpen).with_remedy(&way.remedy)
}

/// Returns the problem of a last day that has passed, and on which jeton has not acted.
fn held_last_day(person: &Person, now: UnixSeconds, commands: &CommandLines) -> Option<Problem> {
    let LastDay { until, state } = person.settings.last_day.filter(|_| !person.is_blocked)?;
    let user = &person.name;
    let (cause, remedy) = match state {
        LastDayState::Held => (
            format!(
                "the clock has jumped past the last day of {user}, {until}, so jeton refuses the \
                 user's links but has revoked no device"
            ),
            format!(
                "if the clock is right, run `{}`; otherwise correct the clock, and set the date again",
                commands.for_users("user confirm-last-day", [user])
            ),
        ),
        LastDayState::Pending if until.plus(OVERDUE_AFTER_S) <= now => (
            format!(
                "the last day of {user} ended at {until}, but jeton has revoked no device yet: it \
                 waits until it can trust the clock, which takes up to an hour after a boot"
            ),
            format!(
                "if the clock is right, run `{}`",
                commands.line("ledger trust-clock", "").trim_end()
            ),
        ),
        LastDayState::Pending | LastDayState::Enforced => return None,
    };
    Some(Problem::fault(cause).named(ProblemName::LastDayHeld).with_remedy(remedy))
}

/// Returns the problems that will affect the next block, too.
fn server_problems(files: &FileEvidence<'_>, servers: &ServerEvidence) -> Vec<Problem> {
    let facts = &files.facts;
    let limited = |limitation: Limitation, problem: Problem, remedy: &str| {
        let problem = problem.with_remedy(limitation.offer(remedy));
        (!limitation.is_among(&facts.ignore)).then_some(problem)
    };

    let mut problems = Vec::new();
    for server in &facts.unnamed {
        let trusts = if server.has_unknown_cas { "may trust" } else { "trusts" };
        let cause = format!("{} {trusts} the same CA, but no setting names it", server.label());
        let problem = Problem::warning(cause).named(ProblemName::ServerNotNamed);
        problems.extend(limited(Limitation::ServerNotNamed, problem, NAME_IT));
    }
    for WayIn { cause, remedy, .. } in servers.unmanaged(facts).iter().map(unmanaged_way) {
        let name = ProblemName::ServerNotManaged;
        problems.push(Problem::fault(cause).named(name).with_remedy(remedy));
    }
    for list in servers.lists.iter().filter(|list| list.loss == Some(SocketLoss::ServerRuns)) {
        // `server-not-restarted` explains a socket that the running server does not have yet.
        let awaits_restart =
            facts.server(&list.server).is_some_and(|it| it.restart.may_lack("management"));
        if !awaits_restart && let Some(SocketState::Unusable(why)) = &list.socket {
            let cause = format!("jeton cannot disconnect the clients of {}", list.server);
            let problem = Problem::warning(cause).named(ProblemName::ManagementSocketUnusable);
            problems.extend(limited(Limitation::SocketUnusable, problem, why));
        }
    }
    problems
}

/// The doubts that `jeton status` repeats, each with its users.
#[derive(Default)]
struct UncheckedBlocks {
    users_by_doubt: BTreeMap<Doubt, Vec<UserName>>,
    /// The users who may log in with a shared profile, by the line that allows it.
    users_by_line: BTreeMap<String, Vec<UserName>>,
}

impl UncheckedBlocks {
    /// Takes the doubts of a recent block. A password that may work with a shared profile stays a
    /// warning until the administrator has dealt with it.
    fn add(
        &mut self,
        user: &UserName,
        doubts: Vec<Doubt>,
        files: &FileEvidence<'_>,
        servers: &ServerEvidence,
    ) {
        let is_recent = is_recently_revoked(&files.state, user, files.people.now);
        for doubt in doubts {
            if let Doubt::SharedProfile { line, .. } = doubt {
                self.users_by_line.entry(line).or_default().push(user.clone());
            } else if is_recent && is_repeated(&doubt, servers) {
                self.users_by_doubt.entry(doubt).or_default().push(user.clone());
            }
        }
    }

    fn warnings(self, commands: &CommandLines) -> Vec<Problem> {
        let passwords = self.users_by_line.into_iter().map(|(line, users)| {
            let first = users.iter().take(PASSWORDS_MAX).cloned().collect();
            (Doubt::SharedProfile { line, users: first }, users)
        });
        let warning = |(doubt, users): (Doubt, Vec<UserName>)| {
            let whose = match users.as_slice() {
                [only] => only.to_string(),
                several => counted(several.len(), "user"),
            };
            let doubt = doubt.text(commands);
            let cause = format!("jeton could not check that the block of {whose} holds: {doubt}");
            Problem::warning(cause)
                .named(ProblemName::BlockUnchecked)
                .with_remedy("`jeton user block NAME` checks again")
                .of_users(users)
        };
        passwords.chain(self.users_by_doubt).take(DOUBTS_MAX).map(warning).collect()
    }
}

/// Returns `false` for a doubt that has a problem of its own, or that only a command's answer needs.
fn is_repeated(doubt: &Doubt, servers: &ServerEvidence) -> bool {
    match doubt {
        // A current list shows whether the user is connected, even if it is from a status file.
        Doubt::SocketUnusable { server, .. } | Doubt::NoList { server } => {
            let list = servers.lists.iter().find(|list| list.server == *server);
            list.is_some_and(|list| list.tunnels.is_none() && list.loss.is_none())
        }
        Doubt::NoServer
        | Doubt::NotRestarted { is_certain: false, .. }
        | Doubt::IndexIncomplete { .. }
        | Doubt::IndexOutdated { .. }
        | Doubt::PkiNotListed { .. }
        | Doubt::ServerElsewhere { .. }
        | Doubt::FormerServer { .. }
        | Doubt::SessionTokens { .. }
        | Doubt::UnknownFingerprints { .. }
        | Doubt::OtherCa { .. }
        | Doubt::FormerCa { .. }
        | Doubt::DeviceOfRevokedCa { .. }
        | Doubt::DeviceOlderThanCa { .. }
        | Doubt::SharedProfile { .. }
        | Doubt::OpaqueProfile { .. }
        | Doubt::UnknownCertificate { .. }
        | Doubt::SimilarNames { .. }
        | Doubt::Unassigned { .. }
        | Doubt::SimilarFiles { .. }
        | Doubt::SameAddress { .. }
        | Doubt::UnknownTunnels { .. } => true,
        Doubt::Appliance
        | Doubt::ServerUnreadable(_)
        | Doubt::ServerTooOld { .. }
        | Doubt::PkiUnreadable(_)
        | Doubt::UnnamedServer { .. }
        | Doubt::TwinServer { .. }
        | Doubt::NotRestarted { is_certain: true, .. }
        | Doubt::OldRootLoaded { .. }
        | Doubt::OlderProfile { .. }
        | Doubt::StraySuccessor { .. }
        | Doubt::UnknownLinks { .. }
        | Doubt::NoProcess { .. }
        | Doubt::NotTested { .. }
        | Doubt::NotConfirmed { .. }
        | Doubt::RemotesPending
        | Doubt::ServerRemark { .. }
        | Doubt::MayBeConnected { .. }
        | Doubt::BlockedLogin { .. }
        | Doubt::CameBack { .. }
        | Doubt::UnknownName { .. }
        | Doubt::NodeUnasked { .. }
        | Doubt::AtNode { .. } => false,
    }
}
