//! The start of each certificate that rcgen makes: for listeners, for nodes and for the demo.

use std::ops::Range;
use std::time::Duration;

use rcgen::{
    CertificateParams, DnType, IsCa, KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256,
    date_time_ymd,
};

use crate::token::UnixSeconds;

/// Returns the parameters of a certificate with this common name. A CA may sign certificates
/// and CRLs. Any other holder may sign handshakes.
pub fn certificate_params(name: &str, is_ca: IsCa, valid: Range<UnixSeconds>) -> CertificateParams {
    let date = |at: UnixSeconds| date_time_ymd(1970, 1, 1) + Duration::from_secs(at.get());
    let mut params = CertificateParams::default();
    // This replaces rcgen's own name.
    params.distinguished_name.push(DnType::CommonName, name);
    params.key_usages = match is_ca {
        IsCa::Ca(_) => vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign],
        IsCa::NoCa | IsCa::ExplicitNoCa => vec![KeyUsagePurpose::DigitalSignature],
    };
    params.is_ca = is_ca;
    params.not_before = date(valid.start);
    params.not_after = date(valid.end);
    params
}

/// Generates a P-256 key, which every client accepts and which makes handshakes cheap. The curve of
/// `KeyPair::generate` depends on the version of rcgen.
///
/// # Errors
///
/// Fails if there is no randomness.
pub fn generate_key() -> Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)
}
