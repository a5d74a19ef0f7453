//! Lists of tokens: filters, pages and field names.

use std::ops::Range;

use jeton_ledger::Note;

use super::*;

/// Returns a world with five tokens of alice and a revoked one of bob.
async fn world_with_six_tokens() -> World {
    let world = minting_world();
    let operator = admin(AdminRole::Operator);
    for lifetime in 1..=5 {
        let request = json!({ "user": "alice", "lifetime": 60 * lifetime, "uses": lifetime });
        world.post("/api/v1/tokens", &operator, request).await;
    }
    world.post("/api/v1/tokens", &operator, json!({ "user": "bob" })).await;
    world.post("/api/v1/revocations", &operator, json!({ "user": "bob" })).await;
    world
}

#[tokio::test(flavor = "local")]
async fn a_list_is_filtered_and_comes_in_pages() {
    let world = world_with_six_tokens().await;
    let viewer = admin(AdminRole::Viewer);
    for (query, expected) in [
        ("", 5),
        ("?state=all", 6),
        ("?state=revoked", 1),
        ("?state=all&user=bob", 1),
        ("?user=bob", 0),
        ("?profile_type=autologin", 0),
        ("?user=al%69ce&profile_type=user-locked&state=unused", 5),
    ] {
        let (status, list) = world.get(&format!("/api/v1/tokens{query}"), &viewer).await;
        let found = list["tokens"].as_array().map(Vec::len);
        assert_eq!((status, found), (StatusCode::OK, Some(expected)), "{query}");
        assert_eq!(list["total"], expected, "{query}");
    }
    let (mut uri, mut uses) = ("/api/v1/tokens?limit=2".to_owned(), Vec::new());
    loop {
        let (_, list) = world.get(&uri, &viewer).await;
        assert_eq!(list["total"], 5, "{uri}");
        let tokens = list["tokens"].as_array().unwrap();
        uses.extend(tokens.iter().map(|token| token["uses"].as_u64().unwrap()));
        let Some(next) = list["next"].as_str() else { break };
        uri = format!("/api/v1/tokens?limit=2&after={next}");
    }
    assert_eq!(uses, [1, 2, 3, 4, 5]);
}

/// Records a token for each number: for alice if it is even, for bob if it is odd.
async fn record(world: &World, numbers: Range<u32>) {
    let kind = ProfileKind::UserLocked;
    for number in numbers {
        let nonce = Nonce(u128::from(number).to_be_bytes());
        let user = UserName::new(if number % 2 == 0 { "alice" } else { "bob" }).unwrap();
        let claims = Claims { user, ..claims(Purpose::Profile(kind)) };
        let record = TokenRecord::of(TokenId { key_id: KeyId([1; 4]), nonce }, kind, &claims);
        world.ledger.record(record, Note::default()).await.unwrap();
    }
}

#[tokio::test(flavor = "local")]
async fn a_small_ledger_counts_for_each_page_and_a_large_one_for_each_list() {
    let world = world();
    let app = test::init_service(App::new().configure(|app| configure(app, &world.listener))).await;
    let get = async |query: String, prefer| -> Value {
        let request = test::TestRequest::with_uri(&format!("/api/v1/tokens?limit=2{query}"))
            .peer_addr("127.0.0.1:9".parse().unwrap())
            .insert_header(("Authorization", format!("Bearer {}", admin(AdminRole::Viewer))))
            .insert_header(("Prefer", prefer));
        test::call_and_read_body_json(&app, request.to_request()).await
    };
    let after = |page: &Value| format!("&after={}", page["next"].as_str().unwrap());

    record(&world, 0..10).await;
    let first = get(String::new(), "").await;
    assert_eq!(first["total"], 10);
    record(&world, 10..11_000).await;
    let second = get(after(&first), "").await;
    assert_eq!(second["total"], 11_000);

    record(&world, 11_000..11_002).await;
    assert_eq!(get(after(&second) + "&user=bob", "").await["total"], 5_501, "another list");
    let third = get(after(&second), "").await;
    assert_eq!(third["total"], 11_000);
    assert_eq!(get(after(&third), "").await["total"], 11_000);
    assert_eq!(get(after(&third), "").await["total"], 11_002, "a page that is polled");
    assert_eq!(get(String::new(), "").await["total"], 11_002);

    let uncounted = get(String::new(), "return=minimal").await;
    assert_eq!((&uncounted["total"], &uncounted["tokens"]), (&Value::Null, &first["tokens"]));
}

#[tokio::test(flavor = "local")]
async fn a_token_has_these_fields() {
    let world = world_with_six_tokens().await;
    let (_, list) = world.get("/api/v1/tokens?limit=1", &admin(AdminRole::Viewer)).await;
    let token = &list["tokens"][0];
    let mut names: Vec<_> = token.as_object().unwrap().keys().map(String::as_str).collect();
    names.sort_unstable();
    assert_eq!(
        names.join(" "),
        "batch email ends_at expires_at id issued_at key_id note profile_type refusal state used user uses uses_left"
    );
}

#[tokio::test(flavor = "local")]
async fn session_and_status_describe_the_token_and_the_node() {
    let world = world();
    let bearer = admin(AdminRole::Operator);
    let (_, session) = world.get("/api/v1/session", &bearer).await;
    assert_eq!((&session["user"], &session["role"]), (&json!("root"), &json!("operator")));
    assert_eq!(session["expires_at"], UnixSeconds::new(NOW + 60).to_string());
    let (_, status) = world.get("/api/v1/status", &bearer).await;
    assert_eq!(status["now"], UnixSeconds::new(NOW).to_string());
    assert_eq!(status["certificate_expires_at"], "2100-01-01T00:00:00Z");
    let keys = status["keys"].as_array().unwrap();
    let purposes: Vec<_> = keys.iter().map(|key| key["purpose"].as_str().unwrap()).collect();
    assert!(purposes.contains(&"admin") && purposes.contains(&"profile"), "{status}");
}
