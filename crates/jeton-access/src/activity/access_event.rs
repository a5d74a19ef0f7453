//! The changes that can reduce access, as the audit log stores them for a restore to repeat. Pure.

use jeton_core::text::hex;
use jeton_core::token::{Batch, KeyId, Nonce, UnixSeconds, UserName};
use jeton_ledger::{Assignment, DeviceRef, MachineCredential, PkiDevice, ServerName};
use serde::{Deserialize, Serialize};

/// A change of access. `devices` says whether the devices that came from the links are revoked, too.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(tag = "action", rename_all = "kebab-case")]
pub enum AccessEvent {
    Block {
        user: UserName,
    },
    Unblock {
        user: UserName,
    },
    RevokeLink {
        id: Nonce,
        devices: bool,
    },
    RevokeBatch {
        batch: Batch,
        devices: bool,
    },
    RevokeUser {
        user: UserName,
        devices: bool,
    },
    RevokeKey {
        key_id: KeyId,
        devices: bool,
    },
    RevokeDevice {
        id: Nonce,
        number: u32,
    },
    RevokeCertificate(PkiDevice),
    Owner(Assignment),
    /// `until` is the first second without access.
    LastDay {
        user: UserName,
        until: Option<UnixSeconds>,
    },
    Autologin {
        user: UserName,
        allowed: bool,
    },
    /// The user is no longer bound to an account at the sign-in provider.
    Unbind {
        user: UserName,
    },
    /// `id` tells the credentials of a machine apart, and is `None` after a removal.
    Credential {
        machine: ServerName,
        id: Option<String>,
    },
}

impl AccessEvent {
    /// Returns the change after which `machine` has this `credential`, or none.
    pub fn credential(machine: ServerName, credential: Option<&MachineCredential>) -> Self {
        let id =
            credential.and_then(|it| it.hash.first_chunk::<8>()).map(|start| hex::lower(start));
        Self::Credential { machine, id }
    }

    pub fn revoking(device: &DeviceRef) -> Self {
        match device {
            DeviceRef::Jeton(id) => Self::RevokeDevice { id: id.token.nonce, number: id.number },
            DeviceRef::Pki(certificate) => Self::RevokeCertificate(certificate.clone()),
        }
    }
}
