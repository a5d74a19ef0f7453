//! What the node does without a command.

use std::fs;
use std::time::Duration;

use jeton_ledger::{AccessChange, LastDayState, Ledger as _, RegistryChange};
use tokio::time::timeout;

use super::site::{Site, add_pki, run_until};
use crate::access::AccessSettings;
use crate::people::tests::{day, user};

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
    assert!(node.access.answer_about_problems(None).await.is_err());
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
    let file = dir.path().join("plain-names-until");
    run_until(node.access.follow_common_names(dir.path()), || file.exists()).await;
    site.issue("mira").await;

    let node = site.node().await;
    let is_known = || node.access.plain_names_until.lock().is_some();
    run_until(node.access.follow_common_names(dir.path()), is_known).await;
    let _pki = add_pki(&node, &[]);
    node.connect("mira");
    assert_eq!(node.block("mira").await.doubts, [""; 0]);
}
