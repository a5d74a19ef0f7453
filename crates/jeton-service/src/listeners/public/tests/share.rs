//! The share page: viewing it spends nothing, its button delivers the profile.

use jeton_api::texts::share::Language;
use jeton_core::token::url::REST_PATH;
use jeton_core::token::{Claims, Lifetime, ProfileKind, Purpose, Token, UserName};
use jeton_ledger::{Ledger, LedgerError, OutcomeUnknown, Revocation, Unavailable};
use jiff::tz::TimeZone;

use super::fixture::{Fixture, NOW, PUBLIC_URL, Response, Server, limits, profile_of, wait_for};
use crate::listeners::public::{PublicLimits, Rate};

pub(super) const BROWSER: &str = "Accept: text/html,application/xhtml+xml,*/*;q=0.8";

pub(super) fn page_of(token: &Token) -> String {
    format!("/t/{}", token.as_str())
}

/// Formats the time that is `seconds` after the start of the test.
fn as_in_emails(seconds: u64) -> String {
    Language::english().end_date(NOW.plus(seconds), &TimeZone::system())
}

fn import_of(token: &Token) -> String {
    format!("openvpn://import-profile/{PUBLIC_URL}{REST_PATH}/{}", token.as_str())
}

fn look(server: &Server, token: &Token) -> Response {
    server.ask("GET", &page_of(token), &[BROWSER])
}

/// Presses the button, and follows it to the download as a browser does.
fn press(server: &Server, token: &Token, headers: &[&str]) -> Response {
    let pressed = server.ask("POST", &page_of(token), headers);
    let Some(download) = pressed.header("location") else { return pressed };
    let page = server.ask("GET", download, &[BROWSER]);
    match page.header("refresh") {
        Some(refresh) => server.ask("GET", refresh.strip_prefix("0; url=").unwrap(), &[BROWSER]),
        None => page,
    }
}

/// Checks that a refusal is a page for browsers and a line for programs, that it is the same for
/// `GET`, `HEAD` and `POST`, and that nothing is spent.
fn assert_refused(
    fixture: &Fixture,
    token: &Token,
    status: u16,
    line: &str,
    title: &str,
    said: &str,
) {
    let server = fixture.open();
    let used = fixture.used(token);
    for method in ["GET", "POST"] {
        let text = server.ask(method, &page_of(token), &["Accept: */*"]);
        assert_eq!((text.status, text.body.as_str()), (status, &*format!("{line}\n")), "{method}");
        assert_eq!(text.header("content-type"), Some("text/plain; charset=utf-8"));
        let page = server.ask(method, &page_of(token), &[BROWSER]);
        assert_eq!(page.status, status, "{method}");
        assert!(page.body.contains(&format!("<h1>{title}</h1>")), "{}", page.body);
        assert!(page.body.contains(said), "{said}: {}", page.body);
        assert_is_page(&page);
    }
    let head = server.ask("HEAD", &page_of(token), &[BROWSER]);
    head.assert_head_of(&look(&server, token));
    assert_eq!(fixture.used(token), used);
}

/// Checks the headers that restrict a page.
fn assert_is_page(page: &Response) {
    let policy = page.header("content-security-policy").unwrap();
    for rule in
        ["default-src 'none'", "form-action 'self'", "frame-ancestors 'none'", "base-uri 'none'"]
    {
        assert!(policy.contains(rule), "{policy}");
    }
    assert!(policy.contains("style-src 'sha256-") && !policy.contains("unsafe"), "{policy}");
    for (name, value) in [
        ("content-type", "text/html; charset=utf-8"),
        ("cache-control", "no-store"),
        ("referrer-policy", "no-referrer"),
        ("x-content-type-options", "nosniff"),
        ("x-robots-tag", "noindex"),
    ] {
        assert_eq!(page.header(name), Some(value), "{name}");
    }
    assert!(page.body.starts_with("<!doctype html>"));
    assert!(!page.body.contains("<script") && !page.body.contains(" style="));
}

