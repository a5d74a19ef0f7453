//! Verdicts and ways in, the revocation of one device, and the confirmation of a last day.

use std::time::Duration;

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_access::access::{self, DEFAULT_WAIT, Judged};
use jeton_access::activity::AccessEvent;
use jeton_access::people::{ViewOf, ViewScope};
use jeton_api::json::revocations::NewRevocation;
use jeton_api::json::servers::WAIT_MAX_S;
use jeton_api::json::verdict::{VerdictList, VerdictQuery};
use jeton_api::json::ways_in::{
    DeviceRevocation, LastDayConfirmation, NewDeviceRevocation, USERS_MAX, UserAccessList,
    UserSelection,
};
use jeton_core::token::{AdminRole, UserName};
use jeton_ledger::{DeviceRef, LedgerError};
use tokio::time::Instant;

use super::body::RequestBody;
use super::error_responses::AccessErrors;
use super::fields::Fields;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable};

fn read_deadline(fields: &mut Fields) -> Result<Instant, AdminError> {
    let seconds = fields.number("wait", 0..=WAIT_MAX_S)?;
    Ok(Instant::now() + seconds.map_or(DEFAULT_WAIT, |seconds| Duration::from_secs(seconds.into())))
}

/// Reads a [`UserSelection`]: the users, and until when to wait.
pub(super) fn read_selection(fields: &mut Fields) -> Result<(Vec<UserName>, Instant), AdminError> {
    Ok((fields.list("users", USERS_MAX, "user names")?, read_deadline(fields)?))
}

