//! Describes the links that were replaced or misdirected, and the devices that came from them. Pure.

use jeton_api::json::records::{EarlierLink, LinkFate};
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::Nonce;
use jeton_ledger::{DeviceId, EmailOutcome, LinkRefusal, ListedToken, State};

use super::address_correction::AddressCorrection;
use super::{Device, Person};

/// Returns `true` if `link` works, or would with a later last day or the permission for autologin.
pub fn can_still_deliver(link: &ListedToken) -> bool {
    link.state.has_uses() && link.answer.refusal != Some(LinkRefusal::Expired)
}

/// Describes a replaced `link` of `person`. Returns `None` if it had ended before, and has left no
/// device that works.
pub fn describe(
    link: &ListedToken,
    fate: LinkFate,
    person: Option<&Person>,
) -> Option<EarlierLink> {
    let (id, used) = (link.token.record.token.nonce, link.token.used);
    let sources = person.filter(|_| used > 0).map(|it| it.devices_from(id)).unwrap_or_default();
    let devices = working_names(&sources);
    let may_have_device = used > 0 && (sources.is_empty() || !devices.is_empty());
    let arrived = link.email.as_ref().filter(|email| email.outcome != EmailOutcome::Failed);
    (fate != LinkFate::Ended || may_have_device).then(|| EarlierLink {
        id,
        mailed_to: arrived.map(|email| email.to.clone()),
        fate,
        used: if may_have_device { used } else { 0 },
        devices,
    })
}

impl Person {
    /// Returns the names of the working devices that got their profile from the used link `id`.
    pub fn working_devices_from(&self, id: Nonce) -> Vec<String> {
        working_names(&self.devices_from(id))
    }

    /// A link that has issued no certificate has delivered the user's existing one.
    fn devices_from(&self, id: Nonce) -> Vec<&Device> {
        let issued: Vec<_> = self.devices.iter().filter(|it| it.is_issued_by(id)).collect();
        if !issued.is_empty() {
            return issued;
        }
        let existing = self.devices.iter().filter(|it| matches!(it.id, DeviceId::Pki(_)));
        existing.filter(|device| device.details.origin.is_some()).collect()
    }

    /// Returns where the link of `device` was emailed, unless that is the user's present address.
    pub(super) fn other_recipient(&self, device: &Device, state: &State) -> Option<MailAddress> {
        let DeviceId::Jeton(download) = device.id else { return None };
        let email = state.emails().get(&self.name, download.token)?;
        let present = AddressCorrection::to(&self.settings.email);
        present.is_misdirected(&email.to, email.outcome).then(|| email.to.clone())
    }

    /// Returns the working links that jeton emailed before it recorded their addresses.
    pub fn links_to_unknown_addresses(&self) -> impl Iterator<Item = EarlierLink> {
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

impl Device {
    fn is_issued_by(&self, link: Nonce) -> bool {
        matches!(self.id, DeviceId::Jeton(download) if download.token.nonce == link)
    }
}

fn working_names(devices: &[&Device]) -> Vec<String> {
    devices.iter().filter(|device| device.is_working()).map(|device| device.name()).collect()
}
