//! Describes the links that were replaced or misdirected, and the devices that came from them. Pure.

use jeton_core::token::Nonce;
use jeton_ledger::{DeviceId, EmailOutcome, LinkRefusal, ListedToken, Note};

use super::address_correction::AddressCorrection;
use super::{Device, Person, UserLink};
use crate::api::tokens::{EarlierLink, LinkFate};

/// The start of the label of a device that may be a stranger's. Viewers read labels, so it has no address.
const WRONG_ADDRESS_MARK: &str = "from a link to a wrong address";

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
        let arrived = link.email.as_ref().filter(|email| email.outcome != EmailOutcome::Failed);
        (fate != LinkFate::Ended || may_have_device).then(|| Self {
            id,
            mailed_to: arrived.map(|email| email.to.clone()),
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
        let issued: Vec<_> = self.devices.iter().filter(|it| it.is_issued_by(id)).collect();
        if !issued.is_empty() {
            return issued;
        }
        let existing = self.devices.iter().filter(|it| matches!(it.id, DeviceId::Pki(_)));
        existing.filter(|device| device.details.origin.is_some()).collect()
    }

    /// Returns the working links that the holder of `device` may find in their mailbox. A stranger
    /// cannot read the user's mailbox, so only misdirected links count for a stranger's device.
    pub(crate) fn links_within_reach(&self, device: &Device) -> impl Iterator<Item = &UserLink> {
        let stored = AddressCorrection::to(&self.settings.email);
        let is_misdirected = move |link: &UserLink| {
            link.email.as_ref().is_some_and(|it| stored.is_misdirected(&it.to, it.outcome))
        };
        // A renewal passes the label on, so check the device's own link, too.
        let is_strangers = device.has_wrong_address_mark()
            && self.links.iter().any(|link| {
                device.is_issued_by(link.token.record.token.nonce) && is_misdirected(link)
            });
        self.live_links().filter(move |link| !is_strangers || is_misdirected(link))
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

impl Device {
    /// Returns the label that warns that this device came from a misdirected link, unless the device
    /// has it already. The former label follows the warning, as far as it fits.
    pub(crate) fn label_with_wrong_address_mark(&self) -> Option<Note> {
        let label = match self.details.label.as_str() {
            _ if self.has_wrong_address_mark() => return None,
            "" => WRONG_ADDRESS_MARK.to_owned(),
            former => format!("{WRONG_ADDRESS_MARK}: {former}"),
        };
        Note::new(String::from_iter(label.chars().take(Note::LEN_MAX))).ok()
    }

    fn has_wrong_address_mark(&self) -> bool {
        self.details.label.as_str().starts_with(WRONG_ADDRESS_MARK)
    }

    fn is_issued_by(&self, link: Nonce) -> bool {
        matches!(self.id, DeviceId::Jeton(download) if download.token.nonce == link)
    }
}

fn working_names(devices: &[&Device]) -> Vec<String> {
    devices.iter().filter(|device| device.is_working()).map(|device| device.name()).collect()
}
