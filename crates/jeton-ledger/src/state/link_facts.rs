//! What the ledger stores of recorded links and invitations from state version 8 on. Pure.

use jeton_core::token::{IpNetwork, TokenId, UnixSeconds, UserName};
use serde::{Deserialize, Serialize};

use super::shared_map::SharedMap;
use crate::LinkEmail;

/// The network from which a link works.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum LinkNetwork {
    /// The link was not recorded, or was recorded before the ledger stored network limits.
    Unknown,
    /// The link works from every network.
    Any,
    /// The link works only from this network.
    Only(IpNetwork),
}

impl LinkNetwork {
    /// Returns the limit, if the link is known to have one.
    #[must_use]
    pub const fn limit(self) -> Option<IpNetwork> {
        match self {
            Self::Only(network) => Some(network),
            Self::Any | Self::Unknown => None,
        }
    }
}

/// What the sender of a link's record knows beside the [`TokenRecord`](crate::TokenRecord).
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct LinkFacts {
    /// The only network from which the link works.
    pub network: Option<IpNetwork>,
    /// Whether a run of renewals or of the staff job has minted the link. Such a run revokes a link
    /// that it cannot email.
    pub is_from_run: bool,
}

/// What outlives the link of an invitation, beside its [`InvitationTerms`](crate::InvitationTerms).
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct InvitationFacts {
    pub(super) network: LinkNetwork,
    pub(super) failed_email: Option<LinkEmail>,
}

/// The facts about links and invitations. A clone is cheap.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct LinkFactTables {
    /// Each is dropped with the link's record. From state version 9 on, none has only default values.
    pub(super) links: SharedMap<TokenId, LinkFacts>,
    /// Each is dropped with the terms of the user's invitation.
    pub(super) invitations: SharedMap<UserName, InvitationFacts>,
}

impl LinkFactTables {
    /// Lets no email be later than `to`.
    pub(super) fn set_time_back(&mut self, to: UnixSeconds) {
        for email in self.invitations.values_mut().filter_map(|it| it.failed_email.as_mut()) {
            email.at = email.at.min(to);
        }
    }
}
