//! The self-signed certificate that a listener has until it gets a trusted one.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use jeton_core::token::UnixSeconds;
use jeton_core::x509::params::{certificate_params, generate_key};
use rcgen::{ExtendedKeyUsagePurpose, IsCa, KeyPair, SanType};
use zeroize::Zeroizing;

/// The validity in seconds: one year.
const LIFETIME: u64 = 365 * 24 * 60 * 60;

/// The certificate is valid from one hour ago, for clients whose clocks are behind. In seconds.
const BACKDATED: u64 = 60 * 60;

/// The common name of the certificate.
pub const NAME: &str = "jeton, self-signed";

/// Returns a certificate for `host`, or for `localhost` and both loopback addresses if `host` is
/// one of them, and its private key; both PEM.
///
/// # Errors
///
/// Fails if a certificate cannot name `host`, or if no key can be made.
pub fn create(host: &str, now: UnixSeconds) -> Result<(String, Zeroizing<String>), rcgen::Error> {
    let key = generate_key()?;
    Ok((sign(host, &key, now)?, Zeroizing::new(key.serialize_pem())))
}

/// Returns a certificate as [`create`] does, for the existing private `key` in PEM.
///
/// # Errors
///
/// Fails if a certificate cannot name `host`, or if `key` is unusable.
pub fn for_key(host: &str, key: &str, now: UnixSeconds) -> Result<String, rcgen::Error> {
    let key = Zeroizing::new(KeyPair::from_pem(key)?);
    sign(host, &key, now)
}

fn sign(host: &str, key: &KeyPair, now: UnixSeconds) -> Result<String, rcgen::Error> {
    let valid = now.minus(BACKDATED)..now.plus(LIFETIME);
    let mut params = certificate_params(NAME, IsCa::ExplicitNoCa, valid);
    params.subject_alt_names = names(host)?;
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    Ok(params.self_signed(key)?.pem())
}

fn names(host: &str) -> Result<Vec<SanType>, rcgen::Error> {
    let address: Option<IpAddr> = host.parse().ok();
    if host == "localhost" || address.is_some_and(|address| address.is_loopback()) {
        return Ok(vec![
            SanType::DnsName("localhost".try_into()?),
            SanType::IpAddress(Ipv4Addr::LOCALHOST.into()),
            SanType::IpAddress(Ipv6Addr::LOCALHOST.into()),
        ]);
    }
    Ok(vec![match address {
        Some(address) => SanType::IpAddress(address),
        None => SanType::DnsName(host.try_into()?),
    }])
}
