//! Calls: sends a request to another node, and decides whether its answer counts.

use std::io;
use std::sync::atomic::Ordering;
use std::time::Duration;

use thiserror::Error;

use super::Peers;
use crate::NodeId;
use crate::raft::peers::message::{
    Envelope, PeerRefusal, Request, Response, decode_body, decode_head, encode,
};
use crate::raft::peers::transport::{PeerAddress, TransportError, transfer_time};
use crate::raft::runtime::{Instant, timeout};
use crate::raft::store::Verdict;
use crate::raft::types::EncodingError;

/// How often a request is sent at most: the first answer may demand another format, and two more may
/// be introductions.
const SENDS_MAX: usize = 4;

/// Why a request has no response.
#[derive(Debug, Error)]
pub(crate) enum CallError {
    /// The other node certainly did not see the request, or did not act on it.
    #[error(transparent)]
    NotDone(#[from] NotDone),
    /// The other node may have acted on the request, or may yet.
    #[error(transparent)]
    Unknown(#[from] NoAnswer),
}

/// Why the other node certainly did not act on a request.
#[derive(Debug, Error)]
pub(crate) enum NotDone {
    #[error("this node cannot write its file `runs`: {0}")]
    Disk(io::Error),
    #[error("the message cannot be encoded: {0}")]
    Encoding(EncodingError),
    #[error("{0}")]
    NotDelivered(TransportError),
    #[error("{0}")]
    Refused(PeerRefusal),
    #[error("its directory was restored from an old disk, or is a copy of one that runs elsewhere")]
    OldDirectory,
    #[error("it did not accept the introduction of this node")]
    NotIntroduced,
}

/// Why it is not known whether the other node acted on a request.
#[derive(Debug, Error)]
pub(crate) enum NoAnswer {
    #[error("it took too long")]
    TimedOut,
    #[error("{0}")]
    Lost(TransportError),
    #[error("{0}")]
    NotUnderstood(PeerRefusal),
    #[error("the response belongs to another request")]
    OtherQuestion,
    #[error("the response is from a start of that node that this one has not recorded")]
    OtherIncarnation,
    #[error("its directory or this node's was restored from an old disk, or is a copy")]
    OldDirectory,
}

impl Peers {
    /// Sends a request and returns the response. The nodes introduce themselves if either does not
    /// know the other's incarnation. A long request gets its [`transfer_time`] beyond `within`.
    pub(crate) async fn ask(
        &self,
        to: &PeerAddress,
        request: &Request,
        within: Duration,
    ) -> Result<Response, CallError> {
        let mut give_up = Instant::now() + within;
        let mut introduction = None;
        for _ in 0..SENDS_MAX {
            let head = self.head(to.node_id, introduction.clone()).map_err(NotDone::Disk)?;
            let number = head.number;
            let sent = self.formats.of(to.node_id);
            let message = encode(sent, &head, request).map_err(NotDone::Encoding)?;
            give_up += transfer_time(message.len());
            let left = give_up.saturating_duration_since(Instant::now());
            let answer = self.call(to, number, message, left).await.inspect_err(|error| {
                // The transport logs its failures itself.
                self.errors.note(to.node_id, error.to_string());
            });
            let (format, head, response) = answer?;
            // A refusal may come from any node, also of another ledger: it is not recorded.
            let is_refused = matches!(response, Response::Refused(_));
            let verdict = if is_refused { Ok(Verdict::HistoryNeeded) } else { self.judge(&head) };
            self.check_own_record(&head);
            if let Response::Refused(refusal) = response {
                if refusal == PeerRefusal::Format && self.formats.refuse(to.node_id, sent, format) {
                    continue;
                }
                // A former leader that was cut off does not know the members that joined later.
                if refusal == PeerRefusal::NotMember && head.acknowledged >= self.acknowledged() {
                    self.is_non_member.store(true, Ordering::Relaxed);
                }
                self.note_refusal(to.node_id, &refusal);
                return Err(NotDone::Refused(refusal).into());
            }
            if !matches!(response, Response::Introduce) {
                return self.accept(head, &verdict).map(|()| response);
            }
            if verdict.map_err(NotDone::Disk)? != Verdict::Known && introduction.is_some() {
                self.note_old(to.node_id);
                return Err(NotDone::OldDirectory.into());
            }
            // An old directory gets the history, too: until then, it does not believe this node.
            let history = self.incarnations.history(head.known_receiver);
            introduction = Some(history.map_err(NotDone::Disk)?);
        }
        Err(NotDone::NotIntroduced.into())
    }

    /// Notes what the header of a response says, unless either node has an old directory. This very
    /// response may have shown that, and nothing must be committed by it.
    fn accept(&self, head: Envelope, verdict: &io::Result<Verdict>) -> Result<(), CallError> {
        let from = head.from;
        match verdict {
            Ok(Verdict::Known) if self.is_old() => return Err(NoAnswer::OldDirectory.into()),
            Ok(Verdict::Known) => {}
            Ok(Verdict::OldCopy) => {
                self.note_old(from);
                return Err(NoAnswer::OldDirectory.into());
            }
            // The next incarnation was not checked for what this response acknowledges.
            Ok(Verdict::HistoryNeeded) | Err(_) => return Err(NoAnswer::OtherIncarnation.into()),
        }
        self.note_head(from, &head).map_err(NotDone::Disk)?;
        self.reports.note(head, self.clock.now());
        self.errors.end(from);
        Ok(())
    }

    async fn call(
        &self,
        to: &PeerAddress,
        number: u64,
        message: Vec<u8>,
        within: Duration,
    ) -> Result<(u16, Envelope, Response), CallError> {
        let answer = timeout(within, self.transport.call(to, message, within)).await;
        let answer = answer.map_err(|_| NoAnswer::TimedOut)?.map_err(|error| match &error {
            TransportError::NotDelivered(_) => CallError::from(NotDone::NotDelivered(error)),
            TransportError::Unknown(_) => NoAnswer::Lost(error).into(),
        })?;
        let not_understood = |refusal: PeerRefusal| {
            if self.errors.note(to.node_id, refusal.to_string()) {
                tracing::warn!(
                    node_id = %to.node_id, "an answer is not understood: {refusal}"
                );
            }
            NoAnswer::NotUnderstood(refusal)
        };
        let decoded = decode_head(&answer, self.formats.spoken());
        let (format, head, body) = decoded.map_err(not_understood)?;
        let body = decode_body(body).map_err(not_understood)?;
        // Another node than the intended one may have answered, with a refusal.
        let is_refused = matches!(body, Response::Refused(_));
        if !is_refused && head.ledger_id != self.identity.ledger_id {
            return Err(not_understood(PeerRefusal::OtherLedger).into());
        }
        if !is_refused && (head.from != to.node_id || head.to != self.identity.node_id) {
            return Err(not_understood(PeerRefusal::OtherTarget(head.from)).into());
        }
        // A refusal may come from a node that did not understand the header.
        if !is_refused && head.answers != Some(number) {
            return Err(NoAnswer::OtherQuestion.into());
        }
        Ok((format, head, body))
    }

    fn note_refusal(&self, by: NodeId, refusal: &PeerRefusal) {
        let is_news = self.errors.note(by, format!("it refuses this node: {refusal}"));
        // These are faults of the node that was called, or of its address. Whether this node's disk
        // is old, it decides itself, by the record in the answer.
        if matches!(
            refusal,
            PeerRefusal::OtherTarget(_)
                | PeerRefusal::OtherLedger
                | PeerRefusal::Format
                | PeerRefusal::OldDirectory
        ) {
            // The address of an ephemeral node is often reused at once.
            if is_news && !self.applied.traits(by).is_ephemeral {
                tracing::warn!(
                    node_id = %by, "another node refused: {refusal}"
                );
            }
            return;
        }
        let mut refused = self.refused.lock();
        if refused.as_ref() != Some(refusal) {
            tracing::error!(%by, "the cluster refuses this node: {refusal}");
            *refused = Some(refusal.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::sync::Arc;

    use jeton_core::os::clock::ManualClock;
    use jeton_core::token::UnixSeconds;

    use super::*;
    use crate::log::{FileDisk, LedgerId, Log, LogState, SegmentLen, Writer};
    use crate::raft::peers::{ElectionTimeout, MESSAGE_FORMATS, Reply, Transport};
    use crate::raft::store::{
        Acknowledged, Applied, ClockWatch, Identity, Incarnations, LogStore, PeerRecord,
    };
    use crate::raft::types::SnapshotMeta;
    use crate::{State, StateVersion};

    /// Of both nodes.
    const INCARNATION: u64 = 5;

    /// Answers with the request, in the next message format.
    #[derive(Debug)]
    struct NextFormat;

    impl Transport for NextFormat {
        fn call(&self, _: &PeerAddress, mut message: Vec<u8>, _: Duration) -> Reply<'_> {
            message[0] += 1;
            Box::pin(std::future::ready(Ok(message)))
        }
    }

    /// Answers in the name of one node, to another.
    #[derive(Debug)]
    struct Between(u64, u64);

    impl Transport for Between {
        fn call(&self, _: &PeerAddress, message: Vec<u8>, _: Duration) -> Reply<'_> {
            let (format, head, _) = decode_head(&message, &MESSAGE_FORMATS).unwrap();
            let (from, to) = (NodeId(self.0), NodeId(self.1));
            let head = Envelope { from, to, answers: Some(head.number), ..head };
            Box::pin(std::future::ready(Ok(encode(format, &head, &Response::NotLeader).unwrap())))
        }
    }

    /// Answers as node 2, which has recorded an incarnation that node 1 does not remember.
    #[derive(Debug)]
    struct KnowsMore(fn() -> Response);

    impl Transport for KnowsMore {
        fn call(&self, _: &PeerAddress, message: Vec<u8>, _: Duration) -> Reply<'_> {
            let (format, head, _) = decode_head(&message, &MESSAGE_FORMATS).unwrap();
            let known_receiver = Some(PeerRecord { incarnation: 99, ..head.sender_record() });
            let (from, to, answers) = (head.to, head.from, Some(head.number));
            let head = Envelope { from, to, answers, known_receiver, ..head };
            Box::pin(std::future::ready(Ok(encode(format, &head, &self.0()).unwrap())))
        }
    }

    /// Has node 1 ask node 2, which it knows in incarnation `known`. Returns the result, and the
    /// peers of node 1.
    async fn ask(
        known: u64,
        transport: impl Transport + 'static,
    ) -> (Result<Response, CallError>, Peers) {
        let home = tempfile::tempdir().unwrap();
        let (now, ledger_id) = (UnixSeconds::new(1_790_000_000), [7; 16]);
        let disk = Box::new(FileDisk::new(home.path()));
        let log = Log::create(disk, LedgerId(ledger_id), SegmentLen::default()).unwrap();
        let peers = Peers::new(
            Identity { ledger_id, node_id: NodeId(1), born_at: now },
            ClockWatch::open(
                Arc::new(ManualClock::at(now)),
                String::new(),
                Box::new(FileDisk::new(home.path())),
            )
            .unwrap(),
            Incarnations::open(
                Box::new(FileDisk::new(home.path())),
                INCARNATION,
                Acknowledged::default(),
            )
            .unwrap(),
            Applied::new(State::new(now), SnapshotMeta::default(), StateVersion::NEWEST).unwrap(),
            LogStore::new(Arc::new(Writer::start(log, LogState::default()).unwrap())).unwrap(),
            (Arc::new(transport), MESSAGE_FORMATS),
            ElectionTimeout::default(),
        );
        let known = PeerRecord { incarnation: known, acknowledged: Acknowledged::default() };
        peers.incarnations.check(NodeId(2), known, None).unwrap();
        let to = PeerAddress { node_id: NodeId(2), address: "there".to_owned() };
        let asked = peers.ask(&to, &Request::Members, Duration::from_secs(1)).await;
        (asked, peers)
    }

    #[tokio::test]
    async fn believes_only_an_answer_of_the_asked_node_to_this_one() {
        for (from, to, is_believed) in [(2, 1, true), (3, 1, false), (2, 3, false)] {
            let (asked, _) = ask(INCARNATION, Between(from, to)).await;
            assert_eq!(asked.is_ok(), is_believed, "{from} to {to}: {asked:?}");
        }
    }

    /// After the restart, the sender's disk may lack the entry.
    #[tokio::test]
    async fn an_answer_from_before_a_known_restart_leaves_the_outcome_unknown() {
        let (asked, _) = ask(INCARNATION + 1, Between(2, 1)).await;
        assert_matches!(asked, Err(CallError::Unknown(NoAnswer::OtherIncarnation)));
    }

    #[tokio::test]
    async fn detects_an_old_disk_by_an_answer_of_any_kind() {
        let refused = || Response::Refused(PeerRefusal::NotMember);
        for response in [|| Response::NotLeader, || Response::Introduce, refused] {
            let (asked, peers) = ask(INCARNATION, KnowsMore(response)).await;
            assert!(asked.is_err() && peers.is_old(), "{:?}", response());
        }
    }

    #[tokio::test]
    async fn an_answer_in_another_format_is_reported_and_leaves_the_outcome_unknown() {
        let (asked, peers) = ask(INCARNATION, NextFormat).await;
        let errors = peers.errors.list();
        assert_matches!(asked, Err(CallError::Unknown(_)));
        assert_matches!(&errors[..], [(NodeId(2), why)] if why.contains("different versions"));
    }
}
