//! The problems of the ledger, of the nodes that share it, and of the audit log. Pure.

use jeton_access::activity::AuditLoss;
use jeton_core::problem::{Level, Problem, ProblemName};
use jeton_core::token::UnixSeconds;
use jeton_ledger::autopilot::{self, AutopilotStep, VoterCount};
use jeton_ledger::{
    CLOCK_OFFSET_MAX, ClockFault, LedgerStatus, MemberList, MemberRole, MemberStatus, NodeId,
    Unready,
};

use crate::service::membership::is_reachable;

/// A member may be this many log entries behind the leader. One that keeps up is less than a
/// hundred behind.
const LAG_MAX: u64 = 1_000;

/// How long a lost line of the audit log is a problem, in seconds.
const AUDIT_LOSS_SHOWN: u64 = 3_600;

const FINISH_UPGRADE: &str = "upgrade and start every member, or remove one that is gone with \
    `jeton cluster remove`; `jeton cluster status` shows their versions";
const START_VOTERS: &str = "start the voters that are down, and check the network between them";

fn fault(name: ProblemName, cause: impl Into<String>, remedy: impl Into<String>) -> Problem {
    Problem::fault(cause).named(name).with_remedy(remedy)
}

/// Returns the problems of this node, and then those of the members. The leader maintains the
/// `wanted` number of voters.
pub(super) fn ledger_problems(
    status: &LedgerStatus,
    list: &MemberList,
    wanted: Option<VoterCount>,
) -> Vec<Problem> {
    let mut problems: Vec<_> = readiness(status).into_iter().collect();
    let is_reported = matches!(status.ready, Err(Unready::NoLeader(_) | Unready::Stale(_)));
    if status.leader.is_none() && !is_reported {
        let cause = "no leader is known: counted links wait until a majority of the voters runs";
        problems.push(fault(ProblemName::NoMajority, cause, START_VOTERS));
    }
    problems.extend(status.clock_fault.map(|wrong| clock(wrong, status)));
    problems.extend(voters(list));
    problems.extend(
        list.members.iter().filter_map(|one| member_problem(one, list, status.node_id, wanted)),
    );
    problems
}

/// Returns why the node is not ready, or else what is wrong with its disk. Leaves out the clock
/// and a rollback, which other problems can hide here.
fn readiness(status: &LedgerStatus) -> Option<Problem> {
    let unready = status
        .ready
        .as_ref()
        .err()
        .filter(|why| !matches!(why, Unready::Clock(_) | Unready::RolledBack));
    if let Some(disk) = status.disk {
        let cause = unready.map_or_else(|| disk.to_string(), ToString::to_string);
        return Some(fault(ProblemName::DiskFault, cause, disk.remedy()));
    }

    let why = unready?;
    let (name, remedy) = match why {
        Unready::Disk(disk) => (ProblemName::DiskFault, disk.remedy()),
        Unready::Log(_) | Unready::Stopped(_) => {
            (ProblemName::LedgerStopped, "jeton exits; if it does so again, its log says why")
        }
        Unready::Refused(_) | Unready::Doubtful => {
            (ProblemName::NodeRefused, "`jeton cluster status` on another node shows the others")
        }
        Unready::NoLeader(_) | Unready::Stale(_) => (ProblemName::NoMajority, START_VOTERS),
        Unready::OldStateVersion(_) => (ProblemName::UpgradeUnfinished, FINISH_UPGRADE),
        Unready::Clock(_) | Unready::RolledBack => return None,
    };
    Some(fault(name, why.to_string(), remedy))
}

fn clock(wrong: ClockFault, status: &LedgerStatus) -> Problem {
    const OR_TRUST: &str = "correct it and run NTP, or, if it is right, `jeton ledger trust-clock`";
    let remedy = match wrong {
        ClockFault::OtherClocks(_) => "correct it and run NTP".to_owned(),
        ClockFault::Uptime(_) => OR_TRUST.to_owned(),
        ClockFault::Ledger(_) => {
            format!("{OR_TRUST}. Otherwise, links work again at {}", caught_up_at(status))
        }
    };
    fault(ProblemName::ClockWrong, wrong.to_string(), remedy)
}

/// Returns when a clock that is behind the ledger catches up, so that new links work again.
pub(crate) fn caught_up_at(status: &LedgerStatus) -> UnixSeconds {
    status.log_time.max(status.born_at)
}

