//! Users, inspected tokens, the state hash and the activity.

use jeton_access::activity::{Event, EventKind, TokenSeen};
use jeton_api::names::NamePurpose;
use jeton_core::token::{KeyId, TokenId};
use jeton_redeem::Reason;

use super::*;

#[tokio::test(flavor = "local")]
async fn users_have_their_permission() {
    let world = world();
    world.permit("b%40example.com", true).await;
    let (_, users) = world.get("/api/v1/users", &admin(AdminRole::Viewer)).await;
    let row = |user, autologin, profile| {
        json!({
            "user": user, "autologin": autologin, "profile": profile, "blocked": false,
            "until": null, "email": null, "links": 0, "devices": 0,
            "connected": null, "last_seen": null, "never_seen": false, "invitation": null,
        })
    };
    let rows = [row("alice", false, true), row("b@example.com", true, false)];
    let expected = json!({ "any_user": false, "users": rows });
    assert_eq!(users, expected);
    let (status, body) = world.permit("a%2Fb", true).await;
    assert_eq!(status, StatusCode::BAD_REQUEST, "{body}");
}

#[tokio::test(flavor = "local")]
async fn the_count_of_users_with_access_agrees_with_their_resolved_names() {
    let (world, bearer) = (world(), admin(AdminRole::Admin));
    for user in ["mira", "noor"] {
        world.issue(user, 30).await;
    }
    world.permit("idle", true).await;
    world.ask(Method::PUT, "/api/v1/users/noor/blocked", &bearer, json!({ "blocked": true })).await;

    let names = ["alice", "idle", "mira", "noor"];
    let query = json!({ "names": names, "purpose": NamePurpose::ALL[0], "source": "cell" });
    let (_, resolved) = world.post("/api/v1/names", &bearer, query).await;
    let states = resolved["names"].as_array().unwrap().iter().map(|name| &name["state"]);
    assert_eq!(states.filter(|state| *state == "active").count(), 2);
    let (_, list) = world.get("/api/v1/users?count=true", &admin(AdminRole::Viewer)).await;
    assert_eq!((&list["with_access"], &list["users"]), (&json!(2), &json!([])));
}

/// A name that older rules allowed must remain deniable.
#[tokio::test(flavor = "local")]
async fn a_name_with_steering_characters_can_be_denied_and_not_allowed() {
    let world = world();
    for (allowed, expected) in [(true, StatusCode::CONFLICT), (false, StatusCode::OK)] {
        let (status, response) = world.permit("a%E2%80%AEb", allowed).await;
        assert_eq!(status, expected, "{response}");
    }
}

#[tokio::test(flavor = "local")]
async fn inspecting_reports_the_outcome_and_spends_nothing() {
    let world = world();
    let bearer = admin(AdminRole::Viewer);
    let profile = token(&Claims {
        uses: UseLimit::ONCE,
        ..claims(Purpose::Profile(ProfileKind::UserLocked))
    });
    for _ in 0..3 {
        let question = json!({ "token": profile });
        let (_, answer) = world.post("/api/v1/inspect", &bearer, question).await;
        assert_eq!((&answer["would"], &answer["uses_left"]), (&json!("deliver"), &json!(1)));
    }
    let (_, answer) = world.post("/api/v1/inspect", &bearer, json!({ "token": "x" })).await;
    let expected = (&json!("refuse"), &json!("token not verified"));
    assert_eq!((&answer["would"], &answer["reason"]), expected);
    assert_eq!(answer["code"], "unverified");
    let autologin = token(&claims(Purpose::Profile(ProfileKind::Autologin)));
    let (_, answer) = world.post("/api/v1/inspect", &bearer, json!({ "token": autologin })).await;
    assert_eq!(answer["code"], "autologin-denied");
    assert_eq!(answer["reason"], "the user lacks the autologin privilege");
}

#[tokio::test(flavor = "local")]
async fn the_state_hash_changes_with_the_state() {
    let world = world();
    let bearer = admin(AdminRole::Admin);
    let (_, before) = world.get("/api/v1/state", &bearer).await;
    let (_, again) = world.get("/api/v1/state", &bearer).await;
    world.permit("alice", true).await;
    let (_, after) = world.get("/api/v1/state", &bearer).await;
    let hash = |state: &Value| state["hash"].as_str().unwrap().to_owned();
    assert_eq!(hash(&before), hash(&again));
    assert_ne!(hash(&before), hash(&after));
    assert!(hash(&after).len() == 64 && hash(&after).bytes().all(|b| b.is_ascii_hexdigit()));
}

