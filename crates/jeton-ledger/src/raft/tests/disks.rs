//! Disks that are full, hang or fail.

use std::assert_matches;
use std::pin::pin;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::try_join_all;
use jeton_core::os::disk_fault::DiskFault;
use openraft::storage::{RaftLogStorage as _, RaftStateMachine as _};
use openraft::vote::RaftLeaderId as _;
use tokio::time::{Instant, sleep};

use super::sim_disk::{DiskFailure, Survivors};
use super::world::{LogRetention, World, simulate};
use super::*;
use crate::log::Disk as _;
use crate::raft::store::{Acknowledged, SnapshotSource};
use crate::raft::types::{LogId, Vote};
use crate::{
    Command, Entry, Membership as _, Note, PkiDevice, PkiSerial, RegistryChange, TokenRecord,
    Unavailable, Unready,
};

const MIB: usize = 1024 * 1024;

/// Small enough that a snapshot is due after some hundred spends.
const LOG_RETENTION: LogRetention = LogRetention { snapshot_every: 8_000, entries: 5 };

/// Returns the error of a command that a disk with this fault does not take.
fn refused(fault: DiskFault) -> LedgerError {
    LedgerError::Unavailable(Unavailable::Unready(Unready::Disk(fault)))
}

async fn spend_many(world: &World, node: u64, first: u32, count: u32) {
    for request in first..first + count {
        let spent = world.node(node).spend(spend(1, 100_000, request)).await;
        assert!(spent.is_ok_and(|grant| grant.is_ok()), "request {request}");
    }
}

#[test]
fn a_snapshot_that_cannot_be_written_stops_nothing_and_is_tried_again() {
    simulate(1, |world| async move {
        world.set_log_retention(LOG_RETENTION);
        world.create_cluster(1).await;
        let [_, snapshots, _] = world.disks(1);
        snapshots.fill(100);
        spend_many(&world, 1, 0, 300).await;
        let status = world.node(1).status();
        assert_eq!((status.ready, status.disk), (Ok(()), Some(DiskFault::Full)));
        assert_eq!(snapshots.files().len(), 0, "a part of a snapshot takes up space");

        snapshots.fill(MIB);
        sleep(Duration::from_secs(15)).await;
        assert_eq!(world.node(1).status().disk, None);
        assert!(world.node(1).view.metrics(|metrics| metrics.snapshot.is_some()));
        world.crash(1).await;
        world.start(1).await;
        spend_many(&world, 1, 300, 1).await;
        assert_eq!(world.converged().await.token(spend(1, 1, 0).token).unwrap().used, 301);
    });
}

#[test]
fn a_full_disk_refuses_spends_unspent_takes_revocations_and_recovers_without_a_restart() {
    simulate(2, |world| async move {
        world.create_cluster(1).await;
        spend_many(&world, 1, 0, 3).await;
        let [log, ..] = world.disks(1);
        log.fill(100);
        sleep(Duration::from_secs(3)).await;
        let ledger = world.node(1);
        assert_eq!(ledger.status().ready, Err(Unready::Disk(DiskFault::Full)));
        let spent = ledger.spend(spend(1, 100_000, 3)).await;
        assert_eq!(spent.unwrap_err(), refused(DiskFault::Full));

        // Then revocations use up the room that is left, and wait.
        let mut revoked = 0;
        let unknown = loop {
            match ledger.revoke(Revocation::Batch(Batch([9, 9, 9, revoked]))).await {
                Ok(()) => revoked += 1,
                Err(error) => break error,
            }
        };
        assert!(revoked > 20, "there was room for only {revoked} revocations");
        assert_matches!(unknown, LedgerError::OutcomeUnknown(_));

        log.fill(MIB);
        sleep(Duration::from_secs(3)).await;
        assert_eq!(ledger.status().ready, Ok(()));
        drop(ledger);
        spend_many(&world, 1, 3, 1).await;
        let state = world.converged().await;
        assert_eq!(state.token(spend(1, 1, 0).token).unwrap().used, 4);
        assert_eq!(state.revocations(), usize::from(revoked) + 1, "one had an unknown outcome");
    });
}

/// Returns the leader of three nodes, and a follower that is cut off and needs a snapshot.
async fn lagging_follower(world: &World) -> (u64, u64) {
    world.set_log_retention(LOG_RETENTION);
    world.create_cluster(3).await;
    let leader = world.leader().await;
    let follower = 1 + leader % 3;
    world.isolate(follower);
    spend_many(world, leader, 0, 300).await;
    (leader, follower)
}

