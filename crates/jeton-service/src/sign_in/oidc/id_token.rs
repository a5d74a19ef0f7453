//! Checks an ID token. Source: OpenID Connect Core, sections 2 and 3.1.3.7. Pure.
//!
//! jsonwebtoken checks only the signature, because it would read the system's clock for the claims.

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use jeton_core::token::UnixSeconds;
use jsonwebtoken::jwk::{Jwk, PublicKeyUse};
use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use sha2::{Digest as _, Sha256, Sha384, Sha512};

use super::error::{IdTokenFault, OidcError};
use super::messages::{AccountClaims, ProviderResponse};
use crate::sign_in::settings::SignInSettings;

/// How far the provider's clock may differ, in seconds.
const CLOCK_ALLOWANCE_S: f64 = 60.0;

/// How old a new token may be, in seconds. Entra ID dates its tokens five minutes back.
const AGE_MAX_S: f64 = 15.0 * 60.0;

/// The most keys of the provider that are kept.
const KEYS_MAX: usize = 64;

/// The most audiences that an error names.
const AUDIENCES_SHOWN: usize = 32;

/// The most bytes of a subject.
pub(in crate::sign_in) const SUBJECT_LEN_MAX: usize = 255;

/// The types of other tokens that a provider signs with the same keys.
const OTHER_TYPES: [&str; 3] = ["at+jwt", "logout+jwt", "secevent+jwt"];

/// The public keys with which the provider signs.
#[derive(Debug)]
pub(in crate::sign_in) struct ProviderKeys(Vec<ProviderKey>);

#[derive(Debug)]
struct ProviderKey {
    id: Option<String>,
    /// The only algorithm for this key, if the provider names one.
    algorithm: Option<String>,
    key: DecodingKey,
}

#[derive(Deserialize)]
struct KeySet {
    /// Authentik leaves this out if it has no key.
    keys: Option<Vec<Value>>,
}

/// The header of a token. Keys and addresses in it are ignored.
#[derive(Deserialize)]
struct JoseHeader {
    alg: String,
    kid: Option<String>,
    typ: Option<String>,
    crit: Option<Value>,
}

/// The claims that the protocol defines. Times may have fractions.
#[derive(Deserialize)]
struct ProtocolClaims {
    iss: String,
    sub: String,
    aud: Audiences,
    azp: Option<String>,
    exp: f64,
    iat: f64,
    nbf: Option<f64>,
    nonce: Option<String>,
    at_hash: Option<String>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Audiences {
    One(String),
    Several(Vec<String>),
}

/// What an ID token must agree with.
pub(in crate::sign_in) struct TokenContext<'a> {
    pub(in crate::sign_in) settings: &'a SignInSettings,
    pub(in crate::sign_in) nonce: &'a str,
    pub(in crate::sign_in) access_token: &'a str,
    pub(in crate::sign_in) now: UnixSeconds,
}

impl ProviderKeys {
    /// Reads a JWK set, and skips the keys that cannot verify a signature.
    pub(in crate::sign_in) fn parse(response: &ProviderResponse) -> Result<Self, OidcError> {
        let KeySet { keys } = response.read("list of keys")?;
        let keys = keys.iter().flatten().filter_map(ProviderKey::parse);
        let keys: Vec<_> = keys.take(KEYS_MAX).collect();
        if keys.is_empty() { Err(OidcError::NoKeys) } else { Ok(Self(keys)) }
    }

    /// Returns the claims of `token`, if it passes every check.
    pub(in crate::sign_in) fn verify(
        &self,
        token: &str,
        context: &TokenContext<'_>,
    ) -> Result<AccountClaims, IdTokenFault> {
        let (signed, signature) = token.rsplit_once('.').ok_or(IdTokenFault::Malformed)?;
        let (header, payload) = signed.split_once('.').ok_or(IdTokenFault::Malformed)?;
        let header: JoseHeader = decode(header)?;
        if header.crit.is_some() || header.is_of_other_type() || payload.contains('.') {
            return Err(IdTokenFault::Malformed);
        }

        let algorithm: Algorithm = header.alg.parse().map_err(|_| IdTokenFault::Algorithm)?;
        if algorithm.family() == AlgorithmFamily::Hmac {
            return Err(IdTokenFault::Algorithm);
        }
        let has_signed = |key: &ProviderKey| {
            jsonwebtoken::crypto::verify(signature, signed.as_bytes(), &key.key, algorithm)
                .unwrap_or(false)
        };
        if !self.0.iter().filter(|key| key.fits(&header)).any(has_signed) {
            return Err(IdTokenFault::Signature);
        }

        let claims: ProtocolClaims = decode(payload)?;
        claims.check_parties(context.settings)?;
        claims.check_times(context.now)?;
        if claims.nonce.as_deref() != Some(context.nonce) {
            return Err(IdTokenFault::Nonce);
        }
        if let Some(hash) = &claims.at_hash
            && hash.trim_end_matches('=') != half_hash(&header.alg, context.access_token)
        {
            return Err(IdTokenFault::AccessToken);
        }
        decode(payload)
    }
}

