//! Chooses how requests for the public URL reach jeton. Pure.

use std::collections::BTreeMap;
use std::ops::Range;

use super::offer::{OfferLog, PlanChoice};
use crate::server_edit::link_route::{LinkRoute, LinkTarget};

/// The ports to try behind a reverse proxy.
const PLAIN_PORTS: Range<u16> = 8080..8180;

/// The ports to try for HTTPS if jeton cannot have the port of the public URL.
const TLS_PORTS: Range<u16> = 8443..8543;

/// Returns every port that jeton may choose by itself.
pub(crate) fn spare_ports() -> impl Iterator<Item = u16> {
    PLAIN_PORTS.chain(TLS_PORTS)
}

/// Who uses a TCP port, other than jeton's public listener.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum PortHolder {
    /// The configuration of a VPN server specifies the port, whether or not that server runs.
    Vpn(ShareTarget),
    /// A well-known reverse proxy with this name.
    Proxy(String),
    /// Any other program, with its name.
    Other(String),
    /// Another listener of jeton, such as the one for the admin pages.
    Reserved,
}

/// Where a VPN server's `port-share` leads.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum ShareTarget {
    /// The server has no such line, or jeton may rewrite the line.
    Unset,
    Loopback(u16),
    Elsewhere,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct LinkFacts {
    /// The port of the public URL that the administrator wants.
    pub(crate) url_port: u16,
    /// The port of the configured public URL; `None` on a first run.
    pub(crate) old_url_port: Option<u16>,
    pub(crate) is_url_changed: bool,
    /// The configured route; `None` on a first run.
    pub(crate) route: Option<LinkRoute>,
    /// Whether jeton answers at the configured URL. Many routers make that fail from the inside.
    pub(crate) is_reached: bool,
    pub(crate) is_behind_nat: bool,
    pub(crate) holders: BTreeMap<u16, PortHolder>,
}

impl LinkFacts {
    pub(super) fn is_free(&self, port: u16) -> bool {
        !self.holders.contains_key(&port)
    }

    /// Returns the port at which the configured links arrive; `None` on a first run.
    pub(super) fn old_incoming_port(&self) -> Option<u16> {
        let old =
            LinkTarget { url_port: self.old_url_port?, route: self.route?, is_refused: false };
        Some(old.incoming_port())
    }

    fn is_port_changed(&self) -> bool {
        self.old_url_port.is_some_and(|old| old != self.url_port)
    }

    /// Returns the `preferred` port if it is free, and otherwise the first free port in `range`.
    fn free_port(&self, preferred: Option<u16>, range: Range<u16>) -> u16 {
        let first = range.start;
        let spare = range.filter(|port| *port != self.url_port);
        preferred.into_iter().chain(spare).find(|port| self.is_free(*port)).unwrap_or(first)
    }

    /// Returns the route of this `kind`. It keeps its port if it is the configured route.
    fn route_by(&self, kind: fn(u16) -> LinkRoute, range: Range<u16>) -> LinkRoute {
        let same = self.route.filter(|route| *route == kind(route.port()));
        kind(self.free_port(same.map(LinkRoute::port), range))
    }

    fn behind_proxy(&self) -> LinkRoute {
        self.route_by(LinkRoute::Proxy, PLAIN_PORTS)
    }
}

/// Keeps the configured route unless it cannot work. `loses_certificate` says that ACME would fail for
/// a URL with another port than 443.
pub(super) fn choose(
    facts: &LinkFacts,
    loses_certificate: bool,
    offers: &mut OfferLog<'_>,
) -> LinkTarget {
    let port = facts.url_port;
    let mut target =
        LinkTarget { url_port: port, route: LinkRoute::Direct(port), is_refused: false };
    if let Some(route) = kept_route(facts, offers) {
        return LinkTarget { route, ..target };
    }

    match facts.holders.get(&port) {
        None => {}
        Some(PortHolder::Reserved) => target.is_refused = true,
        Some(PortHolder::Vpn(ShareTarget::Unset)) => {
            target.route = facts.route_by(LinkRoute::Shared, TLS_PORTS);
        }
        Some(&PortHolder::Vpn(ShareTarget::Loopback(to))) if facts.is_free(to) => {
            target.route = LinkRoute::Shared(to);
        }
        Some(PortHolder::Vpn(_)) => target.route = facts.behind_proxy(),
        Some(PortHolder::Proxy(_)) if !offers.has_no_proxy() => target.route = facts.behind_proxy(),
        Some(PortHolder::Proxy(program) | PortHolder::Other(program)) => {
            let instead = facts.free_port(None, TLS_PORTS);
            let offer = PlanChoice::AvoidProgram {
                program: program.clone(),
                port,
                instead,
                is_forwarded: facts.is_behind_nat,
                loses_certificate: loses_certificate && !facts.is_behind_nat,
            };
            match offers.answer(offer) {
                Some(true) if facts.is_behind_nat => target.route = LinkRoute::Forwarded(instead),
                Some(true) => {
                    (target.url_port, target.route) = (instead, LinkRoute::Direct(instead));
                }
                answer @ (Some(false) | None) => {
                    target.route = facts.behind_proxy();
                    // A mistyped port must not move working links behind some other program.
                    target.is_refused = answer.is_none()
                        && facts.is_port_changed()
                        && !matches!(facts.route, Some(LinkRoute::Proxy(_)));
                }
            }
        }
    }
    target
}

/// Returns the configured route if it depends on a proxy or a router that may well be working. The
/// holder of the port decides all other cases.
fn kept_route(facts: &LinkFacts, offers: &mut OfferLog<'_>) -> Option<LinkRoute> {
    let port = facts.url_port;
    let holder = facts.holders.get(&port);
    match facts.route? {
        LinkRoute::Direct(_) | LinkRoute::Shared(_) => None,
        LinkRoute::Custom(_) if offers.has_no_proxy() => None,
        LinkRoute::Custom(_) => Some(facts.route_by(LinkRoute::Custom, TLS_PORTS)),
        LinkRoute::Forwarded(_) | LinkRoute::Proxy(_) if facts.is_port_changed() => None,
        LinkRoute::Forwarded(_) => {
            let is_kept = facts.is_reached
                || match holder {
                    Some(PortHolder::Vpn(_)) => false,
                    Some(_) => true,
                    None => {
                        facts.is_behind_nat || !offers.is_accepted(PlanChoice::TakePort { port })
                    }
                };
            is_kept.then(|| facts.route_by(LinkRoute::Forwarded, TLS_PORTS))
        }
        LinkRoute::Proxy(_) if offers.has_no_proxy() => None,
        LinkRoute::Proxy(_) if facts.is_reached => Some(facts.behind_proxy()),
        LinkRoute::Proxy(_) => {
            let port = match holder {
                None if !facts.is_url_changed => port,
                Some(&PortHolder::Vpn(ShareTarget::Loopback(to))) if facts.is_free(to) => to,
                None | Some(_) => return None,
            };
            (!offers.is_accepted(PlanChoice::TakePort { port })).then(|| facts.behind_proxy())
        }
    }
}
