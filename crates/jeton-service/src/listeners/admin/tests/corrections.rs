//! What lists say about links and their emails, and the correction of an address.

use std::path::Path;

use super::*;
use crate::node::config::{Config, Environment};

/// Returns a world whose `sendmail` refuses the addresses at `gone`.
fn mailing_world() -> World {
    let text = r#"[mail]
        from = 'a@b'
        sendmail = "/bin/sh -c 'cat >/dev/null; case \"$*\" in *@gone) exit 67; esac' sendmail""#;
    let (config, _) = Config::parse(text, &Environment::default(), Path::new("jeton.toml"));
    let mailer = config.mailer(&"https://vpn.example.com".parse().unwrap()).unwrap();
    let world = minting_world();
    world.listener.service.mailer.store(Some(Arc::new(mailer)));
    world
}

impl World {
    async fn must(&self, path: &str, body: Value) -> Value {
        let (status, answer) =
            self.post(&format!("/api/v1/{path}"), &admin(AdminRole::Operator), body).await;
        assert!(status.is_success(), "{answer}");
        answer
    }

    async fn email(&self, to: &str) -> Value {
        self.must("tokens", json!({ "user": "alice", "email": to })).await
    }

    async fn listed(&self, link: &Value, role: AdminRole) -> Value {
        let (_, list) = self.get("/api/v1/tokens?state=all", &admin(role)).await;
        list["tokens"].as_array().unwrap().iter().find(|it| it["id"] == link["id"]).unwrap().clone()
    }

    async fn refusal(&self, link: &Value) -> Value {
        let listed = self.listed(link, AdminRole::Viewer).await["refusal"].clone();
        assert_eq!(self.must("inspect", json!({ "token": link["token"] })).await["code"], listed);
        listed
    }

    /// Downloads a profile with a certificate, and returns the name of its device.
    async fn download_with(&self, link: &Value) -> Value {
        let token = self.listener.service.redeemer.keys.verify(link["token"].as_str().unwrap());
        let token = token.unwrap();
        let issuance = Issuance {
            token: TokenRecord::of(token.id(), ProfileKind::UserLocked, token.claims()),
            request_id: RequestId(token.id().nonce.0),
            public_key: PublicKeyHash::default(),
            made_at: UnixSeconds::new(NOW),
            not_after: UnixSeconds::new(NOW + 86_400),
            node: NodeId(1),
        };
        let _grant = self.ledger.issue(issuance).await.unwrap().unwrap();
        let device = jeton_ledger::DownloadId { token: token.id(), number: 1 };
        device.common_name(&token.claims().user).into()
    }
}

#[tokio::test(flavor = "local")]
async fn the_list_and_a_download_give_the_same_answer() {
    let world = minting_world();
    world.permit("alice", true).await;
    let until = UnixSeconds::new(NOW + 100);
    let settings = json!({ "until": until });
    world.post("/api/v1/users/alice/settings", &admin(AdminRole::Admin), settings).await;
    let link = world.must("tokens", json!({ "user": "alice", "profile_type": "autologin" })).await;
    let forecast = world.must("inspect", json!({ "token": link["token"] })).await;
    for shown in [&link, &forecast, &world.listed(&link, AdminRole::Viewer).await] {
        assert_eq!(shown["ends_at"], json!(until), "{shown}");
    }
    assert_eq!(world.refusal(&link).await, Value::Null);

    world.permit("alice", false).await;
    assert_eq!(world.refusal(&link).await, "autologin-denied");
    assert_eq!(world.listed(&link, AdminRole::Viewer).await["state"], "unused");
    assert_eq!(world.get("/api/v1/tokens", &admin(AdminRole::Viewer)).await.1["total"], 0);
}

