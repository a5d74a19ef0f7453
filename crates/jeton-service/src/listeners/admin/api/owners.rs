//! `POST /api/v1/devices/owners`: assigns the certificates from before jeton to their owners.

use std::collections::{BTreeSet, HashSet};

use actix_web::HttpRequest;
use actix_web::web::{Data, Json, Payload};
use jeton_core::token::AdminRole;
use jeton_ledger::{LedgerError, RegistryChange, StateVersion, Unavailable};

use super::body::RequestBody;
use super::error_responses::OwnerErrors;
use super::fields::Fields;
use crate::activity::AccessEvent;
use crate::api::owners::{
    ASSIGNMENTS_LEN_MAX, ASSIGNMENTS_MAX, AssignedDevice, AssignedDevices, NewOwner, NewOwners,
};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable, Operator};
use crate::people::assignment::{self, PlannedOwner};

/// Assign older certificates to their owners
///
/// An assigned certificate is a device of its owner. If that user is blocked or past the last day, the
/// certificate is revoked, which cannot be undone. Role: admin.
#[utoipa::path(
    post,
    path = "/api/v1/devices/owners",
    operation_id = "assign_devices",
    request_body = NewOwners,
    responses((status = 200, description = "The devices with their owners", body = AssignedDevices), OwnerErrors),
)]
pub(super) async fn assign(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: Payload,
) -> Result<Json<AssignedDevices>, AdminError> {
    // Only an admin may make the node hold a body of this size.
    let operator = listener.enter(&request, AdminRole::Admin)?;
    let body = RequestBody::read(body.into_inner(), ASSIGNMENTS_LEN_MAX).await?;
    let new = Fields::from_body(&request, &body)?.read(read)?;
    let service = &listener.service;
    let state = service.ledger.copy().state;
    if state.version() < StateVersion::OWNERS {
        return Err(LedgerError::Unavailable(Unavailable::OldMember).into());
    }

    let people = service.people().await?;
    let planned = assignment::plan(&people, &new.assignments)?;
    let keys: HashSet<_> = planned.iter().map(|one| Some(one.change.key)).collect();
    let before = service.access.unassigned(&people).await?;
    let unassigned = before.iter().filter(|device| !keys.contains(&device.older.key)).count();

    let devices = planned.iter().map(|one| AssignedDevice {
        device: one.assigned_device().to_api(),
        from: one.change.from.clone(),
        revokes: state.shut_out_by(&one.change.user).is_some(),
    });
    let devices: Vec<_> = devices.collect();
    let revoked = devices.iter().filter(|one| one.revokes);
    let mut recheck: BTreeSet<_> = revoked.map(|one| one.device.user.clone()).collect();
    if unassigned == 0 && !before.is_empty() {
        recheck.extend(service.access.recently_shut_out());
    }
    let done = AssignedDevices {
        devices,
        unassigned,
        recheck: recheck.into_iter().collect(),
        since: service.coordinator.next_position(),
        warnings: assignment::warnings(&people, &planned, service.redeemer.profiles.is_from_pki()),
    };
    if !new.dry_run {
        record(&listener, &operator, &planned).await?;
    }
    Ok(Json(done))
}

async fn record(
    listener: &AdminListener,
    operator: &Operator,
    planned: &[PlannedOwner<'_>],
) -> Result<(), AdminError> {
    let (mut changes, mut actions) = (Vec::new(), Vec::new());
    for PlannedOwner { device, change } in planned {
        changes.push(RegistryChange::SetOwner(change.clone()));
        let what = format!("assigned the certificate {} to {}", device.name(), change.user);
        let event = AccessEvent::Owner(change.clone());
        actions.push((operator.clone().about(&change.user).changing(event), what));
    }
    let register = |node: Changeable| async move { node.ledger.register(changes).await };
    listener.change_all(actions, register).await
}

pub(super) fn read(fields: &mut Fields) -> Result<NewOwners, AdminError> {
    let assignments = fields.objects("assignments", ASSIGNMENTS_MAX, |fields| {
        Ok(NewOwner {
            device: fields.required("device")?,
            user: fields.required("user")?,
            line: fields.number("line", 1..=1_000_000_000)?,
        })
    })?;
    Ok(NewOwners { assignments, dry_run: fields.switch("dry_run")? })
}
