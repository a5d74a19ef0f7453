//! Headers: makes those of this node, and checks those of the others.

use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::Ordering;

use super::Peers;
use super::calls::NotDone;
use crate::NodeId;
use crate::raft::peers::message::{Envelope, PeerRefusal, Response};
use crate::raft::store::{History, Verdict};

/// How many forwards of each node are remembered, so that none is carried out twice.
const FORWARDS_KEPT: usize = 4_096;

impl Peers {
    /// Makes the header of a message to `to`.
    pub(crate) fn head(&self, to: NodeId, introduction: Option<History>) -> io::Result<Envelope> {
        let now = self.reading();
        // An old directory says so in every message, so that no node accepts it.
        let introduction = self.is_old().then(History::old).or(introduction);
        Ok(Envelope {
            ledger_id: self.identity.ledger_id,
            from: self.identity.node_id,
            to,
            incarnation: self.incarnations.current()?,
            known_receiver: self.incarnations.peer(to),
            number: self.echoes.next_number(now),
            answers: None,
            confirmation: self.echoes.confirmation(to),
            acknowledged: self.acknowledged(),
            state_hash: self.applied.hashes().last(),
            introduction,
            clock: now.wall,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            newest_version: self.applied.newest_version(),
        })
    }

    /// Checks the header of a message that arrived over the connection of node `from`.
    pub(crate) fn check(&self, from: NodeId, head: &Envelope) -> Result<(), Response> {
        if head.ledger_id != self.identity.ledger_id {
            return Err(Response::Refused(PeerRefusal::OtherLedger));
        }
        if head.to != self.identity.node_id {
            return Err(Response::Refused(PeerRefusal::OtherTarget(self.identity.node_id)));
        }
        // No other node has this node's own id.
        if head.from != from || from == self.identity.node_id {
            return Err(Response::Refused(PeerRefusal::OtherSender));
        }
        self.is_reached.store(true, Ordering::Relaxed);
        let is_known = self.applied.version().check(head.newest_version);
        is_known.map_err(|unknown| Response::Refused(PeerRefusal::StateVersion(unknown)))?;
        let failed = |error: io::Error| Response::Failed(error.to_string());
        let verdict = self.judge(head).map_err(failed)?;
        let own = self.incarnations.current().map_err(failed)?;
        let knows_this_start = head.known_receiver.is_some_and(|known| known.incarnation == own);
        self.check_own_record(head);
        match verdict {
            Verdict::OldCopy => {
                self.note_old(from);
                Err(Response::Refused(PeerRefusal::OldDirectory))
            }
            Verdict::Known if knows_this_start && self.is_old() => {
                Err(Response::Failed("this node has forgotten what it acknowledged".to_owned()))
            }
            Verdict::Known if knows_this_start => self.note_head(from, head).map_err(failed),
            Verdict::Known | Verdict::HistoryNeeded => Err(Response::Introduce),
        }
    }

    /// Checks the incarnation of the sender of `head`, and records it if it is known.
    pub(super) fn judge(&self, head: &Envelope) -> io::Result<Verdict> {
        let (sent, history) = (head.sender_record(), head.introduction.as_ref());
        if self.applied.traits(head.from).is_ephemeral {
            return Ok(self.incarnations.check_ephemeral(head.from, sent, history));
        }
        self.incarnations.check(head.from, sent, history)
    }

    /// Marks this node's directory as old if it lacks what the sender of `head` has recorded of it.
    ///
    /// The sender need not be a member, because an old log may lack those that can tell. But its
    /// incarnation must be known, or a copy could stop this node.
    pub(super) fn check_own_record(&self, head: &Envelope) {
        let by = head.from;
        let recorded = head.known_receiver;
        let now = self.acknowledged();
        if head.ledger_id == self.identity.ledger_id
            && self.incarnations.is_shown_old((by, head.incarnation), recorded, now)
            && !self.is_old()
        {
            tracing::error!(
                %by, "the cluster refuses this node: {}", PeerRefusal::OldDirectory
            );
            if let Err(error) = self.incarnations.mark_old() {
                tracing::warn!(%error, "the file `runs` cannot be written");
            }
        }
    }

    /// Returns `true` if a forward arrives for the first time. An answer to one copy of a
    /// duplicated message would not hold for the other.
    pub(crate) fn is_first(&self, from: NodeId, incarnation: u64, number: u64) -> bool {
        let mut forwards = self.forwards.lock();
        let (of, numbers) = forwards.entry(from).or_insert_with(|| (incarnation, BTreeSet::new()));
        if *of != incarnation {
            (*of, *numbers) = (incarnation, BTreeSet::new());
        }
        let is_old = numbers.len() == FORWARDS_KEPT && numbers.first() > Some(&number);
        if is_old || !numbers.insert(number) {
            return false;
        }
        if numbers.len() > FORWARDS_KEPT {
            numbers.pop_first();
        }
        true
    }

    /// Notes that this node ignores `node_id`, whose directory lacks what this node knows of it.
    pub(super) fn note_old(&self, node_id: NodeId) {
        let why = format!(
            "{}: stop it, join a node with a fresh directory, and run `jeton cluster replace \
             {node_id} --by NEW`",
            NotDone::OldDirectory
        );
        if self.errors.note(node_id, why.clone()) {
            tracing::error!(%node_id, "a node is ignored: {why}");
        }
    }
}
