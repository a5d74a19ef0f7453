//! The fate of each user according to one staff list, and the plan that follows from it. Pure.

use jeton_api::json::staff::{SparedUser, StaffList, StaffPlan, StaffRefusal};
use jeton_ledger::State;

use super::mentions::{AS_CELL, Logins, Mentions, StaffEntry, mentions};
use super::rows::StaffRows;
use super::sparing::ListedUser;
use crate::people::device::Device;
use crate::people::keeping::KeepRules;
use crate::people::person::Person;
use crate::people::view::People;

/// By default, a plan may block one in this many users.
const USERS_PER_BLOCK: usize = 10;

/// By default, a plan may always block this many users.
pub(in crate::people) const BLOCKS_ALWAYS_ALLOWED: usize = 3;

/// The cause for a user whom a pattern keeps.
pub(in crate::people) const KEPT: &str = "matches --keep";

/// All users, each with what one list says.
pub(super) struct StaffComparison<'a> {
    pub(super) people: &'a People,
    pub(super) state: &'a State,
    pub(super) list: &'a StaffList,
    pub(super) logins: Logins<'a>,
    pub(super) rows: StaffRows<'a>,
    pub(super) keep: KeepRules,
    pub(super) users: Vec<ComparedUser<'a>>,
}

pub(super) struct ComparedUser<'a> {
    pub(super) person: &'a Person,
    pub(super) listed: ListedUser<'a>,
    pub(super) entry: StaffEntry,
    pub(super) is_kept: bool,
    /// Whether the user never opened the link, which has expired.
    has_lapsed: bool,
    /// Whether the user shows how well the list fits, and then whether the list names that user.
    is_match: Option<bool>,
    pub(super) fate: UserFate,
}

pub(super) enum UserFate {
    /// The user was blocked before.
    Blocked,
    Stays,
    Spared(SparedUser),
    Leaver,
}

/// Returns the users to block so that only the staff has access.
pub fn plan(people: &People, state: &State, list: &StaffList) -> StaffPlan {
    let comparison = StaffComparison::new(people, state, list);
    let mut plan = comparison.totals();
    let mut counted_blocks = 0;
    for user in comparison.users {
        match user.fate {
            UserFate::Blocked if user.entry == StaffEntry::Enabled => {
                plan.listed_but_blocked.push(user.person.name.clone());
            }
            UserFate::Blocked if user.is_blocked_leaver() && user.is_reissued() => {
                plan.reissued.push(user.person.name.clone());
            }
            UserFate::Blocked | UserFate::Stays => {}
            UserFate::Spared(spared) => plan.spared.push(spared),
            UserFate::Leaver => {
                counted_blocks += usize::from(user.counts_toward_limit(list));
                plan.block.push(user.listed.leaver());
            }
        }
    }
    apply_thresholds(plan, counted_blocks, list.at_most)
}

