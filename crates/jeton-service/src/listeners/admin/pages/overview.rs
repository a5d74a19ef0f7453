//! `/overview`: problems, who is connected, who was invited, and what expires soon.

use actix_web::http::StatusCode;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use askama::Template;
use jeton_access::people::People;
use jeton_access::people::connections::ServerTunnels;
use jeton_api::json::people::{Overview, ProblemInfo};
use jeton_api::json::sign_in::SignInOverview;
use jeton_api::texts::share::Language;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::State;

use super::devices::ShownDevices;
use super::error::PageError;
use super::frame::Frame;
use super::link::{HasPage as _, OVERVIEW};
use super::link_form::LinkForm;
use super::resending::{Resending, email_fate};
use super::response::html;
use super::rows::{ConnectionRow, DeviceTitle, ProblemRow, visible_email};
use super::users::ShownUsers;
use crate::listeners::admin::AdminListener;
use crate::service::SurveyFor;
use crate::service::health::links::LinkInquiry;

/// The most entries that a card shows.
const ENTRIES: usize = 5;

/// The most problems that the page shows.
const PROBLEMS: usize = 20;

#[derive(Template)]
#[template(path = "admin/overview.html")]
struct OverviewPage {
    frame: Frame,
    problems: Vec<ProblemRow>,
    more_problems: usize,
    sign_in: Option<SignInOverview>,
    /// How many older certificates need an owner.
    unassigned: usize,
    /// For how many users the email with a link has failed.
    not_emailed: usize,
    has_users: bool,
    totals: [LinkedTotal; 4],
    cards: [OverviewCard; 4],
    form: LinkForm,
}

/// A number, and the address of the list that it counts.
struct LinkedTotal {
    name: &'static str,
    count: usize,
    address: String,
}

/// The answer to one question of an administrator.
struct OverviewCard {
    title: &'static str,
    if_empty: &'static str,
    /// The address of the whole list.
    address: String,
    entries: Vec<CardEntry>,
}

struct CardEntry {
    user: UserName,
    /// The lines below the name.
    lines: Vec<String>,
    at: Option<UnixSeconds>,
    /// Set if the invitation can be sent again. The address is empty if none is known.
    send_again_to: Option<(String, Resending)>,
}

impl CardEntry {
    fn new(user: &UserName, line: impl Into<String>, at: Option<UnixSeconds>) -> Self {
        Self { user: user.clone(), lines: vec![line.into()], at, send_again_to: None }
    }
}

pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, PageError> {
    let frame = Frame::enter(&request, &listener, OVERVIEW)?;
    listener.service.links.refresh(LinkInquiry::InPassing).await;
    let people = listener.service.people_live().await?;

    let Overview { mut problems, sign_in, .. } =
        listener.service.overview(&people, SurveyFor::Administrator).await;
    // The frame of every page shows the outages already.
    let outages = frame.outages.iter().cloned().map(ProblemInfo::from);
    let shown: Vec<_> = outages.filter_map(|outage| outage.name).collect();
    problems.retain(|problem| problem.name.as_ref().is_none_or(|name| !shown.contains(name)));
    let mut problems: Vec<_> =
        problems.into_iter().map(|it| ProblemRow::with_link(it, &frame)).collect();
    let more_problems = problems.len().saturating_sub(PROBLEMS);
    problems.truncate(PROBLEMS);

    let tunnels = listener.service.people_sources.connections.tunnels(None);
    let state = listener.service.ledger.copy().state;
    let mut cards = [
        connected(&people, &state, &tunnels, &frame),
        invited(&people, &state, &frame),
        due(&people),
        leaving(&people, &state, &frame),
    ];
    for card in &mut cards {
        card.entries.sort_by_key(|entry| entry.at);
    }

    let page = OverviewPage {
        frame,
        problems,
        more_problems,
        sign_in,
        unassigned: listener.service.access.unassigned_task(&people).await?,
        not_emailed: ShownUsers::NotEmailed.select(&people, &state).count(),
        has_users: people.users().next().is_some(),
        totals: totals(&people, &state),
        cards,
        form: LinkForm::new(&listener),
    };
    Ok(html(StatusCode::OK, &page)?)
}

