//! `[cluster]`.

use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;

use jeton_ledger::autopilot::VoterCount;
use jeton_ledger::raft::ElectionTimeout;

use super::document::Settings;
use super::error::{ConfigFault, Origin};
use super::setting::{FromSetting, Raw, Switchable, list};
use crate::listeners::cluster::NodeAddress;

/// The default of `max_staleness_s`.
const MAX_STALENESS: Duration = Duration::from_secs(10);

/// The maximum number of names in `peers`, and of the addresses that are used for one name.
pub const PEERS_MAX: usize = 64;

/// The settings that an ephemeral node refuses, because it keeps no files and hosts no VPN server.
const NOT_EPHEMERAL: [&str; 12] = [
    "alerts.heartbeat_url_file",
    "alerts.to",
    "backup.to",
    "gate.crl",
    "gate.rules",
    "gate.status",
    "ledger.dir",
    "openvpn.config",
    "openvpn.management",
    "openvpn.pki",
    "openvpn.revoke_in_pki",
    "staff.file",
];

/// `[cluster]`: how this node takes part in a cluster.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ClusterConfig {
    /// The cluster listener; `None` if it is off.
    pub listener: Option<ClusterAddresses>,
    /// The file with the secrets by which nodes admit each other.
    pub secret_file: Option<PathBuf>,
    /// The nodes through which this one joins if it has no ledger.
    pub peers: Vec<NodeAddress>,
    /// Whether this is a download node, whose files are temporary.
    pub is_ephemeral: bool,
    /// How long this node keeps delivering profiles without hearing from a majority (`<=`).
    pub max_staleness: Duration,
    /// How long a candidate waits for votes.
    pub election_timeout: ElectionTimeout,
    /// How many voters the leader maintains; `None` leaves that to the administrator.
    pub voters: Option<VoterCount>,
}

/// The cluster listener.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ClusterAddresses {
    /// Where to listen.
    pub listen: SocketAddr,
    /// Where the other nodes connect to.
    pub address: NodeAddress,
}

impl ClusterConfig {
    pub(super) fn read(settings: &mut Settings<'_>) -> Self {
        let peers_origin = settings.origin("cluster.peers");
        let PeerList(peers) = settings.take("cluster.peers").unwrap_or_default();
        let secret_file = settings.take_path("cluster.secret_file");
        let is_ephemeral = read_ephemeral(settings, &peers);
        let origin = settings.origin("cluster.listen");
        let Switchable(listen) = settings.take("cluster.listen").unwrap_or(Switchable(None));
        let has_address = settings.origin("cluster.address") != Origin::Nowhere;
        let address = settings.take::<NodeAddress>("cluster.address");
        // A specific listen address also works as the node's address.
        let derived = || listen.and_then(|listen| listen.to_string().parse().ok());
        let address = address.or_else(derived);
        let listener =
            listen.zip(address).map(|(listen, address)| ClusterAddresses { listen, address });
        if listen.is_some() && listener.is_none() && !has_address {
            let what =
                "`cluster.address` is missing: set the HOST:PORT that other nodes connect to";
            settings.fault("cluster.address", origin, what);
        }
        for (key, is_set) in
            [("cluster.secret_file", secret_file.is_some()), ("cluster.listen", listen.is_some())]
        {
            if !peers.is_empty() && !is_set {
                settings.fault(key, peers_origin.clone(), format!("`cluster.peers` needs `{key}`"));
            }
        }
        let staleness = settings.take::<NonZeroU32>("cluster.max_staleness_s");
        let staleness = staleness.map(|seconds| Duration::from_secs(seconds.get().into()));
        let election_timeout = settings.take("cluster.election_timeout_ms").unwrap_or_default();
        let voters = settings.take("cluster.voters");
        Self {
            listener,
            secret_file,
            peers,
            is_ephemeral,
            max_staleness: staleness.unwrap_or(MAX_STALENESS),
            election_timeout,
            voters,
        }
    }
}

fn read_ephemeral(settings: &mut Settings<'_>, peers: &[NodeAddress]) -> bool {
    let origin = settings.origin("cluster.ephemeral");
    if settings.take("cluster.ephemeral") != Some(true) {
        return false;
    }
    if peers.is_empty() {
        settings.fault("cluster.ephemeral", origin, "`cluster.ephemeral` needs `cluster.peers`");
    }
    true
}

/// Returns a fault for each local setting that an ephemeral node refuses.
pub(super) fn refused_by_ephemeral(settings: &Settings<'_>) -> Vec<ConfigFault> {
    let faults = NOT_EPHEMERAL.map(|key| ConfigFault {
        key: Some(key.to_owned()),
        origin: settings.origin(key),
        what: format!("`{key}` contradicts `cluster.ephemeral`: that node has only temporary files, and hosts no VPN server"),
    });
    faults.into_iter().filter(|fault| fault.origin != Origin::Nowhere).collect()
}

#[derive(Default)]
struct PeerList(Vec<NodeAddress>);

impl FromSetting for PeerList {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let texts = list(raw, "node1.example.com:7443")?;
        if texts.len() > PEERS_MAX {
            return Err(format!("must have at most {PEERS_MAX} addresses"));
        }
        let peers = texts
            .iter()
            .map(|text| text.parse().map_err(|why| format!("contains \"{text}\": {why}")));
        peers.collect::<Result<_, _>>().map(Self)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::super::{Config, Environment};

    fn parse(text: &str) -> (Option<String>, Vec<String>) {
        let text = format!("[cluster]\n{text}");
        let (config, faults) = Config::parse(&text, &Environment::default(), Path::new("/x"));
        let address = config.cluster.listener.map(|listener| listener.address.to_string());
        (address, faults.iter().map(ToString::to_string).collect())
    }

    #[test]
    fn without_a_listener_a_node_is_alone() {
        assert_eq!(parse(""), (None, vec![]));
        assert_eq!(parse("listen = \"off\"\naddress = \"a:1\""), (None, vec![]));
    }

    #[test]
    fn a_wrong_election_timeout_names_the_allowed_ones() {
        assert_eq!(parse("election_timeout_ms = 2000"), (None, vec![]));
        let (_, faults) = parse("election_timeout_ms = 2");
        assert!(faults[0].contains("from 300 to 2000"), "{faults:?}");
    }

    #[test]
    fn the_number_of_voters_is_3_or_5() {
        for count in 0..8 {
            let (_, faults) = parse(&format!("voters = {count}"));
            assert_eq!(faults.is_empty(), count == 3 || count == 5, "{faults:?}");
        }
    }

    #[test]
    fn a_listener_needs_an_address_that_other_nodes_can_use() {
        let known = parse("listen = \"0.0.0.0:7443\"\naddress = \"node1:7443\"");
        assert_eq!(known, (Some("node1:7443".to_owned()), vec![]));
        let derived = parse("listen = \"192.0.2.1:7443\"");
        assert_eq!(derived, (Some("192.0.2.1:7443".to_owned()), vec![]));
        let (_, faults) = parse("listen = \"[::]:7443\"");
        assert_eq!(
            faults,
            ["line 2: `cluster.address` is missing: set the HOST:PORT that other nodes connect to"]
        );
        let (_, faults) = parse("listen = \"0.0.0.0:7443\"\naddress = \"0.0.0.0:7443\"");
        assert_eq!(faults.len(), 1, "{faults:?}");
    }
}
