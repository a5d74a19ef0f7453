//! What a signed-in user can see and change. Each device is looked up among the user's own.

use std::net::IpAddr;
use std::sync::Arc;

use futures_util::future::try_join_all;
use jeton_access::activity::AccessEvent;
use jeton_access::people::{Device, People, Sighting, ViewOf, ViewScope};
use jeton_api::mint::token_record;
use jeton_core::os::random;
use jeton_core::token::url::SHARE_PATH;
use jeton_core::token::{Lifetime, ProfileKind, UnixSeconds, UseLimit, UserName};
use jeton_ledger::{
    DeviceId, DownloadRule, Note, RegistryChange, Revocation, TokenRecord, TokenState,
};
use jeton_mint::{Minted, Order};
use tokio::task::spawn_blocking;

use super::accounts::Accounts;
use super::refusal::SignInRefusal;
use super::request::{AccountAnswer, AccountChange, AccountView, OwnDevice};
use super::session::UserSession;

/// How long the link for a new device is valid, in seconds.
const LINK_LIFETIME_S: u32 = 10 * 60;

impl Accounts {
    pub(super) async fn show(&self, user: &UserName) -> Result<AccountView, SignInRefusal> {
        Ok(self.view(user, &self.devices(user).await?))
    }

    pub(super) async fn change(
        &self,
        session: &UserSession,
        change: AccountChange,
        client: IpAddr,
    ) -> Result<AccountAnswer, SignInRefusal> {
        let (ledger, user) = (&self.sources.ledger, &session.user);
        let devices = self.devices(user).await?;
        let find = |name: &str| {
            let mut shown = devices.iter().filter(|device| is_shown(device));
            shown.find(|device| device.name() == name).ok_or(SignInRefusal::NoDevice)
        };

        match change {
            AccountChange::Add { label, replaces } => {
                let replaced = replaces.as_deref().map(find).transpose()?;
                let own = replaced.map(|device| own_device(device, self.now()));
                if !self.view(user, &devices).has_room(own.as_ref()) {
                    return Err(SignInRefusal::DeviceLimit);
                }
                self.admit_change(user)?;
                let minted = self.mint(session, label, replaced).await?;

                let purpose = match replaces {
                    Some(name) => format!("to replace the device {name}"),
                    None => "for a new device".to_owned(),
                };
                self.record(
                    user,
                    client,
                    format!("got the link {} {purpose}", minted.claims.nonce),
                );
                let base = self.minter.public_url().path();
                let path = format!("{base}{SHARE_PATH}/{}", minted.token.as_str());
                Ok(AccountAnswer::GoTo(path.into()))
            }
            AccountChange::Rename { device: name, label } => {
                let device = find(&name)?.to_ref();
                self.admit_change(user)?;
                ledger.register(vec![RegistryChange::SetLabel { device, label }]).await?;
                self.record(user, client, format!("renamed the device {name}"));
                Ok(AccountAnswer::Done)
            }
            AccountChange::Revoke { device: name } => {
                // A second tap on the button gets the answer of the first.
                if devices.iter().any(|it| it.name() == name && it.revoked_at.is_some()) {
                    return Ok(AccountAnswer::Done);
                }
                let DeviceId::Jeton(id) = find(&name)?.id else {
                    return Err(SignInRefusal::NoDevice);
                };
                let rule = DownloadRule::Download { token: id.token.nonce, number: id.number };
                ledger.end_downloads(rule).await?;
                let event = AccessEvent::RevokeDevice { id: id.token.nonce, number: id.number };
                self.record_with(user, client, format!("revoked the device {name}"), Some(event));
                Ok(AccountAnswer::Done)
            }
        }
    }

    /// Revokes the links that the user of `session` got by signing in, so that the next person at its
    /// browser gets no profile by going back. That includes the links of earlier sessions, which the
    /// browser's history has too, and used links, whose download could be repeated. Their devices stay.
    pub(super) async fn revoke_links(&self, session: &UserSession) -> Result<(), SignInRefusal> {
        let (people, state) =
            (self.people(&session.user, ViewScope::Everything).await?, self.state()?);
        let links = people.user(&session.user).into_iter().flat_map(|person| &person.links);
        let own = links.filter(|link| link.state != TokenState::Revoked).filter_map(|link| {
            let TokenRecord { token, issued_at, expires_at, .. } = link.token.record;
            let is_from_account = state.registry().is_from_account(token);
            // The cookie of a session that has expired must not end the links of later ones.
            let is_covered = issued_at < session.expires_at() && self.now() < expires_at;
            let revocation = Revocation::Token { nonce: token.nonce, expires_at: Some(expires_at) };
            (is_from_account && is_covered).then(|| self.sources.ledger.revoke(revocation))
        });
        try_join_all(own).await?;
        Ok(())
    }

