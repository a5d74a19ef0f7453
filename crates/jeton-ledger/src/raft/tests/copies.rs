//! Copies of a ledger directory on a real disk: their refusal, and what a restored ledger takes
//! from them.

use std::assert_matches;
use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt as _;

use super::*;
use crate::raft::MovedLedger;
use crate::{
    AccessChange, Command, Entry, LedgerError, Membership as _, MembershipError, Unavailable,
    Unready,
};

/// Copies a directory as a backup does, without its inode numbers.
fn copy_dir(from: &Path, to: &Path) {
    FileDisk::create_dir(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let path = entry.unwrap().path();
        let to = to.join(path.file_name().unwrap());
        if path.is_dir() {
            copy_dir(&path, &to);
        } else {
            fs::copy(&path, &to).unwrap();
        }
    }
}

/// Returns the paths and contents of all files below a directory.
fn files(dir: &Path) -> BTreeSet<(PathBuf, Vec<u8>)> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let found = paths.flat_map(|path| {
        if path.is_dir() {
            files(&path)
        } else {
            BTreeSet::from([(path.clone(), fs::read(&path).unwrap())])
        }
    });
    found.collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_is_refused_and_left_unchanged_until_it_is_accepted() {
    let (parent, dir) = created().await;
    open(&dir).await.unwrap().close().await;
    let moved = parent.path().join("moved");
    fs::rename(&dir, &moved).unwrap();
    open(&moved).await.unwrap().close().await;

    copy_dir(&moved, &dir);
    let before = files(&dir);
    for _ in 0..2 {
        let refused = open(&dir).await.unwrap_err();
        assert_matches!(refused, OpenError::Copied(_));
    }
    assert_eq!(files(&dir), before);
    let ledger = open(&moved).await.unwrap();
    let refused = accept_clone(&moved).unwrap_err();
    assert_matches!(refused, OpenError::Log { source: LogError::Locked, .. });
    ledger.close().await;
    assert!(!accept_clone(&moved).unwrap());
    let none = accept_clone(parent.path()).unwrap_err();
    assert_matches!(none, OpenError::Identity(IdentityError::Missing(_)));
    assert!(accept_clone(&dir).unwrap());
    fs::write(dir.join("log/place"), "not ours").unwrap();
    let refused = open(&dir).await.unwrap_err();
    assert_matches!(refused, OpenError::CloneGuard(_));
    assert!(accept_clone(&dir).unwrap());
    open(&dir).await.unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_older_log_in_the_original_directory_is_refused() {
    let (parent, dir) = created().await;
    let old = parent.path().join("old");
    for loses_mark in [false, true] {
        open(&dir).await.unwrap().close().await;
        copy_dir(&dir, &old);
        open(&dir).await.unwrap().close().await;
        fs::remove_dir_all(dir.join("log")).unwrap();
        fs::rename(old.join("log"), dir.join("log")).unwrap();
        if loses_mark {
            fs::remove_file(dir.join("log/place")).unwrap();
        }
        let refused = open(&dir).await.unwrap_err();
        assert_matches!(refused, OpenError::Copied(_));
        fs::remove_dir_all(&old).unwrap();
        assert!(accept_clone(&dir).unwrap());
    }
}

/// As `rsync --inplace` puts back a backup.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_older_log_that_was_written_into_the_same_files_is_refused() {
    let (parent, dir) = created().await;
    let old = parent.path().join("old");
    open(&dir).await.unwrap().close().await;
    copy_dir(&dir, &old);
    open(&dir).await.unwrap().close().await;
    for (path, bytes) in files(&old) {
        fs::write(dir.join(path.strip_prefix(&old).unwrap()), bytes).unwrap();
    }
    let refused = open(&dir).await.unwrap_err();
    assert_matches!(refused, OpenError::Copied(_));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ledger_behind_its_own_checkpoint_refuses_links_for_good_but_still_revokes() {
    let (parent, dir) = created().await;
    let old = parent.path().join("old");
    copy_dir(&dir, &old);
    let ledger = open(&dir).await.unwrap();
    assert!(ledger.spend(spend(1, 1, 1)).await.unwrap().is_ok());
    let checkpoint = ledger.rollback_guard().checkpoint();
    ledger.rollback_guard().examine(checkpoint, "test");
    assert_eq!(ledger.status().ready, Ok(()));
    ledger.close().await;

    assert!(!MovedLedger::read(&dir).unwrap().is_behind(checkpoint));
    assert!(MovedLedger::read(&old).unwrap().is_behind(checkpoint));
    accept_clone(&old).unwrap();
    let refusal = LedgerError::Unavailable(Unavailable::Unready(Unready::RolledBack));
    for is_restarted in [false, true] {
        let ledger = open(&old).await.unwrap();
        // The log grows past the checkpoint before that arrives.
        for number in 0..5 {
            ledger.revoke(Revocation::Batch(Batch([number + 7; 4]))).await.unwrap();
        }
        if !is_restarted {
            ledger.rollback_guard().examine(checkpoint, "test");
        }
        assert_eq!(ledger.spend(spend(1, 1, 2)).await.unwrap_err(), refusal);
        assert_eq!(ledger.standing(&token_of(&spend(1, 1, 2))).unwrap_err(), refusal);
        assert!(ledger.status().ready.is_err() && ledger.status().can_revoke());
        assert_eq!(ledger.status().integrity.check_not_rolled_back().unwrap_err(), refusal);
        assert_eq!(ledger.change_access(AccessChange::AcknowledgeLoss).await.unwrap_err(), refusal);
        let joined = ledger.add_learner(NodeId(2), "other:7443".to_owned()).await;
        assert_eq!(joined, Err(MembershipError::RolledBack));
        ledger.close().await;
    }
    assert_matches!(check_ledger(&old), Err(OpenError::RolledBack(_)));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn creating_a_ledger_does_not_remove_an_existing_staging_directory() {
    let (parent, dir) = created().await;
    let staging = parent.path().join("ledger.new");
    fs::rename(&dir, &staging).unwrap();
    let before = files(&staging);
    let refused = create(&parent.path().join("ledger"), identity(), clock()).await.unwrap_err();
    assert_matches!(refused, OpenError::Unfinished(_));
    assert_eq!(files(&staging), before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restored_ledger_keeps_revocations_and_refuses_earlier_tokens() {
    let (parent, dir) = created().await;
    let alice = || UserName::new("alice").unwrap();
    let ledger = open(&dir).await.unwrap();
    ledger.revoke(Revocation::Key(KeyId([9; 4]))).await.unwrap();
    assert!(ledger.spend(spend(1, 9, 1)).await.unwrap().is_ok());
    // Half of the changes are in a snapshot, the others in the log after it.
    ledger.compact().await.unwrap();
    ledger.permit(alice(), true).await.unwrap();
    ledger.revoke(Revocation::Batch(Batch([7; 4]))).await.unwrap();
    let in_use = LedgerCopy::read(&dir).unwrap_err();
    assert_matches!(in_use, OpenError::Log { source: LogError::Locked, .. });
    ledger.close().await;

    let before = files(&dir);
    let old = LedgerCopy::read(&dir).unwrap();
    assert_eq!((old.revocations(), old.autologin_users()), (2, 1));
    assert_eq!(old.log_time(), UnixSeconds::new(NOW));
    let born_at = UnixSeconds::new(NOW + 60);
    let identity = Identity { ledger_id: [8; 16], node_id: NodeId(5), born_at };
    let new = parent.path().join("new");
    create_from(&new, identity, clock(), &old).await.unwrap();
    assert_eq!(files(&dir), before);
    drop(old);

    let issued_later = |number, request| Spend { issued_at: born_at, ..spend(number, 1, request) };
    let revoked = Spend {
        token: TokenId { key_id: KeyId([9; 4]), ..spend(3, 1, 0).token },
        ..issued_later(3, 12)
    };
    // The second round follows a restart.
    for is_restarted in [false, true] {
        let ledger = open(&new).await.unwrap();
        // A repeated request does not get its old verdict.
        for request in [1, 10] {
            let refused = ledger.spend(spend(1, 9, request)).await.unwrap();
            assert_eq!(refused, Err(SpendRefusal::BeforeLedger));
        }
        let granted = ledger.spend(issued_later(2, 20 + u32::from(is_restarted))).await.unwrap();
        assert_eq!(granted.is_ok(), !is_restarted);
        assert_eq!(ledger.spend(revoked.clone()).await.unwrap(), Err(SpendRefusal::Revoked));
        assert_eq!(ledger.autologin_users(), BTreeSet::from([alice()]));
        assert_eq!(ledger.status().born_at, born_at);
        ledger.close().await;
    }
    // Without the snapshot that it started from, it is refused.
    fs::remove_dir_all(new.join("snapshot")).unwrap();
    FileDisk::create_dir(&new.join("snapshot")).unwrap();
    let refused = open(&new).await.unwrap_err();
    assert_matches!(refused, OpenError::SnapshotMissing(_));
}

#[test]
fn a_copy_whose_time_is_set_back_revokes_the_keys_of_known_links_and_trusted_ones() {
    let (now, known) = (UnixSeconds::new(NOW), spend(1, 9, 1));
    let mut state = State::new(now);
    let commands = vec![Command::Upgrade(StateVersion::NEWEST), Command::Spend(known.clone())];
    state.apply(&Entry { timestamp: now, commands });
    state.apply(&Entry { timestamp: now.plus(3_000), commands: Vec::new() });
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, encode_backup(&state, &[])).unwrap();
    let mut copy = LedgerCopy::read(file.path()).unwrap();
    copy.set_time_back(now, BTreeSet::from([KeyId([8; 4])]));
    assert_eq!(copy.log_time(), now);
    let state = copy.with_new_birth(now);
    for (key_id, is_revoked) in [(1, true), (8, true), (9, false)] {
        let token = TokenId { key_id: KeyId([key_id; 4]), ..known.token };
        assert_eq!(state.standing(token, token_of(&known).claims()).revoked, is_revoked);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_incomplete_or_damaged_copy_is_not_restored() {
    let (parent, dir) = created().await;
    let ledger = open(&dir).await.unwrap();
    assert!(ledger.spend(spend(1, 9, 1)).await.unwrap().is_ok());
    ledger.compact().await.unwrap();
    ledger.close().await;
    LedgerCopy::read(&dir).unwrap();
    let none = LedgerCopy::read(&parent.path().join("none")).unwrap_err();
    assert_matches!(none, OpenError::Identity(IdentityError::Missing(_)));
    for part in ["identity.toml", "log", "snapshot"] {
        let (path, away) = (dir.join(part), parent.path().join(part));
        fs::rename(&path, &away).unwrap();
        LedgerCopy::read(&dir).unwrap_err();
        fs::rename(&away, &path).unwrap();
    }
    let segments = fs::read_dir(dir.join("log")).unwrap().map(|entry| entry.unwrap().path());
    let segment = segments.min().unwrap();
    let mut bytes = fs::read(&segment).unwrap();
    bytes[70] ^= 1;
    fs::write(&segment, bytes).unwrap();
    let damaged = LedgerCopy::read(&dir).unwrap_err();
    let is_damage = matches!(damaged, OpenError::Log { source: LogError::Damaged(_), .. });
    assert!(is_damage, "{damaged:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_has_the_state_and_the_addresses_of_the_others() {
    let (parent, dir) = created().await;
    let ledger = open(&dir).await.unwrap();
    ledger.revoke(Revocation::Key(KeyId([9; 4]))).await.unwrap();
    ledger.permit(UserName::new("alice").unwrap(), true).await.unwrap();
    let state = ledger.copy().state;
    ledger.close().await;
    let file = parent.path().join("backup");
    for others in [&[][..], &["one:1194".to_owned(), "[::1]:2".to_owned()]] {
        let bytes = encode_backup(&state, others);
        fs::write(&file, &bytes).unwrap();
        let copy = LedgerCopy::read(&file).unwrap();
        assert_eq!(copy.others(), others);
        assert_eq!((copy.revocations(), copy.autologin_users()), (1, 1));
        // It ends too early, in each part of it.
        for end in [5, 30, bytes.len() - 1] {
            fs::write(&file, &bytes[..end]).unwrap();
            let refused = LedgerCopy::read(&file).unwrap_err();
            assert_matches!(refused, OpenError::Backup { .. });
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_joins_waits_and_one_that_was_never_founded_is_refused() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("ledger");
    create_joined(&dir, identity()).await.unwrap();
    for _ in 0..2 {
        let ledger = open(&dir).await.unwrap();
        assert!(ledger.status().ready.is_err());
        ledger.close().await;
    }
    fs::remove_file(dir.join(JOINED)).unwrap();
    let refused = open(&dir).await.unwrap_err();
    assert_matches!(refused, OpenError::NotFounded(_));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ledger_that_others_can_read_is_neither_opened_nor_restored() {
    let (_parent, dir) = created().await;
    fs::set_permissions(&dir, fs::Permissions::from_mode(0o755)).unwrap();
    for refused in [open(&dir).await.map(drop), LedgerCopy::read(&dir).map(drop)] {
        let refused = refused.unwrap_err();
        assert_matches!(refused, OpenError::Permissions(_));
    }
}