#[tokio::test(flavor = "local")]
async fn a_row_has_the_outcome_of_its_email_and_a_viewer_sees_no_address() {
    let world = mailing_world();
    for (to, outcome) in [("alice@home", "sent"), ("alice@gone", "failed")] {
        let link = world.email(to).await;
        let email = &world.listed(&link, AdminRole::Operator).await["email"];
        assert_eq!((&email["to"], &email["outcome"]), (&to.into(), &outcome.into()));
        assert_eq!(email["problem"].is_string(), outcome == "failed");
    }
    for (role, sees_address) in [(AdminRole::Operator, true), (AdminRole::Viewer, false)] {
        for path in ["tokens", "users/alice", "activity"] {
            let text = world.get(&format!("/api/v1/{path}"), &admin(role)).await.1.to_string();
            assert!(text.contains("failed"), "{text}");
            assert_eq!(text.contains("alice@"), sees_address, "{text}");
        }
    }
}

#[tokio::test(flavor = "local")]
async fn a_corrected_address_ends_only_the_links_that_may_be_in_another_mailbox() {
    let world = mailing_world();
    let mut links = Vec::new();
    for to in ["alice@typo", "alice@other", "Alice@home", "alice@gone"] {
        links.push(world.email(to).await);
    }
    links.push(world.must("tokens", json!({ "user": "alice" })).await);
    links.push(world.must("tokens", json!({ "user": "bob", "email": "alice@typo" })).await);
    let used = world.email("alice@typo").await;
    let device = world.download_with(&used).await;

    let changed = world.must("users/alice/settings", json!({ "email": "alice@home" })).await;
    let expected = json!({
        "id": used["id"], "mailed_to": "alice@typo", "fate": "ended", "used": 1, "devices": [device]
    });
    assert_eq!(changed["earlier_links"][0], expected, "{changed}");
    for (link, is_revoked) in links.iter().zip([true, true, false, false, false, false]) {
        assert_eq!(world.refusal(link).await == "revoked", is_revoked, "{link}");
    }

    let revoked = world.must("revocations", json!({ "token": used["id"] })).await;
    assert_eq!((&revoked["used"], &revoked["devices"]), (&1.into(), &json!([device])));
}

#[tokio::test(flavor = "local")]
async fn a_removed_address_ends_only_its_own_links() {
    let world = mailing_world();
    let (stored, other) = (world.email("alice@typo").await, world.email("alice@home").await);
    world.must("users/alice/settings", json!({ "email": null })).await;
    assert_eq!(world.refusal(&stored).await, "revoked");
    assert_eq!(world.refusal(&other).await, Value::Null);
}

#[tokio::test(flavor = "local")]
async fn a_new_link_corrects_at_once_but_replaces_the_users_own_links_only_once_it_is_sent() {
    let world = mailing_world();
    let wrong = world.email("alice@typo").await;
    let own = world.must("tokens", json!({ "user": "alice" })).await;
    let replace = |to| json!({ "user": "alice", "email": to, "replaces": true });
    let failed = world.must("tokens", replace("alice@gone")).await;
    assert_eq!(failed["stored_email"], "alice@gone");
    assert_eq!(failed["earlier_links"][0]["id"], wrong["id"]);
    assert_eq!(world.refusal(&wrong).await, "revoked");
    assert_eq!(world.refusal(&own).await, Value::Null);

    let right = world.must("tokens", replace("alice@home")).await;
    assert_eq!(right["stored_email"], "alice@home");
    let earlier = right["earlier_links"].as_array().unwrap();
    assert!(earlier.iter().all(|link| link["mailed_to"].is_null()), "neither was sent: {right}");
    for (link, refusal) in
        [(own, json!("revoked")), (failed, json!("revoked")), (right, json!(null))]
    {
        assert_eq!(world.refusal(&link).await, refusal);
    }
}

