//! `jeton device list`: one row for each certificate.

use clap::Args;
use jeton_api::json::people::{DeviceInfo, DeviceState};
use jeton_core::failure::Failure;
use jeton_core::token::{UnixSeconds, UserName};
use serde_json::{Value, json};

use crate::cli::terminal::format::ListFormat;
use crate::cli::terminal::output;
use crate::cli::terminal::table::{self, Table};
use crate::client::AdminClient;
use crate::client::query::DeviceFilter;

const EXAMPLES: &str = "\
Examples:
  jeton device list
  jeton device list --user alice --all     # also expired and revoked devices
  jeton device list --due                  # the devices that need a new link
  jeton device list --unassigned           # the older certificates without an owner

STATE is valid, expiring (within 30 days), outdated (the server's address, TLS key or root CA
has changed), replaced (a device from its renewal link works), expired or revoked.

LAST SEEN is `unknown` if the server lists only the user's name, or if the device is older than
jeton's record of connections. `jeton user list` has the time for the user. Times are in UTC.";

pub(super) const ALL_ASSIGNED: &str = "No certificate needs an owner.";

/// List the devices, including the client certificates in your PKI
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct DeviceListArgs {
    /// Only the devices of this user
    #[arg(long)]
    user: Option<UserName>,

    /// Also list the devices that expired or were revoked in the last 400 days
    #[arg(long)]
    all: bool,

    /// Only the devices that need a new link: those that expire within 30 days, or expired in the
    /// last 30
    #[arg(long)]
    due: bool,

    /// Only the older certificates that have no owner, and work or have a successor that does
    #[arg(long, conflicts_with_all = ["all", "due"])]
    unassigned: bool,

    /// Output format
    #[arg(long, value_enum, default_value_t = ListFormat::Text)]
    format: ListFormat,
}

pub(super) fn run(args: DeviceListArgs, node: &AdminClient) -> Result<(), Failure> {
    let DeviceListArgs { user, all, due, unassigned, format } = args;
    let user = node.typed_filter(user.as_ref())?;
    let list = node.devices(&DeviceFilter { user, all, due, unassigned })?;
    match format {
        ListFormat::Text if unassigned && list.devices.is_empty() => output::remark(ALL_ASSIGNED),
        ListFormat::Text if unassigned => output::show(&with_own_names(&list.devices).to_text())?,
        ListFormat::Csv if unassigned => output::show(&for_assigning(&list.devices).to_csv()?)?,
        ListFormat::Text if list.devices.is_empty() => output::remark(match (due, all) {
            (true, _) => "No device is due for renewal.",
            (false, true) => "There are no devices.",
            (false, false) => {
                "There are no valid devices; --all lists expired and revoked devices."
            }
        }),
        ListFormat::Text => output::show(&for_people(&list.devices).to_text())?,
        ListFormat::Json => output::show(&table::to_json(&list.devices)?)?,
        ListFormat::Csv => output::show(&for_spreadsheets(&list.devices).to_csv()?)?,
    }
    list.warnings.iter().for_each(output::warn);
    Ok(())
}

pub(in crate::cli::command) fn for_people(devices: &[DeviceInfo]) -> Table {
    let table = Table::from_items(
        devices,
        &[
            ("name", |device| json!(device.name)),
            ("user", |device| device.user.to_string().into()),
            ("source", |device| device.source.as_str().into()),
            ("platform", |device| json!(device.platform)),
            ("state", |device| json!(device.state)),
            ("expires", |device| json!(device.expires_at)),
            ("last seen", |device| {
                last_seen_text(device.connected, device.last_seen, device.never_seen).into()
            }),
            ("label", shown_label),
            ("remark", |device| json!(remark(device))),
        ],
    );
    let has_remark = devices.iter().any(|device| remark(device).is_some());
    if has_remark { table } else { table.without("remark") }
}

fn remark(device: &DeviceInfo) -> Option<String> {
    let replaces = device.replaces.iter().map(|old| format!("replaces {old}"));
    let mailed = device.link_mailed_to.iter().map(|to| format!("its link went to {to}"));
    // Only the state `replaced` shows by itself that there is a successor.
    let successors = device.replaced_by.iter().filter(|_| device.state != DeviceState::Replaced);
    let successors = successors.map(|new| format!("its successor {new} works"));
    replaces.chain(successors).chain(mailed).reduce(|first, second| format!("{first}; {second}"))
}

/// An assigned certificate is listed under its owner, so only its common name says which one it is.
/// A successor keeps the name of the device that it replaces.
fn shown_label(device: &DeviceInfo) -> Value {
    let common_name = device.common_name.as_ref().filter(|name| *name != device.user.as_str());
    match common_name.or(device.inherited_label.as_ref()) {
        Some(name) if device.label.is_empty() => format!("({name})").into(),
        Some(_) | None => json!(device.label),
    }
}

/// Returns `connected`, a time, `never` or `unknown`.
pub(in crate::cli::command) fn last_seen_text(
    is_connected: bool,
    last_seen: Option<UnixSeconds>,
    is_never_seen: bool,
) -> String {
    match last_seen {
        _ if is_connected => "connected".to_owned(),
        Some(time) => time.to_string(),
        None if is_never_seen => "never".to_owned(),
        None => "unknown".to_owned(),
    }
}

fn for_spreadsheets(devices: &[DeviceInfo]) -> Table {
    Table::from_items(
        devices,
        &[
            ("name", |device| json!(device.name)),
            ("user", |device| json!(device.user)),
            ("source", |device| json!(device.source)),
            ("label", |device| json!(device.label)),
            ("platform", |device| json!(device.platform)),
            ("state", |device| json!(device.state)),
            ("expires_at", |device| json!(device.expires_at)),
            ("last_seen", |device| json!(device.last_seen)),
            ("never_seen", |device| json!(device.never_seen)),
            ("serial", |device| json!(device.serial)),
            ("replaces", |device| json!(device.replaces.as_ref().map(|old| &old.name))),
            ("link_mailed_to", |device| json!(device.link_mailed_to)),
        ],
    )
}

/// Returns the table of older certificates, with all that shows whose each may be.
pub(super) fn with_own_names(devices: &[DeviceInfo]) -> Table {
    Table::from_items(
        devices,
        &[
            ("name", |device| json!(device.name)),
            ("common name", |device| json!(device.common_name)),
            ("file", |device| json!(device.file_name)),
            ("state", |device| json!(device.state)),
            ("expires", |device| json!(device.expires_at)),
            ("last seen", |device| {
                last_seen_text(device.connected, device.last_seen, device.never_seen).into()
            }),
            ("remark", |device| json!(device.not_invited.then_some("not invited"))),
        ],
    )
}

/// Returns the table that `jeton device assign --csv` reads. It suggests no user, so that a row
/// that nobody has edited assigns nothing.
fn for_assigning(devices: &[DeviceInfo]) -> Table {
    Table::from_items(
        devices,
        &[
            ("name", |device| json!(device.name)),
            ("user", |_| Value::Null),
            ("common_name", |device| json!(device.common_name)),
            ("file", |device| json!(device.file_name)),
            ("state", |device| json!(device.state)),
            ("expires_at", |device| json!(device.expires_at)),
            ("last_seen", |device| json!(device.last_seen)),
            ("serial", |device| json!(device.serial)),
            ("certificate_id", |device| json!(device.certificate_id)),
            ("not_as_named", |device| json!(device.not_as_named)),
        ],
    )
}
