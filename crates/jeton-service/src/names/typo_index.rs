//! Finds the users whose name or address a text may be a typo of. Pure.
//!
//! The strict rule uses a symmetric-delete index: two texts are one edit apart only if they are
//! equal after at most one deletion from each. So a question does not look at all users.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::UserName;
use strsim::damerau_levenshtein;

use super::typos::{Letters, differ_only_in_digits, typo_distance};
use super::{NameDomain, cleaned, split_domain};

/// The fewest characters of a name in which any one edit is a strict typo. Shorter logins, such as
/// `jsmith` and `asmith`, are often one edit apart.
const LONG_NAME_MIN: usize = 10;

/// The most names that count as typed. The search for their typos looks at all users.
const TYPED_NAMES_MAX: usize = 20;

/// Which differences count as a typo. A difference in digits alone never does.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum TypoRule {
    /// A strict typo, or a [`typo_distance`].
    Typed,
    /// Two swapped neighbors, one edit in a long name, or one edit in the domain of an address.
    Strict,
}

impl TypoRule {
    /// Returns the rule for `count` names that are not known to come from a table.
    pub(crate) const fn for_typed(count: usize) -> Self {
        if count <= TYPED_NAMES_MAX { Self::Typed } else { Self::Strict }
    }
}

/// The names and stored addresses of users.
#[derive(Debug, Default)]
pub(crate) struct TypoIndex {
    entries: Vec<TypoEntry>,
    /// The hash of each key of an account, with the position of its entry.
    keys: BTreeSet<(u32, u32)>,
}

#[derive(Debug)]
struct TypoEntry {
    user: UserName,
    /// The letters of the user's name.
    letters: Letters,
    login: SplitLogin,
}

/// A name or an address, in lower case.
#[derive(Debug)]
struct SplitLogin {
    account: String,
    domain: Option<NameDomain>,
}

impl TypoIndex {
    pub(crate) fn new<'a>(
        users: impl IntoIterator<Item = (&'a UserName, Option<&'a MailAddress>)>,
    ) -> Self {
        let mut index = Self::default();
        for (user, address) in users {
            index.add(user, user.as_str());
            if let Some(address) = address {
                index.add(user, address.as_str());
            }
        }
        index
    }

    /// Files `user` under `text`, which is the user's name or address.
    pub(crate) fn add(&mut self, user: &UserName, text: &str) {
        let Ok(position) = u32::try_from(self.entries.len()) else { return };
        let login = SplitLogin::new(text);
        self.keys.extend(filing_keys(&login.letters()).into_iter().map(|key| (key, position)));
        self.entries.push(TypoEntry {
            user: user.clone(),
            letters: Letters::new(user.as_str()),
            login,
        });
    }

    /// Returns the users of whom `text` is a typo, the nearest first. Some occur more than once.
    pub(crate) fn find(&self, text: &str, rule: TypoRule) -> Vec<&UserName> {
        let login = SplitLogin::new(text);
        let mut found = BTreeSet::new();
        for key in search_keys(&login.letters()) {
            for (_, position) in self.keys.range((key, 0)..=(key, u32::MAX)) {
                let entry = self.entries.get(*position as usize);
                found
                    .extend(entry.filter(|it| login.is_typo_of(&it.login)).map(|it| (0, &it.user)));
            }
        }

        if rule == TypoRule::Typed {
            let letters = Letters::new(text);
            for TypoEntry { user, letters: own, .. } in &self.entries {
                if letters.may_be_typo_of(*own) && !differ_only_in_digits(text, user.as_str()) {
                    found.extend(typo_distance(text, user.as_str()).map(|edits| (edits, user)));
                }
            }
        }
        found.into_iter().map(|(_, user)| user).collect()
    }
}

impl SplitLogin {
    fn new(text: &str) -> Self {
        let (account, domain) = split_domain(cleaned(text.trim()));
        Self { account: account.to_lowercase(), domain }
    }

    fn letters(&self) -> Vec<char> {
        self.account.chars().collect()
    }

    /// Returns `true` if this is a strict typo of `meant`.
    fn is_typo_of(&self, meant: &Self) -> bool {
        if let (Some(NameDomain::Mail(typed)), Some(NameDomain::Mail(domain))) =
            (&self.domain, &meant.domain)
            && typed != domain
        {
            return self.account == meant.account && is_one_edit(typed, domain);
        }
        let (letters, others) = (self.letters(), meant.letters());
        let is_long = letters.len().max(others.len()) >= LONG_NAME_MIN;
        is_one_edit(&self.account, &meant.account)
            && !differ_only_in_initial(&letters, &others)
            && (is_long || swaps(&letters).any(|swapped| swapped == others))
    }
}

/// Returns `true` for logins such as `mrodriguez` and `wrodriguez`. Colleagues who share a surname are
/// far more common than a typo in the first letter.
fn differ_only_in_initial(one: &[char], other: &[char]) -> bool {
    let surname = one.get(1..).unwrap_or_default();
    other.get(1..) == Some(surname) && surname.iter().all(|letter| letter.is_alphanumeric())
}

/// Returns `true` if one edit or swap, of more than digits, turns one text into the other.
fn is_one_edit(one: &str, other: &str) -> bool {
    !differ_only_in_digits(one, other) && damerau_levenshtein(one, other) == 1
}

/// Returns the keys of an account: itself and, if it is long, itself without each character.
fn filing_keys(account: &[char]) -> Vec<u32> {
    let mut keys = vec![key(account.iter())];
    if account.len() >= LONG_NAME_MIN {
        for gap in 0..account.len() {
            keys.push(key(account.iter().take(gap).chain(account.iter().skip(gap + 1))));
        }
    }
    keys
}

fn search_keys(account: &[char]) -> Vec<u32> {
    let mut keys = filing_keys(account);
    keys.extend(swaps(account).map(|swapped| key(swapped.iter())));
    keys
}

/// Returns `letters` with each pair of neighbors swapped in turn.
fn swaps(letters: &[char]) -> impl Iterator<Item = Vec<char>> {
    (1..letters.len()).map(|second| {
        let mut swapped = letters.to_vec();
        swapped.swap(second - 1, second);
        swapped
    })
}

#[expect(clippy::cast_possible_truncation, reason = "a collision only adds a candidate")]
fn key<'a>(letters: impl Iterator<Item = &'a char>) -> u32 {
    let mut hasher = DefaultHasher::new();
    letters.for_each(|letter| letter.hash(&mut hasher));
    hasher.finish() as u32
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_keys_miss_no_strict_typo(
            start in "[ab1]{0,9}",
            middles in prop::array::uniform2("[abB1]{1,2}"),
            end in "[ab]{0,4}",
        ) {
            let [typed, meant] = middles.map(|middle| format!("{start}{middle}{end}"));
            let user = UserName::new(&meant).unwrap();
            let index = TypoIndex::new([(&user, None)]);
            let is_typo = SplitLogin::new(&typed).is_typo_of(&SplitLogin::new(&meant));
            prop_assert_eq!(!index.find(&typed, TypoRule::Strict).is_empty(), is_typo);
        }
    }
}
