//! What the node does without a command.

use std::fs;
use std::time::Duration;

use jeton_api::json::connections::Tunnel;
use jeton_ledger::{AccessChange, DeviceRef, LastDayState, Ledger as _, NodeId, RegistryChange};
use tokio::time::{Instant, timeout};

use crate::access::act::changes::revoke_device;
use crate::access::decide::due::pending_last_days;
use crate::access::test_support::{PATIENCE, Site, add_pki, run_until};
use crate::access::{AccessSettings, Judged, TunnelLists};
use crate::people::test_support::{day, user};

/// How long a test watches a task that must do nothing.
const A_WHILE: Duration = Duration::from_millis(500);

#[tokio::test]
async fn stops_a_blocked_user_who_comes_back_and_remembers_that_until_the_unblock() {
    let (site, dir) = (Site::new(), tempfile::tempdir().unwrap());
    let node = site.node().await;
    let name = site.issue("mira").await.common_name(&user("mira"));
    site.block("mira").await;
    let watch = || node.access.watch_intruders(dir.path());
    run_until(watch(), || node.access.intrusions.lock().is_in_effect(&user("mira"))).await;

    site.clock.set(day(0).plus(5));
    node.connect(&name);
    node.connect("olga");
    let saved = || fs::read_to_string(dir.path().join("intrusions")).unwrap_or_default();
    run_until(watch(), || !node.closed().is_empty() && saved().contains("mira")).await;
    assert_eq!(node.closed(), [(name, true)]);

    let restarted = site.node().await;
    let watch = || restarted.access.watch_intruders(dir.path());
    run_until(watch(), || restarted.access.intrusions.lock().last_seen_at().is_some()).await;
    assert_eq!(restarted.problems().await, ["blocked-user-connected"]);

    site.ledger.change_access(AccessChange::Unblock(user("mira"))).await.unwrap();
    run_until(watch(), || saved() == "[]").await;
}

#[tokio::test]
async fn a_connection_is_no_surprise_while_a_way_in_is_open() {
    let site = Site::new();
    let node = site.node().await;
    let _pki = add_pki(&node, &["mira"]);
    site.issue("olga").await;
    for (name, is_in_effect) in [("mira", false), ("olga", true)] {
        node.block(name).await;
        assert_eq!(node.access.intrusions.lock().is_in_effect(&user(name)), is_in_effect);
    }
    node.access.forget_intrusions(&user("mira"));
    assert!(node.access.intrusions.lock().is_in_effect(&user("olga")));
    node.access.forget_intrusions(&user("olga"));
    assert!(!node.access.intrusions.lock().is_in_effect(&user("olga")));
}

#[tokio::test]
async fn a_node_that_is_cut_off_closes_no_tunnel() {
    let (site, dir) = (Site::new(), tempfile::tempdir().unwrap());
    let node = site.node().await;
    site.block("mira").await;
    node.connect("mira");
    *site.ledger.cut_off.lock().unwrap() = Duration::from_secs(60);
    timeout(A_WHILE, node.access.watch_intruders(dir.path())).await.unwrap_err();
    assert_eq!(node.closed(), []);
    assert!(node.access.answer_about_problems(None, TunnelLists::Fresh).await.is_err());
}

#[tokio::test]
async fn acts_on_a_last_day_when_it_ends_and_not_before() {
    let site = Site::new();
    let node = site.node().await;
    let _pki = add_pki(&node, &["mira"]);
    let until = day(0).plus(1);
    let change = RegistryChange::SetLastDay { user: user("mira"), until: Some(until) };
    site.ledger.register(vec![change]).await.unwrap();
    let state =
        || node.access.state().registry().user(&user("mira")).unwrap().last_day.unwrap().state;

    let mut task = Box::pin(node.access.enforce_last_days());
    timeout(A_WHILE, &mut task).await.unwrap_err();
    assert_eq!(state(), LastDayState::Pending);
    site.clock.set(until);
    assert!(node.access.people_with_problems().await.unwrap().user(&user("mira")).is_some());
    run_until(task, || state() == LastDayState::Enforced).await;
    assert!(node.access.state().registry().pki_devices().all(|it| it.revocation.is_some()));
    assert_eq!(node.access.state().registry().pki_devices().count(), 1);
}

