//! Decides which publisher makes the timed checks.
//!
//! `jeton enforce` and `jeton config grant --follow` both publish, because each may run without the
//! other. Both follow changed files, but only the one that has locked the published file looks for
//! changes that cause no event. Only root and the service can open that file, and so lock it.

use std::fs::{File, TryLockError};
use std::path::Path;

use jeton_core::os::file_version::FileStamp;
use jeton_core::os::input;
use jeton_core::token::UnixSeconds;

#[derive(Debug)]
pub(super) enum Duty {
    /// No publisher is known to make the checks, so each does.
    Unclaimed,
    /// This publisher has locked this version of the file.
    Claimed { stamp: FileStamp, _lock: File },
    /// Another publisher has the lock, and renews the file.
    Elsewhere,
}

impl Duty {
    /// Returns `true` if this publisher has to make the checks.
    pub(super) const fn is_own(&self) -> bool {
        !matches!(self, Self::Elsewhere)
    }

    /// Takes the lock of the published `file` if it is free. Another holder may hang, so it is relied
    /// on only if the file was `renewed_since` that time.
    pub(super) fn claim(&mut self, file: &Path, renewed_since: UnixSeconds) {
        let stamp = FileStamp::new(file);
        if matches!(self, Self::Claimed { stamp: locked, .. } if *locked == stamp) {
            return;
        }

        // The old lock goes first, because it may be on the same file.
        *self = Self::Unclaimed;
        let Ok(lock) = input::open_regular(file) else { return };
        let is_renewed = stamp.changed_at().is_some_and(|at| renewed_since <= at);
        *self = match lock.try_lock() {
            Ok(()) => Self::Claimed { stamp, _lock: lock },
            Err(TryLockError::WouldBlock) if is_renewed => Self::Elsewhere,
            Err(TryLockError::WouldBlock | TryLockError::Error(_)) => Self::Unclaimed,
        };
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    const LONG_AGO: UnixSeconds = UnixSeconds::new(0);

    fn claim(duty: &mut Duty, file: &Path, renewed_since: UnixSeconds) -> bool {
        duty.claim(file, renewed_since);
        duty.is_own()
    }

    #[test]
    fn one_of_two_publishers_has_the_duty_for_each_new_file() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("published");
        let mut duties = [Duty::Unclaimed, Duty::Unclaimed];
        for _ in 0..2 {
            let mut claim_both = || duties.each_mut().map(|duty| claim(duty, &file, LONG_AGO));
            fs::write(&file, "{}").unwrap();
            assert_eq!([claim_both(), claim_both()], [[true, false]; 2]);
            fs::remove_file(&file).unwrap();
            assert_eq!(claim_both(), [true, true], "without a file");
            duties.reverse();
        }
    }

    #[test]
    fn takes_over_from_a_publisher_that_hangs_or_has_ended() {
        let other = tempfile::NamedTempFile::new().unwrap();
        other.as_file().lock().unwrap();
        let renewed_at = FileStamp::new(other.path()).changed_at().unwrap();
        let mut duty = Duty::Unclaimed;
        assert!(claim(&mut duty, other.path(), renewed_at.plus(1)));
        assert!(!claim(&mut duty, other.path(), renewed_at));

        other.as_file().unlock().unwrap();
        assert!(claim(&mut duty, other.path(), renewed_at));
        other.as_file().try_lock().unwrap_err();
    }
}