#[test]
fn the_page_describes_the_link_and_how_to_use_it() {
    let (fixture, server, token) = Fixture::with_token(3);
    fixture.clock.set(NOW.plus(180));
    let page = look(&server, &token);
    assert_eq!(page.status, 200);
    assert_is_page(&page);
    for part in [
        "<title>VPN profile for alice</title>",
        "User-locked",
        "<li>Install <a href=\"https://openvpn.net/client/\"",
        "type any name",
        "asks for the password when you connect",
        "3 <small>imports or downloads</small>",
        "<dt>Link expires</dt><dd>in 57 minutes",
        "start=\"3\">\n<li>Switch the VPN on in the app.</li>",
        &format!("<time datetime=\"2027-01-15T09:00:00Z\">{}</time>", as_in_emails(3_600)),
        "role=\"img\" aria-label=\"QR code",
        "<span>vpn.example.com</span>",
        &format!("href=\"{}\"", import_of(&token)),
        &format!("<form method=\"post\" action=\"{}\">", page_of(&token)),
    ] {
        assert!(page.body.contains(part), "{part}: {}", page.body);
    }
    assert!(!page.body.contains("vpn.test"), "the Host header is not trusted");
}

#[test]
fn the_page_shows_kind_uses_and_network() {
    let (fixture, server) = Fixture::opened();
    wait_for(fixture.ledger.permit(UserName::new("alice").unwrap(), true)).unwrap();
    let of_kind = |kind| Claims { purpose: Purpose::Profile(kind), ..fixture.claims(1) };
    let network = Some("127.0.0.0/8".parse().unwrap());
    for (claims, part) in [
        (of_kind(ProfileKind::Autologin), "connects without a password"),
        (of_kind(ProfileKind::ServerLocked), "works for every user of this server"),
        (fixture.claims(1), "1 <small>import or download</small>"),
        (fixture.claims(0), "Unlimited <small>until it expires</small>"),
        (Claims { network, ..fixture.claims(1) }, "127.0.0.0/8 <small>this network only</small>"),
    ] {
        let page = look(&server, &fixture.sign(&claims));
        assert!(page.body.contains(part), "{part}: {}", page.body);
    }
}

/// Scanners follow links that begin with `http`. The import link does not.
#[test]
fn the_page_has_no_link_that_a_scanner_could_follow_to_the_profile() {
    let (_fixture, server, token) = Fixture::with_token(1);
    let body = look(&server, &token).body;
    let (import, mut links) = (import_of(&token), 0);
    for attribute in ["href=\"", "src=\"", "action=\"", "content=\"", "formaction=\""] {
        for value in body.split(attribute).skip(1).map(|rest| rest.split('"').next().unwrap()) {
            let holds_token = value.contains(token.as_str());
            assert!(!holds_token || value == import || value == page_of(&token), "{value}");
            links += usize::from(holds_token);
        }
    }
    assert_eq!((links, body.matches(token.as_str()).count()), (2, 2), "one link, one form");
    assert_eq!(body.matches(REST_PATH).count(), body.matches(&import).count());
}

/// Faults of this kind: PrivateBin 1185, wastebin 190.
#[test]
fn previews_and_scanners_spend_nothing() {
    let (fixture, server, token) = Fixture::with_token(1);
    let plain = server.get(&page_of(&token));
    // The page links to the app for the visitor's platform.
    let android = server.ask("GET", &page_of(&token), &["User-Agent: Mozilla/5.0 (Android 16)"]);
    assert!(android.body.contains("https://play.google.com/"));
    for agent in [
        "TelegramBot (like TwitterBot)",
        "WhatsApp/2.24.8.76 A",
        "Slackbot-LinkExpanding 1.0 (+https://api.slack.com/robots)",
        "facebookexternalhit/1.1",
        "Mozilla/5.0 (compatible; Discordbot/2.0; +https://discordapp.com)",
        "SkypeUriPreview Preview/0.5",
        "LinkedInBot/1.0",
        "Microsoft Office SafeLinks",
        "Mozilla/5.0 (compatible; Googlebot/2.1)",
        "Signal-Android/7.0",
    ] {
        let first = if agent.contains("Android") { &android } else { &plain };
        let agent = format!("User-Agent: {agent}");
        for purpose in ["Sec-Purpose: prefetch;prerender", "Sec-Fetch-Site: cross-site"] {
            let ask = |method| server.ask(method, &page_of(&token), &[&agent, purpose]);
            assert_eq!(ask("GET").without_date(), first.without_date(), "{agent} {purpose}");
            ask("HEAD").assert_head_of(first);
        }
    }
    assert_eq!(fixture.used(&token), 0);
    assert_eq!(press(&server, &token, &[]).status, 200);
}

