//! Why a request about a VPN server failed.

use jeton_core::failure::Failure;
use jeton_core::text::plain_text::error_chain;
use jeton_ledger::{LedgerError, SERVERS_MAX, ServerNameError};
use jeton_redeem::issuing::IssuingError;
use thiserror::Error;

/// How many servers one machine may report for.
pub(super) const INSTANCES_MAX: usize = 16;

/// Why a request about a VPN server failed.
#[derive(Debug, Error)]
pub enum EnforcementError {
    #[error("this is not the credential of a VPN server that the ledger knows")]
    Credential,
    #[error("no VPN server has this name")]
    Unknown,
    #[error("this machine already has a credential, which may be in use")]
    Exists,
    #[error("this server is in `openvpn.config` in jeton.toml, so it would report again")]
    Configured,
    #[error("this name is reserved, because it looks like the id of a cluster node")]
    Reserved,
    #[error(
        "there is no room for another server: a machine has at most {INSTANCES_MAX}, the ledger \
         {SERVERS_MAX}"
    )]
    Full,
    #[error("the report is too large")]
    ReportTooLarge,
    #[error(transparent)]
    Name(#[from] ServerNameError),
    #[error("{}", error_chain(.0))]
    Issuing(IssuingError),
    #[error(transparent)]
    Ledger(#[from] LedgerError),
}

impl From<EnforcementError> for Failure {
    fn from(error: EnforcementError) -> Self {
        Self::new(&error, "see `jeton status`")
    }
}
