//! An order that has begun: its key, when to return to it, and when to give it up. Pure.

use jeton_core::token::UnixSeconds;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::error::{AcmeError, OrderEffect};
use super::schedule::{AcmeStatus, DAY, HOUR, MINUTE, ReloadEffect, clock_step_back};

/// The most seconds between two requests, unless the ACME server asks for more.
const WAIT_MAX: u64 = 30 * MINUTE;

/// An order that takes more seconds than this is reported to the operator.
const SLOW_AFTER: u64 = 10 * MINUTE;

/// The seconds after which an order is given up, before and after it was finalized.
const VALIDATION_TIME: u64 = HOUR;
const ISSUANCE_TIME: u64 = 2 * DAY;

/// Fewer errors in a row than this are only logged.
const ERRORS_TO_REPORT: u32 = 3;

/// An order that is missing is given up after so many errors in a row. Until then, a replica of the
/// ACME server's database may be lagging.
const ERRORS_TO_GIVE_UP: u32 = 6;

/// An order whose certificate has not been stored yet.
#[derive(Clone, Deserialize, Serialize)]
pub(super) struct OpenOrder {
    pub(super) url: String,
    /// The private key of the certificate, as PEM.
    pub(super) key: Zeroizing<String>,
    pub(super) stage: OrderStage,
    /// The challenge that the ACME server is validating.
    pub(super) challenge: Option<ChallengeResponse>,
    created_at: UnixSeconds,
    /// When the ACME server was last asked about the order.
    polled_at: UnixSeconds,
    /// The seconds from then until the next request: by jeton's backoff, and by `Retry-After`.
    backoff: u64,
    retry_after: u64,
    /// The errors in a row.
    errors: u32,
}

/// Whether an order has a certificate. From `Finalized` on, it counts against the weekly limit.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum OrderStage {
    Validating,
    /// The certificate request may have reached the ACME server.
    Finalized,
    Signed,
}

/// What the nodes answer to a challenge.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct ChallengeResponse {
    pub(super) key_authorization: String,
    /// Whether the ACME server does not offer the preferred challenge.
    pub(super) is_fallback: bool,
}

impl OpenOrder {
    pub(super) const fn new(url: String, key: Zeroizing<String>, now: UnixSeconds) -> Self {
        Self {
            url,
            key,
            stage: OrderStage::Validating,
            challenge: None,
            created_at: now,
            polled_at: now,
            backoff: 0,
            retry_after: 0,
            errors: 0,
        }
    }

    /// Returns when to ask the ACME server about the order again.
    pub(super) fn next_poll(&self) -> UnixSeconds {
        self.polled_at.plus(self.backoff.max(self.retry_after))
    }

    /// Notes that the ACME server is still working on the order.
    pub(super) fn wait(&mut self, retry_after: Option<u64>, now: UnixSeconds) {
        self.note_poll(retry_after, now);
        self.errors = 0;
        self.backoff = if retry_after.is_some() { 0 } else { (self.age() / 4).clamp(1, WAIT_MAX) };
    }

    /// Notes an error. Returns `true` if the order is still worth returning to.
    pub(super) fn survives(&mut self, error: &AcmeError, now: UnixSeconds) -> bool {
        self.note_poll(error.retry_after, now);
        self.errors = self.errors.saturating_add(1);
        self.backoff = 2_u64.saturating_pow(self.errors).min(WAIT_MAX);

        let is_repeated = self.errors >= ERRORS_TO_GIVE_UP;
        match error.effect {
            OrderEffect::Outage if self.stage > OrderStage::Validating => true,
            OrderEffect::Outage | OrderEffect::Temporary => !(is_repeated && self.is_overdue()),
            OrderEffect::Missing | OrderEffect::Unauthorized => !is_repeated,
            OrderEffect::Refused | OrderEffect::AccountGone => false,
        }
    }

    fn note_poll(&mut self, retry_after: Option<u64>, now: UnixSeconds) {
        self.polled_at = now;
        // The clock rounds down, so the request could be early without one more second.
        self.retry_after = retry_after.map_or(0, |seconds| seconds.saturating_add(1));
    }

    /// Returns the seconds from the creation of the order to the last request.
    const fn age(&self) -> u64 {
        self.polled_at.get().saturating_sub(self.created_at.get())
    }

    /// Returns `true` if the order has taken so long that a new order is more promising.
    pub(super) const fn is_overdue(&self) -> bool {
        match self.stage {
            OrderStage::Validating => self.age() >= VALIDATION_TIME,
            OrderStage::Finalized | OrderStage::Signed => self.age() >= ISSUANCE_TIME,
        }
    }

    /// Returns `true` if the operator should learn why the order is not finished.
    pub(super) fn is_delayed(&self) -> bool {
        self.errors >= ERRORS_TO_REPORT || self.next_poll() > self.created_at.plus(SLOW_AFTER)
    }

    /// Ends jeton's own wait. `Retry-After` still holds.
    pub(super) const fn hurry(&mut self) {
        self.backoff = 0;
    }

    /// Moves the order's times back if they come from a clock that was ahead.
    pub(super) fn follow_clock(&mut self, now: UnixSeconds) {
        let step = clock_step_back(self.polled_at, now);
        self.created_at = self.created_at.minus(step);
        self.polled_at = self.polled_at.minus(step);
    }

    /// Corrects the schedule's `status`: no pause or limit holds for an order that is under way.
    pub(super) fn change_access(&self, status: &mut AcmeStatus) {
        status.reload = ReloadEffect::UnderWay;
        status.next_attempt = if self.is_delayed() { self.next_poll() } else { self.created_at };
    }
}
