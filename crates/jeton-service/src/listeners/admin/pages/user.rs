//! `/users/NAME`: the settings, devices and links of one user.

use actix_web::http::StatusCode;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use askama::Template;
use jeton_access::people::UserLink;
use jeton_access::people::staff;
use jeton_api::json::staff_runs::StaffNote;
use jeton_api::json::tokens::TokenInfo;
use jeton_api::texts::share::Language;
use jeton_core::token::{ProfileKind, UserName};
use jeton_ledger::LastDayState;

use super::error::PageError;
use super::frame::Frame;
use super::link::{ACTIVITY, DEVICES, HasPage as _, Section, TOKENS, USERS, link, user_at};
use super::link_form::LinkForm;
use super::listing::{Listing, ROWS};
use super::response::html;
use super::rows::{ConnectionRow, DeviceRow, LastConnection, ProblemRow, UserRow};
use crate::listeners::admin::{AdminError, AdminListener};
use crate::sign_in::AccountCode;

#[derive(Template)]
#[template(path = "admin/user.html")]
struct UserPage {
    frame: Frame,
    row: UserRow,
    /// For the headers of the tables.
    listing: Listing,
    problems: Vec<ProblemRow>,
    /// The users whose names differ only by letter case.
    namesakes: Vec<UserName>,
    /// Whether the password is disabled elsewhere; `None` while the user has access.
    closed_elsewhere: Option<bool>,
    /// Whether the last day waits for an admin, because the clock has leaped.
    is_last_day_held: bool,
    /// What the staff job has last found.
    staff: Option<StaffNote>,
    has_sign_in: bool,
    /// The code of the account that is bound to the user.
    account: Option<AccountCode>,
    connections: Vec<ConnectionRow>,
    devices: Vec<DeviceRow>,
    links: Vec<TokenInfo>,
    /// The links that work again if the last day, which has passed, is moved or removed.
    dormant_links: Vec<TokenInfo>,
    /// Whether the permission for autologin makes a difference for this user.
    shows_autologin: bool,
    /// The address of all devices of the user, if they do not fit on this page.
    more_devices: Option<String>,
    /// The same for links.
    more_links: Option<String>,
    /// The address of the user's events.
    activity: String,
    form: LinkForm,
}

pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, PageError> {
    let frame = Frame::enter(&request, &listener, USERS)?;
    let name = user_at(request.uri().path()).ok_or(PageError::NotFound)?;
    let people = listener.service.person_live(&name).await?;
    let person = people.find_user(&name).map_err(AdminError::from)?;

    let faults = listener.service.access.problems_of(&people, person).await;
    let mut rows = UserRow::load(&listener, &people, &[person], &faults, &frame).await;
    let faults = faults.into_iter().map(|(_, fault)| ProblemRow::from(fault));

    let mut devices: Vec<_> = person.devices.iter().collect();
    devices.sort_by_key(|device| !device.is_working());

    let all_in = |list: Section| link(list.path, &[("user", name.as_str()), ("state", "all")]);
    let tunnels = listener.service.people_sources.connections.tunnels(None);
    let settings = &person.settings;
    let link_info = |link: &UserLink| link.to_api(frame.role);
    let has_autologin_link =
        person.links.iter().any(|it| it.token.record.kind == ProfileKind::Autologin);
    let page = UserPage {
        row: rows.pop().ok_or(PageError::NotFound)?,
        problems: faults.chain(ProblemRow::pki_doubts(&people)).collect(),
        namesakes: people.namesakes(&name).iter().map(|other| other.name.clone()).collect(),
        closed_elsewhere: (!person.has_access(frame.now)).then_some(settings.closed_elsewhere),
        is_last_day_held: settings.last_day.is_some_and(|day| day.state == LastDayState::Held),
        staff: staff::report::note(&listener.service.ledger.copy().state, &name),
        has_sign_in: listener.service.sign_in.settings().is_some(),
        account: settings.account.map(AccountCode),
        connections: ConnectionRow::all(person, &tunnels).into_iter().take(ROWS).collect(),
        devices: devices
            .iter()
            .take(ROWS)
            .map(|device| DeviceRow::new(person, device, &frame))
            .collect(),
        more_devices: (devices.len() > ROWS).then(|| all_in(DEVICES)),
        more_links: (person.links.len() > ROWS).then(|| all_in(TOKENS)),
        links: person.links.iter().take(ROWS).map(link_info).collect(),
        dormant_links: person.dormant_links(frame.now).into_iter().map(link_info).collect(),
        shows_autologin: frame.has_passwords || person.may_autologin || has_autologin_link,
        activity: link(ACTIVITY.path, &[("user", name.as_str())]),
        form: LinkForm::new(&listener),
        listing: Listing::default(),
        frame,
    };
    Ok(html(StatusCode::OK, &page)?)
}
