//! Explains to an administrator why an account at the sign-in provider cannot have a name. Pure.

use jeton_api::names::in_any_case;
use jeton_core::problem::Problem;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{AccountHash, BindingRefusal, RegistryChange, State};
use jeton_redeem::ca::COMMON_NAME_LEN_MAX;
use thiserror::Error;

use super::person::are_links_revoked;

/// The name of the command line in the audit log, if it has no login name.
pub const COMMAND_LINE_USER: &str = "cli";

/// The most bytes of a name that leaves room for the suffix of a device, such as `.4f3c2a10`.
pub const NAME_LEN_MAX: usize = COMMON_NAME_LEN_MAX - ".4f3c2a10".len();

/// Why an administrator cannot bind an account to a user.
#[derive(Debug, Eq, Error, PartialEq)]
pub enum AdoptionError {
    #[error("this is not the code of an account: {0}")]
    Code(String),
    #[error("{0} is blocked, so no account can have this name")]
    Blocked(UserName),
    #[error("this account is already bound to {0}")]
    AccountBound(UserName),
    #[error("{0} is already bound to another account")]
    NameBound(UserName),
    #[error("the account is not bound, because another request changed {0} at the same time")]
    Overtaken(UserName),
    #[error("the name {COMMAND_LINE_USER} stands for the command line in the audit log")]
    Reserved,
    #[error("the name has {len} bytes, and a certificate has room for {len_max}")]
    TooLong { len: usize, len_max: usize },
}

impl AdoptionError {
    /// Returns a word for programs, and what to do.
    pub const fn code_and_hint(&self) -> (&'static str, &'static str) {
        match self {
            Self::Code(_) => ("account_code", "copy the code from the page that refused the user"),
            Self::Blocked(_) => {
                ("blocked", "first run `jeton user unblock NAME`, or choose another name")
            }
            Self::AccountBound(_) => (
                "account_bound",
                "to move the account, first unbind that user: `jeton user set NAME --unbind`",
            ),
            Self::NameBound(_) => (
                "name_bound",
                "if both accounts belong to the same person, first run `jeton user set NAME \
                 --unbind`; otherwise choose another name",
            ),
            Self::Overtaken(_) => ("overtaken", "see `jeton user show NAME`, and try again"),
            Self::Reserved => ("reserved_name", "choose another name for this account"),
            Self::TooLong { .. } => ("name_too_long", "choose a shorter name for this account"),
        }
    }
}

/// Checks that any account can have the name `user`. With `has_plain_names`, the common names of
/// devices have no suffix.
pub fn check_name(user: &UserName, has_plain_names: bool) -> Result<(), AdoptionError> {
    let len = user.as_str().len();
    let len_max = if has_plain_names { COMMON_NAME_LEN_MAX } else { NAME_LEN_MAX };
    if user.as_str().eq_ignore_ascii_case(COMMAND_LINE_USER) {
        return Err(AdoptionError::Reserved);
    }
    if len > len_max { Err(AdoptionError::TooLong { len, len_max }) } else { Ok(()) }
}

/// Checks that an administrator can bind `account` to `user`. An error names the user who is in the
/// way, whose name may differ from `user` by letter case.
pub fn check_adoption(
    state: &State,
    account: AccountHash,
    user: &UserName,
) -> Result<(), AdoptionError> {
    let registry = state.registry();
    match state.check_binding(account, user, true) {
        // An adoption overrides these two refusals.
        Ok(()) | Err(BindingRefusal::NameKnown | BindingRefusal::AfterRestore) => Ok(()),
        Err(BindingRefusal::Blocked) => {
            Err(AdoptionError::Blocked(spelling(user, state.access().blocked().iter())))
        }
        Err(BindingRefusal::AccountBound) => {
            let owner = registry.user_with_account(account).unwrap_or(user);
            Err(AdoptionError::AccountBound(owner.clone()))
        }
        Err(BindingRefusal::NameBound) => {
            let bound = registry.users().filter(|(_, settings)| settings.account.is_some());
            Err(AdoptionError::NameBound(spelling(user, bound.map(|(name, _)| name))))
        }
    }
}

/// Checks that an adoption has taken effect. The ledger ignores a binding that it refuses.
pub fn confirm_adoption(
    state: &State,
    account: AccountHash,
    user: &UserName,
) -> Result<(), AdoptionError> {
    if state.registry().user_with_account(account) == Some(user) {
        return Ok(());
    }
    check_adoption(state, account, user)?;
    Err(AdoptionError::Overtaken(user.clone()))
}

