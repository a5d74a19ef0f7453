//! Compares the users with a list of current staff. Pure.
//!
//! A block revokes devices for good. So every doubt about a user spares that user, and every doubt
//! about the list refuses the plan.

use std::collections::HashMap;

use jeton_core::token::{NewUserName, UnixSeconds, UserName};

use super::device::Device;
use super::keeping::{KeepRules, mistyped_users};
use super::person::Person;
use super::view::People;
use crate::api::staff::{
    Leaver, LeavingRow, SparedUser, SparingReason, StaffList, StaffPlan, StaffRefusal,
};
use crate::names::{KnownUsers, NameQuestion, NameRelation, NameSource, RelatedUser, in_any_case};

/// By default, a plan may block one in this many users.
const USERS_PER_BLOCK: usize = 10;

const AS_CELL: NameQuestion = NameQuestion::to_end(NameSource::Cell);

/// By default, a plan may always block this many users.
pub(super) const BLOCKS_ALWAYS_ALLOWED: usize = 3;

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
    /// Whether one of the names in `in_any_case` fits another user, too.
    is_shared: bool,
    /// The closest further name of someone on the staff.
    other: Option<(NameRelation, &'a UserName)>,
    /// A name of someone on the staff that matches nobody, and is a typo of the user's.
    typo: Option<&'a UserName>,
}

/// Finds the row of a staff table that says that a user has left.
pub struct LeavingRows<'a>(HashMap<String, Vec<&'a LeavingRow>>);

impl<'a> LeavingRows<'a> {
    pub fn new(rows: &'a [LeavingRow]) -> Self {
        let mut by_name = HashMap::<_, Vec<_>>::new();
        for row in rows {
            by_name.entry(in_any_case(&row.user)).or_default().push(row);
        }
        Self(by_name)
    }

    /// Returns the row of `user`. Prefers the exact spelling, and then a row that contradicts itself.
    pub fn of(&self, user: &UserName) -> Option<&'a LeavingRow> {
        let name = composed(user);
        let rows = self.0.get(&in_any_case(user))?.iter().copied();
        rows.min_by_key(|row| (row.user.as_str() != name, row.contradicted_by.is_none()))
    }

    /// Returns the row of a user who is spared although it contradicts itself, unless `--keep` has
    /// decided.
    pub fn contradiction(&self, spared: &SparedUser) -> Option<&'a LeavingRow> {
        let row = self.of(&spared.user).filter(|_| spared.reason != SparingReason::Kept)?;
        row.contradicted_by.is_some().then_some(row)
    }
}

/// Returns the users to block so that only the staff has access.
pub fn plan(people: &People, list: &StaffList) -> StaffPlan {
    let known = people.known_users();
    let all_mentions = mentions(people, &known, list);
    let kept_names = known.resolve_all(&KeepRules::names_among(&list.keep), AS_CELL);
    let keep = KeepRules::new(&list.keep, &kept_names);
    let mut plan = StaffPlan { warnings: people.doubts(), ..StaffPlan::default() };
    let mut counted_blocks = 0;

    for person in people.users() {
        let user = person.name.clone();
        let mentions = all_mentions.get(&user).copied().unwrap_or_default();
        let entry = mentions.entry(person);
        let is_kept = keep.keeps(&user);
        if person.is_blocked {
            add_blocked(&mut plan, person, entry, is_kept);
            continue;
        }

        let protection = protection(person, list, people.now);
        let is_listed = mentions.is_match();
        // Someone who never opened the link has no access to lose.
        let has_lapsed = person.has_expired_invitation() && !people.has_own_profile(person);
        if !is_kept && !has_lapsed && (is_listed || protection.is_none()) {
            plan.users += 1;
            plan.matched += usize::from(is_listed);
        }

        let typo = mentions.typo.or_else(|| keep.typo_of(&user));
        let reason = match (entry, protection) {
            (StaffEntry::Enabled, _) => continue,
            (StaffEntry::Missing, _) if has_lapsed && person.has_only_invitation() => continue,
            _ if is_kept => SparingReason::Kept,
            (StaffEntry::Doubtful(reason), _) | (StaffEntry::Missing, Some(reason)) => reason,
            (StaffEntry::Missing, None) if typo.is_some() => SparingReason::Typo,
            (StaffEntry::Disabled, _) | (StaffEntry::Missing, None) => {
                let devices = person.working_devices().count();
                counted_blocks += usize::from(!has_lapsed);
                plan.block.push(Leaver { user, disabled: is_listed, devices });
                continue;
            }
        };
        plan.spared.push(spared(people, person, reason, Mentions { typo, ..mentions }));
    }

    plan.unused_patterns = keep.unused(people.users().map(|person| &person.name));
    apply_thresholds(plan, counted_blocks, list.at_most)
}

/// Adds a user who was blocked before.
fn add_blocked(plan: &mut StaffPlan, person: &Person, entry: StaffEntry, is_kept: bool) {
    // A block requests the revocation of each certificate, so any other is newer than the block.
    let is_reissued =
        |device: &Device| device.pki_certificate().is_some() && device.revocation_request.is_none();
    let list = match entry {
        StaffEntry::Enabled => &mut plan.listed_but_blocked,
        StaffEntry::Doubtful(_) => return,
        _ if is_kept => return,
        _ if person.working_devices().any(is_reissued) => &mut plan.reissued,
        // The service keeps only those who are not out.
        StaffEntry::Disabled | StaffEntry::Missing => &mut plan.unfinished,
    };
    list.push(person.name.clone());
}

