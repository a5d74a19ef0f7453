//! Whether a request for a profile may spend a use: only if someone asked for the whole file.
//!
//! Browsers also request links that no user opened, and mark those requests by headers. Programs such
//! as curl and OpenVPN send no such header. Download managers ask for parts of a file.

use actix_web::HttpRequest;
use actix_web::http::Method;
use actix_web::http::header::{self, HeaderMap, HeaderName, HeaderValue};
use jeton_core::token::url::PublicUrl;
use jeton_net::web_security::{SEC_FETCH_SITE, is_own_site, values};

use super::refusal::Denial;

/// The headers by which browsers mark a request that only prepares for a click. The last two are of
/// old versions of Safari and Firefox.
const PURPOSES: [HeaderName; 4] = [
    HeaderName::from_static("sec-purpose"),
    HeaderName::from_static("purpose"),
    HeaderName::from_static("x-purpose"),
    HeaderName::from_static("x-moz"),
];

/// Sent by browsers: what the response is for, such as `document`, `image` or `iframe`.
const SEC_FETCH_DEST: HeaderName = HeaderName::from_static("sec-fetch-dest");

/// Sent by browsers when a user caused the request: `?1`.
const SEC_FETCH_USER: HeaderName = HeaderName::from_static("sec-fetch-user");

/// Returns why a request may not spend a use, if so. `own` is the URL of this listener.
pub(super) fn check(request: &HttpRequest, own: &PublicUrl) -> Result<(), Denial> {
    let headers = request.headers();
    if is_prefetch(headers) {
        return Err(Denial::Prefetch);
    }
    if *request.method() == Method::POST {
        return if is_same_site(headers, own) { Ok(()) } else { Err(Denial::CrossSite) };
    }
    if is_embedded(headers, own) {
        return Err(Denial::Embedded);
    }
    match headers.get(header::RANGE) {
        None => Ok(()),
        Some(range) if begins_at_zero(range) => Err(Denial::Range),
        Some(_) => Err(Denial::Resume),
    }
}

fn is_prefetch(headers: &HeaderMap) -> bool {
    headers.iter().filter(|(name, _)| PURPOSES.contains(name)).any(|(_, purpose)| {
        let purpose = String::from_utf8_lossy(purpose.as_bytes()).to_ascii_lowercase();
        ["prefetch", "prerender", "preview"].iter().any(|word| purpose.contains(word))
    })
}

/// Returns `true` if a page loads the link as a part of itself, or from another site by a script,
/// which then cannot read the response. A script that does not want to read it (`no-cors`) sends no
/// `Origin`, and is not recognized.
///
/// Chromium sends `document` for a click and `empty` for *Save link as*. A click in a frame, as in a
/// web mailer, is a click. Apps that are built like a browser have no `Origin` that begins with
/// `http`.
fn is_embedded(headers: &HeaderMap, own: &PublicUrl) -> bool {
    if values(headers, SEC_FETCH_USER).contains(&Some("?1")) {
        return false;
    }
    let is_download = |dest| matches!(dest, Some("document" | "empty"));
    let is_other_site = |origin: &str| origin.starts_with("http") && !own.is_origin(origin);
    values(headers, header::ORIGIN).into_iter().flatten().any(is_other_site)
        || !values(headers, SEC_FETCH_DEST).into_iter().all(is_download)
}

/// Returns `true` for a range such as `bytes=0-` or `bytes=0-99`, which a client sends that has no
/// part of the file yet.
fn begins_at_zero(range: &HeaderValue) -> bool {
    let first = range.to_str().ok().and_then(|range| range.split_once('=')?.1.split_once('-'));
    first.is_some_and(|(start, _)| start.trim().parse() == Ok(0_u64))
}

/// Returns `true` if the form was sent by our own page, or by a program, which sends neither
/// header.
///
/// Our page has the policy `no-referrer`, so browsers send `Origin: null` for it. Other sites can
/// cause that as well, but `Sec-Fetch-Site` exposes them. A browser too old for that header is
/// accepted: a site that knows the link could simply open it.
fn is_same_site(headers: &HeaderMap, own: &PublicUrl) -> bool {
    let is_own = |origin: &str| origin == "null" || own.is_origin(origin);
    values(headers, SEC_FETCH_SITE).into_iter().all(is_own_site)
        && values(headers, header::ORIGIN).into_iter().all(|origin| origin.is_some_and(is_own))
}
