//! The CRL of an installer's PKI, with the content that `openssl ca -gencrl` gives it.

use jeton_core::profile::IndexRevocation;
use jeton_core::token::UnixSeconds;
use x509_cert::crl::RevokedCert;
use x509_cert::der::asn1::Uint;
use x509_cert::ext::ToExtension as _;
use x509_cert::ext::pkix::{CrlNumber, CrlReason};
use x509_cert::serial_number::SerialNumber;

use super::{CaError, CertificateAuthority, builder};

/// How long the CRL is valid, in seconds: ten years, as the installers have it. OpenVPN refuses
/// every client once the CRL has expired.
const LIFETIME_S: u64 = 3_650 * 86_400;

impl CertificateAuthority {
    /// Returns a CRL of these `revocations` that is valid from `date`, in PEM.
    ///
    /// # Errors
    ///
    /// [`CaError`] if an entry cannot be encoded, or if the CA cannot sign.
    pub fn pki_crl(
        &self,
        revocations: &[IndexRevocation],
        number: Option<u128>,
        date: UnixSeconds,
        now: UnixSeconds,
    ) -> Result<String, CaError> {
        let issuer = self.certificate().subject();
        let mut entries = Vec::new();
        for revocation in revocations {
            let reason = parse_reason(&revocation.reason);
            let extension = reason.map(|reason| (&reason).to_extension(issuer, &[])).transpose()?;
            entries.push(RevokedCert {
                serial_number: SerialNumber::new(&revocation.serial)?,
                revocation_date: builder::time(revocation.at.unwrap_or(date))?,
                crl_entry_extensions: extension.map(|extension| vec![extension]),
            });
        }

        let mut extensions = Vec::new();
        if let Some(number) = number {
            let number = CrlNumber(Uint::new(&number.to_be_bytes())?);
            extensions.push((&number).to_extension(issuer, &[])?);
        }
        self.sign_crl(entries, extensions, date, now.plus(LIFETIME_S))
    }
}

/// Source: OpenSSL 3.0, `crl_reasons` and `unpack_revinfo` in `apps/ca.c`.
fn parse_reason(word: &str) -> Option<CrlReason> {
    Some(match word.to_ascii_lowercase().as_str() {
        "keycompromise" | "keytime" => CrlReason::KeyCompromise,
        "cacompromise" | "cakeytime" => CrlReason::CaCompromise,
        "affiliationchanged" => CrlReason::AffiliationChanged,
        "superseded" => CrlReason::Superseded,
        "cessationofoperation" => CrlReason::CessationOfOperation,
        "certificatehold" | "holdinstruction" => CrlReason::CertificateHold,
        "removefromcrl" => CrlReason::RemoveFromCRL,
        _ => return None,
    })
}
