//! Finds the open ways in of a user. Pure.
//!
//! A way counts as closed only on evidence from the files of each server. Where evidence is missing
//! for something that the user holds, the way is open. Where jeton cannot tell what the user holds,
//! that is a doubt.

use std::path::Path;
use std::slice;

use jeton_api::json::ways_in::{WayIn, WayInKind};
use jeton_core::text::shell;
use jeton_core::token::UserName;
use jeton_ledger::{CertificateKey, PkiDevice, PkiSerial};
use jeton_openvpn::findings::{FormerCa, ServerAdmission, UnnamedServer, servers_admitting};
use jeton_openvpn::pki::{UnindexedCertificate, blank_fingerprint};

use super::doubt::{Doubt, NAME_IT};
use super::facts::{AccessFacts, HeldCertificate, HeldDevice, HeldProfile, Holdings};
use super::reasons::Reasons;

impl AccessFacts {
    /// Returns how the user with `holdings` can connect although the user is blocked.
    pub(super) fn judge(&self, holdings: &Holdings) -> Reasons {
        let mut open_ways = self.certificate_ways(holdings, |_| true);
        open_ways.extend(self.profile_way(holdings));
        open_ways.extend(self.fingerprint_ways(holdings, |server, entry| {
            self.is_fingerprint_of(holdings, server, entry)
        }));
        open_ways.extend(self.password_way(holdings));

        let mut doubts = self.doubts(holdings);
        doubts.extend(self.old_root_doubts(holdings, |_| true));
        Reasons {
            open_ways,
            doubts,
            pki_certificate: self.has_valid_certificate(holdings),
            ..Reasons::default()
        }
    }

    /// Judges only the certificates whose serial numbers are `wanted`.
    pub(super) fn judge_certificates(
        &self,
        holdings: &Holdings,
        wanted: impl Fn(PkiSerial) -> bool,
    ) -> Reasons {
        let doubts = self.general_doubts().chain(self.old_root_doubts(holdings, &wanted)).collect();
        let mut open_ways = self.certificate_ways(holdings, &wanted);
        for key in holdings.fingerprints.iter().filter(|key| wanted(key.serial)) {
            open_ways.extend(self.fingerprint_ways(holdings, |_, entry| {
                CertificateKey::of_fingerprint(entry, Some(key.serial)) == Some(*key)
            }));
        }
        Reasons { open_ways, doubts, ..Reasons::default() }
    }

    /// Returns the servers that may still run with the discarded root of a `wanted` certificate.
    fn old_root_doubts(
        &self,
        holdings: &Holdings,
        wanted: impl Fn(PkiSerial) -> bool,
    ) -> Vec<Doubt> {
        let mut devices = holdings.devices.iter().filter(|device| wanted(device.serial));
        let has_discarded_ca = devices.any(|device| {
            self.former_cas()
                .any(|ca| ca.is_discarded && ca.may_vouch_for(device.serial, device.created_at))
        });
        if !has_discarded_ca && !holdings.discarded.iter().any(|serial| wanted(*serial)) {
            return Vec::new();
        }
        let waiting = self.servers.iter().filter(|server| server.restart.may_lack("ca"));
        waiting.map(|server| Doubt::OldRootLoaded { server: server.name.clone() }).collect()
    }

    /// Returns whether the PKI has a valid certificate of the user; `None` if that is not known.
    pub(super) fn has_valid_certificate(&self, holdings: &Holdings) -> Option<bool> {
        let has_valid = holdings.certificates.iter().any(|certificate| !certificate.is_revoked);
        (has_valid || self.knows_pki).then_some(has_valid)
    }

    /// Returns the ways in by the certificates whose serial numbers are `wanted`.
    pub(super) fn certificate_ways(
        &self,
        holdings: &Holdings,
        wanted: impl Fn(PkiSerial) -> bool,
    ) -> Vec<WayIn> {
        let certificates = holdings.certificates.iter().filter(|held| wanted(held.serial));
        let devices = holdings.devices.iter().filter(|held| wanted(held.serial));
        let files = holdings.unindexed.iter().filter(|file| wanted(file.certificate.serial));
        certificates
            .filter_map(|certificate| self.pki_way(holdings, certificate))
            .chain(devices.filter_map(|device| self.former_ca_way(device)))
            .chain(self.unnamed.iter().filter_map(|server| unnamed_way(server, holdings, &wanted)))
            .chain(files.filter_map(|file| self.file_way(file)))
            .collect()
    }

