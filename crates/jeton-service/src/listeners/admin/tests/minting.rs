//! Minting and recording tokens.

use std::time::Duration;

use jeton_ledger::{LedgerError, Unavailable};

use super::*;

async fn mint(world: &World, request: Value) -> (StatusCode, Value) {
    world.post("/api/v1/tokens", &admin(AdminRole::Operator), request).await
}

async fn all(world: &World) -> Value {
    world.get("/api/v1/tokens?state=all", &admin(AdminRole::Viewer)).await.1
}

#[tokio::test(flavor = "local")]
async fn a_minted_token_verifies_and_is_listed() {
    let world = minting_world();
    let request = json!({
        "user": "alice", "profile_type": "server-locked", "lifetime": 7200, "uses": 3,
        "network": "192.0.2.0/24", "note": "for her phone",
    });
    let (status, answer) = mint(&world, request).await;
    assert_eq!(status, StatusCode::CREATED, "{answer}");
    let text = answer["token"].as_str().unwrap();
    let verified = world.listener.service.redeemer.keys.verify(text).unwrap();
    let claims = verified.claims();
    assert_eq!(claims.purpose, Purpose::Profile(ProfileKind::ServerLocked));
    assert_eq!(claims.lifetime.seconds(), 7200);
    assert_eq!(answer["id"], claims.nonce.to_string());
    assert_eq!((&answer["uses"], &answer["network"]), (&json!(3), &json!("192.0.2.0/24")));
    for (name, begins) in [
        ("import_url", "openvpn://import-profile/https://vpn.example.com/rest/"),
        ("download_url", "https://vpn.example.com/rest/GetProfileViaToken"),
        ("share_url", "https://vpn.example.com/t/"),
        ("scan_url", "openvpn://import-profile/https://vpn.example.com/rest/"),
        ("qr_svg", "<svg xmlns="),
    ] {
        assert!(answer[name].as_str().unwrap().starts_with(begins), "{name}: {answer}");
    }
    let list = all(&world).await;
    assert_eq!(list["tokens"].as_array().unwrap().len(), 1);
    let listed = &list["tokens"][0];
    for name in ["id", "key_id", "batch", "user", "profile_type", "uses", "note", "expires_at"] {
        assert_eq!(listed[name], answer[name], "{name}");
    }
    assert!(listed.get("token").is_none(), "a list has no tokens");
}

#[tokio::test(flavor = "local")]
async fn the_defaults_are_one_use_one_hour_and_user_locked() {
    let world = minting_world();
    for request in [
        json!({ "user": "alice" }),
        json!({ "user": "alice", "profile_type": null, "lifetime": null, "uses": null,
            "network": null, "note": null }),
    ] {
        let (_, answer) = mint(&world, request).await;
        assert_eq!((&answer["uses"], &answer["note"]), (&json!(1), &json!("")), "{answer}");
        assert_eq!(answer["profile_type"], "user-locked");
        assert_eq!(answer["expires_at"], UnixSeconds::new(NOW + 3_600).to_string());
    }
    let (_, answer) = mint(&world, json!({ "user": "alice", "uses": "unlimited" })).await;
    assert_eq!(answer["uses"], Value::Null);
}

#[tokio::test(flavor = "local")]
async fn a_token_that_would_give_no_profile_is_not_minted() {
    let world = minting_world();
    for (request, status, code, message) in [
        (
            json!({ "user": "alice", "profile_type": "autologin" }),
            StatusCode::FORBIDDEN,
            "need_autologin",
            "need autologin",
        ),
        (
            json!({ "user": "absent" }),
            StatusCode::NOT_FOUND,
            "no_profile",
            "there is no profile to deliver: there is no user-locked profile for absent",
        ),
    ] {
        let (found, answer) = mint(&world, request.clone()).await;
        assert_eq!((found, &answer["error"]["code"]), (status, &json!(code)), "{request}");
        assert_eq!(answer["error"]["message"], message);
        assert_eq!(answer["error"]["concerns_one_user"], true);
    }
    let key_id = key(KeyPurpose::Profile).verifying_key().id();
    world.ledger.revoke(Revocation::Key(key_id)).await.unwrap();
    let (status, answer) = mint(&world, json!({ "user": "alice" })).await;
    assert_eq!((status, &answer["error"]["code"]), (StatusCode::CONFLICT, &json!("dead")));
    world.listener.service.redeemer.keys.replace(
        Keyring::new([(
            "a".into(),
            TrustedKey { purpose: KeyPurpose::Admin, key: *key(KeyPurpose::Admin).verifying_key() },
        )])
        .unwrap(),
    );
    let (status, answer) = mint(&world, json!({ "user": "alice" })).await;
    assert_eq!(status, StatusCode::CONFLICT);
    assert_eq!(answer["error"]["code"], "untrusted_signing_key");
    assert_eq!(answer["error"].get("concerns_one_user"), None);
    assert_eq!(all(&world).await["tokens"], json!([]));
}

