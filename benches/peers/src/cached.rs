//! The steps that jeton's contract demands for an unlimited link, without its ledger, limits and logs.

use std::io::Write as _;
use std::sync::Arc;

use actix_web::HttpResponse;
use actix_web::http::header::{self, HeaderName, HeaderValue};
use actix_web::web::Bytes;
use jeton_core::keyring::Keyring;
use jeton_core::token::{UnixSeconds, UserName, VerifiedToken, verify};
use moka::sync::Cache;
use sha2::{Digest as _, Sha256};

const HEADERS: [(HeaderName, &str); 7] = [
    (header::CONTENT_TYPE, "application/x-openvpn-profile"),
    (
        header::CONTENT_DISPOSITION,
        "attachment; filename=\"alice.ovpn\"; filename*=utf-8''alice.ovpn",
    ),
    (header::ACCEPT_RANGES, "none"),
    (header::CACHE_CONTROL, "no-store"),
    (header::CONTENT_SECURITY_POLICY, "default-src 'none'; frame-ancestors 'none'"),
    (header::REFERRER_POLICY, "no-referrer"),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
];

pub(crate) struct Caches {
    tokens: Cache<[u8; 32], Arc<VerifiedToken>>,
    profiles: Cache<UserName, Bytes>,
    headers: [(HeaderName, HeaderValue); 7],
}

impl Caches {
    pub(crate) fn new() -> Self {
        let headers = HEADERS.map(|(name, value)| (name, HeaderValue::from_static(value)));
        Self { tokens: Cache::new(100_000), profiles: Cache::new(1_000), headers }
    }

    /// Looks up the token and its profile, checks the time, and gives the download a random name in
    /// place of the first line of `profile`.
    pub(crate) fn download(
        &self,
        text: &str,
        keys: &Keyring,
        profile: &Bytes,
        now: UnixSeconds,
    ) -> Option<HttpResponse> {
        let verified = || verify(text, keys).ok().map(Arc::new);
        let token = self.tokens.optionally_get_with(Sha256::digest(text).into(), verified)?;
        let claims = token.claims();
        claims.validate_time(now).ok()?;
        let mut body = self.profiles.get_with_by_ref(&claims.user, || profile.clone()).to_vec();
        let number = getrandom::u32().ok()?;
        writeln!(body.as_mut_slice(), "# jeton download {}/x{number:08x}", claims.nonce).ok()?;
        let mut response = HttpResponse::Ok().body(body);
        for (name, value) in self.headers.clone() {
            response.headers_mut().append(name, value);
        }
        Some(response)
    }
}
