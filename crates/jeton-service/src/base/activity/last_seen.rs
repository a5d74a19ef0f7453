//! When each download last connected, from the status file of an OpenVPN server. Pure.

use std::collections::HashMap;

use jeton_core::token::UnixSeconds;
use jeton_ledger::{DownloadIndex, DownloadRecord};
use parking_lot::Mutex;

/// The most bytes of a common name that OpenVPN accepts (`TLS_USERNAME_LEN` in its `ssl_verify.h`).
const COMMON_NAME_LEN_MAX: usize = 64;

/// The first line of a status file of version 1.
const VERSION_1_TITLE: &str = "OpenVPN CLIENT LIST";

/// How long a tunnel can outlast the end of its download with OpenVPN's defaults, in seconds.
const TUNNEL_LIFE: u64 = 2 * 60 * 60;

/// The last time at which each download was connected, by the common name of its certificate.
#[derive(Debug, Default)]
pub struct LastSeen(Mutex<HashMap<String, UnixSeconds>>);

impl LastSeen {
    /// Returns when the download was last connected, if that is known.
    #[must_use]
    pub fn get(&self, download: &DownloadRecord) -> Option<UnixSeconds> {
        self.0.lock().get(&download.common_name()).copied()
    }

    /// Notes the clients in a status file that the server wrote `at` this time.
    pub fn note(&self, status: &str, at: UnixSeconds) {
        let mut times = self.0.lock();
        for name in common_names(status) {
            times.insert(name.to_owned(), at);
        }
    }

    /// Notes the clients in a status file if certificates have the plain names of their users. The
    /// file does not say which download a client has, so only a user's only one is noted.
    pub fn note_users<'a>(
        &self,
        status: &str,
        at: UnixSeconds,
        downloads: impl Iterator<Item = &'a DownloadRecord>,
    ) {
        let mut users: HashMap<_, Vec<_>> =
            clients(status).filter_map(user_name).map(|user| (user, Vec::new())).collect();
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
    pub(crate) fn add_missed(&self, listed: HashMap<String, UnixSeconds>) {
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

/// Returns the names of all clients in a status file; `None` if the file is not complete.
pub(crate) fn client_names(status: &str) -> Option<Vec<String>> {
    let (status, _rest) = status.split_once("\nGLOBAL")?;
    // Version 1 has three lines before the first client.
    let header_lines = if status.starts_with(VERSION_1_TITLE) { 3 } else { 0 };
    let names = clients(status).skip(header_lines).filter_map(user_name);
    Some(names.filter(|name| *name != "UNDEF").map(str::to_owned).collect())
}

/// Returns the common names of the clients in a status file, if they are those of downloads.
fn common_names(status: &str) -> impl Iterator<Item = &str> {
    clients(status).filter_map(common_name)
}

/// Returns the line of each client in a status file of version 1, 2 or 3, from its common name on.
///
/// Source: `multi_print_status` in OpenVPN's `multi.c`. The server overwrites the file in place, so
/// its end may be what is left of an older one.
fn clients(status: &str) -> impl Iterator<Item = &str> {
    let is_version_1 = status.starts_with(VERSION_1_TITLE);
    let clients = status.lines().take_while(|line| *line != "ROUTING TABLE");
    clients.filter_map(move |line| {
        if is_version_1 { Some(line) } else { line.strip_prefix("CLIENT_LIST")?.get(1..) }
    })
}

/// Returns the text before the client's address, which is the first field with a colon.
fn user_name(line: &str) -> Option<&str> {
    let (before, _port) = line.split_once(':')?;
    before.rsplit_once([',', '\t']).map(|(name, _address)| name)
}

/// Returns the first text in a line that ends as the common name of a download does. OpenVPN quotes
/// nothing, and the name of a user may have commas.
fn common_name(line: &str) -> Option<&str> {
    let is_hex = |byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
    let ends = line.match_indices([',', '\t']).map(|(end, _separator)| end);
    let names = ends.take_while(|end| *end <= COMMON_NAME_LEN_MAX);
    names.filter_map(|end| line.get(..end)).find(|name| {
        let serial = name.rsplit_once('.').map(|(_user, serial)| serial);
        serial.is_some_and(|serial| serial.len() == 8 && serial.bytes().all(is_hex))
    })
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
        let status = "CLIENT_LIST,a, b,192.0.2.1:5,10.8.0.2\nCLIENT_LIST\tc\tudp6:[::1]:6\t\n";
        seen.note_users(status, AT, all.iter());
        assert_eq!(all.each_ref().map(|one| seen.get(one)), [None, Some(AT), None, None, None]);
    }

    /// OpenVPN 2.6.14 wrote the files for two clients.
    #[test]
    fn finds_downloads_in_each_version_of_the_file() {
        for status in [
            include_str!("../../../../../tests/data/openvpn-status-1.log"),
            include_str!("../../../../../tests/data/openvpn-status-2.log"),
            include_str!("../../../../../tests/data/openvpn-status-3.log"),
        ] {
            let mut names: Vec<_> = common_names(status).collect();
            names.sort_unstable();
            assert_eq!(names, ["alice.0a1b2c3d", "smith, al.99999999"], "{status}");

            let mut all = client_names(status).unwrap();
            all.sort_unstable();
            assert_eq!(all, names, "{status}");
            assert_eq!(client_names(status.split_once("alice").unwrap().0), None);
        }
    }

    #[test]
    fn finds_nothing_in_other_texts() {
        let long = format!("CLIENT_LIST,{}.0a1b2c3d,", "x".repeat(56));
        for text in [
            "",
            "OpenVPN STATISTICS\nTUN/TAP read bytes,0\nEND\n",
            "CLIENT_LIST",
            "CLIENT_LIST\u{fc}.0a1b2c3d,",
            "CLIENT_LIST,alice,127.0.0.1:1,10.8.0.2,,1,2",
            "CLIENT_LIST,alice.0A1B2C3D,127.0.0.1:1",
            "CLIENT_LIST,alice.0a1b2c3d",
            &long,
        ] {
            assert_eq!(common_names(text).count(), 0, "{text:?}");
        }
    }

    #[test]
    fn remembers_the_last_time_until_the_ledger_forgets_the_download() {
        let (alice, bob, carol) = (download("alice", 1), download("bob", 2), download("carol", 3));
        let seen = LastSeen::default();
        let client = |download: &DownloadRecord| {
            format!("CLIENT_LIST,{},127.0.0.1:1\n", download.common_name())
        };
        seen.note(&(client(&alice) + &client(&bob)), AT);
        seen.note(&client(&alice), AT.plus(60));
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
