//! The tunnels of all servers at one moment, each with its owner, and which of them to close. Pure.

use std::collections::{BTreeSet, HashMap};

use jeton_api::json::connections::{SocketState, Tunnel, TunnelKey};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_openvpn::server::TunnelNames;

use super::owners::{TunnelClaim, TunnelOwner, TunnelOwners};
use crate::people::connections::{GATE_STATUS, ServerTunnels};
use crate::people::{Device, People, Person};

pub(crate) struct TunnelSurvey<'a> {
    pub(crate) people: &'a People,
    pub(crate) tunnels: Vec<SurveyedTunnel<'a>>,
    /// The positions in `tunnels` of those that may be each user's; under `None`, any user's.
    by_user: HashMap<Option<&'a UserName>, Vec<usize>>,
}

pub(crate) struct SurveyedTunnel<'a> {
    pub(crate) list: &'a ServerTunnels,
    pub(crate) tunnel: &'a Tunnel,
    owner: TunnelOwner<'a>,
}

impl<'a> SurveyedTunnel<'a> {
    /// Returns the users whom its name or its login means; none if that is unclear.
    pub(crate) fn owners(&self) -> &[&'a Person] {
        if let TunnelOwner::Among(persons) = &self.owner { persons } else { &[] }
    }
}

/// Which tunnels of one user a verdict is about.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct TunnelScope {
    pub(super) user: UserName,
    /// `None` for all tunnels of the user.
    pub(super) devices: Option<RevokedDevices>,
}

#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct RevokedDevices {
    /// The common names of the devices that have names of their own.
    pub(super) names: BTreeSet<String>,
    /// Whether a device has the name of its user as its common name.
    pub(super) has_plain_name: bool,
    /// A tunnel that began later belongs to another device.
    pub(super) until: UnixSeconds,
}

impl TunnelScope {
    pub(crate) const fn all_of(user: UserName) -> Self {
        Self { user, devices: None }
    }
}

impl<'a> TunnelSurvey<'a> {
    pub(crate) fn new(people: &'a People, lists: &'a [ServerTunnels]) -> Self {
        let owners = TunnelOwners::new(people);
        let mut survey = Self { people, tunnels: Vec::new(), by_user: HashMap::new() };
        for list in lists {
            for tunnel in list.tunnels.as_deref().unwrap_or_default() {
                let owner = owners.owner(list, tunnel);
                let anyone = matches!(owner, TunnelOwner::Anyone).then_some(None);
                for user in owner.persons().map(|person| Some(&person.name)).chain(anyone) {
                    survey.by_user.entry(user).or_default().push(survey.tunnels.len());
                }
                survey.tunnels.push(SurveyedTunnel { list, tunnel, owner });
            }
        }
        survey
    }

    /// Returns the tunnels that are or may be in `scope`, also the closed ones.
    pub(crate) fn claimed(
        &self,
        scope: &TunnelScope,
    ) -> Vec<(&SurveyedTunnel<'a>, TunnelClaim<'a>)> {
        let known = self.people.user(&scope.user).map(|person| Some(&person.name));
        let positions = known.into_iter().chain([None]).filter_map(|key| self.by_user.get(&key));
        let tunnels = positions.flatten().filter_map(|position| self.tunnels.get(*position));
        tunnels.filter_map(|one| Some((one, self.claim(one, scope)?))).collect()
    }

    fn claim(&self, one: &SurveyedTunnel<'a>, scope: &TunnelScope) -> Option<TunnelClaim<'a>> {
        let claim = one.owner.claim(&scope.user, self.people)?;
        let Some(devices) = &scope.devices else { return Some(claim) };

        let name = one.tunnel.name.as_deref().unwrap_or_default();
        let is_exact = one.tunnel.name.is_some() && one.list.naming.is_exact(name);
        let device = TunnelNames::user_and_suffix(name);
        if is_exact && device.is_some_and(|(user, _)| user == scope.user.as_str()) {
            return devices.names.contains(name).then_some(claim);
        }
        let is_later = one.tunnel.since.is_some_and(|since| since > devices.until.get());
        if is_later || (is_exact && !devices.has_plain_name && !devices.names.contains(name)) {
            return None;
        }

        let person = self.people.user(&scope.user);
        // An assigned certificate has a common name of its own.
        let may_have_name = |device: &Device| match device.older_tunnel_name() {
            _ if !is_exact => true,
            Some(own) => own == name,
            None => !devices.names.contains(name),
        };
        let has_other_device = person.is_some_and(|it| it.working_devices().any(may_have_name));
        match claim {
            TunnelClaim::Own if has_other_device => Some(TunnelClaim::AnyDevice),
            // The certificate is a colleague's, so it is none of the revoked ones.
            TunnelClaim::Login(_) => None,
            TunnelClaim::Own | TunnelClaim::AnyDevice | TunnelClaim::Possible => Some(claim),
        }
    }

    /// Returns the name under which `jeton device revoke` finds the device of a colleague's tunnel.
    pub(super) fn device_name(&self, tunnel: &Tunnel) -> Option<String> {
        Some(self.people.find_device(tunnel.name.as_deref()?).ok()?.name())
    }

    /// Returns the users who must be out, each with a tunnel that is or was theirs.
    pub(crate) fn intruders(&self) -> Vec<(&'a Person, &SurveyedTunnel<'a>)> {
        let mut found = Vec::new();
        for one in &self.tunnels {
            let TunnelOwner::Among(persons) = &one.owner else { continue };
            if persons.iter().all(|person| !person.has_access(self.people.now)) {
                let shut_out = persons.iter().filter(|person| person.must_be_out());
                found.extend(shut_out.map(|person| (*person, one)));
            }
        }
        found
    }

    /// Returns the tunnels that may be those of the revoked devices in `sweeps`, and of no other user.
    fn swept(&self, sweeps: &[TunnelScope]) -> impl Iterator<Item = &SurveyedTunnel<'a>> {
        let claimed = sweeps.iter().flat_map(|scope| self.claimed(scope));
        let own = claimed.filter(|(_, it)| matches!(it, TunnelClaim::Own | TunnelClaim::AnyDevice));
        own.map(|(one, _)| one)
    }

    /// Returns those tunnels of `sweeps` that jeton has closed, each with its server.
    pub(crate) fn closed_by(&self, sweeps: &[TunnelScope]) -> Vec<(String, TunnelKey)> {
        let closed = self.swept(sweeps).filter(|one| one.tunnel.is_closed);
        closed.filter_map(|one| Some((one.list.server.clone(), one.tunnel.key()?))).collect()
    }

    /// Returns the tunnels to close, each with whether its client is told to stop. That is so for an
    /// intruder. The client of a tunnel in `sweeps` may have a valid device, and connects again.
    pub(crate) fn to_close(&self, sweeps: &[TunnelScope]) -> Vec<(&SurveyedTunnel<'a>, bool)> {
        let intruders = self.intruders().into_iter().map(|(_, one)| (one, true));
        let all = intruders.chain(self.swept(sweeps).map(|one| (one, false)));
        all.filter(|(one, _)| !one.tunnel.is_closed && can_close(one.list)).collect()
    }
}

pub(super) fn can_close(list: &ServerTunnels) -> bool {
    list.server != GATE_STATUS && matches!(list.socket, None | Some(SocketState::Answered))
}