#[test]
fn a_follower_without_space_for_a_snapshot_takes_no_other_and_then_catches_up() {
    simulate(3, |world| async move {
        let (leader, follower) = lagging_follower(&world).await;
        let [_, snapshots, _] = world.disks(follower);
        snapshots.fill(100);
        world.heal();
        sleep(Duration::from_secs(15)).await;
        let status = world.node(follower).status();
        assert!(status.ready.is_err() && world.node(follower).view.runs(), "{status:?}");
        assert_eq!(status.disk, Some(DiskFault::Full));
        let pieces = world.pieces();
        spend_many(&world, leader, 300, 300).await;
        sleep(Duration::from_secs(60)).await;
        assert_eq!(world.pieces(), pieces);

        snapshots.fill(MIB);
        world.converged().await;
    });
}

#[test]
fn a_leader_reads_its_snapshot_only_for_a_node_that_answers_and_replaces_a_damaged_one() {
    simulate(3, |world| async move {
        let (leader, follower) = lagging_follower(&world).await;
        sleep(Duration::from_secs(5)).await;
        let [_, snapshots, _] = world.disks(leader);
        let (name, bytes) = snapshots.files().pop_last().unwrap();
        let file = snapshots.open(&name, u64::MAX).unwrap();
        file.write_all_at(&[!bytes[bytes.len() - 1]], bytes.len() as u64 - 1).unwrap();
        let damaged = snapshots.files();
        // Longer than a piece may take.
        sleep(Duration::from_secs(60)).await;
        assert!(snapshots.files() == damaged, "it was read");
        world.heal();
        world.converged().await;
        assert!(world.node(follower).view.runs());
        assert_eq!(world.node(leader).status().disk, None);
    });
}

#[test]
fn a_node_whose_engine_has_stopped_says_why_and_the_leader_misses_it_within_ten_seconds() {
    for of_leader in [true, false] {
        simulate(4, |world| async move {
            world.create_cluster(3).await;
            let leader = world.leader().await;
            let stopped = if of_leader { leader } else { 1 + leader % 3 };
            world.disks(stopped)[0].plan(0, DiskFailure::Error(io::ErrorKind::Other));
            let began = Instant::now();
            let _ = world.node(leader).spend(spend(1, 9, 1)).await;
            loop {
                assert!(began.elapsed() < Duration::from_secs(10), "the others do not miss it");
                sleep(Duration::from_millis(100)).await;
                let others = (1..=3).filter(|id| *id != stopped);
                let lists = others.map(|id| world.node(id).members_known_here());
                let mut seen = lists.filter(|list| list.is_by_leader).flat_map(|list| list.members);
                let is_missed = |member: &crate::MemberStatus| {
                    member.node_id == NodeId(stopped)
                        && member.last_contact.is_none_or(|ago| ago > Duration::from_secs(5))
                };
                if seen.any(|member| is_missed(&member)) {
                    break;
                }
            }
            sleep(Duration::from_secs(20)).await;
            let ready = world.node(stopped).status().ready;
            assert_matches!(ready, Err(Unready::Log(_)));
            assert_eq!(world.node(stopped).peers.refusal(), None);
        });
    }
}

#[tokio::test]
async fn a_hung_disk_is_sent_nothing_more_after_the_first_deadline() {
    let (_parent, dir) = created().await;
    let segment = "00000000000000000001".to_owned();
    let bytes = fs::read(dir.join("log").join(&segment)).unwrap();
    let disk = SimDisk::with_files(&BTreeMap::from([(segment, bytes)]));
    let opening = Opening::of(&dir, clock(), Options::default()).unwrap();
    let ledger = RaftLedger::start(Opening { log: Box::new(disk.handle()), ..opening });
    let ledger = Arc::new(ledger.await.unwrap());
    ledger.raft.wait_for_recovery(Some(WAIT_MAX)).await.unwrap();
    assert!(ledger.spend(spend(1, 99, 0)).await.unwrap().is_ok());

    let hung = disk.hang();
    // Virtual time passes at once while nothing but the disk is waited for.
    tokio::time::pause();
    let spends = (1..=8).map(|request| {
        let ledger = Arc::clone(&ledger);
        tokio::spawn(async move { ledger.spend(spend(1, 99, request)).await })
    });
    let mut unknown = 0;
    for spent in spends.collect::<Vec<_>>() {
        let error = spent.await.unwrap().unwrap_err();
        let is_unknown = matches!(error, LedgerError::OutcomeUnknown(_));
        assert!(is_unknown || matches!(error, LedgerError::Unavailable(_)), "{error:?}");
        unknown += u32::from(is_unknown);
    }
    for request in 10..30 {
        let spent = ledger.spend(spend(1, 99, request)).await.unwrap_err();
        assert_eq!(spent, refused(DiskFault::Hung));
        let revoked = ledger.revoke(Revocation::Batch(Batch([9; 4]))).await.unwrap_err();
        assert_eq!(revoked, refused(DiskFault::Hung));
    }
    assert_eq!(ledger.status().ready, Err(Unready::Disk(DiskFault::Hung)));

    tokio::time::resume();
    drop(hung);
    while ledger.status().ready.is_err() {
        sleep(Duration::from_millis(1)).await;
    }
    let used = ledger.spend(spend(1, 99, 99)).await.unwrap().unwrap().used();
    assert!(used <= 2 + unknown, "{used} uses, {unknown} of them with an unknown outcome");
    Arc::into_inner(ledger).unwrap().close().await;
}

