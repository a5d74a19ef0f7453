//! Incarnations: how the nodes detect that a peer's directory was put back or copied.
//!
//! An incarnation is one start of a node, named by a random number. The directory stores the
//! numbers of all its incarnations. A node stores the last incarnation of each peer, and what the
//! peer has acknowledged since.
//!
//! A peer with a new incarnation must show its history. The history must contain the stored
//! incarnation; that of an old disk does not, nor does that of a directory whose copy was accepted
//! first. And the peer's disk must hold all that the peer has [`Acknowledged`]; one that was set
//! back, or lost a write that it had reported as durable, does not. The messages of a peer that fails
//! either check never reach Raft.
//!
//! Every message also contains the sender's record of the receiver, so a node learns that it was set
//! back even if it asks no other node, and even if it resumed from a snapshot of its memory. It
//! marks its directory as old then, for good. And every message contains what the sender has
//! acknowledged, which the receiver keeps in memory and writes every 10 s; no message waits for that.
//!
//! An ephemeral peer starts only once and never votes, so its record stays in memory, and is dropped
//! after it has left.
//!
//! ```text
//! DIR/runs = "jeton runs 4\n", then an IncarnationFile as in checksummed.rs
//!          | "jeton runs 2\n", then its incarnations, Peers2 and, if any, an IncarnationFile
//! ```
//!
//! Format 2 is only read.

use std::collections::{BTreeMap, BTreeSet};
use std::{io, mem};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::acknowledged::Acknowledged;
use super::checksummed;
use super::error::OpenError;
use crate::NodeId;
use crate::log::Disk;
use crate::raft::types::EncodingError;

const FILE: &str = "runs";
const UNFINISHED: &str = "runs.tmp";
const FIRST_LINE: &[u8] = b"jeton runs 4\n";
/// Older files hold another number in place of [`Acknowledged`]. One damaged bit does not turn one
/// line into the other.
const FIRST_LINE_2: &[u8] = b"jeton runs 2\n";

/// How many incarnations a directory stores. After this many starts that a peer has not heard of,
/// the peer's record is of a forgotten one, and the directory counts as old.
const STORED_MAX: usize = 10_000;

/// The peers in a file of format 2: the last incarnation of each, and an index that it held.
type Peers2 = BTreeMap<NodeId, (u64, u64)>;

/// The incarnations of this node, and the last ones of its peers.
#[derive(Debug)]
pub(crate) struct Incarnations {
    current: u64,
    /// What the log held at the start.
    at_start: Acknowledged,
    /// Locked while the file is written, and before `inner`.
    disk: Mutex<Box<dyn Disk>>,
    inner: Mutex<Inner>,
}

#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
struct Inner {
    known: IncarnationFile,
    /// Whether `known` says more than the file.
    is_ahead: bool,
}

/// A stored file may end after the first two fields.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
struct IncarnationFile {
    /// The incarnations of this node, newest last.
    own: Vec<u64>,
    peers: BTreeMap<NodeId, PeerRecord>,
    /// By incarnation of this node: the least that the log held at any later start.
    left: BTreeMap<u64, Acknowledged>,
    /// Whether a peer has shown that this directory lacks something.
    is_old: bool,
    /// The peers whose records are left out of the file.
    #[serde(skip)]
    ephemeral: BTreeSet<NodeId>,
}

/// What is known of a peer.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) struct PeerRecord {
    /// Its last incarnation.
    pub(crate) incarnation: u64,
    /// What it has acknowledged so far.
    pub(crate) acknowledged: Acknowledged,
}

/// What a node shows of its directory after a start.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) struct History {
    /// Its incarnations, newest last: from the one that the receiver had recorded, or all.
    incarnations: Vec<u64>,
    /// The least that its log held at any start after the first of them. This lower bound is valid
    /// for each of them, even if the receiver's record has changed meanwhile.
    ///
    /// The last start alone would hide a loss. At each one, a sole voter elects itself in a higher
    /// term, which compares as more than all that it has lost.
    held: Acknowledged,
}

/// The result of checking a peer's incarnation.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Verdict {
    /// It is the stored one, continues it, or is the first from this peer.
    Known,
    /// It is a new one; the peer must show its history.
    HistoryNeeded,
    /// It does not continue the stored one.
    OldCopy,
}

