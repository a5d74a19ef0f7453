//! The files of `acme/` in the ledger's directory. Each is replaced as a whole.
//!
//! ```text
//! certificate.pem   jeton acme certificate 1
//!                   SEQUENCE DIRECTORY         `0 -` until the first order is done
//!                   the key and the chain, PEM
//! state             jeton acme state 1
//!                   the account and the schedule, JSON
//! order             jeton acme order 1         only while an order is open
//!                   its URL, its key and its progress, JSON
//! reached           jeton acme reached 1
//!                   the Unix time of the last validation through port 443
//! ```

use std::ops::Range;
use std::path::PathBuf;
use std::{fs, io};

use instant_acme::CertificateIdentifier;
use jeton_core::os::{durable, input};
use jeton_core::text::format_version::NewerFormat;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::Certificate;
use rustls::pki_types::Der;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::order::OpenOrder;
use super::schedule::{AcmeStatus, Schedule};
use super::{AcmeSettings, HTTPS_PORT};
use crate::tls::{self, CertificateFault};

const CERTIFICATE_MAGIC: &str = "jeton acme certificate 1\n";
const STATE_MAGIC: &str = "jeton acme state 1\n";
const REACHED_MAGIC: &str = "jeton acme reached 1\n";
const ORDER_MAGIC: &str = "jeton acme order 1\n";

/// The account and the schedule for one host at one ACME server.
#[derive(Clone, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct AcmeState {
    pub(super) directory: String,
    pub(super) host: String,
    /// Counts the changes. Of two nodes' states, the state with more changes is newer.
    pub(super) revision: u64,
    /// The credentials, as JSON.
    pub(super) account: Option<Zeroizing<String>>,
    pub(super) schedule: Schedule,
}

/// A key and its chain.
#[derive(Clone, Deserialize, Serialize)]
pub(super) struct StoredPair {
    /// Grows with each certificate.
    pub(super) sequence: u64,
    /// The ACME server that has issued the certificate.
    pub(super) directory: String,
    pub(super) pem: Zeroizing<String>,
}

/// An open order, and what it was begun for.
#[derive(Deserialize, Serialize)]
struct StoredOrder {
    directory: String,
    host: String,
    /// The sequence of the pair that the order is to replace.
    replaces: u64,
    order: OpenOrder,
}

/// What renewing needs to know of a certificate.
pub(super) struct Renewable {
    pub(super) valid: Range<UnixSeconds>,
    /// Its name at the ACME server. Source: RFC 9773, section 4.1.
    pub(super) id: Option<CertificateIdentifier<'static>>,
    /// A random number that all nodes agree on.
    pub(super) share: u8,
}

impl AcmeSettings {
    /// Returns the file with the key and the chain that the listener presents.
    #[must_use]
    pub fn certificate_file(&self) -> PathBuf {
        self.dir.join("certificate.pem")
    }

    /// Returns what the node has last written down.
    ///
    /// # Errors
    ///
    /// The system's error if this user cannot read the node's files, or a newer jeton wrote them.
    pub fn stored_status(&self, now: UnixSeconds) -> io::Result<AcmeStatus> {
        let pair = self.read_pair()?;
        let schedule = self.read_state()?.schedule;
        let Some(pair) = pair else { return Ok(schedule.status(false, now)) };

        let mut status = schedule.status(pair.renewable(self, now).is_some(), now);
        if let Some(order) = self.read_order(&pair)? {
            order.change_access(&mut status);
        }
        Ok(status)
    }

    /// Returns `true` if the ACME server has reached the public listener through `port` of the host,
    /// at or after the time `since`.
    #[must_use]
    pub fn was_reached(&self, port: u16, since: UnixSeconds) -> bool {
        let Ok(Some(text)) = self.read("reached", REACHED_MAGIC) else { return false };
        port == HTTPS_PORT && text.trim_end().parse::<u64>().is_ok_and(|at| at >= since.get())
    }

    pub(super) fn write_reached(&self, now: UnixSeconds) -> io::Result<()> {
        self.write("reached", &[REACHED_MAGIC, &format!("{}\n", now.get())])
    }