fn totals(people: &People, state: &State) -> [LinkedTotal; 4] {
    let users = |name, shown: ShownUsers| LinkedTotal {
        name,
        count: shown.select(people, state).count(),
        address: shown.address(),
    };
    let devices = ShownDevices::Valid;
    [
        users("Users", ShownUsers::All),
        LinkedTotal {
            name: "Devices",
            count: devices.select(people).count(),
            address: devices.address(),
        },
        users("Invited", ShownUsers::Invited),
        users("Blocked", ShownUsers::Blocked),
    ]
}

fn connected(
    people: &People,
    state: &State,
    tunnels: &[ServerTunnels],
    frame: &Frame,
) -> OverviewCard {
    let entries = ShownUsers::Connected.select(people, state).enumerate().map(|(place, person)| {
        // The other entries are only counted.
        let rows = if place < ENTRIES { ConnectionRow::all(person, tunnels) } else { Vec::new() };
        let lines =
            rows.iter().take(ENTRIES).flat_map(|row| [row.device.in_one_line(), row.facts(frame)]);
        CardEntry {
            user: person.name.clone(),
            lines: lines.filter(|line| !line.is_empty()).collect(),
            at: None,
            send_again_to: None,
        }
    });
    OverviewCard {
        title: "Connected now",
        if_empty: if people.knows_connections {
            "No user is connected."
        } else {
            "Unknown: jeton has no current report from the VPN servers."
        },
        address: ShownUsers::Connected.address(),
        entries: entries.collect(),
    }
}

fn invited(people: &People, state: &State, frame: &Frame) -> OverviewCard {
    let entries = people.users().filter_map(|person| {
        let invitation = person.invitation()?;
        let failed = person.failed_email(state, people.now);
        let failure = failed.map(|email| format!("The email {}", email_fate(email.outcome)));
        let (line, at) = if let Some(failure) = &failure {
            (failure.as_str(), None)
        } else if person.may_have_revoked_invitation() {
            ("The link no longer works", None)
        } else if invitation.expired {
            ("The link has expired", Some(invitation.expires_at))
        } else {
            ("The link expires", Some(invitation.expires_at))
        };
        let can_send = person.has_profile && person.has_access(people.now);
        let resending = Resending::new(person, state, people.now).filter(|_| can_send);
        Some(CardEntry {
            send_again_to: resending.map(|resending| (visible_email(person, frame), resending)),
            ..CardEntry::new(&person.name, line, at)
        })
    });
    OverviewCard {
        title: "Invited, no download yet",
        if_empty: "No invitation is waiting.",
        address: ShownUsers::Invited.address(),
        entries: entries.collect(),
    }
}

fn due(people: &People) -> OverviewCard {
    let entries = ShownDevices::Due.select(people).map(|device| {
        CardEntry::new(
            &device.user,
            DeviceTitle::new(device).in_one_line(),
            Some(device.expires_at),
        )
    });
    OverviewCard {
        title: "Devices that expire soon",
        if_empty: "No device is due for renewal.",
        address: ShownDevices::Due.address(),
        entries: entries.collect(),
    }
}

fn leaving(people: &People, state: &State, frame: &Frame) -> OverviewCard {
    let line =
        if frame.has_appliance { "Revoke the profile at your VPN server" } else { "Access ends" };
    let entries = ShownUsers::Leaving
        .select(people, state)
        .map(|person| CardEntry::new(&person.name, line, person.until()));
    OverviewCard {
        title: "Last days of access",
        if_empty: "No user's access is about to end.",
        address: ShownUsers::Leaving.address(),
        entries: entries.collect(),
    }
}
