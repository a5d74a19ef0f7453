//! The sentences of the Activity page.

use jeton_access::activity::{LinkAction, LinkStep, OperatorAction, TokenSeen};
use jeton_core::profile::UseNumber;
use jeton_redeem::Reason;
use serde_json::json;

use super::*;

/// Returns the HTML that describes the newest event at `uri`.
async fn newest(world: &World, uri: &str, cookie: &str) -> String {
    let body = world.page(uri, cookie).await.body;
    let cell = body.split(r#"<span class="what">"#).nth(1).unwrap();
    cell.split("</span>").next().unwrap().to_owned()
}

#[tokio::test(flavor = "local")]
async fn each_event_says_who_did_what() {
    let (world, cookie) = signed_in(AdminRole::Viewer).await;
    let user = UserName::new("alice").unwrap();
    let id = TokenId { key_id: KeyId([1; 4]), nonce: Nonce::new(Batch([7; 4]), [7; 12]) };
    let token = TokenSeen { id, user: user.clone(), kind: Some(ProfileKind::Autologin) };
    let delivered = |uses_left, device| EventKind::Delivered {
        token: token.clone(),
        uses_left,
        number: UseNumber::Counted(1),
        device,
    };
    let change = |operator, did| EventKind::Operation {
        operator: UserName::new(operator).unwrap(),
        role: AdminRole::Admin,
        user: None,
        did,
    };
    let (step, kind) = (LinkStep::Recorded, None);
    let recorded = LinkAction { step, id: id.nonce, user: user.clone(), kind, email: None };
    for (kind, expected) in [
        (
            delivered(Some(0), None),
            "alice downloaded a profile<small>Autologin profile. The link is now used up",
        ),
        (delivered(None, Some("a.1".to_owned())), "alice downloaded a profile for the device a.1<"),
        (
            EventKind::Viewed { token: Some(token.clone()), found: Ok(Some(2)) },
            "Someone opened a link for alice<small>Autologin profile. The link has 2 uses left",
        ),
        (
            EventKind::Viewed { token: None, found: Err(Reason::Unverified) },
            "Someone opened a link<small>Not a valid link",
        ),
        (
            EventKind::Refused { token: Some(token.clone()), reason: Reason::Expired },
            "alice could not download a profile<small>The link had expired",
        ),
        (EventKind::Account { user, did: "signed in".to_owned() }, "alice signed in"),
        (
            change("cli", recorded.into()),
            "An administrator created a new link for alice<small>On the command line",
        ),
        (
            change("olga", OperatorAction { is_uncertain: true, .."invited a node".into() }),
            "olga perhaps invited a node",
        ),
    ] {
        let uri = format!("/activity?event={}", kind.name().as_str());
        world.listener.service.activity.record(Event::new(UnixSeconds::new(NOW), None, kind));
        let shown = newest(&world, &uri, &cookie).await;
        assert!(shown.starts_with(expected), "{shown}");
    }
}

#[tokio::test(flavor = "local")]
async fn changes_through_the_api_are_shown_in_the_words_of_the_pages() {
    let world = minting_world();
    let (cookie, bearer) = (world.signed_in(AdminRole::Admin).await, admin(AdminRole::Admin));
    let (_, link) = world.post("/api/v1/tokens", &bearer, json!({ "user": "alice" })).await;
    let id = link["id"].as_str().unwrap();
    let shown = newest(&world, &format!("/activity?q={id}"), &cookie).await;
    assert!(shown.contains(&format!("link for alice<small>Link <code>{id}<")), "{shown}");

    for (path, body, expected) in [
        ("revocations", json!({ "token": id }), " revoked a link<small>Link <code>"),
        ("revocations", json!({ "batch": link["batch"] }), " revoked the batch "),
        ("revocations", json!({ "user": "alice" }), " revoked every link of alice"),
        ("users/alice/settings", json!({ "email": null }), " changed the settings of alice: "),
        ("blocks", json!({ "users": ["alice"], "wait": 0 }), " blocked alice"),
    ] {
        world.post(&format!("/api/v1/{path}"), &bearer, body).await;
        let shown = newest(&world, "/activity", &cookie).await;
        assert!(shown.contains(expected), "{shown}");
    }
}
