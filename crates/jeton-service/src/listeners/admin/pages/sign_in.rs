//! Signing in with an admin token, and signing out.
//!
//! - `GET /sign-in`: the form. The link that `jeton admin-link` prints leads here with the token in
//!   the fragment, which browsers do not send. The module `jeton.js` moves it into the form.
//! - `POST /sign-in`: exchanges the token for a session cookie
//! - `POST /sign-out`: ends the session

use actix_web::http::StatusCode;
use actix_web::web::{Data, Payload};
use actix_web::{HttpRequest, HttpResponse};
use askama::Template;
use jeton_core::os::random;
use jeton_core::token::{TimeError, UnixSeconds, pasted};
use jeton_mint::time::Moment;
use jeton_net::http_server::body::read_form;
use jeton_net::web_security::clear_cache;
use serde::Deserialize;

use super::error::PageError;
use super::link::{FIRST, PROVIDER, SIGN_IN, link, own_address};
use super::query::parse_query;
use super::response::{html, see_other};
use crate::listeners::admin::cookies::CookieForm;
use crate::listeners::admin::listener::TokenFault;
use crate::listeners::admin::same_origin::{self, Sender};
use crate::listeners::admin::{AdminError, AdminListener};

/// The fragment of redirects. Without one, a browser keeps the fragment of the address that was
/// redirected, which may be a token.
const TOP: &str = "#top";

/// Like [`TOP`], but makes the module show who is signed in already.
const ALREADY: &str = "#signed-in";

/// A query parameter of the page that a sign-in leads to. If it is there without a session, the
/// browser did not keep the cookie.
const SIGNED_IN: &str = "signed-in";

#[derive(Template)]
#[template(path = "admin/sign_in.html")]
struct SignInPage<'a> {
    /// The address that a sign-in leads to.
    next: &'a str,
    /// The address at which a company account signs in, if that is possible here.
    provider: Option<String>,
    problem: Option<SignInProblem>,
}

