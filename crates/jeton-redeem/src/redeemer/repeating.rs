//! Whether a download can be repeated without spending another use.

use std::time::Instant;

use jeton_core::profile::Profile;
use jeton_core::token::{Purpose, VerifiedToken};
use jeton_ledger::{DownloadId, RequestId};

use super::stages::{CheckedAttempt, PreparedProfile};
use super::{Redeemer, Refusal};

/// What has become of a download that a client has begun.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum RepeatState {
    /// No use was counted for it with today's profile, so a request with its ID may spend one.
    NotCounted,
    /// Its use was counted, and a request with its ID gets the same profile.
    Free,
    /// Its use was counted, but this node made its key and has lost it.
    Lost,
    /// Its use was counted, but its device is revoked.
    Revoked,
}

impl Redeemer {
    /// Returns the state of the download of `token` with this `id`, as far as this node has applied
    /// the log.
    pub fn repeat_state(&self, token: &VerifiedToken, id: RequestId) -> RepeatState {
        let claims = token.claims();
        let Purpose::Profile(kind) = claims.purpose else { return RepeatState::NotCounted };
        let profiles = self.profiles.rendered.load_full();
        match profiles.load(&claims.user, kind, self.ledger.now(), Instant::now()) {
            Ok(rendered) => self.repeat_state_with(&rendered.profile, token, id),
            Err(_) => RepeatState::NotCounted,
        }
    }

    /// Refuses the attempt unless the ledger will answer `id` with the use that it has counted. The
    /// ledger keeps that answer for longer than an ID is repeatable.
    pub(super) fn check_repeat_is_free(
        &self,
        checked: &CheckedAttempt<'_>,
        prepared: &PreparedProfile,
        id: RequestId,
    ) -> Result<(), Refusal> {
        match self.repeat_state_with(&prepared.rendered.profile, checked.token, id) {
            RepeatState::Free => Ok(()),
            RepeatState::NotCounted | RepeatState::Lost | RepeatState::Revoked => {
                Err(Refusal::not_repeatable(checked.uses_left()))
            }
        }
    }

    fn repeat_state_with(
        &self,
        profile: &Profile,
        token: &VerifiedToken,
        id: RequestId,
    ) -> RepeatState {
        let state = self.ledger.copy().state;
        let (claims, token) = (token.claims(), token.id());
        if profile.authority().is_none() {
            let Some(number) = state.counted_use(id.for_content(profile.text()), token) else {
                return RepeatState::NotCounted;
            };
            // A device without its own certificate is revoked by its TLS key, if it has one.
            let begun_at = id.made_at().unwrap_or(claims.issued_at);
            let is_revoked = profile.has_download_keys()
                && state.download_rules().cover(token, number, &claims.user, begun_at);
            return if is_revoked { RepeatState::Revoked } else { RepeatState::Free };
        }

        let Some(number) = state.counted_use(id, token) else { return RepeatState::NotCounted };
        match state.downloads().get(DownloadId { token, number }) {
            Some(device) if device.ended_at.is_some() => RepeatState::Revoked,
            // Only the request itself shows whether another node still has the key.
            Some(device) if device.made_by != self.ledger.status().node_id => RepeatState::Free,
            Some(device) if self.issuing.has_key(id, device) => RepeatState::Free,
            Some(_) | None => RepeatState::Lost,
        }
    }
}