#[tokio::test(flavor = "local")]
async fn viewers_see_changes_newest_first() {
    let world = world();
    for allowed in [true, false] {
        world.permit("alice", allowed).await;
    }
    let viewer = admin(AdminRole::Viewer);
    let (_, all) = world.get("/api/v1/activity", &viewer).await;
    let event = |did: &str, allowed: bool| {
        json!({
            "at": "2026-09-21T14:13:20Z", "event": "operation", "client": "127.0.0.1",
            "operator": "root", "role": "admin", "user": "alice", "did": did, "action": "other",
            "access": { "action": "autologin", "user": "alice", "allowed": allowed },
        })
    };
    let (first, last) =
        (event("denied autologin for alice", false), event("allowed autologin for alice", true));
    assert_eq!(all, json!({ "events": [first, last] }));
    let (_, one) = world.get("/api/v1/activity?limit=1&user=root&event=operation", &viewer).await;
    assert_eq!(one, json!({ "events": [first] }));
    assert_eq!(world.get("/api/v1/activity?user=alice", &viewer).await.1, all);
    let (_, none) = world.get("/api/v1/activity?user=bob", &viewer).await;
    assert_eq!(none, json!({ "events": [] }));
    let (status, _) = world.get("/api/v1/activity?users=alice", &viewer).await;
    assert_eq!(status, StatusCode::BAD_REQUEST);
}

#[tokio::test(flavor = "local")]
async fn the_activity_of_a_user_has_each_change_to_that_user() {
    let world = minting_world();
    let admin = admin(AdminRole::Admin);
    let (_, link) = world.post("/api/v1/tokens", &admin, json!({ "user": "alice" })).await;
    world.issue("alice", 10).await;
    let (_, listed) = world.get("/api/v1/devices", &admin).await;
    let label = json!({ "name": listed["devices"][0]["name"], "label": "phone" });

    for (method, path, body, did) in [
        (Method::POST, "revocations", json!({ "token": link["id"] }), "revoked token"),
        (Method::POST, "revocations", json!({ "batch": link["batch"] }), "revoked batch"),
        (Method::POST, "revocations", json!({ "user": "alice" }), "revoked user"),
        (Method::POST, "devices/labels", label, "labeled"),
        (Method::POST, "users/alice/settings", json!({ "email": null }), "set for"),
        (Method::POST, "blocks", json!({ "users": ["alice", "bob"], "wait": 0 }), "blocked"),
        (Method::PUT, "users/alice/blocked", json!({ "blocked": false }), "unblocked"),
    ] {
        let (status, answer) = world.ask(method, &format!("/api/v1/{path}"), &admin, body).await;
        assert!(status.is_success(), "{did}: {answer}");
        let (_, own) = world.get("/api/v1/activity?user=alice&limit=1", &admin).await;
        assert!(own["events"][0]["did"].as_str().unwrap().starts_with(did), "{did}: {own}");
    }
    let (_, own) = world.get("/api/v1/activity?user=alice", &admin).await;
    assert_eq!(own["events"].as_array().unwrap().len(), 8, "{own}");
}

#[tokio::test(flavor = "local")]
async fn only_admins_see_that_an_admin_token_was_used_as_a_link() {
    let world = world();
    let id = TokenId { key_id: KeyId([1; 4]), nonce: Nonce::new(Batch([7; 4]), [7; 12]) };
    let seen = TokenSeen { id, user: UserName::new("root").unwrap(), kind: None };
    let (token, reason) = (Some(seen), Reason::AdminToken);
    for kind in [
        EventKind::Viewed { token: token.clone(), found: Err(reason) },
        EventKind::Refused { token, reason },
    ] {
        world.listener.service.activity.record(Event::new(UnixSeconds::new(NOW), None, kind));
    }
    for (role, events) in [(AdminRole::Viewer, 0), (AdminRole::Operator, 0), (AdminRole::Admin, 2)]
    {
        let (_, all) = world.get("/api/v1/activity", &admin(role)).await;
        assert_eq!(all["events"].as_array().unwrap().len(), events, "{role}: {all}");
    }
}
