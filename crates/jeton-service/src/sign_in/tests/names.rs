//! Which name a new account gets.

use jeton_ledger::IndexGap;
use jeton_openvpn::findings::ServerNames;

use super::*;
use crate::sign_in::names::choose_name;
use crate::sign_in::provider_identity::ProviderAccount;

fn server() -> ServerNames {
    let users = ["Mira", "paul", "Twin", "twin"].map(user).into();
    ServerNames { users, reserved: vec![user("server"), user("DEFAULT")], is_complete: true }
}

/// Returns the name, or the obstacle in brackets.
fn choice(
    world: &World,
    settings: &SignInSettings,
    server: &ServerNames,
    claims: &Value,
) -> String {
    let account = ProviderAccount::new(object(claims), settings).unwrap();
    match choose_name(&account, &world.ledger.copy().state, server, NOW) {
        Ok(name) => name.as_str().to_owned(),
        Err(SignInRefusal::NeedsApproval(NameObstacle::Taken(_), _)) => "(Taken)".to_owned(),
        Err(SignInRefusal::NeedsApproval(obstacle, _)) => format!("({obstacle:?})"),
        Err(refusal) => format!("({refusal:?})"),
    }
}

fn adopting() -> SignInSettings {
    SignInSettings { adopt_existing: true, ..example_settings() }
}

#[tokio::test]
async fn no_account_takes_a_known_name_by_case_or_looks() {
    let world = world();
    world.bind("other", "bound").await;
    world.block("Gone").await;
    for name in ["kiosk", "Rene\u{301}"] {
        world.ledger.permit(user(name), true).await.unwrap();
    }

    for (claimed, by_default, with_adoption) in [
        ("New.User@Example.com", "new.user@example.com", "new.user@example.com"),
        ("ZOE\u{308}", "zo\u{eb}", "zo\u{eb}"),
        ("o'neil+x#EXT#", "o'neil+x#ext#", "o'neil+x#ext#"),
        ("mira", "(Taken)", "Mira"),
        ("KIOSK", "(Taken)", "kiosk"),
        ("ren\u{e9}", "(Taken)", "Rene\u{301}"),
        ("rene", "(Taken)", "(Taken)"),
        ("Bound", "(Taken)", "(Taken)"),
        ("twin", "(Taken)", "(Taken)"),
        ("server", "(Taken)", "(Taken)"),
        ("default", "(Taken)", "(Taken)"),
        ("gone", "(Taken)", "(Taken)"),
        ("CLI", "(Taken)", "(Taken)"),
        ("S\u{f8}ren", "s\u{f8}ren", "s\u{f8}ren"),
        ("\u{141}ukasz", "\u{142}ukasz", "\u{142}ukasz"),
        ("gro\u{df}", "gro\u{df}", "gro\u{df}"),
        ("pau\u{142}", "(Taken)", "(Taken)"),
        ("m\u{131}ra", "(Taken)", "(Taken)"),
        ("g0ne", "(Taken)", "(Taken)"),
        ("rnira", "(Taken)", "(Taken)"),
        ("pau1", "(Taken)", "(Taken)"),
        ("m\u{ed}ra", "(Taken)", "(Taken)"),
        // The Kelvin sign, whose lower case is k.
        ("\u{212a}iosk", "(Unusable)", "(Unusable)"),
    ] {
        let claims = member("1", claimed);
        assert_eq!(
            choice(&world, &example_settings(), &server(), &claims),
            by_default,
            "{claimed}"
        );
        assert_eq!(choice(&world, &adopting(), &server(), &claims), with_adoption, "{claimed}");
    }
}