#[test]
fn the_button_delivers_the_same_as_the_profile_route_for_one_use() {
    let (fixture, server, token) = Fixture::with_token(2);
    let form = ["Content-Type: application/x-www-form-urlencoded", "Content-Length: 0", BROWSER];
    let by_button = press(&server, &token, &form);
    assert_eq!((by_button.status, by_button.body.as_str()), (200, &*profile_of("alice")));
    assert_eq!(fixture.used(&token), 1);
    let by_route = server.get(&format!("{REST_PATH}/{}", token.as_str()));
    assert_eq!(by_button.without_date(), by_route.without_date());
    assert_eq!(fixture.used(&token), 2);
    assert_eq!(press(&server, &token, &form).status, 410);
}

/// As browsers do that hand a download to another program (duckduckgo/Android#5164).
#[test]
fn a_download_can_be_repeated_for_two_minutes_and_costs_one_use() {
    let (fixture, server, token) = Fixture::with_token(1);
    let pressed = server.ask("POST", &page_of(&token), &[BROWSER]);
    assert_eq!((pressed.status, fixture.used(&token)), (303, 0));
    let download = pressed.header("location").unwrap();
    let looked = server.head(download);
    assert_eq!((looked.status, looked.header("jeton-uses-left")), (200, Some("1")));
    assert_eq!(fixture.used(&token), 0);
    for _ in 0..3 {
        let response = server.ask("GET", download, &["User-Agent: a download manager"]);
        assert_eq!((response.status, response.body.as_str()), (200, &*profile_of("alice")));
        assert_eq!(server.head(download).status, 200);
        assert_eq!(fixture.used(&token), 1);
    }
    // Another press is another use.
    assert_eq!(press(&server, &token, &[BROWSER]).status, 410);

    // A repetition does not extend the time.
    fixture.clock.set(NOW.plus(119));
    assert_eq!(server.ask("GET", download, &[BROWSER]).status, 200);
    fixture.clock.set(NOW.plus(120));
    let late = server.ask("GET", download, &[BROWSER]);
    assert_eq!((late.status, late.header("location")), (303, Some(&*page_of(&token))));
}

#[test]
fn a_browser_shows_what_to_do_with_the_file_while_it_is_downloaded() {
    let (fixture, server, token) = Fixture::with_token(1);
    let pressed = server.ask("POST", &page_of(&token), &[BROWSER]);
    let download = pressed.header("location").unwrap();
    for (agent, said) in [
        ("User-Agent: Mozilla/5.0 (Linux; Android 10; K)", "href=\"https://play.google.com/"),
        ("User-Agent: Mozilla/5.0 (X11; CrOS x86_64)", "href=\"https://play.google.com/"),
        ("User-Agent: Mozilla/5.0 (X11; CrOS x86_64)", "Open the app, choose"),
        ("User-Agent: Mozilla/5.0 (X11; Linux x86_64)", "network settings"),
        ("User-Agent: Mozilla/5.0 (Macintosh)", "href=\"https://tunnelblick.net/"),
        ("User-Agent: Mozilla/5.0 (iPhone; CPU iPhone OS 18_5)", "from the App Store"),
        ("User-Agent: Mozilla/5.0 (Windows NT 10.0)", "Double-click the file"),
        ("User-Agent: x", "Open the file with it"),
    ] {
        let page = server.ask("GET", download, &[BROWSER, agent]);
        assert_eq!(page.status, 200);
        assert_is_page(&page);
        assert!(page.body.contains(said), "{agent}: {}", page.body);
        assert!(!page.body.contains("Uses left"), "{}", page.body);
    }
    assert_eq!(fixture.used(&token), 0);
    let file = format!("{download}/profile.ovpn");
    assert_eq!(server.ask("GET", &file, &[BROWSER]).body, profile_of("alice"));
    // Who reloads the page gets the same download.
    assert_eq!(
        server.ask("GET", download, &[BROWSER]).header("refresh"),
        Some(&*format!("0; url={file}"))
    );
    assert_eq!((server.ask("GET", &file, &[]).status, fixture.used(&token)), (200, 1));
    fixture.clock.set(NOW.plus(120));
    let late = server.ask("GET", download, &[BROWSER]);
    assert_eq!((late.status, late.header("location")), (303, Some(&*page_of(&token))));
}

