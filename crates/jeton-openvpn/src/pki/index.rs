//! The certificates that the index of a PKI lists. Root publishes them for the service. Pure.

use std::path::PathBuf;

use jeton_core::token::UnixSeconds;
use jeton_core::x509::{PkiDevice, PkiSerial};
use serde::{Deserialize, Serialize};

use super::renewed_root::RenewedRoot;
use super::unindexed::UnindexedCertificate;

/// The certificates in the `index.txt` of a PKI.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct PkiIndex {
    pub dir: PathBuf,
    pub clients: Vec<PkiClient>,
    /// The certificates of servers and CAs.
    pub others: Vec<PkiSerial>,
    /// The common names of these certificates.
    #[serde(default)]
    pub other_names: Vec<String>,
    /// The common names of valid client certificates that are not possible as user names.
    pub odd_names: Vec<String>,
    /// The root CA, if it was renewed after it had issued some of `clients`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub renewed_root: Option<RenewedRoot>,
    /// The unexpired client certificates that the PKI has only as files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unindexed: Vec<UnindexedCertificate>,
    /// A file which shows that the CA signs certificates without adding them to the index.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bypassed_by: Option<PathBuf>,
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
}
