//! `/activity`: recent events on this node, in plain words.

use actix_web::http::StatusCode;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use askama::Template;
use jeton_core::text::counted;
use jeton_core::text::plain_text::without_steering;
use jeton_core::token::{AdminRole, UserName};
use serde::Deserialize;

use super::error::PageError;
use super::frame::Frame;
use super::link::{ACTIVITY, link};
use super::listing::{Listing, SortColumn, SortValue};
use super::query::{parse_optional, parse_query};
use super::response::html;
use super::search::SearchedRow;
use crate::activity::{Event, EventFilter, EventKind, EventName, Reason, TokenSeen};
use crate::listeners::admin::AdminListener;
use crate::texts::humanize::Moment;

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
    text: String,
    left_out: u64,
    /// The ID of the link.
    id: Option<String>,
    /// Who has made a change.
    operator: Option<(String, AdminRole)>,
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
            text: describe(event, frame),
            left_out: event.left_out,
            id: event.kind.token().map(|token| token.id.nonce.to_string()),
            operator: if let EventKind::Operation { operator, role, .. } = &event.kind {
                Some((operator.to_string(), *role))
            } else {
                None
            },
            client: event.client.map(|client| client.to_string()),
        }
    }
}

fn searched(event: &Event, frame: &Frame) -> SearchedRow {
    let names = [event.kind.user(), event.kind.operator()].into_iter().flatten();
    let mut texts: Vec<_> = names.map(|name| name.as_str().to_owned()).collect();
    texts.push(describe(event, frame));
    texts.extend(event.client.map(|client| client.to_string()));
    let ids = Vec::from_iter(event.kind.token().map(|token| token.id.nonce.to_string()));
    SearchedRow { texts, ids }
}

fn describe(event: &Event, frame: &Frame) -> String {
    let token = event.kind.token();
    match &event.kind {
        EventKind::Viewed { found: Ok(uses_left), .. }
        | EventKind::Delivered { uses_left, device: None, .. } => {
            format!("{}, {}", profile(token, frame), uses(*uses_left))
        }
        EventKind::Delivered { uses_left, device: Some(device), .. } => {
            let device = without_steering(device);
            format!("{} for the device {device}, {}", profile(token, frame), uses(*uses_left))
        }
        EventKind::Viewed { found: Err(reason), .. } | EventKind::Refused { reason, .. } => {
            refused(*reason).to_owned()
        }
        EventKind::Operation { did, .. } | EventKind::Account { did, .. } => did.clone(),
    }
}

const fn event_name(event: EventName) -> &'static str {
    match event {
        EventName::Viewed => "Viewed",
        EventName::Delivered => "Downloaded",
        EventName::Refused => "Refused",
        EventName::Operation => "Operation",
        EventName::Account => "Self-service",
    }
}

/// Returns the value and the text of an option of the event filter.
const fn filter_option(event: EventName) -> (&'static str, &'static str) {
    let text = match event {
        EventName::Viewed | EventName::Delivered | EventName::Refused | EventName::Account => {
            event_name(event)
        }
        EventName::Operation => "Operations",
    };
    (event.as_str(), text)
}

fn profile(token: Option<&TokenSeen>, frame: &Frame) -> String {
    match token.and_then(|token| frame.kind_title(&token.kind?)) {
        Some(kind) => format!("{kind} profile"),
        None => "Profile".to_owned(),
    }
}

fn uses(left: Option<u32>) -> String {
    match left {
        None => "unlimited uses".to_owned(),
        Some(0) => "last use".to_owned(),
        Some(left) => format!("{} left", counted(left, "use")),
    }
}

/// Returns in plain words why a request got no profile.
const fn refused(reason: Reason) -> &'static str {
    match reason {
        Reason::Unverified | Reason::NoToken => "Not a valid link: unknown, forged or incomplete",
        Reason::AdminToken => "An admin token was used as a link",
        Reason::NotYet => "The link is not valid yet: compare the clocks",
        Reason::Expired => "The link had expired",
        Reason::ClientGone => "The client left before a use was counted",
        Reason::ClockUncertain => "The clock of this machine may be wrong: see Overview",
        Reason::OutsideNetwork => "The request came from outside the link's network",
        Reason::Revoked => "The link was revoked",
        Reason::BeforeLedger => "The link is older than this ledger",
        Reason::DeviceLimit => "The user has reached the limit of devices",
        Reason::AccessEnded => "The user's last day of access has passed",
        Reason::AutologinDenied => "The user is not allowed autologin profiles",
        Reason::NoProfile => "No profile is available for the user",
        Reason::ProfileUnreadable => "The profile could not be read: see the log",
        Reason::UsedUp => "The link was used up",
        Reason::ClaimsMismatch => {
            "Another link has the same ID: someone may be misusing a signing key"
        }
        Reason::LedgerUnavailable => "The ledger was unavailable: see the log",
        Reason::LedgerOverloaded => "jeton was too busy, and counted no use",
        Reason::OutcomeUnknown => "The ledger did not answer in time; a use may have been spent",
        Reason::PageInClient => "The share link was pasted into a VPN client",
        Reason::Prefetch => "A browser prefetched the link",
        Reason::Embedded => "A page embedded the link instead of opening it",
        Reason::Range => "The request was for a part of the file: an interrupted download",
        Reason::TooManyRequests => "Too many requests from this client",
        Reason::UnknownClient => "The client's address is unknown: check trusted_proxies",
        Reason::CrossSite => "The request came from another website",
        Reason::CertificateRequest => "The certificate request was not valid",
        Reason::CannotConnect => "The profile would not connect: see Overview",
        Reason::NotSigned => "jeton is not set up to sign certificate requests",
        Reason::KeyMissing => "This node does not trust the link's key yet",
        Reason::NoIssuer => "The CA was not available: see the log",
        Reason::NotIssued => "A use was spent, but its certificate was not signed: see the log",
        Reason::BodyTooLarge => "The request was too large",
        Reason::BodyIncomplete => "The request was incomplete",
    }
}
