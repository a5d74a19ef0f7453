//! Finds the rows of a staff list that are about a user, or that may be. Pure.

use std::collections::{HashMap, HashSet};

use jeton_api::json::staff::StaffRow;
use jeton_api::names::in_any_case;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::UserName;

use super::mentions::{Logins, composed};
use crate::people::person::Person;

/// The rows of a staff list, by the users whom they concern.
#[derive(Default)]
pub(super) struct StaffRows<'a> {
    by_name: HashMap<String, Vec<&'a StaffRow>>,
    /// For each user, the first row in doubt that has any name or address of that user.
    doubts: HashMap<UserName, &'a StaffRow>,
    /// The first row without a name that fits no user.
    nameless: Option<&'a StaffRow>,
    /// The first such row that has no address either.
    anonymous: Option<&'a StaffRow>,
}

impl<'a> StaffRows<'a> {
    pub(super) fn new(all: &'a [StaffRow], logins: &Logins<'_>) -> Self {
        let mut rows = Self::default();
        // Many rows may share one mailbox, so each address is looked up once.
        let (mut fits_user, mut doubted) = (HashMap::new(), HashSet::new());
        for row in all {
            if let Some(name) = &row.user {
                rows.by_name.entry(in_any_case(name)).or_default().push(row);
            } else if !row.addresses.iter().any(|address| {
                *fits_user.entry(address).or_insert_with(|| !logins.users_of(address).is_empty())
            }) {
                rows.nameless.get_or_insert(row);
                if row.addresses.is_empty() {
                    rows.anonymous.get_or_insert(row);
                }
            }
            if row.meaning.is_doubtful() {
                let names = row.user.iter().chain(&row.addresses).filter(|it| doubted.insert(*it));
                for related in names.flat_map(|name| logins.users_of(name)) {
                    rows.doubts.entry(related.user.clone()).or_insert(row);
                }
            }
        }
        rows
    }

    /// Returns the rows with the name `user`, in any letter case unless the spelling `must_be_exact`.
    pub(super) fn of(&self, user: &UserName, must_be_exact: bool) -> Vec<&'a StaffRow> {
        let is_exact =
            |row: &StaffRow| row.user.iter().any(|name| composed(name) == composed(user));
        let rows = self.by_name.get(&in_any_case(user)).into_iter().flatten().copied();
        rows.filter(|row| !must_be_exact || is_exact(row)).collect()
    }

    /// Returns a row in doubt that has any name or address of `user`.
    pub(super) fn doubt_about(&self, user: &UserName) -> Option<&'a StaffRow> {
        self.doubts.get(user).copied()
    }

    /// Returns a row without a name that may be that of a missing `person`. Only two different
    /// addresses rule that out.
    pub(super) fn nameless_for(&self, person: &Person) -> Option<&'a StaffRow> {
        let has_address =
            person.settings.email.is_some() || person.name.as_str().parse::<MailAddress>().is_ok();
        if has_address { self.anonymous } else { self.nameless }
    }
}
