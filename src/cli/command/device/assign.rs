//! `jeton device assign`: gives the older certificates their owners.

use std::collections::HashSet;
use std::path::PathBuf;

use clap::ArgGroup;
use jeton_access::enforce::pki::{PkiTarget, TypedCertificates};
use jeton_api::json::owners::{
    AssignedDevice, AssignedDevices, NewOwner, NewOwners, own_names, stray_remedy,
    unassigned_notice,
};
use jeton_api::json::people::DeviceInfo;
use jeton_api::json::verdict::VerdictQuery;
use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_core::text::counted;
use jeton_core::token::UserName;
use jeton_service::node::config::Config;
use jeton_tables::owner_table;
use serde_json::json;

use super::assign_consent::OwnerConsent;
use super::list::{ALL_ASSIGNED, with_own_names};
use crate::cli::confirmation::WaitArgs;
use crate::cli::pasted;
use crate::cli::shutout::{RecordedChanges, Shutout};
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;
use crate::cli::terminal::question::{self, StandardStreams};
use crate::client::AdminClient;
use crate::client::query::DeviceFilter;

const EXAMPLES: &str = "\
Examples:
  jeton device assign                        # asks for the owner of each
  jeton device assign client1 --user anna
  jeton device assign --as-named             # each goes to the user of its own name
  jeton device list --unassigned --format csv > owners.csv
  jeton device assign --csv owners.csv       # after you have filled in its `user` column

Exit codes: 0 the owners are recorded; 1 nothing was changed, or a user whose certificate had
to be revoked can still connect.";

const OTHER_FORMS: &str = "`jeton device list --unassigned` lists the certificates. Run `jeton device \
    assign DEVICE --user NAME` for each that is named after no person, and `jeton device assign \
    --as-named` for the others";

/// Give the older certificates their owners
///
/// An assigned certificate is a device of its owner, so a block or a last day revokes it. While any
/// works without an owner, jeton cannot say that a blocked user is out.
///
/// jeton asks first, and a script needs --yes, if an assignment revokes a certificate because its
/// owner is blocked or past the last day, frees it from a block or a last day, or makes a new user
/// whose name is near another's, or if a table takes a certificate from its owner.
#[derive(clap::Args)]
#[command(after_help = EXAMPLES, group = ArgGroup::new("form").args(["device", "csv", "as_named"]))]
pub(super) struct AssignArgs {
    /// The certificates: their names in `jeton device list`, their serial numbers, or common names
    /// that no other device has
    #[arg(requires = "user")]
    device: Vec<String>,

    /// The owner of these certificates, who may be a new user
    #[arg(long, requires = "device")]
    user: Option<UserName>,

    /// Read the owners from a table with the columns `name` and `user`; - for stdin. A row without a
    /// user assigns nothing
    #[arg(long, value_name = "FILE")]
    csv: Option<PathBuf>,

    /// Give each unassigned certificate to the user of its own name, where nothing speaks against that
    #[arg(long)]
    as_named: bool,

    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,

    #[command(flatten)]
    wait: WaitArgs,

    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,
}

pub(super) fn run(args: &AssignArgs, node: &AdminClient, config: &Config) -> Result<(), Failure> {
    let assignments = if let Some(user) = &args.user {
        let to_user = |device: &String| new_owner(pasted::unmarked(device), user.clone());
        args.device.iter().map(to_user).collect()
    } else if let Some(file) = &args.csv {
        let table = owner_table::read(file)?;
        table.remarks.iter().for_each(|remark| output::remark(remark));
        table.owners
    } else {
        let list = node.devices(&DeviceFilter { unassigned: true, ..DeviceFilter::default() })?;
        list.warnings.iter().for_each(output::warn);
        if list.devices.is_empty() {
            return show_nothing(args.format, ALL_ASSIGNED);
        }
        if args.as_named {
            as_named(list.devices, args.yes)?
        } else {
            ask_for_owners(&list.devices)?
        }
    };
    if assignments.is_empty() {
        return show_nothing(args.format, "No certificate was assigned.");
    }

    // In the other forms, the service has named the certificates.
    let is_typed = args.user.is_some() || args.csv.is_some();
    let typed = assignments.iter().filter(|_| is_typed).map(|one| one.device.as_str());
    let typed = TypedCertificates::new(typed);
    let mut new = NewOwners { assignments, dry_run: true };
    let consent = OwnerConsent { console: &StandardStreams, yes: args.yes, typed };
    let targets = consent.obtain(&mut new, |new| Ok(node.assign_devices(new)?))?;
    new.dry_run = false;
    assign(&new, targets, args, node, config)
}

fn new_owner(device: &str, user: UserName) -> NewOwner {
    NewOwner { device: device.to_owned(), user, line: None, expected_owner: None }
}

/// Returns the owner for a device from the list of those that have none.
fn owner_of(device: &DeviceInfo, user: UserName) -> NewOwner {
    NewOwner::of_listed(device, user, None)
}

fn show_nothing(format: ChangeFormat, text: &str) -> Result<(), Failure> {
    output::show_change(format, text, &json!({ "devices": [] }))
}

