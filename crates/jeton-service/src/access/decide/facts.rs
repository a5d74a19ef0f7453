//! What each server admits, and what a user holds. Pure.

use std::path::PathBuf;

use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::PkiSerial;
use jeton_openvpn::findings::{ServerAdmission, UnnamedServer};
use jeton_openvpn::pki::UnindexedCertificate;

use crate::api::ways_in::PkiObstacle;

/// All that decides about the ways in, and is the same for every user.
#[derive(Clone, Debug, Default)]
pub(crate) struct AccessFacts {
    /// The servers of this machine whose configuration could be read.
    pub(crate) servers: Vec<ServerAdmission>,
    /// The running servers that trust the same CA, and that no setting names.
    pub(crate) unnamed: Vec<UnnamedServer>,
    /// The servers and PKIs that jeton cannot see, each as a sentence.
    pub(crate) blind_spots: Vec<String>,
    /// Whether jeton has read the index of a PKI, and failed to read none.
    pub(crate) knows_pki: bool,
    /// Whether each download has a certificate or a TLS key that jeton can revoke.
    pub(crate) can_revoke_downloads: bool,
    /// The start of the oldest certificate of jeton's present CA.
    pub(crate) ca_since: Option<UnixSeconds>,
    pub(crate) revoking: PkiRevoking,
    /// The `jeton.toml` for printed commands.
    pub(crate) config_file: Option<PathBuf>,
}

impl AccessFacts {
    /// Takes the PKIs whose indexes were read. A single PKI that is near no server was named in the
    /// configuration, and so stands for the only CA of a server without a PKI.
    pub(crate) fn assign_pkis(&mut self, dirs: &[PathBuf]) {
        let [dir] = dirs else { return };
        if self.servers.iter().any(|server| server.pki.is_some()) {
            return;
        }
        for server in self.servers.iter_mut().filter(|server| server.foreign_cas.len() == 1) {
            server.pki = Some(dir.clone());
            server.foreign_cas.clear();
        }
    }
}

/// Whether root revokes certificates in the PKI.
#[derive(Clone, Debug, Default)]
pub(crate) enum PkiRevoking {
    /// `openvpn.revoke_in_pki` is not set.
    #[default]
    Off,
    /// It is set, but `jeton enforce` does not run.
    Silent,
    /// `jeton enforce` runs, and has met these obstacles.
    Running(Vec<PkiObstacle>),
}

/// What one user holds.
#[derive(Clone, Debug)]
pub(crate) struct Holdings {
    pub(crate) user: UserName,
    /// The unexpired devices from jeton, revoked or not.
    pub(crate) devices: Vec<HeldDevice>,
    /// The unexpired certificates of the PKI, revoked or not.
    pub(crate) certificates: Vec<HeldCertificate>,
    /// The unexpired certificates that a PKI has only as files.
    pub(crate) unindexed: Vec<UnindexedCertificate>,
    /// What all downloads of the user have, unless each gets its own certificate.
    pub(crate) profile: Option<HeldProfile>,
    /// Whether an administrator has said that the user's password no longer works.
    pub(crate) is_password_closed: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct HeldDevice {
    pub(crate) name: String,
    pub(crate) serial: PkiSerial,
    pub(crate) created_at: UnixSeconds,
}

#[derive(Clone, Debug)]
pub(crate) struct HeldCertificate {
    pub(crate) serial: PkiSerial,
    /// The PKI whose index lists it; `None` if only a download has shown it to jeton.
    pub(crate) pki: Option<PathBuf>,
    /// Whether the PKI's index has it as revoked.
    pub(crate) is_revoked: bool,
    /// Whether a command has recorded that it is to be revoked.
    pub(crate) is_requested: bool,
}

#[derive(Clone, Debug)]
pub(crate) enum HeldProfile {
    Certificate {
        serial: PkiSerial,
        fingerprint: String,
    },
    /// The profile has no certificate that jeton can read.
    Opaque,
    /// The certificate is revoked or has expired, so there is nothing to download.
    Withdrawn,
}