/// Returns the change that removes the email address of `user` once a new account has adopted the
/// name, if the name may have been another person's: another account had it, or its links were revoked,
/// as by a block. Renewal emails must not reach that person.
pub fn former_address_removal(state: &State, user: &UserName) -> Option<RegistryChange> {
    let settings = state.registry().user(user).filter(|settings| settings.email.is_some())?;
    let may_be_reused = settings.was_unbound || are_links_revoked(state, user, UnixSeconds::new(0));
    may_be_reused.then(|| RegistryChange::SetEmail { user: user.clone(), email: None })
}

/// Returns `user` in the letter case that `names` has.
fn spelling<'a>(user: &'a UserName, mut names: impl Iterator<Item = &'a UserName>) -> UserName {
    let wanted = in_any_case(user);
    names.find(|name| in_any_case(name) == wanted).unwrap_or(user).clone()
}

/// Returns the warning for a ledger that [holds new bindings](State::holds_bindings).
pub fn hold_warning() -> Problem {
    let cause = "new accounts cannot sign in, because the ledger may have lost which names belong \
                 to which accounts";
    Problem::warning(cause).with_remedy(
        "a refused user sees a code: bind each user whom the ledger has lost with `jeton user set \
         NAME --adopt CODE`. Then, or if there are none: `jeton ledger acknowledge-loss`",
    )
}

#[cfg(test)]
mod tests {
    use AdoptionError::{AccountBound, Blocked, NameBound, Overtaken};
    use jeton_ledger::{AccessChange, Command, RequestId};

    use super::*;
    use crate::people::test_support::{Office, day, user};

    #[test]
    fn an_error_names_the_user_who_is_in_the_way() {
        let mut office = Office::new();
        let bound = office.bind("ann");
        let free = AccountHash([0; 16]);
        office.issue("bob", 100);
        let change = AccessChange::Block { user: user("Eve"), at: day(0) };
        office.apply(Command::ChangeAccess { request_id: RequestId([9; 16]), change });
        office.state.hold_bindings();

        for (account, name, expected) in [
            (bound, "ann", Ok(())),
            (free, "bob", Ok(())),
            (free, "new", Ok(())),
            (bound, "bob", Err(AccountBound(user("ann")))),
            (free, "ANN", Err(NameBound(user("ann")))),
            (free, "eve", Err(Blocked(user("Eve")))),
        ] {
            assert_eq!(check_adoption(&office.state, account, &user(name)), expected, "{name}");
        }
    }

    #[test]
    fn an_adoption_removes_the_address_only_of_a_name_that_may_have_changed_hands() {
        let mut office = Office::new();
        for name in ["same", "unbound", "unblocked"] {
            let email = Some("old@example.com".parse().unwrap());
            office.register(RegistryChange::SetEmail { user: user(name), email });
        }
        office.bind("unbound");
        office.register(RegistryChange::UnbindAccount(user("unbound")));
        let block = AccessChange::Block { user: user("unblocked"), at: day(0) };
        for (id, change) in [(8, block), (9, AccessChange::Unblock(user("unblocked")))] {
            office.apply(Command::ChangeAccess { request_id: RequestId([id; 16]), change });
        }

        for (name, is_removed) in
            [("same", false), ("unbound", true), ("unblocked", true), ("new", false)]
        {
            assert_eq!(
                former_address_removal(&office.state, &user(name)).is_some(),
                is_removed,
                "{name}"
            );
        }
    }

    #[test]
    fn refuses_the_name_of_the_command_line_and_names_that_fit_no_certificate() {
        let too_long = |len, len_max| Err(AdoptionError::TooLong { len, len_max });
        for (name, has_plain_names, expected) in [
            ("CLI".to_owned(), false, Err(AdoptionError::Reserved)),
            ("cli@example.com".to_owned(), false, Ok(())),
            ("x".repeat(55), false, Ok(())),
            ("\u{e9}".repeat(28), false, too_long(56, 55)),
            ("x".repeat(64), true, Ok(())),
            ("x".repeat(65), true, too_long(65, 64)),
        ] {
            assert_eq!(check_name(&user(&name), has_plain_names), expected, "{name}");
        }
    }

    #[test]
    fn confirms_only_a_binding_that_the_ledger_has() {
        let mut office = Office::new();
        let bound = office.bind("ann");
        let free = AccountHash([0; 16]);
        for (account, name, expected) in [
            (bound, "ann", Ok(())),
            (free, "ann", Err(NameBound(user("ann")))),
            (free, "bob", Err(Overtaken(user("bob")))),
        ] {
            assert_eq!(confirm_adoption(&office.state, account, &user(name)), expected, "{name}");
        }
    }
}
