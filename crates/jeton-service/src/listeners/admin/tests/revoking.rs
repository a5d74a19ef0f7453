//! Revocations.

use jeton_ledger::{LedgerError, Note, OutcomeUnknown, TokenQuery, TokenRecord};

use super::*;

/// A script that uses the wrong time zone must not bring a token back.
#[tokio::test(flavor = "local")]
async fn a_wrong_expiry_does_not_end_a_revocation() {
    let world = world();
    let bearer = admin(AdminRole::Admin);
    let profile =
        Claims { uses: UseLimit::ONCE, ..claims(Purpose::Profile(ProfileKind::UserLocked)) };
    let request =
        json!({ "token": profile.nonce.to_string(), "expires_at": "2026-01-01T00:00:00Z" });
    let other = json!({ "token": "AAAAAAAAAAAAAAAAAAAAAA" });
    for request in [request, other] {
        world.post("/api/v1/revocations", &bearer, request).await;
    }
    let verified = world.listener.service.redeemer.keys.verify(&token(&profile)).unwrap();
    assert!(world.ledger.standing(&verified).unwrap().revoked);
}

#[tokio::test(flavor = "local")]
async fn a_revocation_with_an_unknown_outcome_is_recorded_as_perhaps_done() {
    let world = world();
    let fault = LedgerError::OutcomeUnknown(OutcomeUnknown::TimedOut);
    *world.ledger.fault.lock().unwrap() = Some(fault);
    let request = json!({ "batch": "0a0b0c0d" });
    let (status, _) = world.post("/api/v1/revocations", &admin(AdminRole::Admin), request).await;
    assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE);
    assert_eq!(world.last_done().await, "perhaps revoked batch 0a0b0c0d");
}

#[tokio::test(flavor = "local")]
async fn rejects_a_revocation_that_does_not_name_exactly_one_thing() {
    let world = world();
    let bearer = admin(AdminRole::Admin);
    for bad in [
        json!({}),
        json!({ "user": "alice", "key": "00000000" }),
        json!({ "token": "short" }),
        json!({ "batch": "XYZ" }),
        json!({ "key": "0" }),
        json!({ "user": "" }),
        json!({ "users": "alice" }),
        json!({ "batch": "00000000", "expires_at": "2026-12-01T12:00:00Z" }),
        json!({ "token": "AAAAAAAAAAAAAAAAAAAAAA", "user": null }),
        json!({ "token": "AAAAAAAAAAAAAAAAAAAAAA", "expires_at": "2026-12-01T12:00Z" }),
        json!({ "token": "AAAAAAAAAAAAAAAAAAAAAA", "expires_at": "soon" }),
    ] {
        let (status, body) = world.post("/api/v1/revocations", &bearer, bad.clone()).await;
        assert_eq!(status, StatusCode::BAD_REQUEST, "{bad}");
        assert!(body["error"]["hint"].is_string(), "{body}");
    }
    let good = json!({ "token": "AAAAAAAAAAAAAAAAAAAAAA", "expires_at": "2026-12-01T12:00:00Z" });
    assert_eq!(world.post("/api/v1/revocations", &bearer, good).await.0, StatusCode::OK);
}

/// The ids and batches of admin tokens are not in the ledger.
#[tokio::test(flavor = "local")]
async fn an_operator_revokes_only_what_the_node_lists() {
    let world = world();
    let operator = admin(AdminRole::Operator);
    let link = Claims {
        nonce: Nonce::new(Batch([8; 4]), [1; 12]),
        uses: UseLimit::ONCE,
        ..claims(Purpose::Profile(ProfileKind::UserLocked))
    };
    let admin_token = claims(Purpose::Admin(AdminRole::Admin)).nonce;
    for request in [
        json!({ "token": admin_token.to_string() }),
        json!({ "batch": admin_token.batch().to_string() }),
        json!({ "token": link.nonce.to_string() }),
        json!({ "batch": link.nonce.batch().to_string() }),
    ] {
        let (status, answer) = world.post("/api/v1/revocations", &operator, request).await;
        assert_eq!((status, &answer["error"]["code"]), (StatusCode::FORBIDDEN, &json!("unlisted")));
    }
    assert_eq!(world.get("/api/v1/status", &admin(AdminRole::Admin)).await.0, StatusCode::OK);
    world.post("/api/v1/records", &operator, json!({ "tokens": [token(&link)] })).await;
    for request in [
        json!({ "token": link.nonce.to_string() }),
        json!({ "batch": link.nonce.batch().to_string() }),
    ] {
        let (status, answer) = world.post("/api/v1/revocations", &operator, request).await;
        assert_eq!(status, StatusCode::OK, "{answer}");
    }
}

#[tokio::test(flavor = "local")]
async fn an_operator_revokes_a_batch_at_the_end_of_a_long_list() {
    let world = world();
    let link = claims(Purpose::Profile(ProfileKind::UserLocked));
    let last = u32::try_from(2 * TokenQuery::SCAN_LIMIT).unwrap();
    for batch in 0..=last {
        let nonce = Nonce::new(Batch(batch.to_be_bytes()), [1; 12]);
        let id = TokenId { key_id: KeyId([1; 4]), nonce };
        let record = TokenRecord::of(id, ProfileKind::UserLocked, &link);
        world.ledger.record(record, Note::default()).await.unwrap();
    }
    let request = json!({ "batch": format!("{last:08x}") });
    let (status, _) = world.post("/api/v1/revocations", &admin(AdminRole::Operator), request).await;
    assert_eq!(status, StatusCode::OK);
}

#[tokio::test(flavor = "local")]
async fn downloads_that_share_a_tls_key_cannot_be_ended() {
    let world = world();
    let operator = admin(AdminRole::Operator);
    for request in [
        json!({ "download": "CQkJCQEBAQEBAQEBAQEBAQ/1" }),
        json!({ "user": "alice", "downloads": true }),
    ] {
        let (status, answer) = world.post("/api/v1/revocations", &operator, request).await;
        assert_eq!(
            (status, answer["error"]["code"].as_str()),
            (StatusCode::CONFLICT, Some("shared_tls_key"))
        );
    }
    // Nothing else was done, either.
    let (_, answer) = world.get("/api/v1/ended-downloads", &operator).await;
    assert_eq!(answer["rules"], "jeton download rules 1\nend\n");
    assert_eq!(world.ledger.copy().state.revocations(), 0);
}
