//! Revokes the links that a new link replaces, or that went to a wrong address.

use jeton_core::token::{TokenId, UserName};
use jeton_ledger::{Revocation, TokenRecord};

use crate::activity::AccessEvent;
use crate::api::tokens::{EarlierLink, LinkFate};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable, Operator};
use crate::people::earlier_links::can_still_deliver;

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
        service.people_around(std::slice::from_ref(user)).await.ok()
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
