//! What the ledger needs to know to revoke a device that a restore has lost.

use jeton_core::token::KeyPurpose;
use jeton_ledger::{AccessChange, LedgerError};

use super::Service;

impl Service {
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
        self.ledger.change_access(AccessChange::Keys(new)).await
    }
}
