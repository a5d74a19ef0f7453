//! `GET /api/v1/servers`: what is in effect at the VPN servers. `POST /api/v1/servers` and
//! `/api/v1/servers/removals`: which of them have to confirm.

use std::time::Duration;

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_access::activity::AccessEvent;
use jeton_api::json::servers::{
    NewServer, ServerConfirmation, ServerCredential, ServerRemoval, ServersRemoved, WAIT_MAX_S,
};
use jeton_core::os::random;
use jeton_core::token::AdminRole;
use jeton_ledger::{AccessChange, RegistryChange, RevocationPosition};
use jeton_mint::MintError;
use zeroize::Zeroizing;

use super::body::RequestBody;
use super::error_responses::{ReadErrors, ServerErrors};
use super::fields::Fields;
use crate::listeners::admin::listener::Changeable;
use crate::listeners::admin::{AdminError, AdminListener};

/// Show what is in effect at the VPN servers
///
/// With the `position` of a revocation, this says where that is in effect. Role: viewer.
#[utoipa::path(
    get,
    path = "/api/v1/servers",
    operation_id = "list_servers",
    params(
        ("position" = Option<u64>, Query, minimum = 0, maximum = 9_007_199_254_740_991_u64,
            description = "What the servers have to confirm; the default is all revocations."),
        ("since" = Option<u64>, Query, minimum = 0, maximum = 9_007_199_254_740_991_u64,
            description = "The `since` of a revocation, or of the first of several, to count its tunnels."),
        ("wait" = Option<u32>, Query, minimum = 0, maximum = 30,
            description = "How many seconds to wait until every server is settled; the default is 0."),
    ),
    responses((status = 200, description = "The servers", body = ServerConfirmation), ReadErrors),
)]
pub(super) async fn list(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<Json<ServerConfirmation>, AdminError> {
    listener.enter(&request, AdminRole::Viewer)?;
    let (last, first, wait) = Fields::from_query(&request)?.read(|fields| {
        let last = fields.position("position")?.map(RevocationPosition);
        let first = fields.position("since")?.map(RevocationPosition);
        Ok((last, first, fields.number("wait", 0..=WAIT_MAX_S)?))
    })?;
    let last = last.unwrap_or_else(|| listener.service.ledger.copy().state.access().position());
    let wait = Duration::from_secs(wait.unwrap_or_default().into());
    Ok(Json(
        listener
            .service
            .coordinator
            .confirmation_within(Some((first.unwrap_or(last), last)), wait)
            .await,
    ))
}

/// Add another machine with VPN servers
///
/// Revocations wait for it from now on. `jeton enforce` there needs the credential. Role: admin.
#[utoipa::path(
    post,
    path = "/api/v1/servers",
    operation_id = "add_server",
    request_body = NewServer,
    responses((status = 200, description = "The server is added", body = ServerCredential), ServerErrors),
)]
pub(super) async fn add(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<ServerCredential>, AdminError> {
    let operator = listener.enter_with_token(&request, AdminRole::Admin)?;
    let (name, replace) = Fields::from_body(&request, &body)?
        .read(|fields| Ok((fields.required("name")?, fields.switch("replace")?)))?;
    let secret = Zeroizing::new(random::bytes().map_err(MintError::from)?);
    let (credential, server, stored) =
        listener.service.coordinator.new_credential(&name, &secret, replace)?;
    let operator = operator.changing(AccessEvent::credential(server.clone(), Some(&stored)));

    let add = |node: Changeable| async move {
        node.ledger
            .register(vec![RegistryChange::AddMachine { name: server, credential: stored }])
            .await
    };
    listener.change(operator, format!("added the VPN server {name}"), add).await?;
    Ok(Json(ServerCredential { credential }))
}

/// Remove a VPN server, or a machine with its credential
///
/// Revocations no longer wait for it. Role: admin.
#[utoipa::path(
    post,
    path = "/api/v1/servers/removals",
    operation_id = "remove_server",
    request_body = ServerRemoval,
    responses((status = 200, description = "It is removed", body = ServersRemoved), ServerErrors),
)]
pub(super) async fn remove(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<ServersRemoved>, AdminError> {
    let operator = listener.enter_with_token(&request, AdminRole::Admin)?;
    let name: String =
        Fields::from_body(&request, &body)?.read(|fields| fields.required("name"))?;
    let servers = listener.service.coordinator.servers_to_remove(&name)?;
    let removed: Vec<_> = servers.iter().map(ToString::to_string).collect();
    let credentials = listener.service.ledger.copy().state.credentials();
    let operator = match servers.iter().find(|server| credentials.contains_key(*server)) {
        Some(machine) => operator.changing(AccessEvent::credential(machine.clone(), None)),
        None => operator,
    };

    let remove = |node: Changeable| async move {
        for server in servers {
            node.ledger.change_access(AccessChange::ForgetServer(server)).await?;
        }
        Ok::<_, AdminError>(())
    };
    let what = format!("removed the VPN server {}", removed.join(", "));
    listener.change(operator, what, remove).await?;
    Ok(Json(ServersRemoved { removed }))
}
