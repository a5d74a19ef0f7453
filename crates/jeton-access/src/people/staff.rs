//! Compares the users with a list of current staff. Pure.
//!
//! A block revokes devices for good. So every doubt about a user spares that user, and every doubt
//! about the list refuses the plan.

mod mentions;
mod rows;
mod sparing;
#[cfg(test)]
mod tests;

use jeton_api::json::staff::{SparingReason, StaffList, StaffPlan, StaffRefusal};
use jeton_ledger::State;

use self::mentions::{AS_CELL, Logins, StaffEntry, mentions};
use self::rows::StaffRows;
use self::sparing::ListedUser;
use super::device::Device;
use super::keeping::KeepRules;
use super::person::Person;
use super::view::People;

/// By default, a plan may block one in this many users.
const USERS_PER_BLOCK: usize = 10;

/// By default, a plan may always block this many users.
pub(super) const BLOCKS_ALWAYS_ALLOWED: usize = 3;

/// The cause for a user whom a pattern keeps.
pub(super) const KEPT: &str = "matches --keep";

/// Returns the users to block so that only the staff has access.
pub fn plan(people: &People, state: &State, list: &StaffList) -> StaffPlan {
    let logins = Logins::new(people, state);
    let all_mentions = mentions(&logins, list);
    let rows = StaffRows::new(&list.rows, &logins);
    let kept_names = logins.known.resolve_all(&KeepRules::names_among(&list.keep), AS_CELL);
    let keep = KeepRules::new(&list.keep, &kept_names);
    let mut plan = StaffPlan { warnings: people.doubts(), ..StaffPlan::default() };
    let mut counted_blocks = 0;

    for person in people.users() {
        let mentions = all_mentions.get(&person.name).copied().unwrap_or_default();
        let listed = ListedUser::new(people, state, person, mentions, &rows);
        let entry = listed.entry();
        let is_kept = keep.keeps(&person.name);
        if person.is_blocked {
            add_blocked(&mut plan, person, entry, is_kept);
            continue;
        }

        if entry != StaffEntry::Missing && !state.user_facts(&person.name).was_on_staff_list {
            plan.newly_listed.push(person.name.clone());
        }

        let protection = listed.protection(list.include_pki);
        // Someone who never opened the link, or whose last day is over, has no access to lose.
        let has_lapsed = person.has_expired_invitation() && !people.has_own_profile(person);
        let has_access = !has_lapsed && !person.must_be_out();
        if !is_kept && has_access && (mentions.is_match() || protection.is_none()) {
            plan.users += 1;
            plan.matched += usize::from(mentions.is_match());
        }

        let spared = match entry {
            StaffEntry::Enabled if list.has_leaving_dates => listed.with_earlier_day(),
            StaffEntry::Enabled => None,
            StaffEntry::Missing if has_lapsed && person.has_only_invitation() => None,
            _ if is_kept => Some(listed.spared(SparingReason::Kept, KEPT)),
            StaffEntry::Both => Some(listed.listed_twice()),
            StaffEntry::OtherName => Some(listed.under_other_name()),
            StaffEntry::Missing if protection.is_some() => protection,
            StaffEntry::Missing
                if let Some(cell) = mentions.typo.or_else(|| keep.typo_of(&person.name)) =>
            {
                Some(listed.mistyped_as(cell))
            }
            StaffEntry::Missing if let Some(row) = rows.nameless_for(person) => {
                Some(listed.maybe_in(row))
            }
            StaffEntry::Disabled | StaffEntry::Missing => {
                // The usual limit guards only access, but an administrator's limit counts users.
                counted_blocks +=
                    usize::from(has_access || (list.at_most.is_some() && !has_lapsed));
                plan.block.push(listed.leaver());
                None
            }
        };
        plan.spared.extend(spared);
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
        StaffEntry::Both | StaffEntry::OtherName => return,
        _ if is_kept => return,
        _ if person.working_devices().any(is_reissued) => &mut plan.reissued,
        // The service keeps only those who are not out.
        StaffEntry::Disabled | StaffEntry::Missing => &mut plan.unfinished,
    };
    list.push(person.name.clone());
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
