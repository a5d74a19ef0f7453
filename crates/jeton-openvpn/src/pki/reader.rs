//! Reads the client certificates of the PKIs on this machine.
//!
//! `index.txt` does not say what a certificate is for, so each certificate is opened once. A
//! certificate whose file is gone counts as a client's: to hide a way in would be worse.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::file_version::{FileStamp, FileWatch};
use jeton_core::os::{durable, input};
use jeton_core::profile::{IndexedCertificate, PkiLayout, indexed_certificates};
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, CertificateKey, PkiDevice, PkiSerial, is_jeton_ca_name};

use super::copies::have_same_ca;
use super::renewed_root::RenewedRoot;
use super::trusted::{ca_certificate_file, certificates_at, read_certificates};
use super::unindexed::{CertificateFiles, FileSurvey, can_sign, may_be_client};
use super::{OlderDetails, PkiClient, PkiIndex, find_all, find_by_ca, fingerprints};
use crate::server::VpnServer;

/// After what time the PKIs are searched again although no file seems to have changed.
const REFRESH: Duration = Duration::from_mins(1);

/// How long a PKI that seems unchanged goes unread, for each of its certificates and at most. Only a
/// read notices a certificate file that was overwritten in place, without a change of the index.
const UNREAD_PER_CERTIFICATE: Duration = Duration::from_millis(500);
const UNREAD_MAX: Duration = Duration::from_hours(1);

/// Where to look for PKIs.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct PkiPlaces {
    /// The directories that the configuration names.
    pub dirs: Vec<PathBuf>,
    /// The configuration files of the servers, beside which a PKI may be.
    pub servers: Vec<PathBuf>,
}

impl PkiPlaces {
    /// Returns the directories of the PKIs. A directory may appear twice.
    pub fn find_all(&self) -> Vec<PathBuf> {
        let servers = self.servers.iter().filter_map(|file| VpnServer::read(file).ok());
        let found = servers.flat_map(|server| find_all(&server, &[]));
        self.dirs.iter().cloned().chain(found).collect()
    }
}

/// The PKIs in some places, and the versions of their main files.
#[derive(Debug, Default, Eq, PartialEq)]
struct FoundPkis {
    /// A new entry in these directories may be any file, so it waits for the next search.
    dirs: Vec<FileStamp>,
    server_certificates: Vec<Certificate>,
    /// Where administrators also keep the files of clients.
    server_dirs: Vec<PathBuf>,
    /// The entries of each server that lists its clients by their fingerprints.
    fingerprints: Vec<PkiIndex>,
    allows_sharing: bool,
    stamps: Vec<FileStamp>,
}

impl FoundPkis {
    fn search(places: &PkiPlaces) -> Self {
        let stamps = places.servers.iter().map(|file| FileStamp::new(file)).collect();
        let mut found = Self { stamps, ..Self::default() };
        places.dirs.iter().for_each(|dir| found.add(dir));
        for server in places.servers.iter().filter_map(|file| VpnServer::read(file).ok()) {
            // The server's CAs decide which PKIs are found.
            let ca = server.ca.as_ref().and_then(|line| line.value.file());
            let capath = server.ca_directory.as_ref().map(|line| line.value.as_path());
            let files = server.files.iter().map(PathBuf::as_path).chain(ca).chain(capath);
            found.stamps.extend(files.map(FileStamp::new));
            for copies in find_by_ca(&server, &[]) {
                copies.in_use.iter().for_each(|dir| found.add(dir));
                // The administrator may go on with another copy.
                let unused = copies.unused.iter().map(|dir| PkiLayout::new(dir).index());
                found.stamps.extend(unused.map(|index| FileStamp::new(&index)));
            }
            found.fingerprints.extend(fingerprints::as_index(&server));
            found.allows_sharing |= server.sharing_line().is_some();
            found.server_certificates.extend(certificates_at(server.cert.as_ref()));
            let home = durable::parent(&server.file);
            found.server_dirs.extend(home.canonicalize());
            // Clients may be in `/etc/openvpn/client`, but the search must not cover all of `/etc`.
            let above = home.parent().filter(|above| above.ends_with("openvpn"));
            found.server_dirs.extend(above.and_then(|above| above.canonicalize().ok()));
        }
        found
    }