#[tokio::test]
async fn an_account_that_may_belong_to_a_known_user_needs_the_code() {
    let world = world();
    world.bind("other", "anna@a.test").await;
    let address = |name, email: &str| RegistryChange::SetEmail {
        user: user(name),
        email: email.parse().ok(),
    };
    let changes = vec![
        address("jd", "john.doe@a.test"),
        address("anna@a.test", "desk@a.test"),
        address("paul@b.test", "p@b.test"),
        RegistryChange::SetLastDay { user: user("left"), until: Some(NOW) },
    ];
    world.ledger.register(changes).await.unwrap();

    for (claimed, email, by_default, with_adoption) in [
        ("mira@a.test", "", "(Taken)", "(Taken)"),
        ("anna", "", "(Taken)", "(Taken)"),
        ("anna@b.test", "", "anna@b.test", "anna@b.test"),
        ("mira-laptop", "", "mira-laptop", "mira-laptop"),
        ("server@a.test", "", "server@a.test", "server@a.test"),
        ("John.Doe@a.test", "", "(Taken)", "(Taken)"),
        ("e1234", "john.doe@a.test", "(Taken)", "(Taken)"),
        ("e1234", "mira@a.test", "(Taken)", "(Taken)"),
        ("e1234", "desk@a.test", "e1234", "e1234"),
        ("paul", "john.doe@a.test", "(Taken)", "paul"),
        ("left", "", "(Taken)", "(Taken)"),
    ] {
        let claims = changed(&member("1", claimed), &json!({ "email": email }));
        let found =
            [example_settings(), adopting()].map(|it| choice(&world, &it, &server(), &claims));
        assert_eq!(found, [by_default, with_adoption], "{claimed} {email}");
    }
}

#[test]
fn refuses_names_that_could_imitate_or_break_something() {
    let world = world();
    let long = "x".repeat(56);
    for claimed in [
        "",
        "mir\u{430}",
        "\u{ff4d}ira",
        "mi\u{200b}ra",
        "mira ",
        "CORP\\mira",
        "../x",
        "-x",
        "=1+1",
        "<b>",
        "a\nb",
        "paul.4f3c2a10",
        "paul.pki-1",
        "jeton  doctor",
        &long,
    ] {
        let found = choice(&world, &adopting(), &server(), &member("1", claimed));
        assert_eq!(found, "(Unusable)", "{claimed:?}");
    }
}

#[test]
fn an_unverified_address_is_no_name() {
    let world = world();
    for (claim, verified, expected) in [
        ("email", json!(true), "a@b.test"),
        ("email", Value::Null, "(Unverified)"),
        ("preferred_username", json!(false), "(Unverified)"),
        ("preferred_username", Value::Null, "login@b.test"),
        ("upn", json!(true), "(Missing)"),
    ] {
        let settings = SignInSettings { name_claim: claim.into(), ..example_settings() };
        let mail = json!({ "email": "a@b.test", "email_verified": verified });
        let claims = changed(&member("1", "login@b.test"), &mail);
        assert_eq!(choice(&world, &settings, &server(), &claims), expected, "{claim} {verified}");
    }
}

#[tokio::test]
async fn gives_no_name_while_known_names_may_be_missing() {
    let world = world();
    let claims = member("1", "new");
    let unread = ServerNames::default();
    assert_eq!(choice(&world, &adopting(), &unread, &claims), "(ServerUnreadable)");

    let gap = IndexGap { from: NOW, until: NOW, expires_at: NOW.plus(DAY) };
    world.ledger.change_access(AccessChange::Gap(gap)).await.unwrap();
    assert_eq!(choice(&world, &adopting(), &server(), &claims), "(AfterRestore)");
    world.ledger.change_access(AccessChange::AcknowledgeLoss).await.unwrap();
    assert_eq!(choice(&world, &adopting(), &server(), &claims), "new");
}

#[test]
fn a_code_survives_retyping_but_no_wrong_digit() {
    let code = AccountCode(AccountHash::new(ISSUER, "1"));
    let text = code.to_string();
    assert_eq!(text.to_uppercase().replace('-', " ").parse(), Ok(code));
    for (at, digit) in text.char_indices().filter(|(_, digit)| *digit != '-') {
        let mut wrong = text.clone();
        wrong.replace_range(at..=at, if digit == '0' { "1" } else { "0" });
        assert!(wrong.parse::<AccountCode>().is_err(), "{wrong}");
        assert!(text[..at].parse::<AccountCode>().is_err());
    }
}
