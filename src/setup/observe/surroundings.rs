//! What `jeton setup` observes apart from files, behind a trait so that tests can model a machine.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use jeton_core::os::address;
use jeton_core::token::url::PublicUrl;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_openvpn::client::VpnAddress;
use jeton_openvpn::probe::{Hostname, routes};
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::{Config, Public};
use rustix::process::geteuid;

use crate::client::health::{self, ProxyHeader};
use crate::diagnose::doctor::{self, DoctorCheck};
use crate::diagnose::problems::{self, Asker, KnownProblem};
use crate::host::firewall::Firewalls;
use crate::host::network::{self, ListeningSocket};
use crate::init::openvpn_server::ServerAnswer;
use crate::server_edit::address_move::{NAT_UNIT, NatUnit};
use crate::server_edit::confinement::Confinement;

pub(crate) trait Surroundings {
    /// Returns `true` if root runs the command.
    fn is_root(&self) -> bool;

    fn listening_sockets(&self) -> Vec<ListeningSocket>;

    /// Returns this machine's address in its local network, if `url` reaches it through NAT.
    fn address_behind_nat(&self, url: &PublicUrl) -> Option<Ipv4Addr>;

    /// Returns `true` if jeton answers a request from this machine at `url`.
    fn is_reached(&self, url: &PublicUrl) -> bool;

    /// Returns `true` if jeton answers at the address in `public.listen`.
    fn is_serving(&self, public: &Public) -> bool;

    fn firewalls(&self, url: &PublicUrl) -> Firewalls;

    fn confinement(&self, server: &VpnServer) -> Confinement;

    fn resolve(&self, host: &str) -> Vec<IpAddr>;

    fn is_own(&self, address: IpAddr) -> bool;

    fn hostname(&self) -> Hostname;

    fn is_in_hosts_file(&self, host: &str) -> bool;

    /// Returns the address that this machine has instead of `old`; `None` if it has `old`.
    fn address_instead_of(&self, old: IpAddr) -> Option<IpAddr>;

    fn server_answer(&self, address: &VpnAddress, server: &VpnServer) -> ServerAnswer;

    fn nat_unit(&self) -> Option<NatUnit>;

    /// Returns `true` if a service answers at the address in `public.listen`, even if it is not ready.
    fn has_service(&self, public: &Public) -> bool;

    /// Returns the problems of `jeton status` that speak against a working installation. This also
    /// works while the service is stopped.
    fn obstacles(&self, config: &Config) -> Vec<KnownProblem>;

    /// Runs the checks of `jeton doctor`. Without a `passphrase`, they create no test device.
    fn diagnose(&self, config: &Config, passphrase: Option<&PassphraseArgs>) -> Vec<DoctorCheck>;
}

pub(crate) struct RealSurroundings;

impl Surroundings for RealSurroundings {
    fn is_root(&self) -> bool {
        geteuid().is_root()
    }

    fn listening_sockets(&self) -> Vec<ListeningSocket> {
        network::listening_sockets()
    }

    fn address_behind_nat(&self, url: &PublicUrl) -> Option<Ipv4Addr> {
        network::address_behind_nat(url.host())
    }

    fn is_reached(&self, url: &PublicUrl) -> bool {
        doctor::is_reached(url)
    }

    fn is_serving(&self, public: &Public) -> bool {
        let answer = health::ask(&health::local(public), ProxyHeader::expected_by(public));
        matches!(answer, Ok((200, Some(line))) if line == "ok")
    }

    fn firewalls(&self, url: &PublicUrl) -> Firewalls {
        Firewalls::read(url.host())
    }

    fn confinement(&self, server: &VpnServer) -> Confinement {
        Confinement::detect(server)
    }

    fn resolve(&self, host: &str) -> Vec<IpAddr> {
        routes::resolve(host, 0).iter().map(SocketAddr::ip).collect()
    }

    fn is_own(&self, address: IpAddr) -> bool {
        address::is_own(address)
    }

    fn hostname(&self) -> Hostname {
        Hostname::of_this_machine()
    }

    fn is_in_hosts_file(&self, host: &str) -> bool {
        !jeton_openvpn::probe::in_hosts_file(host).is_empty()
    }

    fn address_instead_of(&self, old: IpAddr) -> Option<IpAddr> {
        network::address_instead_of(old)
    }

    fn server_answer(&self, address: &VpnAddress, server: &VpnServer) -> ServerAnswer {
        ServerAnswer::at(address, server)
    }

    fn nat_unit(&self) -> Option<NatUnit> {
        NatUnit::read(NAT_UNIT.as_ref())
    }

    fn has_service(&self, public: &Public) -> bool {
        health::ask(&health::local(public), ProxyHeader::expected_by(public)).is_ok()
    }

    fn obstacles(&self, config: &Config) -> Vec<KnownProblem> {
        problems::collect(config, Asker::Setup).into_obstacles()
    }

    fn diagnose(&self, config: &Config, passphrase: Option<&PassphraseArgs>) -> Vec<DoctorCheck> {
        doctor::diagnose(config, passphrase)
    }
}
