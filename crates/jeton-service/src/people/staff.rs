//! Compares the users with a list of current staff. Pure.
//!
//! A block revokes devices for good. So every doubt about a user spares that user, and every doubt
//! about the list refuses the plan.

use std::collections::HashMap;

use jeton_core::token::{NewUserName, UserName};

use super::device::Device;
use super::person::Person;
use super::view::People;
use crate::api::people::DeviceSource;
use crate::api::staff::{Leaver, SparedUser, SparingReason, StaffList, StaffPlan, StaffRefusal};
use crate::names::{NameIndex, NameRelation, RelatedUser};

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

/// Whether a list has a name as enabled, and as disabled.
#[derive(Clone, Copy, Default)]
struct Listings {
    is_enabled: bool,
    is_disabled: bool,
}

/// The names of a list that may mean one user.
#[derive(Clone, Copy, Default)]
struct Mentions<'a> {
    exact: Listings,
    in_any_case: Listings,
    /// The closest further name of someone on the staff.
    other: Option<(NameRelation, &'a UserName)>,
}

/// Returns the users to block so that only the staff has access.
pub fn plan(people: &People, list: &StaffList) -> StaffPlan {
    let index = people.name_index();
    let all_mentions = mentions(&index, list);
    let patterns: Vec<_> = list.keep.iter().map(composed).collect();
    let mut plan = StaffPlan { warnings: people.doubts(), ..StaffPlan::default() };

    for person in people.users() {
        let name = composed(&person.name);
        let mentions = all_mentions.get(&person.name).copied().unwrap_or_default();
        let entry = mentions.entry(person);
        let is_kept = patterns.iter().any(|pattern| matches(pattern, &name));
        if person.is_blocked {
            if entry == StaffEntry::Enabled {
                plan.listed_but_blocked.push(person.name.clone());
            } else if !is_kept && !matches!(entry, StaffEntry::Doubtful(_)) {
                // The service keeps only those who are not out.
                plan.unfinished.push(person.name.clone());
            }
            continue;
        }

        let is_protected = !list.include_pki && has_only_pki_certificates(person);
        let is_listed = mentions.is_match();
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
        let is_renamed =
            reason == SparingReason::LetterCase && mentions.in_any_case.entry().is_none();
        let other = mentions.other.filter(|_| is_renamed);
        let listed_as = other.map(|(_, name)| name.clone());
        plan.spared.push(SparedUser { user, reason, listed_as });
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

/// Returns what `list` has for each user whom one of its names may mean.
fn mentions<'a>(index: &'a NameIndex, list: &'a StaffList) -> HashMap<&'a UserName, Mentions<'a>> {
    let mut all = HashMap::<_, Mentions<'_>>::new();
    let users_of = |name: &UserName| {
        index.find(name.as_str()).into_iter().filter(|one| one.relation.is_same_login())
    };
    for (names, is_enabled) in [(&list.staff, true), (&list.disabled, false)] {
        for name in names {
            for RelatedUser { user, relation } in users_of(name) {
                let mentions = all.entry(user).or_default();
                let (listed, own) = (composed(name), composed(user));
                if listed == own {
                    mentions.exact.add(is_enabled);
                }
                if listed.to_lowercase() == own.to_lowercase() {
                    mentions.in_any_case.add(is_enabled);
                } else if is_enabled {
                    // A disabled name spares no one: the user is that person, or is not listed.
                    mentions.add_other(relation, name);
                }
            }
        }
    }
    for address in &list.addresses {
        for RelatedUser { user, .. } in users_of(address) {
            all.entry(user).or_default().add_other(NameRelation::Address, address);
        }
    }
    all
}

impl Listings {
    const fn add(&mut self, is_enabled: bool) {
        self.is_enabled |= is_enabled;
        self.is_disabled |= !is_enabled;
    }

    const fn entry(self) -> Option<StaffEntry> {
        match (self.is_enabled, self.is_disabled) {
            (true, true) => Some(StaffEntry::Doubtful(SparingReason::ListedTwice)),
            (true, false) => Some(StaffEntry::Enabled),
            (false, true) => Some(StaffEntry::Disabled),
            (false, false) => None,
        }
    }
}

impl<'a> Mentions<'a> {
    fn add_other(&mut self, relation: NameRelation, name: &'a UserName) {
        if self.other.is_none_or(|(closest, _)| relation < closest) {
            self.other = Some((relation, name));
        }
    }

    fn entry(&self, person: &Person) -> StaffEntry {
        match (self.exact.entry(), self.in_any_case.entry(), self.other) {
            (Some(entry), ..) => entry,
            // Signing in has put the name into lower case, and the list has the provider's spelling.
            (None, Some(entry), _) if person.is_bound() => entry,
            (None, Some(_), _) | (None, None, Some(_)) => {
                StaffEntry::Doubtful(SparingReason::LetterCase)
            }
            (None, None, None) => StaffEntry::Missing,
        }
    }

    /// Returns `true` if the list names the user in any spelling. A domain or an address does not
    /// count, so that a list with the wrong column is refused.
    fn is_match(&self) -> bool {
        self.in_any_case.entry().is_some()
            || self.other.is_some_and(|(relation, _)| relation <= NameRelation::Spelling)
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
    let is_pki = |device: &Device| device.source() == DeviceSource::Pki;
    let has_working_certificate = person.working_devices().any(is_pki);
    // A revoked device, such as that of a test download, gives no access.
    let is_left_over = |device: &Device| has_working_certificate && device.revoked_at.is_some();
    !person.is_bound()
        && !person.devices.is_empty()
        && person.devices.iter().all(|device| is_pki(device) || is_left_over(device))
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
    use jeton_ledger::{Command, DownloadRule, RegistryChange};

    use super::*;
    use crate::people::tests::{Office, day, user};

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
        let spared = plan.spared.iter().map(|spared| match (&spared.listed_as, spared.reason) {
            (Some(_), SparingReason::LetterCase) => format!("{}:OtherName", spared.user),
            (_, reason) => format!("{}:{reason:?}", spared.user),
        });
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
    fn spares_the_staff_under_their_other_names() {
        let mut office = Office::new();
        for name in ["ann", "bob", "cem", "j\u{f6}rg", "dora@corp.test"] {
            office.issue(name, 100);
        }
        let email = Some("c.kaya@corp.test".parse().unwrap());
        office.register(RegistryChange::SetEmail { user: user("cem"), email });

        for (staff, disabled, address, expected) in [
            ("cem j?rg dora@corp.test", "", "x@y.test", "j\u{f6}rg:OtherName"),
            ("cem j\u{f6}rg dora", "", "x@y.test", "dora@corp.test:OtherName"),
            ("cem j\u{f6}rg dlund", "", "Dora@corp.test", "dora@corp.test:OtherName"),
            ("kaya j\u{f6}rg dora@corp.test", "", "c.kaya@corp.test", "cem:OtherName"),
            ("cem j\u{f6}rg dora@other.test", "", "x@y.test", "dora@corp.test:Block"),
            ("cem j\u{f6}rg", "dora", "x@y.test", "dora@corp.test:Block"),
            ("cem-laptop j\u{f6}rg dora@corp.test", "", "x@y.test", "cem:Block"),
        ] {
            let list = list(&format!("ann bob {staff}"), disabled, "");
            let plan = plan(&office.view(), &StaffList { addresses: vec![user(address)], ..list });
            assert_eq!((&*fates(&plan), plan.refusal), (expected, None), "{staff}");
        }

        let addresses = list("ann@corp.test bob@corp.test cem@corp.test", "", "");
        assert_eq!(plan(&office.view(), &addresses).refusal, Some(StaffRefusal::FewMatches));
    }

    #[test]
    fn a_revoked_device_does_not_end_the_protection_of_a_router() {
        let mut office = Office::new();
        office.pki("branch", 100, None);
        let test = office.issue("branch", 100);
        office.now = day(1);
        assert_eq!(fates(&plan(&office.view(), &list("ann", "", ""))), "branch:Block");
        office.apply(Command::EndDownloads(DownloadRule::Token(test.token.nonce)));
        assert_eq!(fates(&plan(&office.view(), &list("ann", "", ""))), "branch:PkiOnly");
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
