//! Whose each tunnel is. Pure.

use std::cell::OnceCell;

use jeton_core::token::UserName;
use jeton_openvpn::server::TunnelNames;

use super::table::ServerTunnels;
use crate::api::connections::Tunnel;
use crate::names::{NameIndex, NameRelation};
use crate::people::{People, Person, ViewOf};

/// Whose a tunnel is.
#[derive(Clone, Debug)]
pub(crate) enum TunnelOwner<'a> {
    /// Its name or its login means these users, and no other. The list is not empty.
    Among(Vec<&'a Person>),
    /// No user has its common name, but these users have that name in another spelling.
    Resembles(Vec<&'a Person>),
    /// It may be any user's.
    Anyone,
}

/// What a tunnel is to one user.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum TunnelClaim {
    /// It is the user's, and cannot be that of another user with access.
    Own,
    Possible,
}

/// Returns whom a view has to cover to show whose the tunnels in `lists` are.
pub(crate) fn possible_owners(lists: &[ServerTunnels]) -> ViewOf {
    let mut names = Vec::new();
    for list in lists {
        for tunnel in list.tunnels.as_deref().unwrap_or_default() {
            names.extend(tunnel.name.iter().chain(&tunnel.login).cloned());
            let logins = tunnel.name.iter().flat_map(|name| list.naming.logins(name));
            names.extend(logins.map(str::to_owned));
        }
    }
    ViewOf::Names(names)
}

/// Attributes tunnels to the users of one view, which covers their [`possible_owners`].
pub(crate) struct TunnelOwners<'a> {
    people: &'a People,
    /// Most servers list only exact names, and never need it.
    index: OnceCell<NameIndex>,
}

impl<'a> TunnelOwners<'a> {
    pub(crate) const fn new(people: &'a People) -> Self {
        Self { people, index: OnceCell::new() }
    }

    pub(crate) fn owner(&self, naming: TunnelNames, tunnel: &Tunnel) -> TunnelOwner<'a> {
        // Where several people share a certificate, the login shows who uses it.
        let by_login = self.by_logins(tunnel.login.as_deref());
        if !by_login.is_empty() && by_login.iter().all(|person| person.must_be_out()) {
            return TunnelOwner::Among(by_login);
        }

        let Some(name) = tunnel.name.as_deref() else { return TunnelOwner::Anyone };
        let owners = if naming.is_exact(name) {
            Vec::from_iter(self.by_common_name(name))
        } else {
            self.by_logins(naming.logins(name))
        };
        if !owners.is_empty() {
            TunnelOwner::Among(owners)
        } else if naming.is_exact(name) {
            TunnelOwner::Resembles(self.related(name, NameRelation::is_same_login))
        } else {
            TunnelOwner::Anyone
        }
    }

    /// Returns the user with this name, or else with a device of this name.
    fn by_common_name(&self, name: &str) -> Option<&'a Person> {
        let user = |name: &str| self.people.user(&UserName::new(name).ok()?);
        user(name).or_else(|| user(TunnelNames::user_and_suffix(name)?.0))
    }

    fn by_logins<'t>(&self, logins: impl IntoIterator<Item = &'t str>) -> Vec<&'a Person> {
        let owners = logins.into_iter().flat_map(|login| self.related(login, names_a_tunnel));
        let mut owners: Vec<_> = owners.collect();
        owners.sort_by_key(|person| &person.name);
        owners.dedup_by_key(|person| &person.name);
        owners
    }

    fn related(&self, name: &str, counts: fn(NameRelation) -> bool) -> Vec<&'a Person> {
        let related = self.index.get_or_init(|| self.people.name_index()).find(name).into_iter();
        let related = related.filter(|other| counts(other.relation));
        related.filter_map(|other| self.people.user(other.user)).collect()
    }
}

/// Returns `true` if a login with this relation to a user stands for that user.
pub(crate) const fn names_a_tunnel(relation: NameRelation) -> bool {
    matches!(relation, NameRelation::Identical | NameRelation::LetterCase | NameRelation::Domain)
}

impl TunnelOwner<'_> {
    /// Returns what the tunnel is to `user`; `None` if it is another user's.
    pub(crate) fn claim(&self, user: &UserName, people: &People) -> Option<TunnelClaim> {
        let has_user = |persons: &[&Person]| persons.iter().any(|person| person.name == *user);
        let is_rival = |person: &&Person| person.name != *user && person.has_access(people.now);
        match self {
            Self::Among(persons) | Self::Resembles(persons) if !has_user(persons) => None,
            Self::Among(persons) if !persons.iter().any(is_rival) => Some(TunnelClaim::Own),
            Self::Among(_) | Self::Resembles(_) | Self::Anyone => Some(TunnelClaim::Possible),
        }
    }
}
