//! The pages of users who sign in with their company account. They exist only if `[sign_in]`
//! admits users.
//!
//! - `GET /`: leads to `/account`
//! - `GET /account`: the user's devices, or the button to sign in
//! - `POST /account`: adds, replaces, renames or revokes a device, or signs out
//! - `GET /account/sign-in`: leads to the provider
//! - `GET /account/callback`: where the provider leads back
//!
//! These handlers only read requests and render answers: `crate::sign_in` decides.

mod pages;

use std::net::IpAddr;
use std::sync::Arc;

use actix_web::cookie::Cookie;
use actix_web::dev::Payload;
use actix_web::http::{Method, StatusCode, header};
use actix_web::web::Query;
use actix_web::{HttpRequest, HttpResponse};
use jeton_api::json::ways_in::Verdict;
use jeton_core::text::percent;
use jeton_core::text::plain_text::steers;
use jeton_ledger::{Note, NoteError};
use jeton_net::http_server::body::read_form;
use jeton_net::web_security::{clear_cache, set_cookie};
use serde::Deserialize;

use self::pages::AccountPages;
use super::listener::PublicListener;
use super::refusal::Denial;
use super::route::Route;
use super::{intent, response};
use crate::sign_in::{
    AccountAnswer, AccountChange, AccountRequest, Callback, SessionText, SignIn, SignInAttempt,
    SignInRefusal, SignInTarget, is_alias,
};

#[derive(Default, Deserialize)]
#[serde(default)]
struct AccountQuery {
    /// A name for the next device.
    label: String,
    /// What the last form has done.
    done: Option<FormAction>,
    /// The device that it has revoked or renamed.
    device: String,
    /// The label that it has given to that device.
    name: String,
    /// Whether the person wants to sign in with another account.
    other: bool,
    /// Whether the browser was sent here from another host name.
    moved: bool,
}

#[derive(Deserialize)]
struct AccountForm {
    #[serde(default)]
    form_token: String,
    action: FormAction,
    #[serde(default)]
    device: String,
    #[serde(default)]
    label: String,
}

#[derive(Clone, Copy, Deserialize, PartialEq)]
#[serde(rename_all = "kebab-case")]
enum FormAction {
    Add,
    Replace,
    Rename,
    Revoke,
    SignOut,
}

/// One request of a client that is within its rate.
struct AccountVisit<'a> {
    request: &'a HttpRequest,
    listener: &'a PublicListener,
    sign_in: &'a Arc<SignIn>,
    client: IpAddr,
    pages: AccountPages<'a>,
}

/// Answers a request for `/account`, `/account/sign-in` or `/account/callback`.
pub(super) async fn answer(
    route: Route,
    request: &HttpRequest,
    body: Payload,
    listener: &PublicListener,
) -> HttpResponse {
    let Some(sign_in) = listener.sign_in_at(route) else {
        return response::no_such_page(request, listener);
    };
    let client = match admit(request, listener) {
        Ok(client) => client,
        Err(denial) => return response::refusal(request, listener, &denial).await,
    };
    let pages = AccountPages::new(request, listener);
    let visit = AccountVisit { request, listener, sign_in, client, pages };

    let answered = match (route, request.method()) {
        (Route::SignIn, _) => visit.begin().await,
        (Route::Callback, _) => visit.finish().await,
        (_, &Method::POST) => visit.change(body).await,
        _ => visit.show().await,
    };
    answered.unwrap_or_else(|refusal| visit.pages.refusal(refusal))
}

fn admit(request: &HttpRequest, listener: &PublicListener) -> Result<IpAddr, Denial> {
    let client = listener.client(request).map_err(Denial::UnknownClient)?;
    listener.admit(client).map_err(Denial::TooManyRequests)?;
    Ok(client)
}