impl Incarnations {
    /// Rejects a file that a newer jeton wrote. Changes nothing.
    pub(crate) fn check_format(disk: &dyn Disk) -> Result<(), OpenError> {
        checksummed::check_format(disk, FILE, FIRST_LINE)
    }

    /// Reads the file, and records `at_start` in it: what the log holds as the incarnation
    /// `current` starts.
    ///
    /// # Errors
    ///
    /// [`io::ErrorKind::InvalidData`] for a damaged file, and any of the disk.
    pub(crate) fn open(
        disk: Box<dyn Disk>,
        current: u64,
        at_start: Acknowledged,
    ) -> io::Result<Self> {
        let mut known = IncarnationFile::read(&*disk)?;
        let left = |ended: &u64| known.left.get(ended).map_or(at_start, |left| at_start.min(*left));
        let left = known.own.iter().map(|ended| (*ended, left(ended))).collect();
        let is_ahead = mem::replace(&mut known.left, left) != known.left;
        let inner = Mutex::new(Inner { known, is_ahead });
        let incarnations = Self { current, at_start, disk: Mutex::new(disk), inner };
        // Before the log changes: afterwards, no start could tell what it held.
        incarnations.persist()?;
        Ok(incarnations)
    }

    /// Returns `true` if another node has shown that the directory is old. Fails if the file is damaged
    /// or has a newer format.
    pub(crate) fn read_is_old(disk: &dyn Disk) -> Result<bool, OpenError> {
        Self::check_format(disk)?;
        let file = IncarnationFile::read(disk).map_err(OpenError::io("read", &disk.path(FILE)))?;
        Ok(file.is_old)
    }

    /// Returns the current incarnation, and stores it first. A lone node never calls this.
    pub(crate) fn current(&self) -> io::Result<u64> {
        let is_stored = || self.inner.lock().known.own.last() == Some(&self.current);
        if !is_stored() {
            let disk = self.disk.lock();
            // Another thread may have stored it meanwhile.
            if !is_stored() {
                self.change(&**disk, |known| {
                    let excess = (known.own.len() + 1).saturating_sub(STORED_MAX);
                    for forgotten in known.own.drain(..excess) {
                        known.left.remove(&forgotten);
                    }
                    known.own.push(self.current);
                })?;
            }
        }
        Ok(self.current)
    }

    /// Returns this directory's history for a peer whose record of it is `recorded`.
    pub(crate) fn history(&self, recorded: Option<PeerRecord>) -> io::Result<History> {
        self.current()?;
        let IncarnationFile { own, left, is_old, .. } = &self.inner.lock().known;
        let is_recorded = |one: &u64| recorded.is_some_and(|recorded| recorded.incarnation == *one);
        let earlier = own.iter().position(is_recorded).unwrap_or(0);
        let incarnations: Vec<_> = own.iter().skip(earlier).copied().collect();
        let held = incarnations.first().and_then(|first| left.get(first));
        let held = held.copied().unwrap_or(self.at_start);
        Ok(if *is_old { History::old() } else { History { incarnations, held } })
    }

    /// Returns `true` if this directory was marked as old, in this incarnation or in an earlier one.
    pub(crate) fn is_old(&self) -> bool {
        self.inner.lock().known.is_old
    }

    /// Marks this directory as old. If that cannot be written, [`Incarnations::persist`] does it.
    pub(crate) fn mark_old(&self) -> io::Result<()> {
        let mut inner = self.inner.lock();
        (inner.known.is_old, inner.is_ahead) = (true, true);
        drop(inner);
        self.persist()
    }

    pub(crate) fn peer(&self, node_id: NodeId) -> Option<PeerRecord> {
        self.inner.lock().known.peers.get(&node_id).copied()
    }

    /// Checks what a peer sent of itself, and stores it if it is [`Verdict::Known`].
    pub(crate) fn check(
        &self,
        node_id: NodeId,
        sent: PeerRecord,
        history: Option<&History>,
    ) -> io::Result<Verdict> {
        let without_write = || {
            let verdict = self.inner.lock().known.judge(node_id, sent, history);
            (verdict != Verdict::Known || self.update(node_id, sent)).then_some(verdict)
        };
        if let Some(verdict) = without_write() {
            return Ok(verdict);
        }
        // Other messages may arrive while this one waits for the disk, and during the write.
        let disk = self.disk.lock();
        let write = || self.change(&**disk, |known| known.admit(node_id, sent, history));
        without_write().map_or_else(write, Ok)
    }

