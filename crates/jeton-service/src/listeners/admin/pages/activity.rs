//! `/activity`: recent events on this node, in plain words.

use actix_web::http::StatusCode;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use askama::Template;
use jeton_access::activity::{Event, EventFilter};
use jeton_api::json::activity::EventName;
use jeton_core::text::counted;
use jeton_core::token::UserName;
use jeton_mint::time::Moment;
use serde::Deserialize;

use super::error::PageError;
use super::event_text::EventText;
use super::frame::Frame;
use super::link::{ACTIVITY, link};
use super::listing::{Listing, SortColumn, SortValue};
use super::query::{parse_optional, parse_query};
use super::response::html;
use super::search::SearchedRow;
use crate::listeners::admin::AdminListener;

const COLUMNS: [SortColumn<Event>; 3] = [
    // The events come newest first, also within a second.
    SortColumn::descending("when", |_: &Event| SortValue::Number(0)),
    SortColumn::ascending("event", |event: &Event| {
        SortValue::from_text(event_name(event.kind.name()))
    }),
    SortColumn::ascending("user", |event: &Event| {
        SortValue::from_text(event.kind.user().map_or("", UserName::as_str))
    }),
];

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct ActivityPageQuery {
    user: String,
    event: String,
}

#[derive(Template)]
#[template(path = "admin/activity.html")]
struct ActivityPage<'a> {
    frame: Frame,
    query: &'a ActivityPageQuery,
    listing: Listing,
    /// Set if only the events of one user are shown.
    user: Option<UserName>,
    events: Vec<(&'static str, &'static str)>,
    rows: Vec<EventRow>,
    /// The number of events that match, with the unit.
    total: String,
    is_filtered: bool,
}

struct EventRow {
    at: Moment,
    event: &'static str,
    event_name: &'static str,
    /// The address of the user's events, and the user.
    user: Option<(String, String)>,
    text: EventText,
    left_out: u64,
    client: Option<String>,
}

pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, PageError> {
    let frame = Frame::enter(&request, &listener, ACTIVITY)?;
    let query: ActivityPageQuery = parse_query(&request)?;
    let filter = query.to_filter()?;
    let mut listing = Listing::new(&request, ACTIVITY, &COLUMNS)?
        .with_choice("event", &query.event)
        .with_scope("user", &query.user);

    let mut events = listener.recent_events(frame.role, usize::MAX, &filter);
    events.retain(|event| listing.search.finds(|| searched(event, &frame)));
    let shown = listing.arrange(&COLUMNS, events.iter().collect());

    let has_sign_in = listener.service.sign_in.settings().is_some();
    let applies = |name: &EventName| {
        *name != EventName::Account || has_sign_in || filter.event == Some(*name)
    };
    let page = ActivityPage {
        query: &query,
        events: EventName::ALL.into_iter().filter(applies).map(filter_option).collect(),
        rows: shown.into_iter().map(|event| EventRow::new(event, &frame)).collect(),
        total: counted(events.len(), "event"),
        is_filtered: listing.is_narrowed() || filter != EventFilter::default(),
        user: filter.user,
        listing,
        frame,
    };
    Ok(html(StatusCode::OK, &page)?)
}

impl ActivityPageQuery {
    fn to_filter(&self) -> Result<EventFilter, PageError> {
        Ok(EventFilter {
            user: parse_optional(&self.user, "user", ACTIVITY)?,
            event: parse_optional(&self.event, "event", ACTIVITY)?,
        })
    }
}

impl EventRow {
    fn new(event: &Event, frame: &Frame) -> Self {
        let user = event.kind.user();
        Self {
            at: Moment::event(event.at, frame.now),
            event: event.kind.name().as_str(),
            event_name: event_name(event.kind.name()),
            user: user
                .map(|user| (link(ACTIVITY.path, &[("user", user.as_str())]), user.to_string())),
            text: EventText::new(event, frame),
            left_out: event.left_out,
            client: event.client.map(|client| client.to_string()),
        }
    }
}

fn searched(event: &Event, frame: &Frame) -> SearchedRow {
    let names = [event.kind.user(), event.kind.operator()].into_iter().flatten();
    let mut texts: Vec<_> = names.map(|name| name.as_str().to_owned()).collect();
    let EventText { sentence, detail, link } = EventText::new(event, frame);
    texts.push(sentence);
    texts.extend(detail);
    texts.extend(event.client.map(|client| client.to_string()));
    let ids = Vec::from_iter(link.map(|id| id.to_string()));
    SearchedRow { texts, ids }
}

const fn event_name(event: EventName) -> &'static str {
    match event {
        EventName::Viewed => "Viewed",
        EventName::Delivered => "Downloaded",
        EventName::Refused => "Refused",
        EventName::Operation => "Admin",
        EventName::Account => "Self-service",
    }
}

/// Returns the value and the text of an option of the event filter.
const fn filter_option(event: EventName) -> (&'static str, &'static str) {
    (event.as_str(), event_name(event))
}
