//! What each server admits, and what a user holds. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::PkiSerial;
use serde::{Deserialize, Serialize};

use crate::base::api::ways_in::PkiObstacle;

/// All that decides about the ways in, and is the same for every user.
#[derive(Clone, Debug, Default)]
pub(crate) struct AccessFacts {
    /// The servers of this machine whose configuration could be read.
    pub(crate) servers: Vec<ServerAdmission>,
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

/// Which clients one server admits.
#[derive(Clone, Debug, Default)]
pub(crate) struct ServerAdmission {
    pub(crate) name: String,
    /// Whether the server checks certificates against a CA.
    pub(crate) has_ca: bool,
    /// The PKI that the server trusts, if jeton has found it near the server.
    pub(crate) pki: Option<PathBuf>,
    /// The certificates of that PKI that the server refuses.
    pub(crate) revoked: BTreeSet<PkiSerial>,
    /// What must change before a revocation in the PKI can reach the server.
    pub(crate) crl_prerequisite: Option<String>,
    pub(crate) former_cas: Vec<FormerCa>,
    /// The names of trusted CAs that are neither the PKI's nor jeton's.
    pub(crate) foreign_cas: Vec<String>,
    /// The fingerprints that are enough to connect, each with the file that has it.
    pub(crate) fingerprints: BTreeMap<String, PathBuf>,
    /// The line that lets clients connect without a certificate.
    pub(crate) password_line: Option<String>,
    /// Whether the running server is older than its configuration.
    pub(crate) needs_restart: bool,
    pub(crate) files: AccessFiles,
}

/// A CA that jeton had before, known by the CRL that it has left at a server.
#[derive(Clone, Debug)]
pub(crate) struct FormerCa {
    pub(crate) name: String,
    /// The CA has signed no certificate after this time, as far as its last CRL shows.
    pub(crate) used_until: UnixSeconds,
    /// The serial numbers in that CRL.
    pub(crate) revoked: BTreeSet<PkiSerial>,
    /// Whether the server refuses the CA itself.
    pub(crate) is_revoked: bool,
}

impl FormerCa {
    /// Returns `true` if the CA may have signed `device`, and has not revoked it. The ledger does not
    /// say which CA has signed a device, so the time of the download decides.
    pub(super) fn may_vouch_for(&self, device: &HeldDevice) -> bool {
        device.created_at <= self.used_until && !self.revoked.contains(&device.serial)
    }
}

/// The facts about a server that only root can read. Root publishes them for the service.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct AccessFiles {
    /// The names that belong to each fingerprint: from a comment, or from the certificate.
    pub(super) fingerprint_owners: BTreeMap<String, BTreeSet<String>>,
    /// The fingerprints whose certificates jeton has not found. A comment may say anything.
    pub(super) unverified_fingerprints: usize,
    pub(super) easy_rsa: Option<EasyRsaRecipe>,
}

impl AccessFiles {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The shell commands that revoke a certificate with easy-rsa, for one server.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct EasyRsaRecipe {
    /// Changes to the directory of easy-rsa.
    pub(super) enter: String,
    /// How a call of easy-rsa begins.
    pub(super) call: String,
    /// Makes the CRL, and gives it to the server.
    pub(super) finish: Vec<String>,
    /// The names that `easyrsa revoke` accepts.
    pub(super) issued: BTreeSet<String>,
}

/// What one user holds.
#[derive(Clone, Debug)]
pub(crate) struct Holdings {
    pub(crate) user: UserName,
    /// The unexpired devices from jeton, revoked or not.
    pub(crate) devices: Vec<HeldDevice>,
    /// The unexpired certificates of the PKI, revoked or not.
    pub(crate) certificates: Vec<HeldCertificate>,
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
}
