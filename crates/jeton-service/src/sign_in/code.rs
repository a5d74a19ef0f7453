//! The code with which an administrator binds an account to a user. Pure.

use std::fmt;
use std::str::FromStr;

use jeton_core::text::hex;
use jeton_ledger::AccountHash;
use thiserror::Error;

/// An account's hash and a checksum, as nine groups of four hexadecimal digits. The code only names
/// an account, so it is no secret, does not expire, and is stored nowhere.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct AccountCode(pub AccountHash);

#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
pub enum AccountCodeError {
    #[error("expected nine groups of four hexadecimal digits, as the user's page shows them")]
    Form,
    #[error("the code contains a typo")]
    Checksum,
}

fn checksum(hash: &[u8]) -> [u8; 2] {
    let [.., high, low] = crc32fast::hash(hash).to_be_bytes();
    [high, low]
}

impl fmt::Display for AccountCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(AccountHash(hash)) = self;
        let bytes = [hash.as_slice(), &checksum(hash)].concat();
        let groups: Vec<_> = bytes.chunks(2).map(hex::lower).collect();
        f.write_str(&groups.join("-"))
    }
}

impl FromStr for AccountCode {
    type Err = AccountCodeError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let digits = text.replace(|c: char| c == '-' || c.is_whitespace(), "");
        let bytes = hex::parse_number(&digits).ok_or(AccountCodeError::Form)?;
        let Some((hash, &[high, low])) = bytes.split_first_chunk() else {
            return Err(AccountCodeError::Form);
        };
        let account = AccountHash(*hash);
        if checksum(&account.0) != [high, low] {
            return Err(AccountCodeError::Checksum);
        }
        Ok(Self(account))
    }
}
