//! Whole orders. The node restarts before each attempt, so all that it needs must be on the disk.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use jeton_core::os::clock::{Clock as _, ManualClock};
use jeton_core::token::UnixSeconds;
use jeton_ledger::NodeId;
use jeton_ledger::raft::PeerAddress;
use parking_lot::{Mutex, MutexGuard};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::sleep;

use super::mock_server::{Fault, MockClient, MockServer, problem};
use super::{START, settings};
use crate::acme::schedule::{DAY, HOUR, MINUTE, WEEK};
use crate::acme::{Acme, AcmeSettings, AcmeStatus, ChallengeMethod};
use crate::peers::calls::{AnswerBytes, NodeCallError, NodeCalls, NodeTopic};

const ALWAYS: u32 = u32::MAX;

struct Site {
    settings: AcmeSettings,
    client: MockClient,
    dir: TempDir,
}

impl Site {
    fn new(server: MockServer) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let server = Arc::new(Mutex::new(server));
        let client = MockClient { server, clock: Arc::new(ManualClock::at(START)) };
        Self { settings: settings(&dir), client, dir }
    }

    fn start_node(&self) -> Acme {
        self.start_node_in(None)
    }

    fn start_node_in(&self, cluster: Option<(NodeId, Arc<dyn NodeCalls>)>) -> Acme {
        let provisional = || {
            let made = rcgen::generate_simple_self_signed(["vpn.test".to_owned()]).unwrap();
            Ok((made.signing_key.serialize_pem() + &made.cert.pem()).into())
        };
        let client = self.client.clone();
        let clock = Arc::clone(&client.clock);
        let mut node = Acme::open(self.settings.clone(), provisional, cluster, clock).unwrap();
        node.connector = Box::new(move |_| Ok(Arc::new(client.clone())));
        node
    }

    /// Makes each attempt that is due until `seconds` after the start.
    async fn run_until(&self, seconds: u64) -> AcmeStatus {
        let clock = &self.client.clock;
        for _ in 0..500 {
            let node = self.start_node();
            let due = node.next_attempt().max(clock.now());
            if due > START.plus(seconds) {
                assert_eq!(self.settings.stored_status(clock.now()).unwrap(), node.status());
                return node.status();
            }
            clock.set(due);
            Box::pin(node.tick()).await;
        }
        panic!("the node does not pause");
    }

    fn server(&self) -> MutexGuard<'_, MockServer> {
        self.client.server.lock()
    }

    /// Returns the times of the requests for `resource`.
    fn requests(&self, resource: &str) -> Vec<u64> {
        let server = self.server();
        server.requests.iter().filter(|(name, _)| name == resource).map(|(_, at)| *at).collect()
    }

    /// Returns the numbers of orders, of signed certificates, and of certificates that jeton counts.
    fn totals(&self) -> [usize; 3] {
        let schedule = serde_json::to_value(self.settings.read_state().unwrap().schedule).unwrap();
        let server = self.server();
        [server.orders.len(), server.signed(), schedule["issued"].as_array().unwrap().len()]
    }
}

fn is_done(status: &AcmeStatus) -> bool {
    status.has_certificate && status.last_error.is_none()
}

#[track_caller]
fn assert_says(status: &AcmeStatus, words: &str) {
    assert!(status.trouble().is_some_and(|trouble| trouble.contains(words)), "{status:?}");
}

#[tokio::test]
async fn one_order_is_enough_for_a_slow_server() {
    for (validation_time, issuance_time, retry_after, done_by) in [
        (0, 0, None, 1),
        (33, 0, None, 45),
        (20 * MINUTE, 0, None, 25 * MINUTE),
        (0, 70, Some(15), 90),
        (0, 70, Some(DAY), DAY + 2),
        (0, 3 * HOUR, None, 4 * HOUR),
    ] {
        let server =
            MockServer { validation_time, issuance_time, retry_after, ..MockServer::default() };
        let site = Site::new(server);
        assert!(is_done(&site.run_until(done_by).await), "{done_by}");
        assert_eq!(site.totals(), [1, 1, 1], "{done_by}");
        assert_eq!(site.requests("tls-alpn-01"), [0]);
        assert!(!site.dir.path().join("order").exists());
    }
}

