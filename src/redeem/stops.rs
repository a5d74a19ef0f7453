//! Which profiles the VPN server is known to refuse. The node works that out when a file changes,
//! so a download only looks it up.

use std::collections::{BTreeMap, BTreeSet};

use super::refusal::Refusal;
use crate::profile::ProfileError;
use crate::token::{ProfileKind, UserName};

/// The profiles that cannot connect, each with the cause.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct Stops {
    /// No profile can.
    pub(crate) all: Option<String>,
    /// None of these kinds can.
    pub(crate) kinds: Vec<(ProfileKind, String)>,
    /// None of these users can.
    pub(crate) users: BTreeMap<UserName, String>,
    /// The names that each server takes. A user whom none of them takes cannot connect.
    pub(crate) admissions: Vec<NameAdmission>,
}

/// The common names that a server takes.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct NameAdmission {
    /// `None` for any name.
    pub(crate) names: Option<BTreeSet<String>>,
    pub(crate) prefix: String,
    /// Why it takes no other.
    pub(crate) cause: String,
}

impl NameAdmission {
    fn takes(&self, name: &str) -> bool {
        name.starts_with(&self.prefix) && self.names.as_ref().is_none_or(|all| all.contains(name))
    }
}

impl Stops {
    /// Returns why no profile of `kind` can connect, if that is a fault. A server need not take the
    /// kinds other than the usual one.
    pub(crate) fn cause_for_all(&self, kind: ProfileKind) -> Option<&str> {
        let usual =
            self.kinds.iter().find(|(own, _)| *own == kind && kind == ProfileKind::UserLocked);
        self.all.as_ref().or_else(|| usual.map(|(_, cause)| cause)).map(String::as_str)
    }

    /// Returns why the profile of `kind` for `user` cannot connect, although others may.
    pub(crate) fn cause_for(&self, user: &UserName, kind: ProfileKind) -> Option<&str> {
        let of_kind = self.kinds.iter().find(|(stopped, _)| *stopped == kind);
        let is_taken = kind == ProfileKind::ServerLocked
            || user.is_doctor()
            || self.admissions.iter().any(|admission| admission.takes(user.as_str()));
        let of_name = self.admissions.first().filter(|_| !is_taken).map(|first| &first.cause);
        self.users
            .get(user)
            .or_else(|| of_kind.map(|(_, cause)| cause))
            .or(of_name)
            .map(String::as_str)
    }

    /// Refuses a profile that cannot connect.
    pub(super) fn check(&self, user: &UserName, kind: ProfileKind) -> Result<(), Refusal> {
        if let Some(cause) = self.cause_for_all(kind) {
            return Err(Refusal::CannotConnect(cause.to_owned()));
        }
        let Some(cause) = self.cause_for(user, kind) else { return Ok(()) };
        let (user, cause) = (user.clone(), cause.to_owned());
        Err(Refusal::NoProfile(ProfileError::ServerRefuses { user, kind, cause }))
    }
}