impl AccountVisit<'_> {
    async fn show(&self) -> Result<HttpResponse, SignInRefusal> {
        let AccountQuery { label, done, device, name, .. } = self.query();
        let Some(session) = SessionText::find(self.request.headers()) else {
            let remark = (done == Some(FormAction::SignOut)).then_some("signed-out");
            return Ok(self.pages.welcome(StatusCode::OK, remark.as_slice()));
        };
        let form_token = session.form_token();
        let AccountAnswer::Devices(view) = self.ask(AccountRequest::Show(session)).await? else {
            return Err(other_answer());
        };
        let mut revoked = None;
        // Anyone can write the query, so it is only believed as far as the list confirms it.
        let listed = view.devices.iter().find(|listed| listed.name == device);
        let remark = match done {
            Some(FormAction::Rename) => {
                listed.is_some_and(|it| it.label.as_str() == name).then_some("device-renamed")
            }
            Some(FormAction::Revoke) if listed.is_some() => None,
            Some(FormAction::Revoke) => {
                revoked = self.listener.device_verdict(&view.user, &device).await;
                revoked.as_ref().map(|judged| match judged.verdict {
                    Verdict::Out if judged.replaced_by.is_empty() => "device-revoked",
                    Verdict::Out => "device-old-revoked",
                    Verdict::Unchecked => "device-unchecked",
                    Verdict::Open => "device-still-connects",
                })
            }
            Some(FormAction::Add | FormAction::Replace | FormAction::SignOut) | None => None,
        };
        let label = parse_label(&label).unwrap_or_default();
        Ok(self.pages.devices(&view, &form_token, label.as_str(), remark, revoked.as_ref()))
    }

    async fn begin(&self) -> Result<HttpResponse, SignInRefusal> {
        let AccountQuery { label, other, moved, .. } = self.query();
        // The provider leads back to `public_url`, so the cookie must be for that host. Only once,
        // because a proxy may change `Host`.
        if !moved && self.is_at_other_host() {
            let (url, path) = (self.listener.public_url(), Route::SignIn.pattern());
            let query = format!("moved=true&other={other}&label={}", percent::encode(&label));
            return Ok(response::see_other(&format!("{url}{path}?{query}")));
        }

        let mut attempt = SignInAttempt::begin(&label)?;
        attempt.asks_for_account = other;
        let cookies = attempt.cookies(self.request.headers());
        let AccountAnswer::GoTo(provider) = self.ask(AccountRequest::Begin(attempt)).await? else {
            return Err(other_answer());
        };
        Ok(with_cookies(response::see_other(&provider), &cookies))
    }

    fn is_at_other_host(&self) -> bool {
        let header = self.request.headers().get(header::HOST).and_then(|host| host.to_str().ok());
        let host = header.or_else(|| self.request.uri().host());
        host.is_some_and(|host| is_alias(host, self.listener.public_url()))
    }

    async fn finish(&self) -> Result<HttpResponse, SignInRefusal> {
        let callback = Callback::parse(self.request.query_string());
        let callback = callback.ok_or(SignInRefusal::AttemptLost)?;
        if SignInTarget::Test.is_named_by(&callback.state) {
            self.ask(AccountRequest::FinishTest(callback)).await?;
            return Ok(self.pages.test_finished());
        }

        let headers = self.request.headers();
        let Some(attempt) = SignInAttempt::find(headers, SignInTarget::Account, &callback.state)
        else {
            let code = SignInAttempt::last_code(headers).ok_or(SignInRefusal::AttemptLost)?;
            return Ok(self.pages.code(code));
        };
        let removal = attempt.removal();
        let next = self.listener.path_with_label(Route::Account, &attempt.memo);
        let response = match self.ask(AccountRequest::Finish(attempt, callback)).await {
            Ok(AccountAnswer::SignedIn(session)) => {
                with_cookies(response::see_other(&next), &[session.cookie()])
            }
            Ok(AccountAnswer::Refused(refused)) => {
                let code = refused.code().map(SignInAttempt::code_cookie);
                with_cookies(self.pages.refused(&refused), code.as_slice())
            }
            Ok(_) => self.pages.refusal(other_answer()),
            Err(refusal) => self.pages.refusal(refusal),
        };
        Ok(with_cookies(response, &[removal]))
    }

    /// Answers a form. The cookie is `Lax`, which lets other sites of the company's domain send it.
    /// So the form must also come from this origin, and have the session's token.
    async fn change(&self, body: Payload) -> Result<HttpResponse, SignInRefusal> {
        if intent::check(self.request, self.listener.public_url()).is_err() {
            return Ok(self.pages.foreign_form(StatusCode::FORBIDDEN, None));
        }
        let form: AccountForm = match read_form(self.request, body).await {
            Ok(form) => form,
            Err(status) => return Ok(self.pages.foreign_form(status, None)),
        };
        let action = form.action;
        match self.submit(form).await {
            Err(refusal) if action == FormAction::Revoke => Ok(self.pages.not_revoked(refusal)),
            answered => answered,
        }
    }

    async fn submit(&self, form: AccountForm) -> Result<HttpResponse, SignInRefusal> {
        let session = SessionText::find(self.request.headers());
        let session = session.ok_or(SignInRefusal::SessionEnded)?;
        if !session.has_form_token(&form.form_token) {
            // Signing in again, in another tab, outdates the page. Its reader may walk away now.
            let consequence = match form.action {
                FormAction::Revoke => Some("not-revoked"),
                FormAction::SignOut => Some("not-signed-out"),
                FormAction::Add | FormAction::Replace | FormAction::Rename => None,
            };
            return Ok(self.pages.foreign_form(StatusCode::FORBIDDEN, consequence));
        }
        let Ok(label) = parse_label(&form.label) else { return Ok(self.pages.bad_label()) };

        let device = form.device;
        let revoked = format!("revoke&device={}", percent::encode(&device));
        let renamed = format!(
            "rename&device={}&name={}",
            percent::encode(&device),
            percent::encode(label.as_str())
        );
        let (change, done) = match form.action {
            FormAction::Add => (AccountChange::Add { label, replaces: None }, "add"),
            FormAction::Replace => {
                (AccountChange::Add { label, replaces: Some(device) }, "replace")
            }
            FormAction::Rename => (AccountChange::Rename { device, label }, renamed.as_str()),
            FormAction::Revoke => (AccountChange::Revoke { device }, revoked.as_str()),
            FormAction::SignOut => return Ok(self.sign_out(session).await),
        };
        match self.ask(AccountRequest::Change(session, change)).await? {
            AccountAnswer::GoTo(share_page) => Ok(response::see_other(&share_page)),
            AccountAnswer::Done => Ok(self.back_to_account(done)),
            AccountAnswer::SignedIn(_) | AccountAnswer::Devices(_) | AccountAnswer::Refused(_) => {
                Err(other_answer())
            }
        }
    }

    /// The browser forgets the session even if the ledger cannot revoke it now.
    async fn sign_out(&self, session: SessionText) -> HttpResponse {
        if let Err(error) = self.ask(AccountRequest::SignOut(session)).await {
            tracing::debug!(
                %error, "a session was not revoked when its user signed out"
            );
        }
        let mut response = self.back_to_account("sign-out");
        clear_cache(&mut response);
        with_cookies(response, &[SessionText::removal()])
    }

    fn back_to_account(&self, done: &str) -> HttpResponse {
        let page = self.listener.public_path(Route::Account.pattern());
        response::see_other(&format!("{page}?done={done}"))
    }

    async fn ask(&self, request: AccountRequest) -> Result<AccountAnswer, SignInRefusal> {
        self.sign_in.ask(request, self.client).await
    }

    fn query(&self) -> AccountQuery {
        Query::from_query(self.request.query_string()).map(Query::into_inner).unwrap_or_default()
    }
}

