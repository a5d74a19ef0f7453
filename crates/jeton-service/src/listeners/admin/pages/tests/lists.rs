//! Searching, sorting and turning the pages of the lists.

use jeton_access::activity::{EmailFacts, LinkAction, LinkStep};
use jeton_ledger::{EmailOutcome, EmailUpdate, RegistryChange};
use serde_json::json;

use super::*;

/// Returns a world in which each user has devices that expire after these days, and an event.
async fn office() -> World {
    let world = world();
    for (user, days) in [("Zoe", vec![300]), ("anna", vec![200]), ("joanna", vec![100, 400])] {
        for days in days {
            world.issue(user, days).await;
        }
        let kind =
            EventKind::Account { user: UserName::new(user).unwrap(), did: "signed in".to_owned() };
        world.listener.service.activity.record(Event::new(UnixSeconds::new(NOW), None, kind));
    }
    world
}

/// Returns the users that the rows of a list link to.
fn users_in(body: &str) -> Vec<&str> {
    let rows = body.split("<tbody").nth(1).unwrap_or_default();
    rows.split("\"><bdi>").skip(1).map(|rest| rest.split('<').next().unwrap()).collect()
}

#[tokio::test(flavor = "local")]
async fn each_list_is_searched_by_a_part_and_sorted() {
    let world = office().await;
    let cookie = world.signed_in(AdminRole::Viewer).await;
    for (uri, expected) in [
        ("/users", "alice anna joanna Zoe"),
        ("/users?sort=-user", "Zoe joanna anna alice"),
        ("/users?sort=-devices&q=ANN", "joanna anna"),
        ("/users?page=99&q=zo", "Zoe"),
        ("/downloads?q=nna", "anna joanna joanna"),
        ("/downloads?sort=expires", "joanna anna Zoe joanna"),
        ("/downloads?user=anna", "anna"),
        ("/tokens?sort=user", "anna joanna Zoe"),
        ("/tokens?sort=-user&q=anna", "joanna anna"),
        ("/tokens?q=5a5a5a5a", "Zoe"),
        ("/activity?event=account", "joanna anna Zoe"),
        ("/activity?event=account&sort=when", "Zoe anna joanna"),
        ("/activity?q=anna&sort=user", "anna joanna"),
    ] {
        let body = world.page(uri, &cookie).await.body;
        assert_eq!(users_in(&body).join(" "), expected, "{uri}");
    }
    let too_long =
        world.page(&format!("/users?q={}", "a ".repeat(65).replace(' ', "+")), &cookie).await;
    assert_eq!(too_long.status, StatusCode::BAD_REQUEST);
}

#[tokio::test(flavor = "local")]
async fn headers_pages_and_the_form_keep_what_the_reader_has_chosen() {
    let (world, cookie) = signed_in(AdminRole::Viewer).await;
    for number in 0..101 {
        world.record(&format!("user{number:03}"), "").await;
    }
    let body = world.page("/users?state=invited&q=user&sort=-user&page=2", &cookie).await.body;
    assert_eq!(users_in(&body).first(), Some(&"user050"));
    let body = body.replace("&#38;", "&");
    for expected in [
        "101 users",
        "Page 2 of 3",
        r#"href="/users?state=invited&q=user&sort=-user" rel="prev""#,
        r#"href="/users?state=invited&q=user&sort=-user&page=3" rel="next""#,
        r#"aria-sort="descending"><a href="/users?state=invited&q=user">"#,
        r#"<a href="/users?state=invited&q=user&sort=-seen">"#,
        r#"<input type="hidden" name="sort" value="-user">"#,
    ] {
        assert!(body.contains(expected), "{expected}: {body}");
    }
}

