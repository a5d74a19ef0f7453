//! Which other members of the cluster may have a VPN server on their machines. Pure.

use std::collections::{BTreeMap, BTreeSet};

use jeton_ledger::{MemberTraits, NodeId};

/// Whether each member had a VPN server when it last answered.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct MemberReports(BTreeMap<NodeId, bool>);

impl MemberReports {
    pub(crate) fn note(&mut self, member: NodeId, has_server: bool) {
        self.0.insert(member, has_server);
    }

    /// Returns `true` if a verdict is incomplete without `member`. A server has reported to the
    /// ledger from the machine of each node in `reporting`.
    ///
    /// Either its last answer or its `recorded` traits may be newer, so a server in either counts.
    pub(crate) fn is_needed(
        &self,
        member: NodeId,
        recorded: Option<MemberTraits>,
        reporting: &BTreeSet<NodeId>,
    ) -> bool {
        let has_server = self.0.get(&member).copied().max(recorded.map(|it| it.hosts_vpn));
        reporting.contains(&member) || has_server != Some(false)
    }

    /// Notes that the members in `saved`, one ID on each line, have no server, unless a newer report
    /// is known. Skips damaged lines.
    pub(crate) fn restore(&mut self, saved: &str) {
        for node in saved.lines().filter_map(|line| line.parse().ok()) {
            self.0.entry(node).or_insert(false);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_member_that_has_reported_no_server_may_be_missing() {
        let member = NodeId(2);
        for (last_report, recorded, is_in_ledger, is_needed) in [
            (Some(false), None, false, false),
            (Some(false), Some(false), true, true),
            (Some(true), None, false, true),
            (None, None, false, true),
            (None, Some(false), false, false),
            (Some(true), Some(false), false, true),
            (Some(false), Some(true), false, true),
        ] {
            let mut reports = MemberReports::default();
            reports.note(NodeId(3), false);
            last_report.into_iter().for_each(|has_server| reports.note(member, has_server));
            let reporting = BTreeSet::from([if is_in_ledger { member } else { NodeId(3) }]);
            let recorded =
                recorded.map(|hosts_vpn| MemberTraits { is_ephemeral: false, hosts_vpn });
            assert_eq!(
                reports.is_needed(member, recorded, &reporting),
                is_needed,
                "{last_report:?}"
            );
        }
    }

    #[test]
    fn a_saved_report_replaces_no_newer_one() {
        let mut reports = MemberReports::default();
        reports.note(NodeId(2), true);
        reports.restore("0000000000000001\ndamaged\n0000000000000002\n");
        let is_needed = [1, 2].map(|node| reports.is_needed(NodeId(node), None, &BTreeSet::new()));
        assert_eq!(is_needed, [false, true]);
    }
}
