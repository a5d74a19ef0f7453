//! Revokes certificates in the PKIs of this machine.
//!
//! The order makes each crash harmless: the journal, the copy of the index, the index, the files,
//! the CRL. A certificate that the index has as revoked and a CRL lacks gets the remaining steps.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use jeton_api::json::ways_in::PkiObstacle;
use jeton_core::failure::Failure;
use jeton_core::keyring::{self, KeyFileError, KeyringError};
use jeton_core::os::clock::Clock;
use jeton_core::os::file_access::check_writers;
use jeton_core::os::file_version::FileStamp;
use jeton_core::os::{durable, input};
use jeton_core::profile::{IndexEditor, PkiLayout};
use jeton_core::token::UnixSeconds;
use jeton_core::x509::Certificate;
use jeton_ledger::PkiSerial;
use jeton_openvpn::pki::{ca_certificate_file, ca_key_file, read_certificates, servers_of};
use jeton_openvpn::server::{CrlVerify, VpnServer};
use jeton_redeem::ca::{CaError, CertificateAuthority};
use rustix::process::geteuid;
use zeroize::Zeroizing;

use super::certificate::{CertificateSearch, keep_as_revoked};
use super::crl::CrlPlaces;
use super::index_crl::IndexCrl;
use super::lost_rows::LostRowCheck;
use super::saved_requests::PkiRecords;
use super::target::PkiTarget;

/// The most certificates that root revokes on the word of the service: within 24 hours by itself,
/// and in one command.
const DAILY_MAX: usize = 10;

const BY_HAND: &str = "revoke the certificate with the tools of the PKI";

/// Returns the passphrase of a key file, if the key has one. It may ask on the terminal.
type AskPassphrase<'a> = &'a dyn Fn(&Path) -> Result<Option<Zeroizing<String>>, CaError>;

/// Who wants the revocations.
#[derive(Clone, Copy)]
pub enum Authorization<'a> {
    /// Only the service, so the daily limit applies.
    Service,
    /// An administrator who runs a command on this machine.
    Administrator(AskPassphrase<'a>),
}

/// A revoked certificate that a server admits, and that the index does not list under its name.
struct LostRow<'a> {
    target: &'a PkiTarget,
    certificate: Certificate,
}

/// What was done. A certificate that needed nothing is in neither list.
#[derive(Debug, Default)]
pub struct PkiOutcome {
    pub revoked: Vec<PkiTarget>,
    pub obstacles: Vec<PkiObstacle>,
}

impl PkiOutcome {
    fn refuse(&mut self, target: &PkiTarget, cause: &str, needs_approval: bool) {
        if let Some(last) = self.obstacles.last_mut()
            && last.cause == cause
        {
            last.serials.push(target.serial);
            return;
        }
        let serials = vec![target.serial];
        let cause = cause.to_owned();
        self.obstacles.push(PkiObstacle {
            serials,
            cause,
            needs_approval,
            needs_passphrase: false,
        });
    }
}

/// The PKIs of this machine. No other jeton process changes them while this value lives.
pub struct PkiRevoker {
    servers: Vec<VpnServer>,
    pkis: Vec<(PathBuf, Result<PkiRecords, Failure>)>,
}

/// Fails unless root can revoke in `pki`, at least with the passphrase of its key.
pub fn check_can_revoke(pki: &Path, now: UnixSeconds) -> Result<(), Failure> {
    check_can_edit(pki)?;
    if needs_passphrase(pki) {
        return Ok(());
    }
    open_authority(pki, Authorization::Service, now).map(drop)
}

/// Returns `true` if the CA's key in `pki` is encrypted, so that only a command can sign with it.
pub fn needs_passphrase(pki: &Path) -> bool {
    let opened = ca_key_file(pki).map(|key| keyring::read_any_private(&key, None));
    matches!(opened, Some(Err(KeyringError::File { source: KeyFileError::PassphraseNeeded, .. })))
}

