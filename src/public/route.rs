//! The routes of the public door, and the methods that each allows.

use actix_web::http::Method;

use crate::token::url::{REST_PATH, SHARE_PATH};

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
}

impl Route {
    /// Returns the route of a path. Any text may stand for a token, so that text that is not one is
    /// refused as such.
    pub(super) fn of(path: &str) -> Option<Self> {
        let is_below = |prefix| path.strip_prefix(prefix).is_some_and(|rest| rest.starts_with('/'));
        if is_below(REST_PATH) {
            return Some(Self::ProfileByPath);
        }
        if is_below(SHARE_PATH) {
            return Some(Self::Share);
        }
        let fixed = [Self::ProfileByQuery, Self::Connect, Self::Crl, Self::Alive, Self::Ready];
        fixed.into_iter().find(|route| route.pattern() == path)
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
        }
    }

    /// Returns the value for `Allow` as an error if this route does not allow `method`.
    pub(super) fn check(self, method: &Method) -> Result<(), &'static str> {
        let has_form = matches!(self, Self::Share | Self::Connect);
        match *method {
            Method::GET | Method::HEAD => Ok(()),
            Method::POST if has_form => Ok(()),
            _ if has_form => Err("GET, HEAD, POST"),
            _ => Err("GET, HEAD"),
        }
    }
}
