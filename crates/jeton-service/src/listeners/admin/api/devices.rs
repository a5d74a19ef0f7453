//! `GET /api/v1/devices` and `POST /api/v1/devices/labels`: the devices, and their labels.

use std::collections::HashSet;

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_access::people::assignment::{not_as_named, not_invited};
use jeton_access::people::{Device, ViewOf, ViewScope};
use jeton_api::json::people::{DeviceInfo, DeviceList, NewLabel};
use jeton_core::token::{AdminRole, UserName};
use jeton_ledger::RegistryChange;

use super::body::RequestBody;
use super::error_responses::{DeviceErrors, DeviceListErrors};
use super::fields::Fields;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable};

/// List devices
///
/// Lists the certificates from jeton and from your PKI. Role: viewer. `link_mailed_to` needs the role
/// operator.
#[utoipa::path(
    get,
    path = "/api/v1/devices",
    operation_id = "list_devices",
    params(
        ("user" = Option<UserName>, Query, description = "Only the devices of this user."),
        ("name" = Option<String>, Query,
            description = "Only the device with this name or serial number, in any state."),
        ("all" = Option<bool>, Query,
            description = "Whether to add the devices that expired or were revoked in the last 400 days."),
        ("due" = Option<bool>, Query,
            description = "Whether to list only the devices that are due for renewal."),
        ("unassigned" = Option<bool>, Query,
            description = "Whether to list only the older certificates that have no owner, and work or have a successor that does."),
    ),
    responses((status = 200, description = "The devices", body = DeviceList), DeviceListErrors),
)]
pub(super) async fn list(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<Json<DeviceList>, AdminError> {
    let shows_email =
        listener.enter(&request, AdminRole::Viewer)?.holder().role > AdminRole::Viewer;
    let mut fields = Fields::from_query(&request)?;
    let user: Option<UserName> = fields.optional("user")?;
    let name: Option<String> = fields.optional("name")?;
    let with_ended = fields.flag("all")? || name.is_some();
    let only_due = fields.flag("due")?;
    let only_unassigned = fields.flag("unassigned")?;
    fields.finish()?;

    listener.service.people_sources.connections.refresh().await;
    let of = match (&name, &user) {
        _ if only_unassigned => ViewOf::All,
        (Some(name), None) => ViewOf::device(name),
        (None, Some(user)) => ViewOf::users([user]),
        (Some(_), Some(_)) | (None, None) => ViewOf::All,
    };
    // Only the links show who is invited.
    let scope = if only_unassigned { ViewScope::Everything } else { ViewScope::Devices };
    let people = listener.service.people_of(scope, of).await?;
    let mut devices = match (&name, &user) {
        (Some(name), _) => vec![people.find_device(name)?],
        (None, _) if only_unassigned => listener.service.access.unassigned(&people).await?,
        (None, Some(user)) => {
            people.user(user).into_iter().flat_map(|user| &user.devices).collect()
        }
        (None, None) => people.devices().collect(),
    };
    devices.retain(|device| {
        // A server may still accept a certificate that its PKI has revoked.
        let is_listed = with_ended || only_unassigned || device.is_in_use();
        let has_state = if only_due { device.is_due } else { is_listed };
        has_state && user.as_ref().is_none_or(|user| device.user == *user)
    });

    let mut warnings = people.doubts();
    for namesake in user.iter().flat_map(|user| people.namesakes(user)) {
        warnings.push(format!("{} is another user, with a similar name", namesake.name));
    }
    let not_invited = if only_unassigned { not_invited(&people) } else { HashSet::new() };
    let to_api = |device: &Device| DeviceInfo {
        not_as_named: only_unassigned.then(|| not_as_named(&people, device)).flatten(),
        not_invited: not_invited.contains(&device.user),
        ..device.to_api(shows_email)
    };
    Ok(Json(DeviceList { devices: devices.into_iter().map(to_api).collect(), warnings }))
}

/// Label a device
///
/// An empty text removes the label. Role: operator.
#[utoipa::path(
    post,
    path = "/api/v1/devices/labels",
    operation_id = "label_device",
    request_body = NewLabel,
    responses((status = 200, description = "The device", body = DeviceInfo), DeviceErrors),
)]
pub(super) async fn label(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<DeviceInfo>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Operator)?;
    let NewLabel { name, label } = Fields::from_body(&request, &body)?.read(|fields| {
        Ok(NewLabel { name: fields.required("name")?, label: fields.required("label")? })
    })?;
    let people = listener.service.people_of(ViewScope::Devices, ViewOf::device(&name)).await?;
    let device = people.find_device(&name)?;

    let change = RegistryChange::SetLabel { device: device.to_ref(), label: label.clone() };
    let register = |node: Changeable| async move { node.ledger.register(vec![change]).await };
    let what = format!("labeled the device {}", device.name());
    listener.change(operator.about(&device.user), what, register).await?;
    let mut labeled = DeviceInfo { label, ..device.to_api(true) };
    labeled.inherited_label.take_if(|_| !labeled.label.is_empty());
    Ok(Json(labeled))
}