/// Fails unless `pki` has an index that this user can change safely.
pub fn check_can_edit(pki: &Path) -> Result<(), Failure> {
    check_owner(pki)?;
    read_index(pki).map(drop)
}

impl PkiRevoker {
    /// Locks the PKIs in `dirs`, for the servers with the configuration `server_files`.
    pub fn lock(dirs: &[PathBuf], server_files: &[PathBuf]) -> Self {
        // A second lock on the same directory would wait forever.
        let dirs: BTreeSet<_> = dirs.iter().filter_map(|dir| dir.canonicalize().ok()).collect();
        let mut pkis = Vec::new();
        for dir in dirs {
            let records =
                check_owner(&dir).and_then(|()| PkiRecords::lock(&dir).map_err(unwritable(&dir)));
            pkis.push((dir, records));
        }
        let servers = server_files.iter().filter_map(|file| VpnServer::read(file).ok()).collect();
        Self { servers, pkis }
    }

    /// Returns the `targets` that an index lists as valid, each with its common name there.
    pub fn still_valid(&self, targets: &[PkiTarget]) -> Vec<(PkiTarget, String)> {
        let read = |dir: &Path| Some((read_index(dir).ok()?, read_ca(dir).ok()));
        let pkis: Vec<_> = self.pkis.iter().filter_map(|(dir, _)| read(dir)).collect();
        let with_name = |target: &PkiTarget| {
            let (index, _) = pkis.iter().find(|(index, ca)| {
                target.may_be_from(ca.as_ref()) && is_revoked(index, target) == Some(false)
            })?;
            Some((target.clone(), index.common_name(target.serial.as_bytes())?))
        };
        targets.iter().filter_map(with_name).collect()
    }

    /// Returns the present versions of the files and directories in the servers' `crl-verify` lines.
    pub(super) fn crl_stamps(&self) -> Vec<FileStamp> {
        let lines = self.servers.iter().filter_map(|server| server.crl.as_ref());
        let paths = lines.filter_map(|line| match &line.value {
            CrlVerify::File(path) | CrlVerify::Directory(path) => Some(path),
            CrlVerify::Inline(_) => None,
        });
        paths.map(|path| FileStamp::new(path)).collect()
    }

    /// Revokes the `targets` in their order, and gives the new CRL to the servers.
    pub fn revoke(
        &self,
        targets: &[PkiTarget],
        by: Authorization<'_>,
        clock: &dyn Clock,
    ) -> PkiOutcome {
        let now = clock.now();
        let mut outcome = PkiOutcome::default();
        for (pki, records) in &self.pkis {
            // The view of the users reports an index that cannot be read.
            let Ok(index) = read_index(pki) else { continue };
            let mut seen = BTreeSet::new();
            let ca = read_ca(pki).ok();
            let own = targets.iter().filter(|target| target.may_be_from(ca.as_ref()));
            let distinct = own.filter(|target| seen.insert((target.serial, &target.name)));
            let (listed, unlisted): (Vec<_>, Vec<_>) =
                distinct.partition(|target| is_revoked(&index, target).is_some());
            let lost = self.lost_rows(pki, &unlisted, now);

            let cause = match records {
                Ok(records) => {
                    let change = PkiChange { revoker: self, pki, records, index, by, clock, now };
                    let Err(failure) = change.carry_out(&listed, &lost, &mut outcome) else {
                        continue;
                    };
                    failure.reason().to_owned()
                }
                Err(failure) => failure.reason().to_owned(),
            };
            for target in listed.into_iter().chain(lost.iter().map(|row| row.target)) {
                outcome.refuse(target, &cause, false);
            }
        }
        outcome
    }

    /// Revokes the `certificates` of one of jeton's former CAs, which no index lists. Only a command
    /// calls this, because the service must not be able to lock out a whole CA.
    pub fn revoke_ca(
        &self,
        certificates: &[Certificate],
        ask: AskPassphrase<'_>,
        clock: &dyn Clock,
    ) -> Result<(), Failure> {
        for (pki, records) in &self.pkis {
            let records = records.as_ref().map_err(|why| Failure::say(why.reason(), BY_HAND))?;
            let (index, by) = (read_index(pki)?, Authorization::Administrator(ask));
            PkiChange { revoker: self, pki, records, index, by, clock, now: clock.now() }
                .revoke_unlisted(certificates)?;
        }
        Ok(())
    }

