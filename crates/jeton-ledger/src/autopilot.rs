//! Decides which members to promote, demote and remove. Pure.
//!
//! The leader carries out what [`next_step`] returns, and `jeton status` prints what
//! [`step_without`] returns as a command. All durations are measured by the leader's monotonic clock
//! since it began to lead, so neither a wrong clock nor an election makes a member look dead.

use core::time::Duration;
use std::collections::BTreeSet;
use std::fmt;

pub use crate::voter_count::VoterCount;
use crate::{CLOCK_OFFSET_MAX, MemberRole, MemberStatus, NodeId};

/// How recently a healthy member has answered.
pub(crate) const ANSWERED: Duration = Duration::from_secs(2);

/// How many entries a learner may be behind when it becomes a voter.
pub(crate) const LAG_MAX: u64 = 100;

/// How long a learner must be healthy before it is promoted.
const STABLE_AFTER: Duration = Duration::from_secs(10);

/// How long a voter may be silent before it is replaced. A reboot takes less.
const VOTER_SILENCE_MAX: Duration = Duration::from_mins(5);

/// How long an ephemeral member may be silent before it is removed.
const EPHEMERAL_SILENCE_MAX: Duration = Duration::from_mins(1);

/// How much more recently a successor must have answered than the member whose address it has. Two
/// running members can be listed at one address for a moment if one of them is moving.
const SUCCESSOR_MARGIN: Duration = Duration::from_millis(500);

/// A member, and how long the leader has seen it in its present condition.
#[derive(Clone, Debug)]
pub(crate) struct ObservedMember {
    pub(crate) status: MemberStatus,
    /// The time since its last answer, or since the leader began to watch it if that is less.
    pub(crate) silent_for: Duration,
    /// How long it has been [healthy](is_healthy) without interruption; `None` if it is not.
    pub(crate) healthy_for: Option<Duration>,
}

/// One change of the members that no operator has asked for.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum AutopilotStep {
    /// Makes learners voters.
    Promote(BTreeSet<NodeId>),
    /// Makes a learner a voter, and a silent voter a learner.
    Replace {
        /// The silent voter.
        old: NodeId,
        /// The learner.
        new: NodeId,
    },
    /// Removes silent learners.
    Remove(BTreeSet<NodeId>),
    /// Removes an ephemeral member at its own request.
    Leave(NodeId),
}

/// Returns `true` if a member answers the leader, has caught up, and has the leader's time.
pub(crate) fn is_healthy(member: &MemberStatus) -> bool {
    member.last_contact.is_some_and(|ago| ago <= ANSWERED)
        && member.lag.is_some_and(|lag| lag <= LAG_MAX)
        && member.clock_offset.is_some_and(|offset| offset.unsigned_abs() <= CLOCK_OFFSET_MAX)
}

/// Returns the most urgent change. Without `voters`, it only removes ephemeral members.
pub(crate) fn next_step(
    members: &[ObservedMember],
    voters: Option<VoterCount>,
) -> Option<AutopilotStep> {
    if let Some(wanted) = voters
        && let Some(step) = replacement(members).or_else(|| promotion(members, wanted))
    {
        return Some(step);
    }
    let gone = members.iter().filter(|one| one.is_gone(members));
    let removed = gone.filter(|one| voters.is_some() || one.status.traits.is_ephemeral);
    let removed: BTreeSet<_> = removed.map(|one| one.status.node_id).collect();
    (!removed.is_empty()).then_some(AutopilotStep::Remove(removed))
}

/// Returns the change that follows if the member `dead` stays silent, and the other `members` stay
/// as the leader has listed them. Other silent members are left out of account.
#[must_use]
pub fn step_without(dead: NodeId, members: &[MemberStatus]) -> Option<AutopilotStep> {
    let in_the_end = members.iter().map(|status| ObservedMember {
        silent_for: if status.node_id == dead { Duration::MAX } else { Duration::ZERO },
        healthy_for: is_healthy(status).then_some(Duration::MAX),
        status: status.clone(),
    });
    // No number of voters is wanted, so that no promotion comes first.
    next_step(&in_the_end.collect::<Vec<_>>(), Some(VoterCount(0)))
}

fn replacement(members: &[ObservedMember]) -> Option<AutopilotStep> {
    let voters = members.iter().filter(|one| one.is_voter());
    let by_successor = voters.clone().find_map(|old| {
        Some((old, members.iter().find(|new| new.may_vote() && new.succeeds(old))?))
    });
    let (old, new) = by_successor.or_else(|| {
        let dead = voters.filter(|one| one.silent_for >= VOTER_SILENCE_MAX);
        dead.max_by_key(|one| one.silent_for).zip(candidates(members).first().copied())
    })?;
    Some(AutopilotStep::Replace { old: old.status.node_id, new: new.status.node_id })
}

