//! Adds the devices that connect although the ledger has lost them.

use std::path::Path;
use std::time::Duration;

use jeton_api::json::connections::Closing;
use jeton_core::text::hex;
use jeton_ledger::{RecoveredDevice, RegistryChange};
use jeton_net::wake;
use jeton_openvpn::management::PresentedCertificate;

use crate::access::decide::lost_devices::may_show_lost_device;
use crate::access::decide::owners::possible_owners;
use crate::access::decide::survey::TunnelSurvey;
use crate::access::state::{Access, NoteFile};
use crate::error::ServiceError;
use crate::people::ViewScope;

/// How long to wait after the ledger has refused a device.
const RETRY_AFTER: Duration = Duration::from_secs(10);

impl Access {
    /// Follows the servers' lists. The devices whose serial numbers are still unknown are kept in the
    /// ledger's directory `dir`. Never returns.
    pub async fn recover_devices(&self, dir: &Path) {
        let mut file = NoteFile::open(dir.join("unknown-devices"), b"{}");
        *self.lost_devices.lock() = serde_json::from_slice(&file.saved).unwrap_or_default();

        let connections = &self.people.connections;
        let mut lists = connections.watch();
        let mut certificates = Vec::new();
        loop {
            if self.look_for_lost_devices().await {
                connections.refresh().await;
                lists.mark_unchanged();
                self.look_for_lost_devices().await;
            }
            certificates.extend(connections.take_certificates());
            let is_recorded = self.record_certificates(&mut certificates).await.is_ok();

            self.lost_devices.lock().prune(&self.state(), self.ledger.now());
            let current = serde_json::to_vec(&*self.lost_devices.lock()).unwrap_or_default();
            file.save(current).await;
            if is_recorded {
                wake::next(&mut lists).await;
            } else {
                wake::changed(&mut lists, RETRY_AFTER).await;
            }
        }
    }

    /// Looks at the current lists. Returns the result of [`Self::note_lost_devices`].
    async fn look_for_lost_devices(&self) -> bool {
        let lists = self.people.connections.tunnels(None);
        if !may_show_lost_device(&lists, &self.state(), self.ledger.now()) {
            return false;
        }
        let owners = self.view(ViewScope::Devices, possible_owners(&lists)).await;
        owners.is_ok_and(|owners| self.note_lost_devices(&TunnelSurvey::new(&owners, &lists)))
    }

    /// Notes the lost devices in `survey`, and asks root for their certificates. Returns `true` if
    /// that needs a list from the management socket, because a status file has no tunnel numbers.
    pub(in crate::access) fn note_lost_devices(&self, survey: &TunnelSurvey<'_>) -> bool {
        // A node that is cut off does not know the devices that the others have issued since.
        if self.is_stale() {
            return false;
        }
        let state = self.state();
        let mut needs_list = false;
        for found in &survey.tunnels {
            if !self.lost_devices.lock().note(found.list, found.tunnel, survey.people, &state) {
                continue;
            }
            for person in found.owners() {
                self.intrusions.lock().expect_reconnect(&person.name, found.tunnel);
            }
            if let Some(tunnel) = found.tunnel.key() {
                let closing = Closing { tunnel, is_final: false, identifies: true };
                self.people.connections.close(&found.list.server, closing);
            } else {
                needs_list = true;
            }
        }
        needs_list
    }

    /// Adds the lost devices among `certificates` to the ledger. After an error, the rest remains.
    async fn record_certificates(
        &self,
        certificates: &mut Vec<PresentedCertificate>,
    ) -> Result<(), ServiceError> {
        if certificates.is_empty() {
            return Ok(());
        }
        let (facts, node) = (self.machine_facts().await?, self.ledger.status().node_id);
        while let Some(certificate) = certificates.last() {
            let device = self.lost_devices.lock().recovered(certificate, &facts, node);
            if let Some(device) = device {
                self.record_device(device).await?;
            }
            self.lost_devices.lock().finish(certificate.clone());
            certificates.pop();
        }
        Ok(())
    }

    async fn record_device(&self, device: RecoveredDevice) -> Result<(), ServiceError> {
        let (user, serial) = (device.user.clone(), device.serial.0);
        if self.state().downloads().of_user(&user).any(|known| known.id.serial() == serial) {
            return Ok(());
        }
        self.ledger.register(vec![RegistryChange::RecoverDevice(device)]).await?;
        let did =
            format!("found the device of {user} with the serial number {}", hex::upper(&serial));
        self.record_own_action(Some(&user), did);
        Ok(())
    }
}
