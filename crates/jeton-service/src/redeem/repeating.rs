//! Whether a download can be repeated without spending another use.

use std::time::Instant;

use jeton_core::profile::Profile;
use jeton_core::token::{Purpose, TokenId, VerifiedToken};
use jeton_ledger::{DownloadId, RequestId};

use super::stages::{CheckedAttempt, PreparedProfile};
use super::{Redeemer, Refusal};

/// What has become of a download that a client has begun.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum RepeatState {
    /// No use was counted for it with today's profile, so a request with its ID may spend one.
    NotCounted,
    /// Its use was counted, and a request with its ID gets the same profile.
    Free,
    /// Its use was counted, but its device is revoked, or this node made its key and has lost it.
    Lost,
}

impl Redeemer {
    /// Returns the state of the download of `token` with this `id`, as far as this node has applied
    /// the log.
    pub(crate) fn repeat_state(&self, token: &VerifiedToken, id: RequestId) -> RepeatState {
        let claims = token.claims();
        let Purpose::Profile(kind) = claims.purpose else { return RepeatState::NotCounted };
        let profiles = self.profiles.rendered.load_full();
        match profiles.load(&claims.user, kind, self.ledger.now(), Instant::now()) {
            Ok(rendered) => self.repeat_state_with(&rendered.profile, token.id(), id),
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
        let state = self.repeat_state_with(&prepared.rendered.profile, checked.token.id(), id);
        match (state, checked.uses_left()) {
            (RepeatState::Free, _) => Ok(()),
            (RepeatState::NotCounted | RepeatState::Lost, Some(0)) => Err(Refusal::UsedUp),
            (RepeatState::NotCounted | RepeatState::Lost, uses_left) => {
                Err(Refusal::NotRepeatable { uses_left })
            }
        }
    }

    fn repeat_state_with(&self, profile: &Profile, token: TokenId, id: RequestId) -> RepeatState {
        let state = self.ledger.copy().state;
        if profile.authority().is_none() {
            let counted = state.counted_use(id.for_content(profile.text()), token);
            return if counted.is_some() { RepeatState::Free } else { RepeatState::NotCounted };
        }

        let Some(number) = state.counted_use(id, token) else { return RepeatState::NotCounted };
        let is_deliverable =
            state.downloads().get(DownloadId { token, number }).is_some_and(|device| {
                // Only the request itself shows whether another node still has the key.
                let is_elsewhere = device.made_by != self.ledger.status().node_id;
                device.ended_at.is_none() && (is_elsewhere || self.issuing.has_key(id, device))
            });
        if is_deliverable { RepeatState::Free } else { RepeatState::Lost }
    }
}
