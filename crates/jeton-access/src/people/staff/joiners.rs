//! Whom the staff job invites. Pure.
//!
//! A joiner has had no device, recorded link or account since the last unblock. Everybody else counts as
//! invited, or the job would send a new link to the mailbox on a stolen phone.

use std::collections::{BTreeMap, HashMap, HashSet};

use jeton_api::json::staff::RowMeaning;
use jeton_api::json::staff_runs::NewStaffRun;
use jeton_api::mint::withholding::Withholding;
use jeton_api::names::{NameQuestion, NameSource, in_any_case};
use jeton_core::text::counted;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{StaffInvitation, State};

use super::comparison::{ComparedUser, StaffComparison, UserFate};
use super::mentions::{StaffEntry, distinct};
use super::sparing::{latest_doubt, with_line};
use crate::people::view::People;

/// What each name has had since its last unblock.
pub(super) struct Belongings<'a> {
    people: &'a People,
    state: &'a State,
    /// For each name with a link, whether one was used.
    links: HashMap<UserName, bool>,
}

/// The joiners of one run.
#[derive(Default)]
pub(super) struct Joiners {
    pub(super) invited: Vec<UserName>,
    /// Those who get no link, each with the reason.
    pub(super) uninvited: BTreeMap<UserName, String>,
}

impl<'a> Belongings<'a> {
    pub(super) fn new(people: &'a People, state: &'a State) -> Self {
        let mut links = HashMap::new();
        for link in state.links() {
            let record = &link.record;
            let is_live = people.now < record.expires_at && !state.is_revoked(record);
            let is_recent =
                state.staff().record(&record.user).unblocked_at <= Some(record.issued_at);
            // The ledger itself follows the job's links, some of which have reached nobody.
            if (is_live || is_recent) && (link.used > 0 || !state.is_from_run(record.token)) {
                *links.entry(link.record.user).or_default() |= link.used > 0;
            }
        }
        Self { people, state, links }
    }

    /// Returns what `name` has had, if that is more than the ledger has noted. The ledger forgets
    /// links and devices in time.
    pub(super) fn unnoted(&self, name: &UserName) -> Option<StaffInvitation> {
        let record = self.state.staff().record(name);
        let is_recent = |at: Option<UnixSeconds>| record.unblocked_at <= at;
        let has_used = self.people.user(name).is_some_and(|person| {
            let mut devices = person.devices.iter();
            person.is_bound()
                || person.last_seen.time().is_some_and(|at| is_recent(Some(at)))
                || devices.any(|it| it.is_working() || is_recent(it.created_at.or(it.valid_from)))
        });
        // A restored ledger refuses the links from before its birth.
        let invited_at = self.state.registry().user(name).and_then(|it| it.invited_at);
        let was_invited =
            invited_at.is_some_and(|at| self.state.born_at() <= at && is_recent(Some(at)));

        let link = self.links.get(name).copied();
        let found = if has_used || link == Some(true) {
            StaffInvitation::Used
        } else {
            (was_invited || link.is_some()).then_some(StaffInvitation::Given)?
        };
        (![found, StaffInvitation::Used].contains(&record.invitation)).then_some(found)
    }

    fn invitation(&self, name: &UserName) -> StaffInvitation {
        self.unnoted(name).unwrap_or_else(|| self.state.staff().record(name).invitation)
    }
}