    /// Returns the state, or a new state if the file is missing, damaged or for another ACME server.
    /// If only the host has changed, the account is kept.
    pub(super) fn read_state(&self) -> io::Result<AcmeState> {
        let text = self.read("state", STATE_MAGIC)?;
        let stored = text.and_then(|text| serde_json::from_str::<AcmeState>(&text).ok());
        let mut state =
            stored.filter(|state| state.directory == self.directory).unwrap_or_default();
        if state.host != self.host {
            state.schedule = Schedule::default();
        }
        Ok(AcmeState { directory: self.directory.clone(), host: self.host.clone(), ..state })
    }

    pub(super) fn write_state(&self, state: &AcmeState) -> io::Result<()> {
        self.write("state", &[STATE_MAGIC, &Zeroizing::new(serde_json::to_string(state)?), "\n"])
    }

    /// Returns the open order, if it is for these settings and is to replace the `current` pair.
    pub(super) fn read_order(&self, current: &StoredPair) -> io::Result<Option<OpenOrder>> {
        let Some(text) = self.read("order", ORDER_MAGIC)? else { return Ok(None) };
        let Ok(stored) = serde_json::from_str::<StoredOrder>(&text) else { return Ok(None) };
        let is_needed = stored.directory == self.directory
            && stored.host == self.host
            && stored.replaces == current.sequence;
        Ok(is_needed.then_some(stored.order))
    }

    pub(super) fn write_order(&self, order: &OpenOrder, current: &StoredPair) -> io::Result<()> {
        let stored = StoredOrder {
            directory: self.directory.clone(),
            host: self.host.clone(),
            replaces: current.sequence,
            order: order.clone(),
        };
        self.write("order", &[ORDER_MAGIC, &Zeroizing::new(serde_json::to_string(&stored)?), "\n"])
    }

    pub(super) fn remove_order(&self) -> io::Result<()> {
        let path = self.dir.join("order");
        match fs::remove_file(&path) {
            Ok(()) => durable::sync_name(&path),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Returns the pair, unless it is missing or damaged.
    pub(super) fn read_pair(&self) -> io::Result<Option<StoredPair>> {
        let parse = |text: &str| {
            let (head, pem) = text.split_once('\n')?;
            let (sequence, directory) = head.split_once(' ')?;
            let pair = StoredPair {
                sequence: sequence.parse().ok()?,
                directory: directory.to_owned(),
                pem: Zeroizing::new(pem.to_owned()),
            };
            tls::examine_pair(&pair.pem, None, UnixSeconds::default()).map(|_| pair)
        };
        Ok(self.read("certificate.pem", CERTIFICATE_MAGIC)?.and_then(|text| parse(&text)))
    }

    pub(super) fn write_pair(&self, pair: &StoredPair) -> io::Result<()> {
        let head = format!("{CERTIFICATE_MAGIC}{} {}\n", pair.sequence, pair.directory);
        self.write("certificate.pem", &[&head, &pair.pem])
    }

    /// Returns what a file has after its first line.
    fn read(&self, name: &str, magic: &str) -> io::Result<Option<Zeroizing<String>>> {
        let bytes = match input::regular(&self.dir.join(name), input::KEY_MAX) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            read => read?,
        };
        NewerFormat::check(magic, &*bytes).map_err(io::Error::other)?;
        let rest = str::from_utf8(&bytes).ok().and_then(|text| text.strip_prefix(magic));
        Ok(rest.map(|rest| Zeroizing::new(rest.to_owned())))
    }

    fn write(&self, name: &str, parts: &[&str]) -> io::Result<()> {
        durable::create_dirs(&self.dir, 0o700)?;
        durable::replace(&self.dir.join(name), 0o600, Zeroizing::new(parts.concat()).as_bytes())
    }
}

impl StoredPair {
    /// Returns a pair that serves until the first order is done.
    pub(super) fn provisional(pem: Zeroizing<String>) -> Self {
        Self { sequence: 0, directory: "-".to_owned(), pem }
    }

