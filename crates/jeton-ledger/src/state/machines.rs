//! Keeps the credentials of machines with VPN servers. Pure.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::State;
use crate::{MachineCredential, SERVERS_MAX, ServerName, StateVersion};

impl State {
    /// Returns the credential of each machine, in any state version.
    #[must_use]
    pub fn credentials(&self) -> BTreeMap<ServerName, MachineCredential> {
        let mut credentials = BTreeMap::clone(&self.registry().machines);
        credentials.extend(self.credentials_in_reports());
        credentials
    }

    pub(super) fn add_machine(&mut self, name: &ServerName, credential: MachineCredential) {
        let machines = &mut self.parts.registry.machines;
        if machines.len() < SERVERS_MAX || machines.contains_key(name) {
            Arc::make_mut(machines).insert(name.clone(), credential);
        }
    }

    /// Moves the credentials that are stored as reports to the registry, if the version has one.
    pub(super) fn migrate_credentials(&mut self) {
        if self.version() < StateVersion::REGISTRY {
            return;
        }
        for (name, credential) in self.credentials_in_reports() {
            Arc::make_mut(&mut self.parts.access.servers).remove(&name);
            self.add_machine(&name, credential);
        }
    }

    fn credentials_in_reports(&self) -> Vec<(ServerName, MachineCredential)> {
        let credentials = self.servers().iter().filter_map(|(name, report)| {
            MachineCredential::from_report(name, report).map(|found| (name.clone(), found))
        });
        credentials.collect()
    }
}
