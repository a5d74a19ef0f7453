//! The links of a user that need attention although they have not expired. Pure.

use jeton_core::token::UnixSeconds;
use jeton_ledger::{EmailOutcome, LinkRefusal, Standing};

use super::person::{Person, UserLink};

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
    /// Returns a link whose email has failed, unless it has reached the user otherwise, or a later
    /// link has taken its place. It may be revoked, because a run revokes what it could not send.
    pub(crate) fn unsent_link(&self, now: UnixSeconds) -> Option<&UserLink> {
        let mut failed = self.links.iter().filter(|link| link.has_failed_email());
        let is_pending = |link: &&UserLink| {
            link.token.used == 0 && !self.links.iter().any(|other| other.supersedes(link))
        };
        failed.find(is_pending).filter(|_| self.has_access(now))
    }

    /// Returns the links that only the last day stops, so that they work again if it is moved.
    pub(crate) fn dormant_links(&self, now: UnixSeconds) -> Vec<&UserLink> {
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