fn promotion(members: &[ObservedMember], VoterCount(wanted): VoterCount) -> Option<AutopilotStep> {
    let voters = members.iter().filter(|one| one.is_voter()).count();
    let candidates = candidates(members);
    let pair = candidates.first_chunk::<2>().filter(|_| voters < wanted)?;
    Some(AutopilotStep::Promote(pair.map(|one| one.status.node_id).into()))
}

/// Returns the learners that can be promoted, those that have been healthy longest first.
fn candidates(members: &[ObservedMember]) -> Vec<&ObservedMember> {
    let mut stable: Vec<_> = members
        .iter()
        .filter(|one| one.may_vote() && one.healthy_for >= Some(STABLE_AFTER))
        // A voter that has just been replaced looks healthy until its last answer is old enough.
        .filter(|one| !members.iter().any(|other| other.succeeds(one)))
        .collect();
    stable.sort_by_key(|one| std::cmp::Reverse(one.healthy_for));
    stable
}

impl ObservedMember {
    fn is_voter(&self) -> bool {
        self.status.role == MemberRole::Voter
    }

    /// Returns `true` for a persistent learner.
    fn may_vote(&self) -> bool {
        !self.is_voter() && !self.status.traits.is_ephemeral
    }

    /// Returns `true` if this member is healthy at the address at which `old` no longer answers.
    fn succeeds(&self, old: &Self) -> bool {
        self.healthy_for.is_some()
            && self.status.address == old.status.address
            && old.silent_for.saturating_sub(self.silent_for) >= SUCCESSOR_MARGIN
    }

    /// Returns `true` for a learner that will not return, and that no verdict needs.
    fn is_gone(&self, members: &[Self]) -> bool {
        let mut successors = members.iter().filter(|other| other.succeeds(self));
        if self.is_voter() || self.status.traits.hosts_vpn {
            false
        } else if self.status.traits.is_ephemeral {
            self.silent_for >= EPHEMERAL_SILENCE_MAX || successors.next().is_some()
        } else {
            successors.any(|other| !other.status.traits.is_ephemeral)
        }
    }
}

/// Writes what was done, for the audit log.
impl fmt::Display for AutopilotStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Promote(nodes) => write!(f, "promoted {}", list(nodes)),
            Self::Replace { old, new } => {
                write!(f, "promoted {new} and demoted {old}, which did not answer")
            }
            Self::Remove(nodes) => write!(f, "removed {}, which did not answer", list(nodes)),
            Self::Leave(node) => write!(f, "removed {node}, which left"),
        }
    }
}

