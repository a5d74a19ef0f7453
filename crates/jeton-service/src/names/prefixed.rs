//! Finds the names that contain a user's name after a prefix. Pure.
//!
//! A certificate from before jeton may be called `iphone_mira` or `acme-mira-laptop`. That is weaker
//! evidence than a [`NameRelation`], because `anna.smith` contains `smith` in the same way, and it
//! holds in one direction only.

use std::collections::{BTreeSet, HashMap};

use jeton_core::token::UserName;

use super::{NameKey, NamePart, NameRelation, ParsedName, SEPARATORS, hash};

/// Names that are filed under everything that follows a prefix. The cost of a question does not grow
/// with their number.
#[derive(Debug, Default)]
pub(crate) struct PrefixedNames {
    by_key_hash: HashMap<u64, Vec<UserName>>,
}

impl PrefixedNames {
    pub(crate) fn add(&mut self, name: &UserName) {
        let keys = without_prefixes(name).flat_map(|rest| rest.filing_keys());
        // The rest may have a suffix, so its stems stand for a user just as its whole account does.
        for key in keys.map(|(_, key)| key_hash(key)) {
            let names = self.by_key_hash.entry(key).or_insert_with(|| Vec::with_capacity(1));
            names.push(name.clone());
        }
    }

    /// Returns the names that have `user` at their end or in their middle, between separators.
    pub(crate) fn containing(&self, user: &str) -> BTreeSet<&UserName> {
        let user = ParsedName::new(user);
        let keys = user.account.keys(NameKey::Losable, NameKey::Lost).into_iter();
        let candidates = keys.filter_map(|key| self.by_key_hash.get(&key_hash(key))).flatten();
        candidates
            .filter(|name| without_prefixes(name).any(|rest| begins_with(&rest, &user)))
            .collect()
    }
}

fn key_hash(key: NameKey) -> u64 {
    hash(&(NamePart::Account, key))
}

/// Returns what follows each separator of `name`. The dots of a domain separate no prefix.
fn without_prefixes(name: &UserName) -> impl Iterator<Item = ParsedName> {
    let name = name.as_str();
    let account = name.rsplit_once('@').map_or(name, |(account, _)| account);
    let rests = account.match_indices(SEPARATORS).filter_map(|(at, _)| name.get(at + 1..));
    rests.map(ParsedName::new)
}

/// Returns `true` if `name` is `user` in any spelling, with or without a suffix.
fn begins_with(name: &ParsedName, user: &ParsedName) -> bool {
    name.relation(user).is_some_and(|relation| {
        relation.is_same_login() || (relation == NameRelation::Suffix && name.extends(user))
    })
}