    /// Mints a link, and returns it once the ledger has its limits.
    async fn mint(
        &self,
        session: &UserSession,
        note: Note,
        replaced: Option<&Device>,
    ) -> Result<Minted, SignInRefusal> {
        let user = &session.user;
        let stays_autologin = replaced.and_then(|device| device.kind)
            == Some(ProfileKind::Autologin)
            && self.state()?.autologin_users().contains(user);
        let order = Order {
            user: user.clone().try_into().map_err(|_| SignInRefusal::NoLink)?,
            kind: if stays_autologin { ProfileKind::Autologin } else { ProfileKind::UserLocked },
            lifetime: Lifetime::from_seconds(LINK_LIFETIME_S).map_err(|_| SignInRefusal::NoLink)?,
            uses: UseLimit::ONCE,
            network: replaced.and_then(Device::renewal_network),
        };
        // A name of the PKI may be encoded in a way that would make it another user in a link.
        if order.user.name() != user {
            return Err(SignInRefusal::NoLink);
        }
        let minted = self.minter.mint(&[order], session.batch(), self.now(), random::fill);
        let minted = minted.map_err(SignInRefusal::unavailable)?.pop();
        let minted = minted.ok_or(SignInRefusal::NoLink)?;

        let renews = replaced.map(Device::to_ref);
        let limits = Some(self.settings.limits);
        let change =
            RegistryChange::RecordLink { record: token_record(&minted), note, renews, limits };
        self.sources.ledger.register(vec![change]).await?;

        // The ledger passes over a link that has expired by its own time.
        if self.state()?.registry().link(minted.token.id()).is_none() {
            return Err(SignInRefusal::NoLink);
        }
        Ok(minted)
    }

    /// Returns all devices of `user`, including revoked devices.
    async fn devices(&self, user: &UserName) -> Result<Vec<Device>, SignInRefusal> {
        let people = self.people(user, ViewScope::Devices).await?;
        Ok(people.user(user).map(|person| person.devices.clone()).unwrap_or_default())
    }

    async fn people(&self, user: &UserName, scope: ViewScope) -> Result<People, SignInRefusal> {
        let sources = Arc::clone(&self.sources.people);
        let of = ViewOf::users([user]);
        spawn_blocking(move || sources.view(scope, &of))
            .await
            .map_err(SignInRefusal::unavailable)?
            .map_err(SignInRefusal::unavailable)
    }

    fn view(&self, user: &UserName, devices: &[Device]) -> AccountView {
        let shown = devices.iter().filter(|device| is_shown(device));
        AccountView {
            user: user.clone(),
            devices: shown.map(|device| own_device(device, self.now())).collect(),
            device_limit: self.settings.limits.devices,
        }
    }
}

/// Returns `true` if `device` works, or has just expired. A revoked device that a server still admits
/// is for an administrator to deal with, and must not keep its user from adding another.
fn is_shown(device: &Device) -> bool {
    (device.is_in_use() && device.revoked_at.is_none()) || device.is_due
}

fn own_device(device: &Device, now: UnixSeconds) -> OwnDevice {
    let is_late = device.is_due && !device.is_in_first_half(now);
    // A reminder tells its reader to replace the device here, whatever its reason.
    let is_asked_for = device.outdated_by.is_some() || device.details.reminded_at.is_some();
    OwnDevice {
        name: device.name(),
        label: device.shown_label(),
        platform: device.details.platform(),
        expires_at: device.expires_at,
        is_expired: !device.is_working(),
        needs_new_profile: is_late || (is_asked_for && !device.is_retired()),
        is_due: device.is_due,
        has_never_connected: device.is_working()
            && !device.is_replaced()
            && device.last_seen == Sighting::Never,
        is_revocable: matches!(device.id, DeviceId::Jeton(_)),
        is_replaced: device.is_replaced(),
        replaced_by: device.own_successors(),
    }
}
