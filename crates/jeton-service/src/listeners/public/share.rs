//! The share page:
//!
//! - `GET /t/T`: describes the link and how to use it; spends nothing, and has no https link to the
//!   profile that a scanner could follow. A VPN client gets one line that says what to do
//! - `HEAD /t/T`: the headers that `GET` would return
//! - `POST /t/T`: its download button: spends nothing, and leads to `/t/T/R`
//! - `POST /t/T` with a certificate request (PKCS #10, in DER or PEM): the profile for the client's own
//!   key, for one use
//! - `GET /t/T/R`: in a browser, a page that begins the download and says what to do with the file
//! - `GET /t/T/R/profile.ovpn`: the profile, for one use; programs get it from `/t/T/R`, too
//! - `GET /t/T/R/profile.ovpn?again`: the profile if R was counted before; spends nothing
//! - `HEAD` of these: the headers of the profile; spends nothing
//!
//! R is the id of the download. Browsers hand downloads to other programs, which ask again, and
//! transfers break: who asks again with R within two minutes gets the same download, and no further
//! use is spent, on any node. If R cannot be repeated, a browser that asks for the file is told
//! why, and other requests lead back to `/t/T`. For those two minutes, the button leads to the same
//! R in the browser that has pressed it, unless it is sent to `/t/T?new`. If the ledger has counted
//! R, and another download would get another key, the page offers both `?again` and `?new`.
//!
//! R needs no secret that all nodes share: anyone who invents an R has the link, and gets no more
//! by it than by the button.

use actix_web::dev::Payload;
use actix_web::http::{Method, StatusCode};
use actix_web::web::Bytes;
use actix_web::{HttpMessage as _, HttpRequest, HttpResponse};
use jeton_api::texts::share::Language;
use jeton_core::profile::{Clients, Passwords};
use jeton_core::text::percent::{self, Plus};
use jeton_core::token::VerifiedToken;
use jeton_core::token::url::{REST_PATH, SHARE_PATH, token_in_path};
use jeton_ledger::{DeviceId, Platform, RequestId};
use jeton_net::http_server::body;
use jeton_net::web_security::{SEC_FETCH_SITE, set_cookie, values};
use jeton_redeem::ca::{ClientPublicKey, REQUEST_LEN_MAX};
use jeton_redeem::{Delivery, Intent, Refusal, RefusedAttempt, RepeatState};

use super::agent::UserAgent;
use super::begun_download::{AGAIN, FILE};
use super::link_history;
use super::listener::{PublicListener, WorkerListener};
use super::page::{DownloadStart, FreeRepeat, KindTexts, SharePage, Site};
use super::platform::{ClientApp, ClientSystem};
use super::refusal::Denial;
use crate::listeners::public::{attachment, attempt, begun_download, intent, request_id, response};

/// The maximum size of the form in bytes. It has no fields, but some browsers send a few bytes.
const BODY_LEN_MAX: usize = 1024;

/// The query with which the button begins a download although the browser remembers one.
const NEW: &str = "new";

/// The bytes in a piece of the address for *Import from URL*: less than `https://`.
const PIECE_LEN: usize = 6;

/// Answers `GET` and `HEAD`.
pub(super) async fn view(
    request: &HttpRequest,
    listener: &WorkerListener,
    id: RequestId,
) -> HttpResponse {
    let (token, begun) = parts(request, listener);
    if let Some(begun) = begun {
        return download(request, listener, id, token, begun).await;
    }
    if token.is_err()
        && let Some(page) = repaired(listener.own_path(request))
    {
        return response::see_other(&listener.public_path(&page));
    }
    let is_client = UserAgent::from_request(request).is_vpn_client();
    show(request, listener, id, if is_client { Err(Denial::PageInClient) } else { token }).await
}

