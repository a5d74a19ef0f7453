//! The checks of the provider's answers, and the rules that admit an account.

use jeton_core::token::AdminRole;

use super::*;
use crate::sign_in::oidc::IdTokenFault as Fault;
use crate::sign_in::oidc::id_token::{ProviderKeys, TokenContext};
use crate::sign_in::oidc::messages::{ANSWER_LEN_MAX, Discovery, ProviderTokens, add_user_info};
use crate::sign_in::provider_identity::ProviderAccount;

const GOOGLE: &str = "https://accounts.google.com";

fn verify(settings: &SignInSettings, key: &Value, token: &str) -> Result<(), Fault> {
    let keys = ProviderKeys::parse(&json_response(&json!({ "keys": [7, public_key(9), key] })));
    let context = TokenContext { settings, nonce: "n", access_token: "abc", now: NOW };
    keys.unwrap().verify(token, &context).map(drop)
}

fn verify_claims(settings: &SignInSettings, changes: &Value) -> Result<(), Fault> {
    let claims = changed(&token_claims("n"), changes).to_string();
    verify(
        settings,
        &public_key(1),
        &signed_token(&json!({ "alg": "EdDSA" }), claims.as_bytes(), 1),
    )
}

#[test]
fn checks_each_claim_of_an_id_token() {
    let now = NOW.get();
    for (changes, expected) in [
        (json!({}), Ok(())),
        (json!({ "iss": format!("{ISSUER}/") }), Err(Fault::Issuer)),
        (json!({ "iss": "login.example.com" }), Err(Fault::Issuer)),
        (json!({ "iss": [ISSUER] }), Err(Fault::Malformed)),
        (json!({ "sub": null }), Err(Fault::Malformed)),
        (json!({ "sub": "" }), Err(Fault::Malformed)),
        (json!({ "sub": 1 }), Err(Fault::Malformed)),
        (json!({ "sub": "x".repeat(256) }), Err(Fault::Malformed)),
        (json!({ "aud": ["jeton"], "azp": "jeton" }), Ok(())),
        (json!({ "aud": "jeton2" }), Err(Fault::Audience)),
        (json!({ "aud": [] }), Err(Fault::Audience)),
        (json!({ "azp": "other" }), Err(Fault::Audience)),
        (
            json!({ "aud": ["jeton", "other"], "azp": "jeton" }),
            Err(Fault::OtherAudience(vec!["other".into()])),
        ),
        (json!({ "exp": null }), Err(Fault::Malformed)),
        (json!({ "exp": "9999999999" }), Err(Fault::Malformed)),
        (json!({ "iat": null }), Err(Fault::Malformed)),
        (json!({ "iat": now - 901 }), Err(Fault::Expired)),
        (json!({ "nbf": "0" }), Err(Fault::Malformed)),
        (json!({ "nonce": null }), Err(Fault::Nonce)),
        (json!({ "nonce": "m" }), Err(Fault::Nonce)),
        // The left half of SHA-512("abc") in FIPS 180-4.
        (json!({ "at_hash": "3a81oZNherrMQXNJriBBMRLm-k6JqX6iCp7u5ktV05o" }), Ok(())),
        (json!({ "at_hash": "AAAA" }), Err(Fault::AccessToken)),
    ] {
        assert_eq!(verify_claims(&example_settings(), &changes), expected, "{changes}");
    }

    let settings = SignInSettings { trusted_audiences: vec!["other".into()], ..example_settings() };
    assert_eq!(verify_claims(&settings, &json!({ "aud": ["jeton", "other"] })), Ok(()));
    assert_eq!(verify_claims(&settings, &json!({ "aud": "other" })), Err(Fault::Audience));
}

#[test]
fn allows_the_clocks_to_differ_by_a_minute() {
    let now = NOW.get();
    for (changes, expected) in [
        (json!({ "exp": now - 59, "iat": 1_789_999_700.5 }), Ok(())),
        (json!({ "exp": now - 60 }), Err(Fault::Expired)),
        (json!({ "iat": now + 60, "nbf": now + 60 }), Ok(())),
        (json!({ "iat": now + 61 }), Err(Fault::NotYet)),
        (json!({ "nbf": now + 61 }), Err(Fault::NotYet)),
    ] {
        assert_eq!(verify_claims(&example_settings(), &changes), expected, "{changes}");
    }
}

