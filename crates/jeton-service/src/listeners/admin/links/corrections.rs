//! Carries out the correction of an address, and revokes the links that a new link replaces.

use std::slice;

use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{TokenId, UserName};
use jeton_ledger::{RegistryChange, Revocation, TokenRecord};

use crate::activity::{AccessEvent, ActionKind};
use crate::api::tokens::{EarlierLink, LinkFate};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable, Operator};
use crate::people::address_correction::AddressCorrection;
use crate::people::earlier_links::can_still_deliver;
use crate::people::{Device, Person};

/// Revokes the misdirected links of `user`, and labels the devices that came from them. Call this
/// before you store the new address, so that a repeat finishes an interrupted request.
pub(in crate::listeners::admin) async fn end_misdirected(
    listener: &AdminListener,
    operator: &Operator,
    user: &UserName,
    correction: &AddressCorrection,
) -> Vec<EarlierLink> {
    let links = correction.links(&listener.service.ledger.copy().state, user);
    let mut earlier = end_links(listener, operator, user, links).await;

    let people = listener.service.people_around(slice::from_ref(user)).await.ok();
    let Some(person) = people.as_ref().and_then(|people| people.user(user)) else { return earlier };
    for device in devices_of(person, &earlier) {
        label(listener, operator, device).await;
    }
    if person.settings.email.as_ref().is_some_and(|former| correction.rejects(former)) {
        earlier.extend(person.links_to_unknown_addresses());
    }
    earlier
}

/// Does what [`end_misdirected`] does, and then stores the `right` address in place of a wrong one.
pub(super) async fn correct_address(
    listener: &AdminListener,
    operator: &Operator,
    user: &UserName,
    correction: &AddressCorrection,
    right: &MailAddress,
) -> Vec<EarlierLink> {
    let earlier = end_misdirected(listener, operator, user, correction).await;
    if stored_address(listener, user).is_none_or(|stored| correction.rejects(&stored)) {
        let change = RegistryChange::SetEmail { user: user.clone(), email: Some(right.clone()) };
        let register = |node: Changeable| async move { node.ledger.register(vec![change]).await };
        let what =
            ActionKind::Settings { user: user.clone(), changes: "a mail address".to_owned() };
        // The revocations have to be reported in any case, and the answer has the stored address.
        if let Err(error) = listener.change(operator.clone(), what, register).await {
            tracing::warn!(%error, "corrected address not stored");
        }
    }
    earlier
}

pub(super) fn stored_address(listener: &AdminListener, user: &UserName) -> Option<MailAddress> {
    listener.service.ledger.copy().state.registry().user(user)?.email.clone()
}

/// Returns the devices of `person` that came from `links`, and can still connect.
fn devices_of<'a>(person: &'a Person, links: &[EarlierLink]) -> Vec<&'a Device> {
    let names = Vec::from_iter(links.iter().flat_map(|link| &link.devices));
    person.devices.iter().filter(|device| names.contains(&&device.name())).collect()
}

/// Notes in the label of `device` that it may be a stranger's, so that the warning outlasts the answer.
async fn label(listener: &AdminListener, operator: &Operator, device: &Device) {
    let Some(label) = device.label_with_wrong_address_mark() else { return };
    let change = RegistryChange::SetLabel { device: device.to_ref(), label };
    let register = |node: Changeable| async move { node.ledger.register(vec![change]).await };
    let what = format!("labeled the device {}", device.name());
    if let Err(error) = listener.change(operator.clone(), what, register).await {
        tracing::warn!(device = device.name(), %error, "device from a wrong address not labeled");
    }
}

/// Revokes those of the `links` of `user` that can still deliver a profile. Returns what an operator
/// has to know, the used links first. It has the failures, too, because a new link may be on its way.
pub(super) async fn end_links(
    listener: &AdminListener,
    operator: &Operator,
    user: &UserName,
    mut links: Vec<TokenId>,
) -> Vec<EarlierLink> {
    links.sort_unstable();
    links.dedup();
    let service = &listener.service;
    let find = |id| {
        let state = service.ledger.copy().state;
        Some(state.listed(state.token(id)?, service.now()))
    };

    let mut ended = Vec::new();
    for link in links.into_iter().filter_map(find) {
        let fate = if can_still_deliver(&link) {
            let revoked = revoke(listener, operator, &link.token.record).await;
            revoked.map_or(LinkFate::Works, |()| LinkFate::Revoked)
        } else {
            LinkFate::Ended
        };
        // Look again, because the link may have been used just before its revocation.
        ended.push((find(link.token.record.token).unwrap_or(link), fate));
    }

    let people = if ended.iter().any(|(link, _)| link.token.used > 0) {
        service.people_around(slice::from_ref(user)).await.ok()
    } else {
        None
    };
    let person = people.as_ref().and_then(|people| people.user(user));
    let earlier = ended.iter().filter_map(|(link, fate)| EarlierLink::new(link, *fate, person));
    let mut earlier: Vec<_> = earlier.collect();
    earlier.sort_by_key(|link| link.used == 0);
    earlier
}

async fn revoke(
    listener: &AdminListener,
    operator: &Operator,
    link: &TokenRecord,
) -> Result<(), AdminError> {
    let id = link.token.nonce;
    let revocation = Revocation::Token { nonce: id, expires_at: Some(link.expires_at) };
    let revoke = |node: Changeable| async move { node.ledger.revoke(revocation).await };
    let operator = operator.clone().changing(AccessEvent::RevokeLink { id, devices: false });
    listener.change(operator, format!("revoked token {id}"), revoke).await
}
