//! `jeton user set`: a user's last day of access, mail address and company account.

use clap::{ArgGroup, Args};
use jeton_api::json::owners::stray_remedy;
use jeton_api::json::people::{ChangedUserSettings, NewUserSettings};
use jeton_api::mint::access_end::{AccessEnd, AccessEndError};
use jeton_api::names::{NameQuestion, NameSource, given_name};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::Problem;
use jeton_core::text::mail_address::{MailAddress, NotAnAddress};
use jeton_core::text::shell;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_mint::time::local_time;
use jeton_service::node::config::Config;
use jeton_service::sign_in::AccountCode;

use crate::cli::command::address_change;
use crate::cli::ending::{self, EndingCommand};
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;
use crate::client::AdminClient;

const EXAMPLES: &str = "\
Examples:
  jeton user set alice --email alice@example.com
  jeton user set carl --until 2030-03-31      # until the end of that day, in this machine's zone
  jeton user set carl --until never
  jeton user set mira --adopt CODE            # let her company account sign in as mira
  jeton user set mira --unbind                # before she gets another company account
  jeton user set bob carol --closed-elsewhere # after you have disabled their passwords

When the last day ends, jeton revokes the user's devices and refuses the user's links.
Devices that the user adds from now on get certificates that expire by that day. If you
extend the access later, these devices need new links. With exported profiles, only the
links end, and you have to revoke the profile at your VPN server on that day.

A person sees a code if their sign-in needs your confirmation. Make sure who sent you the
code: that account can then add and revoke the user's devices.";

/// Set a user's last day, email address or company account
#[derive(Args)]
#[command(after_help = EXAMPLES, group = ArgGroup::new("setting").required(true).multiple(true))]
pub(super) struct UserSetArgs {
    /// Name of the user; several names only with --closed-elsewhere
    #[arg(required = true, value_parser = given_name)]
    user: Vec<UserName>,

    /// When access ends: a day, a time, a span such as 90d or 6mo, or `never`
    #[arg(long, value_name = "WHEN", group = "setting", value_parser = parse_until)]
    until: Option<Removable<AccessEnd>>,

    /// The address for renewal emails, or `none`. Revokes the links that were emailed elsewhere
    #[arg(long, value_name = "ADDRESS", group = "setting", value_parser = parse_email)]
    email: Option<Removable<MailAddress>>,

    /// Confirm that a blocked user's password is disabled where the VPN server checks it. For
    /// exported profiles, this also confirms that you have revoked the user's certificates
    #[arg(long, group = "setting")]
    closed_elsewhere: bool,

    /// Bind the company account with this code, so that it signs in as this user
    #[arg(long, value_name = "CODE", group = "setting")]
    adopt: Option<AccountCode>,

    /// Remove the binding to a company account; the user's devices stay valid
    #[arg(long, group = "setting", conflicts_with = "adopt")]
    unbind: bool,

    /// Ask nothing, and keep a device that came from a link to another address
    #[arg(long)]
    yes: bool,

    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,
}

/// The new value of a setting; `None` removes the setting.
#[derive(Clone)]
struct Removable<T>(Option<T>);

fn parse_until(text: &str) -> Result<Removable<AccessEnd>, AccessEndError> {
    Ok(Removable(if text.eq_ignore_ascii_case("never") { None } else { Some(text.parse()?) }))
}

fn parse_email(text: &str) -> Result<Removable<MailAddress>, NotAnAddress> {
    let is_none = text.eq_ignore_ascii_case("none");
    Ok(Removable(if is_none { None } else { Some(MailAddress::pasted(text)?) }))
}

pub(super) fn run(args: &UserSetArgs, node: &AdminClient, config: &Config) -> Result<(), Failure> {
    let until = args.until.as_ref().map(|Removable(until)| until.as_ref().map(moment).transpose());
    let new = NewUserSettings {
        until: until.transpose()?,
        email: args.email.clone().map(|Removable(email)| email),
        corrects: None,
        revoke_links: false,
        closed_elsewhere: args.closed_elsewhere.then_some(true),
        account: if args.unbind {
            Some(None)
        } else {
            args.adopt.map(|code| Some(code.to_string()))
        },
    };
    if args.user.len() > 1 && (new.until.is_some() || new.email.is_some() || new.account.is_some())
    {
        return Err(Failure::say(
            "only --closed-elsewhere accepts several users",
            "repeat the command for each user; nothing was changed",
        ));
    }

    let store = |user: &UserName| store(user, &new, args, node, config);
    let Some(until) = new.until.flatten() else {
        return args.user.iter().try_for_each(|user| store(&node.typed_user(user)?));
    };

    // A later day, an address or an account gives access, which another letter case must never get.
    let mut name = ending::resolve(node, &args.user, NameQuestion::to_end(NameSource::Typed))?;
    let postpones = name.iter().any(|name| name.until.is_some_and(|stored| stored < until));
    if postpones || new.email.as_ref().is_some_and(Option::is_some) || args.adopt.is_some() {
        name = ending::resolve(node, &args.user, NameQuestion::to_give(NameSource::Typed))?;
    }
    ending::run_for(&name, Some(until), EndingCommand::SetLastDay, store)
}

