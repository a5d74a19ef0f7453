//! The bytes of everything that contains a type of openraft, on disk and between nodes.
//!
//! Stored logs contain these bytes. If an update of openraft changes one, define that
//! type in jeton with its old layout.

use jeton_core::text::hex;
use openraft::vote::RaftLeaderId as _;
use openraft::{EntryPayload, Membership};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::super::peers::{
    AppendRequest, AppendResponse, Request, Response, SnapshotPiece, SnapshotProgress,
    TransferRefusal, TransferRequest, VoteRequest, VoteResponse, decode_body,
};
use super::super::types::{LogId, Member, RaftEntry, StoredMembership, Vote};
use super::*;
use crate::{Command, Entry};

/// Checks that each value has these bytes, and that they decode to a value with the same bytes.
#[track_caller]
fn assert_bytes<T: DeserializeOwned + Serialize>(table: &[(T, &str)]) {
    let mut found = Vec::new();
    for (value, _) in table {
        let bytes = postcard::to_vec(value).unwrap();
        assert_eq!(postcard::to_vec(&decode_body::<T>(&bytes).unwrap()).unwrap(), bytes);
        found.push(hex::lower(&bytes));
    }
    assert_eq!(found, Vec::from_iter(table.iter().map(|(_, expected)| *expected)));
}

fn leader() -> Vote {
    Vote::new_committed(5, NodeId(1))
}

fn candidate() -> Vote {
    Vote::new(6, NodeId(2))
}

fn at(index: u64) -> LogId {
    LogId::new(leader().leader_id.to_committed(), index)
}

/// Returns a change from the voter 1 to the voters 1 and 2, with the learner 3.
fn joint_members() -> Membership<NodeId, Member> {
    let members = [(1, ""), (2, "b:2"), (3, "c:3")];
    let members = members.map(|(id, address)| (NodeId(id), Member { address: address.into() }));
    Membership::new(vec![nodes([1]), nodes([1, 2])], BTreeMap::from(members)).unwrap()
}

fn entry(payload: EntryPayload<Entry, Membership<NodeId, Member>>) -> RaftEntry {
    RaftEntry { log_id: at(8), payload }
}

fn snapshot_meta() -> SnapshotMeta {
    let last_membership = StoredMembership::new(Some(at(7)), joint_members());
    SnapshotMeta { last_log_id: Some(at(9)), last_membership }
}

#[test]
fn the_log_and_the_snapshots_keep_their_bytes() {
    let commands = vec![Command::Upgrade(StateVersion::FIRST)];
    let commands = Entry { timestamp: UnixSeconds::new(9), commands };
    assert_bytes(&[(leader(), "050101"), (candidate(), "060200")]);
    assert_bytes(&[(at(300), "0501ac02")]);
    assert_bytes(&[
        (entry(EntryPayload::Blank), "05010800"),
        (entry(EntryPayload::Normal(commands)), "0501080109010401"),
        (
            entry(EntryPayload::Membership(joint_members())),
            "050108020201010201020301000203623a320303633a33",
        ),
    ]);
    // A new ledger has no members until its first entry, which must pass openraft's validation.
    assert_bytes(&[
        (snapshot_meta(), "01050109010501070201010201020301000203623a320303633a3300"),
        (SnapshotMeta::default(), "0000000000"),
    ]);
}

#[test]
fn the_requests_of_raft_keep_their_bytes() {
    let (vote, last_log_id) = (leader(), Some(at(9)));
    let entries = vec![entry(EntryPayload::Blank)];
    let append =
        AppendRequest { vote, prev_log_id: Some(at(7)), entries, leader_commit: Some(at(6)) };
    let heartbeat = AppendRequest { vote, prev_log_id: None, entries: vec![], leader_commit: None };
    let election = VoteRequest::new(candidate(), last_log_id);
    let takeover = VoteRequest { is_transfer: true, ..election };
    let transfer = TransferRequest { vote, successor: NodeId(2), last_log_id };
    let piece = SnapshotPiece {
        vote,
        meta: snapshot_meta(),
        len: 4,
        crc: 3,
        offset: 2,
        bytes: vec![0xaa, 0xbb],
    };
    assert_bytes(&[
        (Request::Append(append), "0005010101050107010501080001050106"),
        (Request::Append(heartbeat), "00050101000000"),
        (Request::Vote(election), "010602000105010900"),
        (Request::Vote(takeover), "010602000105010901"),
        (Request::PreVote(election), "020602000105010900"),
        (Request::TransferLeader(transfer), "030501010201050109"),
        (
            Request::Snapshot(piece),
            "0405010101050109010501070201010201020301000203623a320303633a330004030202aabb",
        ),
    ]);
}

#[test]
fn the_responses_of_raft_keep_their_bytes() {
    let granted = VoteResponse { vote: candidate(), is_granted: true, last_log_id: Some(at(9)) };
    let outvoted = TransferRefusal::VoteChanged { expected: leader(), actual: candidate() };
    let behind = TransferRefusal::LogNotFlushed { expected: Some(at(9)), actual: None };
    assert_bytes(&[
        (Response::Append(AppendResponse::Success), "0000"),
        (Response::Append(AppendResponse::PartialSuccess(Some(at(8)))), "000101050108"),
        (Response::Append(AppendResponse::Conflict), "0002"),
        (Response::Append(AppendResponse::HigherVote(candidate())), "0003060200"),
        (Response::Vote(granted), "010602000101050109"),
        (Response::TransferLeader(Ok(())), "0200"),
        (Response::TransferLeader(Err(outvoted)), "020100050101060200"),
        (Response::TransferLeader(Err(behind)), "0201010105010900"),
        (Response::Snapshot(SnapshotProgress::Next(2)), "030002"),
        (Response::Snapshot(SnapshotProgress::Installed(leader())), "0301050101"),
    ]);
}
