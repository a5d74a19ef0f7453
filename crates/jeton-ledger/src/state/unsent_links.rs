//! The links whose email has not certainly left. Pure.
//!
//! The ledger forgets a link soon after its expiry, but its user still lacks the link then.

use jeton_core::token::{UnixSeconds, UserName};
use serde::{Deserialize, Serialize};

use super::shared_map::SharedMap;
use crate::{DeviceId, LinkEmail, TokenRecord};

/// A link whose email has failed, is in doubt, or is being sent.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct UnsentLink {
    /// The claims of the link.
    pub record: TokenRecord,
    /// The device that the link renews.
    pub renews: Option<DeviceId>,
    /// The latest attempt to email it.
    pub email: LinkEmail,
}

/// The unsent links of each user, at most one for each value of `renews`. A clone is cheap.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct UnsentLinks(SharedMap<UserName, Vec<UnsentLink>>);

impl UnsentLinks {
    pub(super) fn iter(&self) -> impl Iterator<Item = &UnsentLink> {
        self.0.iter().flat_map(|(_, links)| links)
    }

    pub(super) fn of(&self, user: &UserName) -> &[UnsentLink] {
        self.0.get(user).map_or_default(Vec::as_slice)
    }

    pub(super) fn get(&self, user: &UserName, renews: Option<DeviceId>) -> Option<&UnsentLink> {
        self.of(user).iter().find(|link| link.renews == renews)
    }

    /// Replaces or removes the link of `user` that `renews` this device.
    pub(super) fn set(
        &mut self,
        user: &UserName,
        renews: Option<DeviceId>,
        link: Option<UnsentLink>,
    ) {
        let others = self.of(user).iter().filter(|other| other.renews != renews).cloned();
        let links: Vec<_> = others.chain(link).collect();
        if links.is_empty() {
            self.0.remove(user);
        } else {
            self.0.insert(user.clone(), links);
        }
    }

    /// Lets no email be later than `to`.
    pub(super) fn set_time_back(&mut self, to: UnixSeconds) {
        for link in self.0.values_mut().flatten() {
            link.email.at = link.email.at.min(to);
        }
    }
}
