//! The routes by which `jeton cluster invite`, `jeton setup` and `jeton key` add and update nodes,
//! and by which `jeton ledger backup` saves a node without a majority.
//! Only the local socket has them, and they are not part of the API.

use std::sync::Arc;

use actix_web::web::{self, Data, Json, Payload, ServiceConfig};
use actix_web::{HttpRequest, HttpResponse};
use jeton_api::json::cluster::Invite;
use jeton_api::json::node::{KEYS_PATH, LoadedKeys};
use jeton_core::token::AdminRole;
use jeton_ledger::{LedgerError, Unavailable};
use jeton_net::peers::node_files::{
    COMPARISON_PATH, INVITATION_PATH, InvitationSecrets, NodeComparison, RELOAD_PATH,
    SURVIVOR_BACKUP_PATH,
};

use super::enforcement::{AtSocket, admit_this_machine, read};
use super::error::AdminError;
use super::listener::{AdminListener, Changeable};

/// The most bytes of a request. An RSA key of 16,384 bits has a fifth of it.
const REQUEST_LEN_MAX: usize = 64 * 1024;

pub(super) fn configure(app: &mut ServiceConfig) {
    app.route(INVITATION_PATH, web::post().to(invite));
    app.route(COMPARISON_PATH, web::post().to(compare));
    app.route(RELOAD_PATH, web::post().to(reload));
    app.route(KEYS_PATH, web::post().to(keys));
    app.route(SURVIVOR_BACKUP_PATH, web::get().to(back_up_survivor));
}

/// Invites a node, which gets the secrets in the request. The service adds none of its own keys.
/// Returns `None` if this node does not listen for others.
async fn invite(
    request: HttpRequest,
    listener: Data<AdminListener>,
    payload: Payload,
) -> Result<Json<Option<Invite>>, AdminError> {
    request.app_data::<AtSocket>().ok_or(AdminError::NotFound)?;
    let operator = listener.enter_with_token(&request, AdminRole::Admin)?;
    let enclosures: InvitationSecrets = read(payload, REQUEST_LEN_MAX).await?;
    let Some(inviter) = listener.inviter.clone() else { return Ok(Json(None)) };
    listener.service.ledger.status().integrity.check_not_rolled_back()?;

    let key = if enclosures.ca_key.is_some() { " that gets the key of the CA" } else { "" };
    let by = operator.clone();
    let invite = |_: Changeable| async move { inviter.invite(by, enclosures) };
    let (line, seconds) = listener.change(operator, format!("invited a node{key}"), invite).await?;
    Ok(Json(Some(Invite { line, expires_at: listener.service.now().plus(seconds) })))
}

/// No admin token opens this route. Its callers, root and the service's user, can ask the other
/// nodes themselves. The body is `true` for a node that has just joined, and otherwise `null`.
async fn compare(
    request: HttpRequest,
    listener: Data<AdminListener>,
    payload: Payload,
) -> Result<Json<NodeComparison>, AdminError> {
    admit_this_machine(&request, &listener)?;
    let is_new: Option<bool> = read(payload, REQUEST_LEN_MAX).await?;
    Ok(Json(listener.service.fetch_node_files(is_new.unwrap_or_default()).await))
}

/// Reloads the service as SIGHUP does, and answers `true` when that is done.
async fn reload(
    request: HttpRequest,
    listener: Data<AdminListener>,
    payload: Payload,
) -> Result<Json<bool>, AdminError> {
    admit_this_machine(&request, &listener)?;
    read::<()>(payload, REQUEST_LEN_MAX).await?;
    Ok(Json(listener.service.reloads.request().await))
}

/// Returns the keys that the service has loaded, and the revoked keys.
async fn keys(
    request: HttpRequest,
    listener: Data<AdminListener>,
    payload: Payload,
) -> Result<Json<LoadedKeys>, AdminError> {
    admit_this_machine(&request, &listener)?;
    read::<()>(payload, REQUEST_LEN_MAX).await?;
    let keyring = listener.service.redeemer.keys.keyring();
    let state = listener.service.ledger.copy().state;
    Ok(Json(LoadedKeys {
        trusted: keyring.iter().map(|(_path, trusted)| trusted.key.sha256()).collect(),
        revoked: state.revoked_keys().collect(),
    }))
}

/// Returns a backup with all entries of this node's log. No admin token opens this route, because a
/// node without a majority cannot know which tokens are revoked. Its callers, root and the service's
/// user, can read the ledger's files anyway.
async fn back_up_survivor(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, AdminError> {
    admit_this_machine(&request, &listener)?;
    let service = Arc::clone(&listener.service);
    let backup = web::block(move || {
        let state = service.cluster.surviving_state();
        service.backup_of(&state.map_err(|_| LedgerError::Unavailable(Unavailable::DamagedState))?)
    });
    let bytes = backup.await??;
    Ok(HttpResponse::Ok().content_type("application/octet-stream").body(bytes))
}
