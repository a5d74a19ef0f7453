//! Compares a stored last day with the leaving date in a table. `mint`, `user sync` and `user block`
//! all ask this. Pure.
//!
//! A table never postpones or removes a last day, because somebody may have shortened the access on
//! purpose after the table was written.

use std::fmt;

use jeton_core::token::{UnixSeconds, UserName};
use jeton_mint::time::local_time;

use super::access_end::set_until_command;

/// A stored last day that ends a user's access earlier than a table says.
#[derive(Debug)]
pub struct EarlierDay {
    pub user: UserName,
    stored: UnixSeconds,
    listed: Option<UnixSeconds>,
    /// Whether the day came from a leaving date that the table has since changed. The user would
    /// then lose all devices by mistake, so an administrator has to decide.
    pub is_withdrawn: bool,
}

impl EarlierDay {
    /// Compares the `stored` last day of `user` with the `listed` one, which is `None` for an empty
    /// cell in a column of leaving dates.
    pub fn find(
        user: &UserName,
        stored: UnixSeconds,
        is_from_leaving_date: bool,
        listed: Option<UnixSeconds>,
    ) -> Option<Self> {
        let is_earlier = listed.is_none_or(|listed| stored < listed);
        let is_withdrawn = is_from_leaving_date;
        is_earlier.then(|| Self { user: user.clone(), stored, listed, is_withdrawn })
    }
}

/// Writes the rest of a sentence that begins with the user's name.
impl fmt::Display for EarlierDay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let stored = local_time::on_paper(self.stored);
        match self.listed {
            Some(listed) => write!(
                f,
                "has an earlier last day than the table, {stored}; to postpone it, run `{}`",
                set_until_command(&self.user, listed)
            ),
            None => write!(
                f,
                "has a last day that is {} in the table, {stored}; to remove it, run `{}`",
                if self.is_withdrawn { "no longer" } else { "not" },
                set_until_command(&self.user, "never")
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_day_from_a_leaving_date_can_be_withdrawn() {
        for (is_from_leaving_date, listed, expected) in [
            (true, None, Some(true)),
            (true, Some(11), Some(true)),
            (true, Some(10), None),
            (true, Some(9), None),
            (false, None, Some(false)),
            (false, Some(11), Some(false)),
            (false, Some(10), None),
        ] {
            let (stored, listed) = (UnixSeconds::new(10), listed.map(UnixSeconds::new));
            let day =
                EarlierDay::find(&"ann".parse().unwrap(), stored, is_from_leaving_date, listed);
            assert_eq!(
                day.map(|it| it.is_withdrawn),
                expected,
                "{is_from_leaving_date} {listed:?}"
            );
        }
    }
}
