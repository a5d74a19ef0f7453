//! What a node looks up about a token before it spends a use. Pure.

use jeton_core::token::{Claims, Purpose, TokenId, UnixSeconds, UseLimit};

use super::State;
use crate::SignInLimits;
use crate::token_record::left_of;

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

impl Standing {
    /// Returns how many of `uses` are left; `None` if they are unlimited.
    #[must_use]
    pub fn uses_left(self, uses: UseLimit) -> Option<u32> {
        left_of(uses, self.used)
    }
}

impl State {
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
