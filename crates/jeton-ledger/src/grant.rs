//! The proof that a use was spent.

use jeton_core::token::UseLimit;

use super::SpendRefusal;

/// One use of a token, spent and durable. Only the ledger creates one; a counted profile is
/// delivered only for a grant.
#[derive(Debug, Eq, PartialEq)]
#[must_use = "a grant is a use that was spent"]
pub struct Grant {
    used: u32,
    left: Option<u32>,
}

impl Grant {
    /// Creates the grant for a spend that was applied as the `used`-th use of `uses`.
    ///
    /// # Errors
    ///
    /// [`SpendRefusal::ClaimsMismatch`] if that is beyond the limit. A minter has then signed one
    /// nonce twice, and this request has repeated the id of one for the other token.
    pub(super) fn of(uses: UseLimit, used: u32) -> Result<Self, SpendRefusal> {
        let left =
            uses.count().map(|max| max.checked_sub(used).ok_or(SpendRefusal::ClaimsMismatch));
        Ok(Self { used, left: left.transpose()? })
    }

    /// Returns how many uses were spent so far, with this one.
    #[must_use]
    pub const fn used(&self) -> u32 {
        self.used
    }

    /// Returns how many uses are left; `None` if they are unlimited.
    #[must_use]
    pub const fn left(&self) -> Option<u32> {
        self.left
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If a minter signs one nonce twice, both tokens share their count and their verdicts.
    #[test]
    fn no_verdict_grants_a_use_beyond_the_limit() {
        let left = |uses, used| Grant::of(uses, used).map(|grant| grant.left());
        assert_eq!(left(UseLimit::ONCE, 1), Ok(Some(0)));
        assert_eq!(left(UseLimit::ONCE, 2), Err(SpendRefusal::ClaimsMismatch));
        assert_eq!(left(UseLimit::Unlimited, 2), Ok(None));
    }
}
