//! The share page:
//!
//! - `GET /t/T`: describes the link and how to use it; spends nothing, and has no https link to the
//!   profile that a scanner could follow
//! - `HEAD /t/T`: the headers that `GET` would return
//! - `POST /t/T`: its download button: spends nothing, and leads to `/t/T/R`
//! - `POST /t/T` with a certificate request (PKCS #10, in DER or PEM): the profile for the client's own
//!   key, for one use
//! - `GET /t/T/R`: in a browser, a page that begins the download and says what to do with the file
//! - `GET /t/T/R/profile.ovpn`: the profile, for one use; programs get it from `/t/T/R`, too
//! - `HEAD` of both: the headers of the profile; spends nothing
//!
//! R is the id of the download. Browsers hand downloads to other programs, which ask again, and
//! transfers break: who asks again with R within two minutes gets the same download, and no further
//! use is spent, on any node. After that, R leads back to the page.

use actix_web::dev::Payload;
use actix_web::http::{Method, StatusCode};
use actix_web::web::Bytes;
use actix_web::{HttpMessage as _, HttpRequest, HttpResponse};

use super::door::{PublicDoor, WorkerDoor};
use super::page::{self, InstructionsPage, SharePage};
use super::platform::Platform;
use super::refusal::Denial;
use super::{admission, attachment, intent, request_id, response};
use crate::ca::{ClientPublicKey, REQUEST_LEN_MAX};
use crate::humanize::{KindWords, Moment};
use crate::ledger::RequestId;
use crate::net::http_server::body;
use crate::profile::Clients;
use crate::redeem::{Delivery, Intent};
use crate::text::percent::{self, Plus};
use crate::token::UnixSeconds;
use crate::token::url::{SHARE_PATH, token_in_path};

/// The maximum size of the form in bytes. It has no fields, but some browsers send a few bytes.
const BODY_LEN_MAX: usize = 1024;

/// The file of a download, below its id.
const FILE: &str = "/profile.ovpn";

/// How far the clocks of two nodes may differ, in seconds: the one that made the id of a download,
/// and the one that delivers it. A verdict is kept for longer than this and the id's time together.
const CLOCKS_DIFFER: u64 = 10;

/// Answers `GET` and `HEAD`.
pub(super) async fn view(request: &HttpRequest, door: &WorkerDoor, id: RequestId) -> HttpResponse {
    let (token, begun) = parts(request);
    if let Some(begun) = begun {
        return download(request, door, id, token, begun).await;
    }
    if token.is_err()
        && let Some(page) = repaired(request.uri().path())
    {
        return response::see_other(&door.public_path(&page));
    }
    let delivery = admission::redeem(request, door, id, Intent::Look, token).await;
    match delivery.and_then(|delivery| render(request, door, &delivery)) {
        Ok(page) => page,
        Err(denial) => response::refusal(request, door, &denial),
    }
}

/// Answers the button: leads to the download, unless the link would give none.
pub(super) async fn press(
    request: &HttpRequest,
    body: Payload,
    door: &WorkerDoor,
    id: RequestId,
) -> HttpResponse {
    if is_request(request) {
        return sign(request, body, door, id).await;
    }
    let asked = match read_body(body, BODY_LEN_MAX).await {
        Ok(_) => intent::check(request, door.public_url()),
        Err(denial) => Err(denial),
    };
    let token = asked.and_then(|()| parts(request).0);
    match admission::redeem(request, door, id, Intent::Look, token).await {
        Ok(_) => {
            // The address of the download is a secret, and the id of this request is in the log.
            let Ok(secret) = door.request_ids.next() else {
                return response::unavailable(request);
            };
            let begun = request_id::to_hex(secret.repeatable(door.now()));
            response::see_other(&format!("{}/{begun}", door.public_path(request.uri().path())))
        }
        Err(denial) => response::refusal(request, door, &denial),
    }
}

/// Returns `true` if the body is a certificate request (RFC 5967).
fn is_request(request: &HttpRequest) -> bool {
    request.content_type().eq_ignore_ascii_case("application/pkcs10")
}

/// Delivers a profile for the client's own key. A client that repeats its request within 30 seconds
/// spends no further use: the key identifies the request.
async fn sign(
    request: &HttpRequest,
    body: Payload,
    door: &WorkerDoor,
    id: RequestId,
) -> HttpResponse {
    let body = read_body(body, REQUEST_LEN_MAX).await;
    let asked = || {
        let key = ClientPublicKey::from_request(&body?).map_err(Denial::CertificateRequest)?;
        Ok((parts(request).0?, Some(key)))
    };
    let delivery = admission::redeem_for_key(request, door, id, Intent::Spend(id), asked).await;
    attachment::respond(request, door, delivery)
}

