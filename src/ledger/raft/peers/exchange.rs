//! The exchange of messages with other nodes: calls, checks of what arrives, and what this node
//! remembers of it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use openraft::type_config::async_runtime::watch::WatchReceiver as _;
use thiserror::Error;

use super::echoes::{Echoes, LastReceived, MessageId};
use super::election_timeout::ElectionTimeout;
use super::formats::Formats;
use super::message::{Envelope, PeerRefusal, Request, Response, decode_body, decode_head, encode};
use super::pauses::Pauses;
use super::peer_errors::PeerErrors;
use super::reports::{PeerReports, is_off};
use super::transport::{PeerAddress, Transport, TransportError};
use crate::ledger::NodeId;
use crate::ledger::raft::runtime::{Instant, timeout};
use crate::ledger::raft::store::{
    Acknowledged, Applied, ClockReading, ClockWatch, History, Identity, Incarnations, LogStore,
    Verdict,
};
use crate::ledger::raft::types::MetricsWatch;

/// How often a request is sent at most: the first answer may demand another format, and two more may
/// be introductions.
const SENDS_MAX: usize = 4;

/// How many forwards of each node are remembered, so that none is carried out twice.
const FORWARDS_KEPT: usize = 4_096;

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
    pub(crate) errors: PeerErrors,
    pub(crate) pauses: Pauses,
    pub(crate) election_timeout: ElectionTimeout,
}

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
    Encoding(postcard::Error),
    #[error("{0}")]
    NotDelivered(TransportError),
    #[error("{0}")]
    Refused(PeerRefusal),
    #[error("its directory is an old disk put back, or a copy of one that runs elsewhere")]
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
    #[error("its directory or this node's is an old disk put back, or a copy")]
    OldDirectory,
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
            errors: PeerErrors::default(),
            pauses: Pauses::new(election_timeout),
            election_timeout,
        }
    }

    /// Sends a request and returns the response. The nodes introduce themselves if either does not
    /// know the other's incarnation.
    pub(crate) async fn ask(
        &self,
        to: &PeerAddress,
        request: &Request,
        within: Duration,
    ) -> Result<Response, CallError> {
        let give_up = Instant::now() + within;
        let mut introduction = None;
        for _ in 0..SENDS_MAX {
            let head = self.head(to.node_id, introduction.clone()).map_err(NotDone::Disk)?;
            let (number, sent) = (head.number, self.formats.of(to.node_id));
            let message = encode(sent, &head, request).map_err(NotDone::Encoding)?;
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
                tracing::warn!(node_id = %to.node_id, "an answer is not understood: {refusal}");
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

    /// Returns what this node has acknowledged.
    pub(crate) fn acknowledged(&self) -> Acknowledged {
        self.log.acknowledged()
    }

    /// Checks the incarnation of the sender of `head`, and records it if it is known.
    fn judge(&self, head: &Envelope) -> io::Result<Verdict> {
        self.incarnations.check(head.from, head.sender_record(), head.introduction.as_ref())
    }

    /// Marks this node's directory as old if it lacks what the sender of `head` has recorded of it.
    fn check_own_record(&self, head: &Envelope) {
        let (by, recorded, now) = (head.from, head.known_receiver, self.acknowledged());
        if head.ledger_id == self.identity.ledger_id
            && self.incarnations.is_shown_old((by, head.incarnation), recorded, now)
            && !self.is_old()
        {
            tracing::error!(%by, "the cluster refuses this node: {}", PeerRefusal::OldDirectory);
            if let Err(error) = self.incarnations.mark_old() {
                tracing::warn!(%error, "the file `runs` cannot be written");
            }
        }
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

    /// Notes the number of a message or answer of the running incarnation of `from`, and what it
    /// confirms.
    fn note_head(&self, from: NodeId, head: &Envelope) -> io::Result<()> {
        let Envelope { incarnation, number, .. } = *head;
        self.echoes.receive(from, MessageId { incarnation, number });
        if let Some(confirmation) = head.confirmation
            && confirmation.message.incarnation == self.incarnations.current()?
            && let Some(sent) = self.echoes.sent_at(confirmation.message.number)
        {
            self.applied.freshness().confirm(confirmation.index, sent);
        }
        if head.state_hash.is_some_and(|hash| self.applied.hashes().receive(from, hash)) {
            tracing::error!(node_id = %from, "the state of a node differs from this node's");
        }
        Ok(())
    }

    /// Returns what [`Peers::note_committed`] needs to know of the time before a proposal.
    pub(crate) fn before_proposal(&self) -> (LastReceived, ClockReading) {
        (self.echoes.received(), self.reading())
    }

    /// Notes that an entry is committed which this node proposed after `before`.
    pub(crate) fn note_committed(&self, index: u64, before: (LastReceived, ClockReading)) {
        self.note_membership();
        self.echoes.confirm(index, before.0);
        self.applied.freshness().confirm(index, before.1);
    }

    /// Reads the clocks.
    pub(crate) fn reading(&self) -> ClockReading {
        ClockReading { monotonic: Instant::now(), wall: self.clock.now() }
    }

    /// Returns how long ago this node had everything that was committed, if it is known.
    pub(crate) fn fresh_for(&self) -> Option<Duration> {
        self.applied.freshness().fresh_at().map(|at| at.age(self.reading()))
    }

    /// Returns `true` if a forward arrives for the first time. An answer to one copy of a
    /// duplicated message would not hold for the other.
    pub(crate) fn is_first(&self, from: NodeId, incarnation: u64, number: u64) -> bool {
        let mut forwards = self.forwards.lock().unwrap_or_else(PoisonError::into_inner);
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

    /// Returns where `node_id` is: by its own report, or by this node's log. After a start, the log
    /// is applied only once there is a leader, whose election may need that node.
    pub(crate) fn address(&self, node_id: NodeId) -> Option<PeerAddress> {
        let logged = || {
            let metrics = self.metrics.get()?.borrow_watched();
            Some(metrics.membership_config.get_node(&node_id)?.address.clone())
        };
        Some(PeerAddress { node_id, address: self.reports.moved_to(node_id).or_else(logged)? })
    }

    /// Returns `true` while this leader is silent, so that another one can be elected.
    pub(crate) fn is_pause(&self) -> bool {
        self.metrics.get().is_some_and(|metrics| self.pauses.is_pause(&metrics.borrow_watched()))
    }

    /// Returns `true` if the other nodes' reports show that this node's clock is off.
    pub(crate) fn is_clock_off(&self) -> bool {
        self.others_ahead().is_some()
    }

    /// Returns how far the clocks of most other nodes are ahead of this node's, in seconds, if they
    /// show that it is off.
    pub(crate) fn others_ahead(&self) -> Option<i64> {
        let mut offsets = self.reports.offsets(self.clock.now());
        offsets.sort_unstable();
        offsets.get(offsets.len() / 2).copied().filter(|_median| is_off(&offsets))
    }

    /// Returns how long ago this node started, if no other node has reached it since.
    pub(crate) fn unreached_for(&self) -> Option<Duration> {
        (!self.is_reached.load(Ordering::Relaxed)).then(|| self.started_at.elapsed())
    }

    /// Returns why the cluster refuses this node, if it does.
    pub(crate) fn refusal(&self) -> Option<PeerRefusal> {
        let other = || self.refused.lock().unwrap_or_else(PoisonError::into_inner).clone();
        self.is_old().then_some(PeerRefusal::OldDirectory).or_else(other)
    }

    /// Notes that this node is a member (again): a leader replicates to it, or it commits as one.
    pub(crate) fn note_membership(&self) {
        let mut refused = self.refused.lock().unwrap_or_else(PoisonError::into_inner);
        if refused.as_ref() == Some(&PeerRefusal::NotMember) {
            *refused = None;
        }
    }

    /// Notes that this node ignores `node_id`, whose directory lacks what this node knows of it.
    fn note_old(&self, node_id: NodeId) {
        let why = format!(
            "{}: stop it, join a node with a fresh directory, and run `jeton cluster replace \
             {node_id} --by NEW`",
            NotDone::OldDirectory
        );
        if self.errors.note(node_id, why.clone()) {
            tracing::error!(%node_id, "a node is ignored: {why}");
        }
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
            if is_news {
                tracing::warn!(node_id = %by, "another node refused: {refusal}");
            }
            return;
        }
        let mut refused = self.refused.lock().unwrap_or_else(PoisonError::into_inner);
        if refused.as_ref() != Some(refusal) {
            tracing::error!(%by, "the cluster refuses this node: {refusal}");
            *refused = Some(refusal.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::log::{FileDisk, LedgerId, Log, LogState, SegmentLen, Writer};
    use crate::ledger::raft::peers::{MESSAGE_FORMATS, Reply};
    use crate::ledger::raft::store::PeerRecord;
    use crate::ledger::raft::types::SnapshotMeta;
    use crate::ledger::{State, StateVersion};
    use crate::os::clock::ManualClock;
    use crate::token::UnixSeconds;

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

    #[tokio::test]
    async fn an_answer_from_before_a_known_restart_leaves_the_outcome_unknown() {
        let (asked, _) = ask(INCARNATION + 1, Between(2, 1)).await;
        assert!(matches!(asked, Err(CallError::Unknown(NoAnswer::OtherIncarnation))), "{asked:?}");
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
        assert!(matches!(asked, Err(CallError::Unknown(_))), "{asked:?}");
        assert!(matches!(&errors[..], [(NodeId(2), why)] if why.contains("different versions")));
    }
}
