//! The ways in of users, the revocation of one device, and the confirmation of a last day.

use std::slice;
use std::time::Duration;

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_core::token::{AdminRole, UserName};
use jeton_ledger::{
    DeviceRef, DownloadRule, LastDay, LastDayState, RegistryChange, RevocationCause,
};
use tokio::time::Instant;

use super::body::RequestBody;
use super::error_responses::AccessErrors;
use super::fields::Fields;
use crate::base::api::revocations::NewRevocation;
use crate::base::api::servers::WAIT_MAX_S;
use crate::base::api::ways_in::{
    DeviceRevocation, LastDayConfirmation, NewDeviceRevocation, USERS_MAX, UserAccess,
    UserAccessList, UserSelection,
};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable, Operator};
use crate::people::Device;
use crate::service::ways_in::view::{AccessView, pki_certificates};

/// How long a request waits for the ways in that are about to close, unless it says otherwise.
pub(super) const DEFAULT_WAIT: Duration = Duration::from_secs(5);

fn read_deadline(fields: &mut Fields) -> Result<Instant, AdminError> {
    let seconds = fields.number("wait", 0..=WAIT_MAX_S)?;
    Ok(Instant::now() + seconds.map_or(DEFAULT_WAIT, |seconds| Duration::from_secs(seconds.into())))
}

/// Reads a [`UserSelection`]: the users, and until when to wait.
pub(super) fn read_selection(fields: &mut Fields) -> Result<(Vec<UserName>, Instant), AdminError> {
    Ok((fields.list("users", USERS_MAX, "user names")?, read_deadline(fields)?))
}

/// Show how users can connect besides their devices from jeton
///
/// This changes nothing. `GET /api/v1/servers` says where jeton's own revocations are in effect.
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
    let users =
        listener.service.settled_access(&users, deadline, |view, user| view.judge(user)).await?;
    Ok(Json(UserAccessList { users }))
}

/// Revoke one device
///
/// This cannot be undone. The device can still connect unless `open_ways` is empty. Role: operator;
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
    let people = listener.service.people().await?;
    let device = people.find_device(&name)?;

    let mut done = DeviceRevocation {
        device: device.name(),
        user: device.user.clone(),
        since: None,
        position: None,
        open_ways: Vec::new(),
        doubts: Vec::new(),
    };
    let since = listener.service.coordinator.next_position();
    record_revocation(&listener, operator, device).await?;

    let is_from_pki = device.pki_certificate().is_some();
    if !is_from_pki {
        done.since = since;
        done.position = listener.service.coordinator.revoked_position().map(|position| position.0);
        done.open_ways = listener.service.unconfirmed_ways(done.position, deadline).await;
    }
    let judge = |view: &AccessView<'_>, user: &UserName| UserAccess {
        user: user.clone(),
        open_ways: view.judge_device(user, device.id),
        doubts: if is_from_pki { view.facts.blind_spots.clone() } else { Vec::new() },
        pki_certificate: None,
    };
    for access in
        listener.service.settled_access(slice::from_ref(&device.user), deadline, judge).await?
    {
        done.open_ways.extend(access.open_ways);
        done.doubts = access.doubts;
    }
    Ok(Json(done))
}

async fn record_revocation(
    listener: &AdminListener,
    operator: Operator,
    device: &Device,
) -> Result<(), AdminError> {
    let role = operator.holder().role;
    let what = format!("revoked the device {}", device.name());
    match device.to_ref() {
        DeviceRef::Pki(_) if role < AdminRole::Admin => {
            Err(AdminError::AdminRole { has: role, needs: AdminRole::Admin })
        }
        DeviceRef::Pki(certificate) => {
            let change =
                RegistryChange::RevokeInPki { certificate, cause: RevocationCause::Device };
            let record = |node: Changeable| async move { node.ledger.register(vec![change]).await };
            listener.change(operator, what, record).await
        }
        DeviceRef::Jeton(_) if !listener.service.profiles.has_download_keys() => {
            Err(AdminError::SharedTlsKey)
        }
        DeviceRef::Jeton(id) => {
            if role < AdminRole::Admin {
                listener.check_revocation(&NewRevocation::user(device.user.clone())).await?;
            }
            let rule = DownloadRule::Download { token: id.token.nonce, number: id.number };
            let revoke = |node: Changeable| async move { node.ledger.end_downloads(rule).await };
            listener.change(operator, what, revoke).await
        }
    }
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
    let (mut users, deadline) = Fields::from_body(&request, &body)?.read(read_selection)?;
    let people = listener.service.people().await?;
    let last_day =
        |user: &UserName| listener.service.ledger.copy().state.registry().user(user)?.last_day;
    let since = listener.service.coordinator.next_position();

    for user in &users {
        let Some(LastDay { until, state: LastDayState::Held }) = last_day(user) else { continue };
        let change = RegistryChange::EnforceLastDay {
            user: user.clone(),
            until,
            is_confirmed: true,
            certificates: pki_certificates(&people, user),
        };
        let confirm = |node: Changeable| async move { node.ledger.register(vec![change]).await };
        listener
            .change(operator.clone(), format!("confirmed the last day of {user}"), confirm)
            .await?;
    }

    users.retain(|user| last_day(user).is_some_and(|day| day.state == LastDayState::Enforced));
    let position = listener.service.coordinator.revoked_position().map(|position| position.0);
    let users =
        listener.service.settled_access(&users, deadline, |view, user| view.judge(user)).await?;
    Ok(Json(LastDayConfirmation { users, position, since }))
}