#[test]
fn a_link_that_was_changed_on_its_way_leads_to_the_page() {
    let (fixture, server, token) = Fixture::with_token(1);
    let page = page_of(&token);
    let escaped = format!("/t/%{:02x}{}", token.as_str().as_bytes()[0], &token.as_str()[1..]);
    let behind =
        ["/", "%2F", ".", ")", "=", "%20", "%0A", ",%22"].map(|behind| format!("{page}{behind}"));
    for link in behind.iter().chain([&escaped]) {
        let response = server.ask("GET", link, &[BROWSER]);
        assert_eq!((response.status, response.header("location")), (303, Some(&*page)), "{link}");
    }
    for link in ["/t/", "/t/.", "/t/a/b/", "/t/%", "/t/%C3%A9"] {
        assert_eq!(server.ask("GET", link, &[BROWSER]).status, 404, "{link}");
    }
    assert_eq!(fixture.used(&token), 0);
}

/// A proxy that also serves other things removes the path of the public URL.
#[test]
fn all_links_of_the_pages_have_the_path_of_the_public_url() {
    let mut fixture = Fixture::new();
    fixture.public_url = "https://tools.example.com/a/vpn".parse().unwrap();
    let (server, token) = (fixture.open(), fixture.mint(1));
    let (page, shown) = (page_of(&token), format!("/a/vpn{}", page_of(&token)));
    let body = look(&server, &token).body;
    assert!(body.contains(&format!("action=\"{shown}\"")), "{body}");
    assert!(
        body.contains("openvpn://import-profile/https://tools.example.com/a/vpn/rest/"),
        "{body}"
    );
    let changed = server.ask("GET", &format!("{page}."), &[BROWSER]);
    assert_eq!(changed.header("location"), Some(&*shown));
    let pressed = server.ask("POST", &page, &[BROWSER, "Origin: https://tools.example.com"]);
    let download = pressed.header("location").unwrap().strip_prefix("/a/vpn").unwrap();
    assert!(download.starts_with(&page), "{download}");
    let next = server.ask("GET", download, &[BROWSER]);
    assert_eq!(next.header("refresh"), Some(&*format!("0; url=/a/vpn{download}/profile.ovpn")));
}

#[test]
fn an_invented_download_spends_nothing() {
    let (fixture, server, token) = Fixture::with_token(1);
    for id in ["0".repeat(32), "f".repeat(32), format!("6a72{}", "f".repeat(28))] {
        let response = server.ask("GET", &format!("{}/{id}", page_of(&token)), &[BROWSER]);
        assert_eq!((response.status, fixture.used(&token)), (303, 0), "{id}");
    }
    let response = server.ask("GET", &format!("{}/x", page_of(&token)), &[BROWSER]);
    assert_eq!(response.status, 404);
}

#[test]
fn a_refusal_page_shows_the_reason_and_the_time() {
    let fixture = Fixture::new();
    let claims = Claims { issued_at: NOW.plus(90), ..fixture.claims(1) };
    assert_refused(
        &fixture,
        &fixture.sign(&claims),
        403,
        "this link is not valid before 2027-01-15T08:00:30Z",
        "This link is not valid yet",
        &format!("{}</time>, in 1 minute.", as_in_emails(60)),
    );

    let token = fixture.mint(1);
    assert_eq!(press(&fixture.open(), &token, &[]).status, 200);
    let line = "this link is used up";
    assert_refused(&fixture, &token, 410, line, "This link is used up", "for a new link");

    let token = fixture.mint(1);
    let revocation = Revocation::Token { nonce: token.id().nonce, expires_at: None };
    wait_for(fixture.ledger.revoke(revocation)).unwrap();
    let line = "this link was revoked";
    assert_refused(&fixture, &token, 410, line, "This link was revoked", "for a new one");

    let token = fixture.mint(1);
    fixture.clock.set(NOW.plus(3_600 + 7_260));
    assert_refused(
        &fixture,
        &token,
        410,
        "this link expired at 2027-01-15T09:00:00Z",
        "This link has expired",
        &format!("{}</time>, 2 hours 1 minute ago.", as_in_emails(3_600)),
    );
}

