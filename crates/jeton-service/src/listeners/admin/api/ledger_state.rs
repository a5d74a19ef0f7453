//! `GET /api/v1/state` and `GET /api/v1/backup`: the state that this node has counted, as a hash and as
//! a whole.

use std::sync::Arc;

use actix_web::web::{self, Data, Json};
use actix_web::{HttpRequest, HttpResponse};
use jeton_api::json::node::StateHash;
use jeton_core::text::hex;
use jeton_core::token::AdminRole;
use jeton_ledger::{StateAt, snapshot};

use super::error_responses::ReadErrors;
use super::fields::Fields;
use crate::listeners::admin::{AdminError, AdminListener};

/// Show the hash of this node's ledger state
///
/// Nodes that applied the same entries have the same hash, so compare hashes with the same
/// `applied`. The hash is computed over the whole state. Role: viewer.
#[utoipa::path(
    get,
    path = "/api/v1/state",
    operation_id = "state",
    responses((status = 200, description = "The hash", body = StateHash), ReadErrors),
)]
pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<Json<StateHash>, AdminError> {
    listener.enter(&request, AdminRole::Viewer)?;
    Fields::none(&request)?;
    let StateAt { applied, state } = listener.service.ledger.copy();
    // Millions of tokens take a while, and other requests must not wait for it.
    let hash = web::block(move || snapshot::state_hash(&state)).await?;
    let hash = hex::lower(&hash);
    Ok(Json(StateHash { applied, hash }))
}

/// Back up the ledger
///
/// Returns a file for `jeton ledger restore`: uses, revocations, permissions and notes, as this node has
/// applied them. It contains no key, token or profile. Role: admin.
#[utoipa::path(
    get,
    path = "/api/v1/backup",
    operation_id = "backup",
    responses(
        (status = 200, description = "The backup", body = Vec<u8>,
            content_type = "application/octet-stream"),
        ReadErrors,
    ),
)]
pub(super) async fn backup(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, AdminError> {
    listener.enter(&request, AdminRole::Admin)?;
    Fields::none(&request)?;
    let service = Arc::clone(&listener.service);
    let bytes = web::block(move || service.backup_of(&service.ledger.copy().state)).await??;
    Ok(HttpResponse::Ok().content_type("application/octet-stream").body(bytes))
}
