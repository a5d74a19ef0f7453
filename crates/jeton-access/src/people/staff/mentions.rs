//! Finds the users whom the names of a staff list may mean. Pure.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::iter;

use jeton_api::json::staff::StaffList;
use jeton_api::names::{
    KnownUsers, NameQuestion, NameRelation, NameSource, RelatedUser, in_any_case, without_domain,
};
use jeton_core::token::{NewUserName, UserName};
use jeton_ledger::State;

use crate::people::keeping::mistyped_users;
use crate::people::person::Person;
use crate::people::view::People;

pub(super) const AS_CELL: NameQuestion = NameQuestion::to_end(NameSource::Cell);

/// What a list says about a user.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum StaffEntry {
    Enabled,
    Disabled,
    /// The name is both enabled and disabled.
    Both,
    /// The list has only another spelling or an address, or a letter case that fits several users.
    OtherName,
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
pub(super) struct Mentions<'a> {
    exact: Listings,
    in_any_case: Listings,
    /// Whether one of the names in `in_any_case` fits another user, too.
    is_shared: bool,
    /// The closest further name of someone on the staff.
    other: Option<(NameRelation, &'a UserName)>,
    /// Another user, whose row has this user's address or a related name.
    pub(super) colleague: Option<&'a UserName>,
    /// A name of someone on the staff that matches nobody, and is a typo of the user's.
    pub(super) typo: Option<&'a UserName>,
}

/// The users, by all names under which a staff list may have them.
pub(super) struct Logins<'a> {
    people: &'a People,
    pub(super) known: KnownUsers,
    /// The users who sign in, by the present login of their accounts. A user keeps the name of the
    /// first sign-in, but the list has the new login of someone who was renamed at the provider.
    accounts: HashMap<String, Vec<&'a UserName>>,
}

impl<'a> Logins<'a> {
    pub(super) fn new(people: &'a People, state: &State) -> Self {
        let mut accounts = HashMap::<_, Vec<_>>::new();
        for person in people.users().filter(|person| person.is_bound()) {
            let logins = match (&state.user_facts(&person.name).login, &person.settings.email) {
                (Some(login), _) => vec![login.as_str(), without_domain(login.as_str())],
                // Until a sign-in stores the login, only the address has followed the account.
                (None, Some(address)) => vec![address.parts().0],
                (None, None) => Vec::new(),
            };
            for login in logins.into_iter().filter_map(|login| UserName::new(login).ok()) {
                accounts.entry(in_any_case(&login)).or_default().push(&person.name);
            }
        }
        Self { people, known: people.known_users(), accounts }
    }

    /// Returns the users whom `name` may mean. It means a renamed account only if it is no user's name.
    pub(super) fn users_of(&self, name: &UserName) -> Vec<RelatedUser<'_>> {
        let mut related = self.known.with_login(name);
        // A former user must not make the letter case of a present user ambiguous.
        related.retain(|one| self.people.user(one.user).is_some_and(|person| !person.is_former));
        let login = in_any_case(name);
        if related.iter().all(|one| in_any_case(one.user) != login) {
            let renamed = self.accounts.get(&login).into_iter().flatten();
            let relation = NameRelation::Address;
            related.extend(renamed.map(|&user| RelatedUser { user, relation }));
        }
        related
    }
}

