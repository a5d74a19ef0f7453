//! The profiles that the VPN servers are known to refuse. The node works that out when a file
//! changes, so a download only looks it up.

use std::collections::{BTreeMap, BTreeSet};

use jeton_core::problem::Problem;
use jeton_core::token::{ProfileKind, UserName};

/// The profiles that cannot connect, each with the cause.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Stops {
    /// Why no profile at all can connect.
    pub all: Option<Problem>,
    /// The kinds of profile that connect for no user.
    pub kinds: Vec<(ProfileKind, Problem)>,
    /// The users who cannot connect with any kind of profile.
    pub users: BTreeMap<UserName, Problem>,
    /// The names that each server accepts. A user whom no server accepts cannot connect.
    pub(crate) admissions: Vec<NameAdmission>,
    /// The users whose new devices would bypass their files in `client-config-dir`.
    pub bypasses: BTreeMap<String, Problem>,
}

/// The common names that a server accepts.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct NameAdmission {
    /// `None` for any name.
    pub(crate) names: Option<BTreeSet<String>>,
    pub(crate) prefix: String,
    /// Why the server refuses other names; `None` if it accepts all names.
    pub(crate) cause: Option<Problem>,
}

impl NameAdmission {
    pub(in crate::findings) fn accepts(&self, name: &str) -> bool {
        name.starts_with(&self.prefix) && self.names.as_ref().is_none_or(|all| all.contains(name))
    }
}

impl Stops {
    /// Returns why no profile of `kind` can connect, if that is a fault. A server has to accept
    /// only the usual kind, which is user-locked.
    pub fn cause_for_all(&self, kind: ProfileKind) -> Option<&Problem> {
        if self.all.is_none() && kind == ProfileKind::UserLocked {
            return self.cause_for_kind(kind);
        }
        self.all.as_ref()
    }

    /// Returns why the profile of `kind` for `user` cannot connect, although other profiles may.
    pub fn cause_for(&self, user: &UserName, kind: ProfileKind) -> Option<&Problem> {
        if let Some(cause) = self.users.get(user).or_else(|| self.cause_for_kind(kind)) {
            return Some(cause);
        }

        let is_accepted = kind == ProfileKind::ServerLocked
            || user.is_doctor()
            || self.admissions.iter().any(|admission| admission.accepts(user.as_str()));
        if is_accepted {
            return None;
        }
        self.admissions.first()?.cause.as_ref()
    }

    /// Returns why `user` gets no profile of `kind`, although it would connect.
    pub fn bypassed_rule(&self, user: &UserName, kind: ProfileKind) -> Option<&Problem> {
        // A server-locked profile has no certificate, and so no common name.
        self.bypasses.get(user.as_str()).filter(|_| kind != ProfileKind::ServerLocked)
    }

    fn cause_for_kind(&self, kind: ProfileKind) -> Option<&Problem> {
        let (_, cause) = self.kinds.iter().find(|(stopped, _)| *stopped == kind)?;
        Some(cause)
    }
}