#[test]
fn a_refusal_page_says_what_to_do() {
    let fixture = Fixture::new();
    let assert_refused = |claims, status, line, title, said| {
        assert_refused(&fixture, &fixture.sign(&claims), status, line, title, said);
    };
    let user = UserName::new("absent").unwrap();
    let claims = Claims { user, ..fixture.claims(1) };
    let line = "profile not available, ask your administrator";
    assert_refused(claims, 404, line, "Profile not available", "Ask your administrator");

    let purpose = Purpose::Profile(ProfileKind::Autologin);
    let claims = Claims { purpose, ..fixture.claims(1) };
    let line = "NEED_AUTOLOGIN: user lacks autologin privilege";
    assert_refused(claims, 403, line, "Not permitted", "autologin");

    let network = Some("192.0.2.0/24".parse().unwrap());
    let claims = Claims { network, ..fixture.claims(1) };
    let line = "this link is not valid from your network";
    assert_refused(claims, 403, line, "Not valid from your network", "only from certain networks");

    let lifetime = Lifetime::from_seconds(10_000).unwrap();
    let claims = Claims { issued_at: NOW.minus(2_000), lifetime, ..fixture.claims(1) };
    let line = "this link was issued before this server began to count uses; ask your \
                administrator for a new one";
    assert_refused(claims, 410, line, "This link is no longer valid", "began to count");
}

#[test]
fn an_unavailable_ledger_offers_to_try_again() {
    for (fault, said) in [
        (LedgerError::Overloaded, "Nothing was used up"),
        (
            LedgerError::Unavailable(Unavailable::NotForwarded("disk".to_owned())),
            "Nothing was used up",
        ),
        (
            LedgerError::OutcomeUnknown(OutcomeUnknown::NoAnswer("disk".to_owned())),
            "spends no further use. This offer ends in 120 seconds.",
        ),
    ] {
        let fixture = Fixture::new();
        let token = fixture.mint(1);
        *fixture.ledger.fault.lock().unwrap() = Some(fault);
        let page = press(&fixture.open(), &token, &[BROWSER]);
        assert_eq!(page.status, 503);
        assert!(page.header("retry-after").is_some());
        for part in ["<h1>Try again shortly</h1>", said, "<a class=\"button\" href=\"\">"] {
            assert!(page.body.contains(part), "{part}: {}", page.body);
        }
        assert!(!page.body.contains("disk"));
    }
}

#[test]
fn a_client_over_its_rate_gets_429_with_retry_after() {
    let fixture = Fixture::new();
    let one = std::num::NonZeroU32::MIN;
    let rate = Rate { burst: one.saturating_add(1), per_second: one };
    let server = fixture.open_limited(PublicLimits { rate, ..limits() });
    let token = fixture.mint(1);
    assert_eq!([look(&server, &token).status, look(&server, &token).status], [200; 2]);
    for page in [look(&server, &token), press(&server, &token, &[BROWSER])] {
        assert_eq!((page.status, page.header("retry-after")), (429, Some("1")));
        assert!(page.body.contains("<h1>Too many requests</h1>"), "{}", page.body);
    }
    assert_eq!(fixture.used(&token), 0);
}

#[test]
fn a_user_name_is_escaped() {
    let (fixture, server) = Fixture::opened();
    for (name, shown) in [
        ("<script>alert(1)<\u{2044}script>", "&#60;script&#62;alert(1)&#60;\u{2044}script&#62;"),
        ("a\"b'c&amp;<!--", "a&#34;b&#39;c&#38;amp;&#60;!--"),
        ("\u{202e}}}{{ user", "\u{202e}}}{{ user"),
    ] {
        let user = UserName::new(name).unwrap();
        let page = look(&server, &fixture.sign(&Claims { user, ..fixture.claims(1) }));
        assert_eq!(page.status, 200);
        assert!(page.body.contains(&format!("<title>VPN profile for {shown}</title>")));
        assert!(page.body.contains(&format!("<h1>VPN profile for <bdi>{shown}</bdi></h1>")));
        assert!(!page.body.contains("<script") && !page.body.contains("<!--"), "{}", page.body);
    }
}

#[test]
fn only_its_own_page_or_a_program_can_press_the_button() {
    let (fixture, server, token) = Fixture::with_token(100);
    let own = format!("Origin: {PUBLIC_URL}");
    for foreign in [
        &["Sec-Fetch-Site: cross-site"][..],
        &["Sec-Fetch-Site: same-site"],
        &["Sec-Fetch-Site: cross-site", "Origin: null"],
        &["Sec-Fetch-Site: cross-site", &own],
        &["Sec-Fetch-Site: same-origin", "Sec-Fetch-Site: cross-site"],
        &["Sec-Fetch-Site: "],
        &["Origin: https://evil.example"],
        &["Origin: https://vpn.example.com"],
        &["Origin: http://vpn.example.com:8443"],
        &[&own, "Origin: https://evil.example"],
    ] {
        let response = press(&server, &token, foreign);
        assert_eq!(response.status, 403, "{foreign:?}");
        assert!(response.body.starts_with("another site sent this request"), "{}", response.body);
        let page = press(&server, &token, &[foreign, &[BROWSER]].concat());
        assert!(page.body.contains("<h1>Open the link itself</h1>"), "{}", page.body);
        assert_eq!(fixture.used(&token), 0, "{foreign:?}");
    }
    let good = [
        &[][..],
        &["Sec-Fetch-Site: same-origin", "Origin: null"],
        &["Sec-Fetch-Site: none"],
        &["Origin: null"],
        &[&own],
    ];
    for (number, own) in (1..).zip(good) {
        let status = press(&server, &token, own).status;
        assert_eq!((status, fixture.used(&token)), (200, number), "{own:?}");
    }
}

