//! `/openvpn-api/profile`: what OpenVPN Connect looks for on a host that a person typed into its
//! *URL* box. The header has it open this page in a browser, where the person signs in, or pastes
//! the link that an operator sent. The page spends nothing. It is never a redirect, which Connect
//! would follow and so miss the header.
//!
//! Source: openvpn3, `doc/webauth.md`.

use actix_web::dev::Payload;
use actix_web::http::header::HeaderName;
use actix_web::web::Query;
use actix_web::{HttpRequest, HttpResponse};
use jeton_core::token::pasted;
use jeton_core::token::url::SHARE_PATH;
use jeton_net::http_server::body::read_form;
use serde::Deserialize;

use super::listener::PublicListener;
use super::page::{ConnectPage, Site};
use super::response;
use super::route::Route;

/// Tells OpenVPN Connect to sign in on this page: a name, and which browser.
const WEB_AUTH: HeaderName = HeaderName::from_static("ovpn-webauth");

/// What the page sends.
#[derive(Deserialize)]
struct Pasted {
    link: String,
}

/// What Connect may say about the device.
#[derive(Default, Deserialize)]
#[serde(default)]
struct DeviceHint {
    #[serde(rename = "deviceModel")]
    model: String,
    #[serde(rename = "deviceOS")]
    system: String,
}

pub(super) fn show(request: &HttpRequest, listener: &PublicListener) -> HttpResponse {
    answer(request, listener, false)
}

pub(super) async fn find(
    request: &HttpRequest,
    body: Payload,
    listener: &PublicListener,
) -> HttpResponse {
    let link = read_form(request, body).await.map(|Pasted { link }| link).unwrap_or_default();
    match pasted::find(&link).map(|found| found.token) {
        Ok(token) => response::see_other(&listener.public_path(&format!("{SHARE_PATH}/{token}"))),
        Err(_) => answer(request, listener, true),
    }
}

fn answer(request: &HttpRequest, listener: &PublicListener, is_wrong: bool) -> HttpResponse {
    let url = listener.public_url();
    let action = listener.public_path(Route::Connect.pattern());
    let site = Site::for_request(request, listener);
    let query = Query::from_query(request.query_string());
    let DeviceHint { model, system } = query.map(Query::into_inner).unwrap_or_default();
    let label = if model.is_empty() { system } else { model };
    let sign_in = listener.admits_users().then(|| listener.path_with_label(Route::SignIn, &label));
    let page = ConnectPage { site, language: site.language, action: &action, is_wrong, sign_in };
    let mut response = site.render(HttpResponse::Ok(), &page);
    if let Ok(value) = format!("{},external", url.host()).parse() {
        response.headers_mut().insert(WEB_AUTH, value);
    }
    response
}
