//! What must hold for any cookie, and for any answer of a provider: for the fuzzer and its seeds.

use std::num::NonZeroU32;

use actix_web::http::header::{COOKIE, HeaderMap, HeaderValue};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use ed25519_dalek::Signer as _;
use jeton_core::keyring::Keyring;
use jeton_core::token::{AdminRole, KeyPurpose, SigningKey, TrustedKey, UnixSeconds};
use jeton_ledger::SignInLimits;
use jeton_net::web_security::request_cookies;
use serde_json::{Value, json};

use super::attempt::SignInAttempt;
use super::code::AccountCode;
use super::names::plain_name;
use super::oidc::Callback;
use super::oidc::id_token::{ProviderKeys, TokenContext};
use super::oidc::messages::{Discovery, ProviderResponse, ProviderTokens, add_user_info};
use super::provider_identity::ProviderAccount;
use super::session::SessionText;
use super::settings::{AccountRule, SignInSettings};

pub(super) const NOW: UnixSeconds = UnixSeconds::new(1_790_000_000);

/// Bytes that no key has signed are neither a session nor an ID token. Signed claims are accepted
/// only with the right issuer and nonce. What is read from a cookie is written back unchanged.
pub fn sign_in(data: &[u8]) {
    cookies(data);
    provider_answers(data);
}

fn cookies(data: &[u8]) {
    let Ok(line) = HeaderValue::from_bytes(data) else { return };
    let mut headers = HeaderMap::new();
    headers.append(COOKIE, line);

    for (_, value) in request_cookies(&headers) {
        assert!(SignInAttempt::parse(value).is_none_or(|attempt| attempt.to_text() == value));
    }
    let key = *SigningKey::from_seed(&[0x5a; 32]).verifying_key();
    if let Some(session) = SessionText::find(&headers)
        && let Ok(keys) =
            Keyring::new([("key".into(), TrustedKey { purpose: KeyPurpose::Profile, key })])
    {
        assert_eq!(session.verify(&keys), None);
    }
}

fn provider_answers(data: &[u8]) {
    let settings = example_settings();
    let context = TokenContext { settings: &settings, nonce: "nonce", access_token: "a", now: NOW };
    let response = ProviderResponse { status: 200, body: data.to_vec().into() };
    let text = String::from_utf8_lossy(data);
    drop((
        Discovery::parse(&response, &settings),
        ProviderTokens::parse(&response),
        Callback::parse(&text),
    ));
    if let Ok(code) = text.parse::<AccountCode>() {
        assert_eq!(code.to_string().parse(), Ok(code));
    }

    let token = signed_token(&json!({ "alg": "EdDSA" }), data, 1);
    if let Ok(any_keys) = ProviderKeys::parse(&response) {
        drop(any_keys.verify(&token, &context));
    }
    let Ok(keys) = ProviderKeys::parse(&json_response(&json!({ "keys": [public_key(1)] }))) else {
        unreachable!("the key is well-formed");
    };
    assert!(keys.verify(&text, &context).is_err());

    let Ok(mut claims) = keys.verify(&token, &context) else { return };
    assert_eq!(claims.get("iss"), Some(&json!(settings.issuer)));
    assert_eq!(claims.get("nonce"), Some(&json!(context.nonce)));
    let info = claims.clone();
    assert_eq!(add_user_info(&mut claims, info), Ok(()));
    if let Ok(account) = ProviderAccount::new(claims, &settings)
        && account.is_user()
        && let Ok(name) = account.claimed_name().and_then(plain_name)
    {
        assert_eq!(plain_name(name.as_str()).as_ref(), Ok(&name));
    }
}

pub(super) fn example_settings() -> SignInSettings {
    SignInSettings {
        issuer: "https://login.example.com".to_owned(),
        client_id: "jeton".to_owned(),
        client_secret_file: None,
        ca_file: None,
        scopes: None,
        trusted_audiences: Vec::new(),
        users: vec![AccountRule::Group("vpn".to_owned())],
        roles: vec![
            (AdminRole::Admin, AccountRule::Group("it".to_owned())),
            (AdminRole::Operator, AccountRule::Group("helpdesk".to_owned())),
        ],
        limits: SignInLimits { devices: 3, certificate_days: NonZeroU32::MIN.saturating_add(19) },
        name_claim: "preferred_username".to_owned(),
        subject_claim: "sub".to_owned(),
        groups_claim: "groups".to_owned(),
        adopt_existing: false,
        trust_email: false,
    }
}

pub(super) fn json_response(body: &Value) -> ProviderResponse {
    ProviderResponse { status: 200, body: body.to_string().into_bytes().into() }
}

/// Returns the JWK of the provider's key with this `number`.
pub(super) fn public_key(number: u8) -> Value {
    let key = ed25519_dalek::SigningKey::from_bytes(&[number; 32]).verifying_key();
    let x = BASE64_URL_SAFE_NO_PAD.encode(key.as_bytes());
    json!({ "kty": "OKP", "crv": "Ed25519", "kid": number.to_string(), "x": x })
}

/// Returns a token that the provider's key with this `number` has signed.
pub(super) fn signed_token(header: &Value, claims: &[u8], number: u8) -> String {
    let header = BASE64_URL_SAFE_NO_PAD.encode(header.to_string());
    let signed = format!("{header}.{}", BASE64_URL_SAFE_NO_PAD.encode(claims));
    let signature = ed25519_dalek::SigningKey::from_bytes(&[number; 32]).sign(signed.as_bytes());
    format!("{signed}.{}", BASE64_URL_SAFE_NO_PAD.encode(signature.to_bytes()))
}