    /// Returns those of the `unlisted` certificates whose rows root is to put back in `pki`.
    fn lost_rows<'t>(
        &self,
        pki: &Path,
        unlisted: &[&'t PkiTarget],
        now: UnixSeconds,
    ) -> Vec<LostRow<'t>> {
        if unlisted.is_empty() {
            return Vec::new();
        }
        // If one of these files cannot be read, the verdict still reports the certificate as open.
        let Ok(ca) = read_ca(pki) else { return Vec::new() };
        let Ok(places) = CrlPlaces::read(pki, &ca, &servers_of(pki, &self.servers), now) else {
            return Vec::new();
        };

        let check = LostRowCheck { pki, ca: &ca, places, servers: &self.servers, now };
        let mut lost = Vec::new();
        for &target in unlisted {
            let certificate = check.admit(target.serial, &target.name);
            lost.extend(certificate.map(|certificate| LostRow { target, certificate }));
        }
        lost
    }

    /// Returns what counts toward the daily limit, in all PKIs.
    fn counted(&self, now: UnixSeconds) -> Result<Vec<PkiSerial>, Failure> {
        let mut serials = Vec::new();
        for records in self.pkis.iter().flat_map(|(_, records)| records) {
            let recent =
                records.recent(now).map_err(Failure::cannot("read", &records.dir, BY_HAND));
            serials.extend(recent?.into_keys());
        }
        Ok(serials)
    }
}

/// One change of one PKI.
struct PkiChange<'a> {
    revoker: &'a PkiRevoker,
    pki: &'a Path,
    records: &'a PkiRecords,
    index: IndexEditor,
    by: Authorization<'a>,
    /// Dates the CRL, which may be signed long after `now` if the key has a passphrase.
    clock: &'a dyn Clock,
    now: UnixSeconds,
}