fn meta(index: u64) -> SnapshotMeta {
    let leader = Vote::new(1, NodeId(1)).leader_id.to_committed();
    SnapshotMeta { last_log_id: Some(LogId::new(leader, index)), ..SnapshotMeta::default() }
}

/// Writes an empty state as the snapshot with this index. Returns `true` if that succeeds.
fn save(files: &SnapshotFiles, index: u64) -> bool {
    files.save(&|| Ok((meta(index), State::new(UnixSeconds::new(NOW))))).is_ok()
}

/// Returns a disk with the snapshots 1 and 2.
fn two_snapshots() -> (SimDisk, SnapshotFiles) {
    let disk = SimDisk::new();
    let files = SnapshotFiles::new(Box::new(disk.handle()));
    assert!(save(&files, 1) && save(&files, 2));
    (disk, files)
}

/// Also if there is space for it only once the oldest is removed.
#[test]
fn a_power_failure_while_a_snapshot_is_written_leaves_an_earlier_one() {
    let fail_at = |operation, is_full: bool| {
        let (disk, files) = two_snapshots();
        if is_full {
            disk.fill(10);
        }
        disk.plan(operation, DiskFailure::PowerFailure);
        let least = if save(&files, 3) { 3 } else { 2 };
        for survivors in [Survivors::Nothing, Survivors::Everything, Survivors::Sectors(operation)]
        {
            let left = SnapshotFiles::new(Box::new(disk.reboot(survivors)));
            let newest = left.newest(|_| ()).unwrap().and_then(|(meta, ())| meta.last_log_id);
            assert!(newest >= meta(least).last_log_id, "{is_full} {operation} {survivors:?}");
        }
    };
    for operation in 0..30 {
        fail_at(operation, false);
        fail_at(operation, true);
    }
}

/// After a failed sync of the directory, the new snapshot is listed but may not last.
#[test]
fn no_disk_error_removes_the_last_durable_snapshot() {
    for operation in 0..30 {
        let (disk, files) = two_snapshots();
        disk.plan(operation, DiskFailure::Error(io::ErrorKind::Other));
        save(&files, 3);
        assert!(disk.files().contains_key("00000000000000000002.snapshot"), "{operation}");
    }
}

/// openraft asks for it in the task that applies the entries.
#[test]
fn the_current_snapshot_is_known_while_the_next_is_written() {
    let (_disk, files) = two_snapshots();
    let copy = || {
        assert_eq!(files.newest_meta(), Some(meta(2)));
        Ok((meta(3), State::new(UnixSeconds::new(NOW))))
    };
    files.save(&copy).unwrap();
    // This one was begun before the last was installed.
    assert!(save(&files, 2));
    assert_eq!(files.newest_meta(), Some(meta(3)));
}

/// An entry that is too long for the log stops the leader.
#[tokio::test]
async fn a_burst_of_the_longest_commands_fits_into_the_log() {
    let (_parent, dir) = created().await;
    let ledger = open(&dir).await.unwrap();
    let Spend { token, kind, .. } = spend(1, 1, 1);
    let (user, uses) = ("u".repeat(128).parse().unwrap(), UseLimit::Limited(NonZeroU32::MAX));
    let (issued_at, expires_at) = (UnixSeconds::MAX, UnixSeconds::MAX);
    let record = TokenRecord { token, user, kind, uses, issued_at, expires_at };
    let note: Note = "\u{1f511}".repeat(Note::LEN_MAX).parse().unwrap();
    let records = (0..4_000).map(|_| ledger.record(record.clone(), note.clone()));
    try_join_all(records.map(tokio::task::coop::unconstrained)).await.unwrap();
    ledger.close().await;
}