    /// Returns the facts of the certificate if it is from this ACME server, for this host, and has its
    /// key. It may have expired.
    pub(super) fn renewable(&self, settings: &AcmeSettings, now: UnixSeconds) -> Option<Renewable> {
        let (leaf, _) = tls::examine_pair(&self.pem, None, now)?;
        let leaf = Certificate::from_der(&leaf).ok()?;
        let valid = leaf.not_before()..leaf.not_after();
        let (_, fault) = tls::examine_pair(&self.pem, Some(&settings.host), valid.start)?;
        if self.directory != settings.directory || fault.is_some_and(CertificateFault::is_refused) {
            return None;
        }

        let serial = leaf.serial();
        let id = leaf
            .authority_key_id()
            .map(|key_id| CertificateIdentifier::new(Der::from(key_id), Der::from_slice(serial)));
        Some(Renewable { valid, id, share: serial.last().copied()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::acme::tests::settings;

    const STATE_1: &str = r#"jeton acme state 1
{"directory":"https://ca.test/dir","host":"vpn.test","revision":4,"account":"{}","schedule":{"attempted_at":"2027-01-15T08:00:00Z","failures":1,"paused_until":"2027-01-15T08:01:00Z","refused_until":"2027-01-15T08:00:00Z","failed":["2027-01-15T09:00:00Z"],"issued":[],"due_at":"1970-01-01T00:00:00Z","last_error":"refused"}}
"#;

    const ORDER_1: &str = r#"jeton acme order 1
{"directory":"https://ca.test/dir","host":"vpn.test","replaces":0,"order":{"url":"https://ca.test/order/0","key":"KEY","stage":"validating","challenge":{"key_authorization":"a.b","is_fallback":true},"created_at":"2027-01-15T08:00:00Z","polled_at":"2027-01-15T08:00:04Z","backoff":2,"retry_after":16,"errors":1}}
"#;

    #[test]
    fn reads_and_writes_version_1_of_an_order() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("order");
        let pair = StoredPair::provisional(Zeroizing::default());
        fs::write(&file, ORDER_1).unwrap();

        let order = settings(&dir).read_order(&pair).unwrap().unwrap();
        assert_eq!(order.next_poll(), UnixSeconds::new(1_800_000_020));
        settings(&dir).write_order(&order, &pair).unwrap();
        assert_eq!(fs::read_to_string(&file).unwrap(), ORDER_1);
    }

    #[test]
    fn ignores_an_order_that_is_outdated_or_damaged() {
        let dir = tempfile::tempdir().unwrap();
        let pair = StoredPair::provisional(Zeroizing::default());
        for (old, new) in [("vpn.", "old."), ("/dir", "/old"), ("s\":0", "s\":7"), ("}}", "")] {
            fs::write(dir.path().join("order"), ORDER_1.replace(old, new)).unwrap();
            assert!(settings(&dir).read_order(&pair).unwrap().is_none(), "{old}");
        }
    }

    #[test]
    fn reads_and_writes_version_1_of_the_state() {
        let dir = tempfile::tempdir().unwrap();
        let settings = settings(&dir);
        let file = dir.path().join("state");
        fs::write(&file, STATE_1).unwrap();
        let state = settings.read_state().unwrap();
        assert_eq!(state.schedule.next_attempt(), UnixSeconds::new(1_800_000_060));
        settings.write_state(&state).unwrap();
        assert_eq!(fs::read_to_string(&file).unwrap(), STATE_1);
    }

    #[test]
    fn another_host_keeps_only_the_account_and_another_server_nothing() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("state"), STATE_1).unwrap();
        let moved = AcmeSettings { host: "new.test".to_owned(), ..settings(&dir) };
        let state = moved.read_state().unwrap();
        assert!(state.account.is_some() && state.schedule == Schedule::default());
        let other = AcmeSettings { directory: "https://other.test".to_owned(), ..settings(&dir) };
        assert!(other.read_state().unwrap().account.is_none());
    }

    #[test]
    fn reads_version_1_of_a_pair_and_knows_whose_it_is() {
        let dir = tempfile::tempdir().unwrap();
        let made = rcgen::generate_simple_self_signed(["vpn.test".to_owned()]).unwrap();
        let pem = made.signing_key.serialize_pem() + &made.cert.pem();
        let settings = settings(&dir);
        let text = format!("jeton acme certificate 1\n7 https://ca.test/dir\n{pem}");
        fs::write(settings.certificate_file(), text).unwrap();
        let pair = settings.read_pair().unwrap().unwrap();
        let now = UnixSeconds::new(1);
        assert!(pair.sequence == 7 && pair.renewable(&settings, now).is_some());
        let moved = AcmeSettings { host: "new.test".to_owned(), ..settings.clone() };
        assert!(pair.renewable(&moved, now).is_none());
        assert!(StoredPair::provisional(pair.pem).renewable(&settings, now).is_none());
    }

    #[test]
    fn refuses_the_files_of_a_newer_jeton() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("state"), "jeton acme state 2\n").unwrap();
        let error = settings(&dir).read_state().err().unwrap();
        assert!(error.to_string().contains("newer jeton"));
    }
}
