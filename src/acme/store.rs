//! The two files of `acme/` in the ledger's directory. Each is replaced as a whole.
//!
//! ```text
//! certificate.pem   jeton acme certificate 1
//!                   SEQUENCE DIRECTORY         `0 -` until a directory has issued one
//!                   the key and the chain, PEM
//! state             jeton acme state 1
//!                   the account and the schedule, JSON
//! ```

use std::io;
use std::ops::Range;
use std::path::PathBuf;

use instant_acme::CertificateIdentifier;
use rustls::pki_types::Der;
use serde::{Deserialize, Serialize};
use x509_cert::Certificate;
use x509_cert::der::Decode as _;
use x509_cert::ext::pkix::AuthorityKeyIdentifier;
use zeroize::Zeroizing;

use super::AcmeSettings;
use super::schedule::{AcmeStatus, Schedule};
use crate::net::tls::{self, CertificateFault};
use crate::os::{durable, input};
use crate::text::format_version::NewerFormat;
use crate::token::UnixSeconds;

const CERTIFICATE_MAGIC: &str = "jeton acme certificate 1\n";
const STATE_MAGIC: &str = "jeton acme state 1\n";

/// The account and the schedule for one host at one directory.
#[derive(Clone, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct AcmeState {
    pub(super) directory: String,
    pub(super) host: String,
    /// Counts the changes. Of two nodes' states, the one with more is the later one.
    pub(super) revision: u64,
    /// The credentials, as JSON.
    pub(super) account: Option<Zeroizing<String>>,
    pub(super) schedule: Schedule,
}

/// A key and its chain.
#[derive(Clone, Deserialize, Serialize)]
pub(super) struct StoredPair {
    /// Is higher than that of the pair which this one replaces.
    pub(super) sequence: u64,
    /// The directory that has issued it.
    pub(super) directory: String,
    pub(super) pem: Zeroizing<String>,
}

/// What renewing needs to know of a certificate.
pub(super) struct Renewable {
    pub(super) valid: Range<UnixSeconds>,
    /// Its name at the directory. Source: RFC 9773, section 4.1.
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
        let has_certificate =
            self.read_pair()?.is_some_and(|pair| pair.renewable(self, now).is_some());
        Ok(self.read_state()?.schedule.status(has_certificate))
    }

    /// Returns the state. One that is missing, damaged or for another directory is a new one, and
    /// only the account remains of that for another host.
    pub(super) fn read_state(&self) -> io::Result<AcmeState> {
        let text = self.read("state", STATE_MAGIC)?;
        let stored = text.and_then(|text| serde_json::from_str::<AcmeState>(&text).ok());
        let stored = stored.filter(|state| state.directory == self.directory).unwrap_or_default();
        let (directory, host) = (self.directory.clone(), self.host.clone());
        let schedule = if stored.host == host { stored.schedule } else { Schedule::default() };
        Ok(AcmeState { directory, host, schedule, ..stored })
    }

    pub(super) fn write_state(&self, state: &AcmeState) -> io::Result<()> {
        self.write("state", &[STATE_MAGIC, &Zeroizing::new(serde_json::to_string(state)?), "\n"])
    }

    /// Returns the pair, unless it is missing or damaged.
    pub(super) fn read_pair(&self) -> io::Result<Option<StoredPair>> {
        let parse = |text: &str| {
            let (head, pem) = text.split_once('\n')?;
            let (sequence, directory) = head.split_once(' ')?;
            let (directory, pem) = (directory.to_owned(), Zeroizing::new(pem.to_owned()));
            let pair = StoredPair { sequence: sequence.parse().ok()?, directory, pem };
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
        let bytes = match input::bytes(&self.dir.join(name), input::KEY_MAX) {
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

    /// Returns the facts of the certificate if it is of this directory, for this host, and has its
    /// key. It may have expired.
    pub(super) fn renewable(&self, settings: &AcmeSettings, now: UnixSeconds) -> Option<Renewable> {
        let (leaf, _) = tls::examine_pair(&self.pem, None, now)?;
        let leaf = Certificate::from_der(&leaf).ok()?;
        let leaf = leaf.tbs_certificate();
        let [start, end] = [leaf.validity().not_before, leaf.validity().not_after]
            .map(|time| UnixSeconds::new(time.to_unix_duration().as_secs()));
        let (_, fault) = tls::examine_pair(&self.pem, Some(&settings.host), start)?;
        if self.directory != settings.directory || fault.is_some_and(CertificateFault::is_refused) {
            return None;
        }
        let serial = leaf.serial_number().as_bytes();
        let authority = leaf.get_extension::<AuthorityKeyIdentifier>().ok().flatten();
        let id = authority.and_then(|(_, authority)| authority.key_identifier).map(|key| {
            CertificateIdentifier::new(Der::from_slice(key.as_bytes()), Der::from_slice(serial))
        });
        Some(Renewable { valid: start..end, id, share: serial.last().copied()? })
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    const STATE_1: &str = r#"jeton acme state 1
{"directory":"https://ca.test/dir","host":"vpn.test","revision":4,"account":"{}","schedule":{"attempted_at":"2027-01-15T08:00:00Z","failures":1,"paused_until":"2027-01-15T08:01:00Z","refused_until":"2027-01-15T08:00:00Z","failed":["2027-01-15T09:00:00Z"],"issued":[],"due_at":"1970-01-01T00:00:00Z","last_error":"refused"}}
"#;

    fn settings(dir: &tempfile::TempDir) -> AcmeSettings {
        AcmeSettings {
            directory: "https://ca.test/dir".to_owned(),
            contact: None,
            ca_file: None,
            external_account: None,
            http_listen: None,
            host: "vpn.test".to_owned(),
            dir: dir.path().to_owned(),
        }
    }

    #[test]
    fn reads_and_writes_version_1_of_the_state() {
        let dir = tempfile::tempdir().unwrap();
        let (settings, file) = (settings(&dir), dir.path().join("state"));
        fs::write(&file, STATE_1).unwrap();
        let state = settings.read_state().unwrap();
        assert_eq!(state.schedule.next_attempt(), UnixSeconds::new(1_800_000_060));
        settings.write_state(&state).unwrap();
        assert_eq!(fs::read_to_string(&file).unwrap(), STATE_1);
    }

    #[test]
    fn another_host_keeps_only_the_account_and_another_directory_nothing() {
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
        let (pair, now) = (settings.read_pair().unwrap().unwrap(), UnixSeconds::new(1));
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