#[tokio::test(flavor = "local")]
async fn a_record_corrects_an_address_whatever_has_become_of_its_email() {
    for outcome in ["unknown", "failed", "sent"] {
        let world = mailing_world();
        let wrong = world.email("alice@typo").await;
        let token = world.must("tokens", json!({ "user": "alice" })).await["token"].clone();
        let email = json!({ "token": token, "mailed_to": "alice@home", "outcome": outcome });
        world.must("records", json!({ "links": [email] })).await;
        assert_eq!(world.refusal(&wrong).await, Value::Null, "{outcome}");

        let correction = json!({ "token": token, "corrects": ["alice@typo"] });
        let answer = world.must("records", json!({ "links": [correction] })).await;
        assert_eq!(answer[0]["stored_email"], "alice@home", "{outcome}");
        assert_eq!(world.refusal(&wrong).await, "revoked", "{outcome}");
    }
}

#[tokio::test(flavor = "local")]
async fn settings_that_name_the_wrong_addresses_spare_the_others() {
    let world = mailing_world();
    let (wrong, other) = (world.email("alice@typo").await, world.email("alice@work").await);
    let settings = json!({ "email": "alice@home", "corrects": ["alice@typo"] });
    assert_eq!(world.must("users/alice/settings", settings).await["email"], "alice@home");
    assert_eq!(world.refusal(&wrong).await, "revoked");
    assert_eq!(world.refusal(&other).await, Value::Null);
}

#[tokio::test(flavor = "local")]
async fn a_device_says_where_its_link_went_if_that_is_not_the_present_address() {
    let world = mailing_world();
    let mut devices = Vec::new();
    for to in ["alice@former", "alice@home"] {
        devices.push(world.download_with(&world.email(to).await).await);
    }
    world.must("users/alice/settings", json!({ "email": "alice@home" })).await;

    for (role, sees_address) in [(AdminRole::Operator, true), (AdminRole::Viewer, false)] {
        for path in ["/api/v1/users/alice", "/api/v1/devices"] {
            let (_, list) = world.get(path, &admin(role)).await;
            for (name, to) in devices.iter().zip([sees_address.then_some("alice@former"), None]) {
                let device =
                    list["devices"].as_array().unwrap().iter().find(|it| it["name"] == *name);
                let shown = device.map(|it| (it["label"].as_str(), it["link_mailed_to"].as_str()));
                assert_eq!(shown, Some((Some(""), to)), "{role} {path}");
            }
        }
    }
}

#[tokio::test(flavor = "local")]
async fn an_email_to_another_address_names_the_device_from_the_first_and_revokes_nothing() {
    let world = mailing_world();
    let unused = world.email("alice@typo").await;
    let device = world.download_with(&world.email("alice@typo").await).await;
    assert_eq!(world.email("Alice@typo").await["used_elsewhere"], Value::Null);

    let used = world.email("alice@home").await["used_elsewhere"].clone();
    assert_eq!(used.as_array().unwrap().len(), 1, "{used}");
    assert_eq!(
        (&used[0]["mailed_to"], &used[0]["devices"]),
        (&"alice@typo".into(), &json!([device]))
    );
    assert_eq!(world.refusal(&unused).await, Value::Null);
}

#[tokio::test(flavor = "local")]
async fn the_list_has_the_network_limit_of_a_link() {
    let world = minting_world();
    for network in [json!("192.0.2.0/24"), Value::Null] {
        let link = world.must("tokens", json!({ "user": "alice", "network": network })).await;
        assert_eq!(world.listed(&link, AdminRole::Viewer).await["network"], network);
    }
}

#[tokio::test(flavor = "local")]
async fn a_second_renewal_link_replaces_the_first() {
    let world = minting_world();
    let other = world.must("tokens", json!({ "user": "alice" })).await;
    let device = world.download_with(&world.must("tokens", json!({ "user": "alice" })).await).await;
    let renew = json!({ "user": "alice", "renews": device });
    let first = world.must("tokens", renew.clone()).await;
    let second = world.must("tokens", renew).await;
    assert_eq!(world.refusal(&first).await, "revoked");
    for link in [second, other] {
        assert_eq!(world.refusal(&link).await, Value::Null);
    }
}
