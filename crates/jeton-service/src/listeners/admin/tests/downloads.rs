//! The list of downloads with certificates.

use jeton_ledger::{DownloadId, DownloadRule};

use super::*;

/// Returns a world with three downloads of alice and two of bob, of which one was ended.
async fn world_with_five_downloads() -> World {
    let world = world();
    for (user, days) in [("alice", 10), ("alice", 30), ("bob", 21), ("alice", 365), ("bob", 400)] {
        world.issue(user, days).await;
    }
    let token = Nonce::new(Batch([b'b'; 4]), [1; 12]);
    world.ledger.end_downloads(DownloadRule::Download { token, number: 2 }).await.unwrap();
    world
}

#[tokio::test(flavor = "local")]
async fn downloads_are_filtered_and_come_in_pages() {
    let world = world_with_five_downloads().await;
    let viewer = admin(AdminRole::Viewer);
    let bob = Nonce::new(Batch([b'b'; 4]), [1; 12]);
    for (query, expected) in [
        (String::new(), vec![365, 30, 21, 10]),
        ("?ended=true".to_owned(), vec![400, 365, 30, 21, 10]),
        ("?user=alice".to_owned(), vec![365, 30, 10]),
        (format!("?token={bob}"), vec![21]),
        ("?batch=62626262&ended=true".to_owned(), vec![400, 21]),
        (format!("?expires_within={}", 21 * 86_400), vec![21, 10]),
        (format!("?expires_within={}", 21 * 86_400 - 1), vec![10]),
    ] {
        let (mut uri, mut days) = (format!("/api/v1/downloads{query}"), Vec::new());
        uri += if query.is_empty() { "?limit=2" } else { "&limit=2" };
        let first = uri.clone();
        loop {
            let (status, list) = world.get(&uri, &viewer).await;
            assert_eq!(status, StatusCode::OK, "{list}");
            days.extend(list["downloads"].as_array().unwrap().iter().map(|download| {
                let at: UnixSeconds = download["not_after"].as_str().unwrap().parse().unwrap();
                (at.get() - NOW) / 86_400
            }));
            let Some(next) = list["next"].as_str() else { break };
            uri = format!("{first}&after={next}");
        }
        assert_eq!(days, expected, "{query}");
    }
}

#[tokio::test(flavor = "local")]
async fn a_download_has_the_name_in_its_file_and_the_serial_of_its_certificate() {
    let world = world_with_five_downloads().await;
    let (_, list) = world.get("/api/v1/downloads?ended=true", &admin(AdminRole::Viewer)).await;
    let mut serials: Vec<_> = (1..=2)
        .map(|number| {
            let nonce = Nonce::new(Batch([b'b'; 4]), [1; 12]);
            let token = TokenId { key_id: KeyId([1; 4]), nonce };
            let serial = DownloadId { token, number }.serial();
            serial.iter().map(|byte| format!("{byte:02X}")).collect::<String>()
        })
        .collect();
    let now = UnixSeconds::new(NOW);
    let mut ended = json!({
        "download": "YmJiYgEBAQEBAQEBAQEBAQ/2", "user": "bob", "profile_type": "user-locked",
        "made_at": now, "not_after": now.plus(400 * 86_400), "serial": serials.pop(),
        "node": "0000000000000001", "ended_at": now,
    });
    assert_eq!(list["downloads"][0], ended);
    ended.as_object_mut().unwrap().remove("ended_at");
    ended["download"] = "YmJiYgEBAQEBAQEBAQEBAQ/1".into();
    ended["not_after"] = json!(now.plus(21 * 86_400));
    ended["serial"] = json!(serials.pop());
    assert_eq!(list["downloads"][3], ended);
}

#[tokio::test(flavor = "local")]
async fn an_invalid_filter_is_rejected_by_its_name() {
    let world = world();
    for query in [
        "user=",
        "token=x",
        "batch=0",
        "ended=1",
        "expires_within=0",
        "expires_within=21d",
        "limit=1001",
        "after=7.3f2a9c01.CQkJCQEBAQEBAQEBAQEBAQ",
        "state=all",
    ] {
        let uri = format!("/api/v1/downloads?{query}");
        let (status, answer) = world.get(&uri, &admin(AdminRole::Viewer)).await;
        assert_eq!(status, StatusCode::BAD_REQUEST, "{query}: {answer}");
        let name = query.split_once('=').unwrap().0;
        assert!(answer["error"]["message"].as_str().unwrap().contains(name), "{answer}");
    }
}

#[tokio::test(flavor = "local")]
async fn the_list_says_when_a_download_last_connected_if_that_is_known() {
    let world = world_with_five_downloads().await;
    let token = TokenId { key_id: KeyId([1; 4]), nonce: Nonce::new(Batch([b'a'; 4]), [1; 12]) };
    let record = world.ledger.download(DownloadId { token, number: 2 }).unwrap();
    world
        .listener
        .service
        .activity
        .last_seen
        .note(&[record.common_name()], UnixSeconds::new(NOW - 9));
    let (_, list) = world.get("/api/v1/downloads?user=alice", &admin(AdminRole::Viewer)).await;
    let last_seen: Vec<_> = (0..3).map(|at| &list["downloads"][at]["last_seen"]).collect();
    assert_eq!(last_seen, [&Value::Null, &json!(UnixSeconds::new(NOW - 9)), &Value::Null]);
}
