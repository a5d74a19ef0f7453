//! What each role may do.

use super::people::add_pki_device;
use super::*;
use crate::listeners::admin::api::ROUTES;

/// Returns `true` if a URI matches a route.
fn matches_route(uri: &str, route: &str) -> bool {
    let (parts, wanted): (Vec<_>, Vec<_>) = (uri.split('/').collect(), route.split('/').collect());
    let mut pairs = parts.iter().zip(&wanted);
    parts.len() == wanted.len()
        && pairs.all(|(part, wanted)| part == wanted || wanted.starts_with('{'))
}

/// The table covers all routes. A profile token opens none.
#[tokio::test(flavor = "local")]
async fn each_role_may_do_what_the_table_says() {
    let world = minting_world();
    add_pki_device(&world, "mira", "0A").await;
    let profile = Claims {
        nonce: Nonce::new(Batch([8; 4]), [1; 12]),
        uses: UseLimit::ONCE,
        ..claims(Purpose::Profile(ProfileKind::UserLocked))
    };
    let profile = token(&profile);
    let viewer = [
        (Method::GET, "/api/v1/access-limits", Value::Null),
        (Method::GET, "/api/v1/session", Value::Null),
        (Method::GET, "/api/v1/status", Value::Null),
        (Method::GET, "/api/v1/state", Value::Null),
        (Method::GET, "/api/v1/tokens", Value::Null),
        (Method::GET, "/api/v1/downloads", Value::Null),
        (Method::GET, "/api/v1/users", Value::Null),
        (Method::GET, "/api/v1/users/alice", Value::Null),
        (Method::GET, "/api/v1/devices", Value::Null),
        (Method::GET, "/api/v1/notice", Value::Null),
        (Method::GET, "/api/v1/overview", Value::Null),
        (Method::GET, "/api/v1/activity", Value::Null),
        (Method::GET, "/api/v1/ended-downloads", Value::Null),
        (Method::GET, "/api/v1/servers", Value::Null),
        (Method::GET, "/api/v1/cluster", Value::Null),
        (Method::POST, "/api/v1/ways-in", json!({ "users": ["mira"] })),
        (Method::POST, "/api/v1/inspect", json!({ "token": profile })),
        (Method::POST, "/gate/v1/wait", json!({ "seen": null, "wait_s": 0 })),
    ];
    let operator = [
        (Method::GET, "/api/v1/renewals", Value::Null),
        (Method::POST, "/api/v1/renewals/reminders", json!({ "device": "0A", "send": false })),
        (
            Method::POST,
            "/api/v1/names",
            json!({ "names": ["a"], "purpose": "end", "source": "cell" }),
        ),
        (Method::POST, "/api/v1/verdicts", json!({ "users": ["mira"] })),
        (Method::POST, "/api/v1/records", json!({ "links": [{ "token": profile }] })),
        (Method::POST, "/api/v1/devices/labels", json!({ "name": "0A", "label": "phone" })),
        (Method::POST, "/api/v1/tokens", json!({ "user": "alice" })),
        (Method::POST, "/api/token-url", json!({ "username": "alice" })),
        (Method::POST, "/api/auth/token/renew", Value::Null),
        (Method::POST, "/api/v1/records", json!({ "tokens": [profile] })),
        (Method::POST, "/api/v1/revocations", json!({ "batch": "08080808" })),
        (Method::POST, "/api/v1/revocations", json!({ "user": "bob" })),
    ];
    let last_day = json!({ "user": "erin", "until": UnixSeconds::new(2 * NOW) });
    let admin_only = [
        (Method::POST, "/api/v1/last-days", json!({ "last_days": [last_day] })),
        (Method::POST, "/api/v1/staff-tables", json!({ "table": "user\nalice" })),
        (Method::POST, "/api/v1/staff-plans", json!({ "staff": ["alice"] })),
        (
            Method::POST,
            "/api/v1/staff-runs",
            json!({ "list": { "staff": ["alice"] }, "exported_at": UnixSeconds::new(NOW) }),
        ),
        (Method::POST, "/api/v1/staff-runs/reports", json!({})),
        (Method::POST, "/api/v1/staff-runs/results", json!({})),
        (Method::POST, "/api/v1/users/alice/settings", json!({ "email": null, "until": null })),
        (Method::GET, "/api/v1/backup", Value::Null),
        (Method::PUT, "/api/v1/users/alice/autologin", json!({ "allowed": true })),
        (Method::POST, "/api/v1/revocations", json!({ "key": "00000000" })),
        (Method::PUT, "/api/v1/users/carol/blocked", json!({ "blocked": true })),
        (Method::POST, "/api/v1/blocks", json!({ "users": ["carol", "dave"] })),
        (Method::POST, "/api/v1/devices/revocations", json!({ "device": "0A" })),
        (
            Method::POST,
            "/api/v1/devices/owners",
            json!({ "assignments": [{ "device": "0A", "user": "a" }] }),
        ),
        (Method::POST, "/api/v1/last-days/confirmations", json!({ "users": ["carol"] })),
        (Method::POST, "/api/v1/loss", json!({})),
        (Method::POST, "/api/v1/servers", json!({ "name": "gateway" })),
        (Method::POST, "/api/v1/servers/removals", json!({ "name": "gateway" })),
        (Method::POST, "/api/v1/clock", json!({})),
        (Method::POST, "/api/v1/cluster/invites", json!({})),
        (Method::POST, "/api/v1/cluster/changes", json!({ "lead": "0000000000000001" })),
    ];
    let table = [
        (AdminRole::Viewer, viewer.as_slice()),
        (AdminRole::Operator, operator.as_slice()),
        (AdminRole::Admin, admin_only.as_slice()),
    ];
    let requests = || table.iter().flat_map(|(_, requests)| requests.iter());
    for route in
        ROUTES.iter().filter(|route| route.path.starts_with("/api/") && route.path != LOGIN)
    {
        let is_listed = |(method, uri, _): &(Method, &str, Value)| {
            *method == route.method && matches_route(uri, route.path)
        };
        assert!(requests().any(is_listed), "{} {} is missing", route.method, route.path);
    }
    for (needed, requests) in table {
        for (method, uri, body) in requests {
            for role in [AdminRole::Viewer, AdminRole::Operator, AdminRole::Admin] {
                let bearer = admin(role);
                let (status, answer) = world.ask(method.clone(), uri, &bearer, body.clone()).await;
                if needed <= role {
                    // This world has no PKI, so an assignment gets no further than this.
                    let lacks_pki = answer["error"]["code"] == "invalid_assignment";
                    assert!(status.is_success() || lacks_pki, "{role}: {method} {uri}: {answer}");
                } else {
                    assert_eq!(status, StatusCode::FORBIDDEN, "{role}: {method} {uri}");
                    assert_eq!(answer["error"]["code"], "role");
                }
            }
            for bearer in [&profile, "x"] {
                let (status, _) = world.ask(method.clone(), uri, bearer, body.clone()).await;
                assert_eq!(status, StatusCode::UNAUTHORIZED, "{method} {uri}");
            }
        }
    }
}

#[tokio::test(flavor = "local")]
async fn only_an_admin_revokes_keys_except_the_key_in_use() {
    let world = world();
    let other = json!({ "key": "00000000" });
    let own = json!({ "key": key(KeyPurpose::Admin).verifying_key().id().to_string() });
    for (role, request, expected) in [
        (AdminRole::Operator, &other, StatusCode::FORBIDDEN),
        (AdminRole::Admin, &own, StatusCode::CONFLICT),
        (AdminRole::Admin, &other, StatusCode::OK),
    ] {
        let bearer = admin(role);
        let (status, _) = world.post("/api/v1/revocations", &bearer, request.clone()).await;
        assert_eq!(status, expected, "{role} {request}");
    }
    assert_eq!(world.get("/api/v1/status", &admin(AdminRole::Viewer)).await.0, StatusCode::OK);
}
