//! The page for people who type only the host into OpenVPN Connect.

use super::fixture::{Fixture, request};

const PATH: &str = "/openvpn-api/profile";

#[test]
fn opens_in_a_browser_and_leads_to_the_page_of_a_pasted_link() {
    let (fixture, server, token) = Fixture::with_token(1);
    let page = server.get(PATH);
    assert_eq!(page.status, 200);
    assert!(page.header("ovpn-webauth").is_some_and(|value| value.ends_with(",external")));
    server.head(PATH).assert_head_of(&page);

    let paste = |link: &str| {
        let form = format!("link={link}");
        let headers = [
            "Content-Type: application/x-www-form-urlencoded".to_owned(),
            format!("Content-Length: {}", form.len()),
        ];
        let mut bytes = request("POST", PATH, &headers.each_ref().map(String::as_str));
        bytes.extend_from_slice(form.as_bytes());
        server.send(bytes)
    };
    let text = token.as_str();
    for link in [
        text.to_owned(),
        format!("https%3A%2F%2Fvpn.example.com%2Ft%2F{text}"),
        format!("openvpn%3A%2F%2Fimport-profile%2Fhttps%3A%2F%2Fx%2Ft%2F{text}"),
    ] {
        let answer = paste(&link);
        assert_eq!((answer.status, answer.header("location")), (303, Some(&*format!("/t/{text}"))));
    }
    for link in ["", "hello+world", "https%3A%2F%2Fvpn.example.com"] {
        let answer = paste(link);
        assert_eq!(answer.status, 200, "{link}");
        assert!(answer.body.contains("not such a link"), "{link}");
    }
    assert_eq!(fixture.used(&token), 0);
}
