//! The routes of the public listener, and the methods that each allows.

use actix_web::http::Method;
use jeton_core::token::url::{REST_PATH, SHARE_PATH};

use crate::service::health::links::CHECK_PATH;
use crate::sign_in::{ACCOUNT_PATH, USER_CALLBACK_PATH};

/// What a path asks for.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Route {
    ProfileByQuery,
    ProfileByPath,
    Share,
    Connect,
    Crl,
    Alive,
    Ready,
    LinkCheck,
    Root,
    Account,
    SignIn,
    Callback,
    UserLogin,
    AutoLogin,
}

impl Route {
    /// Returns `true` if `path` is that of a link.
    pub(super) fn has_path(path: &str) -> bool {
        let is_below = |prefix| path.strip_prefix(prefix).is_some_and(|it| it.starts_with('/'));
        path == REST_PATH || is_below(REST_PATH) || is_below(SHARE_PATH)
    }

    /// Returns `true` if the route exists only with `[sign_in]`.
    pub(super) const fn needs_sign_in(self) -> bool {
        matches!(
            self,
            Self::Root
                | Self::Account
                | Self::SignIn
                | Self::Callback
                | Self::UserLogin
                | Self::AutoLogin
        )
    }

    /// Returns the part of the path before a token. Any text may stand for one, so that text that is
    /// not a token is refused as such.
    pub(super) fn prefix(self) -> Option<&'static str> {
        self.pattern().strip_suffix("/{token:.*}")
    }

    /// Returns the path, with a placeholder for a token.
    pub(super) const fn pattern(self) -> &'static str {
        match self {
            Self::ProfileByQuery => REST_PATH,
            Self::ProfileByPath => "/rest/GetProfileViaToken/{token:.*}",
            Self::Share => "/t/{token:.*}",
            Self::Connect => "/openvpn-api/profile",
            Self::Crl => "/crl.pem",
            Self::Alive => "/healthz",
            Self::Ready => "/readyz",
            Self::LinkCheck => CHECK_PATH,
            Self::Root => "/",
            Self::Account => ACCOUNT_PATH,
            Self::SignIn => "/account/sign-in",
            Self::Callback => USER_CALLBACK_PATH,
            Self::UserLogin => "/rest/GetUserlogin",
            Self::AutoLogin => "/rest/GetAutologin",
        }
    }

    /// Returns the value for `Allow` as an error if this route does not allow `method`.
    pub(super) fn check(self, method: &Method) -> Result<(), &'static str> {
        let has_form = matches!(self, Self::Share | Self::Connect | Self::Account);
        match *method {
            Method::GET | Method::HEAD => Ok(()),
            Method::POST if has_form => Ok(()),
            _ if has_form => Err("GET, HEAD, POST"),
            _ => Err("GET, HEAD"),
        }
    }
}
