//! The credentials of other machines with VPN servers.
//!
//! A credential is a random secret, not a token: it opens only the routes of `jeton enforce`. The
//! ledger has its SHA-256 under the name of the machine. So it is valid at every node, does not
//! expire, and ends when the machine is removed.

use std::collections::BTreeSet;

use jeton_api::json::enforcement::CREDENTIAL_PREFIX;
use jeton_api::json::servers::{MachineName, node_beside};
use jeton_core::text::hex;
use jeton_ledger::{MachineCredential, NodeId, SERVERS_MAX, ServerName, State};
use zeroize::Zeroizing;

use super::error::EnforcementError;
use super::state::Coordinator;

/// Returns the machine and the file in the name of a server. The name of a credential has no file.
pub(super) fn machine_and_file(name: &ServerName) -> (&str, Option<&str>) {
    match name.as_str().split_once('/') {
        Some((machine, file)) => (machine, Some(file)),
        None => (name.as_str(), None),
    }
}

/// Returns the names of all servers and credentials in the ledger.
fn known_names(state: &State) -> BTreeSet<ServerName> {
    state.servers().keys().cloned().chain(state.credentials().into_keys()).collect()
}

/// Returns how many servers on `machine` have reported.
pub(super) fn servers_on_machine(state: &State, machine: &str) -> usize {
    let names = state.servers().keys().map(machine_and_file);
    names.filter(|(its_machine, file)| *its_machine == machine && file.is_some()).count()
}

impl Coordinator {
    /// Returns the machine that has this credential.
    pub fn authenticate(&self, credential: &str) -> Option<MachineName> {
        let (name, _secret) = credential.strip_prefix(CREDENTIAL_PREFIX)?.split_once(':')?;
        let state = self.ledger.copy().state;
        let stored = state.credentials().remove(&name.parse::<ServerName>().ok()?)?;
        if !stored.matches(credential) {
            return None;
        }
        name.parse().ok()
    }

    /// Returns a credential with the random `secret`, and the name and hash that the ledger must
    /// store to make it valid. After that, revocations wait for the machine.
    pub fn new_credential(
        &self,
        name: &MachineName,
        secret: &[u8; 32],
        may_replace: bool,
    ) -> Result<(Zeroizing<String>, ServerName, MachineCredential), EnforcementError> {
        let server: ServerName = name.to_string().parse()?;
        if name.is_reserved() {
            return Err(EnforcementError::Reserved);
        }
        let state = self.ledger.copy().state;
        if !may_replace && state.credentials().contains_key(&server) {
            return Err(EnforcementError::Exists);
        }
        let known = known_names(&state);
        if known.len() >= SERVERS_MAX && !known.contains(&server) {
            return Err(EnforcementError::Full);
        }

        let secret = Zeroizing::new(hex::lower(secret));
        let credential = Zeroizing::new(format!("{CREDENTIAL_PREFIX}{name}:{}", *secret));
        let stored = MachineCredential::new(&credential, self.ledger.now());
        Ok((credential, server, stored))
    }

    /// Returns what to remove from the ledger for the server or machine with this name or label. A
    /// credential comes before its servers, so that no report brings a server back.
    pub fn servers_to_remove(&self, name: &str) -> Result<Vec<ServerName>, EnforcementError> {
        let state = self.ledger.copy().state;
        let is_named = |server: &ServerName| {
            let (machine, _) = machine_and_file(server);
            [server.as_str(), machine, self.label(server)].contains(&name)
        };
        let servers: Vec<_> = known_names(&state).into_iter().filter(is_named).collect();
        if servers.is_empty() {
            return Err(EnforcementError::Unknown);
        }

        let mut local_files = servers.iter().filter_map(|server| self.local_file(server));
        if local_files.any(|file| self.servers.lock().contains_key(file)) {
            return Err(EnforcementError::Configured);
        }
        Ok(servers)
    }

    /// Returns the servers on other machines, and the machines that have not reported a server yet.
    pub(crate) fn servers_elsewhere(&self) -> Vec<String> {
        let state = self.ledger.copy().state;
        let reporting = state.servers().keys().filter(|name| self.local_file(name).is_none());
        let mut names: Vec<_> = reporting.cloned().collect();
        for machine in state.credentials().into_keys() {
            if names.iter().all(|name| machine_and_file(name).0 != machine.as_str()) {
                names.push(machine);
            }
        }
        names.iter().map(ToString::to_string).collect()
    }

    /// Returns the nodes beside which a server has reported.
    pub(crate) fn nodes_with_servers(&self) -> BTreeSet<NodeId> {
        let state = self.ledger.copy().state;
        state.servers().keys().filter_map(|name| node_beside(name.as_str())).collect()
    }

    /// Returns the name of a server for people.
    pub(super) fn label<'a>(&self, server: &'a ServerName) -> &'a str {
        self.local_file(server).unwrap_or_else(|| server.as_str())
    }

    /// Returns the file of a server that is beside this node.
    pub(super) fn local_file<'a>(&self, server: &'a ServerName) -> Option<&'a str> {
        let (machine, file) = machine_and_file(server);
        if machine == self.ledger.status().node_id.to_string() { file } else { None }
    }
}
