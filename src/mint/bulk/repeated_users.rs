//! Finds the users who are on several lines of a table, which may be a mistake.

use std::collections::BTreeMap;

use crate::humanize::counted;
use crate::token::UserName;

/// The most users whose lines are counted. Their names take some megabytes.
const COUNTED_MAX: usize = 100_000;

/// The most users with several links that are named.
const NAMED_MAX: usize = 5;

/// Counts the links of each user.
#[derive(Default)]
pub(super) struct RepeatedUsers {
    links: BTreeMap<UserName, usize>,
    /// Whether the table has more than [`COUNTED_MAX`] users.
    has_more: bool,
}

impl RepeatedUsers {
    /// Counts a link for `user`.
    pub(super) fn add(&mut self, user: UserName) {
        if self.links.len() < COUNTED_MAX || self.links.contains_key(&user) {
            *self.links.entry(user).or_default() += 1;
        } else {
            self.has_more = true;
        }
    }

    /// Returns a remark that names the users with several links, and one if not all were counted.
    pub(super) fn remarks(self) -> impl Iterator<Item = String> {
        let mut repeated = self.links.iter().filter(|(_user, links)| **links > 1);
        let named = repeated.by_ref().take(NAMED_MAX);
        let named: Vec<_> = named.map(|(user, links)| format!("{user} ({links})")).collect();
        let more = match repeated.count() {
            0 => String::new(),
            more => format!(" and {}", counted(more, "other")),
        };
        let names = || format!("Users with several links: {}{more}", named.join(", "));
        let limit =
            || format!("Only the first {COUNTED_MAX} users were checked for several links.");
        [(!named.is_empty()).then(names), self.has_more.then(limit)].into_iter().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn remarks(names: impl IntoIterator<Item: ToString>) -> Vec<String> {
        let mut users = RepeatedUsers::default();
        names.into_iter().for_each(|name| users.add(name.to_string().parse().unwrap()));
        users.remarks().collect()
    }

    #[test]
    fn names_users_with_several_links() {
        assert!(remarks(["alice", "bob"]).is_empty());
        let repeated = remarks(["bob", "alice", "bob", "carol", "alice", "bob"]);
        assert_eq!(repeated, ["Users with several links: alice (2), bob (3)"]);
        assert!(remarks("aabbccddeeffgg".chars())[0].ends_with("e (2) and 2 others"));
    }

    #[test]
    fn reports_that_it_has_not_counted_all_users() {
        let remarks = remarks((0..=COUNTED_MAX).chain([7, COUNTED_MAX]));
        assert_eq!(remarks[0], "Users with several links: 7 (2)");
        assert!(remarks[1].starts_with("Only the first 100000 users"));
    }
}
