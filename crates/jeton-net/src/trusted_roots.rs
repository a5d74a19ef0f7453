//! The authorities that jeton trusts when it asks another server over HTTPS.

use std::env;
use std::sync::Arc;

use rustls::CertificateError;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use ureq::tls::{Certificate, RootCerts, TlsConfig};

/// Returns a configuration that trusts `more`, and the authorities that this machine trusts.
pub fn with(more: &[CertificateDer<'_>]) -> TlsConfig {
    trusting(&[&system_roots(), more].concat())
}

/// Returns a configuration that trusts the certificates in `pem`, and no others.
pub fn only(pem: &[u8]) -> TlsConfig {
    trusting(&CertificateDer::pem_slice_iter(pem).flatten().collect::<Vec<_>>())
}

fn trusting(roots: &[CertificateDer<'_>]) -> TlsConfig {
    let roots = roots.iter().map(|root| Certificate::from_der(root).to_owned());
    TlsConfig::builder()
        .unversioned_rustls_crypto_provider(Arc::new(aws_lc_rs::default_provider()))
        .root_certs(RootCerts::Specific(Arc::new(roots.collect())))
        .build()
}

/// Returns the certificates of the authorities that this machine trusts, or those that
/// `SSL_CERT_FILE` and `SSL_CERT_DIR` name. An unreadable file is skipped, so that the others work.
pub fn system_roots() -> Vec<CertificateDer<'static>> {
    rustls_native_certs::load_native_certs().certs
}

/// Returns what is wrong with the server's certificate, if that is why a request has failed.
pub fn certificate_error(error: &ureq::Error) -> Option<&CertificateError> {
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
pub fn remedy(error: &CertificateError, setting: &str) -> String {
    let private = format!("if the server has a private CA, name its certificate in `{setting}`");
    if *error != CertificateError::UnknownIssuer {
        return format!("check the server's name and this machine's clock; {private}");
    }
    if !system_roots().is_empty() {
        return private;
    }
    let place = match ["SSL_CERT_FILE", "SSL_CERT_DIR"].map(env::var_os) {
        [Some(_), _] => "the file that SSL_CERT_FILE names",
        [None, Some(_)] => "the directory that SSL_CERT_DIR names",
        [None, None] => "this machine",
    };
    format!("{place} has no root certificates, so install the package ca-certificates; {private}")
}
