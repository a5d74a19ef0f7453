//! Decides whether a link delivers a profile now, and until when. Pure.
//!
//! Redemption, the lists and the pages all ask [`Standing::answer`], so they cannot disagree.

use jeton_core::token::{Claims, ProfileKind, Purpose, TokenId, UnixSeconds, UseLimit};
use serde::{Deserialize, Serialize};

use super::{State, UNLIMITED_CERTIFICATES_MAX};
use crate::token_record::left_of;
use crate::{Outcome, RequestId, SignInLimits, TokenUse};

/// What the ledger knows of a token, as far as this node has applied the log.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Standing {
    /// It was issued before this ledger began to count.
    pub before_ledger: bool,
    /// It, its batch, its user, its key or the device that it renews is revoked, or its user is
    /// blocked.
    pub revoked: bool,
    /// Its user may have `autologin` profiles.
    pub autologin_permitted: bool,
    /// How often it was used.
    pub used: u32,
    /// The first second at which its user gets no profile.
    pub access_until: Option<UnixSeconds>,
    /// The limits of a link that its user got by signing in.
    pub limits: Option<SignInLimits>,
}

/// Whether a link delivers a profile, and until when.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct LinkAnswer {
    /// Why the link is refused; `None` if it delivers.
    pub refusal: Option<LinkRefusal>,
    /// The first second at which it is refused: its expiry, or the end of its user's last day.
    pub ends_at: UnixSeconds,
}

/// Why a link is refused, in the order of the checks.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum LinkRefusal {
    /// The link has expired.
    Expired,
    /// The link is [revoked](Standing::revoked), or its user is blocked.
    Revoked,
    /// The link is older than the ledger.
    BeforeLedger,
    /// Its user's last day has passed. A later day makes the link work again.
    AccessEnded,
    /// All its uses are spent.
    UsedUp,
    /// Its user may not have autologin profiles. The permission makes the link work again.
    AutologinDenied,
}

impl LinkRefusal {
    /// All refusals.
    pub const ALL: [Self; 6] = [
        Self::Expired,
        Self::Revoked,
        Self::BeforeLedger,
        Self::AccessEnded,
        Self::UsedUp,
        Self::AutologinDenied,
    ];

    /// Returns its word in the API, which is the one that the audit log has for a refused download.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Expired => "expired",
            Self::Revoked => "revoked",
            Self::BeforeLedger => "before-ledger",
            Self::AccessEnded => "access-ended",
            Self::UsedUp => "used-up",
            Self::AutologinDenied => "autologin-denied",
        }
    }
}

impl Standing {
    /// Decides whether a link with this standing and these claims delivers a profile at `now`.
    #[must_use]
    pub fn answer(
        self,
        kind: ProfileKind,
        uses: UseLimit,
        expires_at: UnixSeconds,
        now: UnixSeconds,
    ) -> LinkAnswer {
        let ends_at = self.access_until.map_or(expires_at, |until| until.min(expires_at));
        let refusal = if expires_at <= now {
            Some(LinkRefusal::Expired)
        } else if self.revoked {
            Some(LinkRefusal::Revoked)
        } else if self.before_ledger {
            Some(LinkRefusal::BeforeLedger)
        } else if ends_at <= now {
            Some(LinkRefusal::AccessEnded)
        } else if self.used >= uses.count().unwrap_or(UNLIMITED_CERTIFICATES_MAX) {
            Some(LinkRefusal::UsedUp)
        } else if !self.permits(kind) {
            Some(LinkRefusal::AutologinDenied)
        } else {
            None
        };
        LinkAnswer { refusal, ends_at }
    }

    /// Returns `true` if the link's user may have profiles of this kind.
    #[must_use]
    pub fn permits(self, kind: ProfileKind) -> bool {
        kind != ProfileKind::Autologin || self.autologin_permitted
    }

    /// Returns how many of `uses` are left; `None` if they are unlimited.
    #[must_use]
    pub fn uses_left(self, uses: UseLimit) -> Option<u32> {
        left_of(uses, self.used)
    }
}

impl State {
    /// Returns the number of the use of `token` that was counted for `request`, for as long as a
    /// repetition of that request counts no other use.
    #[must_use]
    pub fn counted_use(&self, request: RequestId, token: TokenId) -> Option<u32> {
        match self.parts.verdicts.get(&(request, token))? {
            Outcome::Granted { used } => Some(used),
            Outcome::Refused(_) | Outcome::Done => None,
        }
    }

    /// Decides whether a recorded link delivers a profile at `now`.
    #[must_use]
    pub fn answer(&self, link: &TokenUse, now: UnixSeconds) -> LinkAnswer {
        let (record, details) = (&link.record, self.link_details(link.record.token));
        let standing = Standing {
            before_ledger: record.issued_at < self.born_at(),
            revoked: self.is_revoked(record) || self.renews_revoked_device(link, details),
            autologin_permitted: self.parts.autologin.contains(&record.user),
            used: link.used,
            access_until: self.registry().access_until(&record.user),
            limits: details.limits,
        };
        standing.answer(record.kind, record.uses, record.expires_at, now.max(self.log_time()))
    }

    /// Returns the standing of a token with these claims.
    #[must_use]
    pub fn standing(&self, token: TokenId, claims: &Claims) -> Standing {
        let (link, details) = (self.token(token), self.link_details(token));
        Standing {
            before_ledger: claims.issued_at < self.born_at(),
            revoked: self.parts.revoked.covers_claims(token, claims)
                || matches!(claims.purpose, Purpose::Profile(_)) && self.is_blocked(&claims.user)
                || link.as_ref().is_some_and(|link| self.renews_revoked_device(link, details)),
            autologin_permitted: self.parts.autologin.contains(&claims.user),
            used: link.map_or(0, |link| link.used),
            access_until: self.registry().access_until(&claims.user),
            limits: details.limits,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_answer_has_the_first_refusal_and_the_earlier_end() {
        let at = UnixSeconds::new;
        let good = Standing {
            before_ledger: false,
            revoked: false,
            autologin_permitted: true,
            used: 0,
            access_until: None,
            limits: None,
        };
        let until = |second| Standing { access_until: Some(at(second)), ..good };
        let denied = Standing { autologin_permitted: false, ..good };
        for (standing, now, refusal, ends_at) in [
            (good, 99, None, 100),
            (good, 100, Some("expired"), 100),
            (until(200), 99, None, 100),
            (until(50), 49, None, 50),
            (until(50), 50, Some("access-ended"), 50),
            (Standing { revoked: true, ..until(50) }, 50, Some("revoked"), 50),
            (Standing { before_ledger: true, ..good }, 0, Some("before-ledger"), 100),
            (denied, 0, Some("autologin-denied"), 100),
            (Standing { used: 1, ..denied }, 0, Some("used-up"), 100),
        ] {
            let answer = standing.answer(ProfileKind::Autologin, UseLimit::ONCE, at(100), at(now));
            let found = (answer.refusal.map(LinkRefusal::as_str), answer.ends_at);
            assert_eq!(found, (refusal, at(ends_at)), "{standing:?} at {now}");
        }
        let other_kind = denied.answer(ProfileKind::UserLocked, UseLimit::ONCE, at(100), at(0));
        assert_eq!(other_kind.refusal, None);
    }

    #[test]
    fn json_has_the_word_of_each_refusal() {
        for refusal in LinkRefusal::ALL {
            assert_eq!(serde_json::to_value(refusal).unwrap(), refusal.as_str());
        }
    }
}
