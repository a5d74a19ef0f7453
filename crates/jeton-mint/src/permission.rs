//! Permissions for `autologin` profiles, when a token is minted. They only prevent useless links,
//! because the service checks again when a link is used.

use std::collections::BTreeSet;

use jeton_core::text::shell;
use jeton_core::token::{ProfileKind, UserName};
use thiserror::Error;

use crate::minter::Order;

/// What is known about permissions.
#[derive(Debug)]
pub enum Permissions {
    /// The minter vouches for every user.
    Vouched,
    /// Only these users may have autologin profiles.
    Listed(BTreeSet<UserName>),
    Unknown,
}

/// The user of an order is not known to be allowed autologin. The message ends with Access
/// Server's words, which scripts for `sacli` may look for.
#[derive(Debug, Error)]
#[error("the user needs permission to use autologin profiles (need autologin)")]
pub struct NeedAutologin {
    pub hint: String,
}

impl Permissions {
    /// Rejects an order for autologin if the user is not known to be allowed it.
    pub fn check(&self, order: &Order) -> Result<(), NeedAutologin> {
        if order.kind != ProfileKind::Autologin {
            return Ok(());
        }
        let user = order.user.name();
        let hint = match self {
            Self::Vouched => return Ok(()),
            Self::Listed(allowed) if allowed.contains(user) => return Ok(()),
            Self::Listed(_) => format!(
                "{user} is not allowed autologin; `jeton user allow-autologin {}` allows it",
                shell::operand(user.as_str())
            ),
            Self::Unknown => {
                "name a file from `jeton user list --format toml` with --users FILE, or vouch for \
                 the user with --allow-autologin. jeton checks again when the link is used"
                    .to_owned()
            }
        };
        Err(NeedAutologin { hint })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::order;

    fn autologin(user: &str) -> Order {
        Order { kind: ProfileKind::Autologin, ..order(user) }
    }

    fn listed(users: &[&str]) -> Permissions {
        Permissions::Listed(users.iter().map(|user| UserName::new(*user).unwrap()).collect())
    }

    #[test]
    fn autologin_needs_a_permission() {
        assert!(Permissions::Vouched.check(&autologin("alice")).is_ok());
        assert!(listed(&["alice", "bob"]).check(&autologin("alice")).is_ok());
        for (permissions, named) in
            [(Permissions::Unknown, "--users"), (listed(&["alice"]), "allow-autologin bob")]
        {
            let error = permissions.check(&autologin("bob")).unwrap_err();
            assert_eq!(
                error.to_string(),
                "the user needs permission to use autologin profiles (need autologin)"
            );
            assert!(error.hint.contains(named), "{}", error.hint);
        }
    }

    #[test]
    fn other_kinds_need_no_permission() {
        assert!(Permissions::Unknown.check(&order("alice")).is_ok());
        assert!(listed(&[]).check(&order("alice")).is_ok());
    }
}
