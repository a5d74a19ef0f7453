//! The overview, the list of users, and the page of a user.

use jeton_access::activity::TokenSeen;
use jeton_core::profile::UseNumber;
use jeton_ledger::{DeviceId, DeviceRef, RegistryChange};
use serde_json::json;

use super::*;
use crate::listeners::admin::pages::link::HasPage as _;

#[tokio::test(flavor = "local")]
async fn the_overview_shows_invited_users_and_expiring_devices() {
    let world = minting_world();
    world.issue("dora", 10).await;
    world.issue("erik", 365).await;
    for number in 0..7 {
        world.record(&format!("new{number}"), "").await;
    }

    let body = world.page("/overview", &world.signed_in(AdminRole::Viewer).await).await.body;
    let card = |title| body.split("<section").find(|card| card.contains(title)).unwrap();
    assert!(card("Connected now").contains("Unknown"), "{body}");
    assert_eq!(card("no download yet").matches("/users/new").count(), 5, "{body}");
    assert!(card("no download yet").contains(r#"/users?state=invited">Show all 7"#), "{body}");
    assert!(card("that expire soon").contains("/users/dora"), "{body}");
    assert!(!body.contains("erik"), "{body}");
}

#[tokio::test(flavor = "local")]
async fn each_name_has_its_own_page_and_an_unknown_name_has_none() {
    let (world, cookie) = signed_in(AdminRole::Viewer).await;
    for name in ["a+b", "a b", "a%20b", "a?b#c", "j\u{fc}rgen"] {
        world.record(name, "").await;
        let page = world.page(&UserName::new(name).unwrap().page(), &cookie).await;
        assert!(page.body.contains(&format!("<h1><bdi>{name}</bdi>")), "{}", page.body);
    }
    for uri in ["/users/ghost", "/users/%FF", "/users/a%2Fb"] {
        assert_eq!(world.page(uri, &cookie).await.status, StatusCode::NOT_FOUND, "{uri}");
    }
}

#[tokio::test(flavor = "local")]
async fn the_page_of_a_user_offers_each_role_its_own_actions() {
    let world = minting_world();
    world.issue("alice", 365).await;
    for role in [AdminRole::Viewer, AdminRole::Operator, AdminRole::Admin] {
        let body = world.page("/users/alice", &world.signed_in(role).await).await.body;
        let offers = |task| body.contains(&format!(r#"data-task="{task}""#));
        for task in
            ["newLink", "editLabel", "renew", "revokeDevice", "revokeUserLinks", "editSettings"]
        {
            assert_eq!(offers(task), role >= AdminRole::Operator, "{role}: {task}");
        }
        for task in ["block", "permit"] {
            assert_eq!(offers(task), role == AdminRole::Admin, "{role}: {task}");
        }
    }
}

#[tokio::test(flavor = "local")]
async fn the_activity_names_a_device_as_its_list_does() {
    let (world, cookie) = signed_in(AdminRole::Viewer).await;
    world.issue("alice", 10).await;
    let record = world.ledger.copy().state.downloads().iter().next().unwrap().clone();
    let name = DeviceId::Jeton(record.id).name(&record.user);
    let token = TokenSeen { id: record.id.token, user: record.user, kind: Some(record.kind) };
    let (number, device) = (UseNumber::Counted(1), Some(name.clone()));
    let kind = EventKind::Delivered { token, uses_left: None, number, device };
    world.listener.service.activity.record(Event::new(UnixSeconds::new(NOW), None, kind));

    for uri in ["/overview", "/users/alice", "/downloads", "/activity?user=alice"] {
        assert!(world.page(uri, &cookie).await.body.contains(&name), "{uri}");
    }
}

/// In the list, the doctor's name looks like a break-in.
#[tokio::test(flavor = "local")]
async fn the_doctor_is_listed_only_on_request() {
    let (world, cookie) = signed_in(AdminRole::Admin).await;
    let user = UserName::doctor();
    world.issue(user.as_str(), 1).await;
    let id = TokenId { key_id: KeyId([1; 4]), nonce: Nonce([1; 16]) };
    let token = TokenSeen { id, user, kind: Some(ProfileKind::UserLocked) };
    let kind = EventKind::Delivered {
        token,
        uses_left: Some(0),
        number: UseNumber::Counted(1),
        device: None,
    };
    world.listener.service.activity.record(Event::new(UnixSeconds::new(NOW), None, kind));

    for uri in ["/users", "/tokens?state=all", "/downloads?state=all", "/activity"] {
        assert!(!world.page(uri, &cookie).await.body.contains("doctor"), "{uri}");
    }
    for (uri, count) in [("/tokens?state=all&", "1 link"), ("/activity?", "1 event")] {
        let body = world.page(&format!("{uri}user=jeton++doctor"), &cookie).await.body;
        assert!(body.contains(count), "{body}");
    }
}

#[tokio::test(flavor = "local")]
async fn an_expired_invitation_stays_on_each_page_and_can_be_sent_again() {
    let world = minting_world();
    world.record("alice", "").await;
    let offers = async |role, uri| {
        let claims =
            Claims { issued_at: world.listener.service.now(), ..claims(Purpose::Admin(role)) };
        let cookie = world.post_token(&token(&claims)).await.cookie();
        let body = world.page(uri, &cookie).await.body;
        assert!(body.contains("<bdi>alice</bdi>"), "{uri}: {body}");
        (body.contains(" expired"), body.contains(r#"data-task="sendAgain""#))
    };
    for uri in ["/overview", "/users?state=invited", "/users/alice"] {
        assert_eq!(offers(AdminRole::Operator, uri).await, (false, true), "{uri}");
    }

    world.clock.set(UnixSeconds::new(NOW + 60));
    world.listener.service.note_expired_invitations().await.unwrap();
    let state = world.ledger.copy().state;
    let settings = state.registry().user(&UserName::new("alice").unwrap()).unwrap();
    assert_eq!((settings.invited_at, &settings.email), (Some(UnixSeconds::new(NOW + 60)), &None));

    for uri in ["/overview", "/users?state=invited", "/users/alice"] {
        assert_eq!(offers(AdminRole::Operator, uri).await, (true, true), "{uri}");
        assert_eq!(offers(AdminRole::Viewer, uri).await, (true, false), "{uri}");
    }
}

/// Returns the button *Send again* on each page that has it.
async fn send_again_buttons(world: &World) -> Vec<String> {
    let now = world.listener.service.now();
    let claims = Claims { issued_at: now, ..claims(Purpose::Admin(AdminRole::Operator)) };
    let cookie = world.post_token(&token(&claims)).await.cookie();
    let mut buttons = Vec::new();
    for uri in ["/overview", "/users", "/users/alice"] {
        let body = world.page(uri, &cookie).await.body;
        let (_, rest) = body.split_once(r#"data-task="sendAgain""#).unwrap();
        buttons.push(rest.split_once("</button>").unwrap().0.to_owned());
    }
    buttons
}

#[tokio::test(flavor = "local")]
async fn send_again_replaces_each_waiting_link_and_keeps_the_kind_and_the_network() {
    let (world, bearer) = (minting_world(), admin(AdminRole::Admin));
    world.ledger.permit(UserName::new("alice").unwrap(), true).await.unwrap();
    let mut ids = Vec::new();
    for request in [
        json!({ "user": "alice", "lifetime": 30 }),
        json!({ "user": "alice", "lifetime": 50, "profile_type": "autologin", "network": "192.0.2.0/24" }),
        json!({ "user": "alice", "lifetime": 40, "uses": "unlimited" }),
    ] {
        let (_, link) = world.post("/api/v1/tokens", &bearer, request).await;
        ids.push(format!(r#"data-id="{}""#, link["id"].as_str().unwrap()));
    }

    for (after_s, expected) in [(0, [true, true, false]), (50, [false; 3])] {
        world.clock.set(UnixSeconds::new(NOW + after_s));
        for button in send_again_buttons(&world).await {
            let are_replaced: Vec<_> = ids.iter().map(|id| button.contains(id)).collect();
            assert_eq!(are_replaced, expected, "{button}");
            assert!(button.contains(r#"data-kind="autologin""#), "{button}");
            assert!(button.contains(r#"data-network="192.0.2.0/24""#), "{button}");
        }
    }
}

#[tokio::test(flavor = "local")]
async fn the_pages_call_an_invitation_expired_only_if_it_cannot_have_been_revoked() {
    for (is_revoked, said, unsaid) in
        [(true, "no longer works", "expired"), (false, "expired", "no longer works")]
    {
        let (world, bearer) = (minting_world(), admin(AdminRole::Admin));
        let request = json!({ "user": "alice", "lifetime": 30 });
        let (_, link) = world.post("/api/v1/tokens", &bearer, request).await;
        let mailed = json!({ "links": [{ "token": link["token"], "mailed_to": "a@example.com" }] });
        world.post("/api/v1/records", &bearer, mailed).await;
        if is_revoked {
            world.post("/api/v1/revocations", &bearer, json!({ "token": link["id"] })).await;
        }

        let now = UnixSeconds::new(NOW + if is_revoked { 0 } else { 30 });
        world.clock.set(now);
        let claims = Claims { issued_at: now, ..claims(Purpose::Admin(AdminRole::Operator)) };
        let cookie = world.post_token(&token(&claims)).await.cookie();
        for (uri, subject) in [
            ("/overview", "The link"),
            ("/users", "Invitation"),
            ("/users/alice", "The invitation"),
        ] {
            let body =
                world.page(uri, &cookie).await.body.replace("link has expired", "link expired");
            assert!(body.contains(&format!("{subject} {said}")), "{uri}: {body}");
            assert!(!body.contains(&format!("{subject} {unsaid}")), "{uri}: {body}");
        }
    }
}

#[tokio::test(flavor = "local")]
async fn two_addresses_get_a_hint_for_people() {
    let (world, bearer) = (minting_world(), admin(AdminRole::Admin));
    let email = "Alice <alice@example.com>; Bob <bob@example.com>";
    for (uri, request) in [
        ("/api/v1/tokens", json!({ "user": "alice", "email": email })),
        ("/api/v1/users/alice/settings", json!({ "email": email })),
    ] {
        let (_, answer) = world.post(uri, &bearer, request).await;
        assert_eq!(answer["error"]["code"], "request", "{uri}");
        let hint = answer["error"]["hint"].as_str().unwrap();
        assert!(hint.starts_with("enter one address"), "{uri}: {hint}");
    }
}

/// An empty network would let the new link work from anywhere, without a word.
#[tokio::test(flavor = "local")]
async fn send_again_does_not_guess_the_network_of_a_link_that_was_recorded_without_it() {
    let world = minting_world();
    world.record("alice", "").await;
    for after_s in [0, 60] {
        world.clock.set(UnixSeconds::new(NOW + after_s));
        for button in send_again_buttons(&world).await {
            assert!(!button.contains("data-network"), "{button}");
        }
    }
}

#[tokio::test(flavor = "local")]
async fn a_connection_shows_its_addresses_and_its_traffic() {
    let (world, cookie) = signed_in(AdminRole::Viewer).await;
    world.issue("alice", 100).await;
    let record = world.ledger.copy().state.downloads().iter().next().unwrap().clone();
    let name = DeviceId::Jeton(record.id).name(&record.user);
    let device = DeviceRef::Jeton(record.id);
    let label = RegistryChange::SetLabel { device, label: Note::new("work phone").unwrap() };
    world.ledger.register(vec![label]).await.unwrap();
    let report = serde_json::json!({ "server": "udp.conf", "is_answer": false, "tunnels": [{
        "name": name, "since": NOW - 300, "is_closed": false,
        "details": { "source": "192.0.2.7", "vpn_address": "10.8.0.2", "bytes_received": 2_000, "bytes_sent": 3_000_000 },
    }] });
    let connections = &world.listener.service.people_sources.connections;
    connections.store(serde_json::from_value(report).unwrap(), UnixSeconds::new(NOW));

    for uri in ["/overview", "/users/alice"] {
        let body = world.page(uri, &cookie).await.body;
        for part in ["192.0.2.7", "10.8.0.2", "3.0 MB down, 2.0 kB up", "5 minutes ago"] {
            assert!(body.contains(part), "{part} in {uri}: {body}");
        }
        assert!(body.find("work phone").unwrap() < body.find(&name).unwrap(), "{uri}: {body}");
    }
}