/// Otherwise a viewer could guess an address letter by letter.
#[tokio::test(flavor = "local")]
async fn a_search_finds_a_mail_address_only_for_those_who_may_see_it() {
    let world = world();
    let email = "secret@example.com".parse().ok();
    let change = RegistryChange::SetEmail { user: UserName::new("alice").unwrap(), email };
    world.ledger.register(vec![change]).await.unwrap();
    let (operator, user) = (UserName::new("root").unwrap(), UserName::new("alice").unwrap());
    let (to, problem) = ("secret@example.com".parse().ok(), Some("no secret@ here".to_owned()));
    let email = Some(EmailFacts { to, outcome: EmailOutcome::Failed, problem });
    let id = Nonce::new(Batch([7; 4]), [7; 12]);
    let link = LinkAction { step: LinkStep::Emailed, id, user: user.clone(), kind: None, email };
    let (user, did) = (Some(user), link.into());
    let kind = EventKind::Operation { operator, role: AdminRole::Admin, user, did };
    world.listener.service.activity.record(Event::new(UnixSeconds::new(NOW), None, kind));

    for role in [AdminRole::Viewer, AdminRole::Operator] {
        let cookie = world.signed_in(role).await;
        for uri in ["/users?q=secret", "/activity?q=secret"] {
            let body = world.page(uri, &cookie).await.body;
            assert_eq!(users_in(&body).contains(&"alice"), role == AdminRole::Operator, "{uri}");
        }
    }
}

#[tokio::test(flavor = "local")]
async fn a_device_is_found_by_its_name_in_the_log_of_the_vpn_server() {
    let world = office().await;
    let cookie = world.signed_in(AdminRole::Viewer).await;
    let state = world.ledger.copy().state;
    let name = state.downloads().iter().find(|it| it.user.as_str() == "Zoe").unwrap().common_name();
    for typed in [&name, &name["Zoe.".len()..], &format!("{name}/192.0.2.7:50123")] {
        for list in ["/users", "/downloads"] {
            let body = world.page(&format!("{list}?q={typed}"), &cookie).await.body;
            assert_eq!(users_in(&body), ["Zoe"], "{list} {typed}");
        }
    }
}

