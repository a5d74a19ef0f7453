//! Creates a new node of a cluster, completely or not at all.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::keyring;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::durable;
use jeton_core::token::url::PublicUrl;
use jeton_core::token::{KeyPurpose, UnixSeconds};
use jeton_ledger::NodeId;
use jeton_ledger::raft::{self, Identity};
use jeton_service::listeners::cluster::{
    self, Authority, AuthorityFingerprint, JoinError, JoinLine, JoiningMachine, NodeAddress,
    NodeSupplies, Welcome,
};
use jeton_service::node::config::NODE_KEY_DIR;
use jeton_service::node::startup::runtime;
use jeton_service::peers::node_files::OWN_KEY_PREFIX;

use crate::host::layout::Layout;
use crate::init::staging::{Staging, write_if_missing};
use crate::init::{certificate, new_node};
use crate::recovery::ledger::draw_node_id;

/// The files and directories to create. The ledger is first, so that an interrupted run never gets a
/// new one. jeton.toml is last, so that a directory with it is complete.
const NAMES: [&str; 5] = ["ledger", "keys", NODE_KEY_DIR, "tls", "jeton.toml"];

/// Joins the cluster of `line`, and creates the node. Returns it, and the public URL of the cluster.
pub(crate) fn join(
    line: &JoinLine,
    listen: Option<SocketAddr>,
    address: Option<NodeAddress>,
    layout: Layout,
) -> Result<(NewNode, PublicUrl), Failure> {
    let (listen, address) = addresses(line, listen, address)?;
    let write = |staging: &Staging, welcome: &Welcome| {
        let public_url: PublicUrl = welcome.public_url.parse().map_err(|_| bad_answer())?;
        certificate::write(staging, &public_url, SystemClock.now())?;
        write_admin_key(&staging.path(NODE_KEY_DIR))?;
        staging.write(
            "jeton.toml",
            0o644,
            &jeton_toml(&layout, &public_url, (listen, &address)),
        )?;
        Ok(public_url)
    };
    let hint = |id| {
        format!(
            "nothing was created here, but the cluster has added the node: run `jeton cluster \
             remove {id}` there, fix the problem, and join with a new invitation"
        )
    };
    let applicant = Applicant { line, address: &address, wants_files: false, machine: None };
    let (node_id, public_url) = add_member(&applicant, &layout, &NAMES, write, hint)?;
    Ok((NewNode { node_id, address, layout }, public_url))
}

/// A node that asks to join.
pub(crate) struct Applicant<'a> {
    pub(crate) line: &'a JoinLine,
    pub(crate) address: &'a NodeAddress,
    /// Whether it wants the files for profiles, and the secrets of the invitation.
    pub(crate) wants_files: bool,
    /// `None` if unknown, or if the cluster cannot record it. It is sent only with `wants_files`.
    pub(crate) machine: Option<JoiningMachine>,
}

/// A node that the cluster has added, and that has no files yet.
pub(crate) struct Admitted {
    pub(crate) node_id: NodeId,
    pub(crate) welcome: Welcome,
    /// The cluster's CA according to the join line.
    fingerprint: AuthorityFingerprint,
}

impl Applicant<'_> {
    /// Has the cluster add this node under a new id.
    pub(crate) fn apply(&self) -> Result<Admitted, Failure> {
        let node_id = draw_node_id()?;
        runtime()?.block_on(self.send(node_id)).map_err(|error| explain(&error, node_id))
    }

    /// Does the same, without hints about an invitation that no person has created.
    pub(crate) fn apply_by_secret(&self) -> Result<Admitted, Failure> {
        let sent = runtime()?.block_on(self.send(draw_node_id()?));
        sent.map_err(|error| {
            Failure::new(&error, "if this persists, run `jeton status` on a member")
        })
    }

    async fn send(&self, node_id: NodeId) -> Result<Admitted, JoinError> {
        let (Self { line, address, .. }, version) = (self, env!("CARGO_PKG_VERSION"));
        let welcome = if self.wants_files {
            cluster::join_with_files(line, node_id, address, version, self.machine).await?
        } else {
            cluster::join(line, node_id, address, version).await?
        };
        Ok(Admitted { node_id, welcome, fingerprint: line.fingerprint })
    }
}

impl Admitted {
    pub(crate) fn supplies(&self) -> Result<&NodeSupplies, Failure> {
        self.welcome.supplies.as_ref().ok_or_else(bad_answer)
    }

