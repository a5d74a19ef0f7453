//! The limits on the bodies of requests.

use std::collections::BTreeSet;
use std::io::{ErrorKind, Read as _, Write as _};
use std::os::unix::net::{UnixListener, UnixStream};
use std::time::Duration;

use actix_web::web::ServiceConfig;
use jeton_api::json::enforcement::LOCAL_CREDENTIAL;
use jeton_api::json::node::KEYS_PATH;
use jeton_net::http_server::unix_socket;
use tokio_util::sync::CancellationToken;

use super::*;
use crate::listeners::admin::HEAD_TIME;
use crate::listeners::admin::enforcement::AtSocket;

/// Returns a path for each resource of the router, which lists them only in its `Debug` output.
async fn all_paths(world: &World) -> BTreeSet<String> {
    let app = test::init_service(App::new().configure(|app| configure(app, &world.listener))).await;
    let response = test::call_service(&app, test::TestRequest::default().to_request()).await;
    let router = format!("{:?}", response.request().resource_map());
    let patterns = router.split("Single(\"").skip(1).filter_map(|rest| rest.split('"').next());
    patterns.filter(|it| it.starts_with('/')).map(|it| it.replace(['{', '}'], "")).collect()
}

#[tokio::test(flavor = "local")]
async fn every_route_closes_the_connection_of_a_client_whose_body_stalls() {
    let world = minting_world();
    let paths = all_paths(&world).await;
    assert!(["/users", "/api/v1/staff-plans", KEYS_PATH].iter().all(|path| paths.contains(*path)));

    let dir = tempfile::tempdir().unwrap();
    let address = dir.path().join("socket");
    let (listener, stop) = (Arc::clone(&world.listener), CancellationToken::new());
    let routes = move |app: &mut ServiceConfig| configure(app.app_data(AtSocket), &listener);
    let socket = UnixListener::bind(&address).unwrap();
    let server = unix_socket::run(socket, 1_000, HEAD_TIME, routes, stop.clone().cancelled_owned());

    let clients = tokio::task::spawn_blocking(move || {
        let _stop = stop.drop_guard();
        let mut stalled = Vec::new();
        // Some routes check the credential and the content type before they read the body.
        for (method, bearer, kind) in [
            ("POST", admin(AdminRole::Admin), "json"),
            ("PUT", admin(AdminRole::Admin), "json"),
            ("POST", LOCAL_CREDENTIAL.to_owned(), "x-www-form-urlencoded"),
        ] {
            for path in &paths {
                let head = format!(
                    "{method} {path} HTTP/1.1\r\nHost: localhost\r\nOrigin: http://localhost\r\n\
                     Authorization: Bearer {bearer}\r\nContent-Type: application/{kind}\r\n\
                     Content-Length: 99\r\n\r\n "
                );
                let mut stream = UnixStream::connect(&address).unwrap();
                stream.write_all(head.as_bytes()).unwrap();
                stalled.push((format!("{method} {path} with {kind}"), stream));
            }
        }
        for (request, mut stream) in stalled {
            stream.set_read_timeout(Some(Duration::from_secs(40))).unwrap();
            let read = stream.read_to_end(&mut Vec::new()).map_err(|error| error.kind());
            assert!(matches!(read, Ok(_) | Err(ErrorKind::ConnectionReset)), "{request}: {read:?}");
        }
    });
    let (served, checked) = tokio::join!(server, clients);
    checked.unwrap();
    served.unwrap();
}

#[tokio::test(flavor = "local")]
async fn a_body_with_too_many_values_is_refused_before_its_fields_are_read() {
    let body = json!({ "staff": ["anna"], "rows": vec![json!({}); 500_000] });
    let (status, answer) =
        world().post("/api/v1/staff-plans", &admin(AdminRole::Admin), body).await;
    assert_eq!(status, StatusCode::BAD_REQUEST);
    assert!(answer.to_string().contains("JSON objects and arrays"), "{answer}");
}