fn store(
    user: &UserName,
    new: &NewUserSettings,
    args: &UserSetArgs,
    node: &AdminClient,
    config: &Config,
) -> Result<(), Failure> {
    let mut changed = node.set_user(user, new)?;
    address_change::warn_of_use(user, &changed.earlier_links);
    output::show_change(args.format, describe(new, &changed), &changed)?;
    if args.unbind {
        output::remark(&format!(
            "The user's devices stay valid. To end the user's access: jeton user block {}",
            shell::operand(user.as_str())
        ));
    }
    if new.until.is_none() {
        changed.cannot_revoke.clear();
        changed.stray_successors.clear();
        changed.ends_only_links = false;
    }
    // The command fails for these, and names them then.
    changed.namesakes.retain(|other| !changed.near.contains(other));
    warnings(&changed).iter().for_each(output::report);
    address_change::report(user, &changed.earlier_links)?;
    if !args.yes && args.format == ChangeFormat::Text {
        address_change::offer_revocation(&changed.earlier_links, node, config)?;
    }
    Ok(())
}

fn moment(until: &AccessEnd) -> Result<UnixSeconds, Failure> {
    let hint = "--until takes a time in the future; `jeton user block` ends access now";
    until.moment(SystemClock.now()).map_err(|error| Failure::new(&error, hint))
}

/// Returns the end of the sentence about a last day: the devices that jeton will revoke.
pub(in crate::cli) fn revoked_then(changed: &ChangedUserSettings) -> String {
    if changed.will_revoke.is_empty() {
        return String::new();
    }
    format!("; jeton will then revoke {}", changed.will_revoke.join(", "))
}

/// Returns the sentence about the last day that is now stored.
pub(super) fn last_day(changed: &ChangedUserSettings) -> String {
    let user = &changed.user;
    match changed.until.map(local_time::both) {
        Some(until) if changed.ends_only_links => {
            format!("the links of {user} stop working at {until}")
        }
        Some(until) => format!("the access of {user} ends at {until}{}", revoked_then(changed)),
        None => format!("{user} has no last day of access"),
    }
}

/// Returns a line for each setting that was asked for, with the value that is now stored.
fn describe(asked: &NewUserSettings, changed: &ChangedUserSettings) -> String {
    let user = &changed.user;
    let mut lines = Vec::new();
    if asked.until.is_some() {
        lines.push(last_day(changed));
    }
    if asked.email.is_some() {
        lines.push(match &changed.email {
            Some(email) => format!("{user} has the email address {}", email.as_str()),
            None => format!("{user} has no email address"),
        });
    }
    if asked.closed_elsewhere.is_some() {
        lines.push(format!(
            "recorded that you have disabled the password or exported profile of {user}"
        ));
    }
    if asked.account.is_some() {
        lines.push(match &changed.account {
            Some(code) => format!("{user} is bound to the account {code}"),
            None => format!("{user} is bound to no account"),
        });
    }
    lines.join("\n")
}

pub(in crate::cli) fn warnings(changed: &ChangedUserSettings) -> Vec<Problem> {
    let user = &changed.user;
    let mut warnings = Vec::new();
    if changed.is_new {
        let cause = format!("{user} has no link and no device yet");
        let unbind = if changed.account.is_some() { " --unbind" } else { "" };
        warnings.push(Problem::warning(cause).with_remedy(format!(
            "if the name is mistyped, run `jeton user set --until never --email none{unbind} {}`",
            shell::operand(user.as_str())
        )));
    }
    for namesake in &changed.namesakes {
        let cause = format!("{namesake} is another user, for whom nothing has changed");
        warnings.push(Problem::warning(cause));
    }
    if changed.ends_only_links {
        let cause = format!(
            "jeton cannot revoke the exported profile of {user}, so it keeps working after the last day"
        );
        warnings.push(Problem::warning(cause).with_remedy(
            "on that day, revoke the certificate or disable the account at your VPN server",
        ));
    } else if !changed.cannot_revoke.is_empty() {
        let devices = changed.cannot_revoke.join(", ");
        let cause = format!("jeton cannot revoke these certificates of your PKI: {devices}");
        warnings.push(Problem::warning(cause).with_remedy(
            "set `revoke_in_pki = true` under [openvpn]; if the CA's key has a passphrase, run \
             `jeton user block NAME` as root on the last day",
        ));
    }
    for stray in &changed.stray_successors {
        let cause = format!(
            "a certificate of {user} was renewed under another name, so the last day does not end {stray}"
        );
        warnings.push(Problem::warning(cause).with_remedy(stray_remedy(user, stray)));
    }
    if !changed.revived_links.is_empty() {
        let links: Vec<_> = changed.revived_links.iter().map(ToString::to_string).collect();
        let cause = format!("these old links of {user} work again: {}", links.join(", "));
        let user = shell::option("--user", user.as_str());
        let remedy = format!("if they should not, run `jeton revoke {user}`");
        warnings.push(Problem::warning(cause).with_remedy(remedy));
    }
    if !changed.ending_early.is_empty() {
        let devices = changed.ending_early.join(", ");
        let cause = format!("these devices of {user} stop working earlier: {devices}");
        warnings.push(Problem::warning(cause).with_remedy(format!(
            "`jeton device renew --all {}` replaces those that still work; any other needs a new link",
            shell::option("--user", user.as_str())
        )));
    }
    warnings
}
