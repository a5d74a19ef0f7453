//! The responses that carry no profile.
//!
//! A refusal is a page for browsers. Other clients get Access Server's XML under `/rest/`, and one
//! line of text elsewhere.

use actix_web::http::{StatusCode, header};
use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder};
use jeton_api::texts::share::Language;
use jeton_net::http_server::Unserved;
use jeton_redeem::{Reason, RepeatState};

use super::agent::UserAgent;
use super::begun_download::{self, AGAIN};
use super::link_history::{HolderAccess, LinkHistory};
use super::listener::PublicListener;
use super::notice::Notice;
use super::page::Site;
use super::platform::ClientSystem;
use super::refusal::Denial;
use crate::sign_in::ACCOUNT_PATH;

/// Returns the response to a request that is refused.
pub(super) async fn refusal(
    request: &HttpRequest,
    listener: &PublicListener,
    denial: &Denial,
) -> HttpResponse {
    let history = match denial.dead_token() {
        // Boxed, so that the future of a download does not grow.
        Some(token) if UserAgent::from_request(request).reads_pages() => {
            Some(Box::pin(listener.link_history(token)).await)
        }
        Some(_) | None => None,
    };
    let mut row = denial.row();
    let mut head = HttpResponse::build(row.status);
    if let Some(seconds) = row.retry_after_s {
        head.insert_header((header::RETRY_AFTER, seconds));
    }
    if matches!(denial, Denial::Resume) {
        // wget and lftp show only this.
        head.reason("Remove The Incomplete File And Try Again");
    }
    if matches!(denial, Denial::PageInClient) {
        head.reason("Open This Link In A Browser");
        head.insert_header((header::VARY, "Accept-Language, User-Agent"));
        row.text = Site::for_request(request, listener).language.text("page-in-client").into();
    }
    if row.text.is_empty() {
        return head.finish();
    }
    let notice = |language| refusal_notice(request, listener, denial, history, language);
    explain(request, listener, (head, row.status), &row.text, notice)
}

/// Returns the notice of `denial`, with what its reader can still do.
fn refusal_notice(
    request: &HttpRequest,
    listener: &PublicListener,
    denial: &Denial,
    history: Option<LinkHistory>,
    language: Language,
) -> Notice {
    let (reason, now) = (denial.row().reason, listener.now());
    let mut notice = Notice::for_denial(denial, language, now);
    if matches!(reason, Reason::OutcomeUnknown | Reason::NotIssued)
        && let Some((_, id)) = begun_download::split_path(listener.own_path(request))
        && let Some(token) = denial.token()
        && let Some(seconds) = listener.seconds_to_repeat_verified(token, id)
    {
        return notice.repeatable_for(seconds);
    }

    if let Some(mut history) = history {
        history.is_from_account &= listener.admits_users();
        notice = notice.with_history(reason, history, ClientSystem::from_request(request));
    }
    if matches!(reason, Reason::NotRepeatable | Reason::UsedUp)
        && let Some(cause) = why_not_repeated(request, listener, denial)
    {
        notice = notice.beginning_with(cause);
    }
    let may_help = reason == Reason::DeviceLimit
        || history.is_some_and(|it| it.access == HolderAccess::Granted);
    if may_help && listener.admits_users() {
        notice = notice.leading_to(listener.public_path(ACCOUNT_PATH), "my-devices");
    }
    notice
}

/// Returns the message that says why a download is not repeated, if `request` asks for a repeat.
fn why_not_repeated(
    request: &HttpRequest,
    listener: &PublicListener,
    denial: &Denial,
) -> Option<&'static str> {
    let (_, id) = begun_download::split_path(listener.own_path(request))?;
    let is_late = begun_download::seconds_left(id, listener.now()).is_none();
    match listener.repeat_state(denial.token()?, id) {
        RepeatState::Revoked => Some("repeat-revoked"),
        // This is a first attempt, which another download has beaten to the last use.
        RepeatState::NotCounted if !is_late && request.query_string() != AGAIN => None,
        RepeatState::NotCounted | RepeatState::Free | RepeatState::Lost => Some("repeat-ended"),
    }
}

