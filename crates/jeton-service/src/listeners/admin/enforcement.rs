//! The routes of `jeton enforce`. No admin token opens them, and their credential opens nothing else.
//!
//! `jeton gate follow` has only an admin token, so it gets the same long poll at another path.

use actix_web::http::header;
use actix_web::web::{self, Data, Json, Payload, ServiceConfig};
use actix_web::{HttpRequest, HttpResponse};
use jeton_access::enforce::coordinator::{EnforcementError, ProberKind, StateScope};
use jeton_api::json::connections::{ConnectionOrders, ConnectionReport};
use jeton_api::json::enforcement::{
    DesiredState, ENFORCE_PATH, EnforcementReport, GATE_PATH, LOCAL_CREDENTIAL, ReportWriter,
};
use jeton_api::json::probe::ProbeJob;
use jeton_api::json::servers::MachineName;
use jeton_api::json::ways_in::PkiRequests;
use jeton_core::os::input;
use jeton_core::token::AdminRole;
use jeton_ledger::RevocationPosition;
use jeton_net::http_server::{self, body};
use jeton_net::web_security::values;
use jeton_redeem::issuing::IssuingError;
use serde::de::DeserializeOwned;

use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, client_address};
use crate::listeners::admin::request_fault::RequestFault;

/// The most bytes of a question or a report.
const REQUEST_LEN_MAX: usize = 16 * 1024;

/// The most bytes of a list of clients: 100,000 with names and logins of the greatest length.
const CLIENTS_LEN_MAX: usize = 32 << 20;

/// Marks the application that serves the Unix socket, which only root and the node's user can open.
#[derive(Clone, Copy, Debug)]
pub(super) struct AtSocket;

pub(super) fn configure(app: &mut ServiceConfig) {
    app.route(&format!("{ENFORCE_PATH}/wait"), web::post().to(wait_for_work));
    app.route(&format!("{ENFORCE_PATH}/orders"), web::post().to(desired_state));
    app.route(&format!("{ENFORCE_PATH}/pki"), web::post().to(pki_requests));
    app.route(&format!("{ENFORCE_PATH}/hand-back"), web::post().to(adopt));
    app.route(&format!("{ENFORCE_PATH}/report"), web::post().to(report));
    app.route(&format!("{ENFORCE_PATH}/connections"), web::post().to(connections));
    app.route(&format!("{ENFORCE_PATH}/probes"), web::post().to(probe_jobs));
    app.route(&format!("{ENFORCE_PATH}/probe-result"), web::post().to(finish_probe));
    app.route(&format!("{ENFORCE_PATH}/has-machines"), web::post().to(knows_other_machines));
    app.route(&format!("{GATE_PATH}/wait"), web::post().to(wait_for_rules));
}

async fn wait_for_work(
    request: HttpRequest,
    listener: Data<AdminListener>,
    payload: Payload,
) -> Result<HttpResponse, AdminError> {
    long_poll(&listener, payload, || admit(&request, &listener).map(drop)).await
}

async fn wait_for_rules(
    request: HttpRequest,
    listener: Data<AdminListener>,
    payload: Payload,
) -> Result<HttpResponse, AdminError> {
    let authorize = || listener.enter_with_token(&request, AdminRole::Viewer).map(drop);
    long_poll(&listener, payload, authorize).await
}

/// Holds a request until there may be new work.
async fn long_poll(
    listener: &AdminListener,
    payload: Payload,
    authorize: impl Fn() -> Result<(), AdminError>,
) -> Result<HttpResponse, AdminError> {
    authorize()?;
    let query = read(payload, REQUEST_LEN_MAX).await?;
    let Some(version) = listener.service.coordinator.work.wait(query).await else {
        // A kept connection would delay the stop.
        return Ok(HttpResponse::ServiceUnavailable().force_close().finish());
    };
    // Revoking a credential changes the version, and so ends its poll here.
    authorize()?;
    Ok(HttpResponse::Ok().json(version))
}

async fn desired_state(
    request: HttpRequest,
    listener: Data<AdminListener>,
    payload: Payload,
) -> Result<Json<Option<DesiredState>>, AdminError> {
    admit(&request, &listener)?;
    let query = read(payload, REQUEST_LEN_MAX).await?;
    Ok(Json(listener.service.coordinator.desired_state(&query, StateScope::Server).await?))
}

