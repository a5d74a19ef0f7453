//! Users, their settings and their devices.

use std::sync::atomic::{AtomicI32, Ordering};

use jeton_core::profile::{Fingerprint, Profile, ProfileError};
use jeton_ledger::{DeviceRef, Ledger as _, Note, PkiDevice, RegistryChange};

use super::*;

/// Makes the ledger know a certificate of the PKI.
pub(super) async fn add_pki_device(world: &World, user: &str, serial: &str) {
    let device = DeviceRef::Pki(PkiDevice {
        serial: serial.parse().unwrap(),
        user: user.parse().unwrap(),
        not_after: UnixSeconds::new(2 * NOW),
    });
    let change = RegistryChange::SetLabel { device, label: Note::new("laptop").unwrap() };
    world.ledger.register(vec![change]).await.unwrap();
}

#[tokio::test(flavor = "local")]
async fn a_viewer_sees_no_mail_address() {
    let world = world();
    let body = json!({ "email": "private@example.com" });
    world.post("/api/v1/users/alice/settings", &admin(AdminRole::Admin), body).await;
    for (uri, role, sees) in [
        ("/api/v1/users", AdminRole::Operator, true),
        ("/api/v1/users/alice", AdminRole::Operator, true),
        ("/api/v1/users", AdminRole::Viewer, false),
        ("/api/v1/users/alice", AdminRole::Viewer, false),
        ("/api/v1/activity", AdminRole::Viewer, false),
    ] {
        let (status, answer) = world.get(uri, &admin(role)).await;
        assert_eq!(status, StatusCode::OK);
        assert_eq!(answer.to_string().contains("private@"), sees, "{role} {uri}");
    }
}

#[tokio::test(flavor = "local")]
async fn a_request_changes_only_the_settings_that_it_names() {
    let world = world();
    let bearer = admin(AdminRole::Admin);
    let until = UnixSeconds::new(NOW + 60);
    for (body, status, expected) in [
        (json!({ "until": until }), 200, json!([until, null])),
        (json!({ "email": "a@b.example" }), 200, json!([until, "a@b.example"])),
        (
            json!({ "until": UnixSeconds::new(NOW), "email": null }),
            409,
            json!([until, "a@b.example"]),
        ),
        (json!({ "until": null, "email": "a" }), 400, json!([until, "a@b.example"])),
        (json!({ "until": null }), 200, json!([null, "a@b.example"])),
    ] {
        let answer = world.post("/api/v1/users/alice/settings", &bearer, body.clone()).await;
        assert_eq!(answer.0, status, "{body}");
        let (_, alice) = world.get("/api/v1/users/alice", &bearer).await;
        assert_eq!(json!([alice["until"], alice["email"]]), expected, "{body}");
    }
}

#[tokio::test(flavor = "local")]
async fn sets_all_last_days_of_a_request_or_none() {
    let world = world();
    let bearer = admin(AdminRole::Admin);
    let [past, soon, later] = [NOW, NOW + 60, NOW + 120].map(UnixSeconds::new);
    for (days, status, expected) in [
        ([("ann", soon), ("bob", past)], 409, json!([null, null])),
        ([("ann", soon), ("b  ob", soon)], 409, json!([null, null])),
        ([("ann", soon), ("bob", later)], 200, json!([soon, later])),
        ([("bob", later), ("bob", soon)], 200, json!([soon, soon])),
    ] {
        let days = days.map(|(user, until)| json!({ "user": user, "until": until }));
        let answer = world.post("/api/v1/last-days", &bearer, json!({ "last_days": days })).await;
        assert_eq!(answer.0, status, "{days:?}");
        let (_, ann) = world.get("/api/v1/users/ann", &bearer).await;
        let (_, bob) = world.get("/api/v1/users/bob", &bearer).await;
        assert_eq!(json!([ann["until"], bob["until"]]), expected, "{days:?}");
    }
}

#[tokio::test(flavor = "local")]
async fn an_unknown_name_leads_to_the_user_whose_name_is_nearly_the_same() {
    let world = world();
    for user in ["rosa.bianchi", "pc1"] {
        world.issue(user, 100).await;
    }
    for (name, listed, meant) in
        [("rosa.bianci", 0, Some("rosa.bianchi")), ("rosa.bianchi", 1, None), ("pc2", 0, None)]
    {
        let uri = format!("/api/v1/users?related={name}");
        let (_, list) = world.get(&uri, &admin(AdminRole::Viewer)).await;
        assert_eq!(list["users"].as_array().unwrap().len(), listed, "{name}");
        assert_eq!(list["did_you_mean"]["user"].as_str(), meant, "{name}");
    }
}

#[tokio::test(flavor = "local")]
async fn a_pasted_name_leads_to_its_address() {
    let world = world();
    for (name, address) in
        [("Anna+%3Canna@example.com%3E", Some("anna@example.com")), ("anna@example.com", None)]
    {
        let uri = format!("/api/v1/users?related={name}");
        let (_, list) = world.get(&uri, &admin(AdminRole::Viewer)).await;
        assert_eq!(list["pasted_address"].as_str(), address, "{name}");
    }
}

/// Profiles whose directory disappears after this many views of the users.
#[derive(Debug)]
struct VanishingProfiles(Arc<AtomicI32>);

impl ProfileSource for VanishingProfiles {
    fn users(&self) -> Result<Vec<UserName>, ProfileError> {
        Ok(Vec::new())
    }

    fn possible_users(&self, _: &mut Fingerprint) -> Result<Vec<UserName>, ProfileError> {
        if self.0.fetch_sub(1, Ordering::SeqCst) <= 0 {
            return Err(ProfileError::NotADirectory { path: "profiles".into() });
        }
        Ok(Vec::new())
    }

    fn load(
        &self,
        user: &UserName,
        kind: ProfileKind,
        now: UnixSeconds,
    ) -> Result<Profile, ProfileError> {
        FakeProfiles::default().load(user, kind, now)
    }
}

#[tokio::test(flavor = "local")]
async fn a_revoked_device_gets_its_verdict_even_if_the_links_cannot_be_read_again() {
    for listings in [i32::MAX, 1] {
        let left = Arc::new(AtomicI32::new(i32::MAX));
        let world = world_with(Box::new(VanishingProfiles(Arc::clone(&left))));
        add_pki_device(&world, "root", "0A").await;
        let (bearer, link) =
            (admin(AdminRole::Admin), claims(Purpose::Profile(Default::default())));
        world.post("/api/v1/records", &bearer, json!({ "tokens": [token(&link)] })).await;

        left.store(listings, Ordering::SeqCst);
        let body = json!({ "device": "0A" });
        let (status, answer) = world.post("/api/v1/devices/revocations", &bearer, body).await;
        assert_eq!(status, StatusCode::OK, "{answer}");
        assert!(answer["verdict"].is_string(), "{answer}");
        assert_eq!(answer["links"], json!([link.nonce]), "{answer}");
    }
}
