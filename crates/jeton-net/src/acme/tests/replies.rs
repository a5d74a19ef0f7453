//! What single replies, settings and messages of other nodes mean.

use instant_acme::Problem;

use super::{START, mock_server, settings};
use crate::acme::ChallengeMethod;
use crate::acme::error::{AcmeError, AcmeStep, OrderEffect, shorten};
use crate::acme::http::parse_retry_after;
use crate::acme::order::ChallengeResponse;
use crate::acme::peers::ChallengeNews;
use crate::acme::schedule::WEEK;

fn problem(status: u16, kind: &str, detail: &str) -> Problem {
    let problem = serde_json::from_value(mock_server::problem(kind, detail)).unwrap();
    Problem { status: Some(status), ..problem }
}

#[test]
fn each_refusal_has_its_effect_and_its_remedy() {
    use AcmeStep::{Connect, Fetch, Register, Submit};
    use OrderEffect::{AccountGone, Missing, Outage, Refused, Temporary, Unauthorized};

    let mut settings = settings(&tempfile::tempdir().unwrap());
    settings.external_account = Some(("id".into(), "key".into()));
    for (step, status, kind, detail, effect, words) in [
        (Connect, 503, "serverInternal", "maintenance", Outage, "maintenance"),
        (Register, 400, "externalAccountRequired", "", Outage, "Set `acme.eab_key_id`"),
        (Register, 401, "unauthorized", "", Outage, "each key only once"),
        (Register, 400, "invalidContact", "", Outage, "`acme.contact`"),
        (Submit, 401, "unauthorized", "account is not active", AccountGone, "new account"),
        (Submit, 403, "unauthorized", "authorization deactivated", Unauthorized, "may order"),
        (Submit, 429, "rateLimited", "https://a.test/unpause", Temporary, "open that link"),
        (Submit, 429, "rateLimited", "too many certificates", Temporary, "waits for that limit"),
        (Submit, 400, "rejectedIdentifier", "", Refused, "`public_url`"),
        (Submit, 403, "caa", "", Refused, "CAA records of vpn.test"),
        (Submit, 403, "orderNotReady", "processing", Temporary, "processing"),
        (Submit, 404, "malformed", "expired", Refused, "expired"),
        (Fetch, 404, "malformed", "no order", Missing, "no order"),
        (Fetch, 403, "userActionRequired", "new terms", Temporary, "in a browser"),
    ] {
        let error = AcmeError::refusal(step, &problem(status, kind, detail), &settings);
        assert_eq!(error.effect, effect, "{kind}: {error}");
        assert!(error.message.contains(words) && !error.message.contains("TCP port"), "{error}");
    }
}

#[test]
fn only_a_validation_that_did_not_reach_jeton_blames_the_port() {
    let tls = Some(ChallengeMethod::TlsAlpn);
    for (kind, method, blames_port) in [
        (Some("connection"), tls, true),
        (Some("tls"), tls, true),
        (Some("incorrectResponse"), tls, true),
        (None, tls, true),
        (Some("dns"), tls, false),
        (Some("caa"), tls, false),
        (Some("serverInternal"), tls, false),
        (Some("unauthorized"), None, false),
        (None, None, false),
    ] {
        let problem = kind.map(|kind| problem(400, kind, "failed"));
        let error = AcmeError::invalid_order(problem.as_ref(), method, "vpn.test");
        assert_eq!(
            error.message.starts_with("open TCP port 443 of vpn.test"),
            blames_port,
            "{error}"
        );
        let blames_name = error.message.starts_with("correct the name vpn.test");
        assert_eq!(blames_name, kind == Some("dns"), "{error}");
    }
}

#[test]
fn a_quote_is_one_limited_line() {
    let long = "x".repeat(9_000);
    assert_eq!(shorten("a\r\n\x1b[31mb"), "a \u{fffd}[31mb");
    assert_eq!(shorten(&format!("a {long} b https://c.test d")), "a ... https://c.test ...");
    assert_eq!(shorten(&format!("a https://{long} b")), "a ... b");
}

#[test]
fn retry_after_is_seconds_or_a_date() {
    for (value, seconds) in [
        (" 15", Some(15)),
        ("18446744073709551615", Some(WEEK)),
        ("Fri, 15 Jan 2027 08:02:00 GMT", Some(120)),
        ("Fri, 15 Jan 2027 07:00:00 GMT", None),
        ("-1", None),
        ("", None),
    ] {
        assert_eq!(parse_retry_after(value, START), seconds, "{value}");
    }
}

#[test]
fn news_of_a_challenge_keeps_its_bytes() {
    for (is_fallback, bytes) in [(false, b"\x01\x01p"), (true, b"\x03\x01p")] {
        let response = ChallengeResponse { key_authorization: "p".to_owned(), is_fallback };
        assert_eq!(postcard::to_vec(&ChallengeNews::begun(&response)).unwrap(), bytes);
        let news: ChallengeNews = postcard::from_bytes(bytes).unwrap();
        assert_eq!(news.response(), Some(response));
    }
    assert_eq!(postcard::to_vec(&ChallengeNews::Ended).unwrap(), [2]);
}
