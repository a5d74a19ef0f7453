//! Which devices the API refuses to renew.

use jeton_access::people::sources::PeopleSettings;
use jeton_core::profile::{Profile, ProfileError};
use jeton_ledger::{DownloadRule, PkiDevice, RegistryChange, RevocationCause};
use jeton_openvpn::findings::UserRules;

use super::people::add_pki_device;
use super::*;

/// Profiles as they are where each device gets a certificate of its own.
#[derive(Debug, Default)]
struct ForAnyUser(FakeProfiles);

impl ProfileSource for ForAnyUser {
    fn users(&self) -> Result<Vec<UserName>, ProfileError> {
        self.0.users()
    }

    fn load(
        &self,
        user: &UserName,
        kind: ProfileKind,
        now: UnixSeconds,
    ) -> Result<Profile, ProfileError> {
        self.0.load(user, kind, now)
    }

    fn files(&self, user: &UserName, kind: ProfileKind) -> Vec<std::path::PathBuf> {
        self.0.files(user, kind)
    }

    fn serves_any_user(&self) -> bool {
        true
    }
}

fn issuing_world() -> World {
    let world = world_with(Box::new(ForAnyUser::default()));
    let minter = Minter::new(&key(KeyPurpose::Profile), "https://vpn.example.com".parse().unwrap());
    world.listener.service.mint_with(Some(minter));
    world
}

impl World {
    async fn only_device(&self, user: &str) -> Value {
        let uri = format!("/api/v1/users/{user}");
        self.get(&uri, &admin(AdminRole::Viewer)).await.1["devices"][0]["name"].take()
    }

    /// Asks for a link that renews the device of `user`. Returns the code of the refusal, if any.
    async fn renew(&self, user: &str) -> Value {
        let request = json!({ "user": user, "renews": self.only_device(user).await });
        self.post("/api/v1/tokens", &admin(AdminRole::Admin), request).await.1["error"]["code"]
            .clone()
    }
}

#[tokio::test(flavor = "local")]
async fn refuses_a_renewal_whose_certificate_would_escape_a_rule() {
    let world = issuing_world();
    add_pki_device(&world, "olga", "01").await;
    add_pki_device(&world, "mira", "02").await;
    let user_rules = vec![UserRules::from_files([("olga", "push x")])];
    let settings = PeopleSettings { user_rules, ..PeopleSettings::default() };
    world.listener.service.people_sources.settings.store(Arc::new(settings));
    assert_eq!(world.renew("olga").await, "name_rule");
    assert_eq!(world.renew("mira").await, Value::Null);

    let offline = Claims {
        user: UserName::new("olga").unwrap(),
        ..claims(Purpose::Profile(ProfileKind::UserLocked))
    };
    let link = json!({ "token": token(&offline), "renews": world.only_device("olga").await });
    let request = json!({ "links": [link] });
    let (_, answer) = world.post("/api/v1/records", &admin(AdminRole::Admin), request).await;
    assert_eq!(answer["error"]["code"], "name_rule");
}

#[tokio::test(flavor = "local")]
async fn refuses_to_renew_a_revoked_device() {
    let world = issuing_world();
    world.issue("alice", 100).await;
    add_pki_device(&world, "olga", "01").await;
    for user in ["alice", "olga"] {
        assert_eq!(world.renew(user).await, Value::Null, "{user}");
    }

    let issued = world.ledger.copy().state.downloads().iter().next().unwrap().id;
    let older = PkiDevice {
        serial: "01".parse().unwrap(),
        user: "olga".parse().unwrap(),
        not_after: UnixSeconds::new(2 * NOW),
    };
    let rule = DownloadRule::Download { token: issued.token.nonce, number: issued.number };
    world.ledger.end_downloads(rule).await.unwrap();
    let request =
        RegistryChange::RevokeInPki { certificate: older, cause: RevocationCause::Device };
    world.ledger.register(vec![request]).await.unwrap();
    for user in ["alice", "olga"] {
        assert_eq!(world.renew(user).await, "needless_renewal", "{user}");
    }
    // Only the unlimited link of alice's first download still works.
    assert_eq!(world.get("/api/v1/tokens", &admin(AdminRole::Viewer)).await.1["total"], 1);
}