/// Returns the response for a route that does not exist.
pub(super) fn no_such_page(request: &HttpRequest, listener: &PublicListener) -> HttpResponse {
    // Browsers ask for an icon by themselves.
    if !request.uri().path().ends_with("/favicon.ico") {
        log(request, listener, Unserved::NoSuchPath);
    }
    let notice = |language| Notice::new(language, "no-page", "no-page-text");
    let head = (HttpResponse::NotFound(), StatusCode::NOT_FOUND);
    explain(request, listener, head, "there is no such page", notice)
}

/// Returns the response to a client that would send a password for its profile.
///
/// The status is not 401, after which clients ask for the password again. OpenVPN GUI shows only the
/// status number.
pub(super) fn sign_in_first(request: &HttpRequest, listener: &PublicListener) -> HttpResponse {
    let address = format!("{}{ACCOUNT_PATH}", listener.public_url());
    let language = Site::for_request(request, listener).language;
    let line = language.message("sign-in-at").with("address", &address).plain();
    HttpResponse::Forbidden()
        .reason("Open This Address In A Browser And Sign In")
        .insert_header((header::CONTENT_TYPE, "text/xml"))
        .body(xml("Forbidden", &line))
}

/// Leads to another address.
pub(super) fn see_other(path: &str) -> HttpResponse {
    HttpResponse::SeeOther().insert_header((header::LOCATION, path)).finish()
}

/// Returns the response for a method that the route does not support.
pub(super) fn not_allowed(
    request: &HttpRequest,
    listener: &PublicListener,
    allowed: &'static str,
) -> HttpResponse {
    log(request, listener, Unserved::Method);
    let mut head = HttpResponse::MethodNotAllowed();
    head.insert_header((header::ALLOW, allowed));
    let head = (head, StatusCode::METHOD_NOT_ALLOWED);
    explain(request, listener, head, "this method is not allowed here", bad_request)
}

/// Returns the response to a `GET` or `HEAD` with a body. It closes the connection.
pub(super) fn unwanted_body(request: &HttpRequest, listener: &PublicListener) -> HttpResponse {
    log(request, listener, Unserved::UnwantedBody);
    let mut head = HttpResponse::BadRequest();
    head.force_close();
    let line = "this request must not have a body";
    explain(request, listener, (head, StatusCode::BAD_REQUEST), line, bad_request)
}

/// Returns the response to a request that got no request id.
pub(super) fn unavailable(request: &HttpRequest, listener: &PublicListener) -> HttpResponse {
    let mut head = HttpResponse::ServiceUnavailable();
    head.insert_header((header::RETRY_AFTER, 5));
    let line = "try again shortly; nothing was used up";
    let notice = |language| Notice::new(language, "shortly", "shortly-text").unspent().try_again();
    explain(request, listener, (head, StatusCode::SERVICE_UNAVAILABLE), line, notice)
}

fn bad_request(language: Language) -> Notice {
    Notice::new(language, "bad-request", "bad-request-text")
}

fn log(request: &HttpRequest, listener: &PublicListener, why: Unserved) {
    if let Some(peer) = request.peer_addr() {
        listener.log_unserved(why, peer.ip());
    }
}

/// Returns `notice` to a browser, and `line` to other clients, in the form that they read.
fn explain(
    request: &HttpRequest,
    listener: &PublicListener,
    (mut head, status): (HttpResponseBuilder, StatusCode),
    line: &str,
    notice: impl FnOnce(Language) -> Notice,
) -> HttpResponse {
    if UserAgent::from_request(request).reads_pages() {
        let site = Site::for_request(request, listener);
        return site.notice(head, &notice(site.language));
    }
    let (content_type, body) = if listener.own_path(request).starts_with("/rest/") {
        ("text/xml", xml(status.canonical_reason().unwrap_or("Error"), line))
    } else {
        ("text/plain; charset=utf-8", format!("{line}\n"))
    };
    head.insert_header((header::CONTENT_TYPE, content_type)).body(body)
}

/// Returns an error of Access Server's REST interface. openvpn3-linux looks for `Error`, `Type` and
/// `Message`.
fn xml(reason: &str, line: &str) -> String {
    let reason = escape(reason);
    let line = escape(line);
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
         <Error>\n  \
           <Type>{reason}</Type>\n  \
           <Synopsis>REST method failed</Synopsis>\n  \
           <Message>{line}</Message>\n\
         </Error>"
    )
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_escaped_in_xml() {
        assert!(xml("A", "<b>&").contains("<Message>&lt;b&gt;&amp;</Message>"));
    }
}
