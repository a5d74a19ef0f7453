//! What a client asks for. Pure.

use std::net::IpAddr;

use jeton_ledger::{Platform, RequestId};

use crate::ca::ClientPublicKey;

/// One attempt to redeem a token.
#[derive(Clone, Copy)]
pub struct Attempt<'a> {
    /// The text of the token, not verified.
    pub token: &'a str,
    /// The address the request came from.
    pub client: IpAddr,
    /// Whether to spend a use.
    pub intent: Intent,
    /// The client's own public key, for which a certificate is to be issued.
    pub public_key: Option<&'a ClientPublicKey>,
    /// What the client claims to run on.
    pub platform: Platform,
    /// Whether the client is a VPN app, which imports the profile and keeps no file if that fails.
    pub is_import: bool,
}

impl Attempt<'_> {
    /// Returns `true` if the client can retry this download without spending another use.
    pub(super) fn is_repeatable(&self) -> bool {
        self.public_key.is_some()
            || matches!(self.intent, Intent::Spend(id) | Intent::Repeat(id) if id.made_at().is_some())
    }
}

/// What an attempt is for.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Intent {
    /// Decides as [`Intent::Spend`] would, but spends nothing.
    Look,
    /// Spends one use. The ID is an idempotency key: a retry for the same profile is free.
    Spend(RequestId),
    /// Delivers again what [`Intent::Spend`] has counted with this ID, and never spends a use.
    Repeat(RequestId),
}
