//! When each download last connected, from the status file of an OpenVPN server. Pure.

use std::collections::HashMap;

use jeton_core::token::UnixSeconds;
use jeton_ledger::{DownloadIndex, DownloadRecord};
use parking_lot::Mutex;

/// How long a tunnel can outlast the end of its download with OpenVPN's defaults, in seconds.
const TUNNEL_LIFE: u64 = 2 * 60 * 60;

/// The last time at which each download was connected, by the common name of its certificate.
#[derive(Debug, Default)]
pub struct LastSeen(Mutex<HashMap<String, UnixSeconds>>);

impl LastSeen {
    /// Returns when the download was last connected, if that is known.
    #[must_use]
    pub fn get(&self, download: &DownloadRecord) -> Option<UnixSeconds> {
        self.of_name(&download.common_name())
    }

    /// Does the same for the download whose certificate has this common name.
    pub(crate) fn of_name(&self, name: &str) -> Option<UnixSeconds> {
        self.0.lock().get(name).copied()
    }

    /// Notes the clients with these `names` in a status file that the server wrote `at` this time.
    pub fn note(&self, names: &[String], at: UnixSeconds) {
        self.0.lock().extend(names.iter().map(|name| (name.clone(), at)));
    }

    /// Notes the clients in a status file if certificates have the plain names of their users. The
    /// file does not say which download a client has, so only a user's only one is noted.
    pub fn note_users<'a>(
        &self,
        names: &[String],
        at: UnixSeconds,
        downloads: impl Iterator<Item = &'a DownloadRecord>,
    ) {
        let mut users: HashMap<_, Vec<_>> =
            names.iter().map(|user| (user.as_str(), Vec::new())).collect();
        for download in downloads {
            let may_be_connected = (download.made_at..download.not_after).contains(&at)
                && download.ended_at.is_none_or(|ended| at < ended.plus(TUNNEL_LIFE));
            if may_be_connected && let Some(own) = users.get_mut(download.user.as_str()) {
                own.push(download);
            }
        }
        let only = users.values().filter(|own| own.len() == 1).flatten();
        self.0.lock().extend(only.map(|download| (download.common_name(), at)));
    }

    /// Adds the times, by common name, of the clients that no reading of the status file has found.
    pub fn add_missed(&self, listed: HashMap<String, UnixSeconds>) {
        let mut times = self.0.lock();
        for (name, at) in listed {
            times.entry(name).or_insert(at);
        }
    }

    /// Forgets what is not in `downloads`, and returns the rest as text, for
    /// [`restore`](Self::restore).
    #[must_use]
    pub fn save(&self, downloads: &DownloadIndex) -> String {
        let mut times = self.0.lock().clone();
        let known = downloads.iter().map(DownloadRecord::common_name);
        let kept: HashMap<_, _> = known.filter_map(|name| times.remove_entry(&name)).collect();
        let lines = kept.iter().map(|(name, at)| format!("{} {name}\n", at.get())).collect();
        *self.0.lock() = kept;
        lines
    }

    /// Adds the times in a text that [`save`](Self::save) returned. Skips damaged lines.
    pub fn restore(&self, text: &str) {
        let line = |line: &str| {
            let (at, name) = line.split_once(' ')?;
            Some((name.to_owned(), UnixSeconds::new(at.parse().ok()?)))
        };
        self.0.lock().extend(text.lines().filter_map(line));
    }
}

#[cfg(test)]
mod tests {
    use jeton_core::token::{Batch, KeyId, Nonce, ProfileKind, TokenId, UserName};
    use jeton_ledger::{DownloadId, NodeId, PublicKeyHash};

    use super::*;

    const AT: UnixSeconds = UnixSeconds::new(1_790_000_000);

    fn download(user: &str, number: u32) -> DownloadRecord {
        let nonce = Nonce::new(Batch([1; 4]), [2; 12]);
        DownloadRecord {
            id: DownloadId { token: TokenId { key_id: KeyId([1; 4]), nonce }, number },
            kind: ProfileKind::UserLocked,
            user: UserName::new(user).unwrap(),
            made_at: AT,
            not_after: AT.plus(9),
            public_key: PublicKeyHash::default(),
            made_by: NodeId(1),
            ended_at: None,
        }
    }

    #[test]
    fn a_plain_name_stands_for_the_only_download_that_may_be_connected() {
        let old = DownloadRecord { ended_at: Some(AT.minus(TUNNEL_LIFE)), ..download("a, b", 1) };
        let all = [old, download("a, b", 2), download("a", 3), download("c", 4), download("c", 5)];
        let seen = LastSeen::default();
        seen.note_users(&["a, b".to_owned(), "c".to_owned()], AT, all.iter());
        assert_eq!(all.each_ref().map(|one| seen.get(one)), [None, Some(AT), None, None, None]);
    }

    #[test]
    fn remembers_the_last_time_until_the_ledger_forgets_the_download() {
        let (alice, bob, carol) = (download("alice", 1), download("bob", 2), download("carol", 3));
        let seen = LastSeen::default();
        seen.note(&[alice.common_name(), bob.common_name()], AT);
        seen.note(&[alice.common_name()], AT.plus(60));
        let times = |seen: &LastSeen| [&alice, &bob, &carol].map(|download| seen.get(download));
        assert_eq!(times(&seen), [Some(AT.plus(60)), Some(AT), None]);

        let index = [alice.clone(), carol.clone()].into_iter().collect();
        let saved = seen.save(&index);
        assert_eq!(times(&seen), [Some(AT.plus(60)), None, None]);
        let restored = LastSeen::default();
        restored.restore(&format!("damaged\n{saved}-1 x\n"));
        assert_eq!(times(&restored), times(&seen));
    }
}