/// Only root beside the node revokes in the PKI.
async fn pki_requests(
    request: HttpRequest,
    listener: Data<AdminListener>,
    payload: Payload,
) -> Result<Json<Option<PkiRequests>>, AdminError> {
    if admit(&request, &listener)?.is_some() {
        return Err(EnforcementError::Credential.into());
    }
    // A node that is cut off may not know that a request was withdrawn.
    if listener.service.ledger.status().staleness.is_stale() {
        return Err(EnforcementError::Issuing(IssuingError::Stale).into());
    }
    let query = read(payload, input::LIST_MAX).await?;
    Ok(Json(listener.service.access.pki_requests(query).await?))
}

async fn adopt(
    request: HttpRequest,
    listener: Data<AdminListener>,
    payload: Payload,
) -> Result<Json<()>, AdminError> {
    let machine = admit(&request, &listener)?;
    let adoption = read(payload, input::LIST_MAX).await?;
    listener.service.coordinator.adopt(machine.as_ref(), &adoption).await?;
    Ok(Json(()))
}

async fn report(
    request: HttpRequest,
    listener: Data<AdminListener>,
    payload: Payload,
) -> Result<Json<Option<RevocationPosition>>, AdminError> {
    let machine = admit(&request, &listener)?;
    let report: EnforcementReport = read(payload, REQUEST_LEN_MAX).await?;
    if machine.is_none() {
        listener.service.coordinator.note_external_enforcer(&report.server);
    }
    let sender = machine.as_ref().map(|machine| (machine, client_address(&request)));
    Ok(Json(
        listener.service.coordinator.store_report(ReportWriter::Enforce, sender, &report).await?,
    ))
}

async fn probe_jobs(
    request: HttpRequest,
    listener: Data<AdminListener>,
    payload: Payload,
) -> Result<Json<Vec<ProbeJob>>, AdminError> {
    admit_this_machine(&request, &listener)?;
    let query = read(payload, REQUEST_LEN_MAX).await?;
    Ok(Json(listener.service.coordinator.probe_jobs(ProberKind::External, query).await?))
}

async fn finish_probe(
    request: HttpRequest,
    listener: Data<AdminListener>,
    payload: Payload,
) -> Result<Json<()>, AdminError> {
    admit_this_machine(&request, &listener)?;
    let result = read(payload, REQUEST_LEN_MAX).await?;
    Ok(Json(listener.service.coordinator.finish_probe(result).await?))
}

async fn knows_other_machines(
    request: HttpRequest,
    listener: Data<AdminListener>,
    payload: Payload,
) -> Result<Json<bool>, AdminError> {
    admit_this_machine(&request, &listener)?;
    read::<()>(payload, REQUEST_LEN_MAX).await?;
    Ok(Json(listener.service.coordinator.knows_other_machines()))
}

/// Rejects the credentials of other machines, too.
pub(super) fn admit_this_machine(
    request: &HttpRequest,
    listener: &AdminListener,
) -> Result<(), AdminError> {
    match admit(request, listener)? {
        None => Ok(()),
        Some(_) => Err(EnforcementError::Credential.into()),
    }
}

async fn connections(
    request: HttpRequest,
    listener: Data<AdminListener>,
    payload: Payload,
) -> Result<Json<ConnectionOrders>, AdminError> {
    let machine = admit(&request, &listener)?;
    let mut report: ConnectionReport = read(payload, CLIENTS_LEN_MAX).await?;
    if let Some(machine) = machine {
        report.server = format!("{machine}/{}", report.server);
    }
    Ok(Json(listener.service.people_sources.connections.store(report, listener.service.now())))
}

/// Returns the machine that sent a request; `None` for this one.
fn admit(
    request: &HttpRequest,
    listener: &AdminListener,
) -> Result<Option<MachineName>, AdminError> {
    let given = values(request.headers(), header::AUTHORIZATION);
    let [Some(value)] = given.as_slice() else { return Err(EnforcementError::Credential.into()) };
    let credential = value.strip_prefix("Bearer ").unwrap_or_default();
    if credential == LOCAL_CREDENTIAL && request.app_data::<AtSocket>().is_some() {
        return Ok(None);
    }
    let machine = listener
        .service
        .coordinator
        .authenticate(credential)
        .ok_or(EnforcementError::Credential)?;
    http_server::exempt_connection(request);
    Ok(Some(machine))
}

pub(super) async fn read<T: DeserializeOwned>(
    payload: Payload,
    len_max: usize,
) -> Result<T, AdminError> {
    let bytes = body::read(payload.into_inner(), len_max).await.map_err(AdminError::of_body)?;
    let wrong = |error: serde_json::Error| RequestFault::NoObject {
        line: error.line(),
        column: error.column(),
    };
    Ok(serde_json::from_slice(&bytes).map_err(wrong)?)
}
