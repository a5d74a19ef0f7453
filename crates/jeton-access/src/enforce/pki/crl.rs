//! Signs the CRL of a PKI, and gives it to the servers that trust the PKI.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_core::profile::{IndexRevocation, PkiLayout};
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{CaCrls, Certificate, Crl, is_jeton_crl};
use jeton_ledger::PkiSerial;
use jeton_openvpn::server::{CrlVerify, VpnServer, remember_crls};
use jeton_redeem::ca::CertificateAuthority;

use crate::enforce::crl_file::replacement::with_crl;
use crate::enforce::crl_update::{serial_file, update_file, write_public};
use crate::enforce::{crl_install, root_files};

/// The places that must know each revocation of one PKI.
pub(super) struct CrlPlaces<'a> {
    pki: &'a Path,
    ca: &'a Certificate,
    server_files: Vec<PathBuf>,
    servers: Vec<&'a VpnServer>,
    /// The PKI's own `crl.pem` and the CRL file of each server, each with the serial numbers that
    /// its reader certainly refuses.
    files: Vec<(PathBuf, BTreeSet<PkiSerial>)>,
    /// The serial numbers in any of the latest CRLs of these files.
    listed: BTreeSet<PkiSerial>,
    /// Whether a server may use a CRL that lacks a revocation of its file's latest CRL.
    pub(super) has_tie: bool,
    /// The paths among `files` that a server reads.
    at_servers: BTreeSet<PathBuf>,
    /// The dates of the CRLs that are in these files, or that a server may have kept.
    dates: Vec<UnixSeconds>,
    /// The directories of `crl-verify DIR dir`.
    directories: Vec<&'a Path>,
}

