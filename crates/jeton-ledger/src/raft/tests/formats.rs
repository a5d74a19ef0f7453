//! The formats on disk and between nodes: those of a newer jeton, and those of the release before.

use jeton_core::text::plain_text::error_chain;
use openraft::EntryPayload;

use super::super::store::log_store;
use super::super::types::RaftEntry;
use super::upgrade::restart_with;
use super::world::{World, simulate};
use super::*;
use crate::log::Record;
use crate::{Command, Entry, Membership as _};

/// What the release before this one supports. A release moves these three forward.
const STATE_VERSION_BEFORE: StateVersion = StateVersion::FACTS;
const MESSAGE_FORMAT_BEFORE: u16 = 4;
/// How the files begin that it reads.
const STARTS_BEFORE: [&[u8]; 4] =
    [b"jetonlog\x01\0\0\0", b"jeton snapshot file 1\n", b"jeton runs 4\n", b"jeton clock 1\n"];

/// Returns the contents of all files below `dir`.
fn files(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let read = |path: PathBuf| match fs::read(&path) {
        Ok(bytes) => BTreeMap::from([(path, bytes)]),
        Err(_) => files(&path),
    };
    paths.flat_map(read).collect()
}

/// Replaces the first `old` in a file by `new`, which has the same length.
fn replace(path: &Path, old: &str, new: &str) {
    let mut bytes = fs::read(path).unwrap();
    let at = bytes.windows(old.len()).position(|part| part == old.as_bytes()).unwrap();
    bytes[at..at + old.len()].copy_from_slice(new.as_bytes());
    fs::write(path, bytes).unwrap();
}

/// Creates a ledger that has a file of each format, and two snapshots.
async fn with_all_files() -> (tempfile::TempDir, PathBuf) {
    let (parent, dir) = created().await;
    let ledger = open(&dir).await.unwrap();
    ledger.peers.incarnations.current().unwrap();
    for request in 1..=2 {
        assert!(ledger.spend(spend(1, 9, request)).await.unwrap().is_ok());
        ledger.compact().await.unwrap();
    }
    assert!(ledger.spend(spend(1, 9, 3)).await.unwrap().is_ok());
    ledger.close().await;
    (parent, dir)
}

/// Checks that an error says that a newer jeton wrote something, and that no other advice is given.
fn assert_newer(error: &OpenError) {
    assert!(error_chain(error).contains("written by a newer jeton"), "{error:?}");
    assert_eq!(
        jeton_core::failure::Failure::new(error, "restore").hint(),
        jeton_core::failure::NEWER
    );
}

