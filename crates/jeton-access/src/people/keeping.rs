//! Which users the patterns of `--keep` spare. Pure.

use std::collections::{HashMap, HashSet};

use jeton_api::names::{NameIndex, NameState, ResolvedName, has_wildcard, in_any_case};
use jeton_core::token::UserName;

/// The patterns of users whose access is not to end. Letter case does not matter.
#[derive(Debug, Default)]
pub struct KeepRules {
    /// Each pattern as it was given, and in lower case.
    patterns: Vec<(UserName, String)>,
    /// The patterns without wildcards, which spare related users as a cell of a staff list does.
    names: NameIndex,
    /// The users whose stored address such a pattern is, each with that pattern.
    addressed: HashMap<UserName, UserName>,
    mistyped: HashMap<UserName, UserName>,
}

impl KeepRules {
    /// Returns those of `patterns` that [`Self::new`] needs to have resolved as cells.
    pub fn names_among(patterns: &[UserName]) -> Vec<UserName> {
        patterns.iter().filter(|it| !has_wildcard(it)).cloned().collect()
    }

    pub fn new(patterns: &[UserName], names: &[ResolvedName]) -> Self {
        let mut rules = Self {
            patterns: patterns.iter().map(|it| (it.clone(), in_any_case(it))).collect(),
            names: NameIndex::of_names(names.iter().map(|name| &name.given)),
            ..Self::default()
        };
        for name in names {
            for near in name.near.iter().filter(|near| !near.is_typo) {
                rules.addressed.insert(near.user.clone(), name.given.clone());
            }
            // A pattern that keeps a user with access is no typo.
            for user in mistyped_users(name).filter(|_| name.state != Some(NameState::Active)) {
                rules.mistyped.insert(user.clone(), name.given.clone());
            }
        }
        rules
    }

    /// Returns `true` if a pattern matches `user`, or is another name of that user.
    pub(crate) fn keeps(&self, user: &UserName) -> bool {
        !self.keeping(user).is_empty()
    }

    /// Returns the pattern that matches nobody, and is a typo of `user`.
    pub(crate) fn typo_of(&self, user: &UserName) -> Option<&UserName> {
        self.mistyped.get(user)
    }

    /// Returns the patterns that keep none of `users`.
    pub(crate) fn unused<'a>(&self, users: impl Iterator<Item = &'a UserName>) -> Vec<UserName> {
        let used: HashSet<_> = users.flat_map(|user| self.keeping(user)).collect();
        let patterns = self.patterns.iter().map(|(given, _)| given);
        patterns.filter(|given| !used.contains(given)).cloned().collect()
    }

    fn keeping(&self, user: &UserName) -> Vec<&UserName> {
        if self.patterns.is_empty() {
            return Vec::new();
        }
        let name = in_any_case(user);
        let matching = self.patterns.iter().filter(|(_, pattern)| matches(pattern, &name));
        let related = self.names.namesakes(user.as_str()).chain(self.addressed.get(user));
        matching.map(|(given, _)| given).chain(related).collect()
    }
}

/// Returns the users whom a `cell` spares as a typo. A name that has never had a device may be a typo
/// even if it has a link, because `mint` may just have read the same table.
pub(super) fn mistyped_users(cell: &ResolvedName) -> impl Iterator<Item = &UserName> {
    cell.near.iter().filter(|near| near.is_typo).map(|near| &near.user)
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
    use super::*;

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
