//! Which device replaces which, as lists and verdicts name them. Pure.

use jeton_api::json::people::Predecessor;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{DeviceId, State};

use super::Device;
use super::older::OlderCertificates;

/// A working device that has replaced a certificate, and belongs to another user than its owner.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct StraySuccessor {
    /// Its name in lists.
    pub device: String,
    pub(crate) is_from_pki: bool,
}

impl Device {
    /// Returns the device whose renewal link has delivered this one, whoever owns it by now.
    pub(super) fn predecessor(
        &self,
        state: &State,
        older: &OlderCertificates,
    ) -> Option<Predecessor> {
        // A certificate of another PKI may have the serial number of one that jeton has delivered.
        let id = state.successions().predecessors(self.id).find(|_| self.is_from_jeton())?;
        let user = state.user_of(id)?;
        let common_name = match id {
            DeviceId::Jeton(_) => None,
            DeviceId::Pki(serial) => {
                let listed = older.with_serial(serial).find(|one| one.certificate.user == *user);
                listed.map(|one| one.details.common_name(user).to_owned())
            }
        };
        let common_name = common_name.filter(|name| name != user.as_str());
        Some(Predecessor { name: id.name(user), common_name })
    }

    /// Returns the successors of this device that a block of `owner` would miss. They come from a
    /// renewal before the certificate was assigned, or before its owner was corrected.
    pub fn stray_successors(
        &self,
        owner: &UserName,
        state: &State,
        older: &OlderCertificates,
        now: UnixSeconds,
    ) -> Vec<StraySuccessor> {
        // A certificate of another PKI may have the serial number of one that was renewed.
        if self.details.replaced_at.is_none() {
            return Vec::new();
        }
        let mut strays = Vec::new();
        for id in state.successions().descendants(self.id) {
            let Some(user) = state.user_of(id).filter(|user| *user != owner) else { continue };
            let is_working = match id {
                DeviceId::Jeton(id) => {
                    let record = state.downloads().get(id);
                    record.is_some_and(|it| it.ended_at.is_none() && now < it.not_after)
                }
                DeviceId::Pki(serial) => older
                    .with_serial(serial)
                    .any(|one| one.certificate.user == *user && one.is_valid(now)),
            };
            if is_working {
                let is_from_pki = matches!(id, DeviceId::Pki(_));
                strays.push(StraySuccessor { device: id.name(user), is_from_pki });
            }
        }
        strays
    }
}
