//! Reads and keeps the facts about links and invitations. Pure.

use jeton_core::token::{TokenId, UserName};

use super::State;
use super::link_facts::{InvitationFacts, LinkFactTables, LinkFacts, LinkNetwork};
use crate::{EmailOutcome, LinkEmail, StateVersion, TokenUse};

impl State {
    /// Returns the network from which `link` works. Once a link is used, only a limit stays known.
    #[must_use]
    pub fn link_network(&self, link: &TokenUse) -> LinkNetwork {
        match self.parts.link_facts.links.get(&link.record.token) {
            Some(facts) => facts.network.map_or(LinkNetwork::Any, LinkNetwork::Only),
            // Only a record brings an unused link into the ledger.
            None if self.version() >= StateVersion::SPARSE_LINK_FACTS
                && link.used == 0
                && self.parts.unknown_networks.get(&link.record.token).is_none() =>
            {
                LinkNetwork::Any
            }
            None => LinkNetwork::Unknown,
        }
    }

    pub(super) fn store_link_facts(&mut self, link: TokenId, facts: LinkFacts) {
        self.parts.unknown_networks.remove(&link);
        if facts != LinkFacts::default() || self.version() < StateVersion::SPARSE_LINK_FACTS {
            self.parts.link_facts.links.insert(link, facts);
        }
    }

    /// Keeps entries for the exceptions only: most links have no limit, and few an unknown one.
    pub(super) fn thin_out_link_facts(&mut self) {
        let links = &mut self.parts.link_facts.links;
        let unused = self.tokens.iter().filter(|link| link.used == 0).map(|it| it.record.token);
        let unknown = unused.filter(|link| links.get(link).is_none());
        self.parts.unknown_networks = unknown.map(|link| (link, ())).collect();
        links.remove_where(|_, facts| *facts == LinkFacts::default());
    }

    /// Returns `true` if a run of renewals or of the staff job is known to have minted `link`.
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
    pub(super) fn keep_invitation_facts(&mut self, link: &TokenUse, is_just_mailed: bool) {
        let email = self.emails().of_link(&link.record).filter(|_| !is_just_mailed);
        let facts = InvitationFacts {
            network: self.link_network(link),
            failed_email: email.filter(|email| email.outcome == EmailOutcome::Failed).cloned(),
        };
        self.parts.link_facts.invitations.insert(link.record.user.clone(), facts);
    }

    /// Drops the facts about the links and invitations that the state no longer has.
    pub(super) fn sweep_link_facts(&mut self) {
        let LinkFactTables { links, invitations } = &mut self.parts.link_facts;
        links.remove_where(|link, _| self.tokens.get(*link).is_none());
        self.parts.unknown_networks.remove_where(|link, ()| self.tokens.get(*link).is_none());
        invitations.remove_where(|user, _| self.parts.emails.invitation(user).is_none());
    }
}
