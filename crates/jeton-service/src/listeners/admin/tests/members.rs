//! The nodes that share the ledger: listed, changed and invited.

use std::collections::BTreeSet;
use std::future::{Future, ready};
use std::pin::Pin;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use actix_web::http::StatusCode;
use jeton_access::activity::EventKind;
use jeton_api::json::enforcement::LOCAL_CREDENTIAL;
use jeton_api::json::node::KEYS_PATH;
use jeton_core::problem::Problem;
use jeton_core::token::AdminRole;
use jeton_ledger::{
    MemberList, MemberStatus, Membership, MembershipError, MembershipFuture, NodeId, OutcomeUnknown,
};
use jeton_net::peers::node_files::{
    COMPARISON_PATH, INVITATION_PATH, InvitationSecrets, RELOAD_PATH, SURVIVOR_BACKUP_PATH,
};
use serde_json::{Value, json};
use tokio::sync::Notify;
use zeroize::Zeroizing;

use super::{World, admin, world};
use crate::listeners::admin::{Inviter, NoInvitation, Operator};

/// Two nodes that carry out every change, except that demoting fails, the outcome of a removal is
/// unknown, and a replacement waits for `proceed`.
#[derive(Debug, Default)]
pub(in crate::listeners::admin) struct TwoNodes {
    done: Mutex<Vec<String>>,
    proceed: Notify,
    /// Whether the second is listed as a voter until the members are confirmed.
    is_outdated: AtomicBool,
    /// Whether the second is not listed at all.
    pub(in crate::listeners::admin) is_alone: AtomicBool,
}

impl TwoNodes {
    fn does(&self, what: String) -> MembershipFuture<'_, ()> {
        self.done.lock().unwrap().push(what);
        Box::pin(ready(Ok(())))
    }
}

impl Membership for TwoNodes {
    fn members(&self) -> Pin<Box<dyn Future<Output = MemberList> + Send + '_>> {
        Box::pin(ready(self.members_known_here()))
    }

    fn members_known_here(&self) -> MemberList {
        let member = |number, role, is_leader| MemberStatus {
            node_id: NodeId(number),
            address: "a:1".to_owned(),
            role,
            is_leader,
            lag: Some(number),
            last_contact: Some(Duration::from_secs(number * 3)),
            clock_offset: is_leader.then_some(0),
            version: Some("1.2.3".to_owned()),
            traits: jeton_ledger::MemberTraits::UNKNOWN,
        };
        let second = match self.is_outdated.load(Ordering::Relaxed) {
            true => jeton_ledger::MemberRole::Voter,
            false => jeton_ledger::MemberRole::Learner,
        };
        let mut members =
            vec![member(1, jeton_ledger::MemberRole::Voter, true), member(2, second, false)];
        if self.is_alone.load(Ordering::Relaxed) {
            members.pop();
        }
        MemberList { members, is_by_leader: true, is_half_changed: false }
    }

    fn peer_errors(&self) -> Vec<Problem> {
        Vec::new()
    }

    fn spends_forwarded(&self) -> u64 {
        12
    }

    fn confirm(&self) -> MembershipFuture<'_, ()> {
        self.is_outdated.store(false, Ordering::Relaxed);
        Box::pin(ready(Ok(())))
    }

    fn add_learner(&self, node_id: NodeId, address: String) -> MembershipFuture<'_, ()> {
        self.does(format!("add {node_id} {address}"))
    }

    fn set_address(&self, node_id: NodeId, address: String) -> MembershipFuture<'_, ()> {
        self.does(format!("address {node_id} {address}"))
    }

    fn promote(&self, nodes: BTreeSet<NodeId>) -> MembershipFuture<'_, ()> {
        self.does(format!("promote {nodes:?}"))
    }

    fn demote(&self, _: BTreeSet<NodeId>) -> MembershipFuture<'_, ()> {
        Box::pin(ready(Err(MembershipError::EvenVoters(2))))
    }

    fn replace(&self, old: NodeId, new: NodeId) -> MembershipFuture<'_, ()> {
        Box::pin(async move {
            self.proceed.notified().await;
            self.does(format!("replace {} {}", old.0, new.0)).await
        })
    }

    fn remove(&self, _: BTreeSet<NodeId>) -> MembershipFuture<'_, ()> {
        Box::pin(ready(Err(MembershipError::OutcomeUnknown(OutcomeUnknown::TimedOut))))
    }

    fn transfer_leader(&self, to: Option<NodeId>) -> MembershipFuture<'_, ()> {
        self.does(format!("lead {to:?}"))
    }
}

