//! Checks an order for a link against the users, their profiles and their last days. [`jeton_mint`]
//! signs the tokens.

pub mod access_end;
pub mod earlier_day;
pub mod order_check;
pub mod recipient;
pub mod withholding;

use jeton_ledger::TokenRecord;
use jeton_mint::Minted;

/// Returns the ledger's record of a minted link.
#[must_use]
pub fn token_record(minted: &Minted) -> TokenRecord {
    TokenRecord::of(minted.token.id(), minted.kind, &minted.claims)
}
