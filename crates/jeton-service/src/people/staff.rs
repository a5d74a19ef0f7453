//! Compares the users with a list of current staff. Pure.
//!
//! A block revokes devices for good. So every doubt about a user spares that user, and every doubt
//! about the list refuses the plan.

use std::collections::HashSet;

use jeton_core::token::{NewUserName, UserName};

use super::person::Person;
use super::view::People;
use crate::base::api::people::DeviceSource;
use crate::base::api::staff::{
    Leaver, SparedUser, SparingReason, StaffList, StaffPlan, StaffRefusal,
};

/// By default, a plan may block one in this many users.
const USERS_PER_BLOCK: usize = 10;

/// By default, a plan may always block this many users.
const BLOCKS_ALWAYS_ALLOWED: usize = 3;

/// What a list says about a user.
#[derive(Clone, Copy, Eq, PartialEq)]
enum StaffEntry {
    Enabled,
    Disabled,
    Doubtful(SparingReason),
    Missing,
}

/// The names of a list, in the spelling in which they are compared.
struct StaffIndex {
    enabled: HashSet<String>,
    disabled: HashSet<String>,
    /// All names, in lower case.
    folded: HashSet<String>,
}

/// Returns the users to block so that only the staff has access.
pub fn plan(people: &People, list: &StaffList) -> StaffPlan {
    let index = StaffIndex::new(list, composed);
    let lower_case_index = StaffIndex::new(list, |name| composed(name).to_lowercase());
    let patterns: Vec<_> = list.keep.iter().map(composed).collect();
    let mut plan = StaffPlan { warnings: people.pki_doubts.clone(), ..StaffPlan::default() };

    for person in people.users() {
        let name = composed(&person.name);
        let mut entry = index.find(&name);
        // Signing in has put the name into lower case, and the list has the provider's spelling.
        if entry == StaffEntry::Doubtful(SparingReason::LetterCase) && person.is_bound() {
            entry = lower_case_index.find(&name);
        }
        if person.is_blocked {
            if entry == StaffEntry::Enabled {
                plan.listed_but_blocked.push(person.name.clone());
            }
            continue;
        }

        let is_kept = patterns.iter().any(|pattern| matches(pattern, &name));
        let is_protected = !list.include_pki && has_only_pki_certificates(person);
        let is_listed = entry != StaffEntry::Missing;
        if !is_kept && (is_listed || !is_protected) {
            plan.users += 1;
            plan.matched += usize::from(is_listed);
        }

        let user = person.name.clone();
        let reason = match entry {
            StaffEntry::Enabled => continue,
            _ if is_kept => SparingReason::Kept,
            StaffEntry::Doubtful(reason) => reason,
            _ if is_protected => SparingReason::PkiOnly,
            StaffEntry::Disabled | StaffEntry::Missing => {
                let devices = person.working_devices().count();
                plan.block.push(Leaver { user, disabled: is_listed, devices });
                continue;
            }
        };
        plan.spared.push(SparedUser { user, reason });
    }

    for (given, pattern) in list.keep.iter().zip(&patterns) {
        if !people.users().any(|person| matches(pattern, &composed(&person.name))) {
            plan.unused_patterns.push(given.clone());
        }
    }

    let usual_limit = (plan.users / USERS_PER_BLOCK).max(BLOCKS_ALWAYS_ALLOWED);
    plan.at_most = list.at_most.map_or(usual_limit, |limit| limit as usize);
    if plan.matched * 2 < plan.users {
        plan.refusal = Some(StaffRefusal::FewMatches);
    } else if plan.block.len() > plan.at_most {
        plan.refusal = Some(StaffRefusal::TooManyBlocks);
    }
    plan
}

impl StaffIndex {
    fn new(list: &StaffList, spell: fn(&UserName) -> String) -> Self {
        let enabled: HashSet<_> = list.staff.iter().map(spell).collect();
        let disabled: HashSet<_> = list.disabled.iter().map(spell).collect();
        let folded = enabled.union(&disabled).map(|name| name.to_lowercase()).collect();
        Self { enabled, disabled, folded }
    }

    fn find(&self, name: &str) -> StaffEntry {
        match (self.enabled.contains(name), self.disabled.contains(name)) {
            (true, true) => StaffEntry::Doubtful(SparingReason::ListedTwice),
            (true, false) => StaffEntry::Enabled,
            (false, true) => StaffEntry::Disabled,
            (false, false) if self.folded.contains(&name.to_lowercase()) => {
                StaffEntry::Doubtful(SparingReason::LetterCase)
            }
            (false, false) => StaffEntry::Missing,
        }
    }
}

/// Returns a name in Unicode's normalization form C. A certificate may have an accent as a
/// character of its own.
fn composed(name: &UserName) -> String {
    match NewUserName::try_from(name.clone()) {
        Ok(composed) => composed.name().as_str().to_owned(),
        Err(_) => name.as_str().to_owned(),
    }
}

/// Returns `true` if all of a user's access comes from the installer, whose names need not be
/// logins: `mira-laptop`, `branch-office`. A renewal link only repeats the certificate's name.
fn has_only_pki_certificates(person: &Person) -> bool {
    !person.is_bound()
        && !person.devices.is_empty()
        && person.devices.iter().all(|device| device.source() == DeviceSource::Pki)
        && person.live_links().all(|link| link.renews.is_some())
}

