//! Rejects orders for links that nodes would refuse. It relies on the command line and, if one is
//! asked, on a node.
//!
//! This prevents useless links and is not a security check: the nodes check again when a link is
//! used.

use std::collections::BTreeSet;

use jeton_core::failure::Failure;
use jeton_core::profile::{Passwords, ProfileError, ProfileSource};
use jeton_core::text::shell;
use jeton_core::token::{NewUserName, ProfileKind, UnixSeconds, UserName};
use jeton_mint::Order;
use jeton_mint::permission::{NeedAutologin, Permissions};
use thiserror::Error;

use crate::json::access_limits::AccessLimits;
use crate::json::users::UserList;
use crate::names::NameIndex;

/// What is known about the users.
#[derive(Debug)]
pub struct OrderCheck {
    /// Users with a profile; `None` if no node was asked.
    known: Option<BTreeSet<UserName>>,
    permissions: Permissions,
    passwords: Passwords,
    /// The profiles on this machine, and the time by which they are checked.
    profiles: Option<(Box<dyn ProfileSource>, UnixSeconds)>,
    /// The users who are blocked or past the last day.
    shut_out: BTreeSet<UserName>,
}

/// Why the link of an order would be refused.
#[derive(Debug, Error)]
pub enum OrderError {
    /// There is no profile for the user.
    #[error("unknown user {0}")]
    UnknownUser(UserName),
    /// The profiles on this machine include none for the user.
    #[error("there is no profile to deliver: {reason}")]
    NoProfile { user: UserName, reason: ProfileError },
    /// The server takes no client without a certificate, which a server-locked profile lacks.
    #[error("there are no server-locked profiles: the server requires certificates")]
    NoServerLocked,
    /// The user is not known to be allowed autologin.
    #[error(transparent)]
    NeedAutologin(#[from] NeedAutologin),
}

impl OrderCheck {
    /// Checks permissions only.
    pub const fn offline(permissions: Permissions) -> Self {
        Self {
            known: None,
            permissions,
            passwords: Passwords::Asked,
            profiles: None,
            shut_out: BTreeSet::new(),
        }
    }

    /// Returns the check for a server that asks for passwords or does not.
    pub fn with_passwords(self, passwords: Passwords) -> Self {
        Self { passwords, ..self }
    }

    /// Returns the check that also loads the profile that each order is for.
    pub fn with_profiles(self, source: Box<dyn ProfileSource>, now: UnixSeconds) -> Self {
        Self { profiles: Some((source, now)), ..self }
    }

    /// Returns the check that knows who has no access `now`. If the administrator `sets_last_day`,
    /// only a block counts.
    pub fn with_limits(self, limits: &AccessLimits, sets_last_day: bool, now: UnixSeconds) -> Self {
        let past = limits.last_days.iter().filter(|end| end.until <= now && !sets_last_day);
        let shut_out = past.map(|end| &end.user).chain(&limits.blocked).cloned().collect();
        Self { shut_out, ..self }
    }

    /// Returns `true` if the ledger refuses all links of `user`. Such an order needs no check, so that
    /// a revoked certificate does not keep the other users from their links.
    pub fn is_shut_out(&self, user: &UserName) -> bool {
        self.shut_out.contains(user)
    }

    /// Returns the check that accepts users without a profile.
    pub fn without_profiles(self) -> Self {
        Self { known: None, profiles: None, ..self }
    }

    /// Checks by the users of a node. The `given` permissions override the node's.
    pub fn from_users(UserList { users, any_user, .. }: UserList, given: Permissions) -> Self {
        let allowed = users.iter().filter(|user| user.autologin).map(|user| user.user.clone());
        let permissions = match given {
            Permissions::Unknown => Permissions::Listed(allowed.collect()),
            Permissions::Vouched | Permissions::Listed(_) => given,
        };

        let known = users.into_iter().filter(|user| user.profile).map(|user| user.user);
        let known = (!any_user).then(|| known.collect());
        Self { known, ..Self::offline(permissions) }
    }