    /// Creates the node's ledger, with the CA of its cluster, in the new directory `dir`.
    pub(crate) async fn write_ledger(&self, dir: &Path) -> Result<(), Failure> {
        let Welcome { ledger_id, ca, ca_key, born_at, .. } = &self.welcome;
        let ledger_id =
            u128::from_str_radix(ledger_id, 16).map_err(|_| bad_answer())?.to_be_bytes();
        let authority = Authority::from_pem(ledger_id, ca, ca_key)?;
        if authority.fingerprint() != self.fingerprint {
            return Err(bad_answer());
        }
        let identity =
            Identity { ledger_id, node_id: self.node_id, born_at: UnixSeconds::new(*born_at) };
        raft::create_joined(dir, identity)
            .await
            .map_err(|error| Failure::new(&error, "check that the disk is not full"))?;
        Ok(authority.write(dir)?)
    }

    /// Writes the cluster's trusted keys into the directory `trusted`.
    pub(crate) fn write_keys(&self, trusted: &Path) -> Result<(), Failure> {
        for file in &self.welcome.trusted {
            let purpose = KeyPurpose::ALL.into_iter().find(|known| known.as_str() == file.purpose);
            let key = keyring::decode_public(&file.pem).ok();
            let (purpose, key) = purpose.zip(key).ok_or_else(bad_answer)?;
            let path = trusted.join(format!("{purpose}/{}.pem", key.id()));
            write_if_missing(&path, 0o644, keyring::encode_public(&key).as_bytes())?;
        }
        Ok(())
    }
}

/// Joins the cluster, and creates the files `names`, all or none. `write` adds those beyond the ledger
/// and the trusted keys. `hint` says what to do if that fails after the cluster has added the node.
pub(crate) fn add_member<T>(
    applicant: &Applicant<'_>,
    layout: &Layout,
    names: &[&str],
    write: impl FnOnce(&Staging, &Welcome) -> Result<T, Failure>,
    hint: impl FnOnce(NodeId) -> String,
) -> Result<(NodeId, T), Failure> {
    let staging = Staging::begin(layout, names)?;
    let admitted = applicant.apply()?;
    let node_id = admitted.node_id;

    let create = || {
        admitted.write_keys(&staging.path("keys/trusted"))?;
        runtime()?.block_on(admitted.write_ledger(&staging.path("ledger")))?;
        let written = write(&staging, &admitted.welcome)?;
        staging.publish(names).map(|()| (node_id, written))
    };
    create().map_err(|failure| Failure::say(failure.reason(), hint(node_id)))
}

/// A new node that the cluster has already added.
pub(crate) struct NewNode {
    pub(crate) node_id: NodeId,
    pub(crate) address: NodeAddress,
    layout: Layout,
}

fn jeton_toml(
    layout: &Layout,
    public_url: &PublicUrl,
    (cluster, address): (SocketAddr, &NodeAddress),
) -> String {
    let listen = new_node::listen(public_url);
    let admin = new_node::admin_beside(listen);
    let profiles = new_node::PROFILES;
    let (socket, sections) = (layout.socket(), layout.sections());
    format!(
        "\
# Created by `jeton cluster join`. `jeton config example` prints every setting with its default.

# The same on all nodes.
public_url = \"{public_url}\"

[public]
listen = \"{listen}\"
# Self-signed, for the host above. Replace it with the certificate of the other nodes,
# or add their [acme].
tls_cert = \"tls/cert.pem\"
tls_key = \"tls/key.pem\"

[admin]
listen = \"{admin}\"
{socket}
[keys]
# The trusted keys of the inviting node. Copy new keys to every node.
trusted = \"keys/trusted\"
# To mint on this machine, put a profile-*.pem here. Admin commands use node-key.
#signing = \"keys/signing\"

{profiles}
[cluster]
listen = \"{cluster}\"
address = \"{address}\"

{sections}"
    )
}

impl NewNode {
    pub(crate) fn next_step(&self, public_url: &PublicUrl) -> String {
        let (named, start) = (self.layout.config_option(), self.layout.start_command());
        format!(
            "\nThis node is a learner. Other nodes connect to it at {}.\n\nNext:\n  set [profiles] \
             in {}, as on the other nodes\n  put the certificate for {public_url} into {}\n  \
             jeton config check{named}\n  {start}",
            self.address,
            self.layout.path("jeton.toml").display(),
            self.layout.path("tls").display(),
        )
    }
}

