//! What a CRL of jeton's CA says. Pure.
//!
//! A serial number may leave the CRL only when its certificate has expired. So that a VPN server
//! can check that without the ledger, the CRL has an extension that is not critical:
//!
//! ```text
//! Expiries ::= SEQUENCE OF INTEGER   -- Unix seconds, one for each entry, in their order
//! ```

use std::collections::BTreeMap;

use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, Crl, EXPIRIES, SignatureCheck};
use jeton_ledger::DownloadSerial;
use x509_cert::der::asn1::OctetString;
use x509_cert::der::{self, Decode as _, Encode as _};
use x509_cert::ext::Extension;

/// The date and the serial numbers of a CRL.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct RevocationList {
    /// Its `thisUpdate`.
    pub date: UnixSeconds,
    /// The serial numbers, each with the expiry of its certificate. A stored CRL may lack that.
    pub serials: BTreeMap<DownloadSerial, Option<UnixSeconds>>,
}

impl RevocationList {
    /// Reads a CRL without checking its signature. Serial numbers that jeton cannot have issued are
    /// left out.
    pub fn from_crl(crl: &Crl) -> Self {
        let expiries = crl
            .extension(EXPIRIES)
            .and_then(|extension| Vec::<u64>::from_der(extension).ok())
            .filter(|expiries| expiries.len() == crl.serials().len())
            .unwrap_or_default();

        let serials = crl.serials().enumerate().filter_map(|(index, serial)| {
            let serial = DownloadSerial(serial.try_into().ok()?);
            Some((serial, expiries.get(index).copied().map(UnixSeconds::new)))
        });
        Self { date: crl.this_update(), serials: serials.collect() }
    }

    /// Reads the first CRL in `pem` without checking its signature.
    #[must_use]
    pub fn from_pem(pem: &str) -> Option<Self> {
        let crl = Crl::parse_pem(pem.as_bytes()).next()?.ok()?;
        Some(Self::from_crl(&crl))
    }

    /// Returns the serial numbers whose certificates may still be valid at `now`.
    pub fn unexpired(&self, now: UnixSeconds) -> impl Iterator<Item = DownloadSerial> {
        let valid = self.serials.iter().filter(move |(_, end)| end.is_none_or(|end| now < end));
        valid.map(|(serial, _)| *serial)
    }
}

/// Returns the CRLs in `text` that the key of `ca` has signed.
pub(super) fn signed_by(ca: &Certificate, text: &[u8]) -> Vec<RevocationList> {
    Crl::parse_pem(text)
        .flatten()
        .filter(|crl| crl.check_signature(ca) == SignatureCheck::Valid)
        .map(|crl| RevocationList::from_crl(&crl))
        .collect()
}

/// Returns the extension for the expiries of the entries of a CRL.
pub(super) fn expiries(ends: impl Iterator<Item = UnixSeconds>) -> der::Result<Extension> {
    let ends: Vec<u64> = ends.map(UnixSeconds::get).collect();
    Ok(Extension {
        extn_id: EXPIRIES,
        critical: false,
        extn_value: OctetString::new(ends.to_der()?)?,
    })
}
