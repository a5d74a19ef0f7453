//! Keeps a renewal from escaping a VPN server's rules for a common name. Pure.

use jeton_api::json::renewals::{RenewalObstacle, RenewalPlan};
use jeton_core::problem::Problem;
use jeton_core::text::counted;
use jeton_openvpn::findings::{NameChange, UserRules, some_of};

use super::device::Device;
use super::view::People;

/// What the rules of the servers mean for the renewal of one device.
#[derive(Debug, Default)]
pub struct RuleEffects {
    /// Why the device must not be renewed, with the ways out.
    pub obstacle: Option<Problem>,
    /// Whether the new profile does not get the address that PiVPN gave to the old one.
    pub changes_address: bool,
    /// The option and the place of a rule that jeton cannot read, if the common name changes.
    unread_rule: Option<String>,
}

impl RuleEffects {
    pub fn find(device: &Device, people: &People, servers: &[UserRules]) -> Self {
        // A profile from the PKI or from an export has the name that its user's profiles always had.
        if !people.serves_any_user && !device.is_reassigned() {
            return Self::default();
        }
        let listed_name = device.name();
        let change = NameChange {
            old: device.older_common_name().unwrap_or(&listed_name),
            user: device.user.as_str(),
            gets_own_name: people.serves_any_user && !people.has_plain_names,
        };
        let unread = change.unread_rule(servers);
        Self {
            obstacle: change.obstacle(servers),
            changes_address: change.changes_pivpn_address(servers),
            unread_rule: unread.map(|rule| format!("`{}` at {}", rule.option, rule.place)),
        }
    }
}

/// Skips each device of `plan` whose renewal a rule of `servers` forbids, and warns of what changes
/// for the others.
pub fn apply(plan: &mut RenewalPlan, people: &People, servers: &[UserRules]) {
    let (mut readdressed, mut renamed, mut unprotected) = (Vec::new(), Vec::new(), Vec::new());
    let mut unread_rule = None;
    for renewal in plan.devices.iter_mut().chain(&mut plan.reminders) {
        // The redeemer has no profile for a name that the servers refuse, and does not say why.
        if !matches!(renewal.skipped, None | Some(RenewalObstacle::NoProfile)) {
            continue;
        }
        let mut devices = people.user(&renewal.user).into_iter().flat_map(|it| &it.devices);
        let Some(device) = devices.find(|it| it.name() == renewal.device) else { continue };

        let effects = RuleEffects::find(device, people, servers);
        if let Some(problem) = effects.obstacle {
            renewal.skipped = Some(RenewalObstacle::NameRule);
            renewal.rule = Some(problem.into());
            renewal.profile_valid_until = None;
        } else if renewal.skipped.is_none() {
            readdressed.extend(effects.changes_address.then(|| device.name()));
            renamed.extend(effects.unread_rule.is_some().then(|| device.name()));
            // A profile from the PKI contains the key as it is.
            let loses_passphrase = device.older.has_passphrase && people.serves_any_user;
            unprotected.extend(loses_passphrase.then(|| device.name()));
            unread_rule = unread_rule.or(effects.unread_rule);
        }
    }

    if !unprotected.is_empty() {
        plan.warnings.push(format!(
            "the key in a new profile has no passphrase, so this renewal removes it from {}: {}",
            counted(unprotected.len(), "key"),
            some_of(unprotected)
        ));
    }
    if !readdressed.is_empty() {
        plan.warnings.push(format!(
            "the VPN address changes with the new profile, because PiVPN's fixed address belongs to \
             the old certificate's name: {}",
            some_of(readdressed)
        ));
    }
    if let Some(rule) = unread_rule {
        plan.warnings.push(format!(
            "the common name changes with the new profile, and jeton cannot see whether {rule} has \
             a rule for the old name: {}",
            some_of(renamed)
        ));
    }
}

#[cfg(test)]
mod tests {
    use jeton_api::json::renewals::{RenewalQuery, RenewalReason};

    use super::*;
    use crate::people::renewal::{NextProfile, plan};
    use crate::people::test_support::Office;

    #[test]
    fn skips_only_the_devices_whose_successors_would_escape_a_rule() {
        let mut office = Office::new();
        for (name, owner) in [("client1", "anna"), ("client2", "bert")] {
            let certificate = office.pki(name, 900, None);
            office.assign(&certificate, owner);
        }
        office.pki("olga", 900, None);
        office.issue("mira", 900);
        let files = [("client2", "disable"), ("olga", "push x"), ("router", "push y")];
        let servers = [UserRules::from_files(files)];

        for (has_plain_names, expected) in [(true, &["bert"][..]), (false, &["bert", "olga"])] {
            office.has_plain_names = has_plain_names;
            let people = office.view();
            let query = RenewalQuery { reason: RenewalReason::All, ..RenewalQuery::default() };
            let next = NextProfile { expires_at: None, is_issued: true, is_export: false };
            let mut plan = plan(&people, &query, false, |_, _| Some(next));
            apply(&mut plan, &people, &servers);

            let skipped =
                plan.devices.iter().filter(|it| it.skipped == Some(RenewalObstacle::NameRule));
            let skipped: Vec<_> = skipped.map(|it| (it.user.as_str(), it.rule.is_some())).collect();
            assert_eq!(skipped, Vec::from_iter(expected.iter().map(|user| (*user, true))));
            assert_eq!((plan.devices.len(), plan.warnings.len()), (4, 0));
        }
    }

    #[test]
    fn counts_the_keys_that_lose_their_passphrase() {
        let mut office = Office::new();
        for (name, has_passphrase) in [("anna", true), ("bert", false), ("olga", true)] {
            office.pki(name, 900, None);
            office.index.clients.last_mut().unwrap().older.has_passphrase = has_passphrase;
        }
        let people = office.view();
        let query = RenewalQuery { reason: RenewalReason::Pki, ..RenewalQuery::default() };
        let next = NextProfile { expires_at: None, is_issued: true, is_export: false };
        let mut plan = plan(&people, &query, false, |_, _| Some(next));
        apply(&mut plan, &people, &[]);

        let [warning] = &plan.warnings[..] else { panic!("{plan:?}") };
        assert!(
            warning.contains("no passphrase") && warning.contains("2 keys: anna."),
            "{warning}"
        );
    }
}
