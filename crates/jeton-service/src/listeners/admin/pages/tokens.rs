//! `/tokens`: the links in the ledger.

use actix_web::http::StatusCode;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use askama::Template;
use jeton_api::json::tokens::TokenInfo;
use jeton_api::texts::humanize::Titled as _;
use jeton_api::texts::share::Language;
use jeton_core::text::counted;
use jeton_core::token::{Batch, ProfileKind, UserName};
use jeton_ledger::{LinkRefusal, ListedToken, StateFilter, TokenPage, TokenQuery};
use serde::Deserialize;

use super::error::PageError;
use super::frame::Frame;
use super::link::{DEVICES, HasPage as _, TOKENS, link};
use super::link_form::LinkForm;
use super::listing::{Listing, SortColumn, SortValue};
use super::query::{parse_optional, parse_query};
use super::response::html;
use super::rows::Badge;
use super::search::SearchedRow;
use super::shown_links::ShownLinks;
use crate::listeners::admin::AdminListener;

/// The most links that are counted and sorted: those that expire first. A search looks at all.
const LISTED_MAX: usize = 100_000;

const COLUMNS: [SortColumn<ListedToken>; 5] = [
    SortColumn::ascending("expires", |link: &ListedToken| {
        SortValue::Number(link.answer.ends_at.get())
    }),
    SortColumn::ascending("user", |link: &ListedToken| {
        SortValue::from_text(link.token.record.user.as_str())
    }),
    SortColumn::ascending("state", |link: &ListedToken| {
        SortValue::from_text(link.answer.refusal.map_or(link.state.as_str(), LinkRefusal::as_str))
    }),
    SortColumn::descending("uses", |link: &ListedToken| {
        SortValue::Number(link.token.uses_left().map_or(u64::MAX, u64::from))
    }),
    SortColumn::ascending("note", |link: &ListedToken| {
        SortValue::from_text(link.token.note.as_str())
    }),
];

/// The query. Forms send empty values, which mean the default.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct TokensPageQuery {
    user: String,
    profile_type: String,
    state: String,
    batch: String,
}

#[derive(Template)]
#[template(path = "admin/tokens.html")]
struct TokensPage<'a> {
    frame: Frame,
    form: LinkForm,
    query: &'a TokensPageQuery,
    shown: ShownLinks,
    listing: Listing,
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
    /// Whether each download creates a device.
    has_devices: bool,
}

pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, PageError> {
    let frame = Frame::enter(&request, &listener, TOKENS)?;
    let query: TokensPageQuery = parse_query(&request)?;
    let shown: ShownLinks = parse_optional(&query.state, "state", TOKENS)?.unwrap_or_default();
    let filter = query.to_token_query(shown)?;
    let mut listing = Listing::new(&request, TOKENS, &COLUMNS)?
        .with_choice("profile_type", &query.profile_type)
        .with_choice("state", &query.state)
        .with_scope("user", &query.user)
        .with_scope("batch", &query.batch);

    let is_found = |link: &ListedToken| listing.search.finds(|| searched(link, &frame));
    let is_shown = |link: &ListedToken| shown.contains(link) && is_found(link);
    let listed = TokenQuery { limit: LISTED_MAX, ..filter.clone() };
    let TokenPage { tokens: found, next } = listener.service.tokens_where(listed, is_shown).await;
    let in_other_state = if found.is_empty() {
        let every = TokenQuery { state: StateFilter::All, limit: 1, ..filter.clone() };
        listener.service.tokens_where(every, is_found).await.tokens
    } else {
        Vec::new()
    };
    let mut known = found.iter().chain(&in_other_state).map(|link| &link.token.record);

    // A user without links in the ledger may have links that were minted offline.
    let is_known = |user: &UserName| {
        !found.is_empty()
            || !in_other_state.is_empty()
            || listener.service.ledger.autologin_users().contains(user)
            || listener.service.redeemer.profiles.lists_user(user).unwrap_or(false)
    };
    let batch = filter.batch.or_else(|| listing.q.trim().parse().ok()).filter(|batch| {
        frame.is_operator() && known.any(|record| record.token.nonce.batch() == *batch)
    });
    let links = listing.arrange(&COLUMNS, found.iter().collect());
    let total = counted(found.len(), "link");
    let page = TokensPage {
        is_filtered: listing.is_narrowed() || filter != TokenQuery::default(),
        every_state: (!in_other_state.is_empty()).then(|| listing.choosing("state", "all")),
        revocable: filter.user.clone().filter(|user| frame.is_operator() && is_known(user)),
        revocable_batch: batch,
        links: links.into_iter().map(|it| TokenInfo::from_listed(it.clone(), frame.role)).collect(),
        total: if next.is_some() { format!("The first {total} to expire") } else { total },
        has_devices: listener.service.ledger.copy().state.downloads().iter().next().is_some(),
        form: LinkForm::new(&listener),
        user: filter.user,
        query: &query,
        shown,
        listing,
        frame,
    };
    Ok(html(StatusCode::OK, &page)?)
}

fn placeholder(frame: &Frame) -> &'static str {
    if frame.is_operator() { "Name, email, note or ID" } else { "Name, note or ID" }
}

fn searched(link: &ListedToken, frame: &Frame) -> SearchedRow {
    let record = &link.token.record;
    let nonce = record.token.nonce;
    let mut texts = vec![record.user.as_str().to_owned(), link.token.note.as_str().to_owned()];
    texts.extend(link.email.iter().filter(|_| frame.is_operator()).map(|it| it.to.to_string()));
    SearchedRow { texts, ids: vec![nonce.to_string(), nonce.batch().to_string()] }
}

impl TokensPageQuery {
    fn to_token_query(&self, shown: ShownLinks) -> Result<TokenQuery, PageError> {
        Ok(TokenQuery {
            user: parse_optional(&self.user, "user", TOKENS)?,
            kind: parse_optional(&self.profile_type, "profile type", TOKENS)?,
            state: shown.to_state_filter(),
            batch: parse_optional(&self.batch, "batch", TOKENS)?,
            ..TokenQuery::default()
        })
    }
}

/// Returns the address of the devices that were downloaded with the link.
pub(super) fn devices_address(info: &TokenInfo) -> String {
    link(DEVICES.path, &[("state", "all"), ("token", &info.id.to_string())])
}

pub(super) fn link_badge(info: &TokenInfo) -> Badge {
    let state = ShownLinks::of(info.state, info.refusal);
    Badge { class: state.as_str(), text: state.name() }
}
