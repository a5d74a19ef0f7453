//! Reports what the correction of an email address has found, and offers to revoke a stranger's device.

use jeton_api::json::records::{EarlierLink, LinkFate};
use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_core::text::shell;
use jeton_core::token::UserName;
use jeton_service::node::config::Config;

use super::device;
use crate::cli::terminal::{output, question};
use crate::client::AdminClient;

/// Warns of each of the `links` of `user` that somebody has used. This comes before all other output.
pub(super) fn warn_of_use(user: &UserName, links: &[EarlierLink]) {
    for link in links.iter().filter(|link| link.used > 0) {
        let used = format!("the link for {user}{} was used", recipient(link));
        let (cause, remedy) = match link.devices.as_slice() {
            [] => (
                format!("{used}, so its recipient has the profile of {user}"),
                "replace that profile, and revoke it at your VPN server".to_owned(),
            ),
            devices => {
                let commands = devices
                    .iter()
                    .map(|it| format!("`jeton device revoke {}`", shell::operand(it)));
                let cause = format!("{used}, and {} can connect", devices.join(" and "));
                (cause, format!("run {}", Vec::from_iter(commands).join(" and ")))
            }
        };
        let remedy = format!("unless that mailbox belongs to {user}, {remedy}");
        output::report(&Problem::warning(cause).with_remedy(remedy));
    }
}

/// Says what has become of the `links` of `user`. Fails if one that had to be revoked still works.
pub(super) fn report(user: &UserName, links: &[EarlierLink]) -> Result<(), Failure> {
    let mut result = Ok(());
    for link @ EarlierLink { id, .. } in links {
        let words = format!("the link {id} for {user}{}", recipient(link));
        match link.fate {
            LinkFate::Revoked => output::remark(&format!("Revoked {words}.")),
            LinkFate::Ended => {}
            LinkFate::Works if link.mailed_to.is_some() => {
                let cause = format!("cannot revoke {words}");
                result = Err(Failure::say(cause, format!("run `jeton revoke {id}`")));
            }
            LinkFate::Works => {
                let cause = format!("{words} still works, and jeton did not record where it went");
                let remedy = format!("if that address was wrong: jeton revoke {id}");
                output::report(&Problem::warning(cause).with_remedy(remedy));
            }
        }
    }
    result
}

/// On a terminal, asks for each device from the `links` whether to revoke it. Enter keeps the device,
/// because the mailbox may have been its user's former one.
pub(super) fn offer_revocation<'a>(
    links: impl IntoIterator<Item = &'a EarlierLink>,
    node: &AdminClient,
    config: &Config,
) -> Result<(), Failure> {
    if !question::is_possible() {
        return Ok(());
    }
    for name in links.into_iter().flat_map(|link| &link.devices) {
        if question::confirm(&format!("Revoke the device {name}? This cannot be undone."))? {
            device::revoke_named(name, node, config)?;
        }
    }
    Ok(())
}

fn recipient(link: &EarlierLink) -> String {
    link.mailed_to.as_ref().map(|to| format!(" that went to {to}")).unwrap_or_default()
}
