//! For how long the pages warn of a failed email, who counts as invited, and what revokes links.

use jeton_ledger::{DownloadRule, RegistryChange};
use serde_json::{Value, json};

use super::*;

const DAY_S: u64 = 86_400;

impl World {
    fn admin_now(&self) -> String {
        let issued_at = self.listener.service.now();
        token(&Claims { issued_at, ..claims(Purpose::Admin(AdminRole::Admin)) })
    }

    async fn call(&self, path: &str, body: Value) -> Value {
        let (status, answer) = self.post(&format!("/api/v1/{path}"), &self.admin_now(), body).await;
        assert!(status.is_success(), "{answer}");
        answer
    }

    /// Mints a link of alice for a minute with further `fields`, and records the `outcome` of its email.
    async fn email_alice(&self, mut fields: Value, outcome: &str) -> Value {
        (fields["user"], fields["lifetime"]) = ("alice".into(), 60.into());
        let link = self.call("tokens", fields).await;
        let problem = if outcome == "sent" { "" } else { "550 no such user" };
        let email = json!({
            "token": link["token"], "mailed_to": "a@typo", "outcome": outcome, "problem": problem
        });
        self.call("records", json!({ "links": [email] })).await;
        link
    }

    async fn shown(&self, uri: &str) -> String {
        self.page(uri, &self.post_token(&self.admin_now()).await.cookie()).await.body
    }

    async fn warns(&self) -> bool {
        self.shown("/overview").await.contains("The email with a link has failed")
    }

    /// Gives alice a device, and returns its name and the rule that revokes it.
    async fn add_device(&self) -> (String, DownloadRule) {
        self.issue("alice", 100).await;
        let id = self.ledger.copy().state.downloads().iter().next().unwrap().id;
        let rule = DownloadRule::Download { token: id.token.nonce, number: id.number };
        (id.common_name(&UserName::new("alice").unwrap()), rule)
    }
}

#[tokio::test(flavor = "local")]
async fn a_failed_invitation_is_shown_after_the_ledger_has_forgotten_its_link() {
    for (outcome, has_failed) in [("failed", true), ("sent", false), ("unknown", true)] {
        let world = minting_world();
        world.email_alice(json!({}), outcome).await;
        for day in 0..6 {
            world.clock.set(UnixSeconds::new(NOW + 60 + day * DAY_S));
            world.listener.service.note_expired_invitations().await.unwrap();
            world.ledger.register(vec![RegistryChange::WatchConnections]).await.unwrap();

            assert_eq!(world.warns().await, has_failed, "{outcome}, day {day}");
            for uri in ["/overview", "/users", "/users/alice"] {
                let failure =
                    r#"data-failed-to="a@typo" data-failure="The last email, to a@typo, "#;
                assert_eq!(
                    world.shown(uri).await.contains(failure),
                    has_failed,
                    "{uri}, day {day}"
                );
            }
        }
        assert_eq!(world.ledger.copy().state.links().count(), 0);

        world.call("tokens", json!({ "user": "alice" })).await;
        assert!(!world.warns().await, "{outcome}");
    }
}

#[tokio::test(flavor = "local")]
async fn the_failed_email_of_a_user_with_a_device_outlasts_its_link_until_it_is_settled() {
    for (renews, sequel) in [
        (true, "nothing"),
        (false, "nothing"),
        (true, "another link"),
        (false, "another link"),
        (true, "a revocation of the link"),
        (true, "a revocation of the device"),
        (true, "an email that is sent"),
    ] {
        let world = minting_world();
        let (device, rule) = world.add_device().await;
        let mut fields = if renews { json!({ "renews": device }) } else { json!({}) };
        let link = world.email_alice(fields.clone(), "failed").await;
        world.clock.set(UnixSeconds::new(NOW + 1));
        (fields["user"], fields["lifetime"]) = ("alice".into(), 10.into());
        let sent = json!({ "token": link["token"], "mailed_to": "a@b", "outcome": "sent" });
        match sequel {
            "another link" => _ = world.call("tokens", fields).await,
            "a revocation of the link" => {
                world.call("revocations", json!({ "token": link["id"] })).await;
            }
            "a revocation of the device" => world.ledger.end_downloads(rule).await.unwrap(),
            "an email that is sent" => _ = world.call("records", json!({ "links": [sent] })).await,
            _ => {}
        }

        for day in 0..5 {
            world.clock.set(UnixSeconds::new(NOW + 60 + day * DAY_S));
            world.ledger.register(vec![RegistryChange::WatchConnections]).await.unwrap();
            let is_on_own_page = world.shown("/users/alice").await.contains("has failed.");
            let expected = [sequel == "nothing"; 2];
            assert_eq!([world.warns().await, is_on_own_page], expected, "{sequel}, day {day}");
        }
        world.call("revocations", json!({ "user": "alice" })).await;
        assert!(!world.warns().await, "{sequel}");
    }
}

#[tokio::test(flavor = "local")]
async fn a_revocation_ends_the_warning_unless_a_renewal_run_has_made_it() {
    for (renews, is_from_run) in [(false, false), (true, false), (true, true)] {
        let world = minting_world();
        let fields = if renews {
            json!({ "renews": world.add_device().await.0, "exclusive": is_from_run })
        } else {
            json!({})
        };
        let link = world.email_alice(fields, "failed").await;
        assert!(world.warns().await);

        world.call("revocations", json!({ "token": link["id"] })).await;
        assert_eq!(world.warns().await, is_from_run, "{renews}");
        world.call("revocations", json!({ "user": "alice" })).await;
        assert!(!world.warns().await, "{renews}");
    }
}

#[tokio::test(flavor = "local")]
async fn the_renewal_link_of_a_revoked_device_is_no_invitation_and_no_warning() {
    for outcome in ["sent", "failed"] {
        let world = minting_world();
        let (device, rule) = world.add_device().await;
        world.email_alice(json!({ "renews": device, "exclusive": true }), outcome).await;
        world.ledger.end_downloads(rule).await.unwrap();

        assert!(world.shown("/users").await.contains("No valid device"), "{outcome}");
        assert!(world.shown("/overview").await.contains("No invitation is waiting"), "{outcome}");
        assert!(!world.warns().await, "{outcome}");
    }
}

#[tokio::test(flavor = "local")]
async fn settings_revoke_the_links_only_if_they_are_accepted() {
    let world = minting_world();
    world.call("tokens", json!({ "user": "alice" })).await;
    for (role, mut settings, is_accepted) in [
        (AdminRole::Admin, json!({ "until": UnixSeconds::new(NOW) }), false),
        (AdminRole::Admin, json!({ "email": "no address" }), false),
        (AdminRole::Admin, json!({ "account": "no code" }), false),
        (AdminRole::Operator, json!({}), false),
        (AdminRole::Admin, json!({ "until": UnixSeconds::new(NOW + DAY_S) }), true),
    ] {
        settings["revoke_links"] = true.into();
        let (status, answer) =
            world.post("/api/v1/users/alice/settings", &admin(role), settings).await;
        assert_eq!(status.is_success(), is_accepted, "{answer}");
        assert_eq!(world.shown("/tokens").await.contains("No live links"), is_accepted, "{answer}");
    }
}
