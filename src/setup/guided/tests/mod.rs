//! The decisions of `jeton setup` and `setup --undo`. No test starts a service.

mod cas;
mod convergence;
mod lines;
mod model;
mod node;
mod undo;

use super::decide::LinkRoute;
use super::node_needs::NodeNeeds;
use super::pool_move::PoolChoice;

pub(super) const SERVER: &str = "server 10.8.0.0 255.255.255.0\ndev tun\n";

pub(super) fn needs(issues: bool) -> NodeNeeds {
    let listen = "127.0.0.1:8443".parse().unwrap();
    NodeNeeds {
        issues,
        makes_keys: true,
        is_new: true,
        pool: PoolChoice::Warn,
        ca: None,
        port: 443,
        listen,
        route: LinkRoute::Direct(443),
    }
}