/// Returns what `list` has for each user whom one of its names may mean.
pub(super) fn mentions<'a>(
    logins: &Logins<'_>,
    list: &'a StaffList,
) -> HashMap<UserName, Mentions<'a>> {
    let known = &logins.known;
    let user_names: HashSet<_> = logins.people.users().map(|it| in_any_case(&it.name)).collect();
    let mut all = HashMap::<_, Mentions<'_>>::new();
    for (names, is_enabled) in [(&list.staff, true), (&list.disabled, false)] {
        for name in distinct(names) {
            let listed = composed(name);
            let fits = |user: &UserName| in_any_case(user) == in_any_case(name);
            let related = logins.users_of(name);
            let fitting = related.iter().filter(|one| fits(one.user)).count();
            for RelatedUser { user, relation } in related {
                let mentions = all.entry(user.clone()).or_default();
                if listed == composed(user) {
                    mentions.exact.add(is_enabled);
                }
                if fits(user) {
                    mentions.in_any_case.add(is_enabled);
                    mentions.is_shared |= fitting > 1;
                } else if is_enabled && fitting > 0 {
                    mentions.colleague.get_or_insert(name);
                } else if is_enabled {
                    // A disabled name spares no one: the user is that person, or is not listed.
                    mentions.add_other(relation, name);
                }
            }
        }
    }
    // Each address once, with a user in whose row it stands unless some row is nobody's.
    let owners = list.address_owners.iter().map(Some).chain(iter::repeat(None));
    let mut addresses = BTreeMap::new();
    for (address, owner) in list.addresses.iter().zip(owners) {
        let owner = owner.filter(|name| user_names.contains(&in_any_case(name)));
        let known = addresses.entry(address).or_insert(owner);
        *known = known.and(owner);
    }
    for (address, owner) in addresses {
        for RelatedUser { user, .. } in known.with_login(address) {
            let mentions = all.entry(user.clone()).or_default();
            match owner {
                Some(owner) => mentions.colleague = mentions.colleague.or(Some(owner)),
                None => mentions.add_other(NameRelation::Address, address),
            }
        }
    }
    for cell in distinct(&list.staff).chain(distinct(&list.addresses)) {
        for user in mistyped_users(&known.resolve(cell, AS_CELL)) {
            all.entry(user.clone()).or_default().typo.get_or_insert(cell);
        }
    }
    all
}

/// Returns each of `cells` once, because a mailbox in many rows may be the address of as many users.
pub(super) fn distinct(cells: &[UserName]) -> impl Iterator<Item = &UserName> {
    let mut seen = HashSet::new();
    cells.iter().filter(move |cell| seen.insert(*cell))
}

impl Listings {
    const fn add(&mut self, is_enabled: bool) {
        self.is_enabled |= is_enabled;
        self.is_disabled |= !is_enabled;
    }

    const fn entry(self) -> Option<StaffEntry> {
        match (self.is_enabled, self.is_disabled) {
            (true, true) => Some(StaffEntry::Both),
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

    pub(super) fn entry(&self, person: &Person) -> StaffEntry {
        match (self.exact.entry(), self.in_any_case.entry(), self.other) {
            (_, Some(entry), _) if !self.is_shared => entry,
            (Some(entry), ..) => entry,
            // Signing in has put the name into lower case, and the list has the provider's spelling.
            (None, Some(entry), _) if person.is_bound() => entry,
            (None, Some(_), _) | (None, None, Some(_)) => StaffEntry::OtherName,
            (None, None, None) => StaffEntry::Missing,
        }
    }

    /// Returns `true` if only the rows with the user's exact spelling count, because the others may
    /// be those of another user.
    pub(super) const fn needs_exact_name(&self) -> bool {
        self.is_shared && self.exact.entry().is_some()
    }

    /// Returns the name or address that stands for the user, if more than its letter case differs.
    pub(super) fn other_name(&self) -> Option<&'a UserName> {
        self.other.filter(|_| self.in_any_case.entry().is_none()).map(|(_, name)| name)
    }

    /// Returns `true` if no name of someone on the staff may mean the user.
    pub(super) const fn is_only_among_leavers(&self) -> bool {
        !self.in_any_case.is_enabled && self.other.is_none()
    }

    /// Returns `true` if the list names the user in any spelling. A domain or an address does not
    /// count, so that a list with the wrong column is refused.
    pub(super) fn is_match(&self) -> bool {
        self.in_any_case.entry().is_some()
            || self.other.is_some_and(|(relation, _)| relation <= NameRelation::Spelling)
    }
}

/// Returns a name in Unicode's normalization form C. A certificate may have an accent as a
/// character of its own.
pub(super) fn composed(name: &UserName) -> String {
    match NewUserName::try_from(name.clone()) {
        Ok(composed) => composed.name().as_str().to_owned(),
        Err(_) => name.as_str().to_owned(),
    }
}