/// Returns the page of a link, or why it gives no profile. Spends nothing.
pub(super) async fn show(
    request: &HttpRequest,
    listener: &WorkerListener,
    id: RequestId,
    token: Result<&str, Denial>,
) -> HttpResponse {
    let text = token.as_ref().ok().copied().unwrap_or_default();
    let looked = attempt::redeem(request, listener, id, Intent::Look, token).await;
    let begun = BegunDownload::find(request, listener, text, &looked);
    let page = match looked {
        Ok(delivery) => render(request, listener, text, &delivery, begun),
        // The browser's own download may have had the last use.
        Err(denial) => match begun.and_then(|begun| begun.free_repeat(listener, text)) {
            Some(repeat) => Ok(instructions(request, listener, &repeat, DownloadStart::OnRequest)),
            None => Err(denial),
        },
    };
    match page {
        Ok(page) => page,
        Err(denial) => response::refusal(request, listener, &denial).await,
    }
}

/// The download that a browser remembers, and what the ledger says about it.
#[derive(Clone, Copy)]
struct BegunDownload {
    id: RequestId,
    state: RepeatState,
}

impl BegunDownload {
    /// Returns the browser's download of the link `text`, unless the link was `looked` at and is
    /// refused for another reason than its uses. Without a cookie, this does not read the ledger.
    fn find(
        request: &HttpRequest,
        listener: &PublicListener,
        text: &str,
        looked: &Result<Delivery, Denial>,
    ) -> Option<Self> {
        let id = begun_download::find(request.headers(), text, listener.now())?;
        let token: &VerifiedToken = match looked {
            Ok(delivery) => &delivery.token,
            Err(denial) => denial.token().filter(|_| denial.is_used_up())?,
        };
        Some(Self { id, state: listener.repeat_state(token, id) })
    }

    /// Returns the offer to repeat the download, if that is free.
    fn free_repeat(self, listener: &PublicListener, token: &str) -> Option<FreeRepeat> {
        let seconds_left = listener.seconds_to_repeat(token, self.id)?;
        let file = format!("{}{FILE}?{AGAIN}", download_path(listener, token, self.id));
        (self.state == RepeatState::Free).then_some(FreeRepeat { file, seconds_left })
    }
}

/// Answers the button: leads to the download, unless the link would give none.
pub(super) async fn press(
    request: &HttpRequest,
    body: Payload,
    listener: &WorkerListener,
    id: RequestId,
) -> HttpResponse {
    if is_request(request) {
        return sign(request, body, listener, id).await;
    }
    let asked = match read_body(body, BODY_LEN_MAX).await {
        Ok(_) => intent::check(request, listener.public_url()),
        Err(denial) => Err(denial),
    };
    let token = asked.and_then(|()| parts(request, listener).0);
    let text = token.as_ref().ok().copied().unwrap_or_default();
    let looked = attempt::redeem(request, listener, id, Intent::Look, token).await;
    let begun = BegunDownload::find(request, listener, text, &looked);
    // After Back, a browser may show the page from its cache, so the plain button must be free, too.
    // A download that is not counted yet keeps its ID, because its request may still be under way.
    let resumed = begun.filter(|begun| match begun.state {
        _ if request.query_string() == NEW => false,
        RepeatState::Free => true,
        RepeatState::NotCounted | RepeatState::Lost | RepeatState::Revoked => looked.is_ok(),
    });
    if let Some(begun) = resumed {
        return response::see_other(&download_path(listener, text, begun.id));
    }
    if let Err(denial) = looked {
        return response::refusal(request, listener, &denial).await;
    }

    // The address of the download is a secret, and the id of this request is in the log.
    let Ok(secret) = listener.request_ids.next() else {
        return response::unavailable(request, listener);
    };
    let begun = secret.repeatable(listener.now());
    let mut response = response::see_other(&download_path(listener, text, begun));
    // A program that presses the button twice wants two profiles, even if it keeps cookies.
    if UserAgent::from_request(request).reads_pages() {
        for cookie in begun_download::remember(request.headers(), text, begun) {
            set_cookie(&mut response, &cookie);
        }
    }
    response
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
    listener: &WorkerListener,
    id: RequestId,
) -> HttpResponse {
    let body = read_body(body, REQUEST_LEN_MAX).await;
    let asked = || {
        let key = ClientPublicKey::from_request(&body?).map_err(Denial::CertificateRequest)?;
        Ok((parts(request, listener).0?, Some(key)))
    };
    let delivery = attempt::redeem_for_key(request, listener, id, Intent::Spend(id), asked).await;
    attachment::respond(request, listener, delivery).await
}

