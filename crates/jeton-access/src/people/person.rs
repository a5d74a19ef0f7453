//! A user, with links, devices and settings.

use jeton_api::json::people::{DeviceSource, DeviceState};
use jeton_api::texts::share::Language;
use jeton_core::token::{KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UseLimit, UserName};
use jeton_ledger::{
    DeviceId, LastDayState, LinkAnswer, LinkEmail, LinkNetwork, ListedToken, State, TokenRecord,
    TokenState, TokenUse, UserSettings,
};

use super::device::{Device, Sighting};

/// Anyone with a profile, a device, a recorded link or a setting.
#[derive(Clone, Debug)]
pub struct Person {
    pub name: UserName,
    /// Whether the source of profiles has, or can make, a profile for this user.
    pub has_profile: bool,
    /// Whether lists leave the user out. Such a user can still get a new link.
    pub(super) is_former: bool,
    pub may_autologin: bool,
    pub is_blocked: bool,
    pub settings: UserSettings,
    /// The language that was last chosen for an email to the user.
    pub language: Option<Language>,
    /// The recorded links that have not expired.
    pub links: Vec<UserLink>,
    /// The latest link that has expired unused, unless the user has downloaded a profile since.
    pub(super) missed_link: Option<TokenRecord>,
    /// Sorted by expiry, the latest first.
    pub devices: Vec<Device>,
    pub is_connected: bool,
    /// The names under which the servers list the user now, apart from the names of devices.
    pub(super) connected_as: Vec<String>,
    pub last_seen: Sighting,
}

/// A link that the ledger knows.
#[derive(Clone, Debug)]
pub struct UserLink {
    pub token: TokenUse,
    pub state: TokenState,
    pub answer: LinkAnswer,
    pub email: Option<LinkEmail>,
    pub network: LinkNetwork,
    pub mailed_at: Option<UnixSeconds>,
    /// The device that a download replaces.
    pub renews: Option<DeviceId>,
}

impl UserLink {
    pub(super) fn new(token: TokenUse, state: &State, now: UnixSeconds) -> Self {
        let details = state.registry().link(token.record.token).copied().unwrap_or_default();
        let ListedToken { token, state, answer, email, network } = state.listed(token, now);
        Self {
            token,
            state,
            answer,
            email,
            network,
            mailed_at: details.mailed_at,
            renews: details.renews,
        }
    }

    /// Returns `true` if the link delivers a profile now.
    pub(crate) const fn is_live(&self) -> bool {
        self.answer.refusal.is_none()
    }
}

/// Returns `true` if `user` is blocked, or if the user's last day has taken effect.
pub(crate) fn must_be_out(state: &State, user: &UserName) -> bool {
    state.shut_out_by(user).is_some()
}

/// Returns `true` if any link that `user` got at `issued_at` is revoked, as after a block.
pub(super) fn are_links_revoked(state: &State, user: &UserName, issued_at: UnixSeconds) -> bool {
    state.is_revoked(&TokenRecord {
        token: TokenId { key_id: KeyId([0; 4]), nonce: Nonce([0; 16]) },
        kind: ProfileKind::default(),
        user: user.clone(),
        issued_at,
        expires_at: issued_at,
        uses: UseLimit::ONCE,
    })
}

fn has_ended(settings: &UserSettings) -> bool {
    settings.last_day.is_some_and(|day| day.state == LastDayState::Enforced)
}

impl Person {
    pub(super) fn new(name: UserName) -> Self {
        Self {
            name,
            has_profile: false,
            is_former: false,
            may_autologin: false,
            is_blocked: false,
            settings: UserSettings::default(),
            language: None,
            links: Vec::new(),
            missed_link: None,
            devices: Vec::new(),
            is_connected: false,
            connected_as: Vec::new(),
            last_seen: Sighting::Unknown,
        }
    }

    /// Returns the first second without access, if the user has a last day.
    pub fn until(&self) -> Option<UnixSeconds> {
        self.settings.last_day.map(|last_day| last_day.until)
    }

    /// Returns `true` if the user is not blocked, and not past the last day `at` this time.
    pub fn has_access(&self, at: UnixSeconds) -> bool {
        !self.is_blocked && self.until().is_none_or(|until| at < until)
    }

    /// Returns `true` if the user is blocked, or if the last day has taken effect.
    pub(crate) fn must_be_out(&self) -> bool {
        self.is_blocked || has_ended(&self.settings)
    }

    /// Returns `true` if an account at the sign-in provider has this name.
    pub const fn is_bound(&self) -> bool {
        self.settings.account.is_some()
    }

