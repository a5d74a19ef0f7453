//! The start of each certificate that rcgen makes: for listeners, for nodes and for the demo.

use std::ops::Range;
use std::time::Duration;

use rcgen::{CertificateParams, DnType, IsCa, KeyUsagePurpose, date_time_ymd};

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
