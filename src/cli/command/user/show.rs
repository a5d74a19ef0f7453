//! `jeton user show`: the settings, links and devices of one user.

use clap::Args;
use jeton_api::json::users::{Invitation, UserConnection, UserDetails, UserLinkInfo};
use jeton_api::texts::humanize::byte_size;
use jeton_core::failure::Failure;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::shell;
use jeton_core::token::UserName;
use jeton_mint::time::local_time;
use serde_json::json;

use crate::cli::command::{device, list};
use crate::cli::terminal::format::InspectFormat;
use crate::cli::terminal::labeled_lines::Facts;
use crate::cli::terminal::output;
use crate::cli::terminal::table::{self, Table};
use crate::client::AdminClient;

const EXAMPLES: &str = "\
Examples:
  jeton user show alice
  jeton user show alice --format json | jq -r '.devices[].name'";

/// Show the settings, links, devices and connections of a user
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct UserShowArgs {
    /// Name of the user
    user: UserName,

    /// Output format
    #[arg(long, value_enum, default_value_t = InspectFormat::Text)]
    format: InspectFormat,
}

pub(super) fn run(args: &UserShowArgs, node: &AdminClient) -> Result<(), Failure> {
    let details = node.user(&node.typed_user(&args.user)?)?;
    output::show(&match args.format {
        InspectFormat::Text => for_people(&details),
        InspectFormat::Json => table::to_json(&details)?,
    })?;
    if args.format == InspectFormat::Text && details.invitation.is_some_and(|it| it.expired) {
        let mut options = shell::option("--user", details.user.as_str());
        if let Some(address) = &details.email {
            options = format!("{options} {}", shell::option("--mail", address.as_str()));
        }
        output::remark(&format!("To send a new link: jeton mint {options} --expires 7d"));
    }
    if args.format == InspectFormat::Text
        && details.until.is_some()
        && node.has_appliance() == Some(true)
    {
        output::remark(
            "Only the links end on the last day. Revoke the profile at your VPN server.",
        );
    }
    details.warnings.iter().for_each(output::warn);
    Ok(())
}

fn for_people(user: &UserDetails) -> String {
    let mut facts = Facts::default();
    facts.add("user", user.user.to_string());
    facts.add("blocked", if user.blocked { "yes" } else { "no" });
    if user.closed_elsewhere {
        facts.add("password", "closed elsewhere");
    }
    facts.add("access until", user.until.map_or_else(|| "no last day".into(), local_time::both));
    facts.add("email", user.email.as_ref().map_or("none", MailAddress::as_str));
    facts.add("autologin", if user.autologin { "allowed" } else { "not allowed" });
    let is_connected = user.connected == Some(true);
    facts.add(
        "last seen",
        device::list::last_seen_text(is_connected, user.last_seen, user.never_seen),
    );
    if let Some(code) = &user.account {
        facts.add("account", format!("bound, with the code {code}"));
    }
    if let Some(Invitation { expired, expires_at }) = user.invitation {
        // The API also calls a revoked invitation expired, and then gives the time of its email.
        let state = if expired {
            "no longer works".to_owned()
        } else {
            format!("not used yet, expires on {}", local_time::on_paper(expires_at))
        };
        facts.add("invitation", state);
    }

    if let Some(note) = &user.staff {
        let since = local_time::on_paper(note.since);
        facts.add("staff list", format!("{} (since {since})", note.finding));
    }

    let links = match user.links.as_slice() {
        [] => "No recorded links.\n".to_owned(),
        links => links_table(links).to_text() + &email_problems(links),
    };
    let devices = match user.devices.as_slice() {
        [] => "No devices.\n".to_owned(),
        devices => device::list::for_people(devices).without("user").to_text(),
    };
    let mut parts = vec![facts.to_text(), links, devices];
    if !user.connections.is_empty() {
        parts.push(connections_table(&user.connections).to_text());
    }
    parts.join("\n")
}

/// Shows the traffic as the user sees it: the server sends what the device downloads.
fn connections_table(connections: &[UserConnection]) -> Table {
    Table::from_items(
        connections,
        &[
            ("connection", |it| json!(it.device.as_deref().unwrap_or("unknown device"))),
            ("from", |it| json!(it.source_address)),
            ("vpn address", |it| json!(it.vpn_address)),
            ("since", |it| json!(it.connected_at)),
            ("down", |it| it.bytes_sent.map(byte_size).into()),
            ("up", |it| it.bytes_received.map(byte_size).into()),
            ("server", |it| json!(it.server)),
        ],
    )
}

/// Returns a line for each email that has failed. The errors are too long for the table.
fn email_problems(links: &[UserLinkInfo]) -> String {
    let problems = links.iter().filter_map(|UserLinkInfo { token, .. }| {
        Some(format!("The email of {}: {}\n", token.id, token.email.as_ref()?.problem.as_ref()?))
    });
    problems.collect()
}

fn links_table(links: &[UserLinkInfo]) -> Table {
    let table = Table::from_items(
        links,
        &[
            ("link", |link| json!(link.token.id)),
            ("state", |link| json!(list::state_text(&link.token))),
            ("uses_left", |link| json!(link.token.uses_left)),
            ("expires", |link| json!(link.token.ends_at)),
            ("mailed", |link| match &link.token.email {
                Some(email) => json!(list::email_text(email)),
                None => json!(link.mailed_at),
            }),
            ("renews", |link| json!(link.renews)),
            ("note", |link| json!(link.token.note)),
        ],
    );
    table.naming_unlimited()
}
