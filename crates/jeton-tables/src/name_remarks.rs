//! Finds the names among the orders that may be a mistake: repeated names, look-alikes, and names
//! with quotes or separators.

use std::collections::BTreeMap;

use jeton_api::names::{NameIndex, ResolvedName};
use jeton_core::token::UserName;

use super::table_error::FirstFew;

/// The most users whose names are compared with each other. Their index takes some megabytes.
const COMPARED_MAX: usize = 10_000;

/// The most users whose links are counted. Their names take some megabytes.
const COUNTED_MAX: usize = 100_000;

/// Characters that are more often left over from a list or a formula than part of a name.
const MARKS: [char; 10] =
    [',', ';', '|', '"', '<', '=', '\u{201c}', '\u{201d}', '\u{201e}', '\u{2018}'];

/// Counts the links of each user.
#[derive(Default)]
pub(super) struct NameRemarks {
    links: BTreeMap<UserName, usize>,
    /// Whether there are more than [`COUNTED_MAX`] users.
    has_more: bool,
    marked: FirstFew<String>,
}

/// The users of a run whom jeton does not know yet, or who may be another user.
#[derive(Default)]
pub struct NewNames {
    /// The number of names that are no users yet.
    pub count: usize,
    near: FirstFew<String>,
}

impl NewNames {
    /// Notes a name that gets a link.
    pub fn add(&mut self, name: &ResolvedName) {
        self.count += usize::from(!name.is_user());
        // A name that jeton knows is doubtful only beside a user who has access.
        let with_access = name.near_with_access().next().map(|near| &near.user);
        if let Some(other) = if name.is_user() { with_access } else { name.suggestion() } {
            self.near.add(|| format!("{} is not the user {other}", name.user));
        }
    }

    /// Returns the warning about the names that are near another user's.
    pub fn warning(&self) -> Option<String> {
        self.near.warning("jeton knows a user with a similar name")
    }
}

impl NameRemarks {
    /// Counts a link for `user`.
    pub(super) fn add(&mut self, user: UserName) {
        if user.as_str().contains(MARKS) || user.as_str().starts_with('\'') {
            self.marked.add(|| format!("`{user}`"));
        }
        if self.links.len() < COUNTED_MAX || self.links.contains_key(&user) {
            *self.links.entry(user).or_default() += 1;
        } else {
            self.has_more = true;
        }
    }

    pub(super) fn remarks(self) -> impl Iterator<Item = String> {
        let mut repeated = FirstFew::default();
        for (user, links) in self.links.iter().filter(|(_, links)| **links > 1) {
            repeated.add(|| format!("{user} ({links})"));
        }

        let mut alike = FirstFew::default();
        let compared = || self.links.keys().take(COMPARED_MAX);
        let index = NameIndex::of_names(compared());
        for user in compared() {
            if let Some(other) = index.namesakes(user.as_str()).find(|other| *other < user) {
                alike.add(|| format!("{other} and {user}"));
            }
        }

        let limit =
            || format!("Only the first {COUNTED_MAX} users were checked for several links.");
        let remarks = [
            repeated.remark("Users with several links"),
            alike.warning("names that look alike are different users"),
            self.marked
                .warning("these names contain quotes or separators, but each is read as one user"),
            self.has_more.then(limit),
        ];
        remarks.into_iter().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn remarks(names: impl IntoIterator<Item: ToString>) -> Vec<String> {
        let mut users = NameRemarks::default();
        names.into_iter().for_each(|name| users.add(name.to_string().parse().unwrap()));
        users.remarks().collect()
    }

    #[test]
    fn names_users_with_several_links() {
        assert!(remarks(["alice", "bob", "o'brien"]).is_empty());
        let repeated = remarks(["bob", "alice", "bob", "carol", "alice", "bob"]);
        assert_eq!(repeated, ["Users with several links: alice (2), bob (3)"]);
        assert!(remarks("aabbccddeeffgg".chars())[0].ends_with("e (2), and 2 more"));
    }

    #[test]
    fn names_look_alikes_and_leftovers() {
        assert!(remarks(["Eve", "eve"])[0].ends_with("different users: Eve and eve"));
        let with_domain = remarks(["eve@example.com", "eve"]);
        assert!(with_domain[0].ends_with("different users: eve and eve@example.com"));
        assert!(remarks(["eve", "eve-phone", "joe@a.example", "joe@b.example"]).is_empty());
        assert!(remarks(["Eve", "EVE"])[0].ends_with("different users: EVE and Eve"));
        assert!(remarks(["alice,bob"])[0].ends_with("as one user: `alice,bob`"));
    }

    #[test]
    fn reports_that_it_has_not_counted_all_users() {
        let remarks = remarks((0..=COUNTED_MAX).chain([7, COUNTED_MAX]));
        assert_eq!(remarks[0], "Users with several links: 7 (2)");
        assert!(remarks[1].starts_with("Only the first 100000 users"));
    }
}
