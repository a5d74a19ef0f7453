//! Finds the links that went to a wrong address, and the devices that came from them. Pure.

use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{Nonce, TokenId, UserName};
use jeton_ledger::{DeviceId, EmailOutcome, LinkRefusal, ListedToken, State};

use super::{Device, Person};
use crate::api::tokens::{EarlierLink, LinkFate};

/// The addresses that a correction declares wrong for one user.
#[derive(Clone, Copy, Debug)]
pub(crate) enum WrongAddresses<'a> {
    AllBut(&'a MailAddress),
    Only(&'a [MailAddress]),
}

impl WrongAddresses<'_> {
    pub(crate) fn contain(self, address: &MailAddress) -> bool {
        match self {
            Self::AllBut(right) => !right.is_same(address),
            Self::Only(wrong) => wrong.iter().any(|wrong| wrong.is_same(address)),
        }
    }

    /// Returns the links of `user` that may be in one of these mailboxes. A link whose email has
    /// failed is in none, and an operator may have passed it on to the right person.
    pub(crate) fn links(self, state: &State, user: &UserName) -> Vec<TokenId> {
        let emails = state.emails().of_user(user);
        let wrong =
            emails.filter(|(_, it)| it.outcome != EmailOutcome::Failed && self.contain(&it.to));
        wrong.map(|(link, _)| *link).collect()
    }
}

/// Returns `true` if `link` works, or would with a later last day or the permission for autologin.
pub(crate) fn can_still_deliver(link: &ListedToken) -> bool {
    link.state.has_uses() && link.answer.refusal != Some(LinkRefusal::Expired)
}

impl EarlierLink {
    /// Describes a replaced `link` of `person`. Returns `None` if it had ended before, and has left no
    /// device that works.
    pub(crate) fn new(link: &ListedToken, fate: LinkFate, person: Option<&Person>) -> Option<Self> {
        let (id, used) = (link.token.record.token.nonce, link.token.used);
        let sources = person.filter(|_| used > 0).map(|it| it.devices_from(id)).unwrap_or_default();
        let devices = working_names(&sources);
        let may_have_device = used > 0 && (sources.is_empty() || !devices.is_empty());
        (fate != LinkFate::Ended || may_have_device).then(|| Self {
            id,
            mailed_to: link.email.as_ref().map(|email| email.to.clone()),
            fate,
            used: if may_have_device { used } else { 0 },
            devices,
        })
    }
}

impl Person {
    /// Returns the names of the working devices that got their profile from the used link `id`.
    pub(crate) fn working_devices_from(&self, id: Nonce) -> Vec<String> {
        working_names(&self.devices_from(id))
    }

    /// A link that has issued no certificate has delivered the user's existing one.
    fn devices_from(&self, id: Nonce) -> Vec<&Device> {
        let is_issued = |it: &&Device| matches!(it.id, DeviceId::Jeton(it) if it.token.nonce == id);
        let issued: Vec<_> = self.devices.iter().filter(is_issued).collect();
        if !issued.is_empty() {
            return issued;
        }
        let existing = self.devices.iter().filter(|it| matches!(it.id, DeviceId::Pki(_)));
        existing.filter(|device| device.details.origin.is_some()).collect()
    }

    /// Returns the working links that jeton emailed before it recorded their addresses.
    pub(crate) fn links_to_unknown_addresses(&self) -> impl Iterator<Item = EarlierLink> {
        let unknown = self.live_links().filter(|it| it.mailed_at.is_some() && it.email.is_none());
        unknown.map(|link| EarlierLink {
            id: link.token.record.token.nonce,
            mailed_to: None,
            fate: LinkFate::Works,
            used: 0,
            devices: Vec::new(),
        })
    }
}

fn working_names(devices: &[&Device]) -> Vec<String> {
    devices.iter().filter(|device| device.is_working()).map(|device| device.name()).collect()
}
