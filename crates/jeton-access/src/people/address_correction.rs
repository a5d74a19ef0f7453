//! Decides which links went to a wrong address. Pure.

use std::collections::HashSet;

use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{TokenId, UserName};
use jeton_ledger::{EmailOutcome, RegistryChange, State};

/// What an administrator has said about the email addresses of one user.
#[derive(Clone, Debug)]
pub enum AddressCorrection {
    /// Only these [mailboxes](MailAddress::mailbox) are the user's.
    Right(HashSet<String>),
    /// These mailboxes are not the user's.
    Wrong(HashSet<String>),
}

impl AddressCorrection {
    /// Declares every address wrong but the `right` ones.
    pub fn to<'a>(right: impl IntoIterator<Item = &'a MailAddress>) -> Self {
        Self::Right(right.into_iter().map(MailAddress::mailbox).collect())
    }

    /// Declares the `wrong` addresses wrong, unless one is the `right` address.
    pub fn of(wrong: &[MailAddress], right: Option<&MailAddress>) -> Self {
        let wrong = wrong.iter().filter(|wrong| right.is_none_or(|right| !right.is_same(wrong)));
        Self::Wrong(wrong.map(MailAddress::mailbox).collect())
    }

    /// Returns `true` if `address` is not the user's.
    pub fn rejects(&self, address: &MailAddress) -> bool {
        match self {
            Self::Right(right) => !right.contains(&address.mailbox()),
            Self::Wrong(wrong) => wrong.contains(&address.mailbox()),
        }
    }

    /// Returns `true` if a link that was emailed `to` an address may be in a stranger's mailbox. A link
    /// whose email has failed is in no mailbox, and an operator may have passed it on to its user.
    pub fn is_misdirected(&self, to: &MailAddress, outcome: EmailOutcome) -> bool {
        outcome != EmailOutcome::Failed && self.rejects(to)
    }

    /// Returns the change that stores the `right` address, unless `user` has another right one.
    pub fn address_change(
        &self,
        state: &State,
        user: &UserName,
        right: &MailAddress,
    ) -> Option<RegistryChange> {
        let stored = state.registry().user(user).and_then(|settings| settings.email.as_ref());
        stored
            .is_none_or(|stored| self.rejects(stored))
            .then(|| RegistryChange::SetEmail { user: user.clone(), email: Some(right.clone()) })
    }

    /// Returns the misdirected links of `user`, including those that no longer work.
    pub fn links(&self, state: &State, user: &UserName) -> Vec<TokenId> {
        let emails = state.emails().of_user(user);
        let misdirected = emails.filter(|(_, email)| self.is_misdirected(&email.to, email.outcome));
        misdirected.map(|(link, _)| *link).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_link_that_may_be_in_a_wrong_mailbox_is_misdirected() {
        use EmailOutcome::{Failed, Sent, Unknown};
        let [home, work, typo] =
            ["a@home", "a@work", "a@typo"].map(|text| text.parse::<MailAddress>().unwrap());
        let only_home_and_work = AddressCorrection::to([&home, &work]);
        let not_typo = AddressCorrection::of(&[typo, home.clone()], Some(&home));

        for (to, outcome, expected) in [
            ("a@home", Sent, [false, false]),
            ("A@Work", Sent, [false, false]),
            ("a@typo", Sent, [true, true]),
            ("A@Typo", Unknown, [true, true]),
            ("a@typo", Failed, [false, false]),
            ("a@other", Sent, [true, false]),
        ] {
            let to = to.parse().unwrap();
            let found = [&only_home_and_work, &not_typo].map(|it| it.is_misdirected(&to, outcome));
            assert_eq!(found, expected, "{to} {outcome:?}");
        }
    }
}
