//! `/users`: the list of users.

use std::str::FromStr;

use actix_web::http::StatusCode;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use askama::Template;
use jeton_access::access::TunnelLists;
use jeton_access::people::{People, Person};
use jeton_api::texts::share::Language;
use jeton_core::text::counted;
use jeton_ledger::State;
use serde::Deserialize;

use super::error::PageError;
use super::frame::Frame;
use super::link::{HasPage as _, USERS, link};
use super::link_form::LinkForm;
use super::listing::{Listing, SortColumn, SortValue};
use super::query::{parse_choice, parse_optional, parse_query};
use super::response::html;
use super::rows::{LastConnection, ProblemRow, UserRow, visible_email};
use super::search::SearchedRow;
use crate::listeners::admin::AdminListener;

/// How long a user must not have been seen to count as idle.
const IDLE_S: u64 = 90 * 86_400;

const COLUMNS: [SortColumn<Person>; 3] = [
    SortColumn::ascending("user", |person: &Person| SortValue::from_text(person.name.as_str())),
    SortColumn::descending("devices", |person: &Person| {
        SortValue::Number(person.working_devices().count().try_into().unwrap_or(u64::MAX))
    }),
    SortColumn::descending("seen", |person: &Person| {
        LastConnection::sort_value(person.is_connected, person.last_seen)
    }),
];

#[derive(Default, Deserialize)]
#[serde(default)]
struct UsersPageQuery {
    state: String,
}

/// Which users the page shows.
#[derive(Clone, Copy, Default, Eq, PartialEq)]
pub(super) enum ShownUsers {
    #[default]
    All,
    Connected,
    Invited,
    NotEmailed,
    Leaving,
    Left,
    Idle,
    Blocked,
}

#[derive(Template)]
#[template(path = "admin/users.html")]
struct UsersPage {
    frame: Frame,
    listing: Listing,
    rows: Vec<UserRow>,
    /// The number of users that match, with the unit.
    matching: String,
    filter: ShownUsers,
    is_filtered: bool,
    /// For how many users the email with a link has failed.
    not_emailed: usize,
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
    let mut listing = Listing::new(&request, USERS, &COLUMNS)?.with_choice("state", &query.state);

    // A search runs at each keystroke, so it does not wait for the VPN servers.
    let people = if listing.search.is_empty() {
        listener.service.people_live().await?
    } else {
        listener.service.people().await?
    };
    let state = listener.service.ledger.copy().state;
    let is_found = |person: &&Person| listing.search.finds(|| searched(person, &state, &frame));
    let users: Vec<_> = filter.select(&people, &state).filter(is_found).collect();
    let matching = counted(users.len(), "user");
    let users = listing.arrange(&COLUMNS, users);

    let faults = listener.service.access.problems(&people, TunnelLists::Fresh).await;
    let page = UsersPage {
        rows: UserRow::load(&listener, &people, &users, &faults, &frame).await,
        matching,
        filter,
        is_filtered: listing.is_narrowed() || filter != ShownUsers::All,
        not_emailed: ShownUsers::NotEmailed.select(&people, &state).count(),
        problems: ProblemRow::pki_doubts(&people),
        form: LinkForm::new(&listener),
        listing,
        frame,
    };
    Ok(html(StatusCode::OK, &page)?)
}

fn searched(person: &Person, state: &State, frame: &Frame) -> SearchedRow {
    let mut texts = vec![person.name.as_str().to_owned(), visible_email(person, frame)];
    // An address is stored only once an email to it has been sent.
    let failed = person.failed_email(state, frame.now).filter(|_| frame.is_operator());
    texts.extend(failed.map(|email| email.to.to_string()));
    let links = person.links.iter().map(|link| link.token.record.token.nonce.to_string());
    let mut ids: Vec<_> = links.collect();
    for device in &person.devices {
        texts.extend(device.older_common_name().map(str::to_owned));
        texts.extend(device.older.file_name.clone());
        // The end of a name is random, so a few letters of it must not match.
        let name = device.name();
        ids.extend(name.rsplit_once('.').map(|(_, digits)| digits.to_owned()));
        ids.push(name);
        ids.extend(device.older_common_name().map(str::to_owned));
    }
    SearchedRow { texts, ids }
}

impl ShownUsers {
    const ALL: [Self; 8] = [
        Self::All,
        Self::Connected,
        Self::Invited,
        Self::NotEmailed,
        Self::Leaving,
        Self::Left,
        Self::Idle,
        Self::Blocked,
    ];

    const fn as_str(self) -> &'static str {
        match self {
            Self::All => "all",
            Self::Connected => "connected",
            Self::Invited => "invited",
            Self::NotEmailed => "not-emailed",
            Self::Leaving => "leaving",
            Self::Left => "left",
            Self::Idle => "idle",
            Self::Blocked => "blocked",
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Self::All => "All",
            Self::Connected => "Connected",
            Self::Invited => "Invited",
            Self::NotEmailed => "Email failed",
            Self::Leaving => "With a last day",
            Self::Left => "Past the last day",
            Self::Idle => "Not seen for 90 days",
            Self::Blocked => "Blocked",
        }
    }

    /// Returns the address of the page with these users.
    pub(super) fn address(self) -> String {
        link(USERS.path, &[("state", self.as_str())])
    }

    pub(super) fn select<'a>(
        self,
        people: &'a People,
        state: &'a State,
    ) -> impl Iterator<Item = &'a Person> {
        people.users().filter(move |person| match self {
            Self::All => true,
            Self::Connected => person.is_connected,
            Self::Invited => person.is_invited(),
            Self::NotEmailed => person.failed_email(state, people.now).is_some(),
            Self::Leaving => person.has_access(people.now) && person.until().is_some(),
            Self::Left => person.until().is_some_and(|until| until <= people.now),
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

#[cfg(test)]
mod tests {
    use jeton_access::people::test_support::{Office, day, user};
    use jeton_ledger::RegistryChange;

    use super::*;

    #[test]
    fn a_last_day_moves_its_user_from_leaving_to_left() {
        let mut office = Office::new();
        office.register(RegistryChange::SetLastDay { user: user("gus"), until: Some(day(9)) });
        for (today, expected) in [(8, [1, 0]), (9, [0, 1])] {
            office.now = day(today);
            let people = office.view();
            let counts = [ShownUsers::Leaving, ShownUsers::Left]
                .map(|it| it.select(&people, &office.state).count());
            assert_eq!(counts, expected, "{today}");
        }
    }
}
