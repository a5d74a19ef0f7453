//! `GET /api/v1/cluster` and `POST /api/v1/cluster/changes`: the nodes that share the ledger, and
//! changes to them.

use std::collections::BTreeSet;

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_access::activity::ActionKind;
use jeton_api::json::cluster::{
    Demotion, Leading, Members, MembersChanged, NewMemberChange, Promotion, Removal, Replacement,
};
use jeton_core::token::AdminRole;
use jeton_ledger::{MemberList, MemberRole, Membership, MembershipError, NodeId};

use super::body::RequestBody;
use super::error_responses::{ChangeErrors, ReadErrors};
use super::fields::Fields;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable};
use crate::listeners::admin::request_fault::RequestFault;

/// The most nodes in one change.
const NODES_MAX: usize = 100;

/// List the nodes that share the ledger
///
/// A node that is cut off from the others also answers. Role: viewer.
#[utoipa::path(
    get,
    path = "/api/v1/cluster",
    operation_id = "list_members",
    responses((status = 200, description = "The members", body = Members), ReadErrors),
)]
pub(super) async fn list(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<Json<Members>, AdminError> {
    listener.enter_to_look(&request)?;
    Fields::none(&request)?;
    Ok(Json(listener.service.membership().await))
}

/// Promote, demote, replace or remove nodes
///
/// The response comes when the change is durable on a majority. No change leaves an even number of
/// voters. Nodes that already are as requested are left as they are. Role: admin.
#[utoipa::path(
    post,
    path = "/api/v1/cluster/changes",
    operation_id = "change_members",
    request_body = NewMemberChange,
    responses((status = 200, description = "It is done", body = MembersChanged), ChangeErrors),
)]
pub(super) async fn change(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<MembersChanged>, AdminError> {
    let operator = listener.enter_with_token(&request, AdminRole::Admin)?;
    let change = Fields::from_body(&request, &body)?.read(read)?;
    let mut list = listener.service.cluster.members().await;
    // A leader that was paused or cut off does not know of its successor's changes.
    if split_done(change.clone(), &list).1.is_some() {
        listener.service.cluster.confirm().await?;
        list = listener.service.cluster.members().await;
    }
    // With the two nodes swapped, this would remove the new one for good.
    if let NewMemberChange::Replace(Replacement { by, .. }) = change
        && list.members.iter().any(|one| one.node_id == by && one.role == MemberRole::Voter)
    {
        return Err(AdminError::ReplacementIsVoter(by));
    }
    let (change, already) = split_done(change, &list);
    let Some(change) = change else {
        let already = already.unwrap_or_default();
        return Ok(Json(MembersChanged { changed: format!("nothing changed: {already}") }));
    };
    let done = describe(&change);
    let what = ActionKind::Cluster(done.clone());
    let changed = already.map_or_else(|| done.clone(), |already| format!("{done}; {already}"));
    let apply = |node: Changeable| async move { carry_out(change, node.cluster.as_ref()).await };
    listener.change(operator, what, apply).await?;
    Ok(Json(MembersChanged { changed }))
}

/// Reads the one of the five that is given.
pub(super) fn read(fields: &mut Fields) -> Result<NewMemberChange, AdminError> {
    Ok(if fields.has("promote") {
        NewMemberChange::Promote(Promotion { promote: nodes(fields, "promote")? })
    } else if fields.has("demote") {
        NewMemberChange::Demote(Demotion { demote: nodes(fields, "demote")? })
    } else if fields.has("remove") {
        NewMemberChange::Remove(Removal { remove: nodes(fields, "remove")? })
    } else if fields.has("replace") {
        let replace = fields.required("replace")?;
        let by = fields.required("by")?;
        if replace == by {
            return Err(AdminError::OwnPlace(replace));
        }
        NewMemberChange::Replace(Replacement { replace, by })
    } else if fields.has("lead") {
        NewMemberChange::Lead(Leading { lead: fields.required("lead")? })
    } else {
        return Err(RequestFault::NothingToChange.into());
    })
}

/// Returns what is left to do, and a text about the nodes that already are as requested. This
/// is checked before the change: afterwards, a node may be as requested because of the change.
fn split_done(
    change: NewMemberChange,
    list: &MemberList,
) -> (Option<NewMemberChange>, Option<String>) {
    // Without the leader's answer nothing is known, and the leader finds out itself.
    let known = if list.is_by_leader { list.members.as_slice() } else { &[] };
    let find = |id: NodeId| known.iter().find(|member| member.node_id == id);
    let (nodes, role) = match change {
        NewMemberChange::Promote(Promotion { promote }) => (promote, MemberRole::Voter),
        NewMemberChange::Demote(Demotion { demote }) => (demote, MemberRole::Learner),
        NewMemberChange::Lead(Leading { lead })
            if find(lead).is_some_and(|member| member.is_leader) =>
        {
            return (None, Some(format!("{lead} leads already")));
        }
        NewMemberChange::Remove(_) | NewMemberChange::Replace(_) | NewMemberChange::Lead(_) => {
            return (Some(change), None);
        }
    };
    let is_done = |id: &NodeId| find(*id).is_some_and(|member| member.role == role);
    let (done, left): (Vec<_>, Vec<_>) = nodes.into_iter().partition(is_done);
    if left.is_empty() {
        return (None, already(&done, role));
    }
    let change = match role {
        MemberRole::Voter => NewMemberChange::Promote(Promotion { promote: left }),
        MemberRole::Learner => NewMemberChange::Demote(Demotion { demote: left }),
    };
    (Some(change), already(&done, role))
}

async fn carry_out(
    change: NewMemberChange,
    cluster: &dyn Membership,
) -> Result<(), MembershipError> {
    let ids = |nodes: Vec<NodeId>| nodes.into_iter().collect();
    match change {
        NewMemberChange::Promote(Promotion { promote }) => cluster.promote(ids(promote)).await,
        NewMemberChange::Demote(Demotion { demote }) => cluster.demote(ids(demote)).await,
        NewMemberChange::Remove(Removal { remove }) => cluster.remove(ids(remove)).await,
        NewMemberChange::Replace(Replacement { replace, by }) => cluster.replace(replace, by).await,
        NewMemberChange::Lead(Leading { lead }) => cluster.transfer_leader(Some(lead)).await,
    }
}

/// Returns the change in the words of the audit log.
fn describe(change: &NewMemberChange) -> String {
    match change {
        NewMemberChange::Promote(Promotion { promote }) => format!("promoted {}", names(promote)),
        NewMemberChange::Demote(Demotion { demote }) => format!("demoted {}", names(demote)),
        NewMemberChange::Remove(Removal { remove }) => format!("removed {}", names(remove)),
        NewMemberChange::Replace(Replacement { replace, by }) => {
            format!("replaced {replace} by {by}")
        }
        NewMemberChange::Lead(Leading { lead }) => format!("let {lead} lead"),
    }
}

/// Returns the text that nodes already have a role, if there are any.
fn already(nodes: &[NodeId], role: MemberRole) -> Option<String> {
    let role = role.as_str();
    match nodes {
        [] => None,
        [one] => Some(format!("{one} is a {role} already")),
        several => Some(format!("{} are {role}s already", names(several))),
    }
}

fn names(nodes: &[NodeId]) -> String {
    nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

/// Takes a list of 1 to [`NODES_MAX`] nodes, and drops repetitions.
fn nodes(fields: &mut Fields, name: &'static str) -> Result<Vec<NodeId>, AdminError> {
    let nodes: Vec<NodeId> = fields.list(name, NODES_MAX, "nodes")?;
    let mut seen = BTreeSet::new();
    Ok(nodes.into_iter().filter(|id| seen.insert(*id)).collect())
}
