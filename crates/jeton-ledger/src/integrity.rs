//! Whether the ledger still has everything that it has acknowledged. Pure.

use jeton_core::token::UnixSeconds;

use crate::{LedgerError, Loss, State, Unavailable, Unready};

/// Whether the ledger is whole. Verdicts, minting, joins, backups and `status` all read this.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum Integrity {
    /// Nothing shows that an entry is missing.
    #[default]
    Whole,
    /// The ledger was restored, or a VPN server had revocations that it was missing, and no operator
    /// has acknowledged that yet. Links work, but devices and bindings may be missing.
    LostEntries(Loss),
    /// A checkpoint proves that the ledger is an older copy of itself, in which used links look
    /// unused. Only a restore ends this. Until then the ledger can revoke, but it grants nothing, and
    /// it must not be copied to a member or a backup, which would not know of the rollback.
    RolledBack {
        /// The time of the last entry before the lost ones; zero if that is unknown.
        complete_until: UnixSeconds,
    },
}

impl Integrity {
    /// Returns the integrity of a ledger with this `state`. `rolled_back_to` is the result of the
    /// rollback check, which is stored outside the state.
    #[must_use]
    pub const fn of(state: &State, rolled_back_to: Option<UnixSeconds>) -> Self {
        match rolled_back_to {
            Some(complete_until) => Self::RolledBack { complete_until },
            None if state.holds_bindings() => Self::LostEntries(state.access().loss()),
            None => Self::Whole,
        }
    }

    /// Returns `true` if a checkpoint has proved a rollback.
    #[must_use]
    pub const fn is_rolled_back(self) -> bool {
        matches!(self, Self::RolledBack { .. })
    }

    /// Returns `true` if the ledger went back to an older copy without a restore, whether a
    /// checkpoint or the revocations at a VPN server show that.
    #[must_use]
    pub const fn is_set_back(self) -> bool {
        match self {
            Self::Whole => false,
            Self::LostEntries(loss) => loss.adopted_at.is_some(),
            Self::RolledBack { .. } => true,
        }
    }

    /// Checks that the ledger may give out links, members and backups.
    ///
    /// # Errors
    ///
    /// [`Unready::RolledBack`] in [`LedgerError::Unavailable`] if it is rolled back.
    pub const fn check_not_rolled_back(self) -> Result<(), LedgerError> {
        if self.is_rolled_back() {
            return Err(LedgerError::Unavailable(Unavailable::Unready(Unready::RolledBack)));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{AccessChange, IndexGap};

    #[test]
    fn an_acknowledgment_ends_a_loss_but_no_rollback() {
        let at = UnixSeconds::new(9);
        let mut state = State::new(at);
        assert_eq!(Integrity::of(&state, None), Integrity::Whole);

        let gap = IndexGap { from: at, until: at, expires_at: at.plus(1) };
        state.change_access(&AccessChange::Gap(gap));
        let restored = Integrity::of(&state, None);
        assert_eq!(restored, Integrity::LostEntries(Loss { gap: Some(gap), ..Loss::default() }));
        assert!(!restored.is_set_back() && restored.check_not_rolled_back().is_ok());

        state.change_access(&AccessChange::AcknowledgeLoss);
        assert_eq!(Integrity::of(&state, None), Integrity::Whole);
        let rolled_back = Integrity::of(&state, Some(at));
        assert!(rolled_back.is_set_back() && rolled_back.check_not_rolled_back().is_err());
    }
}
