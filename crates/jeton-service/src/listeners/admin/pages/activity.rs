//! `/activity`: recent events on this node, in plain words.

use actix_web::http::StatusCode;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use askama::Template;
use jeton_core::text::counted;
use jeton_core::token::{ProfileKind, UnixSeconds};
use serde::Deserialize;

use super::error::PageError;
use super::frame::Frame;
use super::link::{ACTIVITY, link};
use super::query::{parse_optional, parse_query};
use super::response::html;
use crate::base::activity::{Event, EventFilter, EventKind, EventName, Reason, TokenSeen};
use crate::base::humanize::{Moment, Titled as _};
use crate::listeners::admin::AdminListener;

/// The number of events shown at first.
const ROWS: usize = 100;

/// The number of events shown if the reader asks for more.
const ROWS_MAX: usize = 1_000;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct ActivityPageQuery {
    user: String,
    event: String,
    /// Not empty, for more rows.
    more: String,
}

#[derive(Template)]
#[template(path = "admin/activity.html")]
struct ActivityPage<'a> {
    frame: Frame,
    query: &'a ActivityPageQuery,
    events: [(&'static str, &'static str); EventName::ALL.len()],
    rows: Vec<EventRow>,
    is_filtered: bool,
    more: Option<String>,
}

struct EventRow {
    at: Moment,
    event: &'static str,
    event_name: &'static str,
    /// The address of the user's events, and the user.
    user: Option<(String, String)>,
    text: String,
    left_out: u64,
    id: Option<String>,
    client: Option<String>,
}

pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, PageError> {
    let frame = Frame::enter(&request, &listener, ACTIVITY)?;
    let query: ActivityPageQuery = parse_query(&request)?;
    let filter = query.to_filter()?;
    let max = if query.more.is_empty() { ROWS } else { ROWS_MAX };
    let now = frame.now;
    let events = listener.recent_events(frame.role, max, &filter);
    let is_truncated = query.more.is_empty() && events.len() == max;
    let more = [("user", query.user.as_str()), ("event", &query.event), ("more", "1")];
    let page = ActivityPage {
        frame,
        query: &query,
        events: EventName::ALL.map(filter_option),
        rows: events.iter().map(|event| EventRow::new(event, now)).collect(),
        is_filtered: filter != EventFilter::default(),
        more: is_truncated.then(|| link(ACTIVITY.path, &more)),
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
    fn new(event: &Event, now: UnixSeconds) -> Self {
        let token = event.kind.token();
        let text = match &event.kind {
            EventKind::Viewed { found: Ok(uses_left), .. } => profile(token, *uses_left),
            EventKind::Delivered { token, uses_left, .. } => profile(Some(token), *uses_left),
            EventKind::Viewed { found: Err(reason), .. } | EventKind::Refused { reason, .. } => {
                refused(*reason).to_owned()
            }
            EventKind::Operation { role, did, .. } => format!("{did} (as {role})"),
            EventKind::Account { did, .. } => did.clone(),
        };
        let user = event.kind.user().map(ToString::to_string);
        Self {
            at: Moment::event(event.at, now),
            event: event.kind.name().as_str(),
            event_name: event_name(event.kind.name()),
            user: user.map(|user| (link(ACTIVITY.path, &[("user", &user)]), user)),
            text,
            left_out: event.left_out,
            id: token.map(|token| token.id.nonce.to_string()),
            client: event.client.map(|client| client.to_string()),
        }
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

fn profile(token: Option<&TokenSeen>, uses_left: Option<u32>) -> String {
    let kind = token.and_then(|token| token.kind).map_or("Profile", ProfileKind::title);
    match uses_left {
        None => format!("{kind} profile, unlimited uses"),
        Some(0) => format!("{kind} profile, last use"),
        Some(left) => format!("{kind} profile, {} left", counted(left, "use")),
    }
}

/// Returns in plain words why a request got no profile.
const fn refused(reason: Reason) -> &'static str {
    match reason {
        Reason::Unverified | Reason::NoToken => "Not a valid link: unknown, forged or incomplete",
        Reason::AdminToken => "An admin token was used as a link",
        Reason::NotYet => "The link is not valid yet: compare the clocks",
        Reason::Expired => "The link had expired",
        Reason::ClockUncertain => "The clock of this machine may be wrong: see Nodes",
        Reason::OutsideNetwork => "The request came from outside the link's network",
        Reason::Revoked => "The link was revoked",
        Reason::BeforeLedger => "The link is older than this ledger",
        Reason::DeviceLimit => "The user has reached the limit of devices",
        Reason::AccessEnded => "The user's last day of access has passed",
        Reason::AutologinDenied => "The user has no permission for autologin",
        Reason::NoProfile => "No profile is available for the user",
        Reason::ProfileUnreadable => "The profile could not be read: see the log",
        Reason::UsedUp => "The link was used up",
        Reason::ClaimsMismatch => "Another link has the same ID: is a key being misused?",
        Reason::LedgerUnavailable => "The ledger was unavailable: see the log",
        Reason::LedgerOverloaded => "Too many requests were waiting for the ledger",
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
        Reason::NoIssuer => "The CA was not available: see the log",
        Reason::NotIssued => "A use was spent, but its certificate was not signed: see the log",
        Reason::BodyTooLarge => "The request was too large",
        Reason::BodyIncomplete => "The request was incomplete",
    }
}
