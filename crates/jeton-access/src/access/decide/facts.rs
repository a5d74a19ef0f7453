//! What each server admits, and what a user holds. Pure.

use std::collections::{BTreeSet, HashMap};
use std::path::PathBuf;

use jeton_api::json::servers::node_beside;
use jeton_api::json::ways_in::PkiObstacle;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_core::x509::Certificate;
use jeton_ledger::{CertificateKey, NodeId, PkiSerial};
use jeton_openvpn::findings::{ServerAdmission, ServerPki, UnnamedServer};
use jeton_openvpn::pki::{OlderDetails, UnindexedCertificate};

use super::command_lines::CommandLines;
use super::doubt::{Doubt, Limitation};
use crate::enforce::coordinator::ServerRun;
use crate::people::{OlderPlace, People, stand_in};

/// All that decides about the ways in, and is the same for every user.
#[derive(Clone, Debug, Default)]
pub(crate) struct AccessFacts {
    /// The servers of this machine whose configuration could be read.
    pub(crate) servers: Vec<ServerAdmission>,
    /// The running servers that trust the same CA, and that no setting names.
    pub(crate) unnamed: Vec<UnnamedServer>,
    /// The servers and PKIs that jeton cannot see.
    pub(crate) blind_spots: Vec<Doubt>,
    /// The file which says that the VPN server of a former machine may still run.
    pub(crate) former_server_mark: Option<PathBuf>,
    /// Whether jeton has read the index of a PKI, and misses none.
    pub(crate) knows_pki: bool,
    /// Whether a PKI has certificates that are older than the present certificate of its root.
    pub(crate) has_renewed_root: bool,
    /// The files which show that a CA signs certificates without its index.
    pub(crate) index_bypasses: Vec<PathBuf>,
    /// The owners of the `peer-fingerprint` entries that have one, by their digests.
    pub(crate) fingerprint_owners: HashMap<[u8; 32], UserName>,
    /// Whether each download has a certificate or a TLS key that jeton can revoke.
    pub(crate) can_revoke_downloads: bool,
    /// Whether jeton has only the exported profiles of the VPN server.
    pub(crate) has_appliance: bool,
    /// The start of the oldest certificate of jeton's present CA.
    pub(crate) ca_since: Option<UnixSeconds>,
    /// The common name and the expiry of that CA.
    pub(crate) ca: Option<(String, UnixSeconds)>,
    pub(crate) revoking: PkiRevoking,
    /// The certificates that a command has tried to revoke in the PKI, and could not.
    pub(crate) refused: BTreeSet<PkiSerial>,
    pub(crate) commands: CommandLines,
    /// The setting `openvpn.ignore`.
    pub(crate) ignore: Vec<String>,
}

impl AccessFacts {
    /// Returns the server of this machine that reports under `name`.
    pub(super) fn server(&self, name: &str) -> Option<&ServerAdmission> {
        self.servers.iter().find(|server| server.name == name)
    }

    /// Returns `true` if the indexes that jeton reads list every certificate from the CAs of `servers`.
    pub(super) fn has_all_indexes(&self, servers: &[ServerAdmission]) -> bool {
        self.knows_pki
            && self.index_bypasses.is_empty()
            && servers.iter().all(|it| {
                !it.trust.has_unlisted() && it.trust.pkis().all(|pki| !pki.has_outdated_index)
            })
    }

    /// Returns the owner of the entry with this `fingerprint`, if it has one.
    pub(super) fn fingerprint_owner(&self, fingerprint: &str) -> Option<&UserName> {
        self.fingerprint_owners.get(&CertificateKey::of_fingerprint(fingerprint, None)?.digest)
    }

    /// Returns `true` if all servers use the gate, whose rules also cover unlisted devices.
    pub(super) fn has_gate_everywhere(&self) -> bool {
        !self.servers.is_empty() && self.servers.iter().all(|server| server.has_gate)
    }

    /// Drops the unnamed servers that do not count. `runs` are all servers that report to the ledger.
    pub(crate) fn sift_unnamed(&mut self, runs: &[ServerRun]) {
        // A server that provably lacks a revocation stays a way in, whatever is ignored. A twin has
        // the same users as its named server, so it is no unrelated server either.
        if Limitation::ServerNotNamed.is_among(&self.ignore) {
            self.unnamed.retain(|server| server.refuses_only.is_some() || server.is_twin);
        }
        // Without a named server, the process may be that of a server for which another node or
        // `jeton enforce` reports. If none reports, the verdict says that jeton knows no server.
        if self.blind_spots.contains(&Doubt::NoServer) {
            let is_reported = |server: &UnnamedServer| {
                server.process.is_some() && runs.iter().any(|run| run.process == server.process)
            };
            self.unnamed.retain(|server| !runs.is_empty() && !is_reported(server));
        }
    }

