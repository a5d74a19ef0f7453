//! `POST /api/v1/devices/owners`: assigns the certificates from before jeton to their owners.

use std::collections::BTreeSet;

use actix_web::HttpRequest;
use actix_web::web::{Data, Json, Payload};
use jeton_core::token::AdminRole;
use jeton_ledger::{RegistryChange, Revocation, TokenRecord};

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
use crate::people::{ViewOf, ViewScope, owner_questions};

/// Assign older certificates to their owners
///
/// An assigned certificate is a device of its owner. If that user is blocked or past the last day, the
/// certificate is revoked, which cannot be undone. An unused renewal link of its former owner is revoked,
/// too. Role: admin.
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
    let nobody = service.people_of(ViewScope::Devices, ViewOf::Names(Vec::new())).await?;
    let of = assignment::view_for(&nobody.older, &new.assignments);
    let people = service.people_of(ViewScope::Everything, of).await?;
    let state = service.ledger.copy().state;
    let planned = assignment::plan(&people, &new.assignments)?;
    let keys: BTreeSet<_> = planned.iter().map(|one| Some(one.change.key)).collect();
    let before = service.access.unassigned_certificates(&people).await?;
    let unassigned = before.iter().filter(|one| !keys.contains(&one.details.key)).count();
    let links: Vec<_> =
        planned.iter().flat_map(|one| one.stale_renewals(&state, people.now)).collect();

    let devices = planned.iter().map(|one| AssignedDevice {
        device: one.assigned_device().to_api(),
        from: one.change.from.clone(),
        revokes: one.revokes(&state),
    });
    let devices: Vec<_> = devices.collect();
    let revoked = devices.iter().filter(|one| one.revokes);
    let mut recheck: BTreeSet<_> = revoked.map(|one| one.device.user.clone()).collect();
    if unassigned == 0 && !before.is_empty() {
        recheck.extend(service.access.recently_shut_out());
    }
    let is_from_pki = service.redeemer.profiles.is_from_pki();
    let done = AssignedDevices {
        devices,
        unassigned,
        recheck: recheck.into_iter().collect(),
        since: service.coordinator.next_position(),
        questions: owner_questions::questions(&people, &state, &planned),
        revoked_links: links.iter().map(|link| link.token.nonce).collect(),
        warnings: assignment::stopped_links(&planned).into_iter().filter(|_| is_from_pki).collect(),
    };
    if !new.dry_run {
        // The links come first, because a repeated request no longer shows whose they were.
        revoke_links(&listener, &operator, links).await?;
        record(&listener, &operator, &planned).await?;
    }
    Ok(Json(done))
}

async fn revoke_links(
    listener: &AdminListener,
    operator: &Operator,
    links: Vec<TokenRecord>,
) -> Result<(), AdminError> {
    let (mut revocations, mut actions) = (Vec::new(), Vec::new());
    for TokenRecord { token, user, expires_at, .. } in links {
        let id = token.nonce;
        revocations.push(Revocation::Token { nonce: id, expires_at: Some(expires_at) });
        let event = AccessEvent::RevokeLink { id, devices: false };
        actions
            .push((operator.clone().about(&user).changing(event), format!("revoked token {id}")));
    }
    let revoke = |node: Changeable| async move {
        for revocation in revocations {
            node.ledger.revoke(revocation).await?;
        }
        Ok::<_, AdminError>(())
    };
    listener.change_all(actions, revoke).await
}

async fn record(
    listener: &AdminListener,
    operator: &Operator,
    planned: &[PlannedOwner<'_>],
) -> Result<(), AdminError> {
    let (mut changes, mut actions) = (Vec::new(), Vec::new());
    for PlannedOwner { device, change, .. } in planned {
        changes.push(RegistryChange::SetOwner(change.clone()));
        let what = format!("assigned the certificate {} to {}", device.described(), change.user);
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
