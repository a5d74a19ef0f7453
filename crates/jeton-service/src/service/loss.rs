//! What a ledger has lost to a restore or to a disk that was set back, in words.

use jeton_core::token::KeyPurpose;
use jeton_ledger::{AccessChange, IndexGap, LedgerError, StateFilter, TokenQuery, Unavailable};

use super::Service;
use crate::api::revocations::{NewRevocation, RevokeBatch, RevokeToken, RevokeUser};

impl Service {
    /// Returns which certificates `new` should end and cannot, because a restore has lost them.
    pub async fn unendable(&self, new: &NewRevocation) -> Option<String> {
        let gap = self.ledger.copy().state.access().loss().gap;
        let IndexGap { from, until, .. } =
            gap.filter(|gap| new.ends_downloads() && self.now() < gap.expires_at)?;
        let batch = match new {
            NewRevocation::Download(_) => return None,
            NewRevocation::User(RevokeUser { user, .. }) if user.is_doctor() => return None,
            NewRevocation::Token(RevokeToken { token, .. }) => Some(token.batch()),
            NewRevocation::Batch(RevokeBatch { batch, .. }) => Some(*batch),
            NewRevocation::User(_) | NewRevocation::Key(_) => None,
        };
        if batch.is_some() {
            // A restored ledger lists only links that were minted later.
            let query =
                TokenQuery { batch, state: StateFilter::All, limit: 1, ..TokenQuery::default() };
            if !self.tokens(query).await.tokens.is_empty() {
                return None;
            }
        }
        Some(format!(
            "certificates that were issued between {from} and the restore at {until} are not \
             listed, so they are not revoked"
        ))
    }

    /// Tells the ledger the keys of links that this node trusts, unless it knows them. It can then
    /// end a download of which it has only the name.
    pub(crate) async fn note_keys(&self) -> Result<(), LedgerError> {
        let trusted = self.redeemer.keys.keyring();
        let state = self.ledger.copy().state;
        let trusted = trusted.iter().filter(|(_, key)| key.purpose == KeyPurpose::Profile);
        let ids = trusted.map(|(_, key)| key.key.id());
        let new: Vec<_> = ids.filter(|id| !state.access().keys().contains(id)).collect();
        if new.is_empty() {
            return Ok(());
        }
        match self.ledger.change_access(AccessChange::Keys(new)).await {
            Err(LedgerError::Unavailable(Unavailable::OldMember)) => Ok(()),
            noted => noted,
        }
    }
}
