//! `PUT /api/v1/users/{user}/blocked` and `POST /api/v1/blocks`: blocks users who leave, or accepts a
//! user again.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_core::token::{AdminRole, UnixSeconds, UserName};
use jeton_ledger::{
    AccessChange, Ledger, LedgerError, RegistryChange, RevocationCause, StateVersion,
};
use tokio::time::Instant;

use super::body::RequestBody;
use super::error_responses::BodyErrors;
use super::fields::Fields;
use super::users::user_in_path;
use super::ways_in::{DEFAULT_WAIT, read_selection};
use crate::base::api::revocations::NewRevocation;
use crate::base::api::users::{BlockInfo, BlockList, NewBlock};
use crate::base::api::ways_in::{REVOKE_UNLISTED, UserSelection, WayIn, WayInKind};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable, Operator};
use crate::people::People;
use crate::service::ways_in::view::{meant_instead, pki_certificates};

/// Block or unblock a user
///
/// A block revokes the user's links and devices, and refuses all links that are minted later. The
/// user can still connect unless `open_ways` is empty; the answer waits up to 5 seconds for that.
/// Unblocking accepts the later links; what the block has revoked stays revoked. Role: admin.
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
    let blocked = Fields::from_body(&request, &body)?.read(|fields| fields.boolean("blocked"))?;
    if blocked {
        let deadline = Instant::now() + DEFAULT_WAIT;
        let mut blocks = block_all(&listener, &operator, &[user], deadline).await?;
        return blocks.pop().map(Json).ok_or(AdminError::NotFound);
    }

    let was_blocked = listener.service.ledger.copy().state.access().blocked().contains(&user);
    let info = BlockInfo::unblocked(user.clone(), was_blocked);
    let what = format!("unblocked user {user}");
    let unblock = |node: Changeable| async move {
        node.ledger.change_access(AccessChange::Unblock(user)).await
    };
    listener.change(operator, what, unblock).await?;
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
    // The block is recorded even if the profiles cannot be read.
    let people = listener.service.people().await.ok();
    let mut blocks = Vec::new();
    for user in users {
        blocks.push(record(listener, operator, user, people.as_ref()).await?);
    }

    let position = blocks.last().and_then(|info| info.position);
    let unconfirmed = listener.service.unconfirmed_ways(position, deadline).await;
    let judged =
        listener.service.settled_access(users, deadline, |view, user| view.judge(user)).await;
    let judged = judged.map_err(AdminError::from);
    for (info, access) in blocks.iter_mut().zip(judged.iter().flatten()) {
        info.open_ways.extend_from_slice(&access.open_ways);
        info.doubts.clone_from(&access.doubts);
        info.pki_certificate = access.pki_certificate;
    }

    for info in &mut blocks {
        info.open_ways.extend_from_slice(&unconfirmed);
        if let Err(error) = &judged {
            let cause = format!("jeton cannot check the user's other profiles: {error}");
            info.open_ways.push(WayIn::new(WayInKind::Profile, cause, error.hint()));
        }
        // A fingerprint shows that the name is right, although no list has that user.
        if info.open_ways.iter().any(|way| way.kind == WayInKind::Fingerprint) {
            info.known = Some(true);
            info.did_you_mean = None;
        }
    }
    Ok(blocks)
}

/// Records the block of `user`, and the revocation of the user's certificates in the PKI.
async fn record(
    listener: &AdminListener,
    operator: &Operator,
    user: &UserName,
    people: Option<&People>,
) -> Result<BlockInfo, AdminError> {
    let before = listener.service.ledger.copy().state;
    let now = listener.service.now();
    let own = before.downloads().iter().filter(|device| device.user == *user);
    let serves_any_user = listener.service.profiles.serves_any_user();
    let mut info = BlockInfo {
        blocked: true,
        ends_downloads: listener.service.profiles.has_download_keys(),
        certificates: own
            .filter(|device| device.ended_at.is_none() && now < device.not_after)
            .count(),
        since: listener.service.coordinator.next_position(),
        known: Some(people.is_none_or(|people| people.user(user).is_some())),
        did_you_mean: people.and_then(|people| meant_instead(people, user, serves_any_user)),
        ..BlockInfo::unblocked(user.clone(), before.access().blocked().contains(user))
    };
    info.unendable =
        listener.service.unendable(&NewRevocation::user(user.clone()).with_downloads()).await;
    if let Some(why) = &info.unendable {
        info.open_ways.push(WayIn::new(WayInKind::Unlisted, why, REVOKE_UNLISTED));
    }

    let mut requests = Vec::new();
    if let Some(people) = people
        && before.version() >= StateVersion::REGISTRY
    {
        for certificate in pki_certificates(people, user) {
            requests
                .push(RegistryChange::RevokeInPki { certificate, cause: RevocationCause::Block });
        }
    }

    let what = format!("blocked user {user}");
    let user = user.clone();
    let change = |node: Changeable| async move {
        let issued_until = block(&*node.ledger, user, now).await?;
        if !requests.is_empty() {
            node.ledger.register(requests).await?;
        }
        Ok::<_, LedgerError>(issued_until)
    };
    info.issued_until = Some(listener.change(operator.clone(), what, change).await?);
    info.position = listener.service.coordinator.revoked_position().map(|position| position.0);
    Ok(info)
}

/// Blocks `user`, and returns the last second whose links and devices are revoked for good.
async fn block(
    ledger: &dyn Ledger,
    user: UserName,
    now: UnixSeconds,
) -> Result<UnixSeconds, LedgerError> {
    ledger.change_access(AccessChange::Block { user: user.clone(), at: now }).await?;
    // The links worked until the commit. If that was in a later second, so may a download be.
    let committed = ledger.time().latest.max(now);
    if committed > now {
        ledger.change_access(AccessChange::Block { user, at: committed }).await?;
    }
    Ok(committed)
}
