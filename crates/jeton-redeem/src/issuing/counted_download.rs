//! The download that a certificate is requested for.

use jeton_core::profile::AuthorityId;
use jeton_core::token::VerifiedToken;
use jeton_ledger::RequestId;

/// A download whose use the ledger has counted.
#[derive(Clone, Copy)]
pub(crate) struct CountedDownload<'a> {
    /// The text of `token`, which another node verifies for itself.
    pub(crate) text: &'a str,
    pub(crate) token: &'a VerifiedToken,
    pub(crate) request_id: RequestId,
    /// The number of the use.
    pub(crate) number: u32,
    /// The CA that must sign.
    pub(crate) authority: Option<AuthorityId>,
}