fn voters(list: &MemberList) -> Option<Problem> {
    let count = list.members.iter().filter(|member| member.role == MemberRole::Voter).count();
    if list.is_half_changed {
        let remedy = "the leader finishes it once most of the old and most of the new voters run";
        return Some(fault(
            ProblemName::VotersHalfChanged,
            "a change of the voters is half done",
            remedy,
        ));
    }
    (count.is_multiple_of(2) && count > 0).then(|| {
        let cause = format!("the number of voters is even, {count}");
        fault(ProblemName::VotersEven, cause, "promote or demote one")
    })
}

/// Returns the worst problem of a member.
fn member_problem(
    member: &MemberStatus,
    list: &MemberList,
    this: NodeId,
    wanted: Option<VoterCount>,
) -> Option<Problem> {
    let id = member.node_id;
    if is_reachable(member, list, this) == Some(false) {
        let silence = member.last_contact.map_or_else(
            || "has not been heard from since the leader started".to_owned(),
            |ago| format!("has not been heard from for {} s", ago.as_secs()),
        );
        let cause = format!("node {id} at {} {silence}", member.address);
        let remedy = silence_remedy(member, list, wanted);
        return Some(Problem {
            level: member.absence()?,
            ..fault(ProblemName::NodeSilent, cause, remedy)
        });
    }
    if !list.is_by_leader {
        return None;
    }
    // An ephemeral node is behind after each start.
    if let Some(lag) = member.lag.filter(|lag| *lag > LAG_MAX && !member.traits.is_ephemeral) {
        let cause = format!("node {id} is {lag} log entries behind the leader");
        return Some(fault(
            ProblemName::NodeBehind,
            cause,
            "if that grows, check its disk and its network",
        ));
    }
    let offset = member.clock_offset.filter(|offset| offset.unsigned_abs() > CLOCK_OFFSET_MAX)?;
    let cause = format!("the clock of node {id} is {offset:+} s off the leader's");
    Some(Problem {
        level: level_at(member),
        ..fault(ProblemName::ClockWrong, cause, "run NTP there")
    })
}

/// Returns the level of a problem that a running member has.
pub(super) const fn level_at(member: &MemberStatus) -> Level {
    if member.traits.is_ephemeral { Level::Warning } else { Level::Fault }
}

/// Says what to do about a member that does not answer.
fn silence_remedy(member: &MemberStatus, list: &MemberList, wanted: Option<VoterCount>) -> String {
    let id = member.node_id;
    let action = match (autopilot::step_without(id, &list.members), wanted) {
        _ if member.role == MemberRole::Learner => format!("run `jeton cluster remove {id}`"),
        (Some(AutopilotStep::Replace { new, .. }), None) => {
            format!("run `jeton cluster replace {id} --by {new}`")
        }
        (Some(AutopilotStep::Replace { .. }), Some(_)) => {
            "a learner takes its place after five minutes".to_owned()
        }
        (_, None) => format!("join a new node, and run `jeton cluster replace {id} --by NEW`"),
        (_, Some(_)) => "add a persistent node, which then takes its place".to_owned(),
    };
    format!("start it, or check its network and its disk. If it is gone for good, {action}")
}