    /// Returns what jeton cannot check about any certificate, because a server is unknown or too old.
    pub(super) fn general_doubts(&self) -> impl Iterator<Item = Doubt> {
        let unnamed = self.unnamed.iter().map(|server| {
            let label = server.label();
            if server.is_twin {
                Doubt::TwinServer { label }
            } else {
                Doubt::UnnamedServer { label }
            }
        });
        let former = self.former_server_mark.clone().map(|mark| Doubt::FormerServer { mark });
        unnamed.chain(former).chain(self.servers.iter().filter_map(|server| {
            Some(Doubt::ServerTooOld {
                server: server.name.clone(),
                problem: server.too_old.clone()?,
            })
        }))
    }

    /// Returns why a server may accept a certificate of the PKI although its CRL lists it.
    pub(super) fn pki_doubts(&self) -> impl Iterator<Item = Doubt> {
        self.blind_spots.iter().cloned().chain(self.servers.iter().filter_map(restart_doubt))
    }

    /// Returns the doubt about a user who has connected under a common name that no known certificate
    /// has. Where jeton does not list all certificates anyway, there are other doubts.
    pub(super) fn unknown_certificate_doubt(&self, holdings: &Holdings) -> Option<Doubt> {
        let needs_ca = |server: &ServerAdmission| server.has_ca && server.password_line.is_none();
        let lists_all = self.knows_pki && self.servers.iter().all(needs_ca);
        (lists_all && holdings.profile.is_none()).then(|| Doubt::UnknownCertificate {
            user: holdings.user.clone(),
            dirs: self.pkis().map(|pki| pki.issued_dir.clone()).collect(),
        })
    }

    /// Judges a certificate that the PKI has only as a file.
    fn file_way(&self, unindexed: &UnindexedCertificate) -> Option<WayIn> {
        let PkiDevice { serial, user, .. } = &unindexed.certificate;
        let admitting = self.servers_admitting(*serial, Some(&unindexed.pki));
        if !self.servers.is_empty() && admitting.is_empty() {
            return None;
        }
        let file = unindexed.file.display();
        let cause =
            format!("{file} is a valid certificate of {user} ({serial}) that is not in the index");
        Some(self.with_index_remedy(cause, unindexed, &admitting))
    }

    fn pki_way(&self, holdings: &Holdings, certificate: &HeldCertificate) -> Option<WayIn> {
        let HeldCertificate { serial, pki, is_revoked, .. } = certificate;
        let admitting = self.servers_admitting(*serial, pki.as_deref());
        let is_open = if self.servers.is_empty() { !is_revoked } else { !admitting.is_empty() };
        if !is_open {
            return None;
        }

        let user = &holdings.user;
        if pki.is_none() && self.has_appliance {
            return self.appliance_device_way(holdings, certificate);
        }
        if pki.is_none() {
            return self.unindexed_way(holdings, *serial);
        }
        let cause = if *is_revoked {
            format!(
                "the PKI has revoked the certificate {serial} of {user}, but that has not reached {}",
                names(&admitting)
            )
        } else {
            format!("the PKI still has a valid certificate of {user} ({serial})")
        };
        Some(self.with_pki_remedy(cause, holdings, certificate, &admitting))
    }

    /// Returns the servers that do not refuse the certificate `serial`, which the index of `pki` lists.
    fn servers_admitting(&self, serial: PkiSerial, pki: Option<&Path>) -> Vec<&ServerAdmission> {
        servers_admitting(&self.servers, serial, pki).collect()
    }

    pub(super) fn is_admitted(&self, serial: PkiSerial, pki: Option<&Path>) -> bool {
        servers_admitting(&self.servers, serial, pki).next().is_some()
    }

    pub(super) fn former_cas(&self) -> impl Iterator<Item = &FormerCa> {
        self.servers
            .iter()
            .filter(|server| server.has_ca)
            .flat_map(|server| server.trust.former_cas())
    }

