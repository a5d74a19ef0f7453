//! `PUT /api/v1/users/{user}/blocked` and `POST /api/v1/blocks`: blocks users who leave, or accepts a
//! user again.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_access::access::DEFAULT_WAIT;
use jeton_access::activity::AccessEvent;
use jeton_api::json::users::{BlockInfo, BlockList, NewBlock};
use jeton_api::json::ways_in::UserSelection;
use jeton_core::token::{AdminRole, UserName};
use jeton_ledger::{AccessChange, RegistryChange};
use tokio::time::Instant;

use super::body::RequestBody;
use super::error_responses::BodyErrors;
use super::fields::Fields;
use super::users::user_in_path;
use super::ways_in::read_selection;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable, Operator};

/// Block or unblock a user
///
/// A block revokes the user's links and devices, and refuses all links that are minted later. The
/// `verdict` says whether the user is out; the answer waits up to 5 seconds for the VPN servers.
/// Unblocking accepts the later links; what the block has revoked stays revoked. It removes the
/// user's email address, because the name may go to another person. Role: admin.
#[utoipa::path(
    put,
    path = "/api/v1/users/{user}/blocked",
    operation_id = "block_user",
    params(("user" = UserName, Path, description = "The name of the user")),
    request_body = NewBlock,
    responses((status = 200, description = "What applies now", body = BlockInfo), BodyErrors),
)]
pub(super) async fn set(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<BlockInfo>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Admin)?;
    let user = user_in_path(&request, "/blocked")?;
    let NewBlock { blocked, keep_email } = Fields::from_body(&request, &body)?.read(|fields| {
        Ok(NewBlock {
            blocked: fields.boolean("blocked")?,
            keep_email: fields.switch("keep_email")?,
        })
    })?;
    if blocked {
        let deadline = Instant::now() + DEFAULT_WAIT;
        let mut blocks = block_all(&listener, &operator, &[user], deadline).await?;
        return blocks.pop().map(Json).ok_or(AdminError::NotFound);
    }

    let state = listener.service.ledger.copy().state;
    let was_blocked = state.access().blocked().contains(&user);
    let email = state.registry().user(&user).and_then(|settings| settings.email.clone());
    let removed_email = email.filter(|_| was_blocked && !keep_email);
    let removes_email = removed_email.is_some();
    let info = BlockInfo { removed_email, ..BlockInfo::unblocked(user.clone(), was_blocked) };
    let what = format!("unblocked user {user}");
    let operator = operator.about(&user).changing(AccessEvent::Unblock { user: user.clone() });
    let unblock = |node: Changeable| async move {
        // This comes first, so that no link can go to the leaver in between.
        if removes_email {
            let removal = RegistryChange::SetEmail { user: user.clone(), email: None };
            node.ledger.register(vec![removal]).await?;
        }
        node.ledger.change_access(AccessChange::Unblock(user)).await
    };
    listener.change(operator, what, unblock).await?;
    listener.service.access.forget_intrusions(&info.user);
    Ok(Json(info))
}

/// Block several users
///
/// This does for each user what `PUT /api/v1/users/{user}/blocked` does, and waits once. Role: admin.
#[utoipa::path(
    post,
    path = "/api/v1/blocks",
    operation_id = "block_users",
    request_body = UserSelection,
    responses((status = 200, description = "What applies now", body = BlockList), BodyErrors),
)]
pub(super) async fn add(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<BlockList>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Admin)?;
    let (users, deadline) = Fields::from_body(&request, &body)?.read(read_selection)?;
    Ok(Json(BlockList { users: block_all(&listener, &operator, &users, deadline).await? }))
}

async fn block_all(
    listener: &AdminListener,
    operator: &Operator,
    users: &[UserName],
    deadline: Instant,
) -> Result<Vec<BlockInfo>, AdminError> {
    let mut blocks = Vec::new();
    for block in listener.service.access.prepare_blocks(users).await {
        let what = format!("blocked user {}", block.user());
        let event = AccessEvent::Block { user: block.user().clone() };
        let operator = operator.clone().about(block.user()).changing(event);
        let record = |node: Changeable| async move { block.record(&*node.ledger).await };
        blocks.push(listener.change(operator, what, record).await?);
    }
    listener.service.access.judge_blocks(&mut blocks, deadline).await?;
    Ok(blocks)
}
