//! Writes the initial, self-signed certificate.

use jeton_core::failure::Failure;
use jeton_core::token::UnixSeconds;
use jeton_core::token::url::PublicUrl;
use jeton_service::certificates::ca::self_signed;

use super::staging::Staging;

/// Creates a certificate for the host of `url`, and writes it and its private key into `tls`.
pub(crate) fn write(staging: &Staging, url: &PublicUrl, now: UnixSeconds) -> Result<(), Failure> {
    let hint = "nothing was created; check that the host in --public-url is a valid name";
    let (certificate, key) =
        self_signed::create(url.host(), now).map_err(|error| Failure::new(&error, hint))?;
    staging.write("tls/cert.pem", 0o644, &certificate)?;
    staging.write("tls/key.pem", 0o600, &key)
}
