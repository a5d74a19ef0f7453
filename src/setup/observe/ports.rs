//! Observes who uses which TCP port, and how requests for links reach jeton today.

use std::collections::BTreeMap;

use jeton_core::token::url::PublicUrl;
use jeton_openvpn::server::VpnServer;
use jeton_openvpn::server::process::ServerProcess;
use jeton_service::node::config::{ADMIN_LISTEN, Config};

use super::proxy;
use super::surroundings::Surroundings;
use crate::diagnose::check::{collide, is_needed_by, tcp_addresses};
use crate::host::network::ListeningSocket;
use crate::init::new_node;
use crate::init::openvpn_server::shared_port;
use crate::server_edit::link_route::LinkRoute;
use crate::server_edit::own_lines;
use crate::setup::decide::{LinkFacts, PortHolder, ShareTarget};

/// Returns the facts for links at `url`. `config` is `None` on a first run.
pub(crate) fn observe(
    url: &PublicUrl,
    config: Option<&Config>,
    servers: &[VpnServer],
    is_behind_nat: bool,
    surroundings: &dyn Surroundings,
) -> LinkFacts {
    let old_url = config.and_then(|config| config.public_url.as_ref());
    let mut facts = LinkFacts {
        url_port: url.port(),
        old_url_port: old_url.map(PublicUrl::port),
        is_url_changed: old_url.is_some_and(|old| old != url),
        route: config.zip(old_url).map(|(config, old)| configured_route(config, old)),
        is_behind_nat,
        ..LinkFacts::default()
    };
    let mut sockets = surroundings.listening_sockets();
    if let Some(Config { public, .. }) = config {
        // The service may run under another name, for example in an emulator.
        sockets.retain(|socket| {
            !(collide(socket.address, public.listen)
                && (socket.may_be_jeton() || surroundings.is_serving(public)))
        });
    }
    if let Some((route, old)) = facts.route.zip(old_url) {
        facts.is_reached = !matches!(route, LinkRoute::Direct(_)) && surroundings.is_reached(old);
        // A router may forward the port of the links to another TCP port of the VPN server.
        if let LinkRoute::Shared(port) = route
            && sockets.iter().all(|socket| socket.address.port() != old.port())
            && !servers.iter().any(|server| server.has_tcp_port(old.port()))
            && let Some(server) = servers.iter().find(|server| passes_on_to(server, port))
            && (facts.is_reached || is_behind_nat && !own_lines::has_port_share(server))
        {
            facts.route = Some(LinkRoute::Custom(port));
        }
    }
    facts.holders = holders(url, config, facts.route, servers, &sockets);
    facts
}

fn configured_route(config: &Config, url: &PublicUrl) -> LinkRoute {
    let public = &config.public;
    let (port, is_local) = (public.listen.port(), public.listen.ip().is_loopback());
    if public.plain_http {
        if is_local { LinkRoute::Proxy(port) } else { LinkRoute::Custom(port) }
    } else if public.port_share_dir.is_some() {
        LinkRoute::Shared(port)
    } else if port == url.port() {
        LinkRoute::Direct(port)
    } else if is_local || !public.trusted_proxies.is_empty() {
        LinkRoute::Custom(port)
    } else {
        LinkRoute::Forwarded(port)
    }
}

fn passes_on_to(server: &VpnServer, port: u16) -> bool {
    tcp_addresses(server).next().is_some()
        && shared_port(server).is_some_and(|to| to.port() == port)
}

/// Returns the `sockets` of running VPN servers, and then all others.
pub(crate) fn split_by_vpn<'a>(
    sockets: &'a [ListeningSocket],
    servers: &[VpnServer],
) -> (Vec<&'a ListeningSocket>, Vec<&'a ListeningSocket>) {
    let processes: Vec<_> = servers.iter().filter_map(ServerProcess::find).collect();
    sockets.iter().partition(|socket| {
        processes.iter().any(|process| Some(&process.entry) == socket.process.as_ref())
    })
}

fn holders(
    url: &PublicUrl,
    config: Option<&Config>,
    route: Option<LinkRoute>,
    servers: &[VpnServer],
    sockets: &[ListeningSocket],
) -> BTreeMap<u16, PortHolder> {
    let listen = config.map(|config| config.public.listen);
    let mut holders = BTreeMap::new();
    // A VPN server's ports follow from its configuration, which its process may not have loaded yet.
    for socket in split_by_vpn(sockets, servers).1 {
        let port = socket.address.port();
        let is_in_the_way = match listen.filter(|own| own.port() == port) {
            Some(own) => collide(own, socket.address),
            None => port != url.port() || collide(new_node::listen(url), socket.address),
        };
        if is_in_the_way {
            holders.insert(port, proxy::classify(socket.program.as_deref()));
        }
    }

    for server in servers {
        let target = match shared_port(server) {
            _ if server.port_share.is_none() => ShareTarget::Unset,
            Some(to)
                if route == Some(LinkRoute::Shared(to.port()))
                    && own_lines::has_port_share(server) =>
            {
                ShareTarget::Unset
            }
            Some(to) if to.ip().is_loopback() => ShareTarget::Loopback(to.port()),
            Some(_) | None => ShareTarget::Elsewhere,
        };
        for port in tcp_addresses(server).map(|address| address.port()) {
            // jeton or its proxy may use the same port on another address of this machine.
            let is_apart =
                listen.is_some_and(|own| own.port() == port && !is_needed_by(server, own));
            let has_proxy =
                matches!(route, Some(LinkRoute::Proxy(_))) && holders.contains_key(&port);
            if !is_apart && !has_proxy {
                holders.insert(port, PortHolder::Vpn(target));
            }
        }
    }

    let reserved = match config {
        Some(config) => {
            let cluster = config.cluster.listener.as_ref().map(|listener| listener.listen);
            vec![config.admin.listen, config.metrics, cluster]
        }
        // The admin listener of a new node gives way to the public URL.
        None => vec![Some(ADMIN_LISTEN).filter(|admin| admin.port() != url.port())],
    };
    let old_port = config.and_then(|config| config.public_url.as_ref()).map(PublicUrl::port);
    for port in reserved.into_iter().flatten().map(|address| address.port()) {
        if ![old_port, route.map(LinkRoute::port)].contains(&Some(port)) {
            holders.insert(port, PortHolder::Reserved);
        }
    }
    holders
}