#[tokio::test(flavor = "local")]
async fn mints_autologin_for_a_user_with_permission() {
    let world = minting_world();
    let alice = UserName::new("alice").unwrap();
    world.ledger.permit(alice, true).await.unwrap();
    let (status, _) = mint(&world, json!({ "user": "alice", "profile_type": "autologin" })).await;
    assert_eq!(status, StatusCode::CREATED);
}

/// A new link is made in the second in which the user's links were revoked.
#[tokio::test(flavor = "local")]
async fn a_token_minted_after_a_revocation_is_valid() {
    let world = minting_world();
    let (_, old) = mint(&world, json!({ "user": "alice" })).await;
    let request = json!({ "user": "alice" });
    world.post("/api/v1/revocations", &admin(AdminRole::Operator), request.clone()).await;
    // The node waits for the next second, and a revocation in the meantime applies.
    let next_second = async {
        tokio::time::sleep(Duration::from_millis(300)).await;
        world.clock.set(UnixSeconds::new(NOW + 1));
    };
    let ((status, new), ()) = tokio::join!(mint(&world, request), next_second);
    assert_eq!(status, StatusCode::CREATED, "{new}");
    assert_eq!(new["issued_at"], UnixSeconds::new(NOW + 1).to_string());
    for (minted, would) in [(&old, "refuse"), (&new, "deliver")] {
        let question = json!({ "token": minted["token"] });
        let (_, answer) = world.post("/api/v1/inspect", &admin(AdminRole::Viewer), question).await;
        assert_eq!(answer["would"], would, "{answer}");
    }
}

#[tokio::test(flavor = "local")]
async fn returns_no_token_that_the_ledger_did_not_record() {
    let world = minting_world();
    let fault = LedgerError::Unavailable(Unavailable::NoLeader);
    *world.ledger.fault.lock().unwrap() = Some(fault);
    let (status, answer) = mint(&world, json!({ "user": "alice" })).await;
    assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE);
    assert!(answer.get("token").is_none(), "{answer}");
}

#[tokio::test(flavor = "local")]
async fn a_node_without_a_signing_key_does_not_mint() {
    let world = world();
    let (status, answer) = mint(&world, json!({ "user": "alice" })).await;
    assert_eq!(
        (status, &answer["error"]["code"]),
        (StatusCode::CONFLICT, &json!("no_signing_key"))
    );
    for (world, can) in [(world, false), (minting_world(), true)] {
        for uri in ["/api/v1/session", "/api/v1/status"] {
            let (_, answer) = world.get(uri, &admin(AdminRole::Viewer)).await;
            assert_eq!(answer["can_mint"], can, "{uri}");
        }
    }
}

#[tokio::test(flavor = "local")]
async fn a_record_keeps_the_network_limit_of_its_link() {
    for network in [Some("192.0.2.0/24"), None] {
        let world = world();
        let profile = claims(Purpose::Profile(ProfileKind::UserLocked));
        let profile = Claims { network: network.map(|it| it.parse().unwrap()), ..profile };
        let request = json!({ "tokens": [token(&profile)] });
        let (status, _) = world.post("/api/v1/records", &admin(AdminRole::Operator), request).await;
        assert_eq!(status, StatusCode::OK);
        assert_eq!(all(&world).await["tokens"][0]["network"], json!(network));
    }
}

#[tokio::test(flavor = "local")]
async fn a_record_is_listed_before_its_first_use() {
    let world = world();
    let operator = admin(AdminRole::Operator);
    let profile = claims(Purpose::Profile(ProfileKind::UserLocked));
    let profile = Claims { uses: UseLimit::ONCE, ..profile };
    let request = json!({ "tokens": [token(&profile)], "note": "on paper" });
    let (status, answer) = world.post("/api/v1/records", &operator, request).await;
    assert_eq!(status, StatusCode::OK, "{answer}");
    let list = all(&world).await;
    assert_eq!(list["tokens"][0]["note"], "on paper");
    assert_eq!(list["tokens"][0]["state"], "unused");

    let old = Claims { issued_at: UnixSeconds::new(NOW - 101), ..profile.clone() };
    let old = Claims { lifetime: Lifetime::from_seconds(3_600).unwrap(), ..old };
    let other = Claims { nonce: Nonce::new(Batch([8; 4]), [8; 12]), ..profile.clone() };
    for (text, status) in [
        ("x".to_owned(), StatusCode::NOT_FOUND),
        (admin(AdminRole::Admin), StatusCode::NOT_FOUND),
        (token(&old), StatusCode::CONFLICT),
    ] {
        let request = json!({ "tokens": [token(&other), text] });
        let (found, _) = world.post("/api/v1/records", &operator, request).await;
        assert_eq!(found, status, "{text}");
    }
    assert_eq!(all(&world).await, list, "recorded one of several");
    let later = UnixSeconds::new(NOW + 59);
    world.clock.set(later);
    let short = Claims { lifetime: Lifetime::from_seconds(59).unwrap(), ..profile };
    let request = json!({ "tokens": [token(&short)] });
    assert_eq!(world.post("/api/v1/records", &operator, request).await.0, StatusCode::CONFLICT);
}