    /// Returns `true` if the user has a company account, or has added a device with one. The provider
    /// decides whether such a user gets a new profile, also while the user waits for a new binding.
    pub fn is_self_service(&self) -> bool {
        self.is_bound() || self.devices.iter().any(|device| device.details.is_self_service)
    }

    pub fn live_links(&self) -> impl Iterator<Item = &UserLink> {
        self.links.iter().filter(|link| link.is_live())
    }

    pub fn working_devices(&self) -> impl Iterator<Item = &Device> {
        self.devices.iter().filter(|device| device.is_working())
    }

    /// Returns the devices that were revoked through jeton. A finding covers what only the PKI revoked.
    pub(crate) fn revoked_devices(&self) -> impl Iterator<Item = &Device> {
        self.devices.iter().filter(|device| {
            device.revocation_request.is_some()
                || (device.revoked_at.is_some() && device.created_at.is_some())
        })
    }

    /// Returns the renewed and outdated devices from before `lost` that still work. A phone keeps its
    /// old profile beside a new one, so each of them may be on the lost device, too.
    pub(crate) fn older_profiles(&self, lost: &Device) -> impl Iterator<Item = &Device> {
        self.devices.iter().filter(move |device| {
            // A device is no longer replaced once its lost successor is revoked.
            let was_renewed = device.is_working() && device.details.replaced_at.is_some();
            // Revoking a replaced device is the ordinary end of a renewal, not a loss.
            !lost.is_replaced()
                && (was_renewed || device.state == DeviceState::Outdated)
                && device.id != lost.id
                // A certificate of the PKI has no date, and counts as older than jeton's own.
                && device.created_at <= lost.created_at
        })
    }

    /// Returns `false` if nothing was revoked or is to be revoked for the user.
    pub fn may_have_faults(&self) -> bool {
        self.must_be_out()
            || self.settings.last_day.is_some_and(|day| day.state == LastDayState::Held)
            || self.revoked_devices().next().is_some()
    }

    /// Returns the devices that would stop working before the last day if it moved to `new_until`.
    /// Without a last day, those are the devices that end before their `usual_end`.
    pub fn left_behind_by(
        &self,
        new_until: Option<UnixSeconds>,
        usual_end: impl Fn(&Device) -> Option<UnixSeconds>,
    ) -> Vec<&Device> {
        let Some(until) = self.until().filter(|until| new_until != Some(*until)) else {
            return Vec::new();
        };
        let is_extended = new_until.is_none_or(|new_until| until < new_until);
        let is_left_behind = |device: &&Device| match device.revoked_at {
            Some(revoked_at) => is_extended && until <= revoked_at.min(device.expires_at),
            None if device.expires_at == until => is_extended,
            None => {
                let end = new_until.or_else(|| usual_end(device));
                device.is_working() && end.is_some_and(|end| device.expires_at < end)
            }
        };
        self.devices.iter().filter(|device| !device.is_replaced()).filter(is_left_behind).collect()
    }

    /// Returns `true` if the name has no device, link, address or account from jeton. It may then be
    /// the name of a certificate rather than of a person.
    pub(crate) fn is_only_in_pki(&self) -> bool {
        !self.devices.iter().any(Device::is_from_jeton)
            && self.links.is_empty()
            && self.missed_link.is_none()
            && self.settings.email.is_none()
            && !self.is_bound()
    }

    /// Returns `true` if the name stands only for a certificate whose common name is no user name.
    pub(crate) fn is_placeholder(&self) -> bool {
        self.devices.iter().any(|device| device.older.is_nameless())
    }

    /// Returns `true` if nothing is left of the user but revoked certificates of the PKI, and unused
    /// links that were revoked together, as for a mistyped name.
    pub(super) fn has_only_revocations(&self, state: &State) -> bool {
        // The PKI's next CRL admits a certificate without a row, so its user must stay in view.
        let is_revoked_in_pki = |device: &Device| {
            device.source() == DeviceSource::Pki
                && device.refused_since().is_some()
                && !device.is_unindexed
        };
        let UserSettings { last_seen, was_unbound, .. } = self.settings;
        let has_setting = self.is_blocked
            || self.may_autologin
            || self.settings != UserSettings { last_seen, was_unbound, ..UserSettings::default() };
        let is_withdrawn = |link: &UserLink| {
            let TokenRecord { issued_at, uses, .. } = link.token.record;
            // The uses of an unlimited link may not be counted.
            link.token.used == 0
                && uses != UseLimit::Unlimited
                && are_links_revoked(state, &self.name, issued_at)
        };
        !self.has_profile
            && !has_setting
            && self.links.iter().all(is_withdrawn)
            && self.missed_link.is_none()
            && self.devices.iter().all(is_revoked_in_pki)
    }
}
