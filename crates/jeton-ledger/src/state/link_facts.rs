//! What the ledger stores of recorded links and invitations from state version 8 on. Pure.

use jeton_core::token::{IpNetwork, TokenId, UnixSeconds, UserName};
use serde::{Deserialize, Serialize};

use super::State;
use super::shared_map::SharedMap;
use crate::{EmailOutcome, LinkEmail, TokenRecord};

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

/// What the sender of a link's record knows beside the [`TokenRecord`].
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct LinkFacts {
    /// The only network from which the link works.
    pub network: Option<IpNetwork>,
    /// Whether a run of renewals has minted the link. Such a run revokes a link that it cannot email.
    pub is_from_run: bool,
}

/// What outlives the link of an invitation, beside its [`InvitationTerms`](crate::InvitationTerms).
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
struct InvitationFacts {
    network: LinkNetwork,
    failed_email: Option<LinkEmail>,
}

/// The facts about links and invitations. A clone is cheap.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct LinkFactTables {
    /// Each is dropped with the link's record.
    pub(super) links: SharedMap<TokenId, LinkFacts>,
    /// Each is dropped with the terms of the user's invitation.
    invitations: SharedMap<UserName, InvitationFacts>,
}

impl LinkFactTables {
    /// Lets no email be later than `to`.
    pub(super) fn set_time_back(&mut self, to: UnixSeconds) {
        for email in self.invitations.values_mut().filter_map(|it| it.failed_email.as_mut()) {
            email.at = email.at.min(to);
        }
    }
}

impl State {
    /// Returns the network from which `link` works.
    #[must_use]
    pub fn link_network(&self, link: TokenId) -> LinkNetwork {
        match self.parts.link_facts.links.get(&link) {
            Some(facts) => facts.network.map_or(LinkNetwork::Any, LinkNetwork::Only),
            None => LinkNetwork::Unknown,
        }
    }

    /// Returns `true` if a run of renewals is known to have minted `link`.
    #[must_use]
    pub fn is_from_run(&self, link: TokenId) -> bool {
        self.parts.link_facts.links.get(&link).is_some_and(|facts| facts.is_from_run)
    }

    /// Returns the network limit of the [invitation](crate::Emails::invitation) of `user`.
    #[must_use]
    pub fn invitation_network(&self, user: &UserName) -> LinkNetwork {
        self.parts.link_facts.invitations.get(user).map_or(LinkNetwork::Unknown, |it| it.network)
    }

    /// Returns the email of the [invitation](crate::Emails::invitation) of `user`, if it has failed.
    #[must_use]
    pub fn failed_invitation(&self, user: &UserName) -> Option<&LinkEmail> {
        self.parts.link_facts.invitations.get(user)?.failed_email.as_ref()
    }

    /// Keeps the facts about `link` beyond its record, as those of its user's invitation.
    pub(super) fn keep_invitation_facts(&mut self, link: &TokenRecord, is_just_mailed: bool) {
        let email = self.emails().of_link(link).filter(|_| !is_just_mailed);
        let facts = InvitationFacts {
            network: self.link_network(link.token),
            failed_email: email.filter(|email| email.outcome == EmailOutcome::Failed).cloned(),
        };
        self.parts.link_facts.invitations.insert(link.user.clone(), facts);
    }

    /// Drops the facts about the links and invitations that the state no longer has.
    pub(super) fn sweep_link_facts(&mut self) {
        let LinkFactTables { links, invitations } = &mut self.parts.link_facts;
        links.remove_where(|link, _| self.tokens.get(*link).is_none());
        invitations.remove_where(|user, _| self.parts.emails.invitation(user).is_none());
    }
}