#[tokio::test(flavor = "local")]
async fn recording_leaves_a_link_out_of_the_cache_of_verified_tokens() {
    let (world, operator) = (world(), admin(AdminRole::Operator));
    let link = token(&claims(Purpose::Profile(ProfileKind::UserLocked)));
    let (status, answer) = world.post("/api/v1/records", &operator, json!({ "token": link })).await;
    assert_eq!(status, StatusCode::OK, "{answer}");

    let keys = &world.listener.service.redeemer.keys;
    let is_cached = || {
        let hits = keys.cache_lookups().hits;
        keys.verify(&link).unwrap();
        keys.cache_lookups().hits > hits
    };
    assert_eq!([is_cached(), is_cached()], [false, true]);
}

#[tokio::test(flavor = "local")]
async fn one_token_gives_one_record_and_a_list_gives_a_list() {
    let (world, operator) = (world(), admin(AdminRole::Operator));
    let link = token(&claims(Purpose::Profile(ProfileKind::UserLocked)));
    let record = async |request| world.post("/api/v1/records", &operator, request).await;
    let (status, one) = record(json!({ "token": link, "note": "on paper" })).await;
    assert_eq!((status, &one["note"]), (StatusCode::OK, &json!("on paper")), "{one}");
    let (_, list) = world.get("/api/v1/tokens", &operator).await;
    assert_eq!((&list["tokens"][0]["id"], &list["tokens"][0]["note"]), (&one["id"], &one["note"]));
    assert_eq!(record(json!({ "tokens": [link], "note": "on paper" })).await.1, json!([one]));
    assert_eq!(record(json!({ "token": "x" })).await.0, StatusCode::NOT_FOUND);
    for request in [
        json!({}),
        json!({ "token": null }),
        json!({ "token": [link] }),
        json!({ "token": link, "tokens": [link] }),
    ] {
        assert_eq!(record(request.clone()).await.0, StatusCode::BAD_REQUEST, "{request}");
    }
}

const KEY: &str = "0f8fad5b-d9cb-469f-a165-70867728950e";

#[tokio::test(flavor = "local")]
async fn a_repeat_gets_the_same_link_and_leaves_later_links_alone() {
    let mut world = minting_world();
    mint(&world, json!({ "user": "alice" })).await;
    let request = json!({
        "user": "alice", "network": "192.0.2.0/24", "replaces": true, "idempotency_key": KEY,
    });
    let ((_, mut first), (_, second)) =
        tokio::join!(mint(&world, request.clone()), mint(&world, request.clone()));
    assert_eq!(
        (first.get("repeated"), &first["earlier_links"][0]["fate"]),
        (None, &json!("revoked"))
    );
    first["repeated"] = true.into();
    assert_eq!(second, first);

    mint(&world, json!({ "user": "alice" })).await;
    // A restarted service knows only what the ledger has.
    world.listener = Arc::new(AdminListener::new(Arc::clone(&world.listener.service), None));
    world.clock.set(UnixSeconds::new(NOW + 5));
    let (status, third) = mint(&world, request).await;
    assert_eq!((status, &third["token"]), (StatusCode::CREATED, &first["token"]));
    let links = all(&world).await;
    let links = links["tokens"].as_array().unwrap();
    assert_eq!((links.len(), links.iter().filter(|it| it["state"] == "unused").count()), (3, 2));
}

#[tokio::test(flavor = "local")]
async fn an_idempotency_key_reveals_no_link_of_another_operator_or_user() {
    let world = minting_world();
    let request = |user| json!({ "user": user, "idempotency_key": KEY });
    let (_, own) = mint(&world, request("alice")).await;
    let user = UserName::new("colleague").unwrap();
    let colleague = token(&Claims { user, ..claims(Purpose::Admin(AdminRole::Operator)) });
    let (status, other) = world.post("/api/v1/tokens", &colleague, request("alice")).await;
    assert_eq!(status, StatusCode::CREATED);
    assert_ne!(other["batch"], own["batch"]);
    assert_eq!(mint(&world, request("bob")).await.1.get("repeated"), None);
}

#[tokio::test(flavor = "local")]
async fn a_repeat_sends_no_email_and_shows_no_revoked_link() {
    let world = minting_world();
    let mut request = json!({ "user": "alice", "idempotency_key": KEY });
    let (_, link) = mint(&world, request.clone()).await;
    request["email"] = "alice@example.com".into();
    assert_eq!(mint(&world, request.clone()).await.1["mail"]["sent"], false);

    let revocation = json!({ "token": link["id"] });
    world.post("/api/v1/revocations", &admin(AdminRole::Operator), revocation).await;
    assert_eq!(mint(&world, request.clone()).await.1["error"]["code"], "dead");
    request["idempotency_key"] = "1".into();
    assert_eq!(mint(&world, request).await.0, StatusCode::BAD_REQUEST);
}