fn list(nodes: &BTreeSet<NodeId>) -> String {
    nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MemberTraits;

    /// Parses members, which get the ids 1, 2 and so on.
    ///
    /// `v` is a voter, `l` a learner, `s` a learner with a VPN server, and `e` an ephemeral node.
    /// `+9` means healthy for 9 s, and `-9` silent for 9 s; the default is healthy for a minute.
    /// `@2` means at the address of node 2.
    fn members(text: &str) -> Vec<ObservedMember> {
        text.split(' ').zip(1..).map(|(word, id)| member(word, id)).collect()
    }

    fn member(word: &str, id: u64) -> ObservedMember {
        let own_address = id.to_string();
        let (word, address) = word.split_once('@').unwrap_or((word, &own_address));
        let (kind, condition) = word.split_at(1);
        let time = Duration::from_secs(condition.get(1..).map_or(60, |it| it.parse().unwrap()));
        let (silent_for, healthy_for) =
            if condition.starts_with('-') { (time, None) } else { (Duration::ZERO, Some(time)) };
        let status = MemberStatus {
            node_id: NodeId(id),
            address: address.to_owned(),
            role: if kind == "v" { MemberRole::Voter } else { MemberRole::Learner },
            is_leader: id == 1,
            lag: Some(0),
            last_contact: Some(silent_for),
            clock_offset: Some(0),
            version: None,
            traits: MemberTraits { is_ephemeral: kind == "e", hosts_vpn: kind == "s" },
        };
        ObservedMember { status, silent_for, healthy_for }
    }

    fn promote(ids: [u64; 2]) -> Option<AutopilotStep> {
        Some(AutopilotStep::Promote(ids.map(NodeId).into()))
    }

    fn replace(old: u64, new: u64) -> Option<AutopilotStep> {
        Some(AutopilotStep::Replace { old: NodeId(old), new: NodeId(new) })
    }

    fn remove<const N: usize>(ids: [u64; N]) -> Option<AutopilotStep> {
        Some(AutopilotStep::Remove(ids.map(NodeId).into()))
    }

    fn check(rows: &[(&str, u32, Option<AutopilotStep>)]) {
        for (text, voters, expected) in rows {
            let step = next_step(&members(text), VoterCount::new(*voters));
            assert_eq!(step, *expected, "{text}, with voters = {voters}");
        }
    }

    #[test]
    fn promotes_stable_persistent_learners_in_pairs_up_to_the_wanted_number() {
        check(&[
            ("v l+10 s+10", 3, promote([2, 3])),
            ("v l+10 l+9", 3, None),
            ("v l l-0", 3, None),
            ("v l e e", 3, None),
            ("v l l", 0, None),
            ("v l+10 l+30 l+20 l+10", 5, promote([3, 4])),
            ("v v v l l", 3, None),
            ("v v v l l", 5, promote([4, 5])),
            ("v v v v v", 3, None),
        ]);
    }

    #[test]
    fn does_not_promote_the_voter_that_it_has_just_replaced() {
        let mut members = members("v v l l v+0@3");
        members[2].silent_for = Duration::from_secs(1);
        assert_eq!(next_step(&members, VoterCount::new(5)), remove([3]));
    }

    #[test]
    fn replaces_a_voter_after_five_minutes_or_once_it_has_a_successor() {
        check(&[
            ("v v v-299 l", 3, None),
            ("v v v-300 l", 3, replace(3, 4)),
            ("v v v-300 l", 0, None),
            ("v v v-300 l+9 e", 3, None),
            ("v v v-300 l l", 5, replace(3, 4)),
            ("v v v v-400 v-300 l", 3, replace(4, 6)),
            ("v v v-1 l l+0@3", 3, replace(3, 5)),
            ("v v v v-400 v-1 l@5", 5, replace(5, 6)),
            ("v v v-9 l-0@3", 3, None),
            ("v v v-9 e@3", 3, None),
            ("v v v l@3", 3, None),
            ("v v v-9 l@3", 0, None),
        ]);
    }

    #[test]
    fn removes_a_persistent_learner_only_if_it_has_a_successor_and_no_vpn_server() {
        check(&[
            ("v v l-9 v@3", 3, remove([3])),
            ("v v l-9 v@3", 0, None),
            ("v v s-9 v@3", 3, None),
            ("v v v l-9999", 3, None),
            ("v v v l-9 e@4", 3, None),
        ]);
    }

    #[test]
    fn removes_an_ephemeral_node_after_a_minute_or_once_it_has_a_successor() {
        check(&[
            ("v e-59", 0, None),
            ("v e-60 e e-61", 0, remove([2, 4])),
            ("v e-60", 3, remove([2])),
            ("v e-1 e+0@2", 0, remove([2])),
            ("v e-9 e-1@2", 0, None),
        ]);
    }

    #[test]
    fn the_advice_for_a_dead_member_waits_for_no_timer() {
        for (text, dead, expected) in [
            ("v v v-6 l+0", 3, replace(3, 4)),
            ("v v v-6 l l@3", 3, replace(3, 5)),
            ("v v v v-900 v-6 l", 5, replace(5, 6)),
            ("v v v-6 l-6 e", 3, None),
        ] {
            let list: Vec<_> = members(text).into_iter().map(|one| one.status).collect();
            assert_eq!(step_without(NodeId(dead), &list), expected, "{text}");
        }
    }

    #[test]
    fn a_member_is_healthy_up_to_each_limit() {
        for (ago_ms, lag, clock_offset, expected) in [
            (Some(2_000), Some(100), Some(-60), true),
            (Some(2_001), Some(0), Some(0), false),
            (None, Some(0), Some(0), false),
            (Some(0), Some(101), Some(0), false),
            (Some(0), None, Some(0), false),
            (Some(0), Some(0), Some(61), false),
            (Some(0), Some(0), None, false),
        ] {
            let last_contact = ago_ms.map(Duration::from_millis);
            let status = MemberStatus { last_contact, lag, clock_offset, ..member("l", 2).status };
            assert_eq!(is_healthy(&status), expected, "{status:?}");
        }
    }
}
