//! What the provider's answers have shown about the client secret since it was last accepted.

use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use super::error::OidcError;

/// After how many answers with the status 401 the secret probably is wrong.
const UNAUTHORIZED_MIN: u32 = 3;

/// The refusals of one client secret.
#[derive(Debug, Default)]
pub(super) struct SecretRefusals {
    is_refused: AtomicBool,
    unauthorized: AtomicU32,
}

impl SecretRefusals {
    /// Notes that the provider has given tokens for a code.
    pub(super) fn clear(&self) {
        self.is_refused.store(false, Ordering::Relaxed);
        self.unauthorized.store(0, Ordering::Relaxed);
    }

    /// Notes a failed exchange of a code. Returns `true` if it is the first sign of a wrong secret.
    /// Anyone can invent a code, so an error about the code counts for nothing.
    pub(super) fn note(&self, error: &OidcError) -> bool {
        if *error == OidcError::ClientRefused {
            return !self.is_refused.swap(true, Ordering::Relaxed);
        }
        *error == OidcError::Unauthorized
            && self.unauthorized.fetch_add(1, Ordering::Relaxed) == UNAUTHORIZED_MIN - 1
    }

    /// Returns `true` if the provider has said that it refuses the client.
    pub(super) fn is_refused(&self) -> bool {
        self.is_refused.load(Ordering::Relaxed)
    }

    /// Returns `true` if the provider keeps answering 401 without saying why.
    pub(super) fn is_suspect(&self) -> bool {
        self.unauthorized.load(Ordering::Relaxed) >= UNAUTHORIZED_MIN
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sign_in::oidc::messages::{ProviderResponse, ProviderTokens};

    #[test]
    fn only_repeated_answers_about_the_client_make_the_secret_suspect() {
        for (status, body, times, expected) in [
            (401, r#"{"error":"access_denied"}"#, 3, true),
            (401, "", 3, true),
            (401, "", 2, false),
            (401, r#"{"error":"invalid_grant"}"#, 9, false),
            (400, r#"{"error":"invalid_grant"}"#, 9, false),
            (403, r#"{"error":"access_denied"}"#, 9, false),
            (500, "", 9, false),
        ] {
            let response = ProviderResponse { status, body: body.as_bytes().to_vec().into() };
            let error = ProviderTokens::parse(&response).err().unwrap();
            let refusals = SecretRefusals::default();
            let logged = (0..times).filter(|_| refusals.note(&error)).count();
            assert_eq!((refusals.is_suspect(), logged), (expected, expected.into()), "{error}");
            refusals.clear();
            assert!(!refusals.is_suspect() && !refusals.is_refused());
        }
    }
}
