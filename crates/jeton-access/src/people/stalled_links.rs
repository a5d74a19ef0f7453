//! The links of a user whose email has failed, or that only the last day stops. Pure.

use jeton_core::token::UnixSeconds;
use jeton_ledger::{DeviceId, EmailOutcome, LinkEmail, LinkRefusal, Standing, State, TokenRecord};

use super::person::{Person, UserLink};

/// How long an email without an outcome counts as being sent, in seconds. After that, its sender has
/// probably been interrupted.
const SENDING_S: u64 = 120;

/// Returns `true` if `email` has failed, or may have. Either way, somebody has to ask the user or send
/// another one.
fn has_failed(email: &LinkEmail, now: UnixSeconds) -> bool {
    match email.outcome {
        EmailOutcome::Sent => false,
        EmailOutcome::Failed => true,
        EmailOutcome::Unknown => !email.problem.is_empty() || email.at.plus(SENDING_S) <= now,
    }
}

impl UserLink {
    fn has_failed_email(&self, now: UnixSeconds) -> bool {
        self.email.as_ref().is_some_and(|email| has_failed(email, now))
    }

    /// Returns `true` if this link was made instead of the `failed` one.
    fn supersedes(&self, failed: &Self, now: UnixSeconds) -> bool {
        let (own, other) = (self.token.record.issued_at, failed.token.record.issued_at);
        self.renews == failed.renews && (own > other || own == other && !self.has_failed_email(now))
    }
}

impl Person {
    /// Returns the failed email of a link that the user still needs, even if that link has expired.
    /// An email that may or may not have gone out counts as failed.
    pub fn failed_email<'a>(&'a self, state: &'a State, now: UnixSeconds) -> Option<&'a LinkEmail> {
        let email = match self.links.iter().find(|link| self.still_lacks(link, state, now)) {
            Some(link) => link.email.as_ref(),
            None => self.failed_invitation(state, now).or_else(|| self.failed_earlier(state, now)),
        };
        email.filter(|_| self.has_access(now))
    }

    /// Returns `true` if the email of `link` has failed, and nothing has settled that since: no use, no
    /// later link, and no operator's revocation of the link or of the device that it renews.
    fn still_lacks(&self, link: &UserLink, state: &State, now: UnixSeconds) -> bool {
        link.has_failed_email(now)
            && !state.is_settled(&link.token.record)
            && !self.links.iter().any(|other| other.supersedes(link, now))
            && self.needs_link(&link.token.record, link.renews)
    }

    /// Returns the failed email of an expired link that nothing has settled.
    fn failed_earlier<'a>(&'a self, state: &'a State, now: UnixSeconds) -> Option<&'a LinkEmail> {
        let mut expired = state.unsent_links(&self.name).filter(|it| it.record.expires_at <= now);
        let link = expired.find(|link| {
            has_failed(&link.email, now) && self.needs_link(&link.record, link.renews)
        });
        link.map(|link| &link.email)
    }

    /// Returns `false` if the device that `link` `renews` is retired. A link for a further device is
    /// needless once the user has got one, for example with a link that was minted offline.
    fn needs_link(&self, link: &TokenRecord, renews: Option<DeviceId>) -> bool {
        !self.devices.iter().any(|device| match renews {
            Some(renewed) => device.id == renewed && device.is_retired(),
            None => device.replaces.is_none() && device.created_at > Some(link.issued_at),
        })
    }

    /// Returns the email of the expired invitation if it has failed, and no link was created since.
    fn failed_invitation<'a>(&self, state: &'a State, now: UnixSeconds) -> Option<&'a LinkEmail> {
        let email = match self.missed_link() {
            Some(link) => state.emails().of_link(link)?,
            None => state.failed_invitation(&self.name)?,
        };
        let is_latest = self.links.iter().all(|link| link.token.record.issued_at < email.at);
        (has_failed(email, now) && is_latest && self.has_expired_invitation()).then_some(email)
    }

    /// Returns the links that only the last day stops, so that they work again if it is moved.
    pub fn dormant_links(&self, now: UnixSeconds) -> Vec<&UserLink> {
        let is_dormant = |link: &&UserLink| {
            // The ledger checks for a revocation and for its own age before the last day.
            let without_last_day = Standing {
                before_ledger: false,
                revoked: false,
                autologin_permitted: self.may_autologin,
                used: link.token.used,
                access_until: None,
                limits: None,
            };
            let record = &link.token.record;
            let answer = without_last_day.answer(record.kind, record.uses, record.expires_at, now);
            link.answer.refusal == Some(LinkRefusal::AccessEnded) && answer.refusal.is_none()
        };
        self.links.iter().filter(is_dormant).collect()
    }
}
