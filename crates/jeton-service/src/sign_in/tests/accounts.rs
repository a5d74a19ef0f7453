//! Bindings, sessions and devices. Each request of a user goes through the node that relays.

use std::assert_matches;

use futures_util::future::join_all;
use jeton_core::os::random;
use jeton_core::token::AdminRole;
use jeton_ledger::{Note, Platform, RequestId, Revocation};
use jeton_redeem::{Attempt, Delivery, Intent, Refusal};

use super::*;

impl World {
    async fn change(
        &self,
        session: &SessionText,
        change: AccountChange,
    ) -> Result<AccountAnswer, SignInRefusal> {
        self.ask(AccountRequest::Change(session.clone(), change)).await
    }

    async fn link(
        &self,
        session: &SessionText,
        replaces: Option<&str>,
    ) -> Result<String, SignInRefusal> {
        let label = Note::new("phone").unwrap();
        let change = AccountChange::Add { label, replaces: replaces.map(Into::into) };
        let AccountAnswer::GoTo(path) = self.change(session, change).await? else {
            panic!("no link")
        };
        Ok(path.strip_prefix("/t/").unwrap().to_owned())
    }

    async fn download(&self, token: &str) -> Result<Delivery, Refusal> {
        self.redeem(token, Intent::Spend(RequestId(random::bytes().unwrap()))).await
    }

    async fn redeem(&self, token: &str, intent: Intent) -> Result<Delivery, Refusal> {
        let attempt = Attempt {
            token,
            client: CLIENT,
            intent,
            public_key: None,
            platform: Platform::Ios,
            is_import: false,
        };
        self.redeemer.redeem(attempt).await.map_err(|refused| refused.refusal)
    }

    async fn device_names(&self, session: &SessionText) -> Vec<String> {
        self.show(session).await.unwrap().devices.into_iter().map(|device| device.name).collect()
    }

    async fn operator(&self, name: &str, group: &str) -> Result<OperatorAccount, SignInRefusal> {
        let attempt = SignInAttempt::begin("").unwrap();
        let address = self.minting.begin_operator(&attempt, String::new()).await?;
        let callback =
            self.visit(&address, &changed(&member("1", name), &json!({ "groups": group })));
        let finished = self.minting.finish_operator(attempt, callback, String::new(), CLIENT).await;
        finished.map_err(|refused| refused.refusal)
    }
}

#[tokio::test]
async fn only_the_subject_finds_a_user_and_never_a_name_or_address() {
    let world = world();
    let mail = json!({ "email": "mira@a.test", "email_verified": true });
    for (subject, claimed, expected) in [
        ("a", "Mira", Some("mira")),
        ("b", "paul", Some("paul")),
        ("b", "mira", Some("paul")),
        ("a", "renamed", Some("mira")),
        ("A", "mira", None),
    ] {
        let found = match world.sign_in(&changed(&member(subject, claimed), &mail)).await {
            Ok(session) => Some(world.show(&session).await.unwrap().user),
            Err(_) => None,
        };
        assert_eq!(found, expected.map(user), "{subject} {claimed}");
    }
}

#[tokio::test]
async fn the_stored_login_follows_the_account_and_the_name_stays() {
    let world = world();
    for login in ["tfalk", "TSommer", "tfalk"] {
        let session = world.sign_in(&member("1", login)).await.unwrap();
        assert_eq!(world.show(&session).await.unwrap().user, user("tfalk"));
        assert_eq!(world.ledger.copy().state.user_facts(&user("tfalk")).login, Some(user(login)));
    }
}

#[tokio::test]
async fn the_stored_address_follows_the_account_within_its_domain() {
    let world = world();
    for (email, verified, expected) in [
        ("unverified@a.test", false, None),
        ("first@a.test", true, Some("first@a.test")),
        ("married@a.test", true, Some("married@a.test")),
        ("unverified@a.test", false, Some("married@a.test")),
        ("other@b.test", true, Some("married@a.test")),
    ] {
        let mail = json!({ "email": email, "email_verified": verified });
        assert!(world.sign_in(&changed(&member("1", "mira"), &mail)).await.is_ok());
        let stored =
            world.ledger.copy().state.registry().user(&user("mira")).unwrap().email.clone();
        assert_eq!(stored, expected.map(|it| it.parse().unwrap()), "{email}");
    }
}