    /// Does what [`Incarnations::check`] does, in memory only.
    pub(crate) fn check_ephemeral(
        &self,
        peer: NodeId,
        sent: PeerRecord,
        history: Option<&History>,
    ) -> Verdict {
        let mut inner = self.inner.lock();
        inner.mark_ephemeral(peer);
        inner.known.admit(peer, sent, history)
    }

    /// Notes that the peers in `ephemeral` are so. Then drops the records of all ephemeral peers that
    /// are not `members`, and returns their ids.
    pub(crate) fn forget_departed(
        &self,
        ephemeral: &[NodeId],
        members: &BTreeSet<NodeId>,
    ) -> BTreeSet<NodeId> {
        let mut inner = self.inner.lock();
        ephemeral.iter().for_each(|peer| inner.mark_ephemeral(*peer));
        let departed = &inner.known.ephemeral - members;
        for peer in &departed {
            inner.known.ephemeral.remove(peer);
            inner.known.peers.remove(peer);
        }
        departed
    }

    /// Returns `true` if the record of this node that the peer `by` has sent in `incarnation` shows
    /// that this directory is old. This node has acknowledged `now`.
    ///
    /// A node without a record is believed, because an old log may lack the members that can tell. An
    /// unknown incarnation of a known node is not: it may be a copy that has met a copy of this node.
    pub(crate) fn is_shown_old(
        &self,
        (by, incarnation): (NodeId, u64),
        recorded: Option<PeerRecord>,
        now: Acknowledged,
    ) -> bool {
        let is_believed = self.peer(by).is_none_or(|known| known.incarnation == incarnation);
        is_believed && recorded.is_some_and(|recorded| self.lacks(recorded, now))
    }

    /// Returns `true` if this node, which has acknowledged `now`, lacks what a peer has recorded of
    /// it: an incarnation, or what it acknowledged.
    fn lacks(&self, recorded: PeerRecord, now: Acknowledged) -> bool {
        if recorded.incarnation == self.current {
            return now < recorded.acknowledged;
        }
        let held = self.inner.lock().known.left.get(&recorded.incarnation).copied();
        held.is_none_or(|held| held < recorded.acknowledged)
    }

    /// Updates what a peer has acknowledged. Returns `false` if `sent` has another incarnation than
    /// the stored one.
    pub(crate) fn update(&self, node_id: NodeId, sent: PeerRecord) -> bool {
        let Inner { known, is_ahead } = &mut *self.inner.lock();
        let stored = known.peers.get_mut(&node_id);
        let Some(stored) = stored.filter(|stored| stored.incarnation == sent.incarnation) else {
            return false;
        };
        *is_ahead |= sent.acknowledged > stored.acknowledged;
        stored.acknowledged = stored.acknowledged.max(sent.acknowledged);
        true
    }

    /// Writes what is only in memory, such as what the peers have acknowledged.
    pub(crate) fn persist(&self) -> io::Result<()> {
        let disk = self.disk.lock();
        if !mem::take(&mut self.inner.lock().is_ahead) {
            return Ok(());
        }
        let persisted = self.change(&**disk, |_| ());
        self.inner.lock().is_ahead |= persisted.is_err();
        persisted
    }

    /// Makes a change on the disk, then in memory. Returns the result of the second.
    fn change<T>(
        &self,
        disk: &dyn Disk,
        change: impl Fn(&mut IncarnationFile) -> T,
    ) -> io::Result<T> {
        let mut known = self.inner.lock().known.clone();
        change(&mut known);
        known.peers.retain(|peer, _| !known.ephemeral.contains(peer));
        let bytes = known.encode().map_err(io::Error::other)?;
        disk.replace(FILE, UNFINISHED, &bytes)?;
        // Peers may have acknowledged more meanwhile.
        Ok(change(&mut self.inner.lock().known))
    }
}

impl Inner {
    fn mark_ephemeral(&mut self, peer: NodeId) {
        // A peer that sent a message before this node had applied its admission is in the file.
        self.is_ahead |= self.known.ephemeral.insert(peer) && self.known.peers.contains_key(&peer);
    }
}