#[tokio::test]
async fn polls_as_retry_after_says_even_after_a_reload() {
    let site =
        Site::new(MockServer { issuance_time: 40, retry_after: Some(15), ..MockServer::default() });
    assert_eq!(site.run_until(1).await.last_error, None);
    let mode = fs::metadata(site.dir.path().join("order")).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);

    let node = site.start_node();
    node.hurry();
    Box::pin(node.tick()).await;
    site.run_until(HOUR).await;
    assert_eq!(site.requests("order"), [1, 17, 33, 49]);
}

#[tokio::test]
async fn an_order_survives_errors_at_each_step() {
    for resource in ["authz", "tls-alpn-01", "order", "finalize", "cert"] {
        for fault in [
            Fault::http(resource, 6, 502),
            Fault { takes_effect: true, ..Fault::http(resource, 1, 504) },
            Fault::http(resource, 6, 200),
            Fault::http(resource, 2, 404),
            Fault::http(resource, 6, 500).saying("serverInternal", "database"),
            Fault::http(resource, 4, 400).saying("badNonce", "stale"),
        ] {
            let case = format!("{} at {resource}", fault.status);
            let site = Site::new(MockServer::with_faults([fault]));
            assert!(is_done(&site.run_until(5 * MINUTE).await), "{case}");
            assert_eq!(site.totals(), [1, 1, 1], "{case}");
        }
    }
}

#[tokio::test]
async fn obeys_retry_after_in_a_refusal() {
    for resource in ["dir", "register", "new", "finalize", "cert"] {
        let fault = Fault::http(resource, 1, 429).saying("rateLimited", "slow down");
        let site =
            Site::new(MockServer::with_faults([Fault { retry_after: Some(2 * HOUR), ..fault }]));
        let status = site.run_until(2 * HOUR - 1).await;
        assert_says(&status, "slow down");
        assert!(status.next_attempt >= START.plus(2 * HOUR));
        assert_eq!(site.requests(resource).len(), 1, "{resource}");

        assert!(is_done(&site.run_until(2 * HOUR + 5).await), "{resource}");
        assert_eq!(site.totals(), [1, 1, 1], "{resource}");
    }
}

#[tokio::test]
async fn a_signed_certificate_outlasts_an_outage_of_days() {
    let site = Site::new(MockServer::with_faults([Fault::http("cert", 1, 502)]));
    assert_eq!(site.run_until(1).await.last_error, None);
    assert_eq!(site.totals(), [1, 1, 1]);

    site.server().faults = vec![Fault::http("dir", 6, 503)];
    site.client.clock.set(START.plus(3 * DAY));
    assert_says(&site.run_until(3 * DAY + MINUTE).await, "answers 503");
    assert!(is_done(&site.run_until(4 * DAY).await));
    assert_eq!(site.totals(), [1, 1, 1]);
}

#[tokio::test]
async fn certificates_that_never_arrive_count_against_the_weekly_limit() {
    let site = Site::new(MockServer::with_faults([Fault::http("cert", ALWAYS, 404)]));
    assert_eq!(site.run_until(WEEK).await.next_attempt, START.plus(WEEK + 1));
    assert_eq!(site.totals(), [5, 5, 5]);
}

#[tokio::test]
async fn the_fifth_certificate_of_a_week_is_still_fetched() {
    let site = Site::new(MockServer::with_faults([Fault::http("cert", 4 * 6 + 1, 404)]));
    assert!(is_done(&site.run_until(2 * HOUR).await));
    assert_eq!(site.totals(), [5, 5, 5]);
}

#[tokio::test]
async fn a_certificate_that_is_refused_does_not_count() {
    let fault = Fault::http("finalize", 6, 403).saying("caa", "not this CA");
    let site = Site::new(MockServer::with_faults([fault]));
    assert!(is_done(&site.run_until(DAY).await));
    assert_eq!(site.totals(), [7, 1, 1]);
}

#[tokio::test]
async fn nothing_is_signed_while_the_key_cannot_be_stored() {
    let site = Site::new(MockServer::default());
    let node = site.start_node();
    fs::create_dir(site.dir.path().join("order")).unwrap();
    for _ in 0..5 {
        Box::pin(node.tick()).await;
        site.client.clock.set(node.next_attempt());
    }
    assert_says(&node.status(), "cannot write in");
    assert_eq!(site.server().signed(), 0);

    fs::remove_dir(site.dir.path().join("order")).unwrap();
    Box::pin(node.tick()).await;
    assert!(is_done(&node.status()));
    assert_eq!(site.totals(), [1, 1, 1]);
}

