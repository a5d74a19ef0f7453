//! Blocks and revocations on one node.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use jeton_api::json::connections::SocketState;
use jeton_api::json::enforcement::{Disconnection, ServerFacts};
use jeton_api::json::ways_in::Verdict::{Open, Out, Unchecked};
use jeton_api::json::ways_in::{PkiQuery, WayInKind};
use jeton_core::os::clock::Clock;
use jeton_core::token::UnixSeconds;
use jeton_ledger::volatile::VolatileLedger;
use jeton_ledger::{
    AccessChange, DeviceId, DeviceRef, DownloadRule, Ledger as _, NodeId, PkiSerial,
    RegistryChange, RevocationCause, RevocationPosition,
};
use jeton_openvpn::probe::RemoteAddress;
use jeton_openvpn::server::VpnProtocol;
use tokio::time::{Instant, sleep, timeout};

use crate::access::test_support::{PATIENCE, Site, TestNode, add_pki};
use crate::access::{AccessSettings, Judged, revoke_device};
use crate::people::test_support::{day, user};
use crate::people::{ViewOf, ViewScope};

fn serial(number: u8) -> PkiSerial {
    PkiSerial::from_bytes(&[number]).unwrap()
}

/// Returns the certificates that root is asked to revoke, as `jeton enforce` would.
pub(super) fn requests(node: &TestNode) -> Vec<PkiSerial> {
    let query = PkiQuery { obstacles: Some(Vec::new()), ..PkiQuery::default() };
    let answer = node.access.machine.answer(query, &node.access.state(), day(0)).unwrap();
    answer.certificates.iter().map(|request| request.certificate.serial).collect()
}

#[tokio::test]
async fn a_block_stops_the_users_clients_and_no_other() {
    let site = Site::new();
    let node = site.node().await;
    let miras = site.issue("mira").await.common_name(&user("mira"));
    node.connect(&miras);
    node.connect(&site.issue("olga").await.common_name(&user("olga")));

    let info = node.block("mira").await;
    assert_eq!(info.summary.unwrap(), "mira is out: 1 device revoked, 1 connection closed");
    assert_eq!((info.known, info.certificates, info.was_blocked), (Some(true), 1, false));
    assert_eq!((info.issued_until, info.since), (Some(day(0)), Some(1)));
    assert_eq!(node.closed(), [(miras, true)]);
    assert_eq!(node.problems().await, [""; 0]);

    let again = node.block("mira").await;
    assert_eq!((again.verdict, again.certificates, again.was_blocked), (Some(Out), 0, true));
}

#[tokio::test]
async fn a_block_of_an_unknown_name_suggests_the_user_who_was_meant() {
    let site = Site::new();
    let node = site.node().await;
    site.issue("mira").await;
    let info = node.block("Mira").await;
    assert_eq!(
        (info.verdict, info.known, info.did_you_mean),
        (Some(Open), Some(false), Some(user("mira")))
    );
    assert!(node.block("mirra").await.doubts[0].contains("; did you mean "));
}

#[tokio::test]
async fn neither_the_status_nor_a_verdict_without_a_wait_closes_a_tunnel() {
    let site = Site::new();
    let node = site.node().await;
    node.connect(&site.issue("mira").await.common_name(&user("mira")));
    site.block("mira").await;
    assert_eq!(node.problems().await, ["blocked-user-connected"]);

    let judged = [Judged::User(user("mira"))];
    let list = node.access.verdicts(&judged, None, Instant::now()).await.unwrap();
    assert_eq!(list.verdicts[0].verdict, Unchecked);
    assert_eq!((node.problems().await.len(), node.closed()), (1, vec![]));

    let people = node.access.view(ViewScope::Everything, ViewOf::All).await.unwrap();
    let person = people.user(&user("mira")).unwrap();
    assert_eq!(node.access.problems_of(&people, person).await.len(), 1);
}

