//! How the public and the admin listener deal with browsers: the headers that restrict what a page can
//! do, and the headers that show which page sent a request.

use actix_web::HttpResponse;
use actix_web::cookie::{Cookie, SameSite};
use actix_web::dev::{Service, ServiceRequest, ServiceResponse};
use actix_web::http::header::{self, HeaderMap, HeaderName, HeaderValue};
use futures_util::TryFutureExt as _;

/// Sent by browsers, with the relation between the requesting page and the target. Older browsers
/// send only `Origin`.
pub const SEC_FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");

/// The maximum length in bytes of a cookie's value that is read.
const COOKIE_LEN_MAX: usize = 512;

/// No caching, no content that the response does not allow, no referrer, no guessing of types.
const SECURITY_HEADERS: [(HeaderName, HeaderValue); 4] = [
    (header::CACHE_CONTROL, HeaderValue::from_static("no-store")),
    (
        header::CONTENT_SECURITY_POLICY,
        HeaderValue::from_static("default-src 'none'; frame-ancestors 'none'"),
    ),
    (header::REFERRER_POLICY, HeaderValue::from_static("no-referrer")),
    (header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff")),
];

/// Adds those [`SECURITY_HEADERS`] that a response does not set itself. It is for `App::wrap_fn`, and
/// faster than actix's `DefaultHeaders`.
pub fn security_headers<S: Service<ServiceRequest, Response = ServiceResponse>>(
    request: ServiceRequest,
    routes: &S,
) -> impl Future<Output = Result<ServiceResponse, S::Error>> + use<S> {
    routes.call(request).map_ok(|mut response| {
        let headers = response.headers_mut();
        for (name, value) in SECURITY_HEADERS {
            if !headers.contains_key(&name) {
                headers.append(name, value);
            }
        }
        response
    })
}

/// Returns `true` if a value of [`SEC_FETCH_SITE`] stands for a page of the same origin, or for a
/// user who typed the address.
pub fn is_own_site(site: Option<&str>) -> bool {
    matches!(site, Some("same-origin" | "none"))
}

/// Returns each value of a header, with `None` for one that is not text.
pub fn values(headers: &HeaderMap, name: HeaderName) -> Vec<Option<&str>> {
    headers.get_all(name).map(|value| value.to_str().ok()).collect()
}

/// Returns the names and values of a request's cookies. actix returns none at all if one is
/// malformed, and any other site of the company's domain can set such a cookie.
pub fn request_cookies(headers: &HeaderMap) -> impl Iterator<Item = (&str, &str)> {
    let lines = headers.get_all(header::COOKIE);
    let pairs = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    pairs
        .filter_map(|pair| str::from_utf8(pair).ok()?.trim_ascii().split_once('='))
        .filter(|(_, value)| value.len() <= COOKIE_LEN_MAX)
}

/// Returns a cookie for this host alone. It is `Lax`, because a browser withholds a `Strict` cookie
/// when it comes from an email, or back from the sign-in provider.
pub fn host_cookie(name: String, value: String) -> Cookie<'static> {
    let cookie = Cookie::build(name, value).path("/").secure(true).http_only(true);
    cookie.same_site(SameSite::Lax).finish()
}

/// Returns the cookie that makes a browser forget the cookie `name`.
pub fn removal_cookie(name: &str) -> Cookie<'static> {
    let mut cookie = host_cookie(name.to_owned(), String::new());
    cookie.make_removal();
    cookie
}

/// Adds `cookie` to a response.
pub fn set_cookie(response: &mut HttpResponse, cookie: &Cookie<'static>) {
    if let Ok(line) = HeaderValue::from_str(&cookie.encoded().to_string()) {
        response.headers_mut().append(header::SET_COOKIE, line);
    }
}

/// Has the browser drop its copies of pages, so that the back button shows no page of a session.
pub fn clear_cache(response: &mut HttpResponse) {
    let name = HeaderName::from_static("clear-site-data");
    response.headers_mut().insert(name, HeaderValue::from_static("\"cache\""));
}
