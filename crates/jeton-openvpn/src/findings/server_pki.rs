//! The part of an inspection that is about the PKI whose clients the server accepts.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jeton_core::os::file_version::{FileMemo, FileStamp};
use jeton_core::os::input;
use jeton_core::profile::{RevokedEntry, revoked_certificates, revoked_users};
use jeton_core::x509::openssl::certificates_in;
use jeton_core::x509::{Certificate, Crl};

use super::AccessFiles;
use super::inspection::{PkiRevocations, ServerInspection};
use super::missing_rows::MissingRows;
use crate::pki;
use crate::server::VpnServer;

impl ServerInspection {
    /// Reads the index of the PKI that the server trusts, which is near the server or else among the
    /// `named` ones. No profile needs the index, so it is no error if this user cannot read it.
    pub(super) fn read_pki(&mut self, server: &VpnServer, named: &[PathBuf]) {
        self.pki = pki::find(server).or_else(|| pki::find_among(server, named));
        self.access = AccessFiles::read(server, self.pki.as_deref());
        let Some(dir) = &self.pki.clone() else { return };
        self.pki_owner = pki::PkiOwner::find(dir);
        self.has_other_pki_layout = !pki::has_easy_rsa_3_layout(dir);
        self.has_ca_key = pki::has_ca_key(dir);
        if self.has_ca_key.is_some() {
            self.unpublished_stamps.push(FileStamp::new(&dir.join("private/ca.key")));
        }
        let commands = pki::PkiCommands::new(self.pki.clone());
        self.easy_rsa = Some(commands.call_from_anywhere());
        self.can_renew = commands.can_renew();
        self.name_in_pki = pki::issued_name(server, dir);
        self.stamps.push(FileStamp::new(&dir.join("issued")));
        self.read_index(dir);
        self.find_unknown_serials(server, dir, named);
    }

    /// Reads the index of the PKI in `dir`, and compares it with the server's CRL.
    ///
    /// The CRL must have been read before. A revocation reaches the index first, so one that happens
    /// between the two reads is not taken for a missing row.
    fn read_index(&mut self, dir: &Path) {
        let index = dir.join("index.txt");
        self.stamps.push(FileStamp::new(&index));
        let pem = input::bytes(&pki::ca_certificate_file(dir), input::KEY_MAX).unwrap_or_default();
        self.pki_ca = certificates_in(&pem).into_iter().next();

        let Some((users, certificates)) = revocations_in(&index) else {
            self.is_index_unread = true;
            return;
        };
        self.revoked_users = users;
        if let Some(ca) = Certificate::decode(self.pki_ca.as_slice()).unwrap_or_default().pop() {
            let crls = Crl::decode(self.crls.as_deref().unwrap_or_default());
            self.missing_rows = MissingRows::find(dir, &ca, &certificates, &crls);
        }
        if !certificates.is_empty()
            && let Some(ca) = self.pki_ca.clone()
        {
            self.pki_revocations = Some(PkiRevocations { ca, certificates });
        }
    }

    /// Takes the PKI from root's `earlier` inspection if this one has found none, and the server still
    /// trusts the same CAs. The service can often read a server's files, but not enter its PKI.
    pub(super) fn keep_pki_of(&mut self, earlier: Self) {
        if self.trusted_cas != earlier.trusted_cas {
            return;
        }
        // The service may not see each copy of the PKI, nor the revoked files.
        self.unknown_serials = earlier.unknown_serials;
        // Root's count stays as it is: compared with root's older index, the revocations in a newer
        // CRL would seem to be missing.
        if self.pki.is_none() || self.is_index_unread {
            self.missing_rows = earlier.missing_rows;
        }
        self.has_ca_key = self.has_ca_key.or(earlier.has_ca_key);
        if self.pki.is_some() {
            self.access.easy_rsa.take_if(|_| self.has_ca_key == Some(false));
            return;
        }
        self.pki = earlier.pki;
        self.access.easy_rsa = earlier.access.easy_rsa;
        self.pki_owner = earlier.pki_owner;
        self.has_other_pki_layout = earlier.has_other_pki_layout;
        self.easy_rsa = earlier.easy_rsa;
        self.can_renew = earlier.can_renew;
        self.name_in_pki = earlier.name_in_pki;
        self.revoked_users = earlier.revoked_users;
        self.pki_ca = earlier.pki_ca;
        self.pki_revocations = earlier.pki_revocations;
    }
}

/// Returns the revocations at `server` that a new CRL of the PKI in `dir` would undo.
pub fn read_missing_rows(server: &VpnServer, dir: &Path) -> Option<MissingRows> {
    let mut inspection = ServerInspection::default();
    inspection.read_crls(server);
    inspection.read_index(dir);
    inspection.missing_rows
}

/// The users without a valid certificate, and the revoked certificates.
type IndexRevocations = (BTreeSet<String>, Vec<RevokedEntry>);

/// Returns what `index` lists as revoked; `None` if it cannot be read. Each verdict and each check of
/// a server asks.
fn revocations_in(index: &Path) -> Option<IndexRevocations> {
    static LAST: FileMemo<IndexRevocations> = FileMemo::empty();
    let read = || {
        let text = input::text(index, input::INDEX_MAX).ok()?;
        Some((revoked_users(&text), revoked_certificates(&text)))
    };
    LAST.get(index, read).as_deref().cloned()
}
