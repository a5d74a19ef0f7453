//! Explains a CA file with an expired certificate, from which no profile can be made.

use std::path::Path;

use jeton_core::os::input;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::Certificate;

use super::dates::{RENEW_OWN_CA, RENEW_ROOT};
use crate::findings::finding::{FindingName, VpnFinding};

/// Returns the error about the certificate in `file` that expired `at` this time. jeton's CA usually
/// expires together with its root, which is then the cause.
pub fn expired_ca(file: &Path, at: UnixSeconds) -> VpnFinding {
    let pem = input::bytes(file, input::SETTINGS_MAX).unwrap_or_default();
    let root =
        Certificate::parse_pem(&pem).flatten().find(|ca| ca.is_root() && ca.not_after() <= at);
    let (what, remedy) = match root {
        Some(root) => (format!("the root CA {}", root.label()), RENEW_ROOT),
        None => (format!("the CA certificate {}", file.display()), RENEW_OWN_CA),
    };
    let cause = format!("{what} expired at {at}, so no profile connects");
    VpnFinding::refusal(FindingName::CertificateExpired, cause, remedy)
}
