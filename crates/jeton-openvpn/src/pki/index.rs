//! The certificates that the index of a PKI lists. Root publishes them for the service. Pure.

use std::collections::BTreeSet;
use std::path::PathBuf;

use jeton_core::token::UnixSeconds;
use jeton_core::x509::{PkiDevice, PkiSerial};
use serde::{Deserialize, Serialize};

use super::older::OlderDetails;
use super::renewed_root::RenewedRoot;
use super::unindexed::UnindexedCertificate;

/// The certificates in the `index.txt` of a PKI, or the `peer-fingerprint` entries of a server.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct PkiIndex {
    /// The directory of the PKI, or the server's configuration file.
    pub dir: PathBuf,
    pub clients: Vec<PkiClient>,
    /// The certificates of servers and CAs.
    pub others: Vec<PkiSerial>,
    /// The common names of these certificates.
    #[serde(default)]
    pub other_names: Vec<String>,
    /// The certificates of the CAs that the PKI has signed, in PEM.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub intermediates: BTreeSet<String>,
    /// Whether it stands for a server's entries, and so has only `fingerprints`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_of_fingerprints: bool,
    /// The certificates that a server without a CA lists by their fingerprints.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fingerprints: Vec<PkiClient>,
    /// The root CA, if it was renewed after it had issued some of `clients`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub renewed_root: Option<RenewedRoot>,
    /// The unexpired client certificates that the PKI has only as files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unindexed: Vec<UnindexedCertificate>,
    /// A file which shows that the CA signs certificates without adding them to the index.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bypassed_by: Option<PathBuf>,
    /// Whether a server lets several people connect with one certificate.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allows_sharing: bool,
    /// Why `clients` may be incomplete or out of date.
    pub doubt: Option<String>,
}

/// A client certificate in the index of a PKI.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct PkiClient {
    pub certificate: PkiDevice,
    pub revoked_at: Option<UnixSeconds>,
    /// The start of its validity. The index lacks it, so it is `None` without the certificate's file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_before: Option<UnixSeconds>,
    #[serde(default)]
    pub older: OlderDetails,
}

impl PkiClient {
    /// Returns a valid certificate of which nothing else is known.
    pub fn new(certificate: PkiDevice) -> Self {
        Self { certificate, revoked_at: None, not_before: None, older: OlderDetails::default() }
    }
}

impl PkiIndex {
    /// Returns the rows, the files without a row, and the fingerprint entries.
    pub fn certificates(&self) -> impl Iterator<Item = (&PkiDevice, &OlderDetails)> {
        let listed = self.clients.iter().chain(&self.fingerprints);
        let files = self.unindexed.iter().map(|file| (&file.certificate, &file.older));
        listed.map(|client| (&client.certificate, &client.older)).chain(files)
    }

    /// Returns [`Self::certificates`], to change them.
    pub fn certificates_mut(
        &mut self,
    ) -> impl Iterator<Item = (&mut PkiDevice, &mut OlderDetails)> {
        let listed = self.clients.iter_mut().chain(&mut self.fingerprints);
        let files = self.unindexed.iter_mut().map(|file| (&mut file.certificate, &mut file.older));
        listed.map(|client| (&mut client.certificate, &mut client.older)).chain(files)
    }
}