/// Returns the name of a device without the characters that a note must not contain. Phones add
/// direction marks to text that is copied, and the user can neither see nor remove them.
fn parse_label(text: &str) -> Result<Note, NoteError> {
    let one_line = text.replace(|c: char| steers(c) && c.is_whitespace(), " ");
    Note::new(one_line.replace(steers, "").trim())
}

fn with_cookies(mut response: HttpResponse, cookies: &[Cookie<'static>]) -> HttpResponse {
    for cookie in cookies {
        set_cookie(&mut response, cookie);
    }
    response
}

fn other_answer() -> SignInRefusal {
    SignInRefusal::Unavailable("a node has answered another request".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_loses_its_direction_marks_and_is_refused_only_for_its_length() {
        for (text, label) in [
            ("\u{200f} phone\u{200e}", "phone"),
            ("\u{2068}Mira\u{2069}'s\tiPad", "Mira's iPad"),
            // Persian needs the zero-width non-joiner.
            ("\u{644}\u{67e}\u{200c}\u{62a}", "\u{644}\u{67e}\u{200c}\u{62a}"),
        ] {
            assert_eq!(parse_label(text).unwrap().as_str(), label);
        }
        assert_eq!(parse_label(&"x".repeat(201)), Err(NoteError::TooLong(201)));
    }
}