impl IncarnationFile {
    fn read(disk: &dyn Disk) -> io::Result<Self> {
        match disk.read(FILE, usize::MAX) {
            Ok(bytes) => Self::decode(&bytes).ok_or_else(|| {
                io::Error::new(io::ErrorKind::InvalidData, "the file `runs` is damaged")
            }),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Self::default()),
            Err(error) => Err(error),
        }
    }

    fn judge(&self, node_id: NodeId, sent: PeerRecord, history: Option<&History>) -> Verdict {
        match (self.peers.get(&node_id), history) {
            (_, Some(history)) if history.is_old() => Verdict::OldCopy,
            (None, _) => Verdict::Known,
            (Some(stored), _) if stored.incarnation == sent.incarnation => Verdict::Known,
            (Some(_), None) => Verdict::HistoryNeeded,
            (Some(stored), Some(history)) if history.continues(*stored, sent.incarnation) => {
                Verdict::Known
            }
            (Some(_), Some(_)) => Verdict::OldCopy,
        }
    }

    /// Stores what a peer sent of itself, if it is [`Verdict::Known`].
    fn admit(&mut self, node_id: NodeId, sent: PeerRecord, history: Option<&History>) -> Verdict {
        let verdict = self.judge(node_id, sent, history);
        if verdict == Verdict::Known {
            let stored = self.peers.entry(node_id).or_insert(sent);
            stored.incarnation = sent.incarnation;
            stored.acknowledged = stored.acknowledged.max(sent.acknowledged);
        }
        verdict
    }

    fn encode(&self) -> Result<Vec<u8>, EncodingError> {
        checksummed::encode(FIRST_LINE, self)
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let Some((own, format_2)) = checksummed::decode::<(_, Peers2)>(FIRST_LINE_2, bytes) else {
            return checksummed::decode(FIRST_LINE, bytes).or_else(|| {
                let (own, peers) = checksummed::decode(FIRST_LINE, bytes)?;
                Some(Self { own, peers, ..Self::default() })
            });
        };
        let record =
            |incarnation| PeerRecord { incarnation, acknowledged: Acknowledged::default() };
        let peers = format_2.iter().map(|(id, (last, _))| (*id, record(*last))).collect();
        let whole = checksummed::decode::<(Vec<u64>, Peers2, _)>(FIRST_LINE_2, bytes);
        Some(whole.map_or_else(|| Self { own, peers, ..Self::default() }, |(.., known)| known))
    }
}

impl History {
    #[cfg(test)]
    pub(crate) const fn new(incarnations: Vec<u64>, held: Acknowledged) -> Self {
        Self { incarnations, held }
    }

    /// Returns the history that an old directory shows: it continues nothing.
    pub(crate) fn old() -> Self {
        Self { incarnations: Vec::new(), held: Acknowledged::default() }
    }

    /// Returns `true` if it is [`History::old`].
    pub(crate) const fn is_old(&self) -> bool {
        self.incarnations.is_empty()
    }

    /// Returns `true` if it ends in incarnation `current` and continues what is `stored`.
    pub(crate) fn continues(&self, stored: PeerRecord, current: u64) -> bool {
        self.incarnations.contains(&stored.incarnation)
            && self.incarnations.last() == Some(&current)
            && self.held >= stored.acknowledged
    }
}

#[cfg(test)]
mod tests {
    mod model;

    use std::path::Path;

    use openraft::vote::RaftLeaderId as _;

    use super::*;
    use crate::log::FileDisk;
    use crate::raft::types::{LogId, Vote};

    fn open(dir: &Path, current: u64) -> Incarnations {
        open_at(dir, current, 0)
    }

    fn open_at(dir: &Path, current: u64, index: u64) -> Incarnations {
        Incarnations::open(Box::new(FileDisk::new(dir)), current, up_to(index)).unwrap()
    }

    /// Returns what a node has acknowledged that holds the entries of one leader up to `index`.
    fn up_to(index: u64) -> Acknowledged {
        let vote = Vote::new_committed(1, NodeId(9));
        Acknowledged::new(Some(vote), Some(LogId::new(vote.leader_id.to_committed(), index)))
    }

    fn record(incarnation: u64, index: u64) -> PeerRecord {
        PeerRecord { incarnation, acknowledged: up_to(index) }
    }

