//! What a list of revoked certificates (CRL) of jeton's authority says. Pure.
//!
//! A serial number may leave the list only when its certificate has expired. So that a VPN server
//! can check that without the ledger, the list has an extension that is not critical:
//!
//! ```text
//! Expiries ::= SEQUENCE OF INTEGER   -- Unix seconds, one for each entry, in their order
//! ```

use std::collections::BTreeMap;

use rustls::pki_types::CertificateRevocationListDer;
use rustls::pki_types::pem::PemObject as _;
use x509_cert::Certificate;
use x509_cert::crl::CertificateList;
use x509_cert::der::asn1::{ObjectIdentifier, OctetString};
use x509_cert::der::{self, Decode as _, DecodePem as _, Encode as _};
use x509_cert::ext::Extension;

use super::client_key::is_signed;
use crate::ledger::DownloadSerial;
use crate::text::encoding;
use crate::token::UnixSeconds;

/// The extension. It is a random UUID in the arc that Microsoft keeps for such identifiers. The arc
/// 2.25 would need a number of 128 bits, which many parsers reject.
const EXPIRIES: ObjectIdentifier = ObjectIdentifier::new_unwrap(
    "1.2.840.113556.1.8000.2554.23280.1958.60067.18185.38809.8874929.464026",
);

/// The date and the serial numbers of a list.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct RevocationList {
    /// Its `thisUpdate`.
    pub date: UnixSeconds,
    /// The serial numbers, each with the expiry of its certificate. Lists of jeton 0.1.0 lack that.
    pub serials: BTreeMap<DownloadSerial, Option<UnixSeconds>>,
}

impl RevocationList {
    /// Reads a list, without checking its signature. DownloadSerial numbers that jeton cannot have issued
    /// are left out.
    #[must_use]
    pub fn of(list: &CertificateList) -> Self {
        let list = &list.tbs_cert_list;
        let entries = list.revoked_certificates.as_deref().unwrap_or_default();
        let extension = list.crl_extensions.iter().flatten().find(|one| one.extn_id == EXPIRIES);
        let expiries = extension
            .and_then(|extension| Vec::<u64>::from_der(extension.extn_value.as_bytes()).ok())
            .filter(|expiries| expiries.len() == entries.len())
            .unwrap_or_default();
        let serials = entries.iter().enumerate().filter_map(|(at, entry)| {
            let serial = DownloadSerial(entry.serial_number.as_bytes().try_into().ok()?);
            Some((serial, expiries.get(at).copied().map(UnixSeconds::new)))
        });
        Self {
            date: UnixSeconds::new(list.this_update.to_unix_duration().as_secs()),
            serials: serials.collect(),
        }
    }

    /// Reads the one list in `pem`, as [`of`](Self::of) does.
    #[must_use]
    pub fn of_pem(pem: &str) -> Option<Self> {
        CertificateList::from_pem(pem).ok().as_ref().map(Self::of)
    }

    /// Returns the serial numbers whose certificates may still be valid at `now`.
    pub fn unexpired(&self, now: UnixSeconds) -> impl Iterator<Item = DownloadSerial> {
        let valid = self.serials.iter().filter(move |(_, end)| end.is_none_or(|end| now < end));
        valid.map(|(serial, _)| *serial)
    }
}

/// Returns the lists in `text` that the authority with this certificate has signed.
pub(super) fn signed_by(authority: &Certificate, text: &[u8]) -> Vec<RevocationList> {
    let key = authority.tbs_certificate().subject_public_key_info();
    let is_own = |list: &CertificateList| {
        let content = list.tbs_cert_list.to_der();
        content.is_ok_and(|der| is_signed(&der, &list.signature_algorithm, &list.signature, key))
    };
    let lists = CertificateRevocationListDer::pem_slice_iter(encoding::without_bom(text))
        .filter_map(Result::ok);
    let lists = lists.filter_map(|der| CertificateList::from_der(&der).ok());
    lists.filter(is_own).map(|list| RevocationList::of(&list)).collect()
}

/// Returns the extension for the expiries of the entries of a list.
pub(super) fn expiries(ends: impl Iterator<Item = UnixSeconds>) -> der::Result<Extension> {
    let ends: Vec<u64> = ends.map(UnixSeconds::get).collect();
    Ok(Extension {
        extn_id: EXPIRIES,
        critical: false,
        extn_value: OctetString::new(ends.to_der()?)?,
    })
}
