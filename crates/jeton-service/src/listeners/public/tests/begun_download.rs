//! A browser that comes back to a link's page gets the download that it has begun.

use jeton_core::token::Token;
use jeton_ledger::{AccessChange, DownloadRule, Ledger, RegistryChange, Revocation};

use super::fixture::{Fixture, NOW, Server, wait_for};
use super::share::{BROWSER, page_of};

const REPEAT_ENDED: &str = "The offer to repeat the download has ended.";

/// Presses the button. Returns the path of the file, and the header with the browser's cookie.
fn begin(server: &Server, token: &Token) -> (String, String) {
    let pressed = server.ask("POST", &page_of(token), &[BROWSER]);
    let cookie = pressed.header("set-cookie").unwrap();
    for part in ["__Host-", "HttpOnly", "Secure", "Max-Age=120"] {
        assert!(cookie.contains(part), "{cookie}");
    }
    assert!(!cookie.contains(token.as_str()));
    let file = format!("{}/profile.ovpn", pressed.header("location").unwrap());
    (file, format!("Cookie: {}", cookie.split(';').next().unwrap()))
}

#[test]
fn the_page_and_its_button_lead_to_the_same_download_for_two_minutes() {
    for (uses, status_for_others) in [(1, 410), (3, 200)] {
        let (fixture, server, token) = Fixture::with_token(uses);
        let (file, cookie) = begin(&server, &token);
        assert_eq!(server.ask("GET", &file, &[BROWSER, &cookie]).status, 200);

        fixture.clock.set(NOW.plus(119));
        let page = server.ask("GET", &page_of(&token), &[BROWSER, &cookie]);
        assert_eq!((page.status, page.header("refresh")), (200, None));
        assert!(page.body.contains(&format!("href=\"{file}?again\"")), "{}", page.body);
        assert!(page.body.contains("This offer ends in 1 second."), "{}", page.body);
        assert_eq!(page.body.contains("Each import or download spends one use"), uses > 1);
        let again = server.ask("GET", &format!("{file}?again"), &[BROWSER, &cookie]);
        assert_eq!(again.body, server.get(&file).body);
        let pressed = server.ask("POST", &page_of(&token), &[BROWSER, &cookie]);
        assert_eq!(pressed.header("location"), file.strip_suffix("/profile.ovpn"));
        assert_eq!(server.ask("GET", &file, &[BROWSER, &cookie]).status, 200);
        assert_eq!(fixture.used(&token), 1);

        let other = server.ask("GET", &page_of(&token), &[BROWSER]);
        assert_eq!((other.status, other.body.contains(&file)), (status_for_others, false));
        fixture.clock.set(NOW.plus(120));
        let late = server.ask("GET", &page_of(&token), &[BROWSER, &cookie]);
        assert_eq!((late.status, late.body.contains(&file)), (status_for_others, false));
    }
}

#[test]
fn the_offer_to_repeat_ends_with_the_link_or_the_last_day() {
    for has_last_day in [false, true] {
        let (fixture, server, token) = Fixture::with_token(1);
        let claims = fixture.claims(1);
        let end = if has_last_day { NOW.plus(600) } else { claims.expires_at() };
        let last_day =
            RegistryChange::SetLastDay { user: claims.user, until: has_last_day.then_some(end) };
        wait_for(fixture.ledger.register(vec![last_day])).unwrap();
        fixture.clock.set(end.minus(30));
        let (file, cookie) = begin(&server, &token);
        assert_eq!(server.get(&file).status, 200);

        let pages = [file.strip_suffix("/profile.ovpn").unwrap(), &page_of(&token)];
        for page in pages {
            let body = server.ask("GET", page, &[BROWSER, &cookie]).body;
            assert!(body.contains("This offer ends in 30 seconds."), "{body}");
        }
        fixture.clock.set(end.minus(1));
        assert_eq!(server.get(&format!("{file}?again")).status, 200);
        fixture.clock.set(end);
        for page in pages {
            assert_eq!(server.ask("GET", page, &[BROWSER, &cookie]).status, 410);
        }
    }
}

#[test]
fn the_page_of_a_dead_link_gives_the_reason_that_matters_to_its_user() {
    let (fixture, server, used) = Fixture::with_token(1);
    let (unused, user) = (fixture.mint(1), fixture.claims(1).user);
    assert_eq!(server.get(&begin(&server, &used).0).status, 200);
    let page = |token: &Token| server.ask("GET", &page_of(token), &[BROWSER]).body;
    assert!(page(&used).contains("<h1>This link is used up"));
    wait_for(fixture.ledger.end_downloads(DownloadRule::Token(used.id().nonce))).unwrap();
    assert!(page(&used).contains("<h1>The profile from this link was revoked"));

    wait_for(fixture.ledger.change_access(AccessChange::Block { user, at: NOW })).unwrap();
    for now in [NOW, NOW.plus(3_600)] {
        fixture.clock.set(now);
        for body in [page(&used), page(&unused)] {
            assert!(body.contains("Your access is blocked") && !body.contains("a new"), "{body}");
        }
    }
}