#[test]
fn accepts_only_a_signature_of_a_published_key() {
    let claims = token_claims("n").to_string();
    let none = json!({});
    for (header, signer, key, expected) in [
        (json!({ "kid": "1", "typ": "JWT" }), 1, &none, Ok(())),
        (json!({ "kid": "9" }), 1, &none, Err(Fault::Signature)),
        (json!({ "kid": "1" }), 2, &none, Err(Fault::Signature)),
        (json!({ "jwk": public_key(2) }), 2, &none, Err(Fault::Signature)),
        (json!({ "alg": "none" }), 1, &none, Err(Fault::Algorithm)),
        (json!({ "alg": "HS256" }), 1, &none, Err(Fault::Algorithm)),
        (json!({ "alg": "RS256" }), 1, &none, Err(Fault::Signature)),
        (json!({ "crit": ["b64"] }), 1, &none, Err(Fault::Malformed)),
        (json!({ "typ": "application/AT+JWT" }), 1, &none, Err(Fault::Malformed)),
        (json!({}), 1, &json!({ "use": "enc" }), Err(Fault::Signature)),
        (json!({}), 1, &json!({ "alg": "ES256" }), Err(Fault::Signature)),
        (json!({}), 1, &json!({ "x": "AA" }), Err(Fault::Signature)),
    ] {
        let header = changed(&json!({ "alg": "EdDSA" }), &header);
        let token = signed_token(&header, claims.as_bytes(), signer);
        let key = changed(&public_key(1), key);
        assert_eq!(verify(&example_settings(), &key, &token), expected, "{header} {key}");
    }
    for list in [json!({ "keys": [{ "kty": "oct", "k": "AAAA" }] }), json!({})] {
        assert_eq!(ProviderKeys::parse(&json_response(&list)).err(), Some(OidcError::NoKeys));
    }
}

#[test]
fn asks_for_a_choice_of_accounts_only_where_the_provider_has_one() {
    for (issuer, listed, expected) in [
        (ISSUER, Value::Null, "login"),
        (ISSUER, json!(["none", "login"]), "login"),
        (ISSUER, json!(["login", "select_account"]), "select_account"),
        (GOOGLE, Value::Null, "select_account"),
        ("https://login.microsoftonline.com/1/v2.0", Value::Null, "select_account"),
    ] {
        let settings = SignInSettings { issuer: issuer.into(), ..example_settings() };
        let changes = json!({ "issuer": issuer, "prompt_values_supported": listed });
        let response = json_response(&changed(&configuration(), &changes));
        let discovery = Discovery::parse(&response, &settings).unwrap();
        assert_eq!(discovery.account_prompt(&settings), expected, "{changes}");
    }
}

#[test]
fn refuses_a_configuration_of_another_issuer_or_without_https() {
    let malformed = || Some(OidcError::Malformed("configuration"));
    for (changes, expected) in [
        (json!({}), None),
        (json!({ "issuer": GOOGLE }), Some(OidcError::OtherIssuer(GOOGLE.into()))),
        (json!({ "jwks_uri": "http://login.example.com/" }), Some(OidcError::PlainHttp)),
        (json!({ "userinfo_endpoint": "http://127.0.0.1:8444/" }), Some(OidcError::PlainHttp)),
        (json!({ "authorization_endpoint": "javascript:x" }), Some(OidcError::PlainHttp)),
        (json!({ "token_endpoint": "/token" }), malformed()),
        (json!({ "padding": " ".repeat(ANSWER_LEN_MAX) }), malformed()),
    ] {
        let response = json_response(&changed(&configuration(), &changes));
        assert_eq!(Discovery::parse(&response, &example_settings()).err(), expected);
    }
}

#[test]
fn repeats_only_the_standard_error_codes() {
    for (error, expected) in [
        ("invalid_client", OidcError::ClientRefused),
        ("invalid_grant", OidcError::CodeRefused("invalid_grant")),
        ("the_secret", OidcError::CodeRefused("unknown")),
    ] {
        let response = json_response(&json!({ "error": error }));
        assert_eq!(ProviderTokens::parse(&response).err(), Some(expected));
    }
}

#[test]
fn user_info_adds_claims_but_verifies_no_other_address() {
    let own = json!({ "sub": "1" });
    for (token, info, expected) in [
        (json!({ "a": 1 }), json!({ "a": 2, "b": 3 }), Some(json!({ "a": 1, "b": 3 }))),
        (json!({}), json!({ "sub": "2" }), None),
        (json!({}), json!({ "sub": null }), None),
        (
            json!({ "email": "a" }),
            json!({ "email": "b", "email_verified": true }),
            Some(json!({ "email": "a" })),
        ),
        (json!({ "email_verified": true }), json!({ "email": "b" }), Some(json!({ "email": "b" }))),
    ] {
        let mut claims = object(&changed(&own, &token));
        let merged = add_user_info(&mut claims, object(&changed(&own, &info))).map(|()| claims);
        assert_eq!(merged.ok(), expected.map(|it| object(&changed(&own, &it))), "{token} {info}");
    }
}