/// List users' access other than jeton's devices
///
/// This changes nothing. `POST /api/v1/verdicts` says whether a user is out.
/// Role: viewer.
#[utoipa::path(
    post,
    path = "/api/v1/ways-in",
    operation_id = "list_ways_in",
    request_body = UserSelection,
    responses((status = 200, description = "How the users can still connect", body = UserAccessList), AccessErrors),
)]
pub(super) async fn list(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<UserAccessList>, AdminError> {
    listener.enter(&request, AdminRole::Viewer)?;
    let (users, deadline) = Fields::from_body(&request, &body)?.read(read_selection)?;
    Ok(Json(UserAccessList { users: listener.service.access.ways_in(&users, deadline).await? }))
}

/// Check whether users or devices can still connect
///
/// This records nothing, but closes the tunnels that are left. With `wait` 0 it asks no server for
/// its tunnels, so no user is `out`. Role: operator.
#[utoipa::path(
    post,
    path = "/api/v1/verdicts",
    operation_id = "list_verdicts",
    request_body = VerdictQuery,
    responses((status = 200, description = "The verdicts", body = VerdictList), AccessErrors),
)]
pub(super) async fn verdicts(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<VerdictList>, AdminError> {
    listener.enter(&request, AdminRole::Operator)?;
    let (query, deadline) = Fields::from_body(&request, &body)?.read(read_query)?;
    let mut judged: Vec<_> = query.users.into_iter().map(Judged::User).collect();
    if let Some(name) = &query.device {
        let people =
            listener.service.people_of(ViewScope::Everything, ViewOf::device(name)).await?;
        let device = people.find_device(name)?;
        judged.push(Judged::Device(device.user.clone(), device.id));
    }
    judged.extend(query.revocations.into_iter().map(Judged::Revocation));
    Ok(Json(listener.service.access.verdicts(&judged, query.since, deadline).await?))
}

fn read_query(fields: &mut Fields) -> Result<(VerdictQuery, Instant), AdminError> {
    let mut query = VerdictQuery {
        users: fields.list_or_empty("users", USERS_MAX, "user names")?,
        device: fields.optional("device")?,
        since: fields.position("since")?,
        ..VerdictQuery::default()
    };
    if fields.has("revocations") {
        query.revocations = fields.objects("revocations", USERS_MAX, super::revocations::read)?;
    }
    Ok((query, read_deadline(fields)?))
}

/// Revoke one device
///
/// This cannot be undone. The `verdict` says whether the device is out. Role: operator;
/// admin for a certificate of the PKI.
#[utoipa::path(
    post,
    path = "/api/v1/devices/revocations",
    operation_id = "revoke_device",
    request_body = NewDeviceRevocation,
    responses((status = 200, description = "It is recorded", body = DeviceRevocation), AccessErrors),
)]
pub(super) async fn revoke_device(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<DeviceRevocation>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Operator)?;
    let (name, deadline) = Fields::from_body(&request, &body)?
        .read(|fields| Ok((fields.required::<String>("device")?, read_deadline(fields)?)))?;
    let people = listener.service.people_of(ViewScope::Everything, ViewOf::device(&name)).await?;
    let device = people.find_device(&name)?;

    let role = operator.holder().role;
    let revoked = device.to_ref();
    match revoked {
        DeviceRef::Pki(_) if role < AdminRole::Admin => {
            return Err(AdminError::AdminRole { has: role, needs: AdminRole::Admin });
        }
        DeviceRef::Jeton(_) if !listener.service.redeemer.profiles.has_download_keys() => {
            return Err(AdminError::SharedTlsKey);
        }
        DeviceRef::Jeton(_) if role < AdminRole::Admin => {
            listener.check_revocation(&NewRevocation::user(device.user.clone())).await?;
        }
        DeviceRef::Pki(_) | DeviceRef::Jeton(_) => {}
    }

    let since = listener.service.coordinator.next_position();
    let operator = operator.changing(AccessEvent::revoking(&revoked));
    let unlisted = listener.service.access.unlisted_loss(&revoked).await?;
    let revoke = |node: Changeable| async move {
        for device in [revoked].into_iter().chain(unlisted) {
            access::revoke_device(&*node.ledger, device).await?;
        }
        Ok::<_, LedgerError>(())
    };
    let what = if listener.service.access.has_appliance() {
        format!("marked the device {} as lost", device.name())
    } else {
        format!("revoked the device {}", device.name())
    };
    listener.change(operator.about(&device.user), what, revoke).await?;
    let revocation = listener.service.access.judge_revoked_device(device, since, deadline).await?;

    // Look again, because the device's renewal link has ended with it. If that fails, the verdict
    // still has to arrive, and the earlier view lists at worst a link too many.
    let later = listener.service.people_around(std::slice::from_ref(&device.user)).await;
    let people = later.as_ref().unwrap_or(&people);
    let links = people.user(&device.user).into_iter().flat_map(|person| person.live_links());
    let links = links.map(|link| link.token.record.token.nonce).collect();
    Ok(Json(DeviceRevocation { links, ..revocation }))
}

/// Confirm last days of access that the clock has jumped past
///
/// This revokes the devices of those users, and cannot be undone. It passes over users whose last
/// day has not come. Role: admin.
#[utoipa::path(
    post,
    path = "/api/v1/last-days/confirmations",
    operation_id = "confirm_last_days",
    request_body = UserSelection,
    responses((status = 200, description = "It is recorded", body = LastDayConfirmation), AccessErrors),
)]
pub(super) async fn confirm_last_days(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<LastDayConfirmation>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Admin)?;
    let (users, deadline) = Fields::from_body(&request, &body)?.read(read_selection)?;
    let people = listener.service.people_around(&users).await?;
    let since = listener.service.coordinator.next_position();
    for user in &users {
        let Some(change) = listener.service.access.prepare_last_day(&people, user) else {
            continue;
        };
        let confirm = |node: Changeable| async move { node.ledger.register(vec![change]).await };
        let what = format!("confirmed the last day of {user}");
        listener.change(operator.clone().about(user), what, confirm).await?;
    }
    Ok(Json(listener.service.access.judge_last_days(users, since, deadline).await?))
}