#[tokio::test]
async fn a_tunnel_that_cannot_be_closed_is_open_and_the_block_stays_unfinished() {
    let site = Site::new();
    let node = site.node().await;
    node.connect(&site.issue("mira").await.common_name(&user("mira")));
    node.server.lock().obstacle = Some(SocketState::Unusable("restart it".to_owned()));
    assert_eq!(node.block("mira").await.verdict, Some(Open));
    assert_eq!(node.access.unfinished(vec![user("mira")]).await.unwrap(), [user("mira")]);

    node.server.lock().obstacle = None;
    assert_eq!(node.access.unfinished(vec![user("mira")]).await.unwrap(), []);
    assert_eq!(node.closed().len(), 1);
}

#[tokio::test]
async fn a_verdict_asks_again_while_another_program_holds_the_socket() {
    let site = Site::new();
    let node = site.node().await;
    site.issue("mira").await;
    node.server.lock().obstacle =
        Some(SocketState::Held { cause: String::new(), remedy: String::new() });
    let release = async {
        sleep(Duration::from_millis(300)).await;
        node.server.lock().obstacle = None;
    };
    assert_eq!(tokio::join!(node.block("mira"), release).0.verdict, Some(Out));
}

#[tokio::test]
async fn a_block_requests_the_certificates_of_the_user_and_waits_for_root() {
    let site = Site::new();
    let node = site.node().await;
    let _pki = add_pki(&node, &["olga", "mira"]);
    assert!(!node.access.machine.revokes_in_pki());
    assert_eq!(requests(&node), []);
    assert!(node.access.machine.revokes_in_pki());

    let root = async {
        while requests(&node).is_empty() {
            sleep(Duration::from_millis(5)).await;
        }
        sleep(Duration::from_millis(300)).await;
        node.files.lock().servers[0].trust.revoked_mut().extend(requests(&node));
    };
    assert_eq!(tokio::join!(node.block("mira"), root).0.verdict, Some(Out));
    assert_eq!(requests(&node), [serial(2)]);

    let state = node.access.state();
    let request = state.registry().pki_device(serial(2)).unwrap().revocation.unwrap();
    assert_eq!(request.cause, RevocationCause::Block);
    let has = Some(state.access().position());
    assert!(
        node.access
            .machine
            .answer(PkiQuery { has, ..PkiQuery::default() }, &state, day(0))
            .is_none()
    );
    let late = node.access.machine.answer(PkiQuery::default(), &state, day(20_000));
    assert_eq!(late.unwrap().certificates, []);
}

#[tokio::test]
async fn a_command_that_has_failed_to_revoke_is_not_recommended_again() {
    let site = Site::new();
    let node = site.node().await;
    let _pki = add_pki(&node, &["mira", "olga"]);
    let is_recommended = async |name| {
        node.block(name).await.open_ways[0].remedy.contains("JETON_OPENVPN_REVOKE_IN_PKI=true")
    };
    assert!(is_recommended("mira").await);

    // No revocation of olga's certificate is recorded yet, so no command can have tried it.
    let query = PkiQuery { refused: vec![serial(1), serial(2)], ..PkiQuery::default() };
    node.access.machine.answer(query, &node.access.state(), day(0));
    assert_eq!([is_recommended("mira").await, is_recommended("olga").await], [false, true]);
    assert!(!node.access.machine.revokes_in_pki());
}

#[tokio::test(start_paused = true)]
async fn root_counts_as_stopped_once_it_no_longer_asks() {
    let node = Site::new().bare_node();
    requests(&node);
    assert!(node.access.machine.has_named_server());
    sleep(Duration::from_secs(60)).await;
    assert!(!node.access.machine.has_named_server());
    node.access.machine.configure(AccessSettings { revokes_in_pki: true, ..Default::default() });
    assert!(node.access.machine.revokes_in_pki());
}

