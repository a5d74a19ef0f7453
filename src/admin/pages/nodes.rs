//! `/nodes`: the members of the cluster as the leader sees them, and the state of this node. It is
//! read-only: members are changed with commands.

use actix_web::http::StatusCode;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use askama::Template;

use super::error::{PageError, sentence};
use super::frame::Frame;
use super::link::NODES;
use super::response::html;
use super::users::Minting;
use crate::admin::AdminDoor;
use crate::api::cluster::{MemberInfo, Members};
use crate::api::node::StatusReport;
use crate::humanize::{Moment, clock_offset, counted};
use crate::ledger::MemberRole;
use crate::token::KeyId;

#[derive(Template)]
#[template(path = "admin/nodes.html")]
struct NodesPage {
    frame: Frame,
    alarms: Vec<String>,
    /// If this node's knowledge is stale, when it last heard from a majority, if ever.
    stale: Option<Option<Moment>>,
    /// Such as `3 voters, 1 learner`.
    count: String,
    members: Vec<MemberInfo>,
    /// Whether the leader reports the members.
    is_by_leader: bool,
    node: StatusReport,
    is_leader: bool,
    mints_with: Option<KeyId>,
    minting: Minting,
}

pub(super) async fn show(
    request: HttpRequest,
    door: Data<AdminDoor>,
) -> Result<HttpResponse, PageError> {
    let frame = Frame::enter_stale(&request, &door, NODES)?;
    let Members { members, is_by_leader, is_stale, last_heard, alarms } = door.membership().await;
    let node = door.status();
    let page = NodesPage {
        alarms: alarms.iter().map(|alarm| sentence(alarm)).collect(),
        stale: is_stale.then(|| last_heard.map(|at| Moment::event(at, frame.now))),
        count: count(&members),
        members,
        is_by_leader,
        is_leader: node.leader == Some(node.node_id),
        node,
        mints_with: door.mints_with(),
        minting: Minting::of(&door),
        frame,
    };
    Ok(html(StatusCode::OK, &page)?)
}

fn count(members: &[MemberInfo]) -> String {
    let voters = members.iter().filter(|member| member.role == MemberRole::Voter).count();
    let learners = members.len() - voters;
    let voters = counted(voters, "voter");
    if learners == 0 { voters } else { format!("{voters}, {}", counted(learners, "learner")) }
}

impl MemberInfo {
    const fn role_name(&self) -> &'static str {
        match self.role {
            MemberRole::Voter => "Voter",
            MemberRole::Learner => "Learner",
        }
    }

    fn clock(&self) -> Option<String> {
        self.clock_offset.map(|offset| clock_offset(offset).unwrap_or_else(|| "Correct".to_owned()))
    }
}
