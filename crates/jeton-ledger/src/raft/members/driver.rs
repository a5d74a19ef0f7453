//! Times the members at the leader, and carries out what the [`autopilot`] decides.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::Changes;
use super::listing::list_members;
use crate::autopilot::{self, ANSWERED, AutopilotStep, ObservedMember, VoterCount};
use crate::raft::runtime::Instant;
use crate::raft::types::LeaderId;
use crate::{MemberRole, NodeId};

/// How long an ephemeral member may be silent before the state version is raised without it. A new
/// leader needs a moment to hear from those that run.
const UPGRADE_WAITS: Duration = Duration::from_secs(5);

/// Looks after the members while this node leads.
pub(crate) struct Autopilot {
    changes: Arc<Changes>,
    voters: Option<VoterCount>,
    /// The leadership to which the timers belong, and the timers of each member.
    timers: Mutex<(Option<LeaderId>, BTreeMap<NodeId, MemberTimers>)>,
}

struct MemberTimers {
    watched_since: Instant,
    healthy_since: Option<Instant>,
}

impl Autopilot {
    pub(crate) fn new(changes: Arc<Changes>, voters: Option<VoterCount>) -> Self {
        Self { changes, voters, timers: Mutex::default() }
    }

    /// Updates the timers, and returns the change that is due.
    pub(crate) fn next_step(&self) -> Option<AutopilotStep> {
        let voters = self.voters.filter(|_| self.changes.check_may_grow().is_ok());
        autopilot::next_step(&self.observe(), voters)
    }

    /// Makes the change that is due once no other change is under way.
    pub(crate) async fn take_step(&self) {
        let _one_at_a_time = self.changes.one_at_a_time.lock().await;
        let Some(step) = self.next_step() else { return };
        if let Err(error) = self.changes.take_step(step).await {
            tracing::debug!(%error, "the members cannot be changed yet");
        }
    }

    /// Returns the ephemeral members for which a new state version does not wait.
    pub(crate) fn absent(&self) -> BTreeSet<NodeId> {
        let silent = self.observe().into_iter().filter(|one| one.silent_for >= UPGRADE_WAITS);
        silent.filter(|one| one.status.traits.is_ephemeral).map(|one| one.status.node_id).collect()
    }

    /// Returns the members with their timers. Returns none, and restarts the timers, unless this node
    /// leads and hears from most voters: otherwise, it may itself be the cause of their silence.
    fn observe(&self) -> Vec<ObservedMember> {
        let Changes { view, peers, .. } = &*self.changes;
        let leadership = view.established_leader().filter(|_| !view.is_lone());
        let (timed_in, timers) = &mut *self.timers.lock();
        let mut earlier = std::mem::take(timers);
        if std::mem::replace(timed_in, leadership) != leadership {
            earlier.clear();
        }
        let Some(leadership) = leadership else { return Vec::new() };

        let members = list_members(view, peers, Some(leadership.node_id));
        let voters = members.iter().filter(|one| one.role == MemberRole::Voter);
        let heard =
            voters.clone().filter(|one| one.last_contact.is_some_and(|ago| ago <= ANSWERED));
        if heard.count() * 2 <= voters.count() {
            return Vec::new();
        }

        let (now, differing) = (Instant::now(), peers.applied.hashes().differing());
        let mut observed = Vec::with_capacity(members.len());
        for status in members {
            let new = MemberTimers { watched_since: now, healthy_since: None };
            let mut timer = earlier.remove(&status.node_id).unwrap_or(new);
            let is_healthy = autopilot::is_healthy(&status) && !differing.contains(&status.node_id);
            timer.healthy_since = is_healthy.then(|| timer.healthy_since.unwrap_or(now));
            let healthy_for = timer.healthy_since.map(|since| since.elapsed());
            let silent_for =
                timer.watched_since.elapsed().min(status.last_contact.unwrap_or(Duration::MAX));
            timers.insert(status.node_id, timer);
            observed.push(ObservedMember { status, silent_for, healthy_for });
        }
        observed
    }
}