    /// Returns what `peer` decides about `node`, which has acknowledged no entry.
    fn check(peer: &Incarnations, node: &Incarnations) -> Verdict {
        check_at(peer, node, 0)
    }

    /// Returns what `peer` decides about `node`.
    fn check_at(peer: &Incarnations, node: &Incarnations, index: u64) -> Verdict {
        let sent = record(node.current().unwrap(), index);
        match peer.check(NodeId(1), sent, None).unwrap() {
            Verdict::HistoryNeeded => peer
                .check(NodeId(1), sent, Some(&node.history(peer.peer(NodeId(1))).unwrap()))
                .unwrap(),
            verdict @ (Verdict::Known | Verdict::OldCopy) => verdict,
        }
    }

    #[test]
    fn a_directory_that_continues_is_known_and_one_that_was_put_back_is_not() {
        let [dir, peer, old] = std::array::from_fn(|_| tempfile::tempdir().unwrap());
        assert_eq!(check(&open(peer.path(), 7), &open(dir.path(), 1)), Verdict::Known);
        std::fs::copy(dir.path().join(FILE), old.path().join(FILE)).unwrap();
        // The peer misses an incarnation, and is itself restarted.
        open(dir.path(), 2).current().unwrap();
        assert_eq!(check(&open(peer.path(), 8), &open(dir.path(), 3)), Verdict::Known);
        let peer = open(peer.path(), 9);
        assert_eq!(peer.peer(NodeId(1)), Some(record(3, 0)));
        for incarnation in 4..9 {
            assert_eq!(check(&peer, &open(old.path(), incarnation)), Verdict::OldCopy);
        }
        assert_eq!(check(&peer, &open(dir.path(), 9)), Verdict::Known);
    }

    #[test]
    fn of_a_directory_and_its_copy_only_the_first_to_send_a_message_is_known() {
        let [dir, copy, peer] = std::array::from_fn(|_| tempfile::tempdir().unwrap());
        let peer = open(peer.path(), 0);
        assert_eq!(check(&peer, &open(dir.path(), 1)), Verdict::Known);
        std::fs::copy(dir.path().join(FILE), copy.path().join(FILE)).unwrap();
        assert_eq!(check(&peer, &open(copy.path(), 2)), Verdict::Known);
        assert_eq!(check(&peer, &open(dir.path(), 3)), Verdict::OldCopy);
    }

    #[test]
    fn a_disk_that_was_set_back_within_an_incarnation_is_an_old_copy() {
        let (dir, peer_dir) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (node, peer) = (open_at(dir.path(), 1, 10), open(peer_dir.path(), 0));
        for (sent, stored) in [(10, 10), (25, 25), (20, 25)] {
            assert_eq!(check_at(&peer, &node, sent), Verdict::Known);
            assert_eq!(peer.peer(NodeId(1)), Some(record(1, stored)));
        }
        let set_back_to = |index| {
            let copy = tempfile::tempdir().unwrap();
            std::fs::copy(dir.path().join(FILE), copy.path().join(FILE)).unwrap();
            (open_at(copy.path(), 99, index), copy)
        };
        // A log may hold more than was acknowledged, never less.
        assert_eq!(check(&peer, &open_at(dir.path(), 2, 25)), Verdict::Known);
        assert_eq!(peer.peer(NodeId(1)), Some(record(2, 25)));
        assert_eq!(check(&peer, &set_back_to(24).0), Verdict::OldCopy);
        // The peer remembers after its own restart what it has persisted.
        let node = open_at(dir.path(), 4, 30);
        assert_eq!(check_at(&peer, &node, 30), Verdict::Known);
        assert_eq!(check_at(&peer, &node, 40), Verdict::Known);
        assert_eq!(open(peer_dir.path(), 1).peer(NodeId(1)), Some(record(4, 30)));
        peer.persist().unwrap();
        let peer = open(peer_dir.path(), 2);
        assert_eq!(check(&peer, &set_back_to(39).0), Verdict::OldCopy);
        assert_eq!(check(&peer, &open_at(dir.path(), 6, 40)), Verdict::Known);
    }

