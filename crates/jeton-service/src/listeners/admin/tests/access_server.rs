//! The requests of a script that was written for Access Server.

use super::*;

const RENEW: &str = "/api/auth/token/renew";
const TOKEN_URL: &str = "/api/token-url";
const IMPORT: &str =
    "openvpn://import-profile/https://vpn.example.com/rest/GetProfileViaToken?token=";

/// Posts with Access Server's header, if there is an auth token.
async fn post(world: &World, uri: &str, auth_token: Option<&str>, body: Value) -> (u16, Value) {
    let app = test::init_service(App::new().configure(|app| configure(app, &world.listener))).await;
    let mut request = test::TestRequest::post().uri(uri).set_json(body);
    if let Some(auth_token) = auth_token {
        request = request.insert_header(("X-OpenVPN-As-AuthToken", auth_token));
    }
    let response = test::call_service(&app, request.to_request()).await;
    (response.status().as_u16(), test::read_body_json(response).await)
}

async fn log_in(world: &World, password: &str) -> (u16, Value) {
    let body = json!({ "username": "openvpn", "password": password, "request_admin": true });
    post(world, LOGIN, None, body).await
}

async fn auth_token(world: &World) -> String {
    let (status, login) = log_in(world, &admin(AdminRole::Operator)).await;
    assert_eq!((status, &login["user_properties"]["user_type"]), (200, &json!("admin")));
    assert_eq!(login["expires_after"], json!(UnixSeconds::new(NOW + 60)));
    login["auth_token"].as_str().unwrap().to_owned()
}

#[tokio::test(flavor = "local")]
async fn a_login_or_a_limit_gets_the_import_link_alone() {
    let world = minting_world();
    let (logged_in, plain) = (auth_token(&world).await, admin(AdminRole::Operator));
    for (header, body, seconds, uses) in [
        (&logged_in, json!({ "username": "alice" }), 3_600, 1),
        (&logged_in, json!({ "username": "alice", "lifetime": 86_400, "usages": 2 }), 86_400, 2),
        (&plain, json!({ "username": "alice", "lifetime": 90 }), 90, 1),
        (&plain, json!({ "username": "alice", "usages": 5 }), 3_600, 5),
    ] {
        let (status, link) = post(&world, TOKEN_URL, Some(header), body).await;
        assert_eq!(status, 200, "{link}");
        let text = link.as_str().unwrap().strip_prefix(IMPORT).unwrap();
        let claims =
            jeton_core::token::UntrustedToken::parse(text).unwrap().untrusted_claims().unwrap();
        assert_eq!((claims.lifetime.seconds(), claims.uses.count()), (seconds, Some(uses)));
    }
}

#[tokio::test(flavor = "local")]
async fn other_requests_get_the_responses_of_jeton() {
    let (world, plain) = (minting_world(), admin(AdminRole::Operator));
    let (status, minted) =
        post(&world, TOKEN_URL, Some(&plain), json!({ "username": "alice" })).await;
    assert_eq!((status, &minted["uses"]), (201, &json!(1)));
    let (status, failure) = post(&world, TOKEN_URL, Some(&plain), json!({})).await;
    assert_eq!((status, failure.get("reason")), (400, None));
}

#[tokio::test(flavor = "local")]
async fn a_failure_has_a_reason() {
    let world = minting_world();
    let logged_in = auth_token(&world).await;
    let logged_in = Some(logged_in.as_str());
    for (header, more, expected, reason) in [
        (logged_in, json!({ "usages": 0 }), 400, "`usages`"),
        (logged_in, json!({ "lifetime": -1 }), 400, "`lifetime`"),
        (logged_in, json!({ "profile_type": "epki-generic" }), 400, "userlogin"),
        (logged_in, json!({ "profile_type": "autologin" }), 403, "need autologin"),
        (Some("SESS_TOKEN_x"), json!({}), 401, "not accepted"),
        (None, json!({ "usages": 0 }), 401, "is required"),
    ] {
        let mut body = more;
        body["username"] = json!("alice");
        let (status, failure) = post(&world, TOKEN_URL, header, body).await;
        assert_eq!(status, expected, "{failure}");
        assert!(failure["reason"].as_str().unwrap().contains(reason), "{failure}");
    }
}

/// Access Server's clients take 401 for a request to enter a one-time code.
#[tokio::test(flavor = "local")]
async fn a_login_fails_with_403_unless_the_password_is_an_admin_token_that_may_mint() {
    let world = minting_world();
    let operator = claims(Purpose::Admin(AdminRole::Operator));
    for password in [
        String::new(),
        "pass4openvpn".to_owned(),
        admin(AdminRole::Viewer),
        token(&claims(Purpose::Profile(ProfileKind::UserLocked))),
        token(&Claims { issued_at: UnixSeconds::new(NOW - 61), ..operator.clone() }),
        token(&Claims { network: Some("192.0.2.0/24".parse().unwrap()), ..operator }),
    ] {
        let (status, failure) = log_in(&world, &password).await;
        assert_eq!((status, failure.get("auth_token")), (403, None), "{failure}");
        assert!(failure["reason"].as_str().unwrap().contains("jeton admin-link"), "{failure}");
    }
}

#[tokio::test(flavor = "local")]
async fn a_login_ends_with_its_admin_token() {
    let world = minting_world();
    let logged_in = auth_token(&world).await;
    let (status, renewed) = post(&world, RENEW, Some(&logged_in), Value::Null).await;
    assert_eq!((status, &renewed["auth_token"]), (200, &json!(logged_in)));

    let revocation = json!({ "batch": "09090909" });
    let (status, _) = world.post("/api/v1/revocations", &admin(AdminRole::Admin), revocation).await;
    assert_eq!(status, StatusCode::OK);
    for uri in [RENEW, TOKEN_URL] {
        let (status, _) = post(&world, uri, Some(&logged_in), json!({ "username": "alice" })).await;
        assert_eq!(status, 401, "{uri}");
    }
    assert_eq!(log_in(&world, &admin(AdminRole::Operator)).await.0, 403);
}
