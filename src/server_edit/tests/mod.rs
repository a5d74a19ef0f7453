//! Sample servers, and tests of the lines that they get.

mod lines;

use super::link_route::LinkRoute;
use super::node_needs::NodeNeeds;
use super::pool_move::PoolChoice;

pub(crate) const SERVER: &str = "server 10.8.0.0 255.255.255.0\ndev tun\n";

pub(crate) fn needs(issues: bool) -> NodeNeeds {
    let listen = "127.0.0.1:8443".parse().unwrap();
    NodeNeeds {
        issues,
        revokes_in_pki: false,
        makes_keys: true,
        is_new: true,
        pool: PoolChoice::Warn,
        ca: None,
        port: 443,
        listen,
        route: LinkRoute::Direct(443),
    }
}