    fn former_ca_way(&self, device: &HeldDevice) -> Option<WayIn> {
        let ca = self
            .former_cas()
            .find(|ca| ca.is_trusted() && ca.may_vouch_for(device.serial, device.created_at))?;
        let cause = format!(
            "the device {} dates from jeton's former CA {:?}, for which jeton signs no CRL",
            device.name, ca.name
        );
        let remedy = "revoke that CA as described under \"Replace the CA\" in the manual; first \
                      send its other devices new profiles with `jeton device renew --all`";
        Some(WayIn::new(WayInKind::FormerCa, cause, remedy))
    }

    /// Judges a profile whose certificate no index lists under the user's name.
    fn profile_way(&self, holdings: &Holdings) -> Option<WayIn> {
        let HeldProfile::Certificate { serial, .. } = holdings.profile.as_ref()? else {
            return None;
        };
        if holdings.certificates.iter().any(|held| held.serial == *serial) {
            return None;
        }
        self.unindexed_way(holdings, *serial)
    }

    fn unindexed_way(&self, holdings: &Holdings, serial: PkiSerial) -> Option<WayIn> {
        let is_open = if self.servers.is_empty() {
            !self.can_revoke_downloads
        } else {
            self.is_admitted(serial, None)
        };
        if !is_open {
            return None;
        }

        let cause = format!(
            "downloaded profiles keep working: those of {} have the certificate {serial}, which \
             jeton finds in no PKI under that name",
            holdings.user
        );
        let remedy = "revoke the certificate at the CA that has issued it, and install the new CRL \
                      with `jeton crl install FILE`; that also locks out anyone who shares the \
                      certificate";
        Some(WayIn::new(WayInKind::Profile, cause, remedy))
    }

    /// Returns the ways in by the `peer-fingerprint` entries that are `wanted`.
    fn fingerprint_ways(
        &self,
        holdings: &Holdings,
        wanted: impl Fn(&ServerAdmission, &str) -> bool,
    ) -> Vec<WayIn> {
        let mut ways = Vec::new();
        for server in &self.servers {
            for (entry, file) in server.fingerprints.iter().filter(|(it, _)| wanted(server, it)) {
                ways.push(fingerprint_way(&holdings.user, &server.name, entry, file));
            }
        }
        ways
    }

    /// Returns `true` if the user with `holdings` has the certificate of the `entry` of `server`.
    fn is_fingerprint_of(
        &self,
        holdings: &Holdings,
        server: &ServerAdmission,
        entry: &str,
    ) -> bool {
        let is_in_profile = matches!(
            &holdings.profile,
            Some(HeldProfile::Certificate { fingerprint, .. }) if fingerprint == entry
        );
        if let Some(owner) = self.fingerprint_owner(entry) {
            return *owner == holdings.user;
        }
        let names = server.files.fingerprint_owners.get(entry);
        is_in_profile || names.is_some_and(|names| names.contains(holdings.user.as_str()))
    }

    fn password_way(&self, holdings: &Holdings) -> Option<WayIn> {
        if holdings.is_password_closed {
            return None;
        }

        let user = &holdings.user;
        let line = self.servers.iter().find_map(|server| server.password_line.as_ref());
        let is_opaque = matches!(holdings.profile, Some(HeldProfile::Opaque));
        let cause = match line {
            Some(line) => format!("{user} needs only a password to connect, because of {line}"),
            None if is_opaque && self.servers.is_empty() && !self.can_revoke_downloads => format!(
                "downloaded profiles keep working: jeton finds no certificate in those of {user}"
            ),
            None => return None,
        };
        Some(WayIn::new(
            WayInKind::Password,
            cause,
            self.commands.password_remedy(slice::from_ref(user)),
        ))
    }