impl Joiners {
    /// Finds the joiners among the staff, except for the `leavers` whom this run blocks.
    pub(super) fn find(
        comparison: &StaffComparison<'_>,
        belongings: &Belongings<'_>,
        run: &NewStaffRun,
        leavers: &HashSet<&UserName>,
    ) -> Self {
        let waiting: HashSet<_> = run.not_started.iter().collect();
        let spoiled: HashMap<_, _> =
            run.not_invitable.iter().map(|it| (&it.user, &it.cause)).collect();
        let standing_in = names_of_known_people(comparison);
        let mut users = HashMap::<_, Vec<_>>::new();
        for user in &comparison.users {
            users.entry(in_any_case(&user.person.name)).or_default().push(user);
        }

        let mut joiners = Self::default();
        for cell in distinct(&run.list.staff).filter(|cell| !waiting.contains(cell)) {
            let fitting = users.get(&in_any_case(cell)).map_or(&[][..], Vec::as_slice);
            let user =
                fitting.iter().find(|it| it.person.name == *cell).or_else(|| fitting.first());
            let name = user.map_or(cell, |user| &user.person.name);
            let is_due = match user {
                Some(user) => {
                    is_plainly_staff(user, comparison.people.now) && !leavers.contains(name)
                }
                None => !standing_in.contains(cell) && !has_given_notice(comparison, cell),
            };
            let obstacle = match belongings.invitation(name) {
                _ if !is_due => continue,
                StaffInvitation::Given | StaffInvitation::Used => continue,
                StaffInvitation::InDoubt(_) => {
                    Some("its email may or may not have gone out".to_owned())
                }
                StaffInvitation::Lacking if name != cell => {
                    Some(format!("the list has the name as {cell}"))
                }
                StaffInvitation::Lacking => (spoiled.get(cell).map(|cause| (*cause).clone()))
                    .or_else(|| obstacle(comparison, cell, user.is_some())),
            };
            match obstacle {
                None => joiners.invited.push(name.clone()),
                // A pattern also stands for the accounts that need no invitation.
                Some(_) if comparison.keep.keeps(name) => {}
                Some(cause) => _ = joiners.uninvited.insert(name.clone(), cause),
            }
        }
        joiners
    }

    /// Stops all invitations if there are more than `limit`: a wrong export must not hand out access.
    pub(super) fn limit_to(&mut self, limit: usize) {
        let count = self.invited.len();
        if count > limit {
            let cause = format!(
                "the list has {}, more than the limit of {limit}; to invite all, run `jeton staff \
                 --yes --invite-at-most {count}`",
                counted(count, "joiner")
            );
            self.uninvited.extend(self.invited.drain(..).map(|name| (name, cause.clone())));
        }
    }
}

fn is_plainly_staff(user: &ComparedUser<'_>, now: UnixSeconds) -> bool {
    user.entry == StaffEntry::Enabled && user.person.has_access(now)
}

fn has_given_notice(comparison: &StaffComparison<'_>, name: &UserName) -> bool {
    comparison.rows.of(name, false).iter().any(|row| row.meaning == RowMeaning::Notice)
}

/// Returns the names in the list that stand for a user of another name, as after a typo or a changed
/// login. A link would give that person a second account.
fn names_of_known_people(comparison: &StaffComparison<'_>) -> HashSet<UserName> {
    let listed_as = comparison.users.iter().filter_map(|user| match &user.fate {
        UserFate::Spared(spared) => spared.listed_as.clone(),
        UserFate::Blocked | UserFate::Stays | UserFate::Leaver => None,
    });
    let mut cells: HashSet<_> = listed_as.collect();
    let rows = comparison.list.addresses.iter().zip(&comparison.list.address_owners);
    let owners = rows.filter(|(address, _)| cells.contains(*address)).map(|(_, name)| name.clone());
    cells.extend(Vec::from_iter(owners));
    cells
}

/// Returns why the joiner `name` gets no link, if that is so.
fn obstacle(comparison: &StaffComparison<'_>, name: &UserName, is_user: bool) -> Option<String> {
    let StaffComparison { people, state, logins, rows, .. } = comparison;
    let rows = rows.of(name, false);
    // Without a device or an unblock since then, a passed date may be that of a leaver.
    let passed = latest_doubt(&rows, RowMeaning::Contradicts);
    let is_back = passed.is_some() && passed <= state.staff().record(name).unblocked_at;
    if let Some(row) = rows.iter().find(|row| row.meaning.is_doubtful() && !is_back) {
        return Some(with_line(row));
    }
    if !is_user {
        let resolved = logins.known.resolve(name, NameQuestion::to_give(NameSource::Cell));
        if let Some(withholding) = Withholding::find(&resolved, false) {
            return Some(withholding.to_string());
        }
    }
    let has_profile = people.serves_any_user || people.user(name).is_some_and(|it| it.has_profile);
    (!has_profile).then(|| "there is no profile for this name".to_owned())
}
