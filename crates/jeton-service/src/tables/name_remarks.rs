//! Finds the names among the orders that may be a mistake: repeated names, look-alikes, and names
//! with quotes or separators.

use std::collections::BTreeMap;

use jeton_core::token::UserName;

use super::table_error::FirstFew;
use crate::mint::order_check::OrderCheck;
use crate::names::NameIndex;

/// The most users whose names are compared with each other. Their index takes some megabytes.
const COMPARED_MAX: usize = 10_000;

/// The most new names that are checked for typos. Each is compared with all known users, so without
/// a limit the time would grow with the product of both numbers.
const SEARCHED_MAX: usize = 1_000;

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
    /// The names that look like the name of another known user.
    mistyped: FirstFew<String>,
    /// How many names are neither known nor related to a known name.
    unrelated: usize,
}

impl NameRemarks {
    /// Counts a link for `user`.
    pub(super) fn add(&mut self, user: UserName, check: &OrderCheck) {
        if user.as_str().contains(MARKS) || user.as_str().starts_with('\'') {
            self.marked.add(|| format!("`{user}`"));
        }
        let may_search = || {
            self.unrelated += 1;
            self.unrelated <= SEARCHED_MAX
        };
        if let Some(names) = check.known_names()
            && !self.links.contains_key(&user)
            && let Some(known) = names.look_alike(user.as_str(), may_search)
        {
            self.mistyped.add(|| format!("{user} is not the user {known}"));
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
            self.mistyped.warning("jeton knows a user with a similar name"),
            self.marked
                .warning("these names contain quotes or separators, but each is read as one user"),
            self.has_more.then(limit),
            (self.unrelated > SEARCHED_MAX).then(|| {
                format!("Only the first {SEARCHED_MAX} new names were checked for typos.")
            }),
        ];
        remarks.into_iter().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mint::order_check::tests::users;
    use crate::mint::permission::Permissions;

    fn remarks(names: impl IntoIterator<Item: ToString>) -> Vec<String> {
        let check = OrderCheck::from_users(users(), Permissions::Unknown);
        let mut users = NameRemarks::default();
        names.into_iter().for_each(|name| users.add(name.to_string().parse().unwrap(), &check));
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
        assert!(remarks(["ALICE"])[0].ends_with("ALICE is not the user alice"));
        assert!(remarks(["bob-phone"])[0].ends_with("bob-phone is not the user bob"));
        assert!(remarks(["alice,bob"])[0].ends_with("as one user: `alice,bob`"));
    }

    #[test]
    fn checks_a_limited_number_of_new_names_for_typos() {
        let after = |count, names: [&str; 2]| {
            let first = (0..count).flat_map(|number| [format!("pc{number}"), "bob".to_owned()]);
            remarks(first.chain(names.map(str::to_owned))).split_off(1)
        };
        let warning = "warning: jeton knows a user with a similar name: ";
        let [typo, case] = ["alcie is not the user alice", "Bob is not the user bob"];
        assert_eq!(after(SEARCHED_MAX - 1, ["alcie", "alice"]), [format!("{warning}{typo}")]);
        assert_eq!(
            after(SEARCHED_MAX, ["alcie", "Bob"])[1..],
            [&format!("{warning}{case}"), "Only the first 1000 new names were checked for typos."]
        );
    }

    #[test]
    fn reports_that_it_has_not_counted_all_users() {
        let remarks = remarks((0..=COUNTED_MAX).chain([7, COUNTED_MAX]));
        assert_eq!(remarks[0], "Users with several links: 7 (2)");
        assert!(remarks[1].starts_with("Only the first 100000 users"));
    }
}
