//! What a refused person and an administrator are told.

use super::*;

impl World {
    /// Returns why `jeton sign-in test` refuses an account; an empty text if it admits the account.
    async fn tested(&self, claims: &Value) -> String {
        let callback = self.visit(&self.minting.begin_test().await.unwrap().address, claims);
        assert!(self.ask(AccountRequest::FinishTest(callback)).await.is_ok());
        self.minting.latest_test().unwrap().result.unwrap().refusal.unwrap_or_default()
    }
}

fn admitting(rule: &str) -> SignInSettings {
    SignInSettings { users: vec![rule.parse().unwrap()], roles: Vec::new(), ..example_settings() }
}

#[tokio::test]
async fn the_test_names_the_cause_of_each_refusal() {
    let world = world();
    world.block("j.smith").await;
    let name = |name: &str| json!({ "preferred_username": name });
    for (rule, changes, expected) in [
        ("group:vpn", json!({ "groups": ["/vpn"] }), "its claim `groups` does not contain \"vpn\""),
        ("group:vpn", json!({ "groups": null }), "it has no claim `groups`"),
        ("subject:2", json!({}), "no `subject:` rule has its claim `sub`"),
        ("domain:a.test", json!({}), "no email address"),
        ("domain:a.test", json!({ "email": "x@a.test" }), "`xms_edov`"),
        ("domain:a.test", json!({ "email": "x@b.test" }), "its domain is \"b.test\""),
        ("domain:a.test", json!({ "hd": "b.test" }), "its domain is \"b.test\""),
        ("group:vpn", json!({ "aud": ["jeton", "17", "18"] }), r#"["17", "18"]"#),
        ("group:vpn", json!({ "preferred_username": null }), "`sign_in.name_claim`"),
        ("group:vpn", name(&"x".repeat(59)), "it has 59 bytes"),
        ("group:vpn", name("j.smith"), "this may be j.smith (blocked)"),
        ("group:vpn", name("j.smith"), "--adopt"),
    ] {
        world.configure(admitting(rule));
        let told = world.tested(&changed(&member("1", "mira"), &changes)).await;
        assert!(told.contains(expected), "{rule} {changes}: {told}");
    }
}

#[tokio::test]
async fn trust_email_gives_a_name_a_domain_and_an_address_for_reminders() {
    let world = world();
    let mail = json!({ "email": "olaf@a.test", "email_verified": false });
    let claims = changed(&member("1", "olaf@a.test"), &mail);
    for rule in ["group:vpn", "domain:a.test"] {
        world.configure(admitting(rule));
        assert!(world.tested(&claims).await.contains("`sign_in.trust_email = true`"), "{rule}");
    }

    world.configure(SignInSettings { trust_email: true, ..admitting("domain:a.test") });
    assert!(world.sign_in(&claims).await.is_ok());
    let state = world.ledger.copy().state;
    let stored = &state.registry().user(&user("olaf@a.test")).unwrap().email;
    assert_eq!(*stored, "olaf@a.test".parse().ok());
}

#[tokio::test]
async fn a_refusal_names_the_account() {
    let world = world();
    let outsider = changed(&member("1", "adm-dora\n"), &json!({ "groups": [] }));
    let (attempt, callback) = world.begin(&outsider).await.unwrap();
    let answer = world.ask(AccountRequest::Finish(attempt, callback)).await;
    let Ok(AccountAnswer::Refused(refused)) = answer else { panic!("no account") };
    assert_eq!(refused.account.as_deref(), Some("adm-dora\u{fffd}"));
}
