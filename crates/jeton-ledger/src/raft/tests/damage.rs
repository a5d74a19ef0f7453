//! Recovery from damaged files, and the daily backups that it falls back on.

use std::assert_matches;

use jeton_core::failure::{Failure, NEWER};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;
use crate::{Command, Entry, StateAt};

const STEPS: u8 = 24;
const SNAPSHOTS_AFTER: [u8; 2] = [4, 8];
const BACKUP_AFTER: u8 = 12;
const DAY: u64 = 86_400;

/// A closed ledger in which each step has used a link and revoked a key.
struct UsedLedger {
    parent: tempfile::TempDir,
    dir: PathBuf,
    /// For each step, the segment and the offset at which its last frame ends.
    ends: Vec<(PathBuf, usize)>,
}

fn used_len(bytes: &[u8]) -> usize {
    bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)
}

fn revoked_key(step: u8) -> KeyId {
    KeyId([9, 9, 9, step])
}

fn is_segment(path: &Path) -> bool {
    path.file_name().unwrap().to_str().unwrap().parse::<u64>().is_ok()
}

impl UsedLedger {
    async fn new() -> Self {
        // Short segments spread the log over several files.
        let (parent, dir) = created().await;
        let segment_len = SegmentLen::new(4096).unwrap();
        let log = dir.join("log");
        fs::remove_dir_all(&log).unwrap();
        FileDisk::create_dir(&log).unwrap();
        drop(Log::create(Box::new(FileDisk::new(&log)), LedgerId([7; 16]), segment_len).unwrap());
        store::write_clone_guard(&dir).unwrap();
        let opening = Opening::of(&dir, clock(), Options::default()).unwrap();
        let ledger = RaftLedger::start(Opening { segment_len, ..opening }).await.unwrap();
        ledger.bootstrap().await.unwrap();
        ledger.peers.incarnations.current().unwrap();

        let mut ends = Vec::new();
        for step in 1..=STEPS {
            assert!(ledger.spend(spend(step, 1, step.into())).await.unwrap().is_ok());
            ledger.revoke(Revocation::Key(revoked_key(step))).await.unwrap();
            let paths = fs::read_dir(&log).unwrap().map(|entry| entry.unwrap().path());
            let segment = paths.filter(|path| is_segment(path)).max().unwrap();
            ends.push((segment.clone(), used_len(&fs::read(segment).unwrap())));
            if SNAPSHOTS_AFTER.contains(&step) {
                ledger.compactor.make_snapshot(ledger.copy().applied).await.unwrap();
                ledger.raft.trigger().purge_log(ledger.copy().applied - 1).await.unwrap();
            } else if step == BACKUP_AFTER {
                save(&dir, identity().node_id, ledger.copy(), 0);
            }
        }
        ledger.close().await;
        Self { parent, dir, ends }
    }

    fn files(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        let dirs = ["ledger", "ledger/log", "ledger/snapshot", "ledger.backups"];
        let entries =
            dirs.iter().flat_map(|dir| fs::read_dir(self.parent.path().join(dir)).unwrap());
        let paths = entries.map(|entry| entry.unwrap().path()).filter(|path| path.is_file());
        paths.map(|path| (path.clone(), fs::read(path).unwrap())).collect()
    }

    /// Returns the number of steps that must survive damage in `file` from `offset` on.
    fn steps_before(&self, file: &Path, offset: usize) -> usize {
        if !is_segment(file) {
            return STEPS.into();
        }
        let intact = self.ends.iter().filter(|(segment, end)| (&**segment, *end) <= (file, offset));
        intact.count().max(SNAPSHOTS_AFTER[1].into())
    }
}

fn save(dir: &Path, node: NodeId, ledger: StateAt, day: u64) -> bool {
    DailyBackups::beside(dir).save(node, ledger, &[], UnixSeconds::new(NOW + day * DAY)).unwrap()
}

fn newest_backup(dir: &Path) -> Option<DailyCopy> {
    DailyCopy::newest(&DailyBackups::beside(dir))
}

