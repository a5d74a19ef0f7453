//! Whether a node can grant uses now, and why not.

use std::fmt;
use std::time::Duration;

use jeton_core::os::disk_fault::DiskFault;
use thiserror::Error;

use super::{ClockFault, NodeId, StateVersion};

/// Why a node cannot grant uses now, in the order of the checks.
#[derive(Clone, Debug, Eq, Error, PartialEq)]
pub enum Unready {
    /// A write to the log failed.
    #[error("the log failed: {0}")]
    Log(String),
    /// The Raft engine or the state machine has stopped.
    #[error("the ledger has stopped: {0}")]
    Stopped(String),
    /// The disk takes no more uses.
    #[error("{0}, so no use can be counted")]
    Disk(DiskFault),
    /// The other nodes reject this node.
    #[error("the cluster refuses this node: {0}")]
    Refused(String),
    /// Other nodes hold another state after the same entries, and no majority agrees with this one.
    #[error(
        "the state of this node differs from that of others, and no majority agrees with it: \
         restart it; if that does not help, join a node with a fresh directory, then `jeton cluster \
         replace` this one with it"
    )]
    Doubtful,
    /// The voters have not elected a leader, or this node does not know it.
    #[error("no leader is known, and this node has {0}")]
    NoLeader(Staleness),
    /// What this node knows is too old.
    #[error("this node has {0}")]
    Stale(Staleness),
    /// The state version is below [`StateVersion::OLDEST_SERVED`]; with the members that are not
    /// known to support that version.
    #[error("the ledger needs state version {}, {}", StateVersion::OLDEST_SERVED, waiting_for(.0))]
    OldStateVersion(Vec<NodeId>),
    /// The clock is wrong, so this node may refuse good links.
    #[error("{0}")]
    Clock(ClockFault),
    /// The ledger has lost entries that it had applied, so it refuses links until it is restored.
    #[error("the ledger was rolled back to an older copy, so all links are refused")]
    RolledBack,
}

impl Unready {
    /// Returns the message for the public listener: without paths, node ids and system errors.
    #[must_use]
    pub fn in_public(&self) -> String {
        match self {
            Self::Log(_) => "the log failed".to_owned(),
            Self::Refused(_) => "the cluster refuses this node".to_owned(),
            Self::Doubtful => "the state of this node differs from that of others".to_owned(),
            Self::Stopped(_) => "the ledger has stopped".to_owned(),
            Self::OldStateVersion(_) => "an upgrade is not finished".to_owned(),
            Self::RolledBack => "the ledger has to be restored".to_owned(),
            Self::Disk(_) | Self::NoLeader(_) | Self::Stale(_) | Self::Clock(_) => self.to_string(),
        }
    }
}

fn waiting_for(members: &[NodeId]) -> String {
    let ids: Vec<_> = members.iter().map(NodeId::to_string).collect();
    match &ids[..] {
        [] => "and is about to be upgraded".to_owned(),
        [id] => format!("but node {id} runs an older jeton or does not answer"),
        _ => format!("but the nodes {} run an older jeton or do not answer", ids.join(", ")),
    }
}

/// The age of what a node knows. The text completes the sentence "this node has".
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Staleness {
    /// How long ago this node last had everything that was committed; `None` if it has not since
    /// its start. Zero for a lone node.
    pub age: Option<Duration>,
    /// The greatest age at which the node still answers.
    pub max: Duration,
}

impl Staleness {
    /// Returns the age in seconds, rounded up; [`u64::MAX`] if it is unknown.
    #[must_use]
    pub fn seconds(&self) -> u64 {
        self.age.map_or(u64::MAX, seconds)
    }

    /// Returns `true` if the age is greater than [`Staleness::max`] or unknown.
    #[must_use]
    pub fn is_stale(&self) -> bool {
        self.age.is_none_or(|age| age > self.max)
    }
}

impl fmt::Display for Staleness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.age {
            Some(age) => write!(f, "not heard from a majority for {} s", seconds(age))?,
            None => f.write_str("not heard from a majority since its start")?,
        }
        write!(f, " (at most {} s)", seconds(self.max))
    }
}

/// Rounds up, so that an age over the limit never looks equal to it.
fn seconds(time: Duration) -> u64 {
    time.as_secs().saturating_add((time.subsec_nanos() > 0).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn staleness_shows_seconds_and_an_age_equal_to_the_limit_is_not_stale() {
        let max = Duration::from_secs(10);
        let of = |age| Staleness { age, max };
        let ms = Duration::from_millis;
        for (age, stale, text) in [
            (Some(ms(10_000)), false, "not heard from a majority for 10 s (at most 10 s)"),
            (Some(ms(10_001)), true, "not heard from a majority for 11 s (at most 10 s)"),
            (None, true, "not heard from a majority since its start (at most 10 s)"),
        ] {
            assert_eq!(of(age).is_stale(), stale);
            assert_eq!(of(age).to_string(), text);
        }
        let public = Unready::NoLeader(of(Some(ms(2_500)))).in_public();
        let text = "no leader is known, and this node has not heard from a majority for 3 s \
                    (at most 10 s)";
        assert_eq!(public, text);
    }

    #[test]
    fn an_old_state_version_names_the_members_but_not_in_public() {
        for (ids, end) in [
            (&[][..], "version 8, and is about to be upgraded"),
            (&[10], "but node 000000000000000a runs an older jeton or does not answer"),
            (&[10, 11], "000000000000000a, 000000000000000b run an older jeton or do not answer"),
        ] {
            let unready = Unready::OldStateVersion(ids.iter().copied().map(NodeId).collect());
            assert!(unready.to_string().ends_with(end), "{unready}");
            assert_eq!(unready.in_public(), "an upgrade is not finished");
        }
    }

    #[test]
    fn the_public_text_has_no_path_and_no_node() {
        for unready in [
            Unready::Log("/var/lib/jeton".to_owned()),
            Unready::Refused("node 3f2a".to_owned()),
            Unready::Stopped("/var/lib/jeton".to_owned()),
            Unready::Doubtful,
        ] {
            let public = unready.in_public();
            assert!(unready.to_string().starts_with(&public) && !public.contains('/'), "{public}");
            assert!(!public.contains("3f2a"), "{public}");
        }
    }
}