    fn doubts(&self, holdings: &Holdings) -> Vec<Doubt> {
        let mut doubts = self.blind_spots.clone();
        for server in &self.servers {
            doubts.extend(self.server_doubts(server));
        }
        doubts.extend(self.general_doubts());
        doubts.extend(
            self.index_bypasses.iter().cloned().map(|file| Doubt::IndexIncomplete { file }),
        );

        let user = &holdings.user;
        if !holdings.is_password_closed {
            if let Some(line) = self.servers.iter().find_map(|server| server.sharing_line.clone()) {
                doubts.push(Doubt::SharedProfile { line, users: vec![user.clone()] });
            }
            if matches!(holdings.profile, Some(HeldProfile::Opaque)) {
                doubts.push(Doubt::OpaqueProfile { user: user.clone() });
            }
        }
        for device in &holdings.devices {
            // The PKI's index has only the revoked certificates of that CA, not all of them.
            if self
                .former_cas()
                .any(|ca| ca.is_revoked && ca.may_vouch_for(device.serial, device.created_at))
            {
                doubts.push(Doubt::DeviceOfRevokedCa { device: device.name.clone() });
            }

            // One server may have lost the CRL of a former CA that another server still has.
            let knows_no_issuer = |server: &ServerAdmission| {
                server.has_ca
                    && server.trust.former_cas().all(|ca| ca.used_until < device.created_at)
            };
            if self.ca_since.is_some_and(|since| device.created_at < since)
                && (self.servers.is_empty() || self.servers.iter().any(knows_no_issuer))
            {
                doubts.push(Doubt::DeviceOlderThanCa { device: device.name.clone() });
            }
        }
        doubts
    }

    fn server_doubts(&self, server: &ServerAdmission) -> Vec<Doubt> {
        let name = &server.name;
        let mut doubts = Vec::from_iter(restart_doubt(server));
        if let Some(line) = server.token_line.clone() {
            doubts.push(Doubt::SessionTokens { line });
        }
        let mut entries = server.fingerprints.keys().filter(|it| **it != blank_fingerprint());
        if let count @ 1.. = server.files.unverified_fingerprints
            && (self.fingerprint_owners.is_empty()
                || entries.any(|entry| self.fingerprint_owner(entry).is_none()))
        {
            doubts.push(Doubt::UnknownFingerprints { server: name.clone(), count });
        }
        if !server.has_ca {
            return doubts;
        }

        for ca in server.trust.unlisted() {
            doubts.push(Doubt::OtherCa { server: name.clone(), ca: ca.name.clone() });
        }
        for ca in server.trust.former_cas().filter(|ca| ca.is_trusted()) {
            doubts.push(Doubt::FormerCa { server: name.clone(), ca: ca.name.clone() });
        }
        if server.trust.pkis().next().is_some() && !self.knows_pki {
            doubts.push(Doubt::PkiNotListed { server: name.clone() });
        }
        // One cause is one doubt: a CA that signs without its index explains a missing row, too.
        if self.index_bypasses.is_empty() {
            for pki in server.trust.pkis().filter(|pki| pki.has_outdated_index) {
                doubts.push(Doubt::IndexOutdated { server: name.clone(), pki: pki.dir.clone() });
            }
        }
        doubts
    }
}

fn restart_doubt(server: &ServerAdmission) -> Option<Doubt> {
    let (change, is_certain) = (server.restart.describe()?, server.restart.leaves_doubt(true));
    Some(Doubt::NotRestarted { server: server.name.clone(), change, is_certain })
}

/// Returns the way in at a `server` that lacks the revocation of a `wanted` certificate.
fn unnamed_way(
    server: &UnnamedServer,
    holdings: &Holdings,
    wanted: impl Fn(PkiSerial) -> bool,
) -> Option<WayIn> {
    let refused = server.refuses_only.as_ref()?;
    let devices = holdings.devices.iter().map(|held| held.serial);
    let mut serials = devices.chain(holdings.certificates.iter().map(|held| held.serial));
    serials.any(|serial| wanted(serial) && !refused.contains(&serial)).then(|| {
        let cause = format!("{} trusts the same CA, and is missing the revocation", server.label());
        WayIn::new(WayInKind::UnnamedServer, cause, NAME_IT)
    })
}

fn fingerprint_way(user: &UserName, server: &str, fingerprint: &str, file: &Path) -> WayIn {
    let cause = format!("{server} lists the fingerprint of a certificate of {user}");
    let edit = format!("s/{fingerprint}/{}/I", blank_fingerprint());
    let remedy = format!(
        "run `sed -i --follow-symlinks {} {}`, and restart the VPN server",
        shell::word(&edit),
        shell::path(file)
    );
    WayIn::new(WayInKind::Fingerprint, cause, remedy)
}

fn names(servers: &[&ServerAdmission]) -> String {
    servers.iter().map(|server| server.name.as_str()).collect::<Vec<_>>().join(" and ")
}