/// Returns `true` if `pattern` matches all of `name`. `*` stands for any characters, `?` for one.
fn matches(pattern: &str, name: &str) -> bool {
    let mut pattern = pattern.chars();
    let mut name = name.chars();
    // Where to go on if the latest `*` has to take another character.
    let mut retry = None;
    loop {
        let wanted = pattern.next();
        if wanted == Some('*') {
            retry = Some((pattern.clone(), name.clone()));
            continue;
        }

        let Some(found) = name.next() else { return wanted.is_none() };
        if wanted != Some('?') && wanted != Some(found) {
            let Some((after_star, rest)) = &mut retry else { return false };
            rest.next();
            pattern = after_star.clone();
            name = rest.clone();
        }
    }
}

#[cfg(test)]
mod tests {
    use jeton_ledger::RegistryChange;

    use super::*;
    use crate::people::tests::{Office, user};

    fn list(staff: &str, disabled: &str, keep: &str) -> StaffList {
        let names = |text: &str| text.split_whitespace().map(user).collect();
        StaffList {
            staff: names(staff),
            disabled: names(disabled),
            keep: names(keep),
            ..StaffList::default()
        }
    }

    fn fates(plan: &StaffPlan) -> String {
        let blocked = plan.block.iter().map(|leaver| format!("{}:Block", leaver.user));
        let spared =
            plan.spared.iter().map(|spared| format!("{}:{:?}", spared.user, spared.reason));
        blocked.chain(spared).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn blocks_missing_and_disabled_users_and_spares_each_doubt() {
        let mut office = Office::new();
        office.issue("ann", 100);
        office.link("bob", None);
        office.pki("old", 100, None);
        office.issue(UserName::doctor().as_str(), 1);

        for (list, expected) in [
            (list("ann bob old new", "", ""), ""),
            (list("ann old", "", ""), "bob:Block"),
            (list("bob old", "ann", ""), "ann:Block"),
            (list("bob old", "ann", "a*"), "ann:Kept"),
            (list("Ann bob old", "", ""), "ann:LetterCase"),
            (list("bob old", "ANN", ""), "ann:LetterCase"),
            (list("ann bob old", "ann", ""), "ann:ListedTwice"),
            (list("ann bob", "", ""), "old:PkiOnly"),
            (list("ann bob", "old", ""), "old:PkiOnly"),
            (StaffList { include_pki: true, ..list("ann bob", "", "") }, "old:Block"),
        ] {
            let plan = plan(&office.view(), &list);
            assert_eq!(fates(&plan), expected, "{list:?}");
            assert_eq!(plan.refusal, None, "{list:?}");
        }
    }

    #[test]
    fn refuses_few_matches_and_many_blocks_without_counting_kept_machines() {
        use StaffRefusal::{FewMatches, TooManyBlocks};
        for (users, listed, at_most, expected) in [
            (10, 7, None, None),
            (10, 6, None, Some(TooManyBlocks)),
            (59, 54, None, None),
            (59, 53, None, Some(TooManyBlocks)),
            (10, 9, Some(0), Some(TooManyBlocks)),
            (10, 5, Some(5), None),
            (11, 5, Some(99), Some(FewMatches)),
            (3, 1, None, Some(FewMatches)),
        ] {
            let mut office = Office::new();
            for number in 0..users {
                office.issue(&format!("u{number}"), 100);
                office.issue(&format!("router-{number}"), 100);
            }
            let staff = (0..listed).map(|number| user(&format!("u{number}"))).collect();
            let plan =
                plan(&office.view(), &StaffList { staff, at_most, ..list("", "", "router-* x") });
            assert_eq!(plan.refusal, expected, "{listed} of {users}");
            assert_eq!(plan.unused_patterns, [user("x")]);
        }
    }

    #[test]
    fn a_binding_is_access_even_without_a_device_from_jeton() {
        let mut office = Office::new();
        office.pki("old", 100, None);
        for name in ["ann", "old", "unbound"] {
            office.bind(name);
        }
        office.register(RegistryChange::UnbindAccount(user("unbound")));

        for (list, expected) in [
            (list("old", "", ""), "ann:Block"),
            (list("ann", "", ""), "old:Block"),
            (list("Ann old", "", ""), ""),
            (list("old", "Ann", ""), "ann:Block"),
            (list("ANN old", "Ann", ""), "ann:ListedTwice"),
        ] {
            assert_eq!(fates(&plan(&office.view(), &list)), expected, "{list:?}");
        }
    }

    #[test]
    fn a_separate_accent_is_the_same_name() {
        let mut office = Office::new();
        office.issue("zoe\u{308}", 100);
        assert_eq!(fates(&plan(&office.view(), &list("zo\u{eb}", "", ""))), "");
    }

    #[test]
    fn a_pattern_matches_the_whole_name() {
        for (pattern, name, expected) in [
            ("r*", "r", true),
            ("r*", "xr", false),
            ("r", "r1", false),
            ("r?", "r", false),
            ("r?", "r\u{fc}", true),
            ("*ab", "aabab", true),
            ("*a*b", "xaxbx", false),
            ("a.b", "axb", false),
        ] {
            assert_eq!(matches(pattern, name), expected, "{pattern} {name}");
        }
    }
}
