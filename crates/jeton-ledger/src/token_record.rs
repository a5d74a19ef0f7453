//! What the ledger stores of a token: its claims, its uses and the operator's note.

use jeton_core::token::{Claims, ProfileKind, TokenId, UnixSeconds, UseLimit, UserName};
use serde::{Deserialize, Serialize};

use super::Note;

/// What the ledger stores of a token's claims.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct TokenRecord {
    /// The token.
    pub token: TokenId,
    /// The kind of its profile.
    pub kind: ProfileKind,
    /// The user of its profile.
    pub user: UserName,
    /// When it was minted.
    pub issued_at: UnixSeconds,
    /// The first second at which it is no longer valid.
    pub expires_at: UnixSeconds,
    /// Its use limit.
    pub uses: UseLimit,
}

impl TokenRecord {
    /// Returns the record of the profile token with this id, kind and claims.
    #[must_use]
    pub fn of(token: TokenId, kind: ProfileKind, claims: &Claims) -> Self {
        Self {
            token,
            kind,
            user: claims.user.clone(),
            issued_at: claims.issued_at,
            expires_at: claims.expires_at(),
            uses: claims.uses,
        }
    }
}

/// A token that the ledger knows, and its uses.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct TokenUse {
    /// The token's claims.
    pub record: TokenRecord,
    /// How often it was used. An unlimited token is counted only if its downloads get certificates.
    pub used: u32,
    /// The operator's note, often empty.
    pub note: Note,
}

impl TokenUse {
    /// Returns how many uses are left; `None` if they are unlimited.
    #[must_use]
    pub fn uses_left(&self) -> Option<u32> {
        left_of(self.record.uses, self.used)
    }
}

pub(super) fn left_of(uses: UseLimit, used: u32) -> Option<u32> {
    uses.count().map(|max| max.saturating_sub(used))
}
