//! Minting with knowledge of the users, their profiles and the key directories. [`jeton_mint`] signs
//! the tokens.

pub mod access_end;
pub mod earlier_day;
pub mod order_check;
pub mod recipient;
#[cfg(test)]
#[path = "../../../jeton-mint/tests/support/samples.rs"]
pub(crate) mod samples;
pub mod signing;
pub mod users_file;
pub mod withholding;

use jeton_ledger::TokenRecord;
use jeton_mint::Minted;

/// Returns the ledger's record of a minted link.
#[must_use]
pub fn token_record(minted: &Minted) -> TokenRecord {
    TokenRecord::of(minted.token.id(), minted.kind, &minted.claims)
}