#[derive(Debug)]
pub(super) struct Invites;

impl Inviter for Invites {
    fn invite(
        &self,
        _by: Operator,
        _: InvitationSecrets,
    ) -> Result<(Zeroizing<String>, u64), NoInvitation> {
        Ok((Zeroizing::new("jeton-join:1:x".to_owned()), 900))
    }
}

const ONE: &str = "0000000000000001";
const TWO: &str = "0000000000000002";

async fn change(request: Value) -> (StatusCode, Value) {
    world().change(request).await
}

#[tokio::test(flavor = "local")]
async fn a_viewer_sees_the_members_and_their_alarms() {
    let (status, answer) = world().get("/api/v1/cluster", &admin(AdminRole::Viewer)).await;
    assert_eq!(status, StatusCode::OK);
    let alarms = answer["alarms"].as_array().unwrap();
    assert!(alarms[0].as_str().unwrap().contains("has not been heard from for 6 s"), "{alarms:?}");
    assert_eq!(alarms.len(), 1);
    assert_eq!((&answer["is_by_leader"], &answer["is_stale"]), (&json!(true), &json!(false)));
    assert_eq!(answer["members"][0]["node_id"], ONE);
    assert_eq!(
        answer["members"][1],
        json!({
            "node_id": TWO, "address": "a:1", "role": "learner", "is_leader": false,
            "is_ephemeral": false, "hosts_vpn": true,
            "is_this": false, "is_reachable": false, "lag": 2, "clock_offset": null,
            "version": "1.2.3",
        })
    );
}

/// A replacement with swapped nodes must not remove the new node.
#[tokio::test(flavor = "local")]
async fn a_change_reports_what_was_done() {
    for (request, changed) in [
        (json!({ "promote": [TWO, TWO] }), format!("promoted {TWO}")),
        (json!({ "lead": TWO }), format!("let {TWO} lead")),
    ] {
        let (status, answer) = change(request).await;
        assert_eq!((status, &answer["changed"]), (StatusCode::OK, &changed.into()));
    }
    let (status, answer) = change(json!({ "demote": [ONE] })).await;
    assert_eq!(status, StatusCode::CONFLICT);
    assert_eq!(answer["error"]["code"], "even_voters");
    let (status, answer) = change(json!({ "replace": TWO, "by": TWO })).await;
    assert_eq!((status, &answer["error"]["code"]), (StatusCode::CONFLICT, &json!("own_place")));
    let (_, swapped) = change(json!({ "replace": TWO, "by": ONE })).await;
    assert_eq!(swapped["error"]["code"], "replacement_is_voter");
}

#[tokio::test(flavor = "local")]
async fn nodes_that_are_as_requested_are_neither_changed_nor_logged() {
    let world = world();
    for (request, changed) in [
        (json!({ "promote": [ONE, ONE] }), format!("nothing changed: {ONE} is a voter already")),
        (json!({ "demote": [TWO] }), format!("nothing changed: {TWO} is a learner already")),
        (json!({ "lead": ONE }), format!("nothing changed: {ONE} leads already")),
    ] {
        let (status, answer) = world.change(request).await;
        assert_eq!((status, &answer["changed"]), (StatusCode::OK, &changed.into()));
    }
    assert!(world.listener.service.activity.recent(1, |_| true).is_empty());
    assert_eq!(*world.cluster.done.lock().unwrap(), [""; 0]);
    let (status, answer) = world.change(json!({ "promote": [ONE, TWO] })).await;
    let changed = format!("promoted {TWO}; {ONE} is a voter already");
    assert_eq!((status, &answer["changed"]), (StatusCode::OK, &changed.into()));
    assert_eq!(world.last_done().await, format!("cluster: promoted {TWO}"));
    assert_eq!(*world.cluster.done.lock().unwrap(), [format!("promote {{{TWO}}}")]);
}

