//! Which known users a name may mean. Pure.
//!
//! One person has many names: `mira`, `Mira`, `mira@example.com`, `CORP\mira`, `mira-laptop`. This
//! is the only rule that relates them. It never merges users. Only verdicts also look for
//! `iphone_mira`, in [`NamesByWords`].
//!
//! Whatever takes a name from a person, a table or a program asks [`KnownUsers::resolve`].

mod cleaning;
mod resolution;
mod resolver;
mod spelling;
mod typo_index;
mod typos;
mod words;

use std::collections::{BTreeMap, HashMap};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use icu_normalizer::ComposingNormalizerBorrowed;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::UserName;

pub use self::cleaning::{cleaned, given_name};
pub use self::resolution::{
    NameHistory, NamePurpose, NameQuestion, NameSource, NameState, NearUser, ResolvedName,
};
pub use self::resolver::{KnownUser, KnownUsers};
pub(crate) use self::spelling::plain_letters;
use self::spelling::{NameKey, Spelling};
pub(crate) use self::typo_index::{TypoIndex, TypoRule};
pub use self::typos::typo_distance;
pub(crate) use self::words::NamesByWords;

/// What stands between a name and its suffix.
const SEPARATORS: [char; 5] = ['-', '_', '.', '+', ' '];

/// How a name is related to that of a user, the closest relation first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum NameRelation {
    /// The user's own name.
    Identical,
    /// `Mira` and `mira`.
    LetterCase,
    /// The names differ in accents, blanks or invisible characters, one has `?` for a lost
    /// character, or one is a pasted form of the other, such as `Mira <mira@example.com>`.
    Spelling,
    /// `mira`, `mira@example.com` and `CORP\mira`. Names in different domains are not related.
    Domain,
    /// One name is the mail address that is stored for the other.
    Address,
    /// `mira` and `mira-laptop`, but not `mira-laptop` and `mira-phone`.
    Suffix,
    /// `rnira` and `mira`: a reader could take one for the other, but they are not one person.
    Imitation,
}

impl NameRelation {
    /// Returns `true` if a login with this relation to a user stands for that user.
    pub(crate) const fn names_a_tunnel(self) -> bool {
        matches!(self, Self::Identical | Self::LetterCase | Self::Domain)
    }

    /// Returns `true` if both names may be one login.
    pub const fn is_same_login(self) -> bool {
        !matches!(self, Self::Suffix | Self::Imitation)
    }
}

/// A user whom a name may mean.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct RelatedUser<'a> {
    pub user: &'a UserName,
    pub relation: NameRelation,
}