    fn add(&mut self, dir: &Path) {
        let dir = fs::canonicalize(dir).unwrap_or_else(|_| dir.to_owned());
        if self.dirs.iter().any(|known| known.path == dir) {
            return;
        }
        // easy-rsa writes the index before it moves the certificate into place.
        let layout = PkiLayout::new(&dir);
        let watched = layout.certificate_subdirectories().chain([layout.index()]);
        self.stamps.extend(watched.map(|path| FileStamp::new(&path)));
        self.stamps.push(FileStamp::new(&ca_certificate_file(&dir)));
        self.dirs.push(FileStamp::new(&dir));
    }
}

/// Returns how long `indexes` hold while their PKIs seem unchanged.
fn lifetime(indexes: &[PkiIndex]) -> Duration {
    // An expiry can end each of these, and so can a remedy that changes no watched file.
    let has_problem = |index: &PkiIndex| index.doubt.is_some() || !index.unindexed.is_empty();
    if indexes.iter().any(has_problem) {
        return Duration::ZERO;
    }
    let count: usize = indexes.iter().map(|index| index.clients.len()).sum();
    (UNREAD_PER_CERTIFICATE * count.try_into().unwrap_or(u32::MAX)).min(UNREAD_MAX)
}

/// What only the file of a certificate shows.
#[derive(Clone, Debug)]
struct OpenedCertificate {
    is_of_client: bool,
    is_ca: bool,
    not_before: UnixSeconds,
    tunnel_name: Option<String>,
    /// The certificate in PEM, if it can sign others.
    as_issuer: Option<String>,
}

impl OpenedCertificate {
    fn new(certificate: &Certificate) -> Self {
        Self {
            is_of_client: may_be_client(certificate),
            is_ca: certificate.is_ca(),
            not_before: certificate.not_before(),
            tunnel_name: certificate.tunnel_name(),
            as_issuer: can_sign(certificate).then(|| certificate.to_pem()),
        }
    }
}

/// Reads indexes, and keeps the result until a file changes.
#[derive(Debug, Default)]
pub struct PkiReader {
    places: PkiPlaces,
    watch: FileWatch,
    found: FoundPkis,
    indexes: Arc<[PkiIndex]>,
    /// Until when the `indexes` hold, as long as the same PKIs are `found`.
    valid_until: Option<Instant>,
    /// For each PKI, the certificates by serial number and expiry. A PKI that is created anew may
    /// use the same serial numbers.
    opened: HashMap<PathBuf, HashMap<(PkiSerial, UnixSeconds), OpenedCertificate>>,
    files: HashMap<PathBuf, CertificateFiles>,
}

impl PkiReader {
    /// Returns the index of each PKI. The result is the same `Arc` while they are unchanged.
    pub fn read(&mut self, places: &PkiPlaces) -> Arc<[PkiIndex]> {
        if self.places == *places && !self.watch.is_due(REFRESH) {
            return Arc::clone(&self.indexes);
        }

        let found = FoundPkis::search(places);
        self.places = places.clone();
        self.watch = FileWatch::from_stamps(found.stamps.clone());
        let is_unchanged = found == self.found;
        if is_unchanged && self.valid_until.is_some_and(|end| Instant::now() < end) {
            return Arc::clone(&self.indexes);
        }

        let mut indexes = Vec::new();
        for dir in &found.dirs {
            let index = self.read_index(&dir.path, &found);
            indexes.push(without_repeats(index, &indexes));
        }
        drop_listed_elsewhere(&mut indexes);
        for index in &mut indexes {
            index.bypassed_by = find_bypass(index, &found.server_certificates);
        }
        indexes.extend(found.fingerprints.iter().cloned());
        indexes.iter_mut().for_each(|index| index.allows_sharing = found.allows_sharing);

        // The first read after a change may have seen only half of it.
        self.valid_until = is_unchanged.then(|| Instant::now() + lifetime(&indexes));
        self.found = found;
        if *self.indexes != *indexes {
            self.indexes = indexes.into();
        }
        Arc::clone(&self.indexes)
    }