/// Delivers the download that the button began.
async fn download(
    request: &HttpRequest,
    listener: &WorkerListener,
    id: RequestId,
    token: Result<&str, Denial>,
    begun: RequestId,
) -> HttpResponse {
    let link =
        token.as_ref().map_or_else(|_| "/".to_owned(), |text| format!("{SHARE_PATH}/{text}"));
    let agent = UserAgent::from_request(request);
    let is_file = listener.own_path(request).ends_with(FILE);
    let is_browser = *request.method() == Method::GET && agent.reads_pages();
    if begun_download::seconds_left(begun, listener.now()).is_none() {
        if is_browser && is_file {
            return refuse_late_repeat(request, listener, id, token).await;
        }
        return response::see_other(&listener.public_path(&link));
    }
    // Show the page to a preview bot, because a person may paste this address into a chat. A request
    // from our own page is no preview, although the browser in an app may send a bot's name.
    if agent.is_bot() && values(request.headers(), SEC_FETCH_SITE) != [Some("same-origin")] {
        return show(request, listener, id, token).await;
    }
    let text = token.as_ref().ok().copied().unwrap_or_default();
    if is_browser && !is_file {
        let Some(seconds_left) = listener.seconds_to_repeat(text, begun) else {
            return show(request, listener, id, token).await;
        };
        let path = listener.public_path(listener.own_path(request));
        let repeat = FreeRepeat { file: format!("{path}{FILE}"), seconds_left };
        return instructions(request, listener, &repeat, DownloadStart::AtOnce);
    }
    let is_head = *request.method() == Method::HEAD;
    let intent = match request.query_string() {
        _ if is_head => Intent::Look,
        AGAIN => Intent::Repeat(begun),
        _ => Intent::Spend(begun),
    };
    let mut delivery = attempt::redeem(request, listener, id, intent, token).await;
    if is_head && delivery.as_ref().is_err_and(Denial::is_used_up) {
        // This download may have had the last use. It can be repeated, which spends nothing.
        let token = parts(request, listener).0;
        delivery = attempt::redeem(request, listener, id, Intent::Repeat(begun), token).await;
    }
    let is_over = delivery.as_ref().is_err_and(Denial::ends_download);
    let mut response = if is_over && intent == Intent::Repeat(begun) && !is_browser {
        response::see_other(&listener.public_path(&link))
    } else {
        attachment::respond(request, listener, delivery).await
    };
    if is_over && begun_download::find(request.headers(), text, listener.now()) == Some(begun) {
        set_cookie(&mut response, &begun_download::forget(text));
    }
    response
}

/// Tells a browser that the time for a repeat is over, and what the link still allows.
async fn refuse_late_repeat(
    request: &HttpRequest,
    listener: &WorkerListener,
    id: RequestId,
    token: Result<&str, Denial>,
) -> HttpResponse {
    let denial = match attempt::redeem(request, listener, id, Intent::Look, token).await {
        Ok(Delivery { token, uses_left, .. }) => {
            let refusal = Refusal::NotRepeatable { uses_left };
            Denial::Redemption(RefusedAttempt { refusal, token: Some(token) })
        }
        Err(denial) => denial,
    };
    response::refusal(request, listener, &denial).await
}

/// Returns the page that says what to do with the file of `repeat`.
fn instructions(
    request: &HttpRequest,
    listener: &PublicListener,
    repeat: &FreeRepeat,
    start: DownloadStart,
) -> HttpResponse {
    let system = ClientSystem::from_request(request);
    Site::for_request(request, listener).download(
        system,
        repeat,
        start,
        listener.devices_path(request),
    )
}

fn download_path(listener: &PublicListener, token: &str, begun: RequestId) -> String {
    listener.public_path(&format!("{SHARE_PATH}/{token}/{}", request_id::to_hex(begun)))
}

/// Returns the token in the path as it was sent, not as actix decoded it, and the id of the
/// download behind it.
fn parts<'a>(
    request: &'a HttpRequest,
    listener: &PublicListener,
) -> (Result<&'a str, Denial>, Option<RequestId>) {
    let path = listener.own_path(request);
    let begun = begun_download::split_path(path);
    let (link, begun) = begun.map_or((path, None), |(link, id)| (link, Some(id)));
    (token_in_path(link, SHARE_PATH).map_err(Denial::Link), begun)
}