#[tokio::test(flavor = "local")]
async fn a_failed_email_is_shown_and_found_by_its_address() {
    let world = world();
    for user in ["bob", "cleo"] {
        world.record(user, "").await;
    }
    let links = world.ledger.tokens(&TokenQuery::default(), UnixSeconds::new(NOW)).tokens;
    for (link, outcome) in links.iter().zip([EmailOutcome::Failed, EmailOutcome::Sent]) {
        let to = format!("secret-{}@example.com", outcome.as_str()).parse().unwrap();
        let (token, problem) = (link.token.record.token, Note::default());
        let update = EmailUpdate { token, to, outcome, problem, language: None };
        world.ledger.register(vec![RegistryChange::RecordEmail(update)]).await.unwrap();
    }

    for role in [AdminRole::Viewer, AdminRole::Operator] {
        let cookie = world.signed_in(role).await;
        for uri in ["/overview", "/users"] {
            let body = world.page(uri, &cookie).await.body;
            assert!(body.contains(r#"<a href="/users?state=not-emailed">1 user</a>"#), "{body}");
        }
        for list in ["/users", "/tokens"] {
            let body = world.page(&format!("{list}?state=not-emailed"), &cookie).await.body;
            assert_eq!(users_in(&body), ["bob"], "{list}");
            assert!(body.contains("NOT emailed"), "{body}");
            assert_eq!(body.contains("secret-failed@"), role == AdminRole::Operator, "{list}");
            let body = world.page(&format!("{list}?q=secret-failed"), &cookie).await.body;
            assert_eq!(users_in(&body) == ["bob"], role == AdminRole::Operator, "{list}");
        }
    }
}

#[tokio::test(flavor = "local")]
async fn each_state_of_links_selects_those_with_its_badge() {
    let (world, cookie) = signed_in(AdminRole::Viewer).await;
    let now = UnixSeconds::new(NOW);
    for (number, user, kind, expires_at) in [
        (1, "live", ProfileKind::UserLocked, now.plus(60)),
        (2, "denied", ProfileKind::Autologin, now.plus(60)),
        (3, "late", ProfileKind::UserLocked, now.plus(1)),
    ] {
        let token = TokenId { key_id: KeyId([1; 4]), nonce: Nonce([number; 16]) };
        let (user, issued_at) = (UserName::new(user).unwrap(), now.minus(1));
        let record = TokenRecord { token, kind, user, issued_at, expires_at, uses: UseLimit::ONCE };
        world.ledger.record(record, Note::default()).await.unwrap();
    }
    world.clock.set(now.plus(1));
    for (state, user, badge) in [
        ("unused", "live", "Unused"),
        ("refused", "denied", "Refused"),
        ("expired", "late", "Expired"),
    ] {
        let body = world.page(&format!("/tokens?state={state}"), &cookie).await.body;
        assert_eq!(users_in(&body), [user], "{state}");
        assert!(body.contains(&format!(">{badge}</span>")), "{body}");
    }
}

#[tokio::test(flavor = "local")]
async fn a_search_for_a_whole_batch_offers_to_revoke_it() {
    let (world, cookie) = signed_in(AdminRole::Operator).await;
    world.record("bob", "02020202").await;
    for (typed, is_offered) in [("01010101", true), ("0101", false), ("02020202", false)] {
        let body = world.page(&format!("/tokens?q={typed}"), &cookie).await.body;
        assert_eq!(users_in(&body), ["bob"], "{typed}");
        assert_eq!(body.contains("Revoke batch"), is_offered, "{typed}");
    }
}

#[tokio::test(flavor = "local")]
async fn the_list_of_links_offers_a_new_one_to_those_who_can_mint() {
    for (world, role, can_mint, says_why_not) in [
        (minting_world(), AdminRole::Operator, true, false),
        (minting_world(), AdminRole::Viewer, false, false),
        (world(), AdminRole::Operator, false, true),
    ] {
        let body = world.page("/tokens", &world.signed_in(role).await).await.body;
        assert_eq!(body.contains(r#"data-task="chooseUser">"#), can_mint, "{role}");
        assert_eq!(body.contains(r#"<dialog id="new-token""#), can_mint, "{role}");
        assert_eq!(body.contains("admin.signing_key"), says_why_not, "{role}");
    }
}

/// Posts the search form of the list at `path`, and returns the address to which it leads.
async fn search(world: &World, path: &str, typed: &str) -> String {
    let form = [("q", typed), ("state", "live"), ("sort", ""), ("a&b", "c")];
    world.request(Method::POST, path, &[], Some(&form)).await.header("location").to_owned()
}

#[tokio::test(flavor = "local")]
async fn a_pasted_link_is_found_in_any_state_and_reaches_no_address() {
    let (world, bearer) = (minting_world(), admin(AdminRole::Admin));
    world.record("bob", "").await;
    let (_, link) = world.post("/api/v1/tokens", &bearer, json!({ "user": "alice" })).await;
    world.post("/api/v1/revocations", &bearer, json!({ "token": link["id"] })).await;
    let text = |field: &str| link[field].as_str().unwrap();
    let cookie = world.signed_in(AdminRole::Viewer).await;

    let quoted = format!("It says \"revoked\": <{}>.", text("share_url"));
    for typed in [text("token"), text("import_url"), text("download_url"), &quoted] {
        for list in ["/tokens", "/users"] {
            let address = search(&world, list, typed).await;
            assert_eq!(address, format!("{list}?state=all&q={}", text("id")));
            assert_eq!(users_in(&world.page(&address, &cookie).await.body), ["alice"], "{list}");
        }
    }

    let cut_off = &text("share_url")[..text("share_url").len() - 1];
    for list in ["/tokens", "/users", "/downloads", "/activity"] {
        let address = search(&world, list, cut_off).await;
        assert!(address.contains("complete") && !address.contains(&text("token")[..20]));
        let page = world.page(&format!("{list}?state=all&q={}", text("token")), &cookie).await;
        assert!(page.status.is_success() && !page.body.contains(text("token")), "{list}");
    }
}

#[tokio::test(flavor = "local")]
async fn an_ordinary_search_leads_to_an_address_with_the_fields_of_its_form() {
    let world = world();
    assert_eq!(search(&world, "/tokens", " a&n ").await, "/tokens?q=a%26n&state=live");
    assert_eq!(search(&world, "/tokens", &"long ".repeat(30)).await, "");
}