    fn read_index(&mut self, dir: &Path, found: &FoundPkis) -> PkiIndex {
        let FoundPkis { server_certificates, server_dirs, .. } = found;
        let mut index = PkiIndex { dir: dir.to_owned(), ..PkiIndex::default() };
        let file = PkiLayout::new(dir).index();
        let entries = read_entries(&file).unwrap_or_else(|why| {
            let file = file.display();
            index.doubt = Some(format!("the users of the PKI are unknown: {file}: {why}"));
            Vec::new()
        });

        let mut survey = FileSurvey::default();
        if index.doubt.is_none() {
            let indexed = entries.iter().filter_map(|entry| PkiSerial::from_bytes(&entry.serial));
            let files = self.files.entry(dir.to_owned()).or_default();
            survey = files.survey(dir, server_dirs, &indexed.collect());
        }
        let now = SystemClock.now();
        index.intermediates = survey.intermediates;
        index.unindexed = survey.unindexed;
        index.unindexed.retain(|file| {
            let PkiDevice { serial, user, not_after } = &file.certificate;
            now < *not_after
                && !is_among(server_certificates, *serial, file.older.common_name(user))
        });

        let ca = read_certificates(&ca_certificate_file(dir)).into_iter().next();
        let all_opened = self.opened.entry(dir.to_owned()).or_default();
        for IndexedCertificate { serial, name, not_after, revoked_at } in entries {
            let Some(serial) = PkiSerial::from_bytes(&serial) else {
                index.doubt = Some(format!("{}: a serial number is too long", file.display()));
                continue;
            };
            let opened = match all_opened.entry((serial, not_after)) {
                Entry::Occupied(known) => Some(&*known.into_mut()),
                Entry::Vacant(place) => find_certificate(dir, serial, &name)
                    .map(|certificate| &*place.insert(OpenedCertificate::new(&certificate))),
            };
            index.intermediates.extend(opened.and_then(|opened| opened.as_issuer.clone()));
            let is_server = is_among(server_certificates, serial, &name);
            let is_of_client =
                opened.map_or_else(|| !is_jeton_ca_name(&name), |it| it.is_of_client);
            if is_server || !is_of_client {
                index.others.push(serial);
                index.other_names.push(name);
                continue;
            }
            let key = ca.as_ref().map(|ca| CertificateKey::issued_by(ca, serial));
            let mut older = OlderDetails {
                file_name: survey.file_names.remove(&serial).filter(|file| *file != name),
                is_ca: opened.is_some_and(|opened| opened.is_ca),
                ..OlderDetails::new(key, &name, opened.and_then(|it| it.tunnel_name.clone()))
            };
            older.has_passphrase = revoked_at.is_none() && older.has_encrypted_key(dir, &name);
            let certificate = PkiDevice { serial, user: serial.listed_name(&name), not_after };
            let not_before = opened.map(|opened| opened.not_before);
            index.clients.push(PkiClient { certificate, revoked_at, not_before, older });
        }

        let dated =
            index.clients.iter().filter_map(|it| Some((it.certificate.serial, it.not_before?)));
        index.renewed_root = RenewedRoot::read(dir, dated);
        index
    }
}

/// Leaves out the certificates that an `earlier` copy of the PKI lists in the same state.
fn without_repeats(mut index: PkiIndex, earlier: &[PkiIndex]) -> PkiIndex {
    let key = |client: &PkiClient| (client.certificate.serial, client.revoked_at.is_some());
    let copies = earlier.iter().filter(|other| have_same_ca(&other.dir, &index.dir));
    let listed: HashSet<_> = copies.flat_map(|copy| &copy.clients).map(key).collect();
    index.clients.retain(|client| !listed.contains(&key(client)));
    index
}

/// Leaves out the files whose certificates another copy of the PKI lists.
fn drop_listed_elsewhere(indexes: &mut [PkiIndex]) {
    if indexes.len() < 2 {
        return;
    }
    let clients = indexes.iter().flat_map(|index| &index.clients).map(|it| &it.certificate);
    let listed: HashSet<_> = clients.map(|it| (it.serial, it.user.clone())).collect();
    for index in indexes {
        index
            .unindexed
            .retain(|it| !listed.contains(&(it.certificate.serial, it.certificate.user.clone())));
    }
}

