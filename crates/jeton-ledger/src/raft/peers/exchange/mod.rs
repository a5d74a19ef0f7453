//! The exchange of messages with other nodes, and what this node remembers of it.

mod calls;
mod clocks;
mod freshness;
mod headers;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use openraft::type_config::async_runtime::watch::WatchReceiver as _;
use parking_lot::Mutex;

use super::echoes::Echoes;
use super::election_timeout::ElectionTimeout;
use super::formats::Formats;
use super::message::PeerRefusal;
use super::pauses::Pauses;
use super::peer_errors::PeerErrors;
use super::reports::PeerReports;
use super::stalls::Stalls;
use super::transport::{PeerAddress, Transport};
use crate::NodeId;
use crate::raft::runtime::Instant;
use crate::raft::store::{Acknowledged, Applied, ClockWatch, Identity, Incarnations, LogStore};
use crate::raft::types::MetricsWatch;

pub(crate) use calls::CallError;

/// The other nodes, and what all exchanges with them share.
pub(crate) struct Peers {
    pub(crate) identity: Identity,
    pub(crate) clock: ClockWatch,
    pub(crate) incarnations: Incarnations,
    pub(crate) reports: PeerReports,
    pub(crate) applied: Applied,
    /// Set once the engine exists, which needs these peers first.
    pub(crate) metrics: OnceLock<MetricsWatch>,
    log: LogStore,
    transport: Arc<dyn Transport>,
    pub(crate) formats: Formats,
    started_at: Instant,
    /// Whether a message for this node has arrived since its start.
    is_reached: AtomicBool,
    echoes: Echoes,
    /// By sender: its incarnation, and the numbers of its last forwards.
    forwards: Mutex<BTreeMap<NodeId, (u64, BTreeSet<u64>)>>,
    /// Why the cluster refuses this node, if it does for another reason than an old disk.
    refused: Mutex<Option<PeerRefusal>>,
    is_non_member: AtomicBool,
    pub(crate) errors: PeerErrors,
    pub(crate) pauses: Pauses,
    pub(crate) stalls: Stalls,
    pub(crate) election_timeout: ElectionTimeout,
}

impl Peers {
    pub(crate) fn new(
        identity: Identity,
        clock: ClockWatch,
        incarnations: Incarnations,
        applied: Applied,
        log: LogStore,
        (transport, formats): (Arc<dyn Transport>, RangeInclusive<u16>),
        election_timeout: ElectionTimeout,
    ) -> Self {
        Self {
            identity,
            clock,
            incarnations,
            reports: PeerReports::default(),
            applied,
            metrics: OnceLock::new(),
            log,
            transport,
            formats: Formats::new(formats),
            started_at: Instant::now(),
            is_reached: AtomicBool::new(false),
            echoes: Echoes::default(),
            forwards: Mutex::default(),
            refused: Mutex::default(),
            is_non_member: AtomicBool::new(false),
            errors: PeerErrors::default(),
            pauses: Pauses::new(election_timeout),
            stalls: Stalls::default(),
            election_timeout,
        }
    }

    /// Returns what this node has acknowledged.
    pub(crate) fn acknowledged(&self) -> Acknowledged {
        self.log.acknowledged()
    }

    /// Returns the nodes whose state differs from this node's, each with what to do.
    pub(crate) fn differing(&self) -> Vec<(NodeId, String)> {
        let remedy = |node_id| {
            let why = format!(
                "its state differs from this node's, although both have applied the same entries: \
                 restart it; if that does not help, join a node with a fresh directory, and run \
                 `jeton cluster replace {node_id} --by NEW`"
            );
            (node_id, why)
        };
        self.applied.hashes().differing().into_iter().map(remedy).collect()
    }

    /// Returns `true` if this node may hold a wrong state: another voter holds another one, and no
    /// majority is known to agree with this node.
    pub(crate) fn is_doubtful(&self) -> bool {
        let hashes = self.applied.hashes();
        !hashes.differing().is_empty()
            && hashes.is_doubtful(self.identity.node_id, &self.applied.voters())
    }

    /// Returns why this node must not lead, if it must not.
    pub(crate) fn why_not_lead(&self) -> Option<&'static str> {
        if self.is_clock_off() {
            Some("the clock of this node is off")
        } else if self.is_old() {
            Some("this node has forgotten what it acknowledged")
        } else {
            self.is_doubtful().then_some("this node may hold a wrong state")
        }
    }

    /// Returns `true` if this node has forgotten what it acknowledged. It takes no part in Raft then.
    pub(crate) fn is_old(&self) -> bool {
        self.incarnations.is_old()
    }

    /// Returns where `node_id` is: by its own report, or by this node's log. After a start, the log
    /// is applied only once there is a leader, whose election may need that node.
    pub(crate) fn address(&self, node_id: NodeId) -> Option<PeerAddress> {
        let logged = || {
            let metrics = self.metrics.get()?.borrow_watched();
            Some(metrics.membership_config.get_node(&node_id)?.address.clone())
        };
        Some(PeerAddress { node_id, address: self.reports.moved_to(node_id).or_else(logged)? })
    }

    /// Returns the ids of the other members, by this node's log.
    fn others(&self) -> Vec<NodeId> {
        let Some(metrics) = self.metrics.get() else { return Vec::new() };
        let metrics = metrics.borrow_watched();
        let members = metrics.membership_config.nodes().map(|(id, _)| *id);
        members.filter(|id| *id != self.identity.node_id).collect()
    }

    /// Returns the ids of the other members that are not ephemeral.
    pub(crate) fn persistent_others(&self) -> Vec<NodeId> {
        let mut others = self.others();
        others.retain(|id| !self.applied.traits(*id).is_ephemeral);
        others
    }

    /// Drops everything that this node remembers of ephemeral nodes that are no longer members.
    pub(crate) fn forget_departed(&self) {
        let ephemeral: Vec<_> = self.applied.show(|state| state.nodes().ephemeral().collect());
        let members = self.others().into_iter().collect();
        for peer in self.incarnations.forget_departed(&ephemeral, &members) {
            self.reports.forget(peer);
            self.echoes.forget(peer);
            self.formats.forget(peer);
            self.forwards.lock().remove(&peer);
            self.applied.hashes().forget(peer);
        }
        self.errors.forget_ended();
    }

    /// Returns `true` while this leader is silent, so that another one can be elected.
    pub(crate) fn is_pause(&self) -> bool {
        self.metrics.get().is_some_and(|metrics| self.pauses.is_pause(&metrics.borrow_watched()))
    }

    /// Returns how long ago this node started, if no other node has reached it since.
    pub(crate) fn unreached_for(&self) -> Option<Duration> {
        (!self.is_reached.load(Ordering::Relaxed)).then(|| self.started_at.elapsed())
    }

    /// Returns why the cluster refuses this node, if it does.
    pub(crate) fn refusal(&self) -> Option<PeerRefusal> {
        let other = || self.refused.lock().clone();
        self.is_old().then_some(PeerRefusal::OldDirectory).or_else(other)
    }

    /// Returns `true` if a node with a newer log has refused this node as a non-member, and no leader
    /// has replicated to it since.
    pub(crate) fn is_non_member(&self) -> bool {
        self.is_non_member.load(Ordering::Relaxed)
    }

    /// Notes that this node is a member (again): a leader replicates to it, or it commits as one.
    pub(crate) fn note_membership(&self) {
        self.is_non_member.store(false, Ordering::Relaxed);
        let mut refused = self.refused.lock();
        if refused.as_ref() == Some(&PeerRefusal::NotMember) {
            *refused = None;
        }
    }
}
