//! Blocks and revocations as the audit log stores them, so that a restore can repeat them. Pure.

use jeton_core::token::{Batch, KeyId, Nonce, UserName};
use jeton_ledger::{DeviceRef, PkiDevice};
use serde::{Deserialize, Serialize};

/// A change of access. `devices` says whether the devices that came from the links are revoked, too.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(tag = "action", rename_all = "kebab-case")]
pub enum AccessEvent {
    Block { user: UserName },
    Unblock { user: UserName },
    RevokeLink { id: Nonce, devices: bool },
    RevokeBatch { batch: Batch, devices: bool },
    RevokeUser { user: UserName, devices: bool },
    RevokeKey { key_id: KeyId, devices: bool },
    RevokeDevice { id: Nonce, number: u32 },
    RevokeCertificate(PkiDevice),
}

impl AccessEvent {
    pub(crate) fn revoking(device: &DeviceRef) -> Self {
        match device {
            DeviceRef::Jeton(id) => Self::RevokeDevice { id: id.token.nonce, number: id.number },
            DeviceRef::Pki(certificate) => Self::RevokeCertificate(certificate.clone()),
        }
    }
}