#[tokio::test]
async fn commands_that_exceed_one_record_of_the_log_do_not_stop_the_node() {
    let (_parent, dir) = created().await;
    let ledger = open(&dir).await.unwrap();
    let certificate = PkiDevice {
        serial: PkiSerial::from_bytes(&[1]).unwrap(),
        user: "u".repeat(128).parse().unwrap(),
        not_after: UnixSeconds::MAX,
    };
    let with_certificates = |count| RegistryChange::EnforceLastDay {
        user: certificate.user.clone(),
        until: UnixSeconds::MAX,
        is_confirmed: false,
        certificates: vec![certificate.clone(); count],
    };
    assert_eq!(
        ledger.register(vec![with_certificates(10_000)]).await,
        Err(LedgerError::Overloaded)
    );
    ledger.register(vec![with_certificates(1_000); 10]).await.unwrap();
    ledger.close().await;
}

#[tokio::test]
async fn a_vote_counts_as_acknowledged_only_once_it_is_durable() {
    let disk = SimDisk::new();
    let log = Log::create(Box::new(disk.handle()), LedgerId([7; 16]), SegmentLen::default());
    let writer = Writer::start(log.unwrap(), LogState::default()).unwrap();
    let mut store = LogStore::new(Arc::new(writer)).unwrap();
    let (reader, before) = (store.clone(), store.acknowledged());
    let hung = disk.hang();
    let vote = Vote::new(1, NodeId(1));
    let mut saving = pin!(store.save_vote(&vote));
    assert!(saving.as_mut().now_or_never().is_none());
    assert_eq!(reader.acknowledged(), before);
    drop(hung);
    saving.await.unwrap();
    assert!(reader.acknowledged() > before);
}

#[tokio::test]
async fn entries_that_a_snapshot_replaces_count_as_acknowledged() {
    let (_dir, mut store, _) = Stores.build().await.unwrap();
    let vote = Vote::new_committed(1, NodeId(1));
    store.save_vote(&vote).await.unwrap();
    let last = LogId::new(vote.leader_id.to_committed(), 9);
    store.purge(last).await.unwrap();
    assert_eq!(store.acknowledged(), Acknowledged::new(Some(vote), Some(last)));
}

#[test]
fn a_snapshot_of_megabytes_is_synced_in_parts_and_read_whole() {
    let now = UnixSeconds::new(NOW);
    let mut state = State::new(now);
    let spends = (0..60_000).map(|request| Command::Spend(spend(1, 1, request)));
    state.apply(&Entry { timestamp: now, commands: spends.collect() });
    let (disk, bytes) = (SimDisk::new(), snapshot::encode(&state));
    let files = || SnapshotFiles::new(Box::new(disk.handle()));
    files().save(&|| Ok((SnapshotMeta::default(), state.clone()))).unwrap();
    // Three parts, and the whole file.
    assert_eq!((bytes.len().div_ceil(MIB), disk.syncs()), (3, 4));
    let restarted = files();
    assert!(restarted.newest(|input| input(usize::MAX)).unwrap().unwrap().1 == bytes);
    assert_eq!(restarted.newest_len(), bytes.len() as u64);
}

#[test]
fn a_snapshot_with_any_byte_changed_added_or_cut_off_is_not_intact() {
    let bytes = snapshot::encode(&State::new(UnixSeconds::new(NOW)));
    assert!(snapshot::is_intact(&bytes) && !snapshot::is_intact(&[&bytes[..], &[0]].concat()));
    for at in 0..bytes.len() {
        let mut changed = bytes.clone();
        changed[at] ^= 1;
        assert!(!snapshot::is_intact(&changed) && !snapshot::is_intact(&bytes[..at]), "{at}");
    }
}

#[test]
fn an_older_snapshot_is_not_sent_in_place_of_one_that_is_gone() {
    let (disk, files) = two_snapshots();
    disk.remove("00000000000000000002.snapshot").unwrap();
    SnapshotSource::Newest(files.clone()).read(meta(2)).unwrap_err();
    assert_eq!(files.fault(), Some(DiskFault::Failed));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_closed_ledger_does_not_wait_for_space_to_install_a_snapshot() {
    let (_parent, dir) = created().await;
    let disk = SimDisk::new();
    disk.fill(0);
    let opening = Opening::of(&dir, clock(), Options::default()).unwrap();
    let ledger = RaftLedger::start(Opening { snapshots: Box::new(disk), ..opening }).await.unwrap();
    let source = SnapshotSource::Received(snapshot::encode(&ledger.copy().state));
    let mut machine = StateMachine::new(ledger.applied.clone(), ledger.compactor.snapshots.clone());
    ledger.close().await;
    let meta = SnapshotMeta::default();
    let installed = tokio::time::timeout(WAIT_MAX, machine.install_snapshot(&meta, source)).await;
    installed.unwrap().unwrap_err();
}