    /// Returns the users who are known to have a profile. This may read all profiles.
    pub fn users_with_profiles(&self) -> Vec<UserName> {
        let listed = self.profiles.as_ref().and_then(|(source, _)| source.users().ok());
        listed.into_iter().flatten().chain(self.known.iter().flatten().cloned()).collect()
    }

    /// Rejects an order whose link would be refused, and says what to do.
    pub fn accept(&self, order: &Order) -> Result<(), Failure> {
        self.check(order).map_err(|error| self.explain(&error))
    }

    /// Adds what to do to an error.
    pub fn explain(&self, error: &OrderError) -> Failure {
        Failure::new(error, self.hint(error))
    }

    /// Returns what to do about an error. It may name a user whose name looks the same.
    fn hint(&self, error: &OrderError) -> String {
        let alike = |user: &UserName| {
            NameIndex::of_names(&self.users_with_profiles())
                .namesakes(user.as_str())
                .next()
                .cloned()
        };
        match error {
            OrderError::UnknownUser(user) => match alike(user) {
                Some(alike) => {
                    format!("there is a profile for {alike}; `jeton user list` lists the users")
                }
                None => "`jeton user list` lists the users with a profile".to_owned(),
            },
            OrderError::NoProfile { user, reason: ProfileError::Rejected { .. } }
                if self.profiles.as_ref().is_some_and(|(source, now)| {
                    source.load(user, ProfileKind::ServerLocked, *now).is_ok()
                }) =>
            {
                "if the user signs in with a password alone, add `--profile-type server-locked`"
                    .to_owned()
            }
            OrderError::NoProfile {
                reason: ProfileError::WrongCertificate { name: Some(name), .. },
                ..
            } => format!(
                "a user's name is the common name of the certificate: rename the user's files to \
                 that name, and mint with {}",
                shell::option("--user", name)
            ),
            OrderError::NoProfile { reason: ProfileError::NameTooLong { .. }, .. } => {
                "use a shorter name. In a table, remove the line, or choose another column with \
                 --user-column NAME, such as `mail` for the guests of Entra ID"
                    .to_owned()
            }
            OrderError::NoProfile { user, .. } => {
                let alike = alike(user).map(|alike| match NewUserName::try_from(alike.clone()) {
                    Ok(composed) if composed.name() == user => format!(
                        "the name of the file is {alike}, with the accent as a character of its \
                         own, as macOS writes it: rename the file. "
                    ),
                    Ok(_) | Err(_) => format!("did you mean {alike}? "),
                });
                format!(
                    "{}`jeton user list` lists the users with a profile; `--unchecked` mints for \
                     others",
                    alike.unwrap_or_default()
                )
            }
            OrderError::NoServerLocked => {
                "mint user-locked links; if the server accepts a password alone, set \
                 `profiles.passwords` to \"asked\""
                    .to_owned()
            }
            OrderError::NeedAutologin(error) => error.hint.clone(),
        }
    }

    /// Rejects an order whose link would be refused.
    pub fn check(&self, order: &Order) -> Result<(), OrderError> {
        if !self.passwords.allow(order.kind) {
            return Err(OrderError::NoServerLocked);
        }
        // A server-locked profile may be for a user without a certificate, who is not in the list.
        if order.kind != ProfileKind::ServerLocked {
            self.check_profile(order.user.name()).map_err(|unknown| {
                // The files on this machine may show that the certificate is revoked.
                match self.load_profile(order) {
                    Err(error) if error.is_revoked() => error,
                    _ => unknown,
                }
            })?;
        }
        self.permissions.check(order)?;
        self.load_profile(order)
    }

    /// Rejects an order without a profile. A profile that this process cannot read is not checked.
    fn load_profile(&self, order: &Order) -> Result<(), OrderError> {
        let Some((source, now)) = &self.profiles else { return Ok(()) };
        let user = order.user.name();
        match source.load(user, order.kind, *now) {
            Ok(_) | Err(ProfileError::Io { .. }) => Ok(()),
            Err(reason) => Err(OrderError::NoProfile { user: user.clone(), reason }),
        }
    }

