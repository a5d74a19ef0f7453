//! `/downloads`: the devices, by user.

use std::str::FromStr;

use actix_web::http::StatusCode;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use askama::Template;
use jeton_access::people::{Device, People};
use jeton_api::json::people::DeviceState;
use jeton_api::texts::share::Language;
use jeton_core::text::counted;
use jeton_core::token::{Nonce, UnixSeconds, UserName};
use jeton_ledger::DeviceId;
use serde::Deserialize;

use super::error::PageError;
use super::frame::Frame;
use super::link::{DEVICES, HasPage as _, link};
use super::link_form::LinkForm;
use super::listing::{Listing, SortColumn, SortValue};
use super::query::{parse_choice, parse_optional, parse_query};
use super::response::html;
use super::rows::{DeviceRow, LastConnection, ProblemRow, is_from_pki, origin, own_names};
use super::search::SearchedRow;
use crate::listeners::admin::AdminListener;

const COLUMNS: [SortColumn<Device>; 5] = [
    SortColumn::ascending("user", |device: &Device| SortValue::from_text(device.user.as_str())),
    SortColumn::ascending("state", |device: &Device| SortValue::from_text(device.state.as_str())),
    SortColumn::descending("created", |device: &Device| {
        SortValue::Number(device.created_at.map_or(0, UnixSeconds::get))
    }),
    SortColumn::ascending("expires", |device: &Device| SortValue::Number(device.expires_at.get())),
    SortColumn::descending("seen", |device: &Device| {
        LastConnection::sort_value(device.is_connected, device.last_seen)
    }),
];

/// The query. Forms send empty values, which mean the default.
#[derive(Default, Deserialize)]
#[serde(default)]
struct DevicesPageQuery {
    user: String,
    state: String,
    token: String,
}

/// Which devices the page shows.
#[derive(Clone, Copy, Default, Eq, PartialEq)]
pub(super) enum ShownDevices {
    #[default]
    Valid,
    Due,
    Outdated,
    Replaced,
    Pki,
    Unassigned,
    All,
}

#[derive(Template)]
#[template(path = "admin/devices.html")]
struct DevicesPage<'a> {
    frame: Frame,
    query: &'a DevicesPageQuery,
    listing: Listing,
    filter: ShownDevices,
    /// Set if only the devices of one user are shown.
    user: Option<UserName>,
    devices: Vec<DeviceRow>,
    /// The number of all devices that are due for renewal.
    due: usize,
    /// The number of devices that match, with the unit.
    total: String,
    is_filtered: bool,
    /// The IDs of the certificates without an owner that match, on all pages; `None` if all match.
    matching_ids: Option<String>,
    /// The selection for which the reader can mail renewal links.
    renewals: Option<&'static str>,
    problems: Vec<ProblemRow>,
    form: LinkForm,
}

pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, PageError> {
    let frame = Frame::enter(&request, &listener, DEVICES)?;
    let query: DevicesPageQuery = parse_query(&request)?;
    let filter: ShownDevices = parse_optional(&query.state, "state", DEVICES)?.unwrap_or_default();
    let user: Option<UserName> = parse_optional(&query.user, "user", DEVICES)?;
    let token: Option<Nonce> = parse_optional(&query.token, "link ID", DEVICES)?;
    let mut listing = Listing::new(&request, DEVICES, &COLUMNS)?
        .with_choice("state", &query.state)
        .with_scope("user", &query.user)
        .with_scope("token", &query.token);

    // A search runs at each keystroke, so it does not wait for the VPN servers.
    let people = if listing.search.is_empty() {
        listener.service.people_live().await?
    } else {
        listener.service.people().await?
    };
    // Only the servers' files show which of the certificates without an owner still work.
    let selected = if filter == ShownDevices::Unassigned {
        listener.service.access.unassigned(&people).await?
    } else {
        filter.select(&people).collect()
    };
    let matching: Vec<_> = selected
        .into_iter()
        .filter(|device| user.as_ref().is_none_or(|user| device.user == *user))
        .filter(|device| token.is_none_or(|token| is_from_link(device, token)))
        .filter(|device| listing.search.finds(|| searched(device, &frame)))
        .collect();
    let total = matching.len();
    let matching_ids = (filter == ShownDevices::Unassigned && listing.is_narrowed()).then(|| {
        let keys = matching.iter().filter_map(|device| device.older.key);
        keys.map(|key| key.to_string()).collect::<Vec<_>>().join(" ")
    });
    let shown = listing.arrange(&COLUMNS, matching);
    let row = |device: &Device| Some(DeviceRow::new(people.user(&device.user)?, device, &frame));

    let form = LinkForm::new(&listener);
    let can_mail = frame.is_operator() && form.can_mint() && form.mail_language.is_some();
    // The API selects renewals by state and user only.
    let offers_renewals = can_mail && token.is_none() && listing.search.is_empty() && total > 0;
    let page = DevicesPage {
        devices: shown.into_iter().filter_map(row).collect(),
        due: ShownDevices::Due.select(&people).count(),
        total: counted(total, "device"),
        is_filtered: listing.is_narrowed() || filter != ShownDevices::Valid,
        renewals: if offers_renewals { filter.renewals() } else { None },
        problems: ProblemRow::pki_doubts(&people),
        matching_ids,
        query: &query,
        listing,
        frame,
        filter,
        user,
        form,
    };
    Ok(html(StatusCode::OK, &page)?)
}

fn searched(device: &Device, frame: &Frame) -> SearchedRow {
    let label = device.shown_label().to_string();
    let download = device.download_name().map(|name| name.to_string());
    let logged_name = device.older_common_name().map_or_else(|| device.name(), str::to_owned);
    SearchedRow {
        texts: vec![device.name(), label, origin(device, frame), own_names(device)],
        ids: download.into_iter().chain([device.serial(), logged_name]).collect(),
    }
}

fn is_from_link(device: &Device, link: Nonce) -> bool {
    matches!(device.id, DeviceId::Jeton(download) if download.token.nonce == link)
}

impl ShownDevices {
    const ALL: [Self; 7] = [
        Self::Valid,
        Self::Due,
        Self::Outdated,
        Self::Replaced,
        Self::Pki,
        Self::Unassigned,
        Self::All,
    ];

    const fn as_str(self) -> &'static str {
        match self {
            Self::Valid => "valid",
            Self::Due => "expiring",
            Self::Outdated => "outdated",
            Self::Replaced => "replaced",
            Self::Pki => "pki",
            Self::Unassigned => "unassigned",
            Self::All => "all",
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Self::Valid => "Valid",
            Self::Due => "Due for renewal",
            Self::Outdated => "Outdated",
            Self::Replaced => "Replaced",
            Self::Pki => "From your PKI",
            Self::Unassigned => "Without an owner",
            Self::All => "All",
        }
    }

    /// Returns the address of the page with these devices.
    pub(super) fn address(self) -> String {
        link(DEVICES.path, &[("state", self.as_str())])
    }

    pub(super) fn select(self, people: &People) -> impl Iterator<Item = &Device> {
        people.devices().filter(move |device| match self {
            Self::Valid => device.is_working(),
            Self::Due => device.is_due,
            Self::Outdated => device.state == DeviceState::Outdated,
            Self::Replaced => device.state == DeviceState::Replaced,
            Self::Pki => device.is_working() && is_from_pki(device),
            Self::Unassigned => device.older.is_unassigned(),
            Self::All => true,
        })
    }

    /// Returns the `select` of `GET /api/v1/renewals` for these devices.
    const fn renewals(self) -> Option<&'static str> {
        match self {
            Self::Due => Some("due"),
            Self::Outdated => Some("outdated"),
            Self::Pki => Some("pki"),
            Self::Valid => Some("all"),
            Self::Replaced | Self::Unassigned | Self::All => None,
        }
    }
}

impl FromStr for ShownDevices {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        parse_choice(word, &Self::ALL, Self::as_str)
    }
}
