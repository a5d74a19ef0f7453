//! Which certificates the servers admit, whatever an index or the ledger says.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jeton_core::token::UnixSeconds;
use jeton_core::x509::PkiSerial;

use super::admission::{ServerAdmission, admission};
use super::retired::RetiredCas;
use super::server_trust::FormerCa;
use super::trust_reading::{MAYBE_USED_S, OwnCas};
use crate::findings::pair::Calendar;
use crate::findings::reading::loading::LoadedServers;

/// Returns the `servers` that do not refuse the certificate `serial`, which is from `pki` if that is
/// known.
pub fn servers_admitting<'a>(
    servers: &'a [ServerAdmission],
    serial: PkiSerial,
    pki: Option<&Path>,
) -> impl Iterator<Item = &'a ServerAdmission> {
    let has_pki =
        move |server: &ServerAdmission| pki.and_then(|dir| server.trust.pki(dir)).is_some();
    // If no server is known to trust the PKI, any may.
    let is_pki_known = servers.iter().any(has_pki);
    servers
        .iter()
        .filter(move |server| server.has_ca && !server.trust.refuses(serial, pki))
        .filter(move |server| !is_pki_known || has_pki(server) || server.trust.has_unlisted())
}

/// Returns the CAs that are retired in the files of each of the `servers` that checks certificates.
pub fn retired_cas(servers: &[ServerAdmission]) -> RetiredCas {
    let each: Vec<_> = servers.iter().filter(|it| it.has_ca).map(|it| &it.trust.retired).collect();
    RetiredCas::common(&each)
}

/// What the servers do with a certificate.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum Acceptance {
    /// Nothing speaks against the state that the index or the ledger has.
    #[default]
    AsIndexed,
    /// It is revoked, but a server admits it.
    Admitted,
    /// The index has it as valid, but every server refuses it.
    Refused,
}

/// Where the servers differ from the indexes and from the ledger. Lists use this, so that they need
/// not read the servers. An ordinary revocation does not change this value.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct PkiAcceptance {
    indexes: Vec<IndexDifferences>,
    retired: RetiredCas,
    /// The former CAs of jeton that a server admits, each until its last certain use.
    former: Vec<FormerCa>,
}

#[derive(Clone, Debug, Default, Eq, PartialEq)]
struct IndexDifferences {
    dirs: Vec<PathBuf>,
    admitted: BTreeSet<PkiSerial>,
    refused: BTreeSet<PkiSerial>,
}

impl PkiAcceptance {
    pub fn find(servers: &[ServerAdmission], now: UnixSeconds) -> Self {
        // A server that has not loaded its `crl-verify` line may refuse nothing.
        let have_crls = servers.iter().all(|server| !server.restart.may_lack("crl-verify"));
        let with_ca = servers.iter().filter(|server| server.has_ca);
        let mut all = Vec::new();
        for ca in with_ca.flat_map(|server| &server.trust.cas) {
            let Some(pki) = ca.pki() else { continue };
            let unexpired = pki.unenforced.iter().filter(|row| now < row.not_after);
            let is_refused = |serial: &PkiSerial| {
                have_crls && servers_admitting(servers, *serial, Some(&pki.dir)).next().is_none()
            };
            all.push(IndexDifferences {
                dirs: pki.copies.iter().chain([&pki.dir]).cloned().collect(),
                admitted: unexpired.filter_map(|row| PkiSerial::from_bytes(&row.serial)).collect(),
                refused: ca.revoked.difference(&pki.enforced).copied().filter(is_refused).collect(),
            });
        }
        all.retain(|pki| !pki.admitted.is_empty() || !pki.refused.is_empty());

        let has_loaded_cas = servers.iter().all(|server| !server.restart.may_lack("ca"));
        let retired = if has_loaded_cas { retired_cas(servers) } else { RetiredCas::default() };
        Self { indexes: all, retired, former: Vec::new() }
    }

    /// Adds the former CAs that one of the `servers` admits. jeton's present CA has signed no device
    /// before `replaced_at`.
    #[must_use]
    pub fn with_former_cas(
        mut self,
        servers: &[ServerAdmission],
        replaced_at: UnixSeconds,
    ) -> Self {
        // The gate needs no CRL to refuse a device.
        let by_crl = servers.iter().filter(|server| server.has_ca && !server.has_gate);
        for ca in by_crl.flat_map(|server| server.trust.former_cas()).filter(|ca| ca.is_trusted()) {
            let certain = replaced_at.clamp(ca.used_until.minus(MAYBE_USED_S), ca.used_until);
            self.former.push(FormerCa { used_until: certain, ..ca.clone() });
        }
        self
    }

    /// Returns the CAs under a root that no server has loaded.
    pub const fn retired(&self) -> &RetiredCas {
        &self.retired
    }

    /// Returns `true` if a server is known to admit a device from jeton even after its revocation,
    /// because jeton signs no CRL for its CA.
    pub fn ignores_revocation_of(&self, serial: PkiSerial, created_at: UnixSeconds) -> bool {
        self.former.iter().any(|ca| ca.may_vouch_for(serial, created_at))
    }

    /// Returns what the servers do with the certificate `serial` of the PKI in `dir`.
    pub fn of(&self, dir: &Path, serial: PkiSerial) -> Acceptance {
        for pki in self.indexes.iter().filter(|pki| pki.dirs.iter().any(|own| own == dir)) {
            if pki.admitted.contains(&serial) {
                return Acceptance::Admitted;
            }
            if pki.refused.contains(&serial) {
                return Acceptance::Refused;
            }
        }
        Acceptance::AsIndexed
    }

    /// Returns `true` if a server admits a certificate that an index has as revoked.
    pub fn has_admitted(&self) -> bool {
        self.indexes.iter().any(|pki| !pki.admitted.is_empty())
    }

    /// Drops what holds only if these are all the servers that there are.
    #[must_use]
    pub fn without_refusals(&self) -> Self {
        let keep = |pki: &IndexDifferences| IndexDifferences {
            dirs: pki.dirs.clone(),
            admitted: pki.admitted.clone(),
            refused: BTreeSet::new(),
        };
        let indexes = self.indexes.iter().map(keep).collect();
        Self { indexes, retired: RetiredCas::default(), former: self.former.clone() }
    }

    /// Returns this value after comparing the indexes again with the servers that have the
    /// configuration `files`.
    #[must_use]
    pub fn with_current_indexes(
        &self,
        files: &[PathBuf],
        named_pkis: &[PathBuf],
        publication: Option<&Path>,
        now: UnixSeconds,
    ) -> Self {
        let loaded = LoadedServers::load(files, named_pkis, publication, &Calendar::at(now));
        let own = OwnCas::default();
        let servers: Vec<_> =
            loaded.inspections.iter().map(|it| admission(it, &own, now)).collect();
        let indexes = loaded.acceptance(&servers, now).indexes;
        Self { indexes, retired: self.retired.clone(), former: self.former.clone() }
    }
}

impl LoadedServers {
    /// Returns what these servers, whose `admissions` are given, do with revoked certificates.
    pub(in crate::findings) fn acceptance(
        &self,
        admissions: &[ServerAdmission],
        now: UnixSeconds,
    ) -> PkiAcceptance {
        let found = PkiAcceptance::find(admissions, now);
        if self.are_all_known { found } else { found.without_refusals() }
    }
}
