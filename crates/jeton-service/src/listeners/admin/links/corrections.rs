//! Carries out the correction of an address, and revokes the links that a new link replaces.

use std::slice;

use jeton_access::activity::{AccessEvent, ActionKind};
use jeton_access::people::address_correction::AddressCorrection;
use jeton_access::people::earlier_links::{self, can_still_deliver};
use jeton_api::json::records::{EarlierLink, LinkFate};
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{TokenId, UserName};
use jeton_ledger::{ListedToken, Revocation, TokenRecord};

use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable, Operator};

/// Revokes the misdirected links of `user`. Call this before you store the new address, so that a
/// repeat finishes an interrupted request.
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
    let change = correction.address_change(&listener.service.ledger.copy().state, user, right);
    if let Some(change) = change {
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

/// Returns the used links of `user` that were emailed to another address than `to`, and whose devices
/// may still connect. It revokes nothing, because a user may have two addresses.
pub(super) async fn used_elsewhere(
    listener: &AdminListener,
    user: &UserName,
    to: &MailAddress,
) -> Vec<EarlierLink> {
    let state = listener.service.ledger.copy().state;
    let links = AddressCorrection::to([to]).links(&state, user).into_iter();
    let used = links.filter_map(|id| state.token(id)).filter(|link| link.used > 0);
    let used = used.map(|link| {
        let link = state.listed(link, listener.service.now());
        let fate = if can_still_deliver(&link) { LinkFate::Works } else { LinkFate::Ended };
        (link, fate)
    });
    let mut described = describe(listener, user, used.collect()).await;
    described.retain(|link| link.used > 0);
    described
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
    describe(listener, user, ended).await
}

/// Returns what an operator has to know about the `ended` links of `user`, the used links first.
async fn describe(
    listener: &AdminListener,
    user: &UserName,
    ended: Vec<(ListedToken, LinkFate)>,
) -> Vec<EarlierLink> {
    let people = if ended.iter().any(|(link, _)| link.token.used > 0) {
        listener.service.people_around(slice::from_ref(user)).await.ok()
    } else {
        None
    };
    let person = people.as_ref().and_then(|people| people.user(user));
    let earlier =
        ended.iter().filter_map(|(link, fate)| earlier_links::describe(link, *fate, person));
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
