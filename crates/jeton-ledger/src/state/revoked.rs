//! The revocations of tokens, batches, users and keys. Pure.

use std::collections::{BTreeMap, BTreeSet};

use jeton_core::token::{Batch, Claims, KeyId, Nonce, Purpose, TokenId, UnixSeconds, UserName};
use serde::{Deserialize, Serialize};

use super::shared_map::SharedMap;

/// All revocations.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Revoked {
    pub(super) nonces: SharedMap<Nonce, Option<UnixSeconds>>,
    pub(super) batches: BTreeSet<Batch>,
    pub(super) users: BTreeMap<UserName, UnixSeconds>,
    pub(super) keys: BTreeSet<KeyId>,
}

impl Revoked {
    /// Returns `true` if a token with these claims is revoked. Revoking a user covers profile
    /// tokens only; an admin token is revoked by id, batch or key.
    pub(super) fn covers_claims(&self, token: TokenId, claims: &Claims) -> bool {
        match claims.purpose {
            Purpose::Profile(_) => self.covers(token, &claims.user, claims.issued_at),
            Purpose::Admin(_) => self.covers_token(token),
        }
    }

    pub(super) fn covers(&self, token: TokenId, user: &UserName, issued_at: UnixSeconds) -> bool {
        self.covers_token(token) || self.covers_user(user, issued_at)
    }

    pub(super) fn covers_user(&self, user: &UserName, issued_at: UnixSeconds) -> bool {
        self.users.get(user).is_some_and(|until| issued_at <= *until)
    }

    pub(super) fn covers_token(&self, token: TokenId) -> bool {
        self.nonces.get(&token.nonce).is_some()
            || self.batches.contains(&token.nonce.batch())
            || self.keys.contains(&token.key_id)
    }
}