pub(super) fn audit_loss(loss: AuditLoss, now: UnixSeconds) -> Option<Problem> {
    let AuditLoss { lines, last_at, fault: disk } = loss;
    if lines == 0 || last_at.plus(AUDIT_LOSS_SHOWN) < now {
        return None;
    }
    let (why, remedy) = match disk {
        Some(disk) => (disk.to_string(), disk.remedy()),
        None => ("the disk does not keep up".to_owned(), "move `log.audit` to a faster disk"),
    };
    let cause = format!("lines lost from the audit log: {lines}, the last one at {last_at}; {why}");
    Some(fault(ProblemName::AuditLinesLost, cause, remedy))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use jeton_core::os::disk_fault::DiskFault;
    use jeton_ledger::{MemberTraits, Staleness};

    use super::*;

    fn alarms(status: &LedgerStatus, list: &MemberList) -> Vec<String> {
        let problems = ledger_problems(status, list, None);
        assert!(problems.iter().all(|problem| problem.name.is_some() && problem.remedy.is_some()));
        problems.iter().map(Problem::to_unnamed_line).collect()
    }

    fn status(age_s: u64, leader: Option<u64>) -> LedgerStatus {
        let staleness =
            Staleness { age: Some(Duration::from_secs(age_s)), max: Duration::from_secs(10) };
        LedgerStatus {
            ready: if staleness.is_stale() { Err(Unready::Stale(staleness)) } else { Ok(()) },
            integrity: jeton_ledger::Integrity::Whole,
            disk: None,
            clock_fault: None,
            staleness,
            node_id: NodeId(1),
            leader: leader.map(NodeId),
            term: 1,
            born_at: UnixSeconds::new(0),
            log_time: UnixSeconds::new(0),
            applied: 0,
        }
    }

    fn member(number: u64, role: MemberRole) -> MemberStatus {
        MemberStatus {
            node_id: NodeId(number),
            address: format!("node{number}:7443"),
            role,
            is_leader: number == 1,
            lag: Some(0),
            last_contact: Some(Duration::ZERO),
            clock_offset: Some(60),
            version: None,
            traits: MemberTraits::UNKNOWN,
        }
    }

    fn list(members: impl IntoIterator<Item = MemberStatus>, is_by_leader: bool) -> MemberList {
        MemberList { members: members.into_iter().collect(), is_by_leader, is_half_changed: false }
    }

    fn three() -> [MemberStatus; 3] {
        [member(1, MemberRole::Voter), member(2, MemberRole::Voter), member(3, MemberRole::Voter)]
    }

    #[test]
    fn a_healthy_cluster_has_no_alarms() {
        let lone = list([member(1, MemberRole::Voter)], true);
        assert_eq!(alarms(&status(0, Some(1)), &lone), [""; 0]);
        assert_eq!(alarms(&status(10, Some(1)), &list(three(), true)), [""; 0]);
    }

    #[test]
    fn alarms_name_nodes_and_numbers() {
        let mut members = three();
        members[1].last_contact = Some(Duration::from_secs(73));
        members[2].clock_offset = Some(-61);
        let fault = ClockFault::OtherClocks(-90);
        let off = LedgerStatus {
            ready: Err(Unready::Clock(fault)),
            clock_fault: Some(fault),
            ..status(0, Some(1))
        };
        let found = alarms(&off, &list(members.clone(), true));
        for (alarm, words) in found.iter().zip([
            "the clock is 90 s behind the clocks of most other nodes: correct it",
            "node 0000000000000002 at node2:7443 has not been heard from for 73 s",
            "the clock of node 0000000000000003 is -61 s off the leader's",
        ]) {
            assert!(alarm.contains(words), "{alarm}");
        }
        assert_eq!(found.len(), 3);
        members[1].last_contact = Some(Duration::ZERO);
        members[1].lag = Some(1_001);
        let behind = alarms(&status(0, Some(1)), &list(members.clone(), true));
        assert!(behind[0].contains("is 1001 log entries behind the leader"), "{behind:?}");
        // Other nodes raise no alarm about what only the leader knows.
        let found = alarms(&status(12, None), &list(members, false));
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(found[0].contains("for 12 s (at most 10 s)"), "{found:?}");
        let found = alarms(&status(5, None), &list(three(), false));
        assert!(found[0].contains("no leader is known") && found.len() == 1, "{found:?}");
        let even = list([member(1, MemberRole::Voter), member(2, MemberRole::Voter)], true);
        assert_eq!(alarms(&status(0, Some(1)), &even).len(), 1);
        let half_changed = MemberList { is_half_changed: true, ..even };
        let found = alarms(&status(0, Some(1)), &half_changed);
        assert!(found[0].contains("half done") && found.len() == 1, "{found:?}");
    }

    #[test]
    fn a_member_is_a_problem_only_beyond_each_limit() {
        for (lag, offset, is_by_leader, expected) in [
            (1_000, -60, true, None),
            (1_001, 61, true, Some(ProblemName::NodeBehind)),
            (0, 61, true, Some(ProblemName::ClockWrong)),
            (0, -61, true, Some(ProblemName::ClockWrong)),
            (1_001, 61, false, None),
        ] {
            let mut members = three();
            (members[1].lag, members[1].clock_offset) = (Some(lag), Some(offset));
            let problems = ledger_problems(&status(0, Some(1)), &list(members, is_by_leader), None);
            assert!(problems.iter().all(Problem::is_fault));
            assert_eq!(
                Vec::from_iter(problems.iter().map(|it| it.name.unwrap())),
                expected.as_slice()
            );
        }
    }

    #[test]
    fn the_level_of_a_silent_member_depends_on_what_the_cluster_needs_it_for() {
        let without_vpn = MemberTraits { is_ephemeral: false, hosts_vpn: false };
        for (role, traits, level) in [
            (MemberRole::Voter, without_vpn, Some(Level::Fault)),
            (MemberRole::Learner, MemberTraits::UNKNOWN, Some(Level::Fault)),
            (MemberRole::Learner, without_vpn, Some(Level::Warning)),
            (MemberRole::Learner, MemberTraits::EPHEMERAL, None),
        ] {
            let silent = MemberStatus { last_contact: None, traits, ..member(4, role) };
            let problem = member_problem(&silent, &list(three(), true), NodeId(1), None);
            assert_eq!(problem.map(|problem| problem.level), level, "{role:?} {traits:?}");
        }
    }

    #[test]
    fn an_ephemeral_node_that_is_catching_up_is_no_problem() {
        let (traits, lag) = (MemberTraits::EPHEMERAL, Some(50_000));
        let new = MemberStatus { traits, lag, ..member(4, MemberRole::Learner) };
        assert_eq!(member_problem(&new, &list(three(), true), NodeId(1), None), None);
    }

    #[test]
    fn the_hint_for_a_dead_member_is_the_command_unless_the_leader_acts() {
        let (persistent, ephemeral) = (MemberTraits::UNKNOWN, MemberTraits::EPHEMERAL);
        for (dead, traits, voters, end) in [
            (3, persistent, 0, "`jeton cluster replace 0000000000000003 --by 0000000000000004`"),
            (3, ephemeral, 0, "`jeton cluster replace 0000000000000003 --by NEW`"),
            (3, persistent, 3, "after five minutes"),
            (3, ephemeral, 3, "add a persistent node, which then takes its place"),
            (4, persistent, 3, "`jeton cluster remove 0000000000000004`"),
        ] {
            let mut all = list(three(), true);
            all.members.push(MemberStatus { traits, ..member(4, MemberRole::Learner) });
            all.members[dead - 1].last_contact = Some(Duration::from_secs(6));
            let remedy = silence_remedy(&all.members[dead - 1], &all, VoterCount::new(voters));
            assert!(remedy.ends_with(end), "{remedy}");
        }
    }

    #[test]
    fn each_reason_for_not_being_ready_is_one_problem() {
        let (full, clock) = (DiskFault::Full, ClockFault::Uptime(90));
        for (ready, disk, clock_fault, name, remedy) in [
            (Ok(()), Some(full), None, ProblemName::DiskFault, full.remedy()),
            (Err(Unready::Disk(full)), Some(full), None, ProblemName::DiskFault, full.remedy()),
            (Err(Unready::Disk(full)), None, None, ProblemName::DiskFault, full.remedy()),
            (
                Err(Unready::OldStateVersion(vec![])),
                None,
                None,
                ProblemName::UpgradeUnfinished,
                "remove",
            ),
            (Err(Unready::Doubtful), None, None, ProblemName::NodeRefused, "on another node"),
            (Err(Unready::Clock(clock)), None, Some(clock), ProblemName::ClockWrong, "trust-clock"),
            (status(11, None).ready, None, None, ProblemName::NoMajority, START_VOTERS),
        ] {
            let status = LedgerStatus { ready, disk, clock_fault, ..status(0, Some(1)) };
            let problems = ledger_problems(&status, &list(three(), true), None);
            assert_eq!(Vec::from_iter(problems.iter().map(|it| it.name)), [Some(name)]);
            assert!(problems[0].remedy.as_ref().unwrap().contains(remedy), "{problems:?}");
        }
    }

    #[test]
    fn says_when_a_clock_reaches_a_ledger_that_began_in_the_future() {
        let born_at = UnixSeconds::new(1_790_018_000);
        let status = LedgerStatus { born_at, ..status(0, Some(1)) };
        let remedy = clock(ClockFault::Ledger(-18_000), &status).remedy.unwrap();
        assert!(remedy.ends_with(&format!("links work again at {born_at}")), "{remedy}");
    }

    #[test]
    fn only_voters_count_toward_an_even_number() {
        use MemberRole::{Learner, Voter};
        for (roles, is_even) in [
            (&[][..], false),
            (&[Voter, Learner], false),
            (&[Voter, Voter, Learner], true),
            (&[Voter; 4], true),
        ] {
            let members = roles.iter().zip(1..).map(|(role, number)| member(number, *role));
            assert_eq!(voters(&list(members, true)).is_some(), is_even, "{roles:?}");
        }
    }

    #[test]
    fn lost_lines_of_the_audit_log_are_an_alarm_for_an_hour() {
        let at = UnixSeconds::new;
        let loss = AuditLoss { lines: 3, last_at: at(1_790_000_000), fault: Some(DiskFault::Full) };
        let alarm = audit_loss(loss, at(1_790_003_600)).unwrap().cause;
        assert!(alarm.contains(": 3, the last one at 2026-") && alarm.contains("full"), "{alarm}");
        assert_eq!(audit_loss(loss, at(1_790_003_601)), None);
        assert_eq!(audit_loss(AuditLoss::default(), at(0)), None);
    }
}
