//! The networks from which recorded links work. Pure.

use jeton_core::token::{IpNetwork, TokenId, UserName};
use serde::{Deserialize, Serialize};

use super::State;
use super::shared_map::SharedMap;

/// The network from which a link works.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum LinkNetwork {
    /// The link works from every network.
    Any,
    /// The link works only from this network.
    Only(IpNetwork),
    /// The link was not recorded, or was recorded before the ledger stored network limits.
    Unknown,
}

impl LinkNetwork {
    fn of(stored: Option<&Option<IpNetwork>>) -> Self {
        stored.map_or(Self::Unknown, |limit| limit.map_or(Self::Any, Self::Only))
    }

    /// Returns the limit, if the link is known to have one.
    #[must_use]
    pub const fn limit(self) -> Option<IpNetwork> {
        match self {
            Self::Only(network) => Some(network),
            Self::Any | Self::Unknown => None,
        }
    }
}

/// The known network limits, in which `None` stands for every network. A clone is cheap.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct LinkNetworks {
    /// Dropped with the link's record.
    pub(super) links: SharedMap<TokenId, Option<IpNetwork>>,
    /// Dropped with the user's [`InvitationTerms`](crate::InvitationTerms).
    invitations: SharedMap<UserName, Option<IpNetwork>>,
}

impl LinkNetworks {
    /// Keeps the limit of `link` beyond its record, as that of the invitation of `user`.
    pub(super) fn keep_for_invitation(&mut self, user: &UserName, link: TokenId) {
        match self.links.get(&link) {
            Some(limit) => self.invitations.insert(user.clone(), *limit),
            None => self.invitations.remove(user),
        }
    }
}

impl State {
    /// Returns the network from which `link` works.
    #[must_use]
    pub fn link_network(&self, link: TokenId) -> LinkNetwork {
        LinkNetwork::of(self.parts.networks.links.get(&link))
    }

    /// Returns the network limit that belongs to the [invitation](crate::Emails::invitation) of `user`.
    #[must_use]
    pub fn invitation_network(&self, user: &UserName) -> LinkNetwork {
        LinkNetwork::of(self.parts.networks.invitations.get(user))
    }

    /// Drops the limits of the links and invitations that the state no longer has.
    pub(super) fn sweep_networks(&mut self) {
        let LinkNetworks { links, invitations } = &mut self.parts.networks;
        links.remove_where(|link, _| self.tokens.get(*link).is_none());
        invitations.remove_where(|user, _| self.parts.emails.invitation(user).is_none());
    }
}