/// Shows the certificates that can go to the users of their own names, and asks.
fn as_named(devices: Vec<DeviceInfo>, yes: bool) -> Result<Vec<NewOwner>, Failure> {
    let (clear, left_out): (Vec<_>, Vec<_>) =
        devices.into_iter().partition(|device| device.not_as_named.is_none());
    if !clear.is_empty() {
        output::remark(with_own_names(&clear).to_text().trim_end());
    }
    let not_invited = clear.iter().filter(|device| device.not_invited).count();
    if not_invited > 0 {
        output::remark(&format!(
            "This makes {}. A name that is not invited may be a second name of someone who is. If so, \
             run `jeton device assign DEVICE --user NAME` for it.",
            counted(not_invited, "new user")
        ));
    }
    for device in &left_out {
        if let Some(why) = device.not_as_named {
            output::remark(&format!("Left out {}, because {}.", described(device), why.text()));
        }
    }

    let count = counted(clear.len(), "certificate");
    let question = format!("Does each of these belong to the person of that name? Assign {count}?");
    if !(clear.is_empty() || yes || (question::is_possible() && question::confirm(&question)?)) {
        return Err(Failure::say("nothing was changed", format!("add --yes to assign {count}")));
    }
    Ok(clear.iter().map(|device| owner_of(device, device.user.clone())).collect())
}

fn ask_for_owners(devices: &[DeviceInfo]) -> Result<Vec<NewOwner>, Failure> {
    if !question::is_possible() {
        let cause =
            format!("{}, and there is no terminal to ask", unassigned_notice(devices.len()));
        return Err(Failure::say(cause, OTHER_FORMS));
    }
    output::remark("Enter the user who has each certificate. An empty answer skips it.");
    let mut owners = Vec::new();
    for device in devices {
        loop {
            let answer = question::ask(&owner_question(device))?;
            match answer.parse() {
                _ if answer.is_empty() => {}
                Ok(user) => owners.push(owner_of(device, user)),
                Err(error) => {
                    output::warn(error);
                    continue;
                }
            }
            break;
        }
    }
    Ok(owners)
}

/// Returns the name of `device`, and its other names that this does not show.
fn described(device: &DeviceInfo) -> String {
    let common_name = device.common_name.as_deref().filter(|name| *name != device.user.as_str());
    match own_names(common_name, device.file_name.as_deref()) {
        Some(names) => format!("{} ({names})", device.name),
        None => device.name.clone(),
    }
}

/// Returns the question for the owner of `device`, with the dates that help to recognize it.
fn owner_question(device: &DeviceInfo) -> String {
    let date = match device.valid_from {
        Some(at) => format!("issued {at}"),
        None => format!("expires {}", device.expires_at),
    };
    let connection = match device.last_seen {
        _ if device.connected => "connected now".to_owned(),
        Some(at) => format!("last connected {at}"),
        None => "no known connection".to_owned(),
    };
    format!("Owner of {} [{date}, {connection}]:", described(device))
}

fn assign(
    new: &NewOwners,
    mut targets: Vec<PkiTarget>,
    args: &AssignArgs,
    node: &AdminClient,
    config: &Config,
) -> Result<(), Failure> {
    let shutout = Shutout::begin(node, config, args.wait);
    let done = node.assign_devices(new)?;
    // An owner may have been unblocked while the question was open.
    let revoked = done.devices.iter().filter(|one| one.revokes);
    let revoked: HashSet<_> = revoked.map(|one| one.device.certificate_id).collect();
    targets.retain(|target| revoked.contains(&target.key));
    let result = shutout.finish(RecordedChanges {
        query: VerdictQuery { users: done.recheck.clone(), ..VerdictQuery::default() },
        targets,
        positions: Vec::from_iter(done.since),
    })?;

    let verdicts = result.to_json(done.recheck.iter().map(|user| json!({ "user": user })));
    let json = json!({
        "devices": done.devices,
        "unassigned": done.unassigned,
        "revoked_links": done.revoked_links,
        "verdicts": verdicts,
    });
    output::show_change(
        args.format,
        format!("{}\n{}", summary(&done), result.text()).trim_end(),
        &json,
    )?;
    // The verdict about an owner who must be out has named these devices.
    let strays = done.devices.iter().filter(|one| !one.revokes);
    strays.for_each(warn_of_stray_successors);
    // The verdicts about other users are news, but no failure of this command.
    if done.devices.iter().any(|one| one.revokes) { result.conclude() } else { Ok(()) }
}

fn warn_of_stray_successors(AssignedDevice { device, stray_successors, .. }: &AssignedDevice) {
    let (user, name) = (&device.user, device.common_name.as_ref().unwrap_or(&device.name));
    for stray in stray_successors {
        let cause = format!(
            "{name} was renewed under another name, so a block of {user} does not revoke {stray}"
        );
        output::report(&Problem::warning(cause).with_remedy(stray_remedy(user, stray)));
    }
}

fn summary(done: &AssignedDevices) -> String {
    let mut parts = vec![match done.devices.as_slice() {
        [AssignedDevice { device, .. }] => {
            let name = device.common_name.as_ref().unwrap_or(&device.name);
            format!("{name} now belongs to {}, as {}", device.user, device.name)
        }
        several => format!("assigned {}", counted(several.len(), "certificate")),
    }];
    if !done.revoked_links.is_empty() {
        let links = counted(done.revoked_links.len(), "renewal link");
        parts.push(format!("revoked {links} that went to a former owner"));
    }
    if done.unassigned > 0 {
        parts.push(format!("{} yet", unassigned_notice(done.unassigned)));
    }
    parts.join("; ")
}