impl PkiChange<'_> {
    fn carry_out(
        mut self,
        targets: &[&PkiTarget],
        lost: &[LostRow<'_>],
        outcome: &mut PkiOutcome,
    ) -> Result<(), Failure> {
        let pki = self.pki;
        let ca = read_ca(pki)?;
        let places = CrlPlaces::read(pki, &ca, &servers_of(pki, &self.revoker.servers), self.now)?;

        let (mut due, valid): (Vec<&PkiTarget>, Vec<_>) =
            targets.iter().partition(|target| is_revoked(&self.index, target) == Some(true));
        due.retain(|target| !places.have(target.serial));
        let search = CertificateSearch::new(pki);
        let admitted = self.admit(&valid, &search, outcome)?;
        due.extend(&admitted);
        // The files of a lost row are among the revoked ones already.
        let to_retire = due.clone();
        let before = self.index.to_text();
        for row in lost {
            if self.put_back(row) {
                due.push(row.target);
            }
        }
        if due.is_empty() {
            return Ok(());
        }

        // The CRL is signed first, so that a key that cannot sign leaves the PKI as it is.
        let authority = match open_authority(pki, self.by, self.now) {
            Err(failure) if needs_passphrase(pki) => {
                outcome.obstacles.push(PkiObstacle {
                    serials: serials(&due),
                    cause: failure.reason().to_owned(),
                    needs_approval: false,
                    needs_passphrase: true,
                });
                return Ok(());
            }
            result => result?,
        };
        for target in &admitted {
            self.index.revoke(target.serial.as_bytes(), self.now);
        }
        let crl = IndexCrl::sign(&places, &authority, &self.index, self.clock)?;
        check_unused(pki, &before)?;
        let counted: Vec<_> = admitted.iter().copied().filter(|it| self.is_limited(it)).collect();
        self.write_index(&before, &serials(&counted)).map_err(unwritable(pki))?;

        let moved = to_retire
            .iter()
            .filter_map(|target| search.find(target.serial, &target.name))
            .filter(|file| file.is_of_client(&self.revoker.servers))
            .try_for_each(|file| file.retire(pki, &self.records.dir));
        crl.install(|| read_index(pki), &serials(&due))?;
        outcome.revoked.extend(due.into_iter().cloned());
        moved.map_err(unwritable(pki))
    }

    /// Adds a lost row as revoked. Returns `false` if another certificate's row has its serial number.
    fn put_back(&mut self, LostRow { target, certificate }: &LostRow<'_>) -> bool {
        let serial = target.serial.as_bytes();
        let name = certificate.common_name().unwrap_or_default();
        self.index.add(serial, &name, certificate.not_after());
        let is_added = is_revoked(&self.index, target).is_some();
        if is_added {
            self.index.revoke(serial, self.now);
        }
        is_added
    }

    /// Adds the `certificates` to the index as revoked, as `openssl ca -revoke` does for unknown ones.
    fn revoke_unlisted(mut self, certificates: &[Certificate]) -> Result<(), Failure> {
        let pki = self.pki;
        let ca = read_ca(pki)?;
        let places = CrlPlaces::read(pki, &ca, &servers_of(pki, &self.revoker.servers), self.now)?;
        let authority = open_authority(pki, self.by, self.now)?;
        let before = self.index.to_text();

        let mut serials = Vec::new();
        for certificate in certificates.iter().filter(|one| one.is_issued_by(&ca)) {
            let Some(serial) = PkiSerial::from_bytes(certificate.serial()) else { continue };
            let name = certificate.common_name().unwrap_or_default();
            self.index.add(serial.as_bytes(), &name, certificate.not_after());
            self.index.revoke(serial.as_bytes(), self.now);
            serials.push(serial);
            // Without its file, the new row would look like a user's certificate.
            keep_as_revoked(pki, serial, certificate).map_err(unwritable(pki))?;
        }
        let crl = IndexCrl::sign(&places, &authority, &self.index, self.clock)?;
        self.write_index(&before, &[]).map_err(unwritable(pki))?;
        crl.install(|| read_index(pki), &serials)
    }

    /// Returns `true` if root has only the word of the service that `target` is to be revoked.
    const fn is_limited(&self, target: &PkiTarget) -> bool {
        matches!(self.by, Authorization::Service) || !target.is_named
    }

    /// Returns the `valid` certificates that pass root's checks and fit into the daily limit.
    fn admit<'t>(
        &self,
        valid: &[&'t PkiTarget],
        search: &CertificateSearch<'_>,
        outcome: &mut PkiOutcome,
    ) -> Result<Vec<&'t PkiTarget>, Failure> {
        let (mut counted, limit) = if matches!(self.by, Authorization::Service) {
            (self.revoker.counted(self.now)?, "a day by itself")
        } else {
            let unnamed = outcome.revoked.iter().filter(|target| !target.is_named);
            (
                unnamed.map(|target| target.serial).collect(),
                "that the command does not name; run `jeton enforce approve`",
            )
        };
        let mut admitted = Vec::new();

        for &target in valid {
            // An attempt that has failed after it was counted is not counted again.
            let counts = self.is_limited(target) && !counted.contains(&target.serial);
            if counts && counted.len() >= DAILY_MAX {
                let cause = format!(
                    "it waits for approval, because jeton revokes at most {DAILY_MAX} certificates \
                     {limit}"
                );
                outcome.refuse(target, &cause, true);
                continue;
            }
            match search.find(target.serial, &target.name) {
                Some(file) if file.is_of_client(&self.revoker.servers) => {
                    admitted.push(target);
                    if counts {
                        counted.push(target.serial);
                    }
                }
                Some(_) => {
                    outcome.refuse(target, "a server or a CA may use that certificate", false);
                }
                None => {
                    let cause =
                        "its file is not in the PKI, so jeton cannot check that it is a client's";
                    outcome.refuse(target, cause, false);
                }
            }
        }
        Ok(admitted)
    }

    /// Writes the index if it has changed. The `counted` certificates count toward the daily limit.
    fn write_index(&self, before: &str, counted: &[PkiSerial]) -> io::Result<()> {
        let text = self.index.to_text();
        if text == before {
            return Ok(());
        }
        if !counted.is_empty() {
            self.records.count(counted, self.now)?;
        }
        self.records.keep_copy(before)?;

        // The writes above have waited for the disk, which has given easy-rsa time to start.
        let path = PkiLayout::new(self.pki).index();
        let old = input::open_regular(&path)?;
        let staged = durable::write_beside_like(&path, &old, text.as_bytes())?;
        check_unused(self.pki, before).map_err(|failure| io::Error::other(failure.reason()))?;
        durable::rename(&staged, &path)
    }
}