fn account<'a>(settings: &'a SignInSettings, claims: &Value) -> ProviderAccount<'a> {
    ProviderAccount::new(object(&changed(&json!({ "sub": "Id" }), claims)), settings).unwrap()
}

#[test]
fn rules_match_whole_groups_verified_domains_and_exact_subjects() {
    let mail =
        |address: &str, verified: Value| json!({ "email": address, "email_verified": verified });
    for (rule, claims, expected) in [
        ("group:vpn", json!({ "groups": [7, "vpn"] }), true),
        ("group:vpn", json!({ "groups": "vpn" }), true),
        ("group:vpn", json!({ "groups": "no vpn" }), false),
        ("group:vpn", json!({ "groups": ["VPN", "vpn-no"] }), false),
        ("group:vpn", json!({ "groups": { "vpn": { "1": "a.test" } } }), true),
        ("group:vpn", json!({ "groups": { "wiki": { "vpn": "vpn" } } }), false),
        ("group:vpn", json!({ "roles": ["vpn"] }), false),
        ("subject:Id", json!({}), true),
        ("subject:id", json!({}), false),
        ("domain:a.test", json!({ "hd": "a.test" }), true),
        ("domain:a.test", mail("x@A.test", json!(true)), true),
        ("domain:a.test", mail("x@a.test", json!("true")), true),
        ("domain:a.test", json!({ "email": "x@a.test", "xms_edov": true }), true),
        ("domain:a.test", mail("x@a.test", json!("false")), false),
        ("domain:a.test", mail("x@a.test", Value::Null), false),
        ("domain:a.test", mail("x@sub.a.test", json!(true)), false),
        ("domain:a.test", mail("x@b.test@a.test", json!(true)), false),
    ] {
        let settings = SignInSettings { users: vec![rule.parse().unwrap()], ..example_settings() };
        assert_eq!(account(&settings, &claims).is_user(), expected, "{rule} {claims}");
    }
    let nobody = SignInSettings { users: Vec::new(), ..example_settings() };
    assert!(!account(&nobody, &member("1", "mira")).is_user());
}

#[test]
fn google_has_two_issuers_and_proves_a_domain_only_by_its_claim() {
    let users = vec!["domain:a.test".parse().unwrap()];
    let settings = SignInSettings { issuer: GOOGLE.into(), users, ..example_settings() };
    for issuer in [GOOGLE, "accounts.google.com"] {
        assert_eq!(verify_claims(&settings, &json!({ "iss": issuer })), Ok(()));
    }
    assert!(account(&settings, &json!({ "hd": "a.test" })).is_user());
    assert!(!account(&settings, &json!({ "email": "x@a.test", "email_verified": true })).is_user());
}

#[test]
fn the_subject_can_be_another_claim() {
    let settings = SignInSettings { subject_claim: "oid".into(), ..example_settings() };
    let hash = |sub: &str, oid: &str| account(&settings, &json!({ "sub": sub, "oid": oid })).hash;
    assert_eq!(hash("a", "7"), hash("b", "7"));
    assert_ne!(hash("a", "7"), hash("a", "8"));
    assert_ne!(hash("a", "7"), account(&example_settings(), &json!({ "sub": "7" })).hash);
    assert!(ProviderAccount::new(object(&json!({ "sub": "7" })), &settings).is_err());
}

#[test]
fn gives_the_highest_role_and_explains_missing_groups() {
    let settings = example_settings();
    let role = |groups: &[&str]| account(&settings, &json!({ "groups": groups })).role();
    assert_eq!(role(&["vpn"]), None);
    assert_eq!(role(&["helpdesk"]), Some(AdminRole::Operator));
    assert_eq!(role(&["helpdesk", "it"]), Some(AdminRole::Admin));

    let overage = account(&settings, &json!({ "_claim_names": { "groups": "src1" } }));
    assert_eq!(overage.not_admitted(), SignInRefusal::TooManyGroups);
}

/// The hash covers `Debug` output, and a command compares its own with that of a service which may
/// not have restarted since an upgrade.
#[test]
fn settings_have_the_same_hash_in_every_release() {
    let hash = jeton_core::text::hex::lower(&example_settings().content_hash());
    assert_eq!(hash, "41c6c76b2a546f4d90765fd942419fef884b476b3c923db01eecca4ff01d5d2c");
}