#[test]
fn a_prefetched_or_too_large_form_spends_nothing() {
    let (fixture, server, token) = Fixture::with_token(2);
    for purpose in ["Sec-Purpose: prefetch", "Purpose: prefetch"] {
        let response = press(&server, &token, &[purpose, BROWSER]);
        assert_eq!((response.status, response.body.as_str()), (503, ""));
    }
    let with_body = |len: usize| {
        let length = format!("Content-Length: {len}");
        let mut bytes = super::fixture::request("POST", &page_of(&token), &[&length]);
        bytes.resize(bytes.len() + len, b'x');
        server.send(bytes)
    };
    assert_eq!((with_body(1_025).status, fixture.used(&token)), (413, 0));
    assert_eq!((with_body(1_024).status, fixture.used(&token)), (303, 0));
    let chunked = |len: usize| {
        let coding = ["Transfer-Encoding: chunked"];
        let mut bytes = super::fixture::request("POST", &page_of(&token), &coding);
        bytes.extend(format!("{len:x}\r\n{}\r\n0\r\n\r\n", "x".repeat(len)).bytes());
        server.send(bytes)
    };
    assert_eq!((chunked(2_000).status, fixture.used(&token)), (413, 0));
    assert_eq!((chunked(10).status, fixture.used(&token)), (303, 0));
}

#[test]
fn other_methods_are_not_allowed_and_spend_nothing() {
    let (fixture, server, token) = Fixture::with_token(1);
    for method in ["PUT", "DELETE", "PATCH", "OPTIONS", "TRACE", "post", "BREW"] {
        let response = server.ask(method, &page_of(&token), &[]);
        assert_eq!((response.status, response.header("allow")), (405, Some("GET, HEAD, POST")));
    }
    assert_eq!(fixture.used(&token), 0);
}

#[test]
fn other_spellings_give_one_page_and_spend_nothing() {
    let (fixture, server, token) = Fixture::with_token(1);
    let t = token.as_str();
    let nonsense = server.ask("GET", "/t/nonsense", &[BROWSER]);
    assert_eq!(nonsense.status, 404);
    assert!(nonsense.body.contains("<h1>Link not found</h1>"), "{}", nonsense.body);
    let unknown_key = {
        let key = jeton_core::token::SigningKey::from_seed(&[9; 32]);
        jeton_core::token::sign(&fixture.claims(1), &key).unwrap()
    };
    for link in [
        "/t/".to_owned(),
        format!("/t//{t}"),
        format!("/t/./{t}"),
        format!("/t/x/../{t}"),
        format!("/%74/{t}"),
        format!("/t/{t}A"),
        format!("/t/{}", &t[..t.len() - 1]),
        format!("/t/{t};x"),
        format!("/t/{t}.ovpn"),
        format!("/t/{}", t.repeat(6)),
        page_of(&fixture.mint_admin()),
        page_of(&unknown_key),
    ] {
        for method in ["GET", "POST"] {
            let response = server.ask(method, &link, &[BROWSER]);
            assert_eq!(response.without_date(), nonsense.without_date(), "{method} {link}");
        }
        let text = server.ask("POST", &link, &[]);
        assert_eq!(text.body, "AUTH ERROR: token not found\n", "{link}");
        assert_eq!(fixture.used(&token), 0, "{link}");
    }
    for link in [format!("/T/{t}"), format!("//t/{t}"), format!("/t%2F{t}"), "/t".to_owned()] {
        let status = server.ask("POST", &link, &[]).status;
        assert_eq!((status, fixture.used(&token)), (404, 0), "{link}");
    }
    for link in [format!("/t/{t}?null"), format!("http://elsewhere.test/t/{t}?x")] {
        assert!(server.get(&link).body.contains(&import_of(&token)), "{link}");
    }
}
