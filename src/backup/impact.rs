//! Finds out what a restore will break on this machine, before it changes anything.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, TcpListener, UdpSocket};
use std::path::PathBuf;

use jeton_core::os::address::is_own;
use jeton_core::os::durable;
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::text::counted;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::PkiSerial;
use jeton_openvpn::client::VpnAddress;
use jeton_openvpn::pki::reader::PkiPlaces;
use jeton_openvpn::pki::share_a_key;
use jeton_openvpn::server::process::ServerProcess;
use jeton_openvpn::server::{VpnListener, VpnProtocol, VpnServer, admitted_clients, key_digest};

use super::archive::{ArchiveItems, BackupManifest};
use super::conflict::{Contested, ServerConflict, connected_users};
use super::network;
use super::old_address;
use super::preview::RestorePreview;
use super::summary::valid_certificates;
use crate::host::plan::PlanStep;
use crate::host::plan::about_server;
use crate::host::systemd;
use crate::init::openvpn_server::servers_in;
use crate::setup::Surroundings;
use crate::setup::changes::real;

/// Maximum number of users that a warning names.
const NAMES_MAX: usize = 5;

/// The effects of a restore on the VPN servers of this machine and on their users.
#[derive(Default)]
pub(super) struct RestoreImpact {
    /// Where the restored profiles connect.
    pub(super) addresses: Vec<VpnAddress>,
    pub(super) conflicts: Vec<ServerConflict>,
    /// For each restored server, the server at another path whose port or subnet it takes over.
    pub(super) counterparts: BTreeMap<PathBuf, PathBuf>,
    /// Whether the machine has any VPN server.
    pub(super) has_server: bool,
    /// Whether one of those servers gets another CA.
    pub(super) replaces_ca: bool,
    /// One of those servers that is in use, by its configuration file.
    pub(super) server_in_use: Option<PathBuf>,
    /// The addresses of the old machine that this machine does not have, as far as they are known.
    pub(super) lost_addresses: BTreeSet<IpAddr>,
    /// The tasks for the restored lines that contain those addresses.
    pub(super) outdated_lines: Vec<PlanStep>,
    pub(super) warnings: Vec<Problem>,
}

/// The machine before and after the restore.
struct BeforeAndAfter<'a> {
    before: RestorePreview<'a>,
    after: RestorePreview<'a>,
    restored: Vec<VpnServer>,
    now: UnixSeconds,
}

impl RestoreImpact {
    pub(super) fn new(
        manifest: &BackupManifest,
        after: RestorePreview<'_>,
        surroundings: &dyn Surroundings,
        now: UnixSeconds,
    ) -> Self {
        let nothing = ArchiveItems::new();
        let before = RestorePreview { host: after.host, saved: &nothing };
        let restored = manifest.servers.iter().filter_map(|file| after.server(file)).collect();
        let machine = BeforeAndAfter { before, after, restored, now };
        let mut present = servers_around(&manifest.servers);
        present.extend(running_here());
        let mut seen = BTreeSet::new();
        present.retain(|server| {
            seen.insert(real(&server.file)) && after.host.open_trusted(&server.file).is_ok()
        });

        let addresses = after.addresses(&manifest.config);
        let mut impact = Self { addresses, has_server: !present.is_empty(), ..Self::default() };
        for server in &present {
            impact.check_keys(&machine, server);
            if !manifest.servers.iter().any(|file| real(file) == real(&server.file)) {
                impact.check_conflict(&machine, server);
            }
        }
        let running = present.iter().filter(|server| ServerProcess::find(server).is_some());
        let known: Vec<_> = running.flat_map(|server| &server.listeners).collect();
        machine.restored.iter().for_each(|server| impact.check_other_programs(server, &known));
        impact.find_old_addresses(&machine, manifest, surroundings);
        impact
    }

    fn find_old_addresses(
        &mut self,
        machine: &BeforeAndAfter<'_>,
        manifest: &BackupManifest,
        surroundings: &dyn Surroundings,
    ) {
        let is_own = |address| surroundings.is_own(address);
        let restored: Vec<_> =
            manifest.servers.iter().map(|file| (file, machine.after.options(file))).collect();
        self.lost_addresses.clone_from(&manifest.addresses);
        for (file, options) in &restored {
            let present = machine.before.options(self.counterparts.get(*file).unwrap_or(file));
            self.lost_addresses.extend(old_address::by_comparison(options, &present, is_own));
        }
        self.lost_addresses.retain(|address| !is_own(*address));
        for (file, options) in &restored {
            self.outdated_lines.extend(old_address::lines_task(
                file,
                options,
                &self.lost_addresses,
            ));
        }
    }