#[tokio::test]
async fn the_revocation_of_a_certificate_lets_the_users_clients_connect_again() {
    let site = Site::new();
    let node = site.node().await;
    let _pki = add_pki(&node, &["mira"]);
    node.connect("mira");
    node.connect(&site.issue("mira").await.common_name(&user("mira")));
    let people = node.access.view(ViewScope::Everything, ViewOf::All).await.unwrap();
    let device = people.find_device("01").unwrap();
    revoke_device(&*site.ledger, device.to_ref()).await.unwrap();

    let judge = || node.access.judge_revoked_device(device, None, Instant::now() + PATIENCE);
    assert_eq!((judge().await.unwrap().verdict, node.closed()), (Some(Open), vec![]));
    assert_eq!(node.problems().await, ["way-in-open"]);
    let ways = node.access.ways_in(&[user("mira")], Instant::now()).await.unwrap().remove(0);
    assert_eq!(
        Vec::from_iter(ways.open_ways.iter().map(|it| it.kind)),
        [WayInKind::PkiCertificate]
    );

    node.files.lock().servers[0].trust.revoke(serial(1));
    assert!(judge().await.unwrap().summary.unwrap().ends_with("is out: 1 connection closed"));
    assert_eq!(node.closed(), [("mira".to_owned(), false)]);
}

#[tokio::test]
async fn a_list_of_tunnels_outweighs_the_remark_of_a_server() {
    let site = Site::new();
    let node = site.node().await;
    let id = site.issue("mira").await;
    revoke_device(&*site.ledger, DeviceRef::Jeton(id)).await.unwrap();
    let judged = [Judged::Device(user("mira"), DeviceId::Jeton(id))];

    let revoked_at = site.ledger.copy().state.access().last_real_position();
    for (position, expected) in [(RevocationPosition(0), Out), (revoked_at, Unchecked)] {
        let partial = Disconnection { position, tunnels: 0, is_partial: true };
        let remark = |facts: &mut ServerFacts| {
            facts.tunnels_left = Some("another login".to_owned());
            facts.disconnections.push(partial);
        };
        site.report(NodeId(1), remark).await;
        let list = node.access.verdicts(&judged, Some(1), Instant::now() + PATIENCE).await.unwrap();
        assert_eq!(list.verdicts[0].verdict, expected);
        assert_eq!(list.confirmation.servers[0].tunnels_left.is_none(), expected == Out);

        let name = id.common_name(&user("mira"));
        let own = node.access.own_device_verdict(&user("mira"), &name).await.unwrap();
        assert_eq!((own.verdict, own.older), (expected, Vec::new()));
        assert_eq!(node.access.own_device_verdict(&user("mira"), "another").await, None);
        assert_eq!(node.access.own_device_verdict(&user("olga"), &name).await, None);
    }
}

#[tokio::test]
async fn a_user_who_revokes_a_renewed_device_learns_of_its_older_profile() {
    let site = Site::new();
    let node = site.node().await;
    let older = site.issue("mira").await;
    site.clock.set(day(1));
    let newer = site.issue_instead_of("mira", Some(DeviceRef::Jeton(older))).await;
    revoke_device(&*site.ledger, DeviceRef::Jeton(newer)).await.unwrap();
    site.report(NodeId(1), |_| ()).await;

    let [older, newer] = [older, newer].map(|id| id.common_name(&user("mira")));
    let own = node.access.own_device_verdict(&user("mira"), &newer).await.unwrap();
    assert_eq!((own.verdict, own.older), (Out, vec![older]));
}

#[tokio::test]
async fn a_user_who_revokes_a_replaced_profile_is_only_told_of_its_successor() {
    let site = Site::new();
    let node = site.node().await;
    let older = site.issue("mira").await;
    site.clock.set(day(1));
    let newer = site.issue_instead_of("mira", Some(DeviceRef::Jeton(older))).await;
    revoke_device(&*site.ledger, DeviceRef::Jeton(older)).await.unwrap();
    site.report(NodeId(1), |_| ()).await;

    let [older, newer] = [older, newer].map(|id| id.common_name(&user("mira")));
    let own = node.access.own_device_verdict(&user("mira"), &older).await.unwrap();
    assert_eq!((own.verdict, own.has_link), (Out, false));
    assert_eq!((own.older, own.replaced_by), (vec![], vec![newer]));
}