/// Delivers the download that the button began.
async fn download(
    request: &HttpRequest,
    door: &WorkerDoor,
    id: RequestId,
    token: Result<&str, Denial>,
    begun: RequestId,
) -> HttpResponse {
    let now = door.now();
    let is_fresh = |made_at: UnixSeconds| {
        made_at <= now.plus(CLOCKS_DIFFER) && now < made_at.plus(RequestId::REPEATABLE)
    };
    if !begun.made_at().is_some_and(is_fresh) {
        let link = token.map_or_else(|_| "/".to_owned(), |token| format!("{SHARE_PATH}/{token}"));
        return response::see_other(&door.public_path(&link));
    }
    let path = door.public_path(request.uri().path());
    if !path.ends_with(FILE) && *request.method() == Method::GET && response::wants_page(request) {
        let (site, platform) = (door.public_url().host(), Platform::of(request));
        return page::download(&InstructionsPage {
            site,
            platform,
            file: &format!("{path}{FILE}"),
        });
    }
    let is_head = *request.method() == Method::HEAD;
    let intent = if is_head { Intent::Look } else { Intent::Spend(begun) };
    let mut delivery = admission::redeem(request, door, id, intent, token).await;
    if is_head && delivery.as_ref().is_err_and(Denial::is_used_up) {
        // This download may have had the last use. It can be repeated, which spends nothing.
        let token = parts(request).0;
        delivery = admission::redeem(request, door, id, Intent::Spend(begun), token).await;
    }
    attachment::respond(request, door, delivery)
}

/// Returns the token in the path as it was sent, not as actix decoded it, and the id of the
/// download behind it.
fn parts(request: &HttpRequest) -> (Result<&str, Denial>, Option<RequestId>) {
    let path = request.uri().path();
    let download = path.strip_suffix(FILE).unwrap_or(path).rsplit_once('/');
    let begun = download.and_then(|(link, id)| Some((link, request_id::from_hex(id)?)));
    let (link, begun) = begun.map_or((path, None), |(link, id)| (link, Some(id)));
    (token_in_path(link, SHARE_PATH).map_err(Denial::Link), begun)
}

/// Returns the page of the link that `delivery` describes.
fn render(
    request: &HttpRequest,
    door: &PublicDoor,
    delivery: &Delivery,
) -> Result<HttpResponse, Denial> {
    let token = parts(request).0?;
    let import = door.public_url().import_by_path_of(token).map_err(Denial::Link)?;
    let claims = delivery.token.claims();
    let import = Some(&*import).filter(|_| delivery.profile.clients().contain(Clients::CONNECT));
    Ok(page::ok(&SharePage {
        site: door.public_url().host(),
        user: claims.user.as_str(),
        kind: KindWords::at(delivery.kind, door.passwords()),
        uses_left: delivery.uses_left,
        expires: Moment::end(claims.expires_at(), door.now()),
        network: claims.network.map(|network| network.to_string()),
        needs: delivery.profile.needs(),
        import,
        action: &door.public_path(&format!("{SHARE_PATH}/{token}")),
        qr: import.and_then(|import| door.qr_codes.of(import)),
    }))
}

/// Returns the path of the page for one that was changed on its way: with escapes, or with a full
/// stop, a bracket or a slash of the text around it.
fn repaired(path: &str) -> Option<String> {
    let segment = path.strip_prefix(SHARE_PATH)?.strip_prefix('/')?;
    let decoded = percent::decode(segment, Plus::Plus)?;
    let is_around = |c: char| !c.is_ascii_alphanumeric() && c != '-' && c != '_';
    let page = format!("{SHARE_PATH}/{}", decoded.trim_end_matches(is_around));
    token_in_path(&page, SHARE_PATH).is_ok().then_some(page).filter(|page| page != path)
}

/// Reads the body of a request, which may have up to `len_max` bytes.
async fn read_body(body: Payload, len_max: usize) -> Result<Bytes, Denial> {
    body::read(body, len_max).await.map_err(|status| match status {
        StatusCode::PAYLOAD_TOO_LARGE => Denial::BodyTooLarge,
        // The connection broke, or was too slow.
        _ => Denial::BodyIncomplete,
    })
}
