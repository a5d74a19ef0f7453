//! What is logged, and what never is.

use actix_web::http::Method;
use actix_web::test::{TestRequest, call_service, init_service, read_body};
use actix_web::{App, rt};
use jeton_access::activity::EventLine;
use jeton_access::activity::metrics::Readings;
use jeton_core::token::url::REST_PATH as R;
use jeton_ledger::{LedgerError, RequestId};

use super::fixture::{Fixture, NOW, SECRET_LINE, limits, link};
use crate::listeners::public::{TrustedProxies, configure, request_id};
use crate::test_log;

struct Log(String);

impl Log {
    fn lines(&self, target: &str) -> Vec<String> {
        self.0.lines().filter(|line| line.contains(target)).map(str::to_owned).collect()
    }
}

/// Sends requests at the most verbose level and returns the log.
fn log_of(fixture: &Fixture, requests: &[(Method, String)]) -> Log {
    let send = async {
        let listener = fixture.listener(&limits(), TrustedProxies::default());
        let app = init_service(App::new().configure(|app| configure(app, &listener))).await;
        for (method, uri) in requests {
            let request = TestRequest::with_uri(uri).method(method.clone());
            let request = request.peer_addr("192.0.2.1:5".parse().unwrap()).to_request();
            read_body(call_service(&app, request).await).await;
        }
    };
    let lines = tracing_subscriber::fmt().with_ansi(false).with_max_level(tracing::Level::TRACE);
    Log(test_log::capture(
        |writer| lines.with_writer(writer).finish(),
        || rt::System::new().block_on(send),
    ))
}

#[test]
fn each_decision_is_one_line_with_its_token_and_client() {
    let fixture = Fixture::new();
    let token = fixture.mint(1);
    let link = link(&token);
    let path = format!("{R}/{}", token.as_str());
    let requests = [(Method::HEAD, path), (Method::GET, link.clone()), (Method::GET, link)];
    let log = log_of(&fixture, &requests);
    let id = token.id().to_string();
    let lines = log.lines("jeton::redemption");
    let expected = [
        (" INFO", vec!["outcome=\"shown\"", "uses_left=\"1\""]),
        (" INFO", vec!["outcome=\"delivered\"", "uses_left=\"0\"", "user=alice"]),
        (" WARN", vec!["outcome=\"refused\"", "reason=\"used-up\"", "user=alice"]),
    ];
    assert_eq!(lines.len(), expected.len(), "{lines:#?}");
    for (number, (line, (level, parts))) in lines.iter().zip(expected).enumerate() {
        let request_id = format!("request_id=\"{number:032x}\"");
        for part in [level, &id, "client=192.0.2.1", "kind=user-locked", &request_id] {
            assert!(line.contains(part), "{part}: {line}");
        }
        assert!(parts.iter().all(|part| line.contains(part)), "{parts:?}: {line}");
    }
}

/// Returns the address of a download that the button of the share page began.
fn download_of(page: &str, number: u8) -> String {
    format!("{page}/{}", request_id::to_hex(RequestId([number; 16]).repeatable(NOW)))
}

#[test]
fn viewing_the_share_page_logs_shown_and_its_button_delivered() {
    let fixture = Fixture::new();
    let token = fixture.mint(1);
    let page = format!("/t/{}", token.as_str());
    let requests = [
        (Method::GET, page.clone()),
        (Method::HEAD, page.clone()),
        (Method::POST, page.clone()),
        (Method::GET, download_of(&page, 1)),
        (Method::GET, download_of(&page, 2)),
    ];
    let log = log_of(&fixture, &requests);
    let lines = log.lines("jeton::redemption");
    let shown = "\"shown\"";
    let expected = [shown, shown, shown, "\"delivered\"", "\"refused\" reason=\"used-up\""];
    assert_eq!(lines.len(), expected.len(), "{lines:#?}");
    for (line, outcome) in lines.iter().zip(expected) {
        assert!(line.contains(&format!("outcome={outcome}")), "{outcome}: {line}");
    }
    let lines = log.lines("jeton::request");
    assert!(lines.iter().all(|line| line.contains("route=\"/t/{token:.*}\"")), "{lines:#?}");
}

