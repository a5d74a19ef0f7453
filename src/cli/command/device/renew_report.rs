//! What `jeton device renew` says about the devices that get no link.

use std::collections::BTreeMap;

use jeton_api::json::renewals::{PlannedRenewal, RenewalObstacle};
use jeton_core::problem::Problem;
use jeton_core::text::counted;
use jeton_openvpn::findings::some_of;

use crate::cli::terminal::output;

/// The most links that each get a line, because they may not have been sent.
const UNMAILED_MAX: usize = 5;

/// The most rules of the VPN servers that each get a warning.
const RULES_MAX: usize = 10;

/// Counts the devices that have got a link, or were revoked, since the plan was made.
pub(super) fn overtaken(count: usize) {
    if count > 0 {
        let count = counted(count, "device");
        output::remark(&format!("Skipped, because renewed or revoked meanwhile: {count}."));
    }
}

/// Names the links that were printed, or that a run left when it was killed while sending.
pub(super) fn unmailed(renewals: &[PlannedRenewal]) {
    let addressed = renewals.iter().filter(|renewal| renewal.email.is_some());
    let mut links = addressed.filter_map(|renewal| Some((renewal, renewal.unmailed_link?)));
    for (PlannedRenewal { device, .. }, id) in links.by_ref().take(UNMAILED_MAX) {
        output::remark(&format!(
            "The link for {device} may not have been sent. If no one has it, run `jeton revoke \
             {id}`, and renew again."
        ));
    }
    let more = links.count();
    if more > 0 {
        let more = counted(more, "other link");
        output::remark(&format!("The same goes for {more}; `jeton list` shows the ids."));
    }
}

/// Names the first rules that keep devices from getting a link. Returns all other `renewals`.
fn explain_rules<'a>(
    renewals: impl Iterator<Item = &'a PlannedRenewal>,
) -> Vec<&'a PlannedRenewal> {
    let mut others = Vec::new();
    let mut by_rule = BTreeMap::<_, Vec<_>>::new();
    for renewal in renewals {
        match renewal.rule.as_ref().map(|rule| (&rule.cause, &rule.remedy)) {
            Some(rule) if by_rule.len() < RULES_MAX || by_rule.contains_key(&rule) => {
                by_rule.entry(rule).or_default().push(renewal.device.as_str());
            }
            Some(_) | None => others.push(renewal),
        }
    }
    for ((cause, remedy), devices) in by_rule {
        let cause = format!("no link for {}, because {cause}", some_of(devices));
        output::report(&Problem { remedy: remedy.clone(), ..Problem::warning(cause) });
    }
    others
}

/// Names the devices that need a new profile but get no link, grouped by the cause.
pub(super) fn skipped<'a>(renewals: impl Iterator<Item = &'a PlannedRenewal>) {
    let mut skipped = BTreeMap::<_, Vec<_>>::new();
    for renewal in explain_rules(renewals) {
        if let Some(obstacle) = renewal.skipped {
            skipped.entry(obstacle).or_default().push(renewal.device.as_str());
        }
    }

    for (obstacle, devices) in skipped {
        let (cause, remedy) = match obstacle {
            RenewalObstacle::LiveLink => {
                let count = counted(devices.len(), "device");
                output::remark(&format!(
                    "Skipped, because an earlier renewal link still works: {count}."
                ));
                continue;
            }
            RenewalObstacle::Reminded => {
                let count = counted(devices.len(), "device");
                output::remark(&format!(
                    "Skipped, because a reminder was sent less than a week ago: {count}."
                ));
                continue;
            }
            RenewalObstacle::JustRenewed => {
                output::remark(&format!(
                    "Skipped, because renewed in the last seven days: {}. To renew them again, add \
                     --user NAME.",
                    some_of(devices)
                ));
                continue;
            }
            RenewalObstacle::Idle => (
                "their users have not connected for 90 days, and may have left",
                "block the users who have left; for the others, add `--user NAME --include-idle`",
            ),
            RenewalObstacle::NoAddress => (
                "their users have no email address",
                "run `jeton user set NAME --email ADDRESS`, or renew without --mail",
            ),
            RenewalObstacle::AutologinDenied => (
                "their users may no longer have autologin profiles",
                "run `jeton user allow-autologin NAME`; or mint a link of another type, and revoke \
                 the old device once that link is used",
            ),
            RenewalObstacle::NoProfile => (
                "jeton has no profile for their users",
                "`jeton mint --user NAME --dry-run` names the cause",
            ),
            RenewalObstacle::Assigned => (
                "they are assigned to users who have no certificate of their own name in the PKI",
                "issue a certificate with the owner's name, or give jeton a CA: see `jeton ca new --help`",
            ),
            RenewalObstacle::NoLaterExpiry => (
                "a new profile would not be valid for longer",
                "first renew the CA, or the user's certificate if profiles come from the PKI",
            ),
            RenewalObstacle::NameRule => {
                ("of other rules for their names", "add `--user NAME` to see the rule")
            }
            RenewalObstacle::NotIssuing => (
                "a new profile would have a certificate of the PKI again",
                "jeton needs a CA of its own for this: see `jeton ca new --help`",
            ),
        };
        let cause = format!("these devices get no link, because {cause}: {}", some_of(devices));
        output::report(&Problem::warning(cause).with_remedy(remedy));
    }
}
