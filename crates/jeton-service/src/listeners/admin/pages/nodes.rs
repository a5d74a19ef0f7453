//! `/nodes`: the members of the cluster as the leader sees them, and the state of this node. It is
//! read-only: members are changed with commands. On a single machine it is `/server`, without the
//! members.

use actix_web::http::StatusCode;
use actix_web::web::{self, Data};
use actix_web::{HttpRequest, HttpResponse};
use askama::Template;
use jeton_api::json::cluster::{MemberInfo, Members};
use jeton_api::json::links::ProfileOverview;
use jeton_api::json::node::StatusReport;
use jeton_api::json::servers::{Proof, ServerInfo, ServerState};
use jeton_api::texts::humanize::clock_offset;
use jeton_core::text::counted;
use jeton_core::token::url::PublicUrl;
use jeton_core::token::{KeyId, UnixSeconds};
use jeton_ledger::MemberRole;
use jeton_ledger::raft::DailyBackups;
use jeton_mint::time::Moment;

use super::error::{PageError, sentence};
use super::frame::Frame;
use super::link::NODES;
use super::link_form::Minting;
use super::response::html;
use crate::listeners::admin::AdminListener;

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
    servers: Vec<ServerInfo>,
    /// Whether the leader reports the members.
    is_by_leader: bool,
    node: StatusReport,
    is_leader: bool,
    mints_with: Option<KeyId>,
    minting: Minting,
    public_url: Option<PublicUrl>,
    profiles: Option<ProfileOverview>,
    backups: Option<LastBackups>,
}

struct LastBackups {
    archive: Option<Moment>,
    daily: Option<Moment>,
}

impl LastBackups {
    async fn read(backups: Option<DailyBackups>, now: UnixSeconds) -> Option<Self> {
        let backups = backups?;
        let times = web::block(move || Self {
            archive: backups.last_archive().map(|at| Moment::event(at, now)),
            daily: backups.list().first().map(|last| Moment::event(last.written_at, now)),
        });
        times.await.ok()
    }
}

pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, PageError> {
    let frame = Frame::enter_stale(&request, &listener, NODES)?;
    let Members { members, is_by_leader, is_stale, last_heard, alarms, servers } =
        listener.service.membership().await;
    let node = listener.service.status();
    let page = NodesPage {
        alarms: alarms.iter().map(|alarm| sentence(alarm)).collect(),
        stale: is_stale.then(|| last_heard.map(|at| Moment::event(at, frame.now))),
        count: count(&members),
        members,
        servers,
        is_by_leader,
        is_leader: node.leader == Some(node.node_id),
        node,
        mints_with: listener.service.mints_with(),
        minting: Minting::new(&listener),
        public_url: listener.service.links.url().cloned(),
        profiles: listener.service.profile_overview(),
        backups: LastBackups::read(listener.service.backups.get().cloned(), frame.now).await,
        frame,
    };
    Ok(html(StatusCode::OK, &page)?)
}

fn count(members: &[MemberInfo]) -> String {
    let voters = members.iter().filter(|member| member.role == MemberRole::Voter).count();
    let ephemeral = members.iter().filter(|member| member.is_ephemeral).count();
    let learners = members.len().saturating_sub(voters + ephemeral);
    let mut text = counted(voters, "voter");
    for (number, noun) in [(learners, "learner"), (ephemeral, "ephemeral node")] {
        if number > 0 {
            text += &format!(", {}", counted(number, noun));
        }
    }
    text
}

/// Returns the class and the text of the server's badge.
const fn badge(server: &ServerInfo) -> (&'static str, &'static str) {
    match server.state {
        ServerState::Confirmed => match server.proof {
            Proof::Handshake => ("ready", "Confirmed"),
            Proof::None => ("soon", "Written, not confirmed"),
        },
        ServerState::Pending => ("", "Not yet in effect"),
        ServerState::Failed => ("revoked", "NOT in effect"),
        ServerState::Silent => ("revoked", "NOT in effect: no report"),
    }
}

/// Returns what an operator has to know about the server.
fn remarks(server: &ServerInfo) -> Vec<String> {
    let texts = [&server.cause, &server.no_proof, &server.remedy, &server.tunnels_left];
    texts.into_iter().flatten().map(|text| sentence(text)).collect()
}

const fn role_name(member: &MemberInfo) -> &'static str {
    match member.role {
        MemberRole::Voter => "Voter",
        MemberRole::Learner if member.is_ephemeral => "Ephemeral",
        MemberRole::Learner => "Learner",
    }
}

fn clock(member: &MemberInfo) -> Option<String> {
    member.clock_offset.map(|offset| clock_offset(offset).unwrap_or_else(|| "Correct".to_owned()))
}