/// Creates an admin key that no other node will trust, in `trusted` and `signing` below `dir`.
pub(crate) fn write_admin_key(dir: &Path) -> Result<(), Failure> {
    let (key, pair) =
        new_node::create_key(&dir.join("trusted"), &dir.join("signing"), KeyPurpose::Admin)?;
    let name = format!("{OWN_KEY_PREFIX}{}.pem", key.verifying_key().id());
    let unwritable = Failure::cannot("rename", &pair.public, "check that the disk is not full");
    durable::rename(&pair.public, &pair.public.with_file_name(name)).map_err(unwritable)
}

/// Returns where to listen for the other nodes, and where they connect to.
pub(crate) fn addresses(
    line: &JoinLine,
    listen: Option<SocketAddr>,
    address: Option<NodeAddress>,
) -> Result<(SocketAddr, NodeAddress), Failure> {
    let any = SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), line.address.port());
    let own = || own_address(listen.unwrap_or(any), &line.address);
    let address = address.map_or_else(own, Ok)?;
    let listen = listen.unwrap_or_else(|| listener_for(&address, any));
    Ok((listen, address))
}

/// Returns the address for other nodes: that of `listen`, or else the local address of a connection
/// to the inviting node.
fn own_address(listen: SocketAddr, inviter: &NodeAddress) -> Result<NodeAddress, Failure> {
    let is_any = listen.ip().is_unspecified();
    let ip = if is_any { local_address(inviter.as_str()) } else { Some(listen.ip()) };
    let address = ip.map(|ip| SocketAddr::new(ip, listen.port()).to_string());
    address.and_then(|address| address.parse().ok()).ok_or_else(|| {
        Failure::say(
            "cannot determine the address at which other nodes reach this machine",
            "name it with --address HOST:PORT",
        )
    })
}

/// Returns `[::]` with the port of `any` if `address` is IPv6, or else `any`.
fn listener_for(address: &NodeAddress, any: SocketAddr) -> SocketAddr {
    let is_ipv6 = address.as_str().starts_with('[');
    if is_ipv6 { SocketAddr::new(Ipv6Addr::UNSPECIFIED.into(), any.port()) } else { any }
}

/// Returns the local address for connections to `inviter`. It sends nothing.
pub(crate) fn local_address(inviter: &str) -> Option<IpAddr> {
    let any = [IpAddr::from(Ipv4Addr::UNSPECIFIED), Ipv6Addr::UNSPECIFIED.into()];
    any.into_iter().find_map(|any| {
        let socket = UdpSocket::bind((any, 0)).ok()?;
        socket.connect(inviter).ok()?;
        Some(socket.local_addr().ok()?.ip())
    })
}

const SAME_VERSION: &str = "run the same version of jeton on both nodes";

pub(crate) fn bad_answer() -> Failure {
    Failure::say("the inviting node sent an invalid answer", SAME_VERSION)
}

/// Adds a hint to an error of joining. Nothing was created.
pub(crate) fn explain(error: &JoinError, node_id: NodeId) -> Failure {
    let hint = match error {
        JoinError::Unreachable { .. } => {
            "check that the inviting node runs and that this machine can connect to its \
             cluster.address. The invitation is still valid"
                .to_owned()
        }
        JoinError::OtherCluster(_) => {
            "another program or another cluster has that address; the secret was not sent. Create a \
             new invitation"
                .to_owned()
        }
        JoinError::Unknown { .. } => format!(
            "run `jeton cluster status` there; if it lists {node_id}, run `jeton cluster remove \
             {node_id}`. Then create a new invitation"
        ),
        JoinError::Refused { hint, .. } => hint.replace(char::is_control, " "),
        JoinError::TooOld(_) => {
            "upgrade that node, and create a new invitation; or invite on a node that is upgraded"
                .to_owned()
        }
        JoinError::BadResponse(_) | JoinError::Setup(_) => SAME_VERSION.to_owned(),
    };
    Failure::new(error, hint)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listens_for_the_family_of_its_address() {
        let any = "0.0.0.0:7000".parse().unwrap();
        let listener = |address: &str| listener_for(&address.parse().unwrap(), any).to_string();
        assert_eq!(["[2001:db8::1]:1", "node:1"].map(listener), ["[::]:7000", "0.0.0.0:7000"]);
    }

    #[test]
    fn derives_the_address_from_the_listener() {
        let inviter: NodeAddress = "127.0.0.1:7443".parse().unwrap();
        for (listen, address) in [
            ("192.0.2.1:7000", "192.0.2.1:7000"),
            ("[2001:db8::1]:7000", "[2001:db8::1]:7000"),
            ("0.0.0.0:7000", "127.0.0.1:7000"),
        ] {
            let own = own_address(listen.parse().unwrap(), &inviter).unwrap();
            assert_eq!(own.to_string(), address);
        }
    }
}