    /// Warns if `server` gets another CA or TLS key, which its present profiles do not have.
    fn check_keys(&mut self, machine: &BeforeAndAfter<'_>, server: &VpnServer) {
        let BeforeAndAfter { before, after, .. } = *machine;
        // The paths in a container's configuration are not those of this machine.
        let later = after.server(&server.file).filter(|_| server.mounted_at.is_none());
        let later = later.as_ref().unwrap_or(server);
        let (old, new) = (before.trust_anchors(server), after.trust_anchors(later));
        let connected = connected(before, server);
        let what = if !old.is_empty() && !new.is_empty() && !share_a_key(&old, &new) {
            self.replaces_ca = true;
            let fingerprints = server.peer.fingerprints.as_ref().map_or(0, |it| it.value.len());
            if has_users(certificates(server, machine.now).len().max(fingerprints), connected) {
                self.server_in_use = Some(server.file.clone());
            }
            if server.ca.is_some() { "CA" } else { "certificate" }
        } else if !tls_keys(before, server).is_subset(&tls_keys(after, later)) {
            "TLS key"
        } else {
            return;
        };
        let cause = format!(
            "the restore replaces the {what} of this machine's server {}: {}. {}",
            server.file.display(),
            lost_profiles(server, machine.now),
            connected_users(connected)
        );
        self.warnings.push(about_server(ProblemName::KeysReplaced, &server.file, cause));
    }

    /// Notes whether `server`, which the restore leaves in place, is in the way of a restored one.
    fn check_conflict(&mut self, machine: &BeforeAndAfter<'_>, server: &VpnServer) {
        let Some((restored, contested)) = machine.contest(server) else { return };
        self.counterparts.entry(restored.file.clone()).or_insert_with(|| server.file.clone());
        let BeforeAndAfter { before, after, .. } = *machine;
        let is_running = ServerProcess::find(server).is_some();
        let unit = systemd::unit_for(server);
        // A file that the old machine also had is most likely an unused copy.
        let may_start = unit.as_deref().map_or_else(
            || !after.saved.contains_key(&server.file),
            |unit| systemd::is_enabled(unit) || systemd::is_active(unit),
        );
        if !is_running && !may_start {
            return;
        }
        let conflict = ServerConflict {
            file: server.file.clone(),
            unit: unit.filter(|_| may_start),
            contested,
            is_running,
            connected: connected(before, server),
        };
        let effect = if share_a_key(&before.trust_anchors(server), &after.trust_anchors(restored)) {
            "repeat the revocations that only it has".to_owned()
        } else {
            lost_profiles(server, machine.now)
        };
        let cause = format!("{}. Once it is disabled, {effect}.", conflict.cause());
        self.warnings.push(about_server(ProblemName::ServerConflicts, &server.file, cause));
        self.conflicts.push(conflict);
    }

    /// Warns if a port of `restored` is in use, and not by one of the `known` VPN servers.
    fn check_other_programs(&mut self, restored: &VpnServer, known: &[&VpnListener]) {
        let mut taken = Vec::new();
        for needed in &restored.listeners {
            let (protocol, port) = (needed.protocol, needed.port);
            let is_known =
                known.iter().any(|one| one.protocol == protocol && one.public_port() == port);
            if !is_known && is_in_use(needed) {
                taken.push(Contested::Port(protocol, port).to_string());
            }
        }
        if !taken.is_empty() {
            let cause = format!(
                "another program holds {}, so {} cannot start. `ss -lnptu` shows which one.",
                taken.join(" and "),
                restored.file.display()
            );
            self.warnings.push(about_server(ProblemName::PortTaken, &restored.file, cause));
        }
    }
}

