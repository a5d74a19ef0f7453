//! The state of the nodes that share the ledger, and what needs an operator's attention.

use std::time::Duration;

use jeton_core::token::UnixSeconds;
use jeton_ledger::{
    CLOCK_OFFSET_MAX, ClockFault, LedgerStatus, MemberList, MemberRole, MemberStatus, NodeId,
    Staleness, Unready,
};

use super::Service;
use crate::base::activity::AuditLoss;
use crate::base::api::cluster::{MemberInfo, Members};

/// A node counts as reachable for this long after it was last heard from.
const REACHABLE: Duration = Duration::from_secs(5);

/// A member may be this many log entries behind the leader. One that keeps up is less than a
/// hundred behind.
const LAG_MAX: u64 = 1_000;

/// How long a lost line of the audit log is an alarm, in seconds.
const AUDIT_LOSS_SHOWN: u64 = 3_600;

impl Service {
    /// Returns the members as the leader sees them, or as this node does if no leader answers.
    pub(crate) async fn membership(&self) -> Members {
        let mut members = self.membership_with_own_alarms().await;
        let findings = self.findings.load_full();
        let faults = findings.iter().filter(|finding| finding.is_fault());
        members.alarms.extend(faults.map(ToString::to_string));
        members.alarms.extend(self.certificate_alarms());
        members
    }

    /// Returns what is wrong with the certificate of the links, or with its renewal.
    pub(crate) fn certificate_alarms(&self) -> Vec<String> {
        let fault = self.certificate.as_ref().and_then(|served| served.fault());
        let fault = fault.map(|fault| format!("the certificate of the public listener {fault}"));
        fault.into_iter().chain(self.renewal().and_then(|renewal| renewal.trouble())).collect()
    }

    /// Returns the members without the alarms about findings and the certificate of the links.
    pub(crate) async fn membership_with_own_alarms(&self) -> Members {
        let status = self.ledger.status();
        let list = self.cluster.members().await;
        let mut alarms = alarms(&status, &list);
        alarms.extend(self.loss_alarm());
        alarms.extend(self.cluster.peer_errors());
        alarms.extend(self.coordinator.alarms());
        alarms.extend(audit_alarm(self.activity.audit_loss(), self.now()));
        let info = |member| MemberInfo::from_status(member, &list, status.node_id);
        let staleness = self.ledger.status().staleness;
        Members {
            members: list.members.iter().map(info).collect(),
            is_by_leader: list.is_by_leader,
            is_stale: staleness.is_stale(),
            last_heard: self.last_heard(&staleness),
            alarms,
            servers: self.coordinator.confirmation(None).servers,
        }
    }

    /// Returns when this node last heard from a majority; `None` if it has not since its start.
    pub fn last_heard(&self, staleness: &Staleness) -> Option<UnixSeconds> {
        staleness.age.map(|age| self.now().minus(age.as_secs()))
    }
}

impl MemberInfo {
    fn from_status(member: &MemberStatus, list: &MemberList, this: NodeId) -> Self {
        Self {
            node_id: member.node_id,
            address: member.address.clone(),
            role: member.role,
            is_leader: member.is_leader,
            is_this: member.node_id == this,
            is_reachable: is_reachable(member, list, this),
            lag: member.lag,
            clock_offset: member.clock_offset,
            version: member.version.clone(),
        }
    }
}

/// Returns whether the leader hears from a member; `None` if only the leader knows and did not
/// answer.
pub(crate) fn is_reachable(member: &MemberStatus, list: &MemberList, this: NodeId) -> Option<bool> {
    let is_known = list.is_by_leader || member.node_id == this;
    is_known.then(|| member.last_contact.is_some_and(|ago| ago <= REACHABLE))
}