#[tokio::test]
async fn a_race_for_a_name_and_its_look_alikes_has_one_winner() {
    let world = world();
    let names = ["mira", "MIRA", "rnira", "m\u{ed}ra"].into_iter().cycle().take(16);
    let claims: Vec<_> =
        names.enumerate().map(|(at, name)| member(&at.to_string(), name)).collect();
    let results = join_all(claims.iter().map(|claims| world.sign_in(claims))).await;
    assert_eq!((results.iter().flatten().count(), world.known_users()), (1, 1));
}

#[tokio::test]
async fn an_administrator_can_bind_a_name_to_a_new_account() {
    let world = world();
    let old = world.sign_in(&member("old", "mira")).await.unwrap();
    let taken = NameObstacle::Taken(user("mira"));
    let expected = SignInRefusal::NeedsApproval(taken, AccountHash::new(ISSUER, "new"));
    assert_eq!(world.sign_in(&member("new", "mira")).await.err(), Some(expected));

    world.ledger.register(vec![RegistryChange::UnbindAccount(user("mira"))]).await.unwrap();
    world.bind("new", "mira").await;
    let new = world.sign_in(&member("new", "mira")).await.unwrap();
    assert_eq!(world.show(&new).await.unwrap().user, user("mira"));
    assert_eq!(world.show(&old).await.err(), Some(SignInRefusal::SessionEnded));
}

#[tokio::test]
async fn an_account_outside_the_rules_and_a_test_store_nothing() {
    let world = world();
    let outsider = changed(&member("1", "mira"), &json!({ "groups": ["it"] }));
    assert_eq!(world.sign_in(&outsider).await.err(), Some(SignInRefusal::NotAdmitted));
    assert_eq!(world.operator("mira", "vpn").await.err(), Some(SignInRefusal::NotAdmitted));

    let callback = world.visit(&world.minting.begin_test().await.unwrap().address, &outsider);
    assert!(matches!(
        world.ask(AccountRequest::FinishTest(callback)).await,
        Ok(AccountAnswer::Done)
    ));
    let result = world.minting.latest_test().unwrap().result.unwrap();
    assert_eq!((result.is_user, result.role), (false, Some(AdminRole::Admin)));
    assert_eq!((result.user, result.refusal), (Some(user("mira")), None));
    assert_eq!(world.known_users(), 0);
}

#[tokio::test]
async fn a_session_ends_with_time_sign_out_and_each_loss_of_access() {
    for cause in ["time", "sign-out", "block", "other case", "key", "last day"] {
        let world = world();
        let session = world.sign_in(&member("1", "mira")).await.unwrap();
        world.clock.set(NOW.plus(899));
        assert!(world.show(&session).await.is_ok());
        match cause {
            "time" => world.clock.set(NOW.plus(900)),
            "sign-out" => drop(world.ask(AccountRequest::SignOut(session.clone())).await),
            "block" => {
                world.block("mira").await;
                world.ledger.change_access(AccessChange::Unblock(user("mira"))).await.unwrap();
            }
            "other case" => world.block("Mira").await,
            "key" => world.ledger.revoke(Revocation::Key(minter().key_id())).await.unwrap(),
            _ => {
                let change = RegistryChange::SetLastDay { user: user("mira"), until: Some(NOW) };
                world.ledger.register(vec![change]).await.unwrap();
            }
        }
        assert_eq!(world.link(&session, None).await, Err(SignInRefusal::SessionEnded), "{cause}");
    }
}

#[tokio::test]
async fn an_operator_evades_no_block_and_keeps_no_role_of_old_settings() {
    let world = world();
    assert!(world.minting.admits_operators() && !world.relaying.admits_operators());
    let operator = world.operator("helga", "helpdesk").await.unwrap();
    let is_admitted = || world.minting.still_admits(&operator, &world.ledger.copy().state);
    world.configure(SignInSettings { roles: Vec::new(), ..example_settings() });
    assert!(!is_admitted());
    world.configure(example_settings());
    assert!(is_admitted());

    world.block("helga").await;
    assert!(!is_admitted());
    assert_eq!(world.operator("renamed", "helpdesk").await.err(), Some(SignInRefusal::Blocked));
}