#[tokio::test(flavor = "local")]
async fn an_outdated_list_does_not_show_that_nothing_is_to_change() {
    let world = world();
    world.cluster.is_outdated.store(true, Ordering::Relaxed);
    let (_, answer) = world.change(json!({ "promote": [TWO] })).await;
    assert_eq!(answer["changed"], format!("promoted {TWO}"));
    assert_eq!(*world.cluster.done.lock().unwrap(), [format!("promote {{{TWO}}}")]);
}

impl World {
    async fn change(&self, request: Value) -> (StatusCode, Value) {
        self.post("/api/v1/cluster/changes", &admin(AdminRole::Admin), request).await
    }

    /// Waits for an event of an operator and returns what was done.
    pub(super) async fn last_done(&self) -> String {
        for _ in 0..1_000 {
            if let Some(event) = self.listener.service.activity.recent(1, |_| true).first()
                && let EventKind::Operation { did, .. } = &event.kind
            {
                return did.to_string();
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        panic!("the change is in no log");
    }
}

#[tokio::test(flavor = "local")]
async fn a_change_with_an_unknown_outcome_is_recorded_as_perhaps_done() {
    let world = world();
    let (status, answer) = world.change(json!({ "remove": [TWO] })).await;
    assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE);
    assert_eq!(answer["error"]["code"], "outcome_unknown");
    assert_eq!(world.last_done().await, format!("perhaps cluster: removed {TWO}"));
}

/// The handler is dropped when its client disconnects.
#[tokio::test(flavor = "local")]
async fn a_change_is_recorded_after_its_client_disconnects() {
    let world = world();
    let response = world.change(json!({ "replace": ONE, "by": TWO }));
    let dropped = tokio::time::timeout(Duration::from_millis(50), response).await;
    assert!(dropped.is_err(), "the change is still running");
    assert!(world.listener.service.activity.recent(1, |_| true).is_empty());
    world.cluster.proceed.notify_one();
    assert_eq!(world.last_done().await, format!("cluster: replaced {ONE} by {TWO}"));
    assert_eq!(*world.cluster.done.lock().unwrap(), ["replace 1 2"]);
}

#[tokio::test(flavor = "local")]
async fn rejects_changes_that_name_no_node() {
    for request in [
        json!({}),
        json!({ "promote": ONE }),
        json!({ "promote": [] }),
        json!({ "promote": [1] }),
        json!({ "promote": ["1"] }),
        json!({ "promote": ["000000000000000A"] }),
        json!({ "promote": [ONE], "remove": [TWO] }),
        json!({ "replace": ONE }),
        json!({ "lead": null }),
    ] {
        let (status, answer) = change(request.clone()).await;
        assert_eq!(status, StatusCode::BAD_REQUEST, "{request}: {answer}");
    }
}

/// The first route takes the key of the CA, and the second returns the TLS key.
#[tokio::test(flavor = "local")]
async fn no_admin_token_opens_the_routes_of_the_local_socket() {
    let bearer = admin(AdminRole::Admin);
    for path in [INVITATION_PATH, COMPARISON_PATH, RELOAD_PATH, KEYS_PATH] {
        for bearer in [bearer.as_str(), LOCAL_CREDENTIAL] {
            let (status, answer) = world().post(path, bearer, json!({})).await;
            assert!([401, 403, 404].contains(&status.as_u16()), "{path}: {status} {answer}");
        }
    }
    for bearer in [bearer.as_str(), LOCAL_CREDENTIAL] {
        let (status, answer) = world().get(SURVIVOR_BACKUP_PATH, bearer).await;
        assert!([401, 403].contains(&status.as_u16()), "{status} {answer}");
    }
    for field in ["signer", "ca_key"] {
        let (status, _) =
            world().post("/api/v1/cluster/invites", &bearer, json!({ field: true })).await;
        assert_eq!(status, StatusCode::BAD_REQUEST);
    }
}

#[tokio::test(flavor = "local")]
async fn an_invitation_expires_after_15_minutes() {
    let world = world();
    let bearer = admin(AdminRole::Admin);
    let (status, answer) = world.post("/api/v1/cluster/invites", &bearer, json!({})).await;
    assert_eq!(status, StatusCode::OK, "{answer}");
    assert_eq!(answer["line"], "jeton-join:1:x");
    assert_eq!(answer["expires_at"], world.listener.service.now().plus(900).to_string());
    assert_eq!(world.last_done().await, "invited a node");
}
