//! The page of devices.

use jeton_ledger::DownloadRule;

use std::path::Path;
use std::sync::Arc;

use super::*;
use crate::node::config::{Config, Environment};

/// Returns a world with two devices of alice, of which one expires soon, and a revoked one of bob.
async fn world_with_devices() -> World {
    let world = minting_world();
    for (user, days) in [("alice", 10), ("alice", 365), ("bob", 400)] {
        world.issue(user, days).await;
    }
    let token = Nonce::new(Batch([b'b'; 4]), [1; 12]);
    world.ledger.end_downloads(DownloadRule::Download { token, number: 1 }).await.unwrap();
    world
}

#[tokio::test(flavor = "local")]
async fn the_filters_select_valid_expiring_and_revoked_devices() {
    let world = world_with_devices().await;
    let cookie = world.signed_in(AdminRole::Viewer).await;
    let soon = r#"<a href="/downloads?state=expiring">1 device</a>"#;
    for (query, total, expires_soon, revoked) in [
        ("", "2 devices", 1, 0),
        ("?state=expiring", "1 device", 1, 0),
        ("?state=all", "3 devices", 1, 1),
        ("?state=all&user=bob", "1 device of <bdi>bob</bdi>", 0, 1),
        ("?token=YWFhYQEBAQEBAQEBAQEBAQ", "2 devices", 1, 0),
        ("?user=bob", "0 devices of", 0, 0),
    ] {
        let body = world.page(&format!("/downloads{query}"), &cookie).await.body;
        assert!(body.contains(total), "{query}: {body}");
        assert_eq!(body.matches(">Expires soon<").count(), expires_soon, "{query}");
        assert_eq!(body.matches(">Revoked<").count(), revoked, "{query}");
        assert_eq!(body.contains(soon), query != "?state=expiring", "{query}: {body}");
    }
    for query in ["state=ended", "token=x", "page=x"] {
        let status = world.page(&format!("/downloads?{query}"), &cookie).await.status;
        assert_eq!(status, StatusCode::BAD_REQUEST, "{query}");
    }
}

#[tokio::test(flavor = "local")]
async fn only_operators_can_revoke_devices_and_renew_them() {
    let world = world_with_devices().await;
    for role in [AdminRole::Viewer, AdminRole::Operator] {
        let cookie = world.signed_in(role).await;
        let body = world.page("/downloads?state=all", &cookie).await.body;
        let count = |text: &str| body.matches(text).count();
        let expected = if role == AdminRole::Viewer { (0, 0) } else { (2, 2) };
        let renewals = count(r#"data-task="renew""#);
        assert_eq!((count(r#"data-task="revokeDevice""#), renewals), expected, "{role}: {body}");
    }
}

#[tokio::test(flavor = "local")]
async fn a_used_link_leads_to_its_devices() {
    let world = world_with_devices().await;
    let cookie = world.signed_in(AdminRole::Viewer).await;
    let tokens = world.page("/tokens?user=alice", &cookie).await.body;
    let address = "/downloads?state=all&#38;token=YWFhYQEBAQEBAQEBAQEBAQ";
    assert!(tokens.contains(&format!(r#"<a href="{address}">Devices"#)), "{tokens}");
}

/// The API has no limit, so the page's script must pace its emails.
#[tokio::test(flavor = "local")]
async fn the_button_for_renewal_emails_knows_the_rate() {
    let text = "[mail]\nfrom = 'a@b'\nsendmail = '/bin/false'\nper_minute = 7";
    let (config, _) = Config::parse(text, &Environment::default(), Path::new("jeton.toml"));
    let mailer = config.mailer(&"https://vpn.example.com".parse().unwrap()).unwrap();
    let world = minting_world();
    world.listener.service.mailer.store(Some(Arc::new(mailer)));
    world.issue("alice", 10).await;

    let page = world.page("/downloads", &world.signed_in(AdminRole::Admin).await).await;
    assert!(page.body.contains(r#"data-per-minute="7">Email renewal links"#), "{}", page.body);
}
