//! Writes the self-signed certificate of the links.

use std::path::Path;

use jeton_core::failure::{Failure, SUDO};
use jeton_core::os::{durable, input};
use jeton_core::token::UnixSeconds;
use jeton_core::token::url::PublicUrl;
use jeton_openvpn::pki::read_certificates;
use jeton_redeem::ca::self_signed;

use super::staging::Staging;

/// What recipients meet while the certificate of the links is self-signed.
pub(crate) const SELF_SIGNED: &str = "The HTTPS certificate is self-signed: browsers show recipients a security warning, \
    and VPN apps may refuse the link. `jeton setup` gets a trusted one.";

/// Creates a certificate for the host of `url`, and writes it and its private key into `tls`.
pub(crate) fn write(staging: &Staging, url: &PublicUrl, now: UnixSeconds) -> Result<(), Failure> {
    let hint = "nothing was created; check that the host in --public-url is a valid name";
    let (certificate, key) =
        self_signed::create(url.host(), now).map_err(|error| Failure::new(&error, hint))?;
    staging.write("tls/cert.pem", 0o644, &certificate)?;
    staging.write("tls/key.pem", 0o600, &key)
}

/// Returns `true` if `file` has a certificate that [`write()`] has made.
pub(crate) fn is_own(file: &Path) -> bool {
    read_certificates(file).first().is_some_and(|leaf| {
        leaf.is_self_issued() && leaf.common_name().as_deref() == Some(self_signed::NAME)
    })
}

/// Replaces the certificate in `file` by one for the host of `url`. The private key in `key` stays,
/// so the two files match at every moment.
pub(crate) fn replace(
    file: &Path,
    key: &Path,
    url: &PublicUrl,
    now: UnixSeconds,
) -> Result<(), Failure> {
    let pem = input::secret(key, input::KEY_MAX).map_err(Failure::cannot("read", key, SUDO))?;
    let certificate = self_signed::for_key(url.host(), &pem, now).map_err(|error| {
        Failure::new(&error, "nothing was changed; `jeton config check` checks the HTTPS key")
    })?;
    durable::rewrite(file, certificate.as_bytes()).map_err(Failure::cannot("write", file, SUDO))
}
