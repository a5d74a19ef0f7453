//! One PKI whose clients a server accepts, compared with that server's CRLs.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jeton_core::os::file_version::FileMemo;
use jeton_core::os::input;
use jeton_core::profile::{PkiLayout, RevokedEntry, revoked_certificates, revoked_users};
use jeton_core::token::UnixSeconds;
use jeton_core::x509::openssl::certificates_in;
use jeton_core::x509::{CaCrls, Certificate, Crl, PkiSerial, is_jeton_crl};
use serde::{Deserialize, Serialize};

use super::access_files::EasyRsaRecipe;
use super::dropped::{self, DroppedRevocation};
use super::missing_rows::MissingRows;
use crate::pki;

/// What is known of one PKI that a server trusts. Certificates are in base64.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::findings) struct PkiInspection {
    #[serde(rename = "pki")]
    pub(in crate::findings) dir: PathBuf,
    /// The canonical paths of this PKI and of its other copies in use.
    #[serde(default, rename = "pki_copies", skip_serializing_if = "Vec::is_empty")]
    pub(in crate::findings) copies: Vec<PathBuf>,
    #[serde(default, rename = "pki_owner", skip_serializing_if = "Option::is_none")]
    pub(in crate::findings) owner: Option<pki::PkiOwner>,
    /// Whether the PKI is known to have another layout than that of easy-rsa 3.
    #[serde(default, rename = "has_other_pki_layout", skip_serializing_if = "std::ops::Not::not")]
    pub(in crate::findings) has_other_layout: bool,
    /// Whether the PKI has the key of its CA; `None` if that is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::findings) has_ca_key: Option<bool>,
    /// Whether `easyrsa renew` is known to be safe there.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(in crate::findings) can_renew: bool,
    /// The command that runs easy-rsa there. The service may not be able to see the program.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::findings) easy_rsa: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::findings) recipe: Option<EasyRsaRecipe>,
    /// The name of the server's certificate file, if the PKI has issued one under that name.
    #[serde(default, rename = "name_in_pki", skip_serializing_if = "Option::is_none")]
    pub(in crate::findings) server_name: Option<String>,
    /// The users all of whose certificates are revoked in the PKI.
    pub(in crate::findings) revoked_users: BTreeSet<String>,
    #[serde(default, rename = "pki_revocations", skip_serializing_if = "Option::is_none")]
    revocations: Option<PkiRevocations>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::findings) missing_rows: Option<MissingRows>,
    /// The certificates of the PKI's CA that the server's files show, and that the PKI does not know.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(in crate::findings) unknown_serials: BTreeSet<PkiSerial>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(in crate::findings) dropped: Vec<DroppedRevocation>,
    /// Whether this user has found the PKI, but could not read its index.
    #[serde(skip)]
    is_index_unread: bool,
    /// The certificate of the PKI's CA.
    #[serde(default, rename = "pki_ca", skip_serializing_if = "Option::is_none")]
    pub(in crate::findings) ca: Option<String>,
}

/// The certificates that the index of a PKI lists as revoked.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
struct PkiRevocations {
    /// The certificate of the PKI's CA.
    ca: String,
    certificates: Vec<RevokedEntry>,
}

impl PkiInspection {
    pub(in crate::findings) fn ca_certificate(&self) -> Option<Certificate> {
        Certificate::decode(self.ca.as_slice())?.pop()
    }

    /// Returns the rows that the index has as revoked.
    pub(in crate::findings) fn revoked_rows(&self) -> &[RevokedEntry] {
        self.revocations.as_ref().map_or(&[], |revoked| &revoked.certificates)
    }

    /// Reads the CA and the index of the PKI in `dir`, and compares them with the server's `crls`.
    /// Returns the CRLs of that CA, too.
    ///
    /// The CRLs must have been read before. A revocation reaches the index first, so one that happens
    /// between the two reads is not taken for a missing row.
    pub(super) fn read_index<'a>(dir: &Path, crls: &'a [Crl]) -> (Self, Vec<&'a Crl>) {
        let pem = input::bytes(&pki::ca_certificate_file(dir), input::KEY_MAX).unwrap_or_default();
        let ca = certificates_in(&pem).into_iter().next();
        let mut pki = Self { dir: dir.to_owned(), ca, ..Self::default() };
        let own_crls = pki.own_crls(crls);

        let Some((users, certificates)) = revocations_in(&PkiLayout::new(dir).index()) else {
            pki.is_index_unread = true;
            return (pki, own_crls);
        };
        let listed = last_listed(&own_crls);
        pki.missing_rows = MissingRows::find(dir, &certificates, listed);
        pki.revoked_users = users;
        if !certificates.is_empty()
            && let Some(ca) = pki.ca.clone()
        {
            pki.revocations = Some(PkiRevocations { ca, certificates });
        }
        (pki, own_crls)
    }

    /// Returns those of `crls` that the PKI has signed.
    pub(super) fn own_crls<'a>(&self, crls: &'a [Crl]) -> Vec<&'a Crl> {
        let Some(ca) = self.ca_certificate() else { return Vec::new() };
        crls.iter().filter(|crl| !is_jeton_crl(crl) && crl.is_from_key_of(&ca)).collect()
    }

    /// Notes the revocations of the PKI's `earlier` CRLs that its `present` ones lack.
    pub(super) fn find_dropped(&mut self, earlier: &[&Crl], present: &[&Crl]) {
        if earlier.is_empty() || self.is_index_unread {
            return;
        }
        let had: BTreeSet<_> = earlier.iter().flat_map(|crl| crl.revoked()).collect();
        self.dropped = dropped::look_up(&self.dir, &had - &last_listed(present));
    }

    /// Takes from root's `earlier` inspection of the same PKI what the service may not see.
    pub(super) fn complete_with(&mut self, earlier: Self) {
        // The service may not see each copy of the PKI, nor the revoked files.
        self.unknown_serials = earlier.unknown_serials;
        self.copies.extend(earlier.copies);
        // Root's count stays as it is: compared with root's older index, the revocations in a newer
        // CRL would seem to be missing.
        if self.is_index_unread {
            self.missing_rows = earlier.missing_rows;
            self.revoked_users = earlier.revoked_users;
            self.revocations = earlier.revocations;
            self.dropped = earlier.dropped;
        }
        self.has_ca_key = self.has_ca_key.or(earlier.has_ca_key);
        if self.has_ca_key == Some(false) {
            self.recipe = None;
        }
    }
}

/// Returns what the `crls` of one CA revoke once all their dates have come. An inspection holds until
/// a file changes, so it must not depend on the time.
fn last_listed(crls: &[&Crl]) -> BTreeSet<PkiSerial> {
    CaCrls::new(crls.iter().copied(), UnixSeconds::new(u64::MAX)).listed()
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