#[tokio::test]
async fn reports_an_order_that_hangs_and_then_replaces_it() {
    for (validation_time, issuance_time, limit) in [(WEEK, 0, HOUR), (0, WEEK, 2 * DAY)] {
        let retry_after = Some(12 * HOUR);
        let server =
            MockServer { validation_time, issuance_time, retry_after, ..MockServer::default() };
        let site = Site::new(server);
        assert_says(&site.run_until(limit - 1).await, "still working");
        assert_eq!(site.requests("new").len(), 1);
        site.run_until(limit + 20 * MINUTE).await;
        assert_eq!(site.requests("new").len(), 2);
    }
}

#[tokio::test]
async fn a_clock_that_was_ahead_does_not_delay_an_open_order() {
    let site = Site::new(MockServer::with_faults([Fault::http("authz", 1, 502)]));
    let node = site.start_node();
    for now in [START.plus(365 * DAY), START] {
        site.client.clock.set(now);
        Box::pin(node.tick()).await;
    }
    assert_eq!(node.next_attempt(), START.plus(2));
}

#[tokio::test]
async fn renews_with_a_third_of_the_lifetime_left() {
    let site = Site::new(MockServer::default());
    let due = 60 * DAY - 8 * HOUR;
    site.run_until(due).await;
    assert_eq!(site.requests("new"), [0, due]);
    assert_eq!(site.requests("register"), [0]);
}

#[tokio::test]
async fn replaces_only_an_account_that_is_gone() {
    let refuse = |resource, kind, detail| Fault::http(resource, 1, 403).saying(kind, detail);
    let boulder = "Account is not valid, has status \"deactivated\"";
    for (faults, accounts) in [
        (vec![refuse("new", "unauthorized", boulder)], 2),
        (vec![refuse("order", "unauthorized", boulder)], 2),
        (vec![refuse("new", "accountDoesNotExist", "unknown")], 2),
        (vec![refuse("new", "unauthorized", "no"), refuse("account", "unauthorized", "no")], 2),
        (vec![refuse("new", "unauthorized", "this account may not use that profile")], 1),
    ] {
        let case = faults[0].body.clone();
        let site = Site::new(MockServer::with_faults(faults));
        assert_eq!(is_done(&site.run_until(5).await), accounts == 2, "{case}");
        assert!(is_done(&site.run_until(HOUR).await), "{case}");
        assert_eq!(site.requests("register").len(), accounts, "{case}");
    }
}

#[tokio::test]
async fn pauses_between_accounts_if_each_is_refused() {
    let fault = Fault::http("new", ALWAYS, 400).saying("accountDoesNotExist", "unknown");
    let site = Site::new(MockServer::with_faults([fault]));
    site.run_until(HOUR).await;
    assert_eq!(site.requests("register"), [0, 0, 5 * MINUTE, 20 * MINUTE, HOUR]);
}

#[tokio::test]
async fn takes_the_challenge_that_is_offered_and_names_its_port() {
    let address = "127.0.0.1:0".parse().unwrap();
    let http = Some(ChallengeMethod::Http(address));
    let tls = Some(ChallengeMethod::TlsAlpn);
    for (http_listen, fallback, not_offered, taken, words) in [
        (None, http, &[][..], Some("tls-alpn-01"), "TCP port 443"),
        (None, http, &["tls-alpn-01"], Some("http-01"), "TCP port 80"),
        (Some(address), tls, &[], Some("http-01"), "TCP port 80"),
        (Some(address), tls, &["http-01"], Some("tls-alpn-01"), "TCP port 443"),
        (None, None, &["tls-alpn-01"], None, "`acme.challenge`"),
        (None, http, &["tls-alpn-01", "http-01"], None, "another program"),
    ] {
        let validation_error = Some(problem("unauthorized", "wrong answer"));
        let mut site =
            Site::new(MockServer { not_offered, validation_error, ..MockServer::default() });
        site.settings.http_listen = http_listen;
        site.settings.fallback = fallback;

        assert_says(&site.run_until(5).await, words);
        let used = ["http-01", "tls-alpn-01"].into_iter().find(|kind| site.requests(kind) == [0]);
        assert_eq!(used, taken);
    }
}

