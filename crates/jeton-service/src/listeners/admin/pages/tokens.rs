//! `/tokens`: the links in the ledger, ordered by expiry.

use actix_web::http::StatusCode;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use askama::Template;
use jeton_core::text::counted;
use jeton_core::token::{Batch, ProfileKind, UserName};
use jeton_ledger::{StateFilter, TokenPage, TokenQuery, TokenState};
use serde::Deserialize;

use super::error::PageError;
use super::frame::Frame;
use super::link::HasPage as _;
use super::link::{DEVICES, TOKENS, link};
use super::query::{parse_optional, parse_query};
use super::response::html;
use crate::base::api::tokens::TokenInfo;
use crate::base::humanize::Titled as _;
use crate::listeners::admin::AdminListener;

/// The most links that are counted.
const COUNTED_MAX: usize = 10_000;

/// The query. Forms send empty values, which mean the default.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct TokensPageQuery {
    user: String,
    profile_type: String,
    state: String,
    batch: String,
    after: String,
}

#[derive(Template)]
#[template(path = "admin/tokens.html")]
struct TokensPage<'a> {
    frame: Frame,
    query: &'a TokensPageQuery,
    /// Set if only the links of one user are shown.
    user: Option<UserName>,
    links: Vec<TokenInfo>,
    /// The number of links that match, with the unit.
    total: String,
    is_filtered: bool,
    /// The address of the list with all states, if only that has matches.
    every_state: Option<String>,
    /// The user whose links can be revoked all at once. The node must know the user.
    revocable: Option<UserName>,
    /// The batch whose links can be revoked all at once. It must have links here.
    revocable_batch: Option<Batch>,
    first: String,
    next: Option<String>,
    /// Whether each download creates a device.
    has_devices: bool,
}

pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, PageError> {
    let frame = Frame::enter(&request, &listener, TOKENS)?;
    let query: TokensPageQuery = parse_query(&request)?;
    let filter = query.to_token_query()?;
    let list = listener.service.tokens(filter.clone()).await;
    let whole = TokenQuery { after: None, limit: COUNTED_MAX, ..filter.clone() };
    let is_whole = filter.after.is_none() && list.next.is_none();
    let whole = if is_whole { list.clone() } else { listener.service.tokens(whole).await };
    let is_empty = whole.tokens.is_empty();
    let every = TokenQuery { state: StateFilter::All, after: None, limit: 1, ..filter.clone() };
    let has_more = is_empty && !listener.service.tokens(every).await.tokens.is_empty();
    // A user without links in the ledger may have links that were minted offline.
    let is_known = |user: &UserName| {
        !is_empty
            || has_more
            || listener.service.ledger.autologin_users().contains(user)
            || listener.service.profiles.users().is_ok_and(|users| users.contains(user))
    };
    let page = TokensPage {
        first: query.link(&query.state, ""),
        next: list.next.map(|next| query.link(&query.state, &next.to_string())),
        is_filtered: TokenQuery { after: None, ..filter.clone() } != TokenQuery::default(),
        every_state: has_more.then(|| query.link("all", "")),
        revocable: filter.user.clone().filter(|user| frame.is_operator() && is_known(user)),
        revocable_batch: if frame.is_operator() && (!is_empty || has_more) {
            filter.batch
        } else {
            None
        },
        frame,
        user: filter.user,
        query: &query,
        links: list.tokens.into_iter().map(TokenInfo::from_listed).collect(),
        total: total(&whole),
        has_devices: listener.service.ledger.copy().state.downloads().iter().next().is_some(),
    };
    Ok(html(StatusCode::OK, &page)?)
}

impl TokensPageQuery {
    fn to_token_query(&self) -> Result<TokenQuery, PageError> {
        Ok(TokenQuery {
            user: parse_optional(&self.user, "user", TOKENS)?,
            kind: parse_optional(&self.profile_type, "profile kind", TOKENS)?,
            state: parse_optional(&self.state, "state", TOKENS)?.unwrap_or_default(),
            batch: parse_optional(&self.batch, "batch", TOKENS)?,
            after: parse_optional(&self.after, "list position", TOKENS)?,
            ..TokenQuery::default()
        })
    }

    fn link(&self, state: &str, after: &str) -> String {
        let Self { user, profile_type, state: _, batch, after: _ } = self;
        let query = [
            ("user", user.as_str()),
            ("profile_type", profile_type),
            ("state", state),
            ("batch", batch),
            ("after", after),
        ];
        link(TOKENS.path, &query)
    }

    fn states(&self) -> impl Iterator<Item = (&'static str, &'static str, bool)> {
        let selected = if self.state.is_empty() { "live" } else { &self.state };
        StateFilter::ALL.into_iter().map(move |filter| {
            let name = match filter {
                StateFilter::Live => "Live",
                StateFilter::Only(state) => state.title(),
                StateFilter::All => "All",
            };
            (filter.as_str(), name, filter.as_str() == selected)
        })
    }
}

impl TokenInfo {
    /// Returns the address of the devices that were downloaded with the link.
    pub(super) fn devices(&self) -> String {
        link(DEVICES.path, &[("state", "all"), ("token", &self.id.to_string())])
    }

    pub(super) const fn is_over(&self) -> bool {
        matches!(self.state, TokenState::Revoked | TokenState::UsedUp)
    }
}

/// Returns the number of links, with the unit.
fn total(list: &TokenPage) -> String {
    let links = counted(list.tokens.len(), "link");
    if list.next.is_some() { format!("more than {links}") } else { links }
}