/// Returns the page of the link that `delivery` describes.
fn render(
    request: &HttpRequest,
    listener: &PublicListener,
    token: &str,
    delivery: &Delivery,
    begun: Option<BegunDownload>,
) -> Result<HttpResponse, Denial> {
    let import = listener.public_url().import_by_path_of(token).map_err(Denial::Link)?;
    let claims = delivery.token.claims();
    let needs_tap = delivery.profile.needs_tap();
    let vendor_client = delivery.profile.vendor_client();
    let has_rejected_option = delivery.profile.has_rejected_option();
    let fits_no_usual_app = vendor_client.is_some() || has_rejected_option;
    let clients = delivery.profile.working_clients();
    let import = clients.contain(Clients::CONNECT).then_some(&*import);
    let address = format!("{}{REST_PATH}?token={token}", listener.public_url());
    let pieces = address.as_bytes().chunks(PIECE_LEN);
    let site = Site::for_request(request, listener);
    let language = site.language;
    let uses = delivery.uses_left.unwrap_or_default().into();
    let system = ClientSystem::from_request(request);
    let app = ClientApp::for_system(system, import.is_some()).filter(|_| !fits_no_usual_app);
    let repeat = begun.and_then(|begun| begun.free_repeat(listener, token));
    // If all downloads have the same key, the button repeats the download instead of spending a use.
    let is_for_another_device =
        repeat.is_some() && matches!(delivery.device, Some(DeviceId::Jeton(_)));
    let is_over =
        begun.is_some_and(|it| matches!(it.state, RepeatState::Lost | RepeatState::Revoked));
    let query = if is_for_another_device || is_over { format!("?{NEW}") } else { String::new() };
    let page = SharePage {
        site,
        language,
        user: claims.user.as_str(),
        kind: kind_texts(listener, delivery),
        uses_left: delivery.uses_left,
        uses_unit: language.message("uses-unit").count("count", uses).plain(),
        expires: language.end(delivery.ends_at, listener.now()),
        profile_end: delivery.valid_until.map(|until| language.end(until, listener.now())),
        network: claims.network.map(|network| language.isolated(&network.to_string())),
        needs: vendor_client.map(str::to_owned).or_else(|| {
            (clients != Clients::ALL && !has_rejected_option).then(|| names(clients, language))
        }),
        warns_of_network_manager: delivery.profile.is_refused_by_network_manager()
            && matches!(system, ClientSystem::Other(Platform::Linux | Platform::Unknown)),
        needs_tap,
        has_rejected_option,
        is_in_app: UserAgent::from_request(request).is_in_app(),
        app,
        prefers_import: app.is_some_and(ClientApp::is_connect),
        import,
        address: pieces.filter_map(|piece| str::from_utf8(piece).ok()).collect(),
        action: &listener.public_path(&format!("{SHARE_PATH}/{token}{query}")),
        repeat,
        is_for_another_device,
        replaces: delivery
            .is_from_account
            .then(|| link_history::replaced_device(&listener.state(), delivery.token.id()))
            .flatten(),
        qr: import.and_then(|import| listener.qr_codes.of(import)),
        devices: listener.devices_path(request),
    };
    Ok(site.render(HttpResponse::Ok(), &page))
}

/// Returns the messages that say what the profile asks for when the user connects, if that is known.
fn kind_texts(listener: &PublicListener, delivery: &Delivery) -> Option<KindTexts> {
    let Delivery { profile, kind, .. } = delivery;
    if listener.delivers_exports() {
        return KindTexts::new(profile.exported_kind(), profile.prompt(), Passwords::None);
    }
    KindTexts::new(*kind, profile.prompt(), listener.passwords())
}

/// Returns the names of clients, such as `OpenVPN Connect or OpenVPN 2 on Windows`.
fn names(clients: Clients, language: Language) -> String {
    clients.translated_names(
        &language.text("or"),
        &language.text("on-windows"),
        &language.text("except-on-windows"),
    )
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