#[tokio::test]
async fn only_a_validation_through_port_443_shows_that_the_listener_is_reachable() {
    for (not_offered, fails, is_reached) in
        [(&[][..], false, true), (&["tls-alpn-01"], false, false), (&[], true, false)]
    {
        let validation_error = fails.then(|| problem("connection", "timeout"));
        let mut site =
            Site::new(MockServer { not_offered, validation_error, ..MockServer::default() });
        site.settings.fallback = Some(ChallengeMethod::Http("127.0.0.1:0".parse().unwrap()));
        assert_eq!(site.run_until(5).await.has_certificate, !fails);
        assert_eq!(site.settings.was_reached(443, START), is_reached);
    }
}

#[test]
fn a_stored_validation_counts_only_for_port_443_and_for_a_run_that_began_before_it() {
    let site = Site::new(MockServer::default());
    fs::create_dir_all(&site.settings.dir).unwrap();
    fs::write(site.settings.dir.join("reached"), "jeton acme reached 1\n70\n").unwrap();
    for (port, since, expected) in [(443, 70, true), (443, 71, false), (8443, 70, false)] {
        assert_eq!(site.settings.was_reached(port, UnixSeconds::new(since)), expected);
    }
}

#[tokio::test]
async fn reloads_cause_at_most_five_failed_validations_an_hour() {
    let validation_error = Some(problem("connection", "timeout"));
    let site = Site::new(MockServer { validation_error, ..MockServer::default() });
    for _ in 0..8 {
        site.start_node().hurry();
        site.run_until(30).await;
    }
    assert_eq!(site.totals(), [5, 0, 0]);
    assert_eq!(site.start_node().next_attempt(), START.plus(HOUR + 1));
}

#[tokio::test(start_paused = true)]
async fn answers_the_challenge_after_a_restart_and_while_the_validation_lasts() {
    let site = Site::new(MockServer { validation_time: 10 * MINUTE, ..MockServer::default() });
    site.run_until(0).await;
    let node = site.start_node();
    for _ in 0..9 {
        Box::pin(node.tick()).await;
        sleep(Duration::from_secs(MINUTE + 1)).await;
        assert!(node.responder.answers_tls_alpn());
    }
    site.client.clock.set(START.plus(10 * MINUTE));
    Box::pin(node.tick()).await;
    assert!(is_done(&node.status()) && !node.responder.answers_tls_alpn());
}

/// The administrator needs that link to lift a pause of the account.
#[tokio::test]
async fn shows_the_whole_link_of_a_refusal() {
    let link = format!("https://portal.test/unpause?jwt={}", "x".repeat(900));
    let with = |name: &str, value: Value| {
        let mut document = problem("userActionRequired", "see below");
        document[name] = value;
        document
    };
    for document in [
        problem("rateLimited", &format!("{} visit: {link}", "paused ".repeat(100))),
        with("instance", json!(link)),
        with("subproblems", json!([{"detail": link}])),
    ] {
        let fault = Fault { body: document.to_string(), ..Fault::http("new", 1, 403) };
        assert_says(&Site::new(MockServer::with_faults([fault])).run_until(0).await, &link);
    }
}

/// Other nodes, of which none answers. The flag says whether this node knows them.
#[derive(Debug)]
struct SilentNodes(bool);

impl NodeCalls for SilentNodes {
    fn members(&self) -> Vec<PeerAddress> {
        vec![PeerAddress { node_id: NodeId(2), address: String::new() }]
    }

    fn call<'a>(
        &'a self,
        _: &'a PeerAddress,
        _: NodeTopic,
        _: Vec<u8>,
        _: Duration,
    ) -> BoxFuture<'a, Result<AnswerBytes, NodeCallError>> {
        Box::pin(async { Err(NodeCallError::NoAnswer) })
    }

    fn knows_members(&self) -> bool {
        self.0
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_node_orders_nothing_before_it_knows_the_members() {
    for are_known in [false, true] {
        let site = Site::new(MockServer::default());
        let node = site.start_node_in(Some((NodeId(1), Arc::new(SilentNodes(are_known)))));
        Box::pin(node.tick()).await;
        assert_eq!(!site.server().requests.is_empty(), are_known);
    }
}