#[test]
fn a_download_that_was_not_counted_is_neither_offered_nor_spent_as_a_repeat() {
    for (uses, status) in [(1, 410), (3, 200)] {
        let (fixture, server, token) = Fixture::with_token(uses);
        let ((cut, cookie), (elsewhere, _)) = (begin(&server, &token), begin(&server, &token));
        assert_eq!(server.get(&elsewhere).status, 200);

        let page = server.ask("GET", &page_of(&token), &[BROWSER, &cookie]);
        assert_eq!((page.status, page.body.contains(&cut)), (status, false));
        let pressed = server.ask("POST", &page_of(&token), &[BROWSER, &cookie]);
        assert_eq!(pressed.status, if uses == 1 { 410 } else { 303 });
        let again = server.ask("GET", &format!("{cut}?again"), &[BROWSER, &cookie]);
        assert_eq!((again.status, again.body.contains(REPEAT_ENDED)), (410, true));
        assert_eq!(fixture.used(&token), 1);
    }
}

#[test]
fn a_late_repeat_says_that_it_has_ended_and_spends_nothing() {
    for (uses, left) in [(1, "This link is used up"), (3, "Uses left: 2")] {
        let (fixture, server, token) = Fixture::with_token(uses);
        let (file, _) = begin(&server, &token);
        assert_eq!(server.get(&file).status, 200);

        fixture.clock.set(NOW.plus(120));
        for repeat in [format!("{file}?again"), file] {
            let page = server.ask("GET", &repeat, &[BROWSER]);
            assert_eq!(page.status, 410);
            assert!(page.body.contains(REPEAT_ENDED) && page.body.contains(left), "{}", page.body);
            assert_eq!(server.get(&repeat).header("location"), Some(&*page_of(&token)));
        }
        assert_eq!(fixture.used(&token), 1);
    }
}

#[test]
fn the_page_offers_no_download_for_another_device_that_would_get_the_same_key() {
    let (fixture, server, token) = Fixture::with_token(3);
    let (file, cookie) = begin(&server, &token);
    assert_eq!(server.get(&file).status, 200);
    let page = server.ask("GET", &page_of(&token), &[BROWSER, &cookie]).body;
    assert!(!page.contains("another device") && !page.contains("?new"), "{page}");

    let pressed = server.ask("POST", &format!("{}?new", page_of(&token)), &[BROWSER, &cookie]);
    assert_eq!(server.get(pressed.header("location").unwrap()).status, 200);
    assert_eq!(fixture.used(&token), 2);
}

/// These profiles have no certificate, so jeton cannot tell whether they work.
#[test]
fn only_the_page_of_a_used_link_speaks_of_its_file_and_it_promises_nothing_unknown() {
    let (fixture, server, used) = Fixture::with_token(1);
    let unused = fixture.mint(1);
    assert_eq!(server.get(&begin(&server, &used).0).status, 200);
    let says = |token: &Token| {
        let page = server.ask("GET", &page_of(token), &[BROWSER]).body;
        ["If you did not download it", ".ovpn", "it still works"].map(|text| page.contains(text))
    };
    assert_eq!(says(&used), [true, true, false]);
    fixture.clock.set(NOW.plus(3_600));
    assert_eq!((says(&used), says(&unused)), ([true, true, false], [false; 3]));

    wait_for(fixture.ledger.end_downloads(DownloadRule::Token(used.id().nonce))).unwrap();
    assert_eq!(says(&used), [true, false, false]);
}

#[test]
fn the_cookie_is_for_one_link_and_outlasts_no_revocation() {
    let (fixture, server, token) = Fixture::with_token(1);
    let (_, cookie) = begin(&server, &token);
    let other = server.ask("GET", &page_of(&fixture.mint(1)), &[BROWSER, &cookie]);
    assert!(!other.body.contains("profile.ovpn"), "{}", other.body);

    let revocation = Revocation::Token { nonce: token.id().nonce, expires_at: None };
    wait_for(fixture.ledger.revoke(revocation)).unwrap();
    for method in ["GET", "POST"] {
        assert_eq!(server.ask(method, &page_of(&token), &[BROWSER, &cookie]).status, 410);
    }
}

#[test]
fn a_browser_forgets_a_download_that_another_has_beaten_to_the_last_use() {
    let (_fixture, server, token) = Fixture::with_token(1);
    let ((file, cookie), (faster, _)) = (begin(&server, &token), begin(&server, &token));
    assert_eq!(server.get(&faster).header("set-cookie"), None);
    let refused = server.ask("GET", &file, &[BROWSER, &cookie]);
    assert_eq!((refused.status, refused.body.contains(REPEAT_ENDED)), (410, false));
    assert!(refused.header("set-cookie").unwrap().contains("Max-Age=0"));
}

#[test]
fn a_program_gets_no_cookie() {
    let (_fixture, server, token) = Fixture::with_token(2);
    assert_eq!(server.ask("POST", &page_of(&token), &[]).header("set-cookie"), None);
}
