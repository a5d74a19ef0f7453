//! The metrics.

use std::collections::BTreeSet;

use jeton_access::people::sources::{PeopleSummary, ViewWatch};
use jeton_api::json::connections::{ConnectionReport, Tunnel};

use super::*;
use crate::listeners::admin::host::Exposed;

/// Returns the names of all metrics in a text. The parts of a histogram have one name.
fn metric_names(text: &str) -> BTreeSet<&str> {
    let words = text.split(|c: char| !(c.is_ascii_lowercase() || c == '_'));
    let names = words.filter(|word| word.starts_with("jeton_"));
    let parts = ["_bucket", "_sum", "_count"];
    names
        .map(|name| parts.iter().find_map(|part| name.strip_suffix(part)).unwrap_or(name))
        .collect()
}

#[tokio::test(flavor = "local")]
async fn metrics_are_open_documented_and_free_of_personal_data() {
    let world = world();
    world.permit("alice", true).await;
    let sources = &world.listener.service.people_sources;
    let report = ConnectionReport {
        server: "server.conf".to_owned(),
        tunnels: Some(vec![Tunnel::named("alice")]),
        ..ConnectionReport::default()
    };
    sources.connections.store(report, UnixSeconds::new(NOW));
    sources
        .summary
        .store(Arc::new(PeopleSummary { devices: vec![("valid", 2)], ..PeopleSummary::default() }));

    let app = test::init_service(App::new().configure(|app| configure(app, &world.listener))).await;
    let response = test::call_service(&app, test::TestRequest::get().uri("/metrics").to_request());
    let response = response.await;
    let content_type = response.headers().get("content-type").unwrap();
    assert_eq!(content_type, "application/openmetrics-text; version=1.0.0; charset=utf-8");
    let body = test::read_body(response).await;
    let text = std::str::from_utf8(&body).unwrap();
    for (line, is_there) in [
        ("jeton_certificate_expiry_timestamp_seconds 4102444800\n", true),
        ("jeton_certificate_refused 0\n", true),
        ("jeton_trusted_keys{purpose=\"admin\"} 1\n", true),
        ("jeton_verify_cache_misses_total 1\n", true),
        ("jeton_vpn_connections 1\n", true),
        ("alice", false),
        ("root", false),
        ("127.0.0.1", false),
    ] {
        assert_eq!(text.contains(line), is_there, "{line}{text}");
    }

    // A line `# TYPE` names a counter without its `_total`.
    let samples: Vec<_> = text.lines().filter(|line| !line.starts_with('#')).collect();
    let samples = samples.join("\n");
    let documented = metric_names(include_str!("../../../../../../docs/reference/metrics.md"));
    assert_eq!(documented, metric_names(&samples));
    let in_dashboard = metric_names(include_str!("../../../../../../docs/grafana.json"));
    assert_eq!(in_dashboard.difference(&documented).count(), 0, "{in_dashboard:?}");
    assert!(in_dashboard.len() > 8, "{in_dashboard:?}");
}

#[tokio::test(flavor = "local")]
async fn other_machines_need_a_token_for_the_metrics() {
    let world = world();
    let app = App::new().app_data(Exposed).configure(|app| configure(app, &world.listener));
    let app = test::init_service(app).await;
    for (path, is_open) in [("/metrics", false), ("/readyz", false), ("/healthz", true)] {
        let request = || test::TestRequest::get().uri(path);
        let response = test::call_service(&app, request().to_request()).await;
        let expected = if is_open { StatusCode::OK } else { StatusCode::UNAUTHORIZED };
        assert_eq!(response.status(), expected, "{path}");
        let viewer = ("Authorization", format!("Bearer {}", admin(AdminRole::Viewer)));
        let response = test::call_service(&app, request().insert_header(viewer).to_request());
        assert_eq!(response.await.status(), StatusCode::OK, "{path}");
    }
}

#[tokio::test(flavor = "local")]
async fn only_a_change_of_its_sources_calls_for_a_new_view_of_all_users() {
    let world = world();
    let sources = &world.listener.service.people_sources;
    let mut watch = ViewWatch::default();
    let mut next_two = || [sources.has_changed(&mut watch), sources.has_changed(&mut watch)];
    world.issue("alice", 30).await;
    assert_eq!(next_two(), [true, false]);

    // Each comparison with the servers stores the settings again.
    sources.settings.store(Arc::default());
    assert_eq!(next_two(), [false, false]);

    let body = json!({ "users": ["alice"], "wait": 0 });
    let (status, _) = world.post("/api/v1/blocks", &admin(AdminRole::Admin), body).await;
    assert!(status.is_success());
    assert_eq!(next_two(), [true, false]);
}