impl<'a> CrlPlaces<'a> {
    pub(super) fn read(
        pki: &'a Path,
        ca: &'a Certificate,
        servers: &[&'a VpnServer],
        now: UnixSeconds,
    ) -> Result<Self, Failure> {
        for server in servers {
            server.check_reach(&PkiLayout::new(pki).crl())?;
            if let Some(line) = &server.crl
                && let CrlVerify::File(path) | CrlVerify::Directory(path) = &line.value
            {
                server.check_reach(path)?;
            }
        }

        let mut at_servers = BTreeSet::new();
        let mut directories = Vec::new();
        for line in servers.iter().filter_map(|server| server.crl.as_ref()) {
            match &line.value {
                CrlVerify::File(file) => at_servers.extend([root_files::resolved(file)]),
                CrlVerify::Directory(dir) => directories.push(dir.as_path()),
                CrlVerify::Inline(_) => {}
            }
        }

        let mut paths = at_servers.clone();
        paths.insert(root_files::resolved(&PkiLayout::new(pki).crl()));
        let mut places = Self {
            pki,
            ca,
            server_files: servers.iter().map(|server| server.file.clone()).collect(),
            servers: servers.to_vec(),
            files: Vec::new(),
            listed: BTreeSet::new(),
            has_tie: false,
            at_servers,
            dates: Vec::new(),
            directories,
        };
        for path in paths {
            places.add_file(path, now)?;
        }
        Ok(places)
    }

    fn add_file(&mut self, path: PathBuf, now: UnixSeconds) -> Result<(), Failure> {
        let crls = read_crls(&path, self.ca)?;
        if crls.iter().any(is_jeton_crl) {
            return Err(crl_install::shared_key());
        }
        let replaced = self.remember(&path, &crls);
        self.dates.extend(crls.iter().chain(&replaced).map(Crl::this_update));

        let of_ca = CaCrls::new(&crls, now).with_replaced(&replaced);
        let refused = of_ca.certainly_revoked();
        self.listed.extend(of_ca.listed());
        // Only a CRL of a later second ends a tie, so one of this second has to wait.
        let mut past = of_ca.current().filter(|crl| crl.this_update() < now);
        self.has_tie |= self.at_servers.contains(&path)
            && past.any(|crl| crl.revoked().any(|serial| !refused.contains(&serial)));
        self.files.push((path, refused));
        Ok(())
    }

    /// Records that the servers which read `path` may load `crls`. Returns the other CRLs of the CA
    /// that they may have kept.
    fn remember(&self, path: &Path, crls: &[Crl]) -> Vec<Crl> {
        let mut replaced = Vec::new();
        for server in &self.servers {
            if server.crl_file().is_some_and(|file| root_files::resolved(file) == path) {
                replaced.extend(remember_crls(server, crls));
            }
        }
        replaced.retain(|crl| crl.is_from_key_of(self.ca));
        replaced
    }

    /// Returns the earliest date at which a new CRL replaces those that are in effect at `now`.
    pub(super) fn next_date(&self, now: UnixSeconds) -> UnixSeconds {
        let latest = self.dates.iter().filter(|date| **date <= now).max();
        latest.map_or(now, |date| date.plus(1).min(now))
    }

    /// Reads the files again, and returns the dates of all CRLs of the CA in them. The latest CRL of
    /// a file may be dated in the future, and an earlier one is then in effect.
    pub(super) fn read_dates(&self) -> Vec<UnixSeconds> {
        // `install` reports a file that cannot be read, after it has written the others.
        let crls = self.files.iter().filter_map(|(path, _)| read_crls(path, self.ca).ok());
        crls.flatten().map(|crl| crl.this_update()).chain(self.dates.iter().copied()).collect()
    }

    /// Returns `true` if every place has `serial`.
    pub(super) fn have(&self, serial: PkiSerial) -> bool {
        self.files.iter().all(|(_, serials)| serials.contains(&serial))
            && self.serial_files(serial).all(|file| file.exists())
    }

    /// Returns `true` if a server checks for revocations, and does not find `serial` among them.
    pub(super) fn is_missing_at_a_server(&self, serial: PkiSerial) -> bool {
        let mut read = self.files.iter().filter(|(path, _)| self.at_servers.contains(path));
        read.any(|(_, serials)| !serials.contains(&serial))
            || self.serial_files(serial).any(|file| !file.exists())
    }

    fn serial_files(&self, serial: PkiSerial) -> impl Iterator<Item = PathBuf> {
        self.directories.iter().map(move |dir| serial_file(dir, serial))
    }

    /// Returns a CRL of the `revocations` in the index, valid from `date`. It also has the entries of
    /// the present CRLs, because the index may be an old copy.
    pub(super) fn sign(
        &self,
        authority: &CertificateAuthority,
        mut revocations: Vec<IndexRevocation>,
        date: UnixSeconds,
        now: UnixSeconds,
    ) -> Result<String, Failure> {
        let mut listed: BTreeSet<_> =
            revocations.iter().filter_map(|entry| PkiSerial::from_bytes(&entry.serial)).collect();
        for serial in &self.listed {
            if listed.insert(*serial) {
                let serial = serial.as_bytes().to_vec();
                revocations.push(IndexRevocation { serial, at: None, reason: String::new() });
            }
        }
        Ok(authority.pki_crl(&revocations, self.take_number()?, date, now)?)
    }

    /// Returns the next CRL number and advances it, if the PKI numbers its CRLs.
    fn take_number(&self) -> Result<Option<u128>, Failure> {
        let path = PkiLayout::new(self.pki).crl_number();
        let text = input::text(&path, input::KEY_MAX).unwrap_or_default();
        let Ok(number) = u128::from_str_radix(text.trim(), 16) else { return Ok(None) };

        // OpenSSL reads only an even number of digits.
        let next = format!("{:X}", number.saturating_add(1));
        let line = format!("{next:0>width$}\n", width = next.len().next_multiple_of(2));
        durable::rewrite(&path, line.as_bytes())
            .map_err(|error| root_files::failure("write", &path, &error))?;
        Ok(Some(number))
    }

    /// Writes `crl` to every place, even after a failure. It has newly revoked `serials`.
    pub(super) fn install(&self, crl: &str, serials: &[PkiSerial]) -> Result<(), Failure> {
        // Another program may replace the CRL before anyone reads the file again.
        let parsed: Vec<_> = Crl::parse_pem(crl.as_bytes()).flatten().collect();
        for path in &self.at_servers {
            self.remember(path, &parsed);
        }
        let mut results: Vec<_> =
            self.files.iter().map(|(path, _)| self.install_in_file(path, crl)).collect();
        for file in serials.iter().flat_map(|serial| self.serial_files(*serial)) {
            results.push(write_public(&file, b""));
        }

        let der_copy = self.pki.join("crl.der");
        if der_copy.is_file()
            && let Some(parsed) = parsed.first()
        {
            results.push(write_public(&der_copy, parsed.der()));
        }
        results.into_iter().collect()
    }

    /// Puts `crl` into the file, unless that has a damaged CRL.
    fn install_in_file(&self, path: &Path, crl: &str) -> Result<(), Failure> {
        let edit = |text: &[u8]| {
            Ok(Crl::parse_pem(text).all(|old| old.is_ok()).then(|| with_crl(text, self.ca, crl)))
        };
        update_file(path, &self.server_files, edit).map(drop)
    }
}

/// Returns the CRLs of `ca` in the file at `path`.
pub(super) fn read_crls(path: &Path, ca: &Certificate) -> Result<Vec<Crl>, Failure> {
    let text = root_files::read(path)?;
    Ok(Crl::parse_pem(&text).flatten().filter(|crl| crl.is_from_key_of(ca)).collect())
}
