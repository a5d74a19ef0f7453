//! The values that each step of a redemption passes to the next. Pure.

use std::sync::Arc;

use jeton_core::profile::{AuthorityId, Profile, UseNumber};
use jeton_core::token::{ProfileKind, UnixSeconds, UserName, VerifiedToken};
use jeton_ledger::{DeviceId, DeviceOrigin, DownloadId, Standing};

use super::attempt::Attempt;
use super::cache::Rendered;
use super::checks::profile_end;
use super::key_dates::KeyDates;
use super::profile_facts::ProfileFacts;
use crate::issuing::IssuedKey;
use crate::presence::Presence;

/// An attempt whose token may be used, according to this node's copy of the ledger.
pub(super) struct CheckedAttempt<'a> {
    pub(super) attempt: Attempt<'a>,
    pub(super) presence: &'a Arc<Presence>,
    pub(super) token: &'a Arc<VerifiedToken>,
    pub(super) kind: ProfileKind,
    pub(super) standing: Standing,
    /// When the link stops working.
    pub(super) ends_at: UnixSeconds,
    /// The time at which the token was checked. All later steps use it, too.
    pub(super) now: UnixSeconds,
}

impl CheckedAttempt<'_> {
    /// Returns the number of uses left before this attempt, or `None` if they are unlimited.
    pub(super) fn uses_left(&self) -> Option<u32> {
        self.standing.uses_left(self.token.claims().uses)
    }
}

/// A profile that can be delivered as soon as a use is spent.
pub(super) struct PreparedProfile {
    pub(super) rendered: Arc<Rendered>,
    pub(super) facts: ProfileFacts,
    /// Set if the device gets its own certificate.
    pub(super) certificate: Option<PlannedCertificate>,
    /// Set if the device gets its own certificate or TLS key.
    pub(super) key_dates: Option<KeyDates>,
}

impl PreparedProfile {
    /// Returns the details that the ledger records about the new device.
    pub(super) fn origin(&self, checked: &CheckedAttempt<'_>) -> DeviceOrigin {
        DeviceOrigin {
            platform: checked.attempt.platform,
            kind: checked.kind,
            network: checked.token.claims().network,
            basis: Some(Arc::clone(&self.facts.basis)),
        }
    }

    /// Returns the device that `download` belongs to, or `None` if it contains no certificate.
    pub(super) fn device(&self, download: DownloadId) -> Option<DeviceId> {
        if self.certificate.is_some() {
            return Some(DeviceId::Jeton(download));
        }
        self.facts.certificate.map(|(serial, _)| DeviceId::Pki(serial))
    }

    /// Returns when the delivered profile stops working, or `None` if it never does.
    pub(super) fn valid_until(&self, checked: &CheckedAttempt<'_>) -> Option<UnixSeconds> {
        let not_after = self.certificate.map(|certificate| certificate.not_after);
        profile_end(&self.rendered.profile, not_after, checked.standing, checked.now)
    }
}

/// The certificate that will be signed for a new device.
#[derive(Clone, Copy)]
pub(super) struct PlannedCertificate {
    /// The CA whose chain is in the profile.
    pub(super) authority: AuthorityId,
    /// The proposed expiry. The ledger shortens it if the link has a lower limit.
    pub(super) not_after: UnixSeconds,
}

impl PlannedCertificate {
    /// Plans a certificate that is valid from `now`. Returns `None` if `profile` needs none.
    pub(super) fn new(profile: &Profile, user: &UserName, now: UnixSeconds) -> Option<Self> {
        let mut not_after = profile.certificate_until(now)?;
        if user.is_doctor() {
            not_after = not_after.min(now.plus(UserName::DOCTOR_LIFETIME));
        }
        Some(Self { authority: profile.authority()?, not_after })
    }
}

/// One use of a token, either spent or only previewed.
pub(super) struct Spent {
    /// The number of uses that remain, or `None` if they are unlimited.
    pub(super) uses_left: Option<u32>,
    pub(super) number: UseNumber,
    /// The time of the first attempt, if the client can retry this download.
    pub(super) begun_at: Option<UnixSeconds>,
    /// The device's key and certificate, if they were issued for this use.
    pub(super) issued: Option<Arc<IssuedKey>>,
}

impl Spent {
    /// Previews the next use without spending it.
    pub(super) fn preview(checked: &CheckedAttempt<'_>, prepared: &PreparedProfile) -> Self {
        let uses_left = checked.uses_left();
        // The ledger numbers every new certificate, even for an unlimited token.
        let number = if uses_left.is_some() || prepared.certificate.is_some() {
            UseNumber::Counted(checked.standing.used.saturating_add(1))
        } else {
            UseNumber::Random(0)
        };
        Self { uses_left, number, begun_at: None, issued: None }
    }
}
