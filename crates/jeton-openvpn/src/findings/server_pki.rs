//! The part of an inspection that is about the PKI whose clients the server accepts.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jeton_core::os::file_version::{FileMemo, FileStamp};
use jeton_core::os::input;
use jeton_core::profile::{RevokedEntry, revoked_certificates, revoked_users};
use jeton_core::x509::openssl::certificates_in;

use super::AccessFiles;
use super::inspection::{PkiRevocations, ServerInspection};
use crate::pki;
use crate::server::VpnServer;

impl ServerInspection {
    /// Reads the index of the PKI that the server trusts, which is near the server or else among the
    /// `named` ones. No profile needs the index, so it is no error if this user cannot read it.
    pub(super) fn read_pki(&mut self, server: &VpnServer, named: &[PathBuf]) {
        self.pki = pki::find(server).or_else(|| pki::find_among(server, named));
        self.access = AccessFiles::read(server, self.pki.as_deref());
        let Some(dir) = &self.pki else { return };
        self.pki_owner = pki::PkiOwner::find(dir);
        self.easy_rsa = Some(pki::PkiCommands::new(self.pki.clone()).call_from_anywhere());
        self.name_in_pki = pki::issued_name(server, dir);
        self.stamps.push(FileStamp::new(&dir.join("issued")));

        let index = dir.join("index.txt");
        self.stamps.push(FileStamp::new(&index));
        let (users, certificates) = revocations_in(&index);
        self.revoked_users = users;

        let pem = input::bytes(&pki::ca_certificate_file(dir), input::KEY_MAX).unwrap_or_default();
        self.pki_ca = certificates_in(&pem).into_iter().next();
        if !certificates.is_empty()
            && let Some(ca) = self.pki_ca.clone()
        {
            self.pki_revocations = Some(PkiRevocations { ca, certificates });
        }
    }

    /// Takes the PKI from root's `earlier` inspection if this one has found none, and the server still
    /// trusts the same CAs. The service can often read a server's files, but not enter its PKI.
    pub(super) fn keep_pki_of(&mut self, earlier: Self) {
        if self.pki.is_some() || self.trusted_cas != earlier.trusted_cas {
            return;
        }
        self.pki = earlier.pki;
        self.access.easy_rsa = earlier.access.easy_rsa;
        self.pki_owner = earlier.pki_owner;
        self.easy_rsa = earlier.easy_rsa;
        self.name_in_pki = earlier.name_in_pki;
        self.revoked_users = earlier.revoked_users;
        self.pki_ca = earlier.pki_ca;
        self.pki_revocations = earlier.pki_revocations;
    }
}

/// The users without a valid certificate, and the revoked certificates.
type IndexRevocations = (BTreeSet<String>, Vec<RevokedEntry>);

/// Returns what `index` lists as revoked. Each verdict and each check of a server asks.
fn revocations_in(index: &Path) -> IndexRevocations {
    static LAST: FileMemo<IndexRevocations> = FileMemo::empty();
    let read = || {
        let text = input::text(index, input::INDEX_MAX).ok()?;
        Some((revoked_users(&text), revoked_certificates(&text)))
    };
    LAST.get(index, read).as_deref().cloned().unwrap_or_default()
}