/// Returns a file which shows that the CA has signed a client's certificate without `index`.
fn find_bypass(index: &PkiIndex, server_certificates: &[Certificate]) -> Option<PathBuf> {
    if let Some(unindexed) = index.unindexed.iter().find(|file| !file.was_indexed()) {
        return Some(unindexed.file.clone());
    }
    // `openssl x509 -CAcreateserial` keeps the last serial number here. On a new server without
    // clients, that is the server's own number.
    let file = ca_certificate_file(&index.dir).with_extension("srl");
    let bytes = input::regular(&file, input::KEY_MAX).ok()?;
    let last: PkiSerial = str::from_utf8(&bytes).ok()?.trim().parse().ok()?;
    (!server_certificates.iter().any(|own| has_serial(own, last))).then_some(file)
}

fn is_among(certificates: &[Certificate], serial: PkiSerial, name: &str) -> bool {
    certificates
        .iter()
        .any(|one| has_serial(one, serial) && one.common_name().as_deref() == Some(name))
}

pub(super) fn read_entries(file: &Path) -> Result<Vec<IndexedCertificate>, String> {
    let bytes =
        input::regular_or_linked(file, input::INDEX_MAX).map_err(|error| error.to_string())?;
    let text = String::from_utf8_lossy(&bytes).replace("\r\n", "\n");
    indexed_certificates(&text).map_err(|fault| fault.to_string())
}

/// Looks for a certificate where easy-rsa 2, easy-rsa 3 and `openssl ca` keep it.
fn find_certificate(dir: &Path, serial: PkiSerial, name: &str) -> Option<Certificate> {
    let layout = PkiLayout::new(dir);
    let files = layout.certificates_by_serial(serial).into_iter();
    let files =
        files.chain(layout.certificates_by_name(name)).chain([layout.revoked_certificate(serial)]);
    let mut certificates = files.flat_map(|file| read_certificates(&file));
    certificates.find(|certificate| has_serial(certificate, serial))
}

fn has_serial(certificate: &Certificate, serial: PkiSerial) -> bool {
    PkiSerial::from_bytes(certificate.serial()) == Some(serial)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pki_of(dir: &Path, count: u32) -> PkiPlaces {
        let line = |number| format!("V\t490101000000Z\t\t10{number:04X}\tunknown\t/CN=u{number}\n");
        let lines: Vec<_> = (0..count).map(line).collect();
        fs::write(dir.join("index.txt"), lines.concat()).unwrap();
        PkiPlaces { dirs: vec![dir.to_owned()], servers: Vec::new() }
    }

    #[test]
    fn reads_a_large_pki_twice_after_each_change_and_then_rarely() {
        let dir = tempfile::tempdir().unwrap();
        let mut reader = PkiReader::default();
        let reads_a_minute_later = |reader: &mut PkiReader, places: &PkiPlaces| {
            (reader.watch, reader.indexes) = Default::default();
            !reader.read(places).is_empty()
        };
        for count in [500, 501] {
            let places = pki_of(dir.path(), count);
            let reads = [(); 3].map(|()| reads_a_minute_later(&mut reader, &places));
            assert_eq!(reads, [true, true, false]);

            reader.valid_until = Some(Instant::now());
            assert!(reads_a_minute_later(&mut reader, &places));
        }
    }

    #[test]
    fn refuses_an_index_above_the_limit() {
        let dir = tempfile::tempdir().unwrap();
        let places = pki_of(dir.path(), 1);
        let file = fs::File::create(dir.path().join("index.txt")).unwrap();
        file.set_len(input::INDEX_MAX as u64 + 1).unwrap();
        let doubt = PkiReader::default().read(&places)[0].doubt.clone().unwrap();
        assert!(doubt.contains("the limit of 16 MiB"), "{doubt}");
    }

    #[test]
    fn an_index_without_problems_holds_longer_the_larger_it_is() {
        let dir = tempfile::tempdir().unwrap();
        let read = PkiReader::default().read(&pki_of(dir.path(), 1));
        let with = |count| PkiIndex {
            clients: vec![read[0].clients[0].clone(); count],
            ..read[0].clone()
        };
        for (index, seconds) in [
            (with(10), 5),
            (with(2_000), 1_000),
            (with(20_000), 3_600),
            (PkiIndex { doubt: Some(String::new()), ..with(2_000) }, 0),
        ] {
            assert_eq!(lifetime(&[index]).as_secs(), seconds);
        }
    }
}
