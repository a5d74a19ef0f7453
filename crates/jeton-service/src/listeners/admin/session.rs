//! Sessions, so that a browser does not have to keep a token.
//!
//! A session lasts no longer than its token. It keeps the token and the key that verified it, and
//! no verdict: [`AdminListener::enter`](super::AdminListener::enter) checks time, network, revocation and
//! trust at every request. The session of a company account is checked against blocks in that way.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use actix_web::cookie::{Cookie, SameSite};
use actix_web::http::header::HOST;
use actix_web::http::uri::Authority;
use actix_web::{HttpRequest, HttpResponse};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use jeton_core::os::random::NoRandomness;
use jeton_core::token::{TrustedKey, UnixSeconds, VerifiedToken};
use jeton_net::web_security::{host_cookie, request_cookies};
use jeton_redeem::digest_cache::{DigestCache, KeyDigest};
use parking_lot::Mutex;
use thiserror::Error;

use super::cookies::CookieForm;
use crate::sign_in::OperatorAccount;

/// The name of the cookie, without the port.
const COOKIE: &str = "__Host-jeton";

/// The most sessions that are kept. The least recently used one is dropped first.
const SESSIONS_MAX: u64 = 10_000;

/// The most sessions of one token; a further one ends the oldest. One token can therefore neither
/// push out the sessions of others nor fill the log with sign-ins.
const PER_TOKEN_MAX: usize = 8;

/// The seconds within which one token opens at most [`PER_TOKEN_MAX`] sessions.
const OPENING_WINDOW: u64 = 60;

/// How long a session may be idle.
const IDLE_MAX: Duration = Duration::from_hours(12);

/// Why no session was opened.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
pub(super) enum SessionError {
    #[error(transparent)]
    Random(#[from] NoRandomness),
    #[error("this token signed in too often within a minute")]
    TooOften,
}

/// The sessions of this node, in memory only. The keys are the SHA-256 of the session ids, so that
/// a copy of the memory signs no one in. They include the form of the cookie, so that an id works
/// only in the form in which it was set.
#[derive(Debug)]
pub(super) struct Sessions {
    kept: DigestCache<Session>,
    /// When the sessions of a token were opened, and their hashes, oldest first.
    opened: DigestCache<Mutex<Opened>>,
}

type Opened = VecDeque<(UnixSeconds, KeyDigest)>;

/// A browser that has signed in.
#[derive(Clone, Debug)]
pub(super) enum Session {
    /// With an admin token, which `key` has verified.
    Token { token: Arc<VerifiedToken>, key: Box<TrustedKey> },
    /// With a company account.
    Account(Arc<OperatorAccount>),
}

impl Session {
    /// Returns what the sessions of one token, or of one account, have in common.
    fn owner(&self) -> KeyDigest {
        match self {
            Self::Token { token, .. } => KeyDigest::from_key(("token", token.id())),
            Self::Account(account) => KeyDigest::from_key(("account", &account.user)),
        }
    }

    fn expires_at(&self) -> UnixSeconds {
        match self {
            Self::Token { token, .. } => token.claims().expires_at(),
            Self::Account(account) => account.expires_at(),
        }
    }
}

impl Default for Sessions {
    fn default() -> Self {
        Self {
            kept: DigestCache::recently_used(SESSIONS_MAX, Some(IDLE_MAX)),
            opened: DigestCache::recently_used(SESSIONS_MAX, None),
        }
    }
}

impl Sessions {
    /// Opens a session at `now` for the browser of `request`. Returns its cookie, which must be set in
    /// the request's [`CookieForm`]. `random` must return fresh random bytes.
    pub(super) fn open(
        &self,
        session: Session,
        request: &HttpRequest,
        now: UnixSeconds,
        random: impl FnOnce() -> Result<[u8; 32], NoRandomness>,
    ) -> Result<Cookie<'static>, SessionError> {
        let none = || Ok::<_, Infallible>(Mutex::default());
        let Ok(opened) = self.opened.get_or_insert(session.owner(), none);
        let mut opened = opened.lock();
        if opened.len() == PER_TOKEN_MAX
            && let Some((first, oldest)) = opened.front()
        {
            if now < first.plus(OPENING_WINDOW) {
                return Err(SessionError::TooOften);
            }
            self.kept.remove(*oldest);
            opened.pop_front();
        }
        let id = BASE64_URL_SAFE_NO_PAD.encode(random()?);
        let hash = KeyDigest::from_key((CookieForm::of(request), id.as_str()));
        opened.push_back((now, hash));
        self.kept.insert(hash, Arc::new(session));
        Ok(cookie(request, id))
    }

    /// Returns the session in the cookie of a request, unless it has expired at `now`.
    pub(super) fn find(&self, request: &HttpRequest, now: UnixSeconds) -> Option<Session> {
        let (hash, session) =
            presented(request).into_iter().find_map(|hash| Some((hash, self.kept.get(hash)?)))?;
        if now < session.expires_at() {
            return Some(Session::clone(&session));
        }
        self.kept.remove(hash);
        None
    }

    /// Returns `true` if a request has a session cookie, valid or not.
    pub(super) fn has_cookie(request: &HttpRequest) -> bool {
        !presented(request).is_empty()
    }

    /// Ends the session in the cookie of a request, and has `response` make the browser forget it.
    pub(super) fn end(&self, request: &HttpRequest, response: &mut HttpResponse) {
        for hash in presented(request) {
            self.kept.remove(hash);
        }
        let mut gone = cookie(request, String::new());
        gone.make_removal();
        CookieForm::of(request).set(response, gone);
    }
}

/// Returns the keys of the sessions that the cookies of a request name.
fn presented(request: &HttpRequest) -> Vec<KeyDigest> {
    // A secure cookie counts everywhere, because a proxy with TLS may be visible only at the sign-in.
    let forms: &[_] = match CookieForm::of(request) {
        CookieForm::Secure => &[CookieForm::Secure],
        CookieForm::Loopback => &[CookieForm::Loopback, CookieForm::Secure],
    };
    let name = cookie_name(request);
    let mut keys = Vec::new();
    for &form in forms {
        if let Some((_, id)) = request_cookies(&form.received(request)).find(|it| it.0 == name) {
            keys.push(KeyDigest::from_key((form, id)));
        }
    }
    keys
}

/// Builds the cookie. It has no lifetime, so it ends with the browser at the latest.
fn cookie(request: &HttpRequest, id: String) -> Cookie<'static> {
    let mut cookie = host_cookie(cookie_name(request), id);
    cookie.set_same_site(SameSite::Strict);
    cookie
}

/// Returns the name of the cookie, which ends with the port in the browser's address. Browsers share
/// cookies between all ports of a host, so sites behind two tunnels would replace each other's.
fn cookie_name(request: &HttpRequest) -> String {
    let host = request.headers().get(HOST).and_then(|it| Authority::try_from(it.as_bytes()).ok());
    match host.and_then(|host| host.port_u16()) {
        Some(port) => format!("{COOKIE}-{port}"),
        None => COOKIE.to_owned(),
    }
}