    #[test]
    fn a_damaged_file_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        open(dir.path(), 5).current().unwrap();
        let whole = std::fs::read(dir.path().join(FILE)).unwrap();
        for index in 0..whole.len() {
            let mut damaged = whole.clone();
            damaged[index] ^= 1;
            std::fs::write(dir.path().join(FILE), &damaged).unwrap();
            let disk = Box::new(FileDisk::new(dir.path()));
            let opened = Incarnations::open(disk, 6, Acknowledged::default());
            assert!(opened.is_err(), "byte {index}");
        }
    }

    #[test]
    fn a_node_learns_from_the_record_of_a_peer_what_its_disk_has_lost() {
        let dir = tempfile::tempdir().unwrap();
        open_at(dir.path(), 1, 10).current().unwrap();
        let node = open_at(dir.path(), 2, 20);
        node.current().unwrap();
        for (recorded, now, lacks) in [
            (record(1, 20), 20, false),
            (record(1, 21), 30, true),
            (record(2, 30), 30, false),
            // It resumed from a snapshot of its memory and its disk.
            (record(2, 31), 30, true),
            (record(3, 0), 30, true),
        ] {
            assert_eq!(node.lacks(recorded, up_to(now)), lacks, "{recorded:?}");
        }
    }

    #[test]
    fn a_later_start_with_more_does_not_hide_what_an_earlier_one_lacked() {
        let dir = tempfile::tempdir().unwrap();
        open_at(dir.path(), 1, 10).current().unwrap();
        // This one sends no message.
        open_at(dir.path(), 2, 20);
        open_at(dir.path(), 3, 30).current().unwrap();
        open_at(dir.path(), 4, 45).current().unwrap();
        let node = open_at(dir.path(), 5, 40);
        for (incarnation, held) in [(1, 20), (3, 40), (4, 40)] {
            assert!(!node.lacks(record(incarnation, held), up_to(50)), "{incarnation}");
            assert!(node.lacks(record(incarnation, held + 1), up_to(50)), "{incarnation}");
        }
    }

    /// The log is on a volume of its own, so `runs` is not set back with it.
    #[test]
    fn a_later_start_with_more_does_not_hide_that_only_the_log_was_set_back() {
        let (dir, peer_dir) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let peer = open(peer_dir.path(), 0);
        assert_eq!(check_at(&peer, &open(dir.path(), 1), 50), Verdict::Known);
        for (incarnation, held) in [(2, 50), (3, 30)] {
            open_at(dir.path(), incarnation, held).current().unwrap();
        }
        let node = open_at(dir.path(), 4, 60);
        assert!(node.lacks(record(1, 50), up_to(60)));
        assert_eq!(check_at(&peer, &node, 60), Verdict::OldCopy);
    }

    #[test]
    fn a_history_for_a_peer_without_a_record_hides_nothing_from_one_that_it_gets_meanwhile() {
        let (dir, peer_dir) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        open(dir.path(), 1).current().unwrap();
        open_at(dir.path(), 2, 30).current().unwrap();
        let history = open_at(dir.path(), 3, 60).history(None).unwrap();
        let peer = open(peer_dir.path(), 0);
        assert_eq!(peer.check(NodeId(1), record(1, 50), None).unwrap(), Verdict::Known);
        assert_eq!(peer.check(NodeId(1), record(3, 60), Some(&history)).unwrap(), Verdict::OldCopy);
    }

    #[test]
    fn a_start_fails_if_it_cannot_write_what_the_last_incarnation_has_left() {
        let dir = tempfile::tempdir().unwrap();
        open(dir.path(), 1).current().unwrap();
        std::fs::create_dir(dir.path().join(UNFINISHED)).unwrap();
        Incarnations::open(Box::new(FileDisk::new(dir.path())), 2, up_to(0)).unwrap_err();
    }

    #[test]
    fn a_directory_that_is_marked_as_old_stays_so_and_continues_nothing() {
        let (dir, peer_dir) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (node, peer) = (open(dir.path(), 1), open(peer_dir.path(), 0));
        assert_eq!(check(&peer, &node), Verdict::Known);
        node.mark_old().unwrap();
        let node = open(dir.path(), 2);
        assert!(node.is_old());
        assert_eq!(check(&peer, &node), Verdict::OldCopy);
        let shown = node.history(None).unwrap();
        let without_record = peer.check(NodeId(5), record(2, 0), Some(&shown)).unwrap();
        assert_eq!(without_record, Verdict::OldCopy);
    }

    /// Refusing the second introduction as an old disk would stop a sound node.
    #[test]
    fn introductions_of_one_incarnation_that_arrive_together_are_all_known() {
        let (dir, peer_dir) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let peer = open(peer_dir.path(), 0);
        assert_eq!(check(&peer, &open(dir.path(), 1)), Verdict::Known);
        let history = open_at(dir.path(), 2, 10).history(None).unwrap();
        let introduce = || peer.check(NodeId(1), record(2, 11), Some(&history)).unwrap();
        std::thread::scope(|scope| {
            let disk = peer.disk.lock();
            let threads = [scope.spawn(introduce), scope.spawn(introduce)];
            // Both wait for the disk by then.
            std::thread::sleep(std::time::Duration::from_millis(100));
            drop(disk);
            assert_eq!(threads.map(|thread| thread.join().unwrap()), [Verdict::Known; 2]);
        });
    }

    #[test]
    fn versions_with_and_without_the_last_fields_read_the_files_of_each_other() {
        let dir = tempfile::tempdir().unwrap();
        let peers = BTreeMap::from([(NodeId(2), record(5, 900))]);
        let earlier = checksummed::encode(FIRST_LINE, &(vec![3_u64, 7], &peers)).unwrap();
        std::fs::write(dir.path().join(FILE), earlier).unwrap();
        let node = open_at(dir.path(), 8, 20);
        assert_eq!([20, 21].map(|held| node.lacks(record(3, held), up_to(50))), [false, true]);
        node.current().unwrap();
        let written = std::fs::read(dir.path().join(FILE)).unwrap();
        assert_eq!(checksummed::decode(FIRST_LINE, &written), Some((vec![3_u64, 7, 8], peers)));
    }

    #[test]
    fn a_file_of_format_2_keeps_the_incarnations() {
        let dir = tempfile::tempdir().unwrap();
        // This node started as 3 and 7; node 2 last started as 5 and held 900 entries.
        let file = b"jeton runs 2\n\x0d\x19\xc3\x5b\x02\x03\x07\x01\x02\x05\x84\x07";
        std::fs::write(dir.path().join(FILE), file).unwrap();
        let node = open(dir.path(), 8);
        let known = PeerRecord { incarnation: 5, acknowledged: Acknowledged::default() };
        assert_eq!(node.peer(NodeId(2)), Some(known));
        assert_eq!(node.history(None).unwrap().incarnations, [3, 7, 8]);

        node.persist().unwrap();
        assert!(std::fs::read(dir.path().join(FILE)).unwrap().starts_with(FIRST_LINE));
        assert_eq!(open(dir.path(), 9).peer(NodeId(2)), Some(known));
    }

    #[test]
    fn the_last_part_of_a_file_of_format_2_outweighs_the_others() {
        let peers = BTreeMap::from([(NodeId(3), record(6, 20))]);
        let known = IncarnationFile { own: vec![3, 7], peers, ..IncarnationFile::default() };
        let parts = (&known.own, Peers2::from([(NodeId(2), (5, 900))]), &known);
        let file = checksummed::encode(FIRST_LINE_2, &parts).unwrap();
        assert_eq!(IncarnationFile::decode(&file), Some(known));
    }

    #[test]
    fn acknowledgments_are_written_once_and_again_after_a_failure() {
        let dir = tempfile::tempdir().unwrap();
        let node = open(dir.path(), 1);
        node.check(NodeId(2), record(7, 10), None).unwrap();
        node.update(NodeId(2), record(7, 20));
        std::fs::remove_dir_all(dir.path()).unwrap();
        node.persist().unwrap_err();
        std::fs::create_dir(dir.path()).unwrap();
        for is_written in [true, false] {
            node.persist().unwrap();
            assert_eq!(std::fs::remove_file(dir.path().join(FILE)).is_ok(), is_written);
            node.update(NodeId(2), record(7, 20));
        }
    }

    #[test]
    fn forgets_the_oldest_of_too_many_incarnations() {
        let dir = tempfile::tempdir().unwrap();
        let stored = STORED_MAX as u64;
        let node = open(dir.path(), stored);
        node.inner.lock().known.own = (0..stored).collect();
        node.inner.lock().known.left = [(0, up_to(0)), (1, up_to(0))].into();
        assert!(node.history(None).unwrap().incarnations.into_iter().eq(1..=stored));
        assert!(node.inner.lock().known.left.keys().eq(&[1]));
    }
}