impl BeforeAndAfter<'_> {
    /// Returns the restored server that needs a port of `present`, or else its subnet.
    fn contest(&self, present: &VpnServer) -> Option<(&VpnServer, Contested)> {
        for restored in &self.restored {
            if let Some(port) = Contested::port(present, restored, is_own) {
                return Some((restored, port));
            }
        }
        let subnet = network::subnet(&self.before.text(&present.file))?;
        let restored = self.restored.iter().find(|restored| {
            network::subnet(&self.after.text(&restored.file)).as_ref() == Some(&subnet)
        })?;
        (!present.has_own_network).then_some((restored, Contested::Subnet(subnet)))
    }
}

/// Returns the servers at `files` and in their directories. Install scripts use both
/// `/etc/openvpn` and `/etc/openvpn/server`, so each of these stands for the other too.
pub(super) fn servers_around(files: &[PathBuf]) -> Vec<VpnServer> {
    let mut dirs = BTreeSet::new();
    for dir in files.iter().map(|file| durable::parent(file)) {
        let upper = if dir.ends_with("server") { durable::parent(dir) } else { dir };
        dirs.extend([upper.to_owned(), upper.join("server")]);
    }
    let named = files.iter().filter_map(|file| VpnServer::read(file).ok());
    let others = dirs.iter().flat_map(|dir| servers_in(dir));
    named.chain(others.filter(|server| !files.contains(&server.file))).collect()
}

/// Returns the running servers that share the network of this process.
fn running_here() -> impl Iterator<Item = VpnServer> {
    VpnServer::all_running().into_iter().filter(|server| {
        ServerProcess::find(server).is_some_and(|process| !process.has_own_namespace("net"))
    })
}

fn is_in_use(listener: &VpnListener) -> bool {
    let local = listener.local_address().filter(|address| is_own(*address));
    let socket = (local.unwrap_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED)), listener.port);
    let error = match listener.protocol {
        VpnProtocol::Udp => UdpSocket::bind(socket).err(),
        VpnProtocol::Tcp => TcpListener::bind(socket).err(),
    };
    error.is_some_and(|error| error.kind() == ErrorKind::AddrInUse)
}

/// Returns the digests of the keys that protect the control channel of `server`.
fn tls_keys(files: RestorePreview<'_>, server: &VpnServer) -> BTreeSet<String> {
    let keys = server.control_keys.iter();
    keys.filter_map(|key| key.inline_digest.clone().or_else(|| key_digest(&files.text(&key.file))))
        .collect()
}

/// Returns the number of users who are connected to `server`, if it lists them.
fn connected(files: RestorePreview<'_>, server: &VpnServer) -> Option<usize> {
    if ServerProcess::find(server).is_none() {
        return Some(0);
    }
    systemd::connected_clients(server)
        .or_else(|| Some(admitted_clients(&files.text(&server.status.as_ref()?.file))?.len()))
}

/// Returns `true` if a server is in use. An install script creates one profile on a new machine.
fn has_users(profiles: usize, connected: Option<usize>) -> bool {
    profiles > 1 || connected.is_some_and(|count| count > 0)
}

/// Returns the user of each valid client certificate in the PKI of `server`.
fn certificates(server: &VpnServer, now: UnixSeconds) -> BTreeMap<PkiSerial, UserName> {
    valid_certificates(&PkiPlaces { dirs: Vec::new(), servers: vec![server.file.clone()] }, now)
}

/// Says whose profiles depend on `server`.
fn lost_profiles(server: &VpnServer, now: UnixSeconds) -> String {
    let certificates = certificates(server, now);
    if certificates.is_empty() {
        return "any profiles for it will stop working".to_owned();
    }
    let users: BTreeSet<_> = certificates.values().map(|user| user.as_str()).collect();
    let more = if users.len() > NAMES_MAX { " and others" } else { "" };
    let names = Vec::from_iter(users.into_iter().take(NAMES_MAX)).join(", ");
    format!("its {} will stop working ({names}{more})", counted(certificates.len(), "profile"))
}

#[cfg(test)]
mod tests {
    use super::has_users;

    #[test]
    fn a_server_is_in_use_with_a_second_profile_or_a_connected_client() {
        for (profiles, connected, expected) in
            [(1, Some(0), false), (1, None, false), (2, Some(0), true), (0, Some(1), true)]
        {
            assert_eq!(has_users(profiles, connected), expected, "{profiles} {connected:?}");
        }
    }
}