impl<'a> StaffComparison<'a> {
    pub(super) fn new(people: &'a People, state: &'a State, list: &'a StaffList) -> Self {
        let logins = Logins::new(people, state);
        let all_mentions = mentions(&logins, list);
        let rows = StaffRows::new(&list.rows, &logins);
        let kept_names = logins.known.resolve_all(&KeepRules::names_among(&list.keep), AS_CELL);
        let keep = KeepRules::new(&list.keep, &kept_names);
        let mut this = Self { people, state, list, logins, rows, keep, users: Vec::new() };

        let compare = |person: &'a Person| {
            this.compare(person, all_mentions.get(&person.name).copied().unwrap_or_default())
        };
        this.users = people.users().map(compare).collect();
        this
    }

    fn compare(&self, person: &'a Person, mentions: Mentions<'a>) -> ComparedUser<'a> {
        let listed = ListedUser::new(self.people, self.state, person, mentions, &self.rows);
        let (entry, is_kept) = (listed.entry(), self.keep.keeps(&person.name));
        let has_lapsed = person.has_expired_invitation() && !self.people.has_own_profile(person);
        let fate = UserFate::Blocked;
        let user =
            ComparedUser { person, listed, entry, is_kept, has_lapsed, is_match: None, fate };
        if person.is_blocked {
            return user;
        }

        let listed = &user.listed;
        let protection = listed.protection(self.list.include_pki);
        let is_compared =
            !is_kept && user.has_access() && (mentions.is_match() || protection.is_none());
        let fate = match entry {
            StaffEntry::Enabled if self.list.has_leaving_dates => {
                listed.with_earlier_day().map_or(UserFate::Stays, UserFate::Spared)
            }
            StaffEntry::Enabled => UserFate::Stays,
            StaffEntry::Missing if has_lapsed && person.has_only_invitation() => UserFate::Stays,
            _ if is_kept => UserFate::Spared(listed.kept(KEPT)),
            StaffEntry::Both => UserFate::Spared(listed.listed_twice()),
            StaffEntry::OtherName => UserFate::Spared(listed.under_other_name()),
            StaffEntry::Missing => protection
                .or_else(|| self.doubt_about_missing(&user, mentions))
                .map_or(UserFate::Leaver, UserFate::Spared),
            StaffEntry::Disabled => UserFate::Leaver,
        };
        ComparedUser { is_match: is_compared.then(|| mentions.is_match()), fate, ..user }
    }

    /// Returns why a missing `user` may be on the staff after all.
    fn doubt_about_missing(
        &self,
        ComparedUser { person, listed, .. }: &ComparedUser<'_>,
        mentions: Mentions<'_>,
    ) -> Option<SparedUser> {
        let typo = mentions.typo.or_else(|| self.keep.typo_of(&person.name));
        (typo.map(|cell| listed.mistyped_as(cell)))
            .or_else(|| mentions.colleague.map(|name| listed.in_row_of(name)))
            .or_else(|| self.rows.nameless_for(person).map(|row| listed.maybe_in(row)))
    }

    /// Returns a plan that names nobody to block or to spare yet.
    pub(super) fn totals(&self) -> StaffPlan {
        let names = |is_wanted: &dyn Fn(&ComparedUser<'_>) -> bool| {
            self.users.iter().filter(|it| is_wanted(it)).map(|it| it.person.name.clone()).collect()
        };
        let matches = self.users.iter().filter_map(|user| user.is_match);
        StaffPlan {
            users: matches.clone().count(),
            matched: matches.filter(|is_match| *is_match).count(),
            // The service keeps only those who are not out.
            unfinished: names(&|user| user.is_blocked_leaver() && !user.is_reissued()),
            newly_listed: names(&|user| {
                !user.person.is_blocked
                    && !matches!(user.entry, StaffEntry::Missing | StaffEntry::Disabled)
                    && !self.state.user_facts(&user.person.name).was_on_staff_list
            }),
            unused_patterns: self.keep.unused(self.people.users().map(|person| &person.name)),
            warnings: self.people.doubts(),
            ..StaffPlan::default()
        }
    }
}

impl ComparedUser<'_> {
    /// Returns `false` for someone who never opened the link, or whose last day is over.
    pub(super) fn has_access(&self) -> bool {
        !self.has_lapsed && !self.person.must_be_out()
    }

    /// The usual limit on blocks guards only access, but an administrator's limit counts users.
    pub(super) fn counts_toward_limit(&self, list: &StaffList) -> bool {
        self.has_access() || (list.at_most.is_some() && !self.has_lapsed)
    }

    fn is_blocked_leaver(&self) -> bool {
        self.person.is_blocked
            && !self.is_kept
            && matches!(self.entry, StaffEntry::Disabled | StaffEntry::Missing)
    }

    /// A block requests the revocation of each certificate, so any other is newer than the block.
    fn is_reissued(&self) -> bool {
        let is_new =
            |it: &Device| it.pki_certificate().is_some() && it.revocation_request.is_none();
        self.person.working_devices().any(is_new)
    }
}

/// Returns how many people one run may block or invite at a site with so many `users`.
pub(super) fn limit(users: usize, at_most: Option<u32>) -> usize {
    at_most.map_or_else(|| (users / USERS_PER_BLOCK).max(BLOCKS_ALWAYS_ALLOWED), |it| it as usize)
}

/// Refuses a plan whose list matches too few users, or that has too many `blocks`.
pub(super) fn apply_thresholds(
    mut plan: StaffPlan,
    blocks: usize,
    at_most: Option<u32>,
) -> StaffPlan {
    (plan.counted, plan.at_most) = (blocks, limit(plan.users, at_most));
    if plan.matched * 2 < plan.users {
        plan.refusal = Some(StaffRefusal::FewMatches);
    } else if blocks > plan.at_most {
        plan.refusal = Some(StaffRefusal::TooManyBlocks);
    }
    plan
}
