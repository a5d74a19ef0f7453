//! One attempt to sign in. The browser keeps its secret in a cookie, so the attempt stores nothing
//! here, can end at any node, and ends only in the browser that began it.

use actix_web::cookie::Cookie;
use actix_web::cookie::time::Duration;
use actix_web::http::header::HeaderMap;
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use jeton_core::os::random::{self, NoRandomness};
use jeton_ledger::AccountHash;
use jeton_net::web_security::{host_cookie, removal_cookie, request_cookies};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::code::AccountCode;

/// Begins the name of each attempt's cookie, so that two tabs do not disturb each other.
const COOKIE_PREFIX: &str = "__Host-jeton-attempt-";

/// The cookie with the code that the last attempt has ended in. The code must never come from an
/// address, or a stranger could have a user pass on the stranger's code.
const CODE_COOKIE: &str = "__Host-jeton-code";

/// How long an attempt may take. A first sign-in may include setting up a second factor.
const LIFETIME: Duration = Duration::minutes(30);

/// The most attempts of one browser. More cookies would make its requests too long.
const ATTEMPTS_MAX: usize = 5;

/// The most bytes of the text that an attempt carries.
const MEMO_LEN_MAX: usize = 256;

/// What a sign-in is for. An attempt for one target is worthless for the others.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum SignInTarget {
    Account,
    AdminPages,
    Test,
}

impl SignInTarget {
    const fn label(self) -> &'static str {
        match self {
            Self::Account => "account",
            Self::AdminPages => "admin",
            Self::Test => "test",
        }
    }

    /// Returns `true` if `state` claims to be of an attempt for this target.
    pub(crate) fn is_named_by(self, state: &str) -> bool {
        state.split_once('-').is_some_and(|(label, _)| label == self.label())
    }
}

/// An attempt. It has a secret, so there is no `Debug`.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct SignInAttempt {
    secret: [u8; 32],
    /// What the page wants to know afterwards, such as where to go. The browser can change it.
    #[serde(skip)]
    pub(crate) memo: String,
    /// Whether the provider is to ask which account to use.
    #[serde(default)]
    pub(crate) asks_for_account: bool,
}

/// The values that tie the provider's answers to one attempt.
pub(super) struct AttemptProofs {
    pub(super) state: String,
    pub(super) nonce: String,
    /// The code verifier of PKCE. Source: RFC 7636.
    pub(super) verifier: String,
}

impl SignInAttempt {
    /// Begins an attempt. Leaves out a `memo` that is too long.
    pub(crate) fn begin(memo: &str) -> Result<Self, NoRandomness> {
        let memo = if memo.len() <= MEMO_LEN_MAX { memo.to_owned() } else { String::new() };
        Ok(Self::new(random::bytes()?, memo))
    }

    const fn new(secret: [u8; 32], memo: String) -> Self {
        Self { secret, memo, asks_for_account: false }
    }

    /// Returns the attempt in the cookies of a request to which `state` belongs.
    pub(crate) fn find(headers: &HeaderMap, target: SignInTarget, state: &str) -> Option<Self> {
        let mut attempts = attempt_cookies(headers).filter_map(|(_, value)| Self::parse(value));
        attempts.find(|attempt| attempt.proofs(target).state == state)
    }

    pub(super) fn parse(value: &str) -> Option<Self> {
        let bytes = BASE64_URL_SAFE_NO_PAD.decode(value).ok()?;
        let (secret, memo) = bytes.split_first_chunk()?;
        Some(Self::new(*secret, str::from_utf8(memo).ok()?.to_owned()))
    }

    pub(super) fn to_text(&self) -> String {
        BASE64_URL_SAFE_NO_PAD.encode([&self.secret, self.memo.as_bytes()].concat())
    }

    /// Returns the cookies that store this attempt, and that remove the oldest attempt if there are
    /// too many. Browsers send the oldest cookie first.
    pub(crate) fn cookies(&self, headers: &HeaderMap) -> Vec<Cookie<'static>> {
        let mut own = host_cookie(self.cookie_name(), self.to_text());
        own.set_max_age(LIFETIME);

        let mut cookies = vec![own];
        if attempt_cookies(headers).count() >= ATTEMPTS_MAX
            && let Some((oldest, _)) = attempt_cookies(headers).next()
        {
            cookies.push(removal_cookie(oldest));
        }
        cookies.extend(Self::last_code(headers).map(|_| removal_cookie(CODE_COOKIE)));
        cookies
    }

    /// Returns the cookie that makes the browser forget this attempt.
    pub(crate) fn removal(&self) -> Cookie<'static> {
        removal_cookie(&self.cookie_name())
    }

    /// Returns the cookie that keeps `code` until the next attempt. An attempt ends only once, so a
    /// reload of its last page could not show the code otherwise.
    pub(crate) fn code_cookie(AccountCode(account): AccountCode) -> Cookie<'static> {
        let value = BASE64_URL_SAFE_NO_PAD.encode(account.0);
        let mut cookie = host_cookie(CODE_COOKIE.to_owned(), value);
        cookie.set_max_age(LIFETIME);
        cookie
    }

    /// Returns the code that the last attempt of this browser has ended in.
    pub(crate) fn last_code(headers: &HeaderMap) -> Option<AccountCode> {
        let (_, value) = request_cookies(headers).find(|(name, _)| *name == CODE_COOKIE)?;
        let bytes = BASE64_URL_SAFE_NO_PAD.decode(value).ok()?;
        Some(AccountCode(AccountHash(bytes.try_into().ok()?)))
    }

    pub(super) fn proofs(&self, target: SignInTarget) -> AttemptProofs {
        let target = target.label();
        AttemptProofs {
            state: format!("{target}-{}", self.derive(&format!("{target} state"))),
            nonce: self.derive(&format!("{target} nonce")),
            verifier: self.derive(&format!("{target} verifier")),
        }
    }

    fn cookie_name(&self) -> String {
        format!("{COOKIE_PREFIX}{:.8}", self.derive("cookie"))
    }

    fn derive(&self, label: &str) -> String {
        labeled_hash(label, &self.secret)
    }
}

/// Returns a value from which neither `secret` nor its value for another `label` follows.
pub(super) fn labeled_hash(label: &str, secret: &[u8]) -> String {
    let hasher = Sha256::new_with_prefix(format!("jeton sign-in v1 {label}\0"));
    BASE64_URL_SAFE_NO_PAD.encode(hasher.chain_update(secret).finalize())
}

fn attempt_cookies(headers: &HeaderMap) -> impl Iterator<Item = (&str, &str)> {
    request_cookies(headers).filter(|(name, _)| name.starts_with(COOKIE_PREFIX))
}