fn alarms(status: &LedgerStatus, list: &MemberList) -> Vec<String> {
    let mut alarms = Vec::new();
    let is_reported = matches!(status.ready, Err(Unready::NoLeader(_) | Unready::Stale(_)));
    let unready = status.ready.as_ref().err().filter(|why| !matches!(why, Unready::Clock(_)));
    alarms.extend(unready.map(|why| match status.disk {
        Some(fault) => format!("{why}: {}", fault.remedy()),
        None => why.to_string(),
    }));
    if unready.is_none()
        && let Some(fault) = status.disk
    {
        alarms.push(format!("{fault}: {}", fault.remedy()));
    }
    if status.leader.is_none() && !is_reported {
        let alarm = "no leader is known: counted links wait until a majority of the voters runs";
        alarms.push(alarm.to_owned());
    }
    alarms.extend(status.clock_fault.map(|fault| match fault {
        ClockFault::OtherClocks(_) => format!("{fault}: correct it and run NTP"),
        ClockFault::Ledger(_) | ClockFault::Uptime(_) => {
            format!(
                "{fault}: correct it and run NTP, or, if it is right, `jeton ledger trust-clock`"
            )
        }
    }));
    let voters = list.members.iter().filter(|member| member.role == MemberRole::Voter).count();
    if list.is_half_changed {
        let alarm = "a change of the voters is half done: the leader finishes it once most of the \
                     old and most of the new voters run";
        alarms.push(alarm.to_owned());
    } else if voters.is_multiple_of(2) && voters > 0 {
        alarms.push(format!("the number of voters is even, {voters}: promote or demote one"));
    }
    alarms.extend(
        list.members.iter().filter_map(|member| member_alarm(member, list, status.node_id)),
    );
    alarms
}

/// Returns the worst alarm of a member.
fn member_alarm(member: &MemberStatus, list: &MemberList, this: NodeId) -> Option<String> {
    let id = member.node_id;
    if is_reachable(member, list, this) == Some(false) {
        let silence = member.last_contact.map_or_else(
            || "has not been heard from since the leader started".to_owned(),
            |ago| format!("has not been heard from for {} s", ago.as_secs()),
        );
        return Some(format!("node {id} at {} {silence}", member.address));
    }
    if !list.is_by_leader {
        return None;
    }
    if let Some(lag) = member.lag.filter(|lag| *lag > LAG_MAX) {
        return Some(format!("node {id} is {lag} log entries behind the leader"));
    }
    let offset = member.clock_offset?;
    (offset.unsigned_abs() > CLOCK_OFFSET_MAX)
        .then(|| format!("the clock of node {id} is {offset:+} s off the leader's"))
}

fn audit_alarm(loss: AuditLoss, now: UnixSeconds) -> Option<String> {
    let AuditLoss { lines, last_at, fault } = loss;
    if lines == 0 || last_at.plus(AUDIT_LOSS_SHOWN) < now {
        return None;
    }
    let why = fault.map_or_else(
        || "the disk does not keep up".to_owned(),
        |fault| format!("{fault}: {}", fault.remedy()),
    );
    Some(format!("lines lost from the audit log: {lines}, the last one at {last_at}; {why}"))
}

#[cfg(test)]
mod tests {
    use jeton_core::os::disk_fault::DiskFault;

    use super::*;

    fn status(age_s: u64, leader: Option<u64>) -> LedgerStatus {
        let staleness =
            Staleness { age: Some(Duration::from_secs(age_s)), max: Duration::from_secs(10) };
        LedgerStatus {
            ready: if staleness.is_stale() { Err(Unready::Stale(staleness)) } else { Ok(()) },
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
        assert!(behind[0].ends_with("is 1001 log entries behind the leader"), "{behind:?}");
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
    fn lost_lines_of_the_audit_log_are_an_alarm_for_an_hour() {
        let at = UnixSeconds::new;
        let loss = AuditLoss { lines: 3, last_at: at(1_790_000_000), fault: Some(DiskFault::Full) };
        let alarm = audit_alarm(loss, at(1_790_003_600)).unwrap();
        assert!(alarm.contains(": 3, the last one at 2026-") && alarm.contains("full"), "{alarm}");
        assert_eq!(audit_alarm(loss, at(1_790_003_601)), None);
        assert_eq!(audit_alarm(AuditLoss::default(), at(0)), None);
    }
}