/// The known users. Build it once: the cost of a question does not grow with their number.
#[derive(Debug, Default)]
pub struct NameIndex {
    names: Vec<KnownName>,
    /// Positions in `names`. Related names share a key, but so may others.
    by_key: HashMap<(NamePart, NameKey), Vec<usize>>,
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
        for key in name.filing_keys() {
            self.by_key.entry(key).or_default().push(self.names.len());
        }
        self.names.push(KnownName { user: user.clone(), name, is_address });
    }

    /// Returns each user who is related to `name` in any way, the closest first.
    pub fn find(&self, name: &str) -> Vec<RelatedUser<'_>> {
        let asked = ParsedName::new(name);
        let mut relations = BTreeMap::new();
        let mut note = |user, relation: NameRelation| {
            let closest = relations.entry(user).or_insert(relation);
            *closest = relation.min(*closest);
        };

        for known in self.candidates(&asked) {
            if !known.is_address {
                if let Some(relation) = asked.relation(&known.name) {
                    note(&known.user, relation);
                }
            } else if asked.is_address(&known.name) {
                note(&known.user, NameRelation::Address);
            }
        }
        for address in self.addresses_of(name, &asked) {
            for known in self.candidates(address) {
                if !known.is_address && known.name.is_address(address) {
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

    /// Returns the names that share a key with `name`. Some occur more than once.
    fn candidates(&self, name: &ParsedName) -> impl Iterator<Item = &KnownName> {
        let positions = name.search_keys().into_iter().filter_map(|key| self.by_key.get(&key));
        positions.flatten().filter_map(|position| self.names.get(*position))
    }

    /// Returns the stored addresses of the user who is called `text`, which is parsed as `name`.
    fn addresses_of(&self, text: &str, name: &ParsedName) -> Vec<&ParsedName> {
        let keys = name.account.keys(NameKey::Lost, NameKey::Losable).into_iter();
        let positions = keys.filter_map(|key| self.by_key.get(&(NamePart::Account, key))).take(1);
        // An address follows its user's name.
        let next = positions.flatten().filter_map(|position| self.names.get(position + 1));
        let own = next.filter(|known| known.is_address && known.user.as_str() == text);
        own.map(|known| &known.name).collect()
    }
}

/// Values that are filed under names. It has only the hashes of their keys, so it is small, and a
/// search may find values of unrelated names, too. A [`NameIndex`] of the results sorts them out.
#[derive(Debug)]
pub(crate) struct NameCandidates<T>(HashMap<u64, Vec<T>>);

impl<T> Default for NameCandidates<T> {
    fn default() -> Self {
        Self(HashMap::new())
    }
}

impl<T: Clone> NameCandidates<T> {
    pub(crate) fn add(&mut self, name: &str, value: &T) {
        for key in ParsedName::new(name).filing_keys() {
            let values = self.0.entry(hash(&key)).or_insert_with(|| Vec::with_capacity(1));
            values.push(value.clone());
        }
    }

    /// Returns the values of `name` and of all related names. Some occur more than once.
    pub(crate) fn find(&self, name: &str) -> Vec<T> {
        let keys = ParsedName::new(name).search_keys();
        keys.iter().filter_map(|key| self.0.get(&hash(key))).flatten().cloned().collect()
    }
}

fn hash(key: &(NamePart, NameKey)) -> u64 {
    let mut hasher = DefaultHasher::new();
    key.hash(&mut hasher);
    hasher.finish()
}

/// Returns a text that is the same for all names that differ only in letter case, or in whether an
/// accent is a character of its own.
pub fn in_any_case(name: &UserName) -> String {
    ComposingNormalizerBorrowed::new_nfc().normalize(name.as_str()).to_lowercase()
}

/// Returns `name` without `CORP\` before it and `@example.com` after it.
pub fn without_domain(name: &str) -> &str {
    split_domain(name).0
}

fn split_domain(name: &str) -> (&str, Option<NameDomain>) {
    let name = cleaned(name);
    if let Some((domain, account)) = name.rsplit_once('\\') {
        let (account, mail_domain) = split_domain(account);
        return (account, mail_domain.or_else(|| Some(NameDomain::Windows(domain.to_lowercase()))));
    }
    match name.rsplit_once('@') {
        Some((account, domain)) if !account.is_empty() && !domain.is_empty() => {
            (account, Some(NameDomain::Mail(domain.to_lowercase())))
        }
        _ => (name, None),
    }
}

/// Returns the spellings of both domains if they are of the same kind, and are not the same domain.
fn differing_domains(
    left: Option<&NameDomain>,
    right: Option<&NameDomain>,
) -> Option<(Spelling, Spelling)> {
    let ((NameDomain::Mail(left), NameDomain::Mail(right))
    | (NameDomain::Windows(left), NameDomain::Windows(right))) = (left?, right?)
    else {
        return None;
    };
    Some((Spelling::new(left), Spelling::new(right))).filter(|(left, right)| !left.fits(right))
}

#[derive(Debug, Eq, PartialEq)]
enum NameDomain {
    /// `CORP\`, which may be the short name of any mail domain.
    Windows(String),
    Mail(String),
}

#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
enum NamePart {
    Account,
    Stem,
}

#[derive(Debug)]
struct ParsedName {
    text: String,
    /// The name without its domain.
    account: Spelling,
    /// What stands before each separator of the account.
    stems: Vec<Spelling>,
    domain: Option<NameDomain>,
}

impl ParsedName {
    fn new(text: &str) -> Self {
        let (account, domain) = split_domain(text.trim());
        let ends = account.match_indices(SEPARATORS).map(|(end, _)| end).filter(|end| *end > 0);
        let stems = ends.filter_map(|end| account.get(..end)).map(Spelling::new).collect();
        Self { text: text.to_owned(), account: Spelling::new(account), stems, domain }
    }

    /// Returns the keys under which an index has this name.
    fn filing_keys(&self) -> Vec<(NamePart, NameKey)> {
        let stems = self.stems.iter().map(|stem| (NamePart::Stem, stem));
        let mut keys = Vec::new();
        for (part, spelling) in stems.chain([(NamePart::Account, &self.account)]) {
            let own = spelling.keys(NameKey::Lost, NameKey::Losable);
            keys.extend(own.into_iter().map(|key| (part, key)));
        }
        keys
    }

    /// Returns the keys under which an index has the names that are related to this one.
    fn search_keys(&self) -> Vec<(NamePart, NameKey)> {
        let stems = self.stems.iter().map(|stem| (NamePart::Account, stem));
        let whole = [NamePart::Account, NamePart::Stem].map(|part| (part, &self.account));
        let mut keys = Vec::new();
        for (part, spelling) in stems.chain(whole) {
            // A name that has lost a character finds the names that could lose one, and vice versa.
            let others = spelling.keys(NameKey::Losable, NameKey::Lost);
            keys.extend(others.into_iter().map(|key| (part, key)));
        }
        keys
    }

    fn relation(&self, other: &Self) -> Option<NameRelation> {
        if self.text == other.text {
            return Some(NameRelation::Identical);
        }
        if self.text.to_lowercase() == other.text.to_lowercase() {
            return Some(NameRelation::LetterCase);
        }
        if let Some((left, right)) = differing_domains(self.domain.as_ref(), other.domain.as_ref())
        {
            let is_imitation = self.account.imitates(&other.account) && left.imitates(&right);
            return is_imitation.then_some(NameRelation::Imitation);
        }

        if self.account.fits(&other.account) {
            let kind = |name: &Self| name.domain.as_ref().map(std::mem::discriminant);
            let has_same_domain = kind(self) == kind(other);
            Some(if has_same_domain { NameRelation::Spelling } else { NameRelation::Domain })
        } else if self.account.imitates(&other.account) {
            Some(NameRelation::Imitation)
        } else {
            (self.extends(other) || other.extends(self)).then_some(NameRelation::Suffix)
        }
    }

    /// Returns `true` if this account is that of `short` with a suffix.
    fn extends(&self, short: &Self) -> bool {
        self.stems.iter().any(|stem| stem.fits(&short.account))
    }

    /// Returns `true` if this name is all of `address`, in any spelling.
    fn is_address(&self, address: &Self) -> bool {
        self.relation(address).is_some_and(|relation| relation <= NameRelation::Spelling)
    }
}

#[cfg(test)]
mod tests;