fn spared(
    people: &People,
    person: &Person,
    reason: SparingReason,
    mentions: Mentions<'_>,
) -> SparedUser {
    let user = person.name.clone();
    let mut spared = SparedUser { user, reason, listed_as: None, until: None, undone: false };
    match reason {
        SparingReason::Kept | SparingReason::PkiOnly => {}
        SparingReason::ListedTwice | SparingReason::Assigned => spared.undone = true,
        SparingReason::LastDay => (spared.until, spared.undone) = (person.until(), true),
        SparingReason::Typo => {
            spared.listed_as = mentions.typo.cloned();
            spared.undone = people.can_connect(person);
        }
        SparingReason::LetterCase if mentions.in_any_case.entry().is_none() => {
            spared.listed_as = mentions.other.map(|(_, name)| name.clone());
        }
        // No row says that the user stays, and a leaver's row may be that user's.
        SparingReason::LetterCase => {
            spared.undone = !mentions.in_any_case.is_enabled
                && mentions.other.is_none()
                && people.can_connect(person);
        }
    }
    spared
}

/// Returns why `person` may be missing from the list without having left.
fn protection(person: &Person, list: &StaffList, now: UnixSeconds) -> Option<SparingReason> {
    if person.until().is_some_and(|until| now < until) {
        return Some(SparingReason::LastDay);
    }
    if list.include_pki || !has_only_older_certificates(person) {
        return None;
    }
    // An owner's name is probably a login, but a router needs an owner, too.
    if person.working_devices().any(|device| device.older.has_owner()) {
        return Some(SparingReason::Assigned);
    }
    (!person.devices.iter().any(Device::is_reassigned)).then_some(SparingReason::PkiOnly)
}

/// Refuses a plan whose list matches too few users, or that has too many `blocks`.
fn apply_thresholds(mut plan: StaffPlan, blocks: usize, at_most: Option<u32>) -> StaffPlan {
    let usual_limit = (plan.users / USERS_PER_BLOCK).max(BLOCKS_ALWAYS_ALLOWED);
    plan.at_most = at_most.map_or(usual_limit, |limit| limit as usize);
    if plan.matched * 2 < plan.users {
        plan.refusal = Some(StaffRefusal::FewMatches);
    } else if blocks > plan.at_most {
        plan.refusal = Some(StaffRefusal::TooManyBlocks);
    }
    plan
}

/// Returns what `list` has for each user whom one of its names may mean.
fn mentions<'a>(
    people: &People,
    known: &KnownUsers,
    list: &'a StaffList,
) -> HashMap<UserName, Mentions<'a>> {
    let mut all = HashMap::<_, Mentions<'_>>::new();
    let accounts = accounts_by_mailbox(people);
    for (names, is_enabled) in [(&list.staff, true), (&list.disabled, false)] {
        for name in names {
            let listed = composed(name);
            let fits = |user: &UserName| in_any_case(user) == in_any_case(name);
            let mut related = known.with_login(name);
            // A former user must not make the letter case of a present user ambiguous.
            related.retain(|one| people.user(one.user).is_some_and(|person| !person.is_former));
            if is_enabled && related.is_empty() {
                let renamed = accounts.get(&in_any_case(name)).into_iter().flatten();
                let relation = NameRelation::Address;
                related.extend(renamed.map(|&user| RelatedUser { user, relation }));
            }
            let is_shared = related.iter().filter(|one| fits(one.user)).count() > 1;
            for RelatedUser { user, relation } in related {
                let mentions = all.entry(user.clone()).or_default();
                if listed == composed(user) {
                    mentions.exact.add(is_enabled);
                }
                if fits(user) {
                    mentions.in_any_case.add(is_enabled);
                    mentions.is_shared |= is_shared;
                } else if is_enabled {
                    // A disabled name spares no one: the user is that person, or is not listed.
                    mentions.add_other(relation, name);
                }
            }
        }
    }
    for address in &list.addresses {
        for RelatedUser { user, .. } in known.with_login(address) {
            all.entry(user.clone()).or_default().add_other(NameRelation::Address, address);
        }
    }
    for cell in list.staff.iter().chain(&list.addresses) {
        for user in mistyped_users(&known.resolve(cell, AS_CELL)) {
            all.entry(user.clone()).or_default().typo.get_or_insert(cell);
        }
    }
    all
}

/// Returns the users who sign in, by the part of their address before the `@`. A user keeps the name
/// of the first sign-in, but the address follows the account. So that part is what a list of logins
/// has for someone who was renamed at the provider.
fn accounts_by_mailbox(people: &People) -> HashMap<String, Vec<&UserName>> {
    let mut accounts = HashMap::<_, Vec<_>>::new();
    for person in people.users().filter(|person| person.is_bound()) {
        let address = person.settings.email.as_ref();
        if let Some(Ok(mailbox)) = address.map(|address| UserName::new(address.parts().0)) {
            accounts.entry(in_any_case(&mailbox)).or_default().push(&person.name);
        }
    }
    accounts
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
            (_, Some(entry), _) if !self.is_shared => entry,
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
fn has_only_older_certificates(person: &Person) -> bool {
    let is_older = |device: &Device| !device.is_from_jeton();
    let has_working_certificate = person.working_devices().any(is_older);
    // A revoked device, such as that of a test download, gives no access.
    let is_left_over = |device: &Device| has_working_certificate && device.revoked_at.is_some();
    !person.is_bound()
        && !person.devices.is_empty()
        && person.devices.iter().all(|device| is_older(device) || is_left_over(device))
        && person.live_links().all(|link| link.renews.is_some())
}

#[cfg(test)]
mod tests;
