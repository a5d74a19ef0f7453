//! Who was given a link and has not used it. Pure.
//!
//! The ledger forgets a link a day or two after its expiry. Before that, the service notes the
//! invitation in the user's settings, where it stays visible for 30 days.

use jeton_api::json::users::Invitation;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{RegistryChange, State, TokenRecord, TokenState, TokenUse, UserSettings};

use super::device::DAY_S;
use super::person::{Person, UserLink, are_links_revoked};
use super::view::People;

/// For how long an invitation stays visible after it has expired.
const VISIBLE_S: u64 = 30 * DAY_S;

/// Returns `true` if `link` has expired unused in the last 30 days, and was an invitation: counted,
/// not revoked, no renewal, and not from signing in.
pub(super) fn is_missed(state: &State, link: &TokenUse, now: UnixSeconds) -> bool {
    let details = state.registry().link(link.record.token);
    link.record.expires_at <= now
        && now < link.record.expires_at.plus(VISIBLE_S)
        && link.uses_left().is_some()
        && state.state_of(link) == TokenState::Unused
        && details.is_none_or(|details| details.renews.is_none() && details.limits.is_none())
}

/// Returns `true` if a link has expired unused since the last note about its user. This reads only
/// the expired links.
pub fn has_unnoted_links(state: &State, now: UnixSeconds) -> bool {
    let mut expired = state.links().take_while(|link| link.record.expires_at <= now);
    expired.any(|link| is_missed(state, &link, now) && !is_noted(state, &link.record))
}

fn is_noted(state: &State, link: &TokenRecord) -> bool {
    state.registry().user(&link.user).and_then(|user| user.invited_at) >= Some(link.expires_at)
}

/// Returns the `stored` settings without an invitation that is too old or was withdrawn.
pub(super) fn visible_settings(
    state: &State,
    user: &UserName,
    stored: &UserSettings,
    now: UnixSeconds,
) -> UserSettings {
    let is_visible =
        |at: &UnixSeconds| now < at.plus(VISIBLE_S) && !are_links_revoked(state, user, *at);
    UserSettings { invited_at: stored.invited_at.filter(is_visible), ..stored.clone() }
}

impl UserLink {
    /// Returns `true` if nobody has used the link. The uses of an unlimited link may not be counted.
    fn is_waiting(&self) -> bool {
        self.state == TokenState::Unused && self.token.uses_left().is_some()
    }
}

impl Person {
    /// Returns the invitation of a user who was given a link, and has no profile yet that works.
    pub fn invitation(&self) -> Option<Invitation> {
        // If jeton cannot list devices, a used link is the only sign of one.
        let has_unlisted_device =
            self.devices.is_empty() && self.links.iter().any(|link| link.token.used > 0);
        if self.must_be_out()
            || self.is_connected
            || has_unlisted_device
            || self.working_devices().next().is_some()
        {
            return None;
        }

        let live_until = self.live_links().map(|link| link.answer.ends_at).max();
        if let Some(expires_at) = live_until {
            let is_invited =
                self.live_links().any(UserLink::is_waiting) || self.expired_at().is_some();
            return is_invited.then_some(Invitation { expired: false, expires_at });
        }
        let has_connected = self.devices.is_empty() && self.last_seen.time().is_some();
        // An unused link that is refused needs a successor, just as an expired one does.
        let refused_at = self.waiting_links().map(|link| link.token.record.issued_at).max();
        let expires_at = self.expired_at().or(refused_at).filter(|_| !has_connected)?;
        Some(Invitation { expired: true, expires_at })
    }

    /// Returns when the latest link expired unused. Once the ledger has forgotten that link, this is
    /// the time of the note.
    fn expired_at(&self) -> Option<UnixSeconds> {
        self.missed_link.as_ref().map(|link| link.expires_at).or(self.settings.invited_at)
    }

    /// Returns the unused links that renew no device.
    pub fn waiting_links(&self) -> impl Iterator<Item = &UserLink> {
        self.links.iter().filter(|link| link.is_waiting() && link.renews.is_none())
    }

    /// Returns the latest link that has expired unused, while the ledger still has it.
    pub const fn missed_link(&self) -> Option<&TokenRecord> {
        self.missed_link.as_ref()
    }

    pub fn is_invited(&self) -> bool {
        self.invitation().is_some()
    }

    /// Returns `true` if the invitation has ended, and may have been revoked. Emailing a link leaves
    /// the same note as an expiry does, so only a link that the ledger still has proves an expiry.
    pub fn may_have_revoked_invitation(&self) -> bool {
        let has_refused_link = self.links.iter().any(|link| link.state != TokenState::UsedUp);
        self.has_expired_invitation() && (self.missed_link.is_none() || has_refused_link)
    }

    pub fn has_expired_invitation(&self) -> bool {
        self.invitation().is_some_and(|invitation| invitation.expired)
    }

    /// Returns `true` if jeton would not know the user without the invitation.
    pub(super) fn has_only_invitation(&self) -> bool {
        let invited_at = self.settings.invited_at;
        self.devices.is_empty()
            && self.links.is_empty()
            && !self.may_autologin
            && self.settings == UserSettings { invited_at, ..UserSettings::default() }
    }
}

impl People {
    /// Returns the changes that note each expired invitation that the ledger would otherwise forget.
    pub fn unnoted_invitations(&self, state: &State) -> Vec<RegistryChange> {
        let invited = self.users().filter(|person| person.has_expired_invitation());
        let links = invited.filter_map(|person| person.missed_link.as_ref());
        let unnoted = links.filter(|link| !is_noted(state, link));
        unnoted.map(|link| RegistryChange::InvitationExpired(link.token)).collect()
    }
}