/// Checks that the ledger does not open, and that not even a torn tail of its log is cut.
async fn assert_refused(dir: &Path) {
    let segment = dir.join("log/00000000000000000001");
    let mut bytes = fs::read(&segment).unwrap();
    *bytes.last_mut().unwrap() = 0xa5;
    fs::write(segment, bytes).unwrap();
    let before = files(dir);
    assert_newer(&open(dir).await.unwrap_err());
    assert!(files(dir) == before, "a file was changed");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_file_of_a_newer_format_is_refused_and_nothing_is_changed() {
    let (_parent, dir) = with_all_files().await;
    let snapshot = files(&dir.join("snapshot")).pop_last().unwrap().0;
    // The last column says whether a restore reads the file.
    let formats = [
        (dir.join("identity.toml"), "format = 1\nledger_id", "format = 2\nother_key", true),
        (dir.join("log/00000000000000000001"), "jetonlog\x01", "jetonlog\x02", true),
        (snapshot.clone(), "jeton snapshot file 1", "jeton snapshot file 2", true),
        (snapshot, "jeton snapshot 1", "jeton snapshot 2", true),
        (dir.join("log/place"), "jeton place 1", "jeton place 2", false),
        (dir.join("runs"), "jeton runs 4", "jeton runs 5", false),
        (dir.join("clock"), "jeton clock 1", "jeton clock 2", false),
    ];
    for (path, own, newer, is_restored) in &formats {
        replace(path, own, newer);
        assert_refused(&dir).await;
        if *is_restored {
            assert_newer(&LedgerCopy::read(&dir).unwrap_err());
        }
        replace(path, newer, own);
    }
    // A file that is added to the directory needs a row above.
    for (path, bytes) in files(&dir) {
        let has_row = |(_, own, ..): &(_, &str, _, _)| bytes.starts_with(own.as_bytes());
        let is_listed = formats.iter().any(|row| row.0 == path || has_row(row));
        assert!(is_listed || bytes.iter().all(|byte| *byte == 0), "{}", path.display());
    }
    let ledger = open(&dir).await.unwrap();
    assert_eq!(ledger.spend(spend(1, 9, 4)).await.unwrap().unwrap().used(), 4);
    ledger.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_move_does_not_replace_a_clone_guard_of_a_newer_format() {
    let (_parent, dir) = created().await;
    replace(&dir.join("log/place"), "jeton place 1", "jeton place 2");
    assert_newer(&accept_clone(&dir).unwrap_err());
    assert!(fs::read(dir.join("log/place")).unwrap().starts_with(b"jeton place 2"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_log_with_an_unknown_command_is_refused_and_nothing_is_changed() {
    let (_parent, dir) = with_all_files().await;
    let disk = Box::new(FileDisk::new(dir.join("log")));
    let (mut log, state, _) =
        Log::open(disk, LedgerId(identity().ledger_id), SegmentLen::default()).unwrap();
    let last = state.entries().values().next_back().unwrap();
    let mut entry: RaftEntry = log_store::decode(last).unwrap();
    // It is not the last entry, which is the only one that the engine reads at its start.
    for tag in [127, 4] {
        entry.log_id.index += 1;
        let commands = vec![Command::Upgrade(StateVersion::FIRST)];
        entry.payload = EntryPayload::Normal(Entry { commands, ..Entry::default() });
        let mut bytes = postcard::to_vec(&entry).unwrap();
        assert_eq!(bytes.split_off(bytes.len() - 2), [4, 1]);
        bytes.extend([tag, 1]);
        log.append(&[Record::Entry { index: entry.log_id.index, bytes: bytes.into() }]).unwrap();
    }
    drop(log);
    assert_refused(&dir).await;
    assert_newer(&LedgerCopy::read(&dir).unwrap_err());
}

#[test]
fn a_backup_of_a_newer_format_or_state_version_is_refused() {
    let parent = tempfile::tempdir().unwrap();
    let path = parent.path().join("backup");
    let mut state = State::new(UnixSeconds::new(NOW));
    for (own, newer) in [("backup 1", "backup 2"), ("snapshot 1", "snapshot 2")] {
        fs::write(&path, encode_backup(&state, &[])).unwrap();
        replace(&path, own, newer);
        assert_newer(&LedgerCopy::read(&path).unwrap_err());
    }
    let commands = vec![Command::Upgrade(StateVersion::NEWEST.next())];
    state.apply(&Entry { commands, ..Entry::default() });
    fs::write(&path, encode_backup(&state, &[])).unwrap();
    assert_newer(&LedgerCopy::read(&path).unwrap_err());
}

/// Creates a cluster of three nodes of the release before.
async fn cluster_of_the_release_before(world: &World) {
    for node in 1..=3 {
        world.add_machine(node);
        world.install(node, (STATE_VERSION_BEFORE, MESSAGE_FORMAT_BEFORE..=MESSAGE_FORMAT_BEFORE));
        world.start(node).await;
    }
    world.node(1).bootstrap().await.unwrap();
    for node in [2, 3] {
        world.node(1).add_learner(NodeId(node), format!("node-{node}")).await.unwrap();
    }
    world.node(1).promote(nodes([2, 3])).await.unwrap();
}

/// `tests/e2e/cluster/test_upgrade.py` does the same with the program of that release.
#[test]
fn an_upgraded_node_serves_and_writes_only_what_the_release_before_reads() {
    simulate(1, |world| async move {
        cluster_of_the_release_before(&world).await;
        restart_with(&world, 3, &(StateVersion::NEWEST, MESSAGE_FORMATS)).await;
        world.converged().await;
        let ledger = world.node(3);
        ledger.transfer_leader(Some(NodeId(3))).await.unwrap();
        assert!(ledger.spend(spend(1, 9, 1)).await.unwrap().is_ok());
        wait_secs(30).await;
        ledger.compact().await.unwrap();
        assert_eq!(world.converged().await.version(), STATE_VERSION_BEFORE);

        let files = world.disks(3).into_iter().flat_map(|disk| disk.files());
        let written = files.filter(|(_, bytes)| bytes.iter().any(|byte| *byte != 0));
        let format = |(name, bytes): (String, Vec<u8>)| {
            let known = STARTS_BEFORE.iter().position(|start| bytes.starts_with(start));
            known.unwrap_or_else(|| panic!("the release before cannot read `{name}`"))
        };
        assert_eq!(written.map(format).collect::<BTreeSet<_>>().len(), STARTS_BEFORE.len());
    });
}