    /// Rejects a user who is known to have no profile.
    pub fn check_profile(&self, user: &UserName) -> Result<(), OrderError> {
        match &self.known {
            Some(known) if !known.contains(user) => Err(OrderError::UnknownUser(user.clone())),
            Some(_) | None => Ok(()),
        }
    }
}

impl OrderError {
    const fn is_revoked(&self) -> bool {
        matches!(self, Self::NoProfile { reason: ProfileError::CertificateRevoked { .. }, .. })
    }

    /// Returns `true` if the user causes the error, and `false` if the kind of profile does.
    pub const fn is_about_user(&self) -> bool {
        match self {
            Self::UnknownUser(_) | Self::NoProfile { .. } => true,
            Self::NoServerLocked | Self::NeedAutologin(_) => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use jeton_redeem::fake_profiles::FakeProfiles;

    use super::*;
    use crate::samples::order;

    /// Returns a node's list: `alice` may have autologin, `bob` may not, and `gone` has no profile.
    fn users() -> UserList {
        let users = serde_json::json!({ "users": [
            { "user": "alice", "autologin": true, "profile": true },
            { "user": "bob", "autologin": false, "profile": true },
            { "user": "gone", "autologin": true, "profile": false },
        ] });
        serde_json::from_value(users).unwrap()
    }

    fn asked(given: Permissions) -> impl Fn(ProfileKind, &str) -> String {
        let check = OrderCheck::from_users(users(), given);
        move |kind, user| match check.check(&Order { kind, ..order(user) }) {
            Ok(()) => "fine".to_owned(),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn checks_users_and_permissions_by_the_node() {
        let check = asked(Permissions::Unknown);
        assert_eq!(check(ProfileKind::Autologin, "alice"), "fine");
        assert_eq!(check(ProfileKind::UserLocked, "bob"), "fine");
        assert_eq!(
            check(ProfileKind::Autologin, "bob"),
            "the user needs permission to use autologin profiles (need autologin)"
        );
        assert_eq!(check(ProfileKind::UserLocked, "eve"), "unknown user eve");
        assert_eq!(check(ProfileKind::Autologin, "eve"), "unknown user eve");
        assert_eq!(check(ProfileKind::UserLocked, "gone"), "unknown user gone");
        assert_eq!(check(ProfileKind::ServerLocked, "eve"), "fine");
    }

    #[test]
    fn the_hint_names_a_user_who_looks_alike() {
        let check = OrderCheck::from_users(users(), Permissions::Unknown);
        let hint = |user| check.accept(&order(user)).unwrap_err().hint().to_owned();
        assert!(hint("Alice").starts_with("there is a profile for alice; "), "{}", hint("Alice"));
        assert!(hint("eve").starts_with("`jeton user list`"), "{}", hint("eve"));
    }

    #[test]
    fn vouching_covers_autologin_and_not_profiles() {
        let check = asked(Permissions::Vouched);
        assert_eq!(check(ProfileKind::Autologin, "bob"), "fine");
        assert_eq!(check(ProfileKind::Autologin, "eve"), "unknown user eve");
    }

    #[test]
    fn checks_the_profiles_on_this_machine() {
        let now = UnixSeconds::new(1_000);
        let check = OrderCheck::offline(Permissions::Unknown)
            .with_profiles(Box::new(FakeProfiles::default()), now);
        assert!(check.check(&order("alice")).is_ok());
        let error = check.accept(&order("absent")).unwrap_err().to_string();
        assert!(error.contains("there is no profile to deliver: "), "{error}");
        assert!(error.contains("--unchecked"), "{error}");
    }

    #[test]
    fn accepts_any_user_offline() {
        let check = OrderCheck::offline(Permissions::Unknown);
        assert!(check.check(&order("eve")).is_ok());
    }
}
