//! Reads what the check before a change of trust needs: a server's files, and its clients.

use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};

use jeton_core::os::input;
use jeton_core::profile::{PkiLayout, indexed_certificates};
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, Crl, PkiSerial};

use super::trust_change::{ClientRow, IssuingCa, KnownClients, SingleClient};
use super::trust_files::TrustFiles;
use crate::findings::cas::server_trust::ServerTrust;
use crate::findings::cas::trust_reading::OwnCas;
use crate::findings::reading::inspection::ServerInspection;
use crate::pki::{
    ca_certificate_file, certificate_files, certificates_at, may_be_from, read_certificates,
};
use crate::server::{CrlVerify, VpnServer};

/// One server before a change of its CAs or CRLs.
#[derive(Clone, Debug)]
pub struct TrustCheck {
    pub trust: ServerTrust,
    pub files: TrustFiles,
    pub clients: KnownClients,
    /// The PKIs whose indexes were read.
    pkis: Vec<PathBuf>,
}

impl TrustCheck {
    /// Reads `server`, and the indexes of its PKIs. That is enough to judge a new CRL.
    pub fn read(server: &VpnServer, named_pkis: &[PathBuf], now: UnixSeconds) -> Self {
        let inspection = ServerInspection::read_with_pkis(server.clone(), named_pkis);
        let trust = ServerTrust::new(&inspection, &OwnCas::default(), now);
        let mut files = TrustFiles::new(&inspection);
        let cas = files.cas.iter().chain(trust.cas.iter().flat_map(|ca| &ca.certificates));
        let clients = KnownClients::of_cas(cas, now);
        // jeton does not open a `pkcs12` file, so the CAs of the PKIs stand for those in it.
        if server.pkcs12.is_some() {
            files.cas.extend(clients.cas.iter().map(|ca| ca.certificate.clone()));
        }

        let dirs = trust.pkis().flat_map(|pki| pki.copies.iter().chain([&pki.dir]));
        let dirs: Vec<_> = dirs.cloned().collect();
        let mut check = Self { trust, files, clients, pkis: Vec::new() };
        for dir in &dirs {
            check.add_pki(dir);
        }
        check
    }

    /// Returns the canonical paths of the PKIs whose indexes were read.
    pub fn pkis(&self) -> &[PathBuf] {
        &self.pkis
    }

    /// Adds the CA in `dir`, if there is one, and the certificates in its index.
    pub fn add_pki(&mut self, dir: &Path) {
        let chain = read_certificates(&ca_certificate_file(dir));
        let (Some(certificate), Ok(dir)) = (chain.first(), dir.canonicalize()) else { return };
        if self.pkis.contains(&dir) {
            return;
        }
        let now = self.clients.now;
        let index = input::regular_or_linked(&PkiLayout::new(&dir).index(), input::INDEX_MAX);
        let index = String::from_utf8_lossy(&index.unwrap_or_default()).replace("\r\n", "\n");
        self.pkis.push(dir);

        let Some(ca) = self.clients.add_ca(certificate) else { return };
        ca.sent.extend_from_slice(&chain);
        for entry in indexed_certificates(&index).unwrap_or_default() {
            let Some(serial) = PkiSerial::from_bytes(&entry.serial) else { continue };
            let row = ca.rows.entry(serial).or_default();
            row.is_revoked |= entry.revoked_at.is_some();
            row.is_expired = entry.not_after < now;
            row.name = entry.name;
        }
    }

    /// Reads the files of the certificates, which show whether they fit `new` CAs. `own_ca` is jeton's
    /// `ca.crt`, whose certificates each device sends.
    pub fn add_certificates(
        &mut self,
        server: &VpnServer,
        own_ca: Option<&Path>,
        new: &[Certificate],
    ) {
        let versions = [self.files.cas.as_slice(), new].concat();
        for dir in &self.pkis {
            let Some(own) = read_certificates(&ca_certificate_file(dir)).into_iter().next() else {
                continue;
            };
            let now = self.clients.now;
            if let Some(ca) = self.clients.add_ca(&own) {
                ca.read_samples(dir, &versions, now);
            }
        }

        let sent = own_ca.map(read_certificates).unwrap_or_default();
        if let Some(certificate) = sent.first().cloned() {
            let name = "the devices from jeton".to_owned();
            self.clients.singles.push(SingleClient { name, certificate, sent });
        }
        // Without a PKI on this machine, only this certificate shows how the CA's others name it.
        self.clients.singles.extend(SingleClient::of_server(server));
    }
}

