//! The two forms of this listener's cookies.
//!
//! Cookies are `Secure` and have the prefix `__Host-`. Safari drops such a cookie over plain HTTP
//! even on loopback, where this listener is by default, so there they have neither.

use actix_web::cookie::Cookie;
use actix_web::http::header::{COOKIE, HOST, HeaderMap, HeaderValue, ORIGIN};
use actix_web::{HttpRequest, HttpResponse};
use jeton_net::web_security::{request_cookies, set_cookie, values};

use super::host::Exposed;
use super::same_origin::{self, Sender};
use crate::sign_in::is_loopback_authority;

/// Makes browsers reject a cookie unless it is secure and limited to this host, with the path `/`.
const PREFIX: &str = "__Host-";

/// How cookies are named and restricted.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub(super) enum CookieForm {
    Secure,
    /// For a browser that uses plain HTTP with a loopback host.
    Loopback,
}

impl CookieForm {
    /// Returns the form for the browser that has sent `request`.
    pub(super) fn of(request: &HttpRequest) -> Self {
        let headers = request.headers();
        let is_local =
            matches!(values(headers, HOST)[..], [Some(host)] if is_loopback_authority(host));
        // A proxy with TLS may replace `Host` with our address. Its forwarding headers give it away,
        // and so does the `Origin` that browsers send with the sign-in form.
        let is_from_https_page = same_origin::sender(headers) == Sender::Own
            && headers.get(ORIGIN).is_some_and(|origin| origin.as_bytes().starts_with(b"https:"));
        let is_behind_tls = is_from_https_page || request.connection_info().scheme() != "http";
        let has_tls = request.app_data::<Exposed>().is_some();
        if is_local && !has_tls && !is_behind_tls { Self::Loopback } else { Self::Secure }
    }

    /// Adds a secure `cookie` to a response, in this form.
    pub(super) fn set(self, response: &mut HttpResponse, mut cookie: Cookie<'static>) {
        if self == Self::Loopback {
            cookie.set_name(cookie.name().trim_start_matches(PREFIX).to_owned());
            cookie.set_secure(None);
        }
        set_cookie(response, &cookie);
    }

    /// Returns headers with the cookies of this form that `request` has, under their secure names.
    pub(super) fn received(self, request: &HttpRequest) -> HeaderMap {
        let prefix = if self == Self::Loopback { PREFIX } else { "" };
        let mut headers = HeaderMap::new();
        for (name, value) in request_cookies(request.headers()) {
            if let Ok(line) = HeaderValue::try_from(format!("{prefix}{name}={value}")) {
                headers.append(COOKIE, line);
            }
        }
        headers
    }
}

#[cfg(test)]
mod tests {
    use actix_web::test::TestRequest;

    use super::*;

    #[test]
    fn only_plain_http_with_a_loopback_host_gets_cookies_that_are_not_secure() {
        use CookieForm::{Loopback, Secure};
        for (host, header, expected) in [
            ("127.0.0.1:8444", ("Origin", "http://127.0.0.1:8444"), Loopback),
            ("LOCALHOST:9000", ("Accept", "*/*"), Loopback),
            ("[::1]", ("Accept", "*/*"), Loopback),
            ("192.0.2.7:8444", ("Accept", "*/*"), Secure),
            ("localhost.example.com", ("Accept", "*/*"), Secure),
            ("admin.example.com", ("X-Forwarded-Host", "localhost"), Secure),
            ("127.0.0.1:8444", ("Origin", "https://127.0.0.1:8444"), Secure),
            ("127.0.0.1:8444", ("X-Forwarded-Proto", "https"), Secure),
            ("127.0.0.1:8444", ("Forwarded", "for=192.0.2.7;proto=https"), Secure),
        ] {
            let request =
                || TestRequest::default().insert_header((HOST, host)).insert_header(header);
            assert_eq!(CookieForm::of(&request().to_http_request()), expected, "{host} {header:?}");
            assert_eq!(CookieForm::of(&request().app_data(Exposed).to_http_request()), Secure);
        }
    }
}