/// Flips a bit, overwrites up to a sector, or cuts the file off. Returns the first damaged offset.
fn damage(bytes: &mut Vec<u8>, rng: &mut StdRng) -> usize {
    let offset = rng.random_range(0..bytes.len().min(used_len(bytes) + 64));
    match rng.random_range(0..4) {
        0 => bytes.truncate(offset),
        1 => bytes.iter_mut().skip(offset).take(512).for_each(|byte| *byte = rng.random()),
        _ => bytes[offset] ^= 1_u8 << rng.random_range(0..8_u8),
    }
    offset
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn recovery_from_random_damage_loses_nothing_before_it_and_adds_no_use() {
    let seed = std::env::var("JETON_SEED").map_or(1, |seed| seed.parse().unwrap());
    let mut rng = StdRng::seed_from_u64(seed);
    let used = UsedLedger::new().await;
    let files = used.files();
    for name in ["identity.toml", "runs", "clock", "log/place", "log/00000000000000000002"] {
        assert!(files.contains_key(&used.dir.join(name)), "{name} is missing");
    }
    let born_at = UnixSeconds::new(NOW + 60);
    for (file, whole) in files.iter().filter(|(_, bytes)| !bytes.is_empty()) {
        for round in 0..40 {
            let mut bytes = whole.clone();
            let offset = damage(&mut bytes, &mut rng);
            let case = format!("JETON_SEED={seed}: {} at {offset}", file.display());
            fs::write(file, bytes).unwrap();
            let before = used.files();

            let mut daily = newest_backup(&used.dir).filter(|_| round % 2 == 0);
            let backed_up = if daily.is_some() { BACKUP_AFTER.into() } else { 0 };
            let copy = match check_ledger(&used.dir) {
                Ok(()) => LedgerCopy::read(&used.dir).unwrap(),
                Err(error) => {
                    // A damaged version number looks like the file of a newer release.
                    assert!(
                        error.is_damage() || Failure::new(&error, "").hint() == NEWER,
                        "{case}: {error:?}"
                    );
                    salvage(&used.dir, &mut daily).unwrap().unwrap()
                }
            };
            assert!(used.files() == before, "{case}: a file was changed");
            assert!(copy.others().is_empty(), "{case}");

            let mut state = copy.with_new_birth(born_at);
            let kept: Vec<_> = state.revoked_keys().collect();
            assert!(kept.len() >= used.steps_before(file, offset).max(backed_up), "{case}");
            assert!((1..).map(revoked_key).zip(&kept).all(|(want, got)| want == *got), "{case}");
            let commands =
                (1..=STEPS).map(|step| Command::Spend(spend(step, 1, step.into()))).collect();
            for outcome in state.apply(&Entry { timestamp: born_at, commands }) {
                assert_eq!(outcome, crate::Outcome::Refused(SpendRefusal::BeforeLedger), "{case}");
            }
        }
        fs::write(file, whole).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_log_that_ends_before_its_backup_is_damaged_and_stays_unchanged() {
    for loses_segment in [false, true] {
        let used = UsedLedger::new().await;
        let ledger = open(&used.dir).await.unwrap();
        ledger.revoke(Revocation::Key(revoked_key(0))).await.unwrap();
        assert!(save(&used.dir, identity().node_id, ledger.copy(), 0));
        ledger.close().await;
        check_ledger(&used.dir).unwrap();

        let files = used.files().into_iter();
        let log = used.dir.join("log");
        let (newest, mut bytes) =
            files.rev().find(|(path, _)| path.starts_with(&log) && is_segment(path)).unwrap();
        if loses_segment {
            fs::remove_file(newest).unwrap();
        } else {
            let (segment, end) = &used.ends[usize::from(STEPS) - 1];
            assert_eq!(*segment, newest);
            bytes[*end..].fill(0);
            fs::write(newest, bytes).unwrap();
        }

        let before = used.files();
        for error in [open(&used.dir).await.unwrap_err(), check_ledger(&used.dir).unwrap_err()] {
            assert_matches!(error, OpenError::BehindBackup { .. });
            assert!(error.is_damage());
        }
        assert!(used.files() == before);
        let copy = salvage(&used.dir, &mut newest_backup(&used.dir)).unwrap().unwrap();
        assert_eq!(copy.revocations(), usize::from(STEPS) + 1);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_readable_backup_of_this_node_beyond_snapshot_and_log_shows_a_loss() {
    let own = identity().node_id;
    for is_log_empty in [false, true] {
        let (_parent, dir) = created().await;
        let ledger = open(&dir).await.unwrap();
        if is_log_empty {
            ledger.compact().await.unwrap();
        }
        let last = ledger.copy();
        ledger.close().await;
        let backups = DailyBackups::beside(&dir);
        for (node, ahead, is_readable, is_damaged) in [
            (own, 0, true, false),
            (own, 1, true, true),
            (own, 1, false, false),
            (NodeId(1), 1, true, false),
        ] {
            save(&dir, node, StateAt { applied: last.applied + ahead, ..last.clone() }, 0);
            if !is_readable {
                fs::write(&backups.list()[0].path, "damaged").unwrap();
            }
            // The newest backup is not the only one that counts.
            save(&dir, NodeId(2), last.clone(), 1);
            assert_eq!(check_ledger(&dir).is_err(), is_damaged, "{node} {ahead} {is_readable}");
            fs::remove_dir_all(backups.dir()).unwrap();
        }
    }
}

/// The log of a restored ledger does not contain the state that it began with.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restored_ledger_without_its_snapshot_continues_only_from_its_own_backup() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("ledger");
    let mut first = LedgerCopy::empty();
    first.revoke(Revocation::Key(revoked_key(1)), false);
    create_from(&dir, identity(), clock(), &first).await.unwrap();
    let ledger = open(&dir).await.unwrap();
    let at_start = ledger.copy();
    ledger.revoke(Revocation::Key(revoked_key(2))).await.unwrap();
    ledger.close().await;
    fs::remove_dir_all(dir.join("snapshot")).unwrap();

    save(&dir, NodeId(1), at_start.clone(), 0);
    assert!(salvage(&dir, &mut newest_backup(&dir)).unwrap().is_none());
    save(&dir, identity().node_id, at_start, 1);
    assert_eq!(salvage(&dir, &mut newest_backup(&dir)).unwrap().unwrap().revocations(), 2);
}

#[test]
fn daily_backups_cover_the_last_seven_days_with_a_change() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("ledger");
    let mut ledger = StateAt { applied: 0, state: State::new(UnixSeconds::new(NOW)) };
    // Every third day has two changes.
    for step in 0..60 {
        let day = u64::from(step / 2);
        let change = (day % 3 == 0).then(|| Command::Revoke(Revocation::Key(revoked_key(step))));
        let commands = change.into_iter().chain([Command::Upgrade(StateVersion::NEWEST)]).collect();
        ledger.state.apply(&Entry { timestamp: UnixSeconds::new(NOW + day * DAY), commands });
        ledger.applied += 1;
        assert_eq!(save(&dir, NodeId(2), ledger.clone(), day), day % 3 == 0, "{step}");
    }
    let files = DailyBackups::beside(&dir).list();
    let counts = files.iter().map(|file| LedgerCopy::read(&file.path).unwrap().revocations());
    assert_eq!(counts.collect::<Vec<_>>(), [20, 18, 16, 14, 12, 10, 8]);

    fs::write(&files[0].path, "damaged").unwrap();
    assert_eq!(newest_backup(&dir).unwrap().into_copy().revocations(), 18);
    // A new ledger does not replace the last backup of the former one.
    save(&dir, NodeId(3), StateAt { applied: 0, state: State::new(UnixSeconds::new(NOW)) }, 27);
    assert!(files.iter().all(|file| file.path.exists()));
}