impl KnownClients {
    fn of_cas<'a>(cas: impl IntoIterator<Item = &'a Certificate>, now: UnixSeconds) -> Self {
        let mut clients = Self { now, ..Self::default() };
        for ca in cas {
            clients.add_ca(ca);
        }
        clients
    }

    /// Returns the certificates of `servers`, which profiles verify as a server verifies its clients.
    pub fn of_servers(servers: &[VpnServer], now: UnixSeconds) -> Self {
        let singles = servers.iter().filter_map(SingleClient::of_server).collect();
        Self { singles, now, ..Self::default() }
    }

    /// Returns the CA with the key of `certificate`, which is added if it is new.
    fn add_ca(&mut self, certificate: &Certificate) -> Option<&mut IssuingCa> {
        if !self.cas.iter().any(|ca| ca.certificate.has_same_key(certificate)) {
            self.cas.push(IssuingCa {
                certificate: certificate.clone(),
                sent: Vec::new(),
                rows: BTreeMap::new(),
                samples: Vec::new(),
            });
        }
        self.cas.iter_mut().find(|ca| ca.certificate.has_same_key(certificate))
    }
}

impl SingleClient {
    fn of_server(server: &VpnServer) -> Option<Self> {
        let mut sent = certificates_at(server.cert.as_ref());
        let certificate = sent.first()?.clone();
        sent.extend(certificates_at(server.extra_certs.as_ref()));
        let name = format!("the server's own certificate {}", certificate.label());
        Some(Self { name, certificate, sent })
    }
}

impl IssuingCa {
    /// Sorts the certificate files in `pki` by which of the `versions` of a CA they name. Only one
    /// signature of each sort is verified, because a PKI can have 100,000 files.
    fn read_samples(&mut self, pki: &Path, versions: &[Certificate], now: UnixSeconds) {
        let mut sorts = HashMap::new();
        let mut own: Vec<_> =
            versions.iter().chain(&self.sent).chain([&self.certificate]).collect();
        own.retain(|ca| ca.has_same_key(&self.certificate));
        for file in certificate_files(pki, &[]) {
            let Some(found) = read_certificates(&file).into_iter().find(|it| !it.is_ca()) else {
                continue;
            };
            let Some(serial) = PkiSerial::from_bytes(found.serial()) else { continue };
            let sort: Vec<_> = own.iter().map(|ca| found.names_issuer(ca)).collect();
            if !sorts.contains_key(&sort) {
                if !own.iter().any(|ca| may_be_from(&found, ca)) {
                    continue;
                }
                sorts.insert(sort.clone(), self.samples.len());
                self.samples.push(found.clone());
            }
            let row = self.rows.entry(serial).or_insert_with(|| ClientRow {
                name: found.common_name().unwrap_or_default(),
                is_expired: found.not_after() < now,
                ..ClientRow::default()
            });
            row.sample = sorts.get(&sort).copied();
        }
    }
}

impl TrustFiles {
    fn new(inspection: &ServerInspection) -> Self {
        let server = &inspection.server;
        let in_directory = inspection.revoked_serials.iter();
        Self {
            cas: inspection
                .trusted_cas
                .as_deref()
                .and_then(Certificate::decode)
                .unwrap_or_default(),
            crls: Crl::decode(inspection.crls.as_deref().unwrap_or_default()),
            serial_files: in_directory.filter_map(|name| PkiSerial::from_decimal(name)).collect(),
            issuer_fingerprints: server
                .peer
                .issuer_fingerprints
                .as_ref()
                .map(|it| it.value.clone()),
        }
    }

    /// Returns the files once `crl` is installed at `server`.
    #[must_use]
    pub fn with_crl(&self, server: &VpnServer, crl: &Crl) -> Self {
        let mut files = self.clone();
        match server.crl.as_ref().map(|line| &line.value) {
            Some(CrlVerify::File(_)) => files.crls.insert(0, crl.clone()),
            Some(CrlVerify::Directory(_)) => files.serial_files.extend(crl.revoked()),
            Some(CrlVerify::Inline(_)) | None => {}
        }
        files
    }
}

impl ServerInspection {
    /// Returns `steps` that replace the server's `crl-verify` with a file that has its PKIs' CRLs. If
    /// that may lose revocations, they are named.
    pub(in crate::findings) fn before_new_crl_line(&self, steps: String) -> String {
        let before = TrustFiles::new(self);
        let rows = self.pkis().flat_map(|pki| pki.revoked_rows());
        let in_indexes = rows.filter_map(|row| PkiSerial::from_bytes(&row.serial)).collect();
        let after = TrustFiles { crls: Vec::new(), serial_files: in_indexes, ..before.clone() };

        // Without a date, no CRL supersedes another, and each revocation counts.
        let clients = KnownClients::of_cas(&before.cas, UnixSeconds::default());
        let Some(harm) = clients.compare(&before, &after).describe_let_in("this server") else {
            return steps;
        };
        format!(
            "{steps}. But first make sure that the new CRL has the revocations which are in no index \
             on this machine, or it {harm}"
        )
    }
}
