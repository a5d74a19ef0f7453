//! The links of a user whose email has failed, or that only the last day stops. Pure.

use jeton_core::token::UnixSeconds;
use jeton_ledger::{EmailOutcome, LinkEmail, LinkRefusal, Standing, State, TokenState};

use super::person::{Person, UserLink, are_links_revoked};

impl UserLink {
    fn has_failed_email(&self) -> bool {
        self.email.as_ref().is_some_and(|email| email.outcome == EmailOutcome::Failed)
    }

    /// Returns `true` if this link was made instead of the `failed` one.
    fn supersedes(&self, failed: &Self) -> bool {
        let (own, other) = (self.token.record.issued_at, failed.token.record.issued_at);
        self.renews == failed.renews && (own > other || own == other && !self.has_failed_email())
    }
}

impl Person {
    /// Returns the failed email of a link that the user still needs, even if that link has expired.
    pub fn failed_email<'a>(&'a self, state: &'a State, now: UnixSeconds) -> Option<&'a LinkEmail> {
        let email = match self.links.iter().find(|link| self.still_lacks(link, state)) {
            Some(link) => link.email.as_ref(),
            None => self.failed_invitation(state),
        };
        email.filter(|_| self.has_access(now))
    }

    /// Returns `true` if the email of `link` has failed, and nothing has settled that since: no use, no
    /// later link, and no operator's revocation of the link or of the device that it renews.
    fn still_lacks(&self, link: &UserLink, state: &State) -> bool {
        let record = &link.token.record;
        // A renewal run revokes each link that it could not send, one by one.
        let is_revoked_by_run = || {
            state.is_from_run(record.token)
                && !are_links_revoked(state, &self.name, record.issued_at)
        };
        link.has_failed_email()
            && link.token.used == 0
            && (link.state != TokenState::Revoked || is_revoked_by_run())
            && !self.links.iter().any(|other| other.supersedes(link))
            && !self.devices.iter().any(|it| link.renews == Some(it.id) && it.is_retired())
    }

    /// Returns the email of the expired invitation if it has failed, and no link was created since.
    fn failed_invitation<'a>(&self, state: &'a State) -> Option<&'a LinkEmail> {
        let email = match self.missed_link() {
            Some(link) => state.emails().of_link(link)?,
            None => state.failed_invitation(&self.name)?,
        };
        let is_latest = self.links.iter().all(|link| link.token.record.issued_at < email.at);
        (email.outcome == EmailOutcome::Failed && is_latest && self.has_expired_invitation())
            .then_some(email)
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
