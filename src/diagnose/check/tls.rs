//! Checks a certificate and its private key.

use std::path::Path;

use jeton_core::os::input;
use jeton_core::problem::Problem;
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::Certificate;
use jeton_net::tls::{fault_of_file, parse_key, read_chain};
use rustls::crypto::aws_lc_rs;
use rustls::sign::CertifiedKey;

/// Returns the faults of the certificate in `cert` and its key in `key`: a file cannot be read, they
/// do not match, or clients of `host` refuse the certificate now.
pub(super) fn faults(
    cert: &Path,
    key: &Path,
    host: Option<&str>,
    now: UnixSeconds,
) -> Vec<Problem> {
    let cause = match fault_of_file(cert, host, now) {
        Ok(Some(fault)) if fault.is_refused() => Some(format!("{} {fault}", cert.display())),
        Ok(_) => None,
        Err(error) => Some(error_chain(&error)),
    };

    let mut faults = Vec::new();
    if let Some(cause) = cause {
        faults.push(Problem::fault(cause).about_setting("public.tls_cert"));
    }
    if let Err(cause) = check_key(cert, key) {
        faults.push(Problem::fault(cause).about_setting("public.tls_key"));
    }
    faults
}

/// Returns `true` if the first certificate in `file` names itself as its issuer.
pub(super) fn is_self_signed(file: &Path) -> bool {
    let Ok(pem) = input::regular_or_linked(file, input::KEY_MAX) else { return false };
    Certificate::parse_pem(&pem).flatten().next().is_some_and(|leaf| leaf.is_self_issued())
}

/// Checks the key, and that it matches the certificate if that can be read.
fn check_key(cert: &Path, key: &Path) -> Result<(), String> {
    let text = input::regular_or_linked(key, input::KEY_MAX)
        .map_err(|error| format!("cannot read {}: {error}", key.display()))?;
    let private = parse_key(key, &text).map_err(|error| error_chain(&error))?;
    let Ok(chain) = read_chain(cert) else { return Ok(()) };

    let cert = cert.display();
    let key = key.display();
    let pair = CertifiedKey::from_der(chain, private, &aws_lc_rs::default_provider());
    pair.map(drop)
        .map_err(|error| format!("{key} does not match {cert}, or TLS cannot use it: {error}"))
}