    /// Takes what `people` shows of the PKIs.
    pub(crate) fn add_pkis(&mut self, people: &People) {
        // The servers were read just now, and may trust a PKI that the view has yet to find.
        let is_listed = |pki: &ServerPki| people.pki_dirs.iter().any(|dir| pki.is_in(dir));
        self.knows_pki = !people.pki_dirs.is_empty()
            && people.pki_doubts.is_empty()
            && self.servers.iter().flat_map(|server| server.trust.pkis()).all(is_listed);
        self.index_bypasses.clone_from(&people.index_bypasses);
        self.has_renewed_root = people.has_renewed_root;
        self.add_fingerprint_owners(people);
        for (dir, pem) in &people.intermediates {
            let signed = Certificate::all_in(pem).unwrap_or_default();
            for server in &mut self.servers {
                server.trust.add_intermediates(dir, &signed);
            }
        }
        self.blind_spots.extend(people.pki_doubts.iter().cloned().map(Doubt::PkiUnreadable));
    }

    pub(super) fn add_fingerprint_owners(&mut self, people: &People) {
        if self.servers.iter().any(|server| !server.fingerprints.is_empty()) {
            let entries =
                people.older.all().iter().filter(|it| it.place == OlderPlace::Fingerprint);
            self.fingerprint_owners = entries
                .filter(|entry| entry.details.has_owner())
                .filter_map(|it| Some((it.details.key?.digest, it.certificate.user.clone())))
                .collect();
        }
    }

    /// Takes the `names` of the servers on other machines. The nodes in `covered` speak for theirs.
    pub(crate) fn add_servers_elsewhere(&mut self, names: Vec<String>, covered: &BTreeSet<NodeId>) {
        for server in names {
            self.blind_spots.retain(|doubt| *doubt != Doubt::NoServer);
            if node_beside(&server).is_none_or(|node| !covered.contains(&node)) {
                self.blind_spots.push(Doubt::ServerElsewhere { server });
            }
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
    /// The unexpired `peer-fingerprint` entries.
    pub(crate) fingerprints: Vec<CertificateKey>,
    /// The certificates under a root that no server's files contain. The other lists omit them.
    pub(crate) discarded: Vec<PkiSerial>,
    /// What all downloads of the user have, unless each gets its own certificate.
    pub(crate) profile: Option<HeldProfile>,
    /// Whether an administrator has said that the user's password no longer works.
    pub(crate) is_password_closed: bool,
}

impl Holdings {
    pub(super) const fn new(user: UserName) -> Self {
        Self {
            user,
            devices: Vec::new(),
            certificates: Vec::new(),
            unindexed: Vec::new(),
            fingerprints: Vec::new(),
            discarded: Vec::new(),
            profile: None,
            is_password_closed: false,
        }
    }

    /// Returns `true` if the user has no certificate but those of devices from jeton.
    pub(super) const fn has_only_devices(&self) -> bool {
        self.certificates.is_empty()
            && self.unindexed.is_empty()
            && self.fingerprints.is_empty()
            && matches!(self.profile, None | Some(HeldProfile::Withdrawn))
    }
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
    pub(crate) not_after: UnixSeconds,
    /// The PKI whose index lists it; `None` if only a download has shown it to jeton.
    pub(crate) pki: Option<PathBuf>,
    /// Whether the PKI's index has it as revoked.
    pub(crate) is_revoked: bool,
    /// Whether a command has recorded that it is to be revoked.
    pub(crate) is_requested: bool,
    pub(crate) older: OlderDetails,
    /// Whether its PKI has a valid certificate of the same name that is listed under another user.
    pub(crate) has_namesake: bool,
}

#[derive(Clone, Debug)]
pub(crate) enum HeldProfile {
    Certificate {
        serial: PkiSerial,
        not_after: UnixSeconds,
        fingerprint: String,
    },
    /// The profile has no certificate that jeton can read.
    Opaque,
    /// The certificate is revoked or has expired, so there is nothing to download.
    Withdrawn,
}

impl HeldProfile {
    /// Returns `true` if the profile contains the certificate with this serial number and expiry. The
    /// number alone does not tell, because a router that renews its certificates counts from 01 again.
    pub(crate) fn has_certificate(&self, wanted: PkiSerial, expiry: UnixSeconds) -> bool {
        let Self::Certificate { serial, not_after, fingerprint } = self else { return false };
        *not_after == expiry && (*serial == wanted || stand_in::of(fingerprint) == Some(wanted))
    }
}
