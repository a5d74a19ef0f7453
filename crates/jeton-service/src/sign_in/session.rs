//! The session of a signed-in user: a cookie that a minting key has signed.
//!
//! The signature has a context of its own, so a session is never a link, and a link never a session.

use std::convert::Infallible;

use actix_web::cookie::Cookie;
use actix_web::http::header::HeaderMap;
use aws_lc_rs::constant_time::verify_slices_are_equal;
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use jeton_core::token::{
    Batch, CLOCK_ALLOWANCE, KeyPurpose, TokenId, TrustedKeys, UnixSeconds, UserName,
    session_message,
};
use jeton_ledger::{AccountHash, State};
use jeton_mint::Minter;
use jeton_net::web_security::{host_cookie, removal_cookie, request_cookies};
use postcard::SerializerError;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::attempt::labeled_hash;

const COOKIE: &str = "__Host-jeton-account";

/// How long a session lasts, in seconds.
const LIFETIME_S: u64 = 15 * 60;

/// The value of the cookie, not verified. It is a bearer secret, so there is no `Debug`.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct SessionText(pub(super) Zeroizing<String>);

/// What a session says.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct UserSession {
    /// The signing key, and random bytes by which signing out revokes the session.
    pub(super) id: TokenId,
    pub(super) opened_at: UnixSeconds,
    pub(super) account: AccountHash,
    pub(super) user: UserName,
}

impl UserSession {
    pub(super) fn sign(
        &self,
        minter: &Minter,
    ) -> Result<SessionText, SerializerError<Infallible, Infallible>> {
        let mut bytes = postcard::to_vec(self)?;
        bytes.extend(minter.sign_session(&bytes));
        Ok(SessionText(BASE64_URL_SAFE_NO_PAD.encode(bytes).into()))
    }

    /// Returns the batch of all links that the user gets in this session.
    pub(super) fn batch(&self) -> Batch {
        self.id.nonce.batch()
    }

    pub(super) fn expires_at(&self) -> UnixSeconds {
        self.opened_at.plus(LIFETIME_S)
    }

    /// Returns `true` if the session has neither expired nor been ended. A restored ledger may have
    /// lost the end of an older session.
    pub(super) fn is_valid(&self, state: &State, now: UnixSeconds) -> bool {
        let allowance = u64::from(CLOCK_ALLOWANCE);
        (self.opened_at.minus(allowance)..self.expires_at()).contains(&now)
            && state.born_at() <= self.opened_at.plus(allowance)
            && !state.is_session_revoked(self.id)
            && state.allows_session(self.account, &self.user, self.opened_at, now)
    }
}

impl SessionText {
    /// Returns the session in the cookies of a request.
    pub(crate) fn find(headers: &HeaderMap) -> Option<Self> {
        let (_, value) = request_cookies(headers).find(|(name, _)| *name == COOKIE)?;
        Some(Self(value.to_owned().into()))
    }

    /// Returns the cookie, which ends with the browser at the latest.
    pub(crate) fn cookie(&self) -> Cookie<'static> {
        host_cookie(COOKIE.to_owned(), self.0.to_string())
    }

    pub(crate) fn removal() -> Cookie<'static> {
        removal_cookie(COOKIE)
    }

    /// Returns the value that each form of this session sends. Another site cannot know it.
    pub(crate) fn form_token(&self) -> String {
        labeled_hash("form", self.0.as_bytes())
    }

    pub(crate) fn has_form_token(&self, sent: &str) -> bool {
        verify_slices_are_equal(self.form_token().as_bytes(), sent.as_bytes()).is_ok()
    }

    /// Returns the session if a trusted key for profiles has signed it.
    pub(super) fn verify(&self, keys: &impl TrustedKeys) -> Option<UserSession> {
        let bytes = BASE64_URL_SAFE_NO_PAD.decode(self.0.as_bytes()).ok()?;
        let (signed, signature) = bytes.split_last_chunk()?;
        let session: UserSession = postcard::from_bytes(signed).ok()?;

        let trusted = keys.find(session.id.key_id)?;
        let is_signed = trusted.purpose == KeyPurpose::Profile
            && trusted.key.is_signature(&session_message(signed), signature);
        is_signed.then_some(session)
    }
}
