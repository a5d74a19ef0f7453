//! Asks the nodes in `cluster.peers`, and chooses the address at which they reach this node.

use std::collections::BTreeSet;
use std::net::{SocketAddr, TcpListener, ToSocketAddrs as _};
use std::sync::Arc;

use jeton_core::failure::Failure;
use jeton_net::peers::node_files::InvitationTerms;
use jeton_service::listeners::cluster::{self, GreetingError, JoinLine, NodeAddress};
use jeton_service::node::config::{ClusterAddresses, LocalSettings, PEERS_MAX};
use jeton_service::node::startup::runtime;
use tokio::task::JoinSet;

use super::peer_rules::{self, JoinObstacle, PeerAnswer};
use crate::cluster::join::addresses::local_address;
use crate::init::new_node::listen_at;

/// Greets every peer except this node.
pub(super) fn ask_all(local: &LocalSettings) -> Result<Vec<PeerAnswer>, Failure> {
    let secrets = Arc::new(local.secrets()?);
    let (addresses, mut answers) = resolve(local);
    runtime()?.block_on(async {
        let mut greetings = JoinSet::new();
        for address in addresses {
            let (address, secrets) = (address.to_string(), Arc::clone(&secrets));
            greetings.spawn(async move {
                PeerAnswer { state: cluster::peer_state(&address, &secrets).await, address }
            });
        }
        answers.extend(greetings.join_all().await);
    });
    // The same obstacle then always has the same text, and is logged once.
    answers.sort_by(|one, other| one.address.cmp(&other.address));
    Ok(answers)
}

/// Returns an invitation from one of the peers, with its terms.
pub(super) fn invitation(local: &LocalSettings) -> Result<(JoinLine, InvitationTerms), Failure> {
    let mut invited = Err(JoinObstacle::NoLedger.into());
    for inviter in peer_rules::inviters(&ask_all(local)?)? {
        invited = runtime()?.block_on(invitation_from(inviter, local));
        if invited.is_ok() {
            break;
        }
    }
    invited
}

async fn invitation_from(
    inviter: String,
    local: &LocalSettings,
) -> Result<(JoinLine, InvitationTerms), Failure> {
    let line = cluster::invitation_by_secret(&inviter, &local.secrets()?).await;
    let line = line.map_err(|why| JoinObstacle::NoAnswer(inviter, why))?;
    let terms = cluster::invitation_terms(&line).await.map_err(|error| {
        Failure::new(&error, "check that peer's `cluster.address`, and run `jeton status` there")
    })?;
    Ok((line, terms))
}

/// Returns the addresses of the other peers, and a failure for each name that has none.
fn resolve(local: &LocalSettings) -> (BTreeSet<SocketAddr>, Vec<PeerAnswer>) {
    let (listen, own) = local.cluster_addresses();
    let (mut addresses, mut failures) = (BTreeSet::new(), Vec::new());
    for peer in local.partial.cluster.peers.iter().filter(|peer| Some(*peer) != own.as_ref()) {
        match peer.as_str().to_socket_addrs() {
            Ok(found) => addresses.extend(found.take(PEERS_MAX)),
            Err(error) => {
                let state = Err(GreetingError::Silent(error.to_string()));
                failures.push(PeerAnswer { address: peer.to_string(), state });
            }
        }
    }
    addresses.retain(|peer| !listen.is_some_and(|listen| leads_to(*peer, listen)));
    (addresses, failures)
}

/// Returns `true` if a connection to `peer` would arrive at this node's listener.
fn leads_to(peer: SocketAddr, listen: SocketAddr) -> bool {
    peer == listen || listen.ip().is_unspecified() && peer.port() == listen.port() && is_local(peer)
}

fn is_local(peer: SocketAddr) -> bool {
    peer.ip().is_loopback() || local_address(&peer.to_string()) == Some(peer.ip())
}

/// Returns where this node listens for other nodes, and where they connect to. By default, both are
/// the address from which it reaches its peers.
pub(super) fn own_addresses(local: &LocalSettings) -> Result<ClusterAddresses, Failure> {
    if let Some(configured) = &local.partial.cluster.listener {
        return Ok(configured.clone());
    }
    let (listen, address) = local.cluster_addresses();
    if let Some(address) = address {
        return Ok(ClusterAddresses { listen: listen_at(address.host(), address.port()), address });
    }

    let names = local.partial.cluster.peers.iter();
    let peers: Vec<_> =
        names.filter_map(|peer| peer.as_str().to_socket_addrs().ok()).flatten().collect();
    let own = detect(&peers, listen);
    let address = own.and_then(|own| own.to_string().parse::<NodeAddress>().ok());
    let (own, address) = own.zip(address).ok_or_else(|| {
        let names: Vec<_> = local.partial.cluster.peers.iter().map(NodeAddress::as_str).collect();
        Failure::say(
            format!("cannot resolve or reach any peer: {}", names.join(", ")),
            "check `cluster.peers`, and this machine's DNS and routes",
        )
    })?;
    Ok(ClusterAddresses { listen: listen.unwrap_or(own), address })
}

/// Returns the local address for connections to `peers`, with the port of `listen` or a free port.
fn detect(peers: &[SocketAddr], listen: Option<SocketAddr>) -> Option<SocketAddr> {
    // Prefer IPv4, because a node that listens on 0.0.0.0 may also have an IPv6 address.
    let routes =
        peers.iter().filter_map(|peer| Some((local_address(&peer.to_string())?, peer.port())));
    let (ip, usual_port) = routes.min_by_key(|(ip, _)| ip.is_ipv6())?;
    if let Some(listen) = listen {
        return Some(SocketAddr::new(ip, listen.port()));
    }
    // Firewalls expect the peers' port. On a peer's own loopback address, it belongs to that peer.
    let port = if ip.is_loopback() { 0 } else { usual_port };
    let socket = TcpListener::bind((ip, port)).or_else(|_taken| TcpListener::bind((ip, 0)));
    socket.ok()?.local_addr().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_is_this_node_only_if_its_listener_has_that_address() {
        for (peer, listen, expected) in [
            ("127.0.0.2:7443", "127.0.0.2:7443", true),
            ("127.0.0.2:7443", "0.0.0.0:7443", true),
            ("127.0.0.2:7443", "127.0.0.1:7443", false),
            ("127.0.0.2:7444", "0.0.0.0:7443", false),
        ] {
            assert_eq!(
                leads_to(peer.parse().unwrap(), listen.parse().unwrap()),
                expected,
                "{listen}"
            );
        }
    }
}
