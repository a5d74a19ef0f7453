//! The cookies of attempts and sessions.

use actix_web::http::header::{COOKIE, HeaderMap, HeaderValue};
use jeton_core::token;

use super::*;

fn headers(attempts: &[SignInAttempt]) -> HeaderMap {
    let mut line = b"broken; other=\xff".to_vec();
    for attempt in attempts {
        line.extend(format!("; {}", attempt.cookies(&HeaderMap::new())[0].stripped()).bytes());
    }
    let mut headers = HeaderMap::new();
    headers.append(COOKIE, HeaderValue::from_bytes(&line).unwrap());
    headers
}

#[test]
fn each_attempt_of_a_browser_has_its_own_cookie() {
    let attempts = ["a", "b; c", "", "d", "e"].map(|memo| SignInAttempt::begin(memo).unwrap());
    let all = headers(&attempts);
    for attempt in &attempts {
        let state = attempt.proofs(SignInTarget::Account).state;
        let found = SignInAttempt::find(&all, SignInTarget::Account, &state);
        assert_eq!(found.unwrap().memo, attempt.memo);
        assert!(SignInAttempt::find(&all, SignInTarget::AdminPages, &state).is_none());
    }

    let sixth = SignInAttempt::begin("").unwrap();
    assert_eq!(sixth.cookies(&headers(&attempts[1..])).len(), 1);
    assert_eq!(sixth.cookies(&all)[1].name(), attempts[0].removal().name());
}

#[test]
fn refuses_a_callback_that_is_ambiguous_or_too_long() {
    assert!(Callback::parse("state=a&code=b&session_state=c").is_some());
    for query in ["code=b", "state=a&code=b&code=c", &format!("state={}", "a".repeat(9_000))] {
        assert!(Callback::parse(query).is_none());
    }
}

#[tokio::test]
async fn a_session_is_no_link_and_survives_no_change() {
    let session = world().sign_in(&member("1", "mira")).await.unwrap();
    let trusted = keys(KeyPurpose::Profile);
    assert_eq!(session.verify(&trusted).unwrap().user, user("mira"));
    assert_eq!(session.verify(&keys(KeyPurpose::Admin)), None);
    assert!(token::verify(&session.0, &trusted).is_err());

    let bytes = BASE64_URL_SAFE_NO_PAD.decode(&*session.0).unwrap();
    for at in 0..bytes.len() {
        let mut bytes = bytes.clone();
        bytes[at] ^= 1;
        let forged = SessionText(BASE64_URL_SAFE_NO_PAD.encode(bytes).into());
        assert_eq!(forged.verify(&trusted), None, "byte {at}");
        assert!(!forged.has_form_token(&session.form_token()));
    }
}

#[test]
fn operators_return_over_https_unless_the_listener_is_plain_and_local() {
    for (host, has_tls, scheme) in [
        ("127.0.0.1:8444", false, "http"),
        ("[::1]:8444", false, "http"),
        ("localhost:8444", true, "https"),
        ("admin.example.com", false, "https"),
    ] {
        assert_eq!(operator_callback(host, has_tls), format!("{scheme}://{host}/sign-in/callback"));
    }
}
