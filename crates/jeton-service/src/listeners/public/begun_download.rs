//! The download that a browser has begun, which it remembers in a cookie for as long as it can be
//! repeated. Going back to the link's page therefore costs no use.
//!
//! The cookie has the ID of the download and not the link, so it gives less than the download's
//! address.

use actix_web::cookie::Cookie;
use actix_web::cookie::time::Duration;
use actix_web::http::header::HeaderMap;
use jeton_core::text::hex;
use jeton_core::token::UnixSeconds;
use jeton_ledger::RequestId;
use jeton_net::web_security::{host_cookie, removal_cookie, request_cookies};
use sha2::{Digest as _, Sha256};

use super::request_id;

/// Begins the name of each link's cookie. With `__Host-`, no other site of the domain can choose the
/// ID, and then repeat the download itself.
const COOKIE_PREFIX: &str = "__Host-jeton-download-";

/// The maximum number of downloads that a browser remembers, so that its requests stay short.
const REMEMBERED_MAX: usize = 10;

/// How far the clocks of two nodes may differ, in seconds: the one that made the id of a download,
/// and the one that delivers it. A verdict is kept for longer than this and the id's time together.
const CLOCKS_DIFFER: u64 = 10;

/// The file of a download, below its ID.
pub(super) const FILE: &str = "/profile.ovpn";

/// The query with which the file of a download is only repeated.
pub(super) const AGAIN: &str = "again";

/// Returns for how many more seconds the download with this `id` can be repeated; `None` if it cannot
/// at `now`.
pub(super) fn seconds_left(id: RequestId, now: UnixSeconds) -> Option<u64> {
    let made_at = id.made_at().filter(|made_at| *made_at <= now.plus(CLOCKS_DIFFER))?;
    made_at.plus(RequestId::REPEATABLE).get().checked_sub(now.get()).filter(|left| *left > 0)
}

/// Splits the path of a download, or of its file, into the path of the link's page and the ID.
pub(super) fn split_path(path: &str) -> Option<(&str, RequestId)> {
    let (link, id) = path.strip_suffix(FILE).unwrap_or(path).rsplit_once('/')?;
    Some((link, request_id::from_hex(id)?))
}

/// Returns the ID of the download of `token` that the browser can repeat at `now`.
pub(super) fn find(headers: &HeaderMap, token: &str, now: UnixSeconds) -> Option<RequestId> {
    let (_, id) = download_cookies(headers).find(|(name, _)| *name == cookie_name(token))?;
    request_id::from_hex(id).filter(|id| seconds_left(*id, now).is_some())
}

/// Returns the cookies that make a browser remember the new download `id` of `token`.
pub(super) fn remember(headers: &HeaderMap, token: &str, id: RequestId) -> Vec<Cookie<'static>> {
    let mut cookies = Vec::new();
    if download_cookies(headers).count() >= REMEMBERED_MAX {
        // Browsers send the oldest cookie first. Source: RFC 6265, section 5.4.
        cookies.extend(download_cookies(headers).next().map(|(name, _)| removal_cookie(name)));
    }
    let mut own = host_cookie(cookie_name(token), request_id::to_hex(id));
    own.set_max_age(Duration::seconds(RequestId::REPEATABLE.cast_signed()));
    cookies.push(own);
    cookies
}

/// Returns the cookie that makes a browser forget its download of `token`.
pub(super) fn forget(token: &str) -> Cookie<'static> {
    removal_cookie(&cookie_name(token))
}

fn download_cookies(headers: &HeaderMap) -> impl Iterator<Item = (&str, &str)> {
    request_cookies(headers).filter(|(name, _)| name.starts_with(COOKIE_PREFIX))
}

fn cookie_name(token: &str) -> String {
    let digest: [u8; 8] = Sha256::digest(token).first_chunk().copied().unwrap_or_default();
    format!("{COOKIE_PREFIX}{}", hex::lower(&digest))
}
