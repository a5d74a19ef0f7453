//! The authorities that jeton trusts when it asks another server over HTTPS.

use std::env;
use std::path::Path;
use std::sync::Arc;

use jeton_core::os::input;
use rustls::CertificateError;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use ureq::tls::{Certificate, PemItem, RootCerts, TlsConfig, parse_pem};

/// Where distributions keep the certificates of the authorities that they trust.
const ROOTS: [&str; 5] = [
    // Debian, Ubuntu and Arch.
    "/etc/ssl/certs/ca-certificates.crt",
    // RHEL, and older releases of Fedora.
    "/etc/pki/tls/certs/ca-bundle.crt",
    // Alpine.
    "/etc/ssl/cert.pem",
    // Fedora, which may have no link to it at the paths above.
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    // openSUSE.
    "/etc/ssl/ca-bundle.pem",
];

/// Returns a configuration that trusts `more`, and the authorities that this machine trusts or those
/// in the file that `SSL_CERT_FILE` names.
pub fn with(more: &[CertificateDer<'_>]) -> TlsConfig {
    only(&system_roots(), more)
}

/// Returns the certificates of the authorities that this machine trusts, PEM.
pub(crate) fn system_roots() -> Vec<u8> {
    let read = |file: &Path| input::bytes(file, input::LIST_MAX).ok();
    let roots = match env::var_os("SSL_CERT_FILE") {
        Some(file) => read(Path::new(&file)),
        None => ROOTS.iter().map(Path::new).find_map(read),
    };
    roots.unwrap_or_default().to_vec()
}

/// Returns what is wrong with the server's certificate, if that is why a request has failed.
pub(crate) fn certificate_error(error: &ureq::Error) -> Option<&CertificateError> {
    let tls = if let ureq::Error::Rustls(error) = error {
        error
    } else if let ureq::Error::Io(error) = error {
        error.get_ref()?.downcast_ref()?
    } else {
        return None;
    };
    if let rustls::Error::InvalidCertificate(error) = tls { Some(error) } else { None }
}

/// Returns what to do about a server's certificate. `setting` names further root certificates.
pub(crate) fn remedy(error: &CertificateError, setting: &str) -> String {
    let private = format!("if the server has a private CA, name its certificate in `{setting}`");
    if *error != CertificateError::UnknownIssuer {
        return format!("check the server's name and this machine's clock; {private}");
    }
    if matches!(CertificateDer::pem_slice_iter(&system_roots()).next(), Some(Ok(_))) {
        return private;
    }
    let place = match env::var_os("SSL_CERT_FILE") {
        Some(_) => "the file that SSL_CERT_FILE names",
        None => "this machine",
    };
    format!("{place} has no root certificates, so install the package ca-certificates; {private}")
}

/// Returns a configuration that trusts the certificates in `pem` and `more`, and no others.
pub fn only(pem: &[u8], more: &[CertificateDer<'_>]) -> TlsConfig {
    let certificates = parse_pem(pem).filter_map(|item| match item {
        Ok(PemItem::Certificate(certificate)) => Some(certificate),
        Ok(_) | Err(_) => None,
    });
    let more = more.iter().map(|root| Certificate::from_der(root).to_owned());
    TlsConfig::builder()
        .unversioned_rustls_crypto_provider(Arc::new(aws_lc_rs::default_provider()))
        .root_certs(RootCerts::Specific(Arc::new(certificates.chain(more).collect())))
        .build()
}
