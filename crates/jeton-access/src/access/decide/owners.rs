//! Who owns a tunnel. Pure.

use std::cell::OnceCell;

use jeton_api::json::connections::Tunnel;
use jeton_api::names::{NameIndex, NameRelation};
use jeton_core::token::UserName;
use jeton_openvpn::server::TunnelNames;

use crate::people::connections::ServerTunnels;
use crate::people::{Device, People, Person, ViewOf};

/// Whose a tunnel is.
#[derive(Clone, Debug)]
pub(super) enum TunnelOwner<'a> {
    /// Its name or its login means these users, and no other. The list is not empty.
    Among(Vec<&'a Person>),
    /// No user has its common name, but these users have that name in another spelling.
    Resembles(Vec<&'a Person>),
    /// It has the personal certificate of `holder`, who has access, and the login of `logins`, who
    /// must be out.
    Colleague { holder: &'a Person, logins: Vec<&'a Person> },
    /// It may be any user's.
    Anyone,
}

/// What a tunnel is to one user.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum TunnelClaim<'a> {
    /// It is the user's, and cannot be that of another user with access.
    Own,
    /// It is the user's, but may belong to a device that is not revoked.
    AnyDevice,
    /// It has the user's login, and the certificate of this colleague.
    Login(&'a UserName),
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
pub(super) struct TunnelOwners<'a> {
    people: &'a People,
    /// Most servers list only exact names, and never need it.
    index: OnceCell<NameIndex>,
}

impl<'a> TunnelOwners<'a> {
    pub(super) const fn new(people: &'a People) -> Self {
        Self { people, index: OnceCell::new() }
    }

    /// Returns the owner of a `tunnel` in `list`.
    pub(super) fn owner(&self, list: &ServerTunnels, tunnel: &Tunnel) -> TunnelOwner<'a> {
        let by_name = self.by_name(list.naming, tunnel);
        let logins = self.by_logins(tunnel.login.as_deref());
        if logins.is_empty() || !logins.iter().all(|person| person.must_be_out()) {
            return by_name;
        }

        // Where several people can share a certificate, only the login shows who uses it.
        let is_personal = !list.has_duplicate_cn && list.naming != TunnelNames::Login;
        let holder = by_name.persons().find(|person| person.has_access(self.people.now));
        match holder {
            // The revocation closes it, and the server lists it for five more seconds.
            Some(holder) if is_personal && is_revoked(holder, tunnel) => by_name,
            Some(holder) if is_personal => TunnelOwner::Colleague { holder, logins },
            Some(_) | None => TunnelOwner::Among(logins),
        }
    }

    fn by_name(&self, naming: TunnelNames, tunnel: &Tunnel) -> TunnelOwner<'a> {
        let Some(name) = tunnel.name.as_deref() else { return TunnelOwner::Anyone };
        if !naming.is_exact(name) {
            let owners = self.by_logins(naming.logins(name));
            return if owners.is_empty() {
                TunnelOwner::Anyone
            } else {
                TunnelOwner::Among(owners)
            };
        }
        let holders = self.by_older_certificate(name, tunnel.since);
        if !holders.is_empty() {
            return TunnelOwner::Among(holders);
        }
        match self.by_common_name(name) {
            Some(person) => TunnelOwner::Among(vec![person]),
            None => TunnelOwner::Resembles(self.related(name, NameRelation::is_same_login)),
        }
    }

    /// Returns the users whose certificates have the common `name`, for a tunnel that began at `since`.
    fn by_older_certificate(&self, name: &str, since: Option<u64>) -> Vec<&'a Person> {
        let (mut possible, ended): (Vec<_>, Vec<_>) =
            self.people.older.called(name).partition(|one| {
                let end = one.revoked_at.unwrap_or(one.certificate.not_after);
                since.is_none_or(|since| since < end.get())
            });
        // A name can be issued again. If it was not, the server has missed the revocation.
        if possible.is_empty() {
            possible = ended;
        }
        let mut holders: Vec<_> =
            possible.iter().filter_map(|one| self.people.user(&one.certificate.user)).collect();
        if !holders.is_empty() && self.people.has_plain_names {
            let namesake = self.by_common_name(name);
            holders.extend(namesake.filter(|it| it.devices.iter().any(Device::is_from_jeton)));
        }
        holders.sort_by_key(|person| &person.name);
        holders.dedup_by_key(|person| &person.name);
        holders
    }

    /// Returns the user with this name, or else with a device of this name.
    fn by_common_name(&self, name: &str) -> Option<&'a Person> {
        let user = |name: &str| self.people.user(&UserName::new(name).ok()?);
        user(name).or_else(|| user(TunnelNames::user_and_suffix(name)?.0))
    }

    fn by_logins<'t>(&self, logins: impl IntoIterator<Item = &'t str>) -> Vec<&'a Person> {
        let owners =
            logins.into_iter().flat_map(|login| self.related(login, NameRelation::names_a_tunnel));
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

/// Returns `true` if `tunnel` has the name of a revoked device of `holder`, or no other is left.
fn is_revoked(holder: &Person, tunnel: &Tunnel) -> bool {
    let has_no_other = holder.working_devices().next().is_none();
    holder.revoked_devices().any(|device| has_no_other || tunnel.name == Some(device.name()))
}

impl<'a> TunnelOwner<'a> {
    /// Returns the users who have a claim to the tunnel by name.
    pub(super) fn persons(&self) -> impl Iterator<Item = &'a Person> {
        let (persons, holder) = match self {
            Self::Among(persons) | Self::Resembles(persons) => (persons.as_slice(), None),
            Self::Colleague { holder, logins } => (logins.as_slice(), Some(*holder)),
            Self::Anyone => (&[][..], None),
        };
        persons.iter().copied().chain(holder)
    }

    /// Returns what the tunnel is to `user`; `None` if it is another user's.
    pub(super) fn claim(&self, user: &UserName, people: &People) -> Option<TunnelClaim<'a>> {
        if !matches!(self, Self::Anyone) && self.persons().all(|person| person.name != *user) {
            return None;
        }
        let is_rival = |person: &&Person| person.name != *user && person.has_access(people.now);
        Some(match self {
            Self::Among(persons) if !persons.iter().any(is_rival) => TunnelClaim::Own,
            Self::Colleague { holder, .. } if holder.name == *user => TunnelClaim::Own,
            Self::Colleague { holder, .. } => TunnelClaim::Login(&holder.name),
            Self::Among(_) | Self::Resembles(_) | Self::Anyone => TunnelClaim::Possible,
        })
    }
}
