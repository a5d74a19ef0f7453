//! Observes the addresses in a machine's files, and where they lead.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::IpAddr;

use jeton_core::os::input;
use jeton_openvpn::client::VpnAddress;
use jeton_openvpn::findings::FindingName;
use jeton_openvpn::server::{VpnListener, VpnServer};
use jeton_service::node::config::Config;

use super::profile_fit::ProfilePaths;
use super::surroundings::Surroundings;
use super::{Installation, MachineState};
use crate::host::key_trust::is_joined;
use crate::init::openvpn_server::ServerAnswer;
use crate::server_edit::address_move::{AddressMove, NatUnit};
use crate::server_edit::link_route::LinkRoute;
use crate::setup::decide::address::SecondHost;
use crate::setup::decide::address::{AddressFacts, AddressLookup};

/// Returns the addresses in the template of `config`.
pub(crate) fn in_template(config: &Config) -> Vec<VpnAddress> {
    let text = ProfilePaths::of(config)
        .and_then(|paths| input::secret(paths.template, input::SETTINGS_MAX).ok());
    text.map(|text| VpnAddress::all_in(&text)).unwrap_or_default()
}

/// Returns the addresses that `server` needs this machine to have.
pub(crate) fn in_local(server: &VpnServer) -> impl Iterator<Item = IpAddr> {
    let is_on_host = !server.has_own_network && server.mounted_at.is_none();
    server.listeners.iter().filter(move |_| is_on_host).filter_map(VpnListener::local_address)
}

pub(in crate::setup) struct AddressObserver<'a> {
    state: &'a MachineState,
    surroundings: &'a dyn Surroundings,
    /// `None` on a first run.
    config: Option<&'a Config>,
    /// The addresses in profiles.
    addresses: Vec<VpnAddress>,
    other_host: Option<String>,
    /// Whether this run generates the template, so that its host may only be a copy of the links' host.
    is_generated: bool,
    /// The hosts that were tried already.
    answers: RefCell<BTreeMap<String, ServerAnswer>>,
}

impl<'a> AddressObserver<'a> {
    pub(in crate::setup) fn new(
        installation: &'a Installation,
        state: &'a MachineState,
        surroundings: &'a dyn Surroundings,
    ) -> Self {
        let (config, addresses, other_host) = match installation {
            Installation::Present(config) => (Some(&**config), in_template(config), None),
            Installation::Missing(Some(found)) => {
                (None, found.targets.addresses.clone(), found.targets.other_host.clone())
            }
            Installation::Missing(None) => (None, Vec::new(), None),
        };
        let is_generated = matches!(installation, Installation::Missing(Some(found)) if found.remote_host.is_none());
        Self {
            state,
            surroundings,
            config,
            addresses,
            other_host,
            is_generated,
            answers: RefCell::default(),
        }
    }

    pub(in crate::setup) fn facts(
        &self,
        named_host: Option<&str>,
        nat_unit: Option<&NatUnit>,
    ) -> AddressFacts {
        let Self { state, config, .. } = *self;
        let is_silenced = config
            .is_some_and(|config| FindingName::AddressDiffers.is_among(&config.openvpn.ignore));
        let mut needed: Vec<_> = state.servers.iter().flat_map(in_local).collect();
        needed.extend(nat_unit.filter(|_| !is_silenced).into_iter().flat_map(NatUnit::addresses));
        needed.sort_unstable();
        needed.dedup();
        let lost = needed
            .into_iter()
            .filter_map(|old| Some(AddressMove { old, new: self.address_instead_of(old)? }));

        // A node that has joined a cluster gets its template from the other nodes.
        let owns_template = !state.servers.is_empty() && !config.is_some_and(is_joined);
        let host =
            self.addresses.first().filter(|_| owns_template).map(|first| first.host.as_str());
        let old_url = config.and_then(|config| config.public_url.as_ref());
        let shared_host = !self.is_generated
            && host.is_some_and(|host| {
                old_url.unwrap_or(&state.url).host().eq_ignore_ascii_case(host)
            });
        let links = &state.facts.links;
        let is_direct = !matches!(links.route, None | Some(LinkRoute::Custom(_)));
        // With several machines, an address may well belong to another one.
        let is_alone = config.is_none_or(|config| config.cluster.listener.is_none())
            && self.addresses.iter().all(|address| Some(address.host.as_str()) == host);
        AddressFacts {
            lost: lost.collect(),
            profile_host: host.map(str::to_owned),
            named_host: named_host.map(str::to_owned),
            second_host: (self.other_host.clone().map(SecondHost::OldProfiles)).or_else(|| {
                shared_host.then(|| SecondHost::PublicUrl(state.url.host().to_owned()))
            }),
            url: state.url.clone(),
            may_move_url: is_alone && !links.is_url_changed && (shared_host || is_direct),
            may_search: is_alone && !is_silenced,
        }
    }
}

impl AddressLookup for AddressObserver<'_> {
    fn answer(&self, host: &str) -> ServerAnswer {
        let Some((first, server)) = self.addresses.first().zip(self.state.servers.first()) else {
            return ServerAnswer::Unknown;
        };
        let address = VpnAddress { host: host.to_owned(), ..*first };
        let mut answers = self.answers.borrow_mut();
        *answers
            .entry(host.to_owned())
            .or_insert_with(|| self.surroundings.server_answer(&address, server))
    }

    fn address_instead_of(&self, old: IpAddr) -> Option<IpAddr> {
        self.surroundings.address_instead_of(old)
    }

    fn is_url_reached(&self) -> Option<bool> {
        self.config.map(|_| self.surroundings.is_reached(&self.state.url))
    }
}