/// Fails if another program works on `pki`. Only recent versions of easy-rsa 3.2 take a lock.
pub(super) fn check_unused(pki: &Path, index_before: &str) -> Result<(), Failure> {
    let lock = PkiLayout::new(pki).lock();
    let cause = if lock.exists() {
        format!("easy-rsa is running, or has left {} behind", lock.display())
    } else if read_index(pki)?.to_text() != index_before {
        format!("another program is changing {}", pki.display())
    } else {
        return Ok(());
    };
    Err(Failure::say(cause, "try again"))
}

fn serials(targets: &[&PkiTarget]) -> Vec<PkiSerial> {
    targets.iter().map(|target| target.serial).collect()
}

fn is_revoked(index: &IndexEditor, target: &PkiTarget) -> Option<bool> {
    index.is_revoked(target.serial.as_bytes(), &target.name)
}

pub(super) fn unwritable(pki: &Path) -> impl Fn(io::Error) -> Failure {
    Failure::cannot("write to", pki, BY_HAND)
}

/// Fails if another user could make root sign or move something else.
pub(super) fn check_owner(pki: &Path) -> Result<(), Failure> {
    let pki = PkiLayout::new(pki);
    let paths = [pki.index(), pki.issued(), pki.private(), pki.requests(), pki.revoked()];
    for path in paths.iter().filter(|path| path.exists()) {
        check_writers(path, &[geteuid().as_raw()])
            .map_err(|error| Failure::new(&error, BY_HAND))?;
    }
    Ok(())
}

fn read_ca(pki: &Path) -> Result<Certificate, Failure> {
    let file = ca_certificate_file(pki);
    read_certificates(&file).into_iter().next().ok_or_else(|| CaError::NoCertificate(file).into())
}

pub(super) fn read_index(pki: &Path) -> Result<IndexEditor, Failure> {
    let path = PkiLayout::new(pki).index();
    let bytes = input::regular(&path, input::INDEX_MAX);
    let index = bytes.and_then(|bytes| {
        let text = str::from_utf8(&bytes).map_err(io::Error::other)?;
        IndexEditor::parse(text).map_err(io::Error::other)
    });
    index.map_err(Failure::cannot("read", &path, BY_HAND))
}

pub(super) fn open_authority(
    pki: &Path,
    by: Authorization<'_>,
    now: UnixSeconds,
) -> Result<CertificateAuthority, Failure> {
    let Some(key) = ca_key_file(pki) else {
        return Err(Failure::say(format!("the CA's key is not in {}", pki.display()), BY_HAND));
    };
    let passphrase = match by {
        Authorization::Service if needs_passphrase(pki) => {
            let cause = "the CA's key has a passphrase, which only a command can ask for";
            return Err(Failure::say(cause, BY_HAND));
        }
        Authorization::Service => None,
        Authorization::Administrator(ask) => ask(&key)?,
    };
    let passphrase = passphrase.as_deref().map(String::as_str);
    Ok(CertificateAuthority::read(&ca_certificate_file(pki), &key, passphrase, now)?)
}