/// Why the form is shown with a message.
pub(super) struct SignInProblem {
    title: &'static str,
    text: String,
    /// The company account that was refused.
    pub(super) account: Option<String>,
    /// The address at which another company account signs in.
    pub(super) other_account: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct SignInQuery {
    pub(super) next: String,
    why: String,
    /// Whether the person wants to sign in with another company account.
    pub(super) other: bool,
}

#[derive(Deserialize)]
pub(super) struct StartQuery {
    #[serde(default)]
    next: String,
    #[serde(rename = "signed-in")]
    signed_in: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct SignInForm {
    token: String,
    #[serde(default)]
    next: String,
}

/// `GET /`: a sign-in leads here, and so does the bare address.
pub(super) async fn start(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, PageError> {
    let query: StartQuery = parse_query(&request)?;
    let next = own_address(&query.next).unwrap_or_default();
    let why = match listener.enter_to_look(&request) {
        Ok(_) => return Ok(redirect(next, TOP)),
        Err(_) if query.signed_in.is_some() => "cookie",
        Err(_) => "",
    };
    Ok(see_other(&link(SIGN_IN, &[("next", next), ("why", why)])))
}

/// `GET /sign-in`.
pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, PageError> {
    let query: SignInQuery = parse_query(&request)?;
    let next = own_address(&query.next).unwrap_or_default();
    if listener.enter_to_look(&request).is_ok() {
        return Ok(redirect(next, ALREADY));
    }
    let problem = match query.why.as_str() {
        "cookie" => Some(SignInProblem::cookie()),
        "ended" => Some(SignInProblem::ended()),
        _ => None,
    };
    form_page(&listener, StatusCode::OK, next, problem)
}

/// `POST /sign-in`. Rejects cross-site requests, which could sign a user in with the token of
/// another.
pub(super) async fn submit(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: Payload,
) -> Result<HttpResponse, PageError> {
    if same_origin::sender(request.headers()) == Sender::Other {
        return Err(AdminError::CrossSite.into());
    }
    let form = match read_form::<SignInForm>(&request, body.into_inner()).await {
        Ok(form) => form,
        Err(status) => {
            let problem = Some(SignInProblem::form(status));
            return form_page(&listener, status, "", problem);
        }
    };
    let next = own_address(&form.next).unwrap_or_default();
    let (status, problem) = match listener.sign_in(&request, &token_in(&form.token)) {
        Ok((viewer, session)) => {
            let now = listener.service.now();
            let cookie = listener.sessions.open(session, &request, now, random::bytes)?;
            viewer.did("signed in");
            let mut response = see_other(&after_sign_in(next));
            CookieForm::of(&request).set(&mut response, cookie);
            return Ok(response);
        }
        Err(TokenFault::Ledger(error)) => return Err(PageError::Listener(error.into())),
        Err(fault) => {
            (StatusCode::UNAUTHORIZED, SignInProblem::from_fault(&fault, listener.service.now()))
        }
    };
    form_page(&listener, status, next, Some(problem))
}

/// `POST /sign-out`.
pub(super) async fn sign_out(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, PageError> {
    if same_origin::sender(request.headers()) != Sender::Own {
        return Err(AdminError::CrossSite.into());
    }
    // A bearer token has no session to end, and could fill the audit log.
    if listener.sessions.find(&request, listener.service.now()).is_some()
        && let Ok(viewer) = listener.enter_to_look(&request)
    {
        viewer.did("signed out");
    }
    let mut response = see_other(SIGN_IN);
    listener.sessions.end(&request, &mut response);
    clear_cache(&mut response);
    Ok(response)
}

/// Redirects a signed-in user to the requested page.
fn redirect(next: &str, fragment: &str) -> HttpResponse {
    let address = if next.is_empty() { FIRST.path } else { next };
    see_other(&format!("{address}{fragment}"))
}

/// Returns the address that checks the new session's cookie, and leads to `next`.
pub(super) fn after_sign_in(next: &str) -> String {
    link("/", &[("next", next), (SIGNED_IN, "1")]) + TOP
}

/// Responds with the form.
pub(super) fn form_page(
    listener: &AdminListener,
    status: StatusCode,
    next: &str,
    problem: Option<SignInProblem>,
) -> Result<HttpResponse, PageError> {
    let provider =
        listener.service.sign_in.admits_operators().then(|| link(PROVIDER, &[("next", next)]));
    Ok(html(status, &SignInPage { next, provider, problem })?)
}

/// Returns the token in the pasted text, or else the text, which the sign-in refuses.
fn token_in(text: &str) -> String {
    pasted::find(text).map_or_else(|_| text.trim().to_owned(), |link| link.token)
}

impl SignInProblem {
    pub(super) fn new(title: &'static str, text: impl Into<String>) -> Self {
        Self { title, text: text.into(), account: None, other_account: None }
    }

    fn cookie() -> Self {
        Self::new(
            "Your browser did not keep the session",
            "The token is valid, but this browser has cookies turned off, or this address needs \
             https. Plain http works only for 127.0.0.1 and localhost.",
        )
    }

    /// The form is malformed or incomplete.
    fn form(status: StatusCode) -> Self {
        if status == StatusCode::PAYLOAD_TOO_LARGE {
            return Self::new(
                "This is too long for an admin token",
                "Paste only the link that `jeton admin-link` printed.",
            );
        }
        Self::new("The form was incomplete", "Try again.")
    }

    fn ended() -> Self {
        Self::new("Your session has ended", "Sign in again to continue where you were.")
    }

    fn from_fault(fault: &TokenFault, now: UnixSeconds) -> Self {
        match fault {
            TokenFault::Unverified => Self::new(
                "jeton does not accept this admin token",
                "It may have been copied incompletely, or jeton does not trust the key that \
                 signed it.",
            ),
            TokenFault::Profile => Self::new(
                "This is a profile link",
                "It downloads a VPN profile. To sign in here, use an admin token.",
            ),
            TokenFault::Time(TimeError::Expired(at)) => {
                let Moment { date, relative, .. } = Moment::end(*at, now);
                Self::new(
                    "This admin token has expired",
                    format!("It expired {relative}, on {date}."),
                )
            }
            TokenFault::Time(TimeError::NotYet(at)) => {
                let Moment { date, .. } = Moment::beginning(*at, now);
                Self::new(
                    "This admin token is not valid yet",
                    format!(
                        "It becomes valid on {date}. If it was just minted, compare the clocks."
                    ),
                )
            }
            TokenFault::Network => Self::new(
                "This admin token is not valid from your network",
                "It is restricted to another network.",
            ),
            TokenFault::BeforeLedger => {
                Self::new("This admin token is older than the ledger", "Ask for a new one.")
            }
            TokenFault::Revoked => Self::new("This admin token was revoked", "Ask for a new one."),
            TokenFault::Ledger(error) => Self::new("Try again later", error.to_string()),
        }
    }
}