#[tokio::test]
async fn the_limit_is_exact_and_a_replacement_stays_within_it() {
    let world = world();
    let session = world.sign_in(&member("1", "mira")).await.unwrap();
    let links = join_all((0..5).map(|_| world.link(&session, None))).await;
    let links: Vec<_> = links.into_iter().map(Result::unwrap).collect();
    for link in &links[..3] {
        assert_eq!(world.download(link).await.unwrap().valid_until, Some(NOW.plus(20 * DAY)));
    }
    assert_matches!(world.download(&links[3]).await, Err(Refusal::DeviceLimit));
    assert_matches!(world.redeem(&links[3], Intent::Look).await, Err(Refusal::DeviceLimit));
    assert_eq!(world.link(&session, None).await, Err(SignInRefusal::DeviceLimit));

    let before = world.device_names(&session).await;
    let first = world.link(&session, Some(&before[0])).await.unwrap();
    let second = world.link(&session, Some(&before[0])).await.unwrap();
    assert_eq!(world.device_names(&session).await, before);
    assert!(world.redeem(&second, Intent::Look).await.is_ok());
    assert!(world.download(&first).await.is_ok());
    assert_matches!(world.redeem(&second, Intent::Look).await, Err(Refusal::DeviceLimit));
    assert_matches!(world.download(&second).await, Err(Refusal::DeviceLimit));
    let after = world.device_names(&session).await;
    assert!(after.len() == 3 && !after.contains(&before[0]), "{after:?}");

    assert!(
        world.change(&session, AccountChange::Revoke { device: before[1].clone() }).await.is_ok()
    );
    assert!(world.download(&links[3]).await.is_ok(), "the refusal has spent no use");
}

#[tokio::test]
async fn a_user_neither_sees_nor_changes_the_device_of_another_user() {
    let world = world();
    let mira = world.sign_in(&member("1", "mira")).await.unwrap();
    let paul = world.sign_in(&member("2", "paul")).await.unwrap();
    assert!(world.download(&world.link(&mira, None).await.unwrap()).await.is_ok());
    assert_eq!(world.device_names(&paul).await, [""; 0]);

    let device = world.device_names(&mira).await.remove(0);
    for change in [
        AccountChange::Add { label: Note::default(), replaces: Some(device.clone()) },
        AccountChange::Rename { device: device.clone(), label: Note::default() },
        AccountChange::Revoke { device },
    ] {
        assert_eq!(world.change(&paul, change.clone()).await.err(), Some(SignInRefusal::NoDevice));
        assert!(world.change(&mira, change).await.is_ok());
    }
}

#[tokio::test]
async fn signing_out_revokes_the_links_of_all_sessions_until_the_end_of_its_own() {
    for signs_out_after in [899, 900] {
        let world = world();
        let session = world.sign_in(&member("1", "mira")).await.unwrap();
        world.clock.set(NOW.plus(1));
        let elsewhere = world.sign_in(&member("1", "mira")).await.unwrap();
        world.clock.set(NOW.plus(899));
        assert!(world.download(&world.link(&session, None).await.unwrap()).await.is_ok());
        let unused = world.link(&session, None).await.unwrap();
        let other = world.link(&elsewhere, None).await.unwrap();

        world.clock.set(NOW.plus(signs_out_after));
        drop(world.ask(AccountRequest::SignOut(session.clone())).await);
        for link in [unused, other] {
            assert_matches!(world.download(&link).await, Err(Refusal::Revoked));
        }

        world.clock.set(NOW.plus(900));
        let later = world.link(&elsewhere, None).await.unwrap();
        drop(world.ask(AccountRequest::SignOut(session)).await);
        assert!(world.download(&later).await.is_ok());
        assert_eq!(world.device_names(&elsewhere).await.len(), 2);
    }
}

#[tokio::test]
async fn the_list_marks_a_short_lived_device_as_due_without_asking_for_a_successor() {
    let world = world();
    let session = world.sign_in(&member("1", "mira")).await.unwrap();
    assert!(world.download(&world.link(&session, None).await.unwrap()).await.is_ok());
    let device = world.show(&session).await.unwrap().devices.remove(0);
    // Its 20 days have just begun, and no server reports connections.
    assert!(device.is_due && !device.needs_new_profile && !device.has_never_connected);
}

#[tokio::test]
async fn revoking_a_device_twice_succeeds_twice() {
    let world = world();
    let session = world.sign_in(&member("1", "mira")).await.unwrap();
    assert!(world.download(&world.link(&session, None).await.unwrap()).await.is_ok());
    let device = world.device_names(&session).await.remove(0);
    for _ in 0..2 {
        let revoke = AccountChange::Revoke { device: device.clone() };
        assert!(matches!(world.change(&session, revoke).await, Ok(AccountAnswer::Done)));
    }
    assert_eq!(world.link(&session, Some(&device)).await, Err(SignInRefusal::NoDevice));
}
