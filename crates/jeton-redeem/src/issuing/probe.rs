//! The certificates of probes. They belong to no link and no user, and last for minutes.

use jeton_core::os::random;
use jeton_core::profile::IssuedCertificate;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_core::x509::KeyCurve;
use jeton_ledger::{DownloadSerial, TimeRange};
use zeroize::Zeroizing;

use super::error::IssuingError;
use super::issuer::Issuer;
use crate::ca::ClientKey;

/// The certificate of a probe, with its private key.
pub struct ProbeCertificate {
    /// Its serial number.
    pub serial: DownloadSerial,
    /// When it expires.
    pub not_after: UnixSeconds,
    certificate: String,
    key: Zeroizing<String>,
}

impl ProbeCertificate {
    /// Has `issuer` sign a certificate for `name` that is valid throughout `time`.
    ///
    /// # Errors
    ///
    /// [`IssuingError`] if no key can be made, or if the CA cannot sign.
    pub fn sign(
        issuer: &Issuer,
        name: &str,
        curve: KeyCurve,
        time: TimeRange,
    ) -> Result<Self, IssuingError> {
        let key = ClientKey::on(curve).map_err(|_| IssuingError::NoKey)?;
        let serial = DownloadSerial::for_probe(random::bytes().map_err(|_| IssuingError::NoKey)?);
        let not_after = time.latest.plus(UserName::DOCTOR_LIFETIME);

        let certificate = issuer
            .authority
            .issue_with_serial(serial, time.earliest..not_after, name, key.public())
            .map_err(|error| IssuingError::Peer(error.to_string()))?;
        Ok(Self { serial, not_after, certificate, key: key.into_pem() })
    }

    /// Returns the certificate and the key, for a profile.
    pub fn as_issued(&self) -> IssuedCertificate<'_> {
        IssuedCertificate { certificate: &self.certificate, key: Some(&self.key) }
    }
}
