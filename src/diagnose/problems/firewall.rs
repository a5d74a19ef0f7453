//! Notices a firewall that keeps recipients out. The service's own request does not pass it.

use jeton_core::problem::{Problem, ProblemName};
use jeton_core::token::url::PublicUrl;
use jeton_openvpn::probe::is_loopback_host;
use jeton_service::node::config::{Config, Public};

use crate::host::firewall::Firewalls;
use crate::host::network;

/// Warns if this machine's firewall closes the port of the links for everyone. Only root can read
/// the rules.
pub(super) fn closed_port(config: &Config) -> Option<Problem> {
    let url = config
        .public_url
        .as_ref()
        .filter(|_| !config.openvpn.ignores(ProblemName::LinksPortClosed))?;
    let port = incoming_port(url, &config.public, has_public_listener)?;
    let firewalls = Firewalls::read(url.host());
    if !firewalls.is_closed(port) {
        return None;
    }
    let cause = format!("recipients cannot open links, because a firewall closes TCP port {port}");
    let remedy = firewalls.remedies(port).join("\n").replace('\n', "  # ");
    Some(Problem::warning(cause).named(ProblemName::LinksPortClosed).with_remedy(remedy))
}

/// Returns the port at which recipients arrive on this machine. There is none if they come through
/// a tunnel, or through a proxy in a container or on another machine.
pub(super) fn incoming_port(
    url: &PublicUrl,
    public: &Public,
    has_public_listener: impl Fn(u16) -> bool,
) -> Option<u16> {
    if is_loopback_host(url.host()) {
        None
    } else if public.listen.ip().is_loopback() {
        has_public_listener(url.port()).then(|| url.port())
    } else {
        (!public.plain_http && public.trusted_proxies.is_empty()).then(|| public.listen.port())
    }
}

fn has_public_listener(port: u16) -> bool {
    let sockets = network::listening_sockets();
    sockets.iter().any(|socket| socket.address.port() == port && !socket.address.ip().is_loopback())
}
