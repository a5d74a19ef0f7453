//! Verifies a link that an operator has pasted, so that a damaged copy selects no other link.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::keyring::Keyring;
use jeton_core::token::{Claims, UntrustedToken, VerifyError, verify};

use super::AdminClient;

/// Who checks the signature.
#[derive(Clone, Copy)]
pub(crate) enum LinkVerifier<'a> {
    /// This process, with the keys in this directory.
    Keys(&'a Path),
    Service(&'a AdminClient),
}

impl<'a> LinkVerifier<'a> {
    /// Uses the directory of `trusted` keys if this machine has it, and the service otherwise.
    pub(crate) fn new(trusted: &'a Path, service: &'a AdminClient) -> Self {
        if trusted.is_dir() { Self::Keys(trusted) } else { Self::Service(service) }
    }

    /// Returns the claims of `token` if a trusted key has signed it.
    pub(crate) fn claims(self, token: &str) -> Result<Claims, Failure> {
        match self {
            Self::Keys(directory) => {
                Ok(verify(token, &Keyring::load(directory)?)?.claims().clone())
            }
            Self::Service(service) => {
                let untrusted = UntrustedToken::parse(token)?;
                // The service reports the expiry only of a token that it has verified.
                if service.inspect(token, None)?.expires_at.is_none() {
                    return Err(Failure::say(
                        "the link is not signed by a key that the service trusts",
                        "copy the whole link again, and check that it belongs to this service",
                    ));
                }
                Ok(untrusted.untrusted_claims().map_err(VerifyError::Claims)?)
            }
        }
    }
}
