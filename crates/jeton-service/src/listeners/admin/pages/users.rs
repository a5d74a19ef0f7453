//! `/users`: the list of users, with a search.

use std::str::FromStr;

use actix_web::http::StatusCode;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use askama::Template;
use jeton_core::text::counted;
use serde::Deserialize;

use super::error::PageError;
use super::frame::Frame;
use super::link::HasPage as _;
use super::link::{USERS, link};
use super::link_form::LinkForm;
use super::query::{parse_choice, parse_optional, parse_query};
use super::response::html;
use super::rows::{LastConnection, ProblemRow, ROWS, UserRow};
use crate::base::share::Language;
use crate::listeners::admin::AdminListener;
use crate::people::{People, Person};

/// How long a user must not have been seen to count as idle.
const IDLE_S: u64 = 90 * 86_400;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct UsersPageQuery {
    /// A part of the name.
    q: String,
    state: String,
    /// The last user of the previous page.
    after: String,
}

/// Which users the page shows.
#[derive(Clone, Copy, Default, Eq, PartialEq)]
pub(super) enum ShownUsers {
    #[default]
    All,
    Connected,
    Invited,
    Leaving,
    Idle,
    Blocked,
}

#[derive(Template)]
#[template(path = "admin/users.html")]
struct UsersPage<'a> {
    frame: Frame,
    q: &'a str,
    rows: Vec<UserRow>,
    /// The number of users that match, with the unit.
    matching: String,
    is_first: bool,
    first: String,
    next: Option<String>,
    filter: ShownUsers,
    is_filtered: bool,
    problems: Vec<ProblemRow>,
    form: LinkForm,
}

pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, PageError> {
    let frame = Frame::enter(&request, &listener, USERS)?;
    let query: UsersPageQuery = parse_query(&request)?;
    let filter: ShownUsers = parse_optional(&query.state, "state", USERS)?.unwrap_or_default();
    let part = query.q.trim().to_lowercase();

    // A search runs at each keystroke, so it does not wait for the VPN servers.
    let people = if part.is_empty() {
        listener.service.people_live().await?
    } else {
        listener.service.people().await?
    };
    let has_part = |person: &&Person| person.name.as_str().to_lowercase().contains(&part);
    let mut users: Vec<_> = filter.select(&people).filter(has_part).collect();
    let total = users.len();
    users.retain(|person| person.name.as_str() > query.after.as_str());
    let has_more = users.len() > ROWS;
    users.truncate(ROWS);

    let faults = listener.service.access_faults(&people).await;
    let last = if has_more { users.last() } else { None };
    let page = UsersPage {
        q: &query.q,
        rows: UserRow::load(&listener, &people, &users, &faults, &frame).await,
        matching: counted(total, "user"),
        is_first: query.after.is_empty(),
        first: query.link(""),
        next: last.map(|person| query.link(person.name.as_str())),
        filter,
        is_filtered: !part.is_empty() || filter != ShownUsers::All || !query.after.is_empty(),
        problems: ProblemRow::pki_doubts(&people),
        form: LinkForm::new(&listener),
        frame,
    };
    Ok(html(StatusCode::OK, &page)?)
}

impl UsersPageQuery {
    fn link(&self, after: &str) -> String {
        link(USERS.path, &[("q", &self.q), ("state", &self.state), ("after", after)])
    }
}

impl ShownUsers {
    const ALL: [Self; 6] =
        [Self::All, Self::Connected, Self::Invited, Self::Leaving, Self::Idle, Self::Blocked];

    const fn as_str(self) -> &'static str {
        match self {
            Self::All => "all",
            Self::Connected => "connected",
            Self::Invited => "invited",
            Self::Leaving => "leaving",
            Self::Idle => "idle",
            Self::Blocked => "blocked",
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Self::All => "All",
            Self::Connected => "Connected",
            Self::Invited => "Invited",
            Self::Leaving => "With a last day",
            Self::Idle => "Not seen for 90 days",
            Self::Blocked => "Blocked",
        }
    }

    /// Returns the address of the page with these users.
    pub(super) fn address(self) -> String {
        link(USERS.path, &[("state", self.as_str())])
    }

    pub(super) fn select(self, people: &People) -> impl Iterator<Item = &Person> {
        people.users().filter(move |person| match self {
            Self::All => true,
            Self::Connected => person.is_connected,
            Self::Invited => person.is_invited(),
            Self::Leaving => person.has_access(people.now) && person.until().is_some(),
            Self::Idle => people.is_idle(person, IDLE_S),
            Self::Blocked => person.is_blocked,
        })
    }
}

impl FromStr for ShownUsers {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        parse_choice(word, &Self::ALL, Self::as_str)
    }
}