#[tokio::test]
async fn knows_after_a_restart_that_older_devices_have_plain_names() {
    let (site, dir) = (Site::new(), tempfile::tempdir().unwrap());
    let node = site.bare_node();
    node.access.machine.configure(AccessSettings { has_plain_names: true, ..Default::default() });
    let is_plain =
        || site.ledger.copy().state.nodes().has_plain_names(site.ledger.status().node_id);
    run_until(node.access.follow_common_names(dir.path()), is_plain).await;
    site.issue("mira").await;

    let node = site.node().await;
    run_until(node.access.follow_common_names(dir.path()), || !is_plain()).await;
    let _pki = add_pki(&node, &[]);
    node.connect("mira");
    assert_eq!(node.block("mira").await.doubts, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn moves_the_end_of_plain_names_from_its_file_into_the_ledger() {
    let earlier = day(0).minus(9);
    for (saved, expected) in [
        ("still\n".to_owned(), Some(day(0))),
        (format!("{}\n", earlier.get()), Some(earlier)),
        ("damaged".to_owned(), None),
    ] {
        let (site, dir) = (Site::new(), tempfile::tempdir().unwrap());
        *site.ledger.cut_off.lock().unwrap() = Duration::from_secs(60);
        let (node, file) = (site.bare_node(), dir.path().join("plain-names-until"));
        fs::write(&file, saved).unwrap();
        let mut task = Box::pin(node.access.follow_common_names(dir.path()));
        run_until(&mut task, || node.access.last_plain_name() == expected).await;
        assert!(file.exists());

        *site.ledger.cut_off.lock().unwrap() = Duration::ZERO;
        run_until(&mut task, || !file.exists()).await;
        assert_eq!(site.bare_node().access.last_plain_name(), expected);
    }
}

#[tokio::test]
async fn the_audit_log_records_a_last_day_that_has_taken_effect_but_not_a_held_one() {
    for (now, expected) in [(day(0).plus(9), vec![user("mira")]), (day(5), vec![])] {
        let site = Site::new();
        let node = site.bare_node();
        let change = RegistryChange::SetLastDay { user: user("mira"), until: Some(day(0).plus(9)) };
        site.ledger.register(vec![change]).await.unwrap();
        site.clock.set(now);
        let has_acted = || pending_last_days(&node.access.state()).next().is_none();
        run_until(node.access.enforce_last_days(), has_acted).await;
        assert_eq!(node.audited_users(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_last_day_waits_until_the_node_is_no_longer_cut_off() {
    let site = Site::new();
    let node = site.bare_node();
    let change = RegistryChange::SetLastDay { user: user("mira"), until: Some(day(0).plus(9)) };
    site.ledger.register(vec![change]).await.unwrap();
    site.clock.set(day(0).plus(9));
    let mut task = Box::pin(node.access.enforce_last_days());
    for (cut_off_s, pending) in [(60, 1), (0, 0)] {
        *site.ledger.cut_off.lock().unwrap() = Duration::from_secs(cut_off_s);
        timeout(Duration::from_secs(2), &mut task).await.unwrap_err();
        assert_eq!(pending_last_days(&node.access.state()).count(), pending);
    }
}

/// No event announces these connections, so the node has to keep asking the server.
#[tokio::test(start_paused = true)]
async fn stops_and_records_each_connection_within_seconds_after_a_recent_block() {
    let (site, dir) = (Site::new(), tempfile::tempdir().unwrap());
    let node = site.node().await;
    let name = site.issue("mira").await.common_name(&user("mira"));
    site.block("mira").await;
    let mut task = Box::pin(node.access.watch_intruders(dir.path()));
    timeout(Duration::from_secs(2), &mut task).await.unwrap_err();

    for count in 1..=2 {
        site.clock.set(site.ledger.now().plus(5));
        node.connect(&name);
        timeout(Duration::from_secs(7), &mut task).await.unwrap_err();
        assert_eq!((node.closed().len(), node.audited_users()), (count, vec![user("mira"); count]));
        assert_eq!(node.access.intrusions.lock().closed_since(&user("mira"), day(0)), count);
    }
}

#[tokio::test]
async fn a_connection_in_the_second_of_the_block_is_new_only_if_the_verdict_saw_the_tunnels() {
    for (wait, is_new) in [(PATIENCE, true), (Duration::ZERO, false)] {
        let site = Site::new();
        let (access, mira) = (site.node().await.access, user("mira"));
        site.block("mira").await;
        access.verdicts(&[Judged::User(mira.clone())], None, Instant::now() + wait).await.unwrap();
        let tunnel = Tunnel { since: Some(day(0).get()), ..Tunnel::default() };
        assert_eq!(access.intrusions.lock().note(&mira, "server.conf", &tunnel, day(0)), is_new);
    }
}

#[tokio::test(start_paused = true)]
async fn wakes_up_for_the_earliest_last_day() {
    let site = Site::new();
    let node = site.bare_node();
    let changes = [("mira", day(0).plus(1)), ("olga", day(9))]
        .map(|(name, until)| RegistryChange::SetLastDay { user: user(name), until: Some(until) });
    site.ledger.register(changes.into()).await.unwrap();
    let mut task = Box::pin(node.access.enforce_last_days());
    timeout(A_WHILE, &mut task).await.unwrap_err();
    site.clock.set(day(0).plus(1));
    timeout(Duration::from_secs(2), &mut task).await.unwrap_err();
    assert_eq!(node.audited_users(), [user("mira")]);
}

#[tokio::test(start_paused = true)]
async fn notices_without_an_event_that_an_older_block_has_come_into_effect() {
    let (site, dir) = (Site::new(), tempfile::tempdir().unwrap());
    let node = site.node().await;
    let _pki = add_pki(&node, &["mira"]);
    site.block("mira").await;
    site.clock.set(day(0).plus(120));
    site.report(NodeId(1), |_| {}).await;
    let mut task = Box::pin(node.access.watch_intruders(dir.path()));
    for (seconds, is_in_effect) in [(1, false), (5, false), (30, true)] {
        timeout(Duration::from_secs(seconds), &mut task).await.unwrap_err();
        assert_eq!(node.access.intrusions.lock().is_in_effect(&user("mira")), is_in_effect);
        node.files.lock().servers[0].trust.revoke("01".parse().unwrap());
    }
}

#[tokio::test]
async fn stops_a_revoked_device_that_has_got_in_although_nobody_is_blocked() {
    let (site, dir) = (Site::new(), tempfile::tempdir().unwrap());
    let node = site.node().await;
    let [phone, laptop] = [site.issue("mira").await, site.issue("mira").await];
    revoke_device(&*node.access.ledger, DeviceRef::Jeton(phone)).await.unwrap();

    site.clock.set(day(0).plus(5));
    let [phone, laptop] = [phone, laptop].map(|id| id.common_name(&user("mira")));
    node.connect(&laptop);
    node.connect(&phone);
    node.access.people.connections.refresh().await;
    run_until(node.access.watch_intruders(dir.path()), || !node.closed().is_empty()).await;
    assert_eq!(node.closed(), [(phone, true)]);
}