#[tokio::test]
async fn a_block_waits_for_the_first_result_about_the_other_addresses() {
    let site = Site::new();
    let node = site.node().await;
    site.issue("mira").await;
    site.report(NodeId(1), |facts| facts.probe.as_mut().unwrap().remotes.is_pending = true).await;
    let standby =
        RemoteAddress { address: "192.0.2.9:1194".parse().unwrap(), protocol: VpnProtocol::Udp };
    let prober = async {
        sleep(Duration::from_millis(300)).await;
        site.report(NodeId(1), |it| it.probe.as_mut().unwrap().remotes.accepting.push(standby))
            .await;
    };
    assert_eq!(tokio::join!(node.block("mira"), prober).0.verdict, Some(Open));
    assert_eq!(node.problems().await, ["server-not-managed"]);

    let (servers, ignore) =
        (vec!["/etc/openvpn/server.conf".into()], vec!["server-not-managed".into()]);
    node.access.machine.configure(AccessSettings { servers, ignore, ..Default::default() });
    assert_eq!(node.verdict(Judged::User(user("mira"))).await.verdict, Out);
}

#[tokio::test]
async fn a_node_that_knows_no_server_says_so() {
    let site = Site::new();
    site.issue("mira").await;
    let info = site.bare_node().block("mira").await;
    assert!(info.doubts.len() == 1 && info.doubts[0].contains("knows no VPN server"), "{info:?}");
}

#[tokio::test]
async fn only_a_held_last_day_can_be_confirmed() {
    let site = Site::new();
    let node = site.node().await;
    let _pki = add_pki(&node, &["mira"]);
    for (name, until) in [("mira", day(1)), ("olga", day(9))] {
        let change = RegistryChange::SetLastDay { user: user(name), until: Some(until) };
        site.ledger.register(vec![change]).await.unwrap();
    }
    site.clock.set(day(5));
    site.ledger.change_access(AccessChange::Barrier).await.unwrap();
    assert_eq!(node.problems().await, ["last-day-held"]);

    let people = node.access.view(ViewScope::Everything, ViewOf::All).await.unwrap();
    assert!(node.access.prepare_last_day(&people, &user("olga")).is_none());
    let change = node.access.prepare_last_day(&people, &user("mira")).unwrap();
    site.ledger.register(vec![change]).await.unwrap();
    assert_eq!(requests(&node), [serial(1)]);

    let users = vec![user("mira"), user("olga")];
    let confirmed = node.access.judge_last_days(users, None, Instant::now()).await.unwrap();
    assert_eq!(Vec::from_iter(confirmed.users.into_iter().map(|it| it.user)), [user("mira")]);
}

#[tokio::test]
async fn a_block_counts_the_unexpired_devices_and_says_what_the_servers_must_confirm() {
    for (now, certificates) in [(day(100).minus(1), 1), (day(100), 0)] {
        let site = Site::new();
        let node = site.bare_node();
        site.issue("mira").await;
        site.clock.set(now);
        let info = node.block("mira").await;
        assert!(info.blocked && info.ends_downloads);
        assert_eq!(
            (info.certificates, info.since, info.position),
            (certificates, Some(1), Some(node.access.state().access().position().0))
        );
    }
}

/// A clock that advances by a second whenever it is read.
#[derive(Debug)]
struct TickingClock(AtomicU64);

impl Clock for TickingClock {
    fn uptime(&self) -> Duration {
        Duration::ZERO
    }

    fn now(&self) -> UnixSeconds {
        day(0).plus(self.0.fetch_add(1, Ordering::Relaxed))
    }
}