impl ProviderKey {
    fn parse(value: &Value) -> Option<Self> {
        let jwk = Jwk::deserialize(value).ok()?;
        let key = DecodingKey::from_jwk(&jwk).ok()?;
        let signs = matches!(jwk.common.public_key_use, None | Some(PublicKeyUse::Signature));
        if !signs || key.family() == AlgorithmFamily::Hmac {
            return None;
        }
        let algorithm = value.get("alg").and_then(Value::as_str).map(str::to_owned);
        Some(Self { id: jwk.common.key_id, algorithm, key })
    }

    fn fits(&self, header: &JoseHeader) -> bool {
        (header.kid.is_none() || self.id.is_none() || header.kid == self.id)
            && self.algorithm.as_ref().is_none_or(|algorithm| *algorithm == header.alg)
    }
}

impl JoseHeader {
    fn is_of_other_type(&self) -> bool {
        let name = self.typ.as_deref().unwrap_or_default().to_ascii_lowercase();
        OTHER_TYPES.contains(&name.trim_start_matches("application/"))
    }
}

impl ProtocolClaims {
    fn check_parties(&self, settings: &SignInSettings) -> Result<(), IdTokenFault> {
        if self.sub.is_empty() || self.sub.len() > SUBJECT_LEN_MAX {
            return Err(IdTokenFault::Malformed);
        }
        // Google's tokens have its issuer with or without the scheme.
        let lacks_scheme = settings.issuer.strip_prefix("https://") == Some(&self.iss);
        if self.iss != settings.issuer && !(settings.is_google() && lacks_scheme) {
            return Err(IdTokenFault::Issuer);
        }

        let client = &settings.client_id;
        let audiences = match &self.aud {
            Audiences::One(audience) => std::slice::from_ref(audience),
            Audiences::Several(audiences) => audiences,
        };
        if !audiences.contains(client) || self.azp.as_ref().is_some_and(|party| party != client) {
            return Err(IdTokenFault::Audience);
        }
        let is_other = |it: &&String| *it != client && !settings.trusted_audiences.contains(it);
        let others = audiences.iter().filter(is_other).take(AUDIENCES_SHOWN);
        let others: Vec<String> =
            others.map(|it| it.chars().take(SUBJECT_LEN_MAX).collect()).collect();
        if others.is_empty() { Ok(()) } else { Err(IdTokenFault::OtherAudience(others)) }
    }

    fn check_times(&self, now: UnixSeconds) -> Result<(), IdTokenFault> {
        let now = now.get() as f64;
        if self.exp + CLOCK_ALLOWANCE_S <= now || self.iat + AGE_MAX_S < now {
            return Err(IdTokenFault::Expired);
        }
        if now + CLOCK_ALLOWANCE_S < self.iat.max(self.nbf.unwrap_or_default()) {
            return Err(IdTokenFault::NotYet);
        }
        Ok(())
    }
}

fn decode<T: DeserializeOwned>(part: &str) -> Result<T, IdTokenFault> {
    let json = BASE64_URL_SAFE_NO_PAD.decode(part).map_err(|_| IdTokenFault::Malformed)?;
    serde_json::from_slice(&json).map_err(|_| IdTokenFault::Malformed)
}

/// Returns the value of `at_hash`. Source: OpenID Connect Core, section 3.1.3.6.
fn half_hash(algorithm: &str, access_token: &str) -> String {
    let mut hash = if algorithm.ends_with("256") {
        Sha256::digest(access_token).to_vec()
    } else if algorithm.ends_with("384") {
        Sha384::digest(access_token).to_vec()
    } else {
        Sha512::digest(access_token).to_vec()
    };
    hash.truncate(hash.len() / 2);
    BASE64_URL_SAFE_NO_PAD.encode(hash)
}
