//! `POST /api/v1/devices/owners`: assigns the older certificates to their owners.

use std::collections::BTreeSet;

use actix_web::HttpRequest;
use actix_web::web::{Data, Json, Payload};
use jeton_access::activity::AccessEvent;
use jeton_access::people::assignment::{self, PlannedOwner};
use jeton_access::people::owner_changes::OwnerChanges;
use jeton_access::people::{ViewOf, ViewScope};
use jeton_api::json::owners::{
    ASSIGNMENTS_LEN_MAX, ASSIGNMENTS_MAX, AssignedDevice, AssignedDevices, NewOwner, NewOwners,
};
use jeton_core::token::AdminRole;
use jeton_ledger::{Assignment, RegistryChange, Revocation, State, TokenRecord};

use super::body::RequestBody;
use super::error_responses::OwnerErrors;
use super::fields::Fields;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable, Operator};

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
    let _turn = service.assigning.lock().await;
    let state = service.ledger.copy().state;
    let nobody = service.people_of(ViewScope::Devices, ViewOf::Names(Vec::new())).await?;
    let of = assignment::view_for(&nobody.older, &new.assignments);
    let people = service.people_of(ViewScope::Everything, of).await?;
    let planned = assignment::plan(&people, &new.assignments)?;
    let keys: BTreeSet<_> = planned.iter().map(|one| Some(one.change.key)).collect();
    let before = service.access.unassigned_certificates(&people).await?;
    let unassigned = before.iter().filter(|one| !keys.contains(&one.details.key)).count();
    let OwnerChanges { questions, stale_links, changes } =
        OwnerChanges::new(&people, &planned, &state);

    let devices: Vec<_> = planned.iter().map(|one| describe(one, &state)).collect();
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
        questions,
        revoked_links: stale_links.iter().map(|link| link.token.nonce).collect(),
        warnings: assignment::stopped_links(&planned).into_iter().filter(|_| is_from_pki).collect(),
    };
    if !new.dry_run {
        revoke_links(&listener, &operator, stale_links).await?;
        let wanted = planned.iter().map(|one| (one.change.clone(), one.device.described()));
        record(&listener, &operator, wanted.collect(), changes).await?;
    }
    Ok(Json(done))
}

fn describe(planned: &PlannedOwner<'_>, state: &State) -> AssignedDevice {
    let PlannedOwner { device, change, .. } = planned;
    let strays = device.stray_successors(&change.user);
    AssignedDevice {
        device: planned.assigned_device().to_api(true),
        from: change.from.clone(),
        revokes: planned.revokes(state),
        former_owner: device.owner().cloned(),
        stray_successors: strays.map(|stray| stray.device.clone()).collect(),
    }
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
    listener.change_all(actions, revoke, |(), _| true).await
}

/// Stores the `changes` for the `wanted` assignments, each of which has its certificate's description.
async fn record(
    listener: &AdminListener,
    operator: &Operator,
    wanted: Vec<(Assignment, String)>,
    changes: Vec<RegistryChange>,
) -> Result<(), AdminError> {
    let actions = Vec::from_iter(wanted.iter().map(|(one, certificate)| {
        let what = format!("assigned the certificate {certificate} to {}", one.user);
        (operator.clone().about(&one.user).changing(AccessEvent::Owner(one.clone())), what)
    }));
    let register = |node: Changeable| async move {
        node.ledger.register(changes).await?;
        // Another node may have assigned some of the certificates since the plan.
        let state = node.ledger.copy().state;
        let overtaken = wanted.iter().map(|(one, certificate)| {
            let owner = state.owners().get(&one.key).filter(|owner| **owner != one.user)?;
            Some(format!("{certificate} to {owner}"))
        });
        Ok::<_, AdminError>(Vec::from_iter(overtaken))
    };
    let outcomes = listener
        .change_all(actions, register, |overtaken, index| overtaken.get(index) == Some(&None))
        .await?;
    let overtaken = Vec::from_iter(outcomes.into_iter().flatten());
    if overtaken.is_empty() { Ok(()) } else { Err(AdminError::Overtaken(overtaken)) }
}

pub(super) fn read(fields: &mut Fields) -> Result<NewOwners, AdminError> {
    let assignments = fields.objects("assignments", ASSIGNMENTS_MAX, |fields| {
        Ok(NewOwner {
            device: fields.required("device")?,
            user: fields.required("user")?,
            line: fields.number("line", 1..=1_000_000_000)?,
            expected_owner: if fields.has("expected_owner") {
                Some(fields.optional("expected_owner")?)
            } else {
                None
            },
        })
    })?;
    Ok(NewOwners { assignments, dry_run: fields.switch("dry_run")? })
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use actix_web::test::TestRequest;
    use jeton_access::activity::EventFilter;
    use jeton_core::token::{UnixSeconds, UserName};
    use jeton_ledger::{CertificateKey, Ledger as _};

    use super::*;
    use crate::listeners::admin::tests::{NOW, admin, world};

    fn assignment(serial: u8, owner: &str) -> Assignment {
        Assignment {
            key: CertificateKey {
                serial: format!("{serial:02}").parse().unwrap(),
                digest: [1; 32],
            },
            not_after: UnixSeconds::new(NOW + 86_400),
            from: UserName::new(format!("client{serial}")).unwrap(),
            user: UserName::new(owner).unwrap(),
        }
    }

    #[tokio::test]
    async fn an_overtaken_assignment_is_named_and_only_the_others_are_logged() {
        let world = world();
        let request = TestRequest::default()
            .peer_addr("127.0.0.1:9".parse().unwrap())
            .insert_header(("Authorization", format!("Bearer {}", admin(AdminRole::Admin))))
            .to_http_request();
        let operator = world.listener.enter(&request, AdminRole::Admin).unwrap();
        let wanted = [assignment(1, "anna"), assignment(2, "bob"), assignment(3, "carol")];
        let changes = wanted
            .clone()
            .map(|assignment| RegistryChange::ChangeOwner { assignment, expected: None });
        let described = wanted.clone().map(|one| (one.clone(), one.from.to_string()));
        world.ledger.register(vec![RegistryChange::SetOwner(assignment(2, "dave"))]).await.unwrap();

        let result = record(&world.listener, &operator, described.into(), changes.into()).await;

        assert_matches!(result, Err(AdminError::Overtaken(which)) if which == ["client2 to dave"]);
        let state = world.ledger.copy().state;
        let owners = wanted.map(|one| state.owners().get(&one.key).unwrap().to_string());
        assert_eq!(owners, ["anna", "dave", "carol"]);
        let events = world.listener.recent_events(AdminRole::Admin, 10, &EventFilter::default());
        let logged = Vec::from_iter(events.into_iter().filter_map(|event| event.access));
        let expected = [assignment(3, "carol"), assignment(1, "anna")];
        assert_eq!(logged, expected.map(|one| Box::new(AccessEvent::Owner(one))));
    }
}
