//! Checks a certificate and its private key.

use std::fs;
use std::path::Path;

use rustls::crypto::aws_lc_rs;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use zeroize::Zeroizing;

use crate::net::tls::{Leaf, parse_key, read_chain};
use crate::text::plain_text::error_chain;
use crate::token::UnixSeconds;

/// Returns the faults of the certificate in `cert` and its key in `key`: one cannot be read, they
/// do not match, or clients of `host` refuse the certificate now.
pub(super) fn faults(cert: &Path, key: &Path, host: Option<&str>, now: UnixSeconds) -> Vec<String> {
    let mut faults = Vec::new();
    let chain = chain(cert).map_err(|fault| faults.push(fault)).ok();
    let private = private_key(key).map_err(|fault| faults.push(fault)).ok();
    if let Some(chain) = &chain {
        faults.extend(chain.first().and_then(|first| fault(cert, first, host, now)));
    }
    if let (Some(chain), Some(private)) = (chain, private) {
        let provider = aws_lc_rs::default_provider();
        if let Err(error) = CertifiedKey::from_der(chain, private, &provider) {
            let (cert, key) = (cert.display(), key.display());
            faults.push(format!(
                "`public.tls_key`: {key} does not match {cert}, or TLS cannot use it: {error}"
            ));
        }
    }
    faults
}

fn chain(cert: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    read_chain(cert).map_err(|error| format!("`public.tls_cert`: {}", error_chain(&error)))
}

fn private_key(key: &Path) -> Result<PrivateKeyDer<'static>, String> {
    let unread = |error| format!("`public.tls_key`: cannot read {}: {error}", key.display());
    let text = Zeroizing::new(fs::read(key).map_err(unread)?);
    parse_key(key, &text).map_err(|error| format!("`public.tls_key`: {error}"))
}

fn fault(
    path: &Path,
    certificate: &CertificateDer<'_>,
    host: Option<&str>,
    now: UnixSeconds,
) -> Option<String> {
    let path = path.display();
    let Ok(leaf) = Leaf::parse(certificate, host) else {
        return Some(format!("`public.tls_cert`: {path} is not an X.509 certificate"));
    };
    let fault = leaf.fault(now).filter(|fault| fault.is_refused())?;
    Some(format!("`public.tls_cert`: {path} {fault}"))
}