#[test]
fn operators_see_views_and_downloads_and_metrics_count_only_downloads() {
    let fixture = Fixture::new();
    let token = fixture.mint(1);
    let page = format!("/t/{}", token.as_str());
    let bad = format!("{R}?token=x");
    let requests = [
        (Method::HEAD, link(&token)),
        (Method::GET, page.clone()),
        (Method::POST, page.clone()),
        (Method::GET, download_of(&page, 1)),
        (Method::GET, download_of(&page, 2)),
        (Method::GET, bad),
    ];
    log_of(&fixture, &requests);
    let events = fixture.activity.recent(9, |_| true);
    let lines: Vec<_> =
        events.iter().map(|event| serde_json::to_value(EventLine::of(event)).unwrap()).collect();
    let client = |line: &serde_json::Value| line["client"] == "192.0.2.1";
    assert!(lines.len() == 6 && lines.iter().all(client), "{lines:#?}");
    let count = |event: &str, reason: Option<&str>| {
        let found = lines.iter().filter(|line| line["event"] == event);
        found.filter(|line| line["reason"].as_str() == reason).count()
    };
    assert_eq!(count("viewed", None), 3, "{lines:#?}");
    assert_eq!(count("delivered", None), 1, "{lines:#?}");
    assert_eq!(count("refused", Some("used-up")), 1, "{lines:#?}");
    assert_eq!(count("refused", Some("unverified")), 1, "{lines:#?}");
    let numbers = fixture.metrics.show(&Readings::default()).unwrap();
    for line in [
        "redemptions_total{profile_type=\"user-locked\"} 1",
        "refusals_total{reason=\"used-up\"} 1",
        "refusals_total{reason=\"unverified\"} 1",
        "refusals_total{reason=\"revoked\"} 0",
    ] {
        assert!(numbers.contains(line), "{line}\n{numbers}");
    }
}

#[test]
fn what_a_client_repeats_is_counted_and_not_written() {
    let fixture = Fixture::new();
    let unlimited = link(&fixture.mint(0));
    let garbage = format!("{R}?token=x");
    let mut requests = vec![(Method::GET, unlimited); 500];
    requests.extend(vec![(Method::GET, garbage); 500]);
    requests.push((Method::GET, link(&fixture.mint(1))));
    let log = log_of(&fixture, &requests);
    let lines = log.lines("jeton::redemption");
    assert_eq!(lines.len(), 201);
    assert_eq!(lines.iter().filter(|line| line.contains("left_out=")).count(), 2);
    assert!(lines[100].contains("left_out=400") && lines[200].contains("left_out=400"));
    assert_eq!(fixture.activity.recent(usize::MAX, |_| true).len(), 201);
    let numbers = fixture.metrics.show(&Readings::default()).unwrap();
    for line in [
        "redemptions_total{profile_type=\"user-locked\"} 501",
        "refusals_total{reason=\"unverified\"} 500",
    ] {
        assert!(numbers.contains(line), "{line}\n{numbers}");
    }
}

#[test]
fn requests_for_a_list_that_cannot_be_signed_log_one_warning() {
    let log = log_of(&Fixture::new(), &vec![(Method::GET, "/crl.pem".to_owned()); 3]);
    assert_eq!(log.lines("cannot sign").len(), 1);
}

#[test]
fn each_request_is_one_line_without_its_path() {
    let fixture = Fixture::new();
    let requests =
        ["/rest/GetProfileViaToken?token=x", "/rest/GetProfileViaToken/x", "/x", "/healthz"]
            .map(|uri| (Method::GET, uri.to_owned()));
    let lines = log_of(&fixture, &requests).lines("jeton::request");
    assert_eq!(lines.len(), 3, "{lines:#?}");
    for (line, route) in lines.iter().zip([
        "route=\"/rest/GetProfileViaToken\"",
        "route=\"/rest/GetProfileViaToken/{token:.*}\"",
        "route=\"none\"",
    ]) {
        assert!(line.contains(route) && line.contains("method=\"GET\" status=404"), "{line}");
        assert!(line.contains("micros=") && line.contains("request_id="), "{line}");
    }
}

#[test]
fn no_token_and_no_profile_is_logged() {
    let fixture = Fixture::new();
    let token = fixture.mint(2);
    let text = token.as_str();
    let mut requests = Vec::new();
    for method in [Method::GET, Method::HEAD, Method::POST] {
        for uri in [
            format!("{R}?token={text}"),
            format!("{R}/{text}?null"),
            format!("{R}/{text}/x"),
            format!("{R}?token={text}&token={text}"),
            format!("{R}?token={text}A"),
            format!("/t/{text}"),
            format!("/{text}"),
        ] {
            requests.push((method.clone(), uri));
        }
    }
    let mut logs = vec![log_of(&fixture, &requests)];
    *fixture.ledger.fault.lock().unwrap() = Some(LedgerError::Overloaded);
    logs.push(log_of(&fixture, &requests));
    for log in logs {
        let all = log.lines("");
        assert!(!all.is_empty());
        // Parts of the middle, so that a truncated or decorated copy is found too.
        for secret in [&text[8..40], &text[text.len() - 40..text.len() - 8], SECRET_LINE] {
            let found: Vec<_> = all.iter().filter(|line| line.contains(secret)).collect();
            assert!(found.is_empty(), "{found:#?}");
        }
    }
}
