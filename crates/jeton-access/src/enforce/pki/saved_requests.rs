//! Root's directory in a PKI: the lock, the journal of the last day, and the copies of the index.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use jeton_core::os::{durable, input};
use jeton_core::text::format_version::NewerFormat;
use jeton_core::token::UnixSeconds;
use jeton_ledger::PkiSerial;

const DIRECTORY: &str = "jeton-revocations";

/// The first line of the journal. Each further line has a serial number and a time.
const JOURNAL_HEADER: &str = "jeton pki journal 1\n";

const DAY_S: u64 = 86_400;

/// The name of a copy of the index, before its number.
const COPY_PREFIX: &str = "index.txt.";

/// How many copies of the index are kept. At the daily limit, they reach back a month.
const COPIES_MAX: u64 = 300;

/// The directory, locked against other jeton processes. Only its owner can open it, so the service
/// cannot hold the lock.
#[derive(Debug)]
pub(super) struct PkiRecords {
    pub(super) dir: PathBuf,
    _lock: File,
}

impl PkiRecords {
    /// Creates the directory in `pki` if it is missing, and waits for its lock.
    pub(super) fn lock(pki: &Path) -> io::Result<Self> {
        let dir = pki.join(DIRECTORY);
        durable::create_dirs(&dir, 0o700)?;
        let lock = File::open(&dir)?;
        lock.lock()?;
        Ok(Self { dir, _lock: lock })
    }

    /// Returns what was revoked on the word of the service in the 24 hours before `now`, or later.
    pub(super) fn recent(&self, now: UnixSeconds) -> io::Result<BTreeMap<PkiSerial, UnixSeconds>> {
        let text = match input::text(&self.dir.join("journal"), input::SETTINGS_MAX) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(BTreeMap::new()),
            text => text?,
        };
        NewerFormat::check(JOURNAL_HEADER, text.as_bytes()).map_err(io::Error::other)?;

        let mut entries =
            parse_journal(&text).ok_or_else(|| io::Error::other("its journal is damaged"))?;
        entries.retain(|_, at| now < at.plus(DAY_S));
        Ok(entries)
    }

    /// Counts `serials` toward the daily limit.
    pub(super) fn count(&self, serials: &[PkiSerial], now: UnixSeconds) -> io::Result<()> {
        let mut entries = self.recent(now)?;
        entries.extend(serials.iter().map(|serial| (*serial, now)));
        let lines: Vec<_> = entries.iter().map(|(serial, at)| format!("{serial} {at}\n")).collect();
        let text = format!("{JOURNAL_HEADER}{}", lines.concat());
        durable::replace(&self.dir.join("journal"), 0o600, text.as_bytes())
    }

    /// Saves `index` under the next number, unless the last copy has the same content.
    pub(super) fn keep_copy(&self, index: &str) -> io::Result<()> {
        let path = |number: u64| self.dir.join(format!("{COPY_PREFIX}{number}"));
        let names = fs::read_dir(&self.dir)?.flatten().map(|entry| entry.file_name());
        let numbers =
            names.filter_map(|name| name.to_str()?.strip_prefix(COPY_PREFIX)?.parse().ok());
        let last: u64 = numbers.max().unwrap_or_default();
        if input::text(&path(last), input::INDEX_MAX).is_ok_and(|copy| copy == index) {
            return Ok(());
        }

        let next = last.saturating_add(1);
        durable::replace(&path(next), 0o600, index.as_bytes())?;
        if let Some(oldest) = next.checked_sub(COPIES_MAX) {
            // The administrator may have removed it.
            let _ = fs::remove_file(path(oldest));
        }
        Ok(())
    }
}

fn parse_journal(text: &str) -> Option<BTreeMap<PkiSerial, UnixSeconds>> {
    let parse_line = |line: &str| {
        let (serial, at) = line.split_once(' ')?;
        Some((serial.parse().ok()?, at.parse().ok()?))
    };
    text.strip_prefix(JOURNAL_HEADER)?.lines().map(parse_line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_a_revocation_for_24_hours_and_after_a_clock_was_set_back() {
        let pki = tempfile::tempdir().unwrap();
        let now: UnixSeconds = "2027-01-02T03:04:05Z".parse().unwrap();
        let records = PkiRecords::lock(pki.path()).unwrap();
        records.count(&["0A".parse().unwrap()], now).unwrap();

        let journal = records.dir.join("journal");
        let stored = fs::read_to_string(&journal).unwrap();
        assert_eq!(stored, "jeton pki journal 1\n0A 2027-01-02T03:04:05Z\n");
        for (at, count) in
            [(now.minus(9 * DAY_S), 1), (now.plus(DAY_S - 1), 1), (now.plus(DAY_S), 0)]
        {
            assert_eq!(records.recent(at).unwrap().len(), count);
        }

        for unusable in ["", "jeton pki journal 1\n0A\n", "jeton pki journal 2\n"] {
            fs::write(&journal, unusable).unwrap();
            records.recent(now).unwrap_err();
        }
    }
}
