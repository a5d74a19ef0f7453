//! The second use of a key for profiles: it signs the sessions of users who have signed in.

use super::SigningKey;

/// Differs from the context of tokens, so that no signature is valid for both.
const CONTEXT: &[u8] = b"jeton session v1\0";

/// Returns what the signature of a session covers.
#[doc(hidden)]
pub fn session_message(session: &[u8]) -> Vec<u8> {
    [CONTEXT, session].concat()
}

impl SigningKey {
    #[doc(hidden)]
    pub fn sign_session(&self, session: &[u8]) -> [u8; 64] {
        self.sign(&session_message(session))
    }
}
