//! Which known users a name may mean. Pure.
//!
//! One person has many names: `mira`, `Mira`, `mira@example.com`, `CORP\mira`, `mira-laptop`. This
//! is the only rule that relates them. It never merges users. Only verdicts also look for
//! `iphone_mira`, in [`NamesByWords`].
//!
//! Whatever takes a name from a person, a table or a program asks [`KnownUsers::resolve`].

mod candidates;
mod cleaning;
mod domain;
mod parsed_name;
mod resolution;
mod resolver;
mod spelling;
mod typo_index;
mod typos;
mod words;

use std::collections::{BTreeMap, HashMap};

use icu_normalizer::ComposingNormalizerBorrowed;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::UserName;

use self::candidates::{CandidateKey, Candidates};
pub use self::cleaning::{cleaned, given_name};
pub use self::domain::without_domain;
pub use self::parsed_name::NameRelation;
use self::parsed_name::ParsedName;
pub use self::resolution::{
    NameHistory, NamePurpose, NameQuestion, NameSource, NameState, NearUser, ResolvedName,
};
pub use self::resolver::{KnownUser, KnownUsers};
pub use self::spelling::plain_letters;
pub use self::typo_index::TypoIndex;
pub use self::words::NamesByWords;

/// A user whom a name may mean.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct RelatedUser<'a> {
    pub user: &'a UserName,
    pub relation: NameRelation,
}

/// The known users. Build it once: the cost of a question does not grow with their number.
#[derive(Debug, Default)]
pub struct NameIndex {
    names: Candidates<KnownName>,
    /// The stored addresses, by the names of their users.
    addresses: HashMap<String, Vec<MailAddress>>,
}

/// The name or the stored address of a user.
#[derive(Debug)]
struct KnownName {
    user: UserName,
    name: ParsedName,
    is_address: bool,
}

impl NameIndex {
    /// Indexes `users`, each with the stored mail address. A user may occur more than once.
    pub fn new<'a>(
        users: impl IntoIterator<Item = (&'a UserName, Option<&'a MailAddress>)>,
    ) -> Self {
        let mut index = Self::default();
        for (user, address) in users {
            index.add(user, user.as_str(), false);
            if let Some(address) = address {
                index.add(user, address.as_str(), true);
                index.addresses.entry(user.as_str().to_owned()).or_default().push(address.clone());
            }
        }
        index
    }

    /// Indexes `users` without mail addresses.
    pub fn of_names<'a>(users: impl IntoIterator<Item = &'a UserName>) -> Self {
        Self::new(users.into_iter().map(|user| (user, None)))
    }

    fn add(&mut self, user: &UserName, text: &str, is_address: bool) {
        let name = ParsedName::new(text);
        let keys = name.filing_keys();
        self.names.add(KnownName { user: user.clone(), name, is_address }, keys);
    }

    /// Returns each user who is related to `name` in any way, the closest first.
    pub fn find(&self, name: &str) -> Vec<RelatedUser<'_>> {
        let asked = ParsedName::new(name);
        let mut relations = BTreeMap::new();
        let mut note = |user, relation: NameRelation| {
            let closest = relations.entry(user).or_insert(relation);
            *closest = relation.min(*closest);
        };

        for known in self.names.find(&asked.search_keys()) {
            if !known.is_address {
                if let Some(relation) = asked.relation(&known.name) {
                    note(&known.user, relation);
                }
            } else if asked.is_address(&known.name) {
                note(&known.user, NameRelation::Address);
            }
        }
        for address in self.addresses.get(name).into_iter().flatten() {
            let address = ParsedName::new(address.as_str());
            for known in self.names.find(&address.search_keys()) {
                if !known.is_address && known.name.is_address(&address) {
                    note(&known.user, NameRelation::Address);
                }
            }
        }

        let related = relations.into_iter().map(|(user, relation)| RelatedUser { user, relation });
        let mut related: Vec<_> = related.collect();
        related.sort_by_key(|one| one.relation);
        related
    }

    /// Returns the other users who may be the same person as `name`, the closest first.
    pub fn related(&self, name: &str) -> Vec<RelatedUser<'_>> {
        let mut found = self.find(name);
        found.retain(|one| {
            !matches!(one.relation, NameRelation::Identical | NameRelation::Imitation)
        });
        found
    }

    /// Returns the other users whose login `name` may be, the closest first.
    pub fn namesakes(&self, name: &str) -> impl Iterator<Item = &UserName> + use<'_> {
        self.related(name)
            .into_iter()
            .filter(|one| one.relation.is_same_login())
            .map(|one| one.user)
    }

    /// Returns the user who is called `login`, or else the only user whose login it may be.
    pub fn only_fit(&self, login: &str) -> Option<&UserName> {
        let mut found = self.find(login);
        found.retain(|one| one.relation.is_same_login());
        match found.as_slice() {
            [one] | [one @ RelatedUser { relation: NameRelation::Identical, .. }, ..] => {
                Some(one.user)
            }
            _ => None,
        }
    }
}

/// Values that are filed under names. A search may find values of unrelated names, too, which a
/// [`NameIndex`] of the results sorts out.
#[derive(Debug)]
pub struct NameCandidates<T>(Candidates<T>);

/// A name to search for. Parsing it costs more than a search, so use it for several.
pub struct NameSearch(Vec<CandidateKey>);

impl<T> Default for NameCandidates<T> {
    fn default() -> Self {
        Self(Candidates::default())
    }
}

impl<T: Clone> NameCandidates<T> {
    pub fn add(&mut self, name: &str, value: &T) {
        self.0.add(value.clone(), ParsedName::new(name).filing_keys());
    }

    /// Returns the values of a name and of all related names.
    pub fn find(&self, NameSearch(keys): &NameSearch) -> Vec<T> {
        self.0.find(keys).into_iter().cloned().collect()
    }
}

impl NameSearch {
    pub fn new(name: &str) -> Self {
        Self(ParsedName::new(name).search_keys())
    }
}

/// Returns `true` if `name` contains `*` or `?`, which stand for other characters in a pattern.
pub fn has_wildcard(name: &UserName) -> bool {
    name.as_str().contains(['*', '?'])
}

/// Returns a text that is the same for all names that differ only in letter case, or in whether an
/// accent is a character of its own.
pub fn in_any_case(name: &UserName) -> String {
    ComposingNormalizerBorrowed::new_nfc().normalize(name.as_str()).to_lowercase()
}

#[cfg(test)]
mod tests;