#[tokio::test]
async fn a_block_covers_the_downloads_until_its_commit() {
    let block = Site::new().bare_node().access.prepare_blocks(&[user("mira")]).await.remove(0);
    let ledger = VolatileLedger::new(day(0), Arc::new(TickingClock(AtomicU64::new(0))));
    let made_until = block.record(&ledger).await.unwrap().issued_until.unwrap();
    assert!(made_until > day(0));
    assert!(ledger.download_rules().has(&DownloadRule::User { user: user("mira"), made_until }));
}

#[tokio::test(start_paused = true)]
async fn an_answer_waits_until_the_deadline_only_while_a_way_in_is_about_to_close() {
    let site = Site::new();
    let node = site.node().await;
    let _pki = add_pki(&node, &["mira"]);
    node.block("mira").await;
    for root_runs in [false, true] {
        if root_runs {
            requests(&node);
        }
        let deadline = Instant::now() + Duration::from_secs(1);
        let found = node.access.ways_in(&[user("mira")], deadline).await.unwrap();
        assert_eq!([found[0].open_ways[0].closing, deadline <= Instant::now()], [root_runs; 2]);

        let deadline = Instant::now() + Duration::from_secs(1);
        let list = node.access.verdicts(&[Judged::User(user("mira"))], None, deadline).await;
        assert_eq!([!list.unwrap().is_settled, deadline <= Instant::now()], [root_runs; 2]);
    }
}

#[tokio::test]
async fn a_verdict_is_not_settled_while_a_probe_is_pending() {
    let site = Site::new();
    let node = site.node().await;
    site.block("mira").await;
    site.report(NodeId(1), |facts| facts.probe.as_mut().unwrap().remotes.is_pending = true).await;
    let list = node.access.verdicts(&[Judged::User(user("mira"))], None, Instant::now()).await;
    assert!(!list.unwrap().is_settled);
    assert!(!node.access.intrusions.lock().is_in_effect(&user("mira")));
}

#[tokio::test]
async fn a_request_looks_at_the_tunnels_if_any_of_its_subjects_needs_that() {
    let site = Site::new();
    let node = site.node().await;
    let id = site.issue("mira").await;
    site.block("mira").await;
    let judged = [Judged::Device(user("mira"), DeviceId::Jeton(id)), Judged::User(user("mira"))];
    node.connect(&id.common_name(&user("mira")));
    node.access.verdicts(&judged, None, Instant::now() + PATIENCE).await.unwrap();
    assert_eq!(node.closed().len(), 1);
}

#[tokio::test]
async fn only_an_operator_gets_the_verdict_about_a_certificate_of_the_pki() {
    let node = Site::new().node().await;
    let _pki = add_pki(&node, &["mira"]);
    let people = node.access.view(ViewScope::Everything, ViewOf::All).await.unwrap();
    let device = people.find_device("01").unwrap();
    let judged = node.access.judge_revoked_device(device, None, Instant::now()).await.unwrap();
    assert_eq!(judged.open_ways[0].serial, Some(serial(1)));
    assert_eq!(node.access.own_device_verdict(&user("mira"), &device.name()).await, None);
}

#[tokio::test(start_paused = true)]
async fn a_verdict_gives_up_on_a_held_socket_after_three_seconds_or_at_a_later_deadline() {
    let site = Site::new();
    let node = site.node().await;
    site.block("mira").await;
    node.server.lock().obstacle =
        Some(SocketState::Held { cause: String::new(), remedy: String::new() });
    for (wait_s, took_s) in [(1, 3), (5, 5)] {
        let (began, judged) = (Instant::now(), [Judged::User(user("mira"))]);
        let asked = node.access.verdicts(&judged, None, began + Duration::from_secs(wait_s));
        let list = timeout(PATIENCE, asked).await.unwrap().unwrap();
        assert_eq!((list.verdicts[0].verdict, began.elapsed().as_secs()), (Open, took_s));
    }
}
