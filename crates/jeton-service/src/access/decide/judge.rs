//! Finds the open ways in of a user. Pure.
//!
//! A way counts as closed only on evidence from the files of each server. Where evidence is missing
//! for something that the user holds, the way is open. Where jeton cannot tell what the user holds,
//! that is a doubt.

use jeton_core::text::{counted, shell};
use jeton_core::token::UserName;
use jeton_ledger::{PkiDevice, PkiSerial};
use jeton_openvpn::findings::{FormerCa, ServerAdmission, UnnamedServer, blank_fingerprint};
use jeton_openvpn::pki::UnindexedCertificate;

use super::facts::{AccessFacts, HeldCertificate, HeldDevice, HeldProfile, Holdings};
use crate::api::ways_in::{UserAccess, WayIn, WayInKind};

/// The remedy for a running server that no setting names.
pub(crate) const NAME_IT: &str =
    "add its file to `config` under [openvpn] in jeton.toml and restart jeton, or stop that server";

impl AccessFacts {
    /// Returns how the user with `holdings` can connect although the user is blocked.
    pub(crate) fn judge(&self, holdings: &Holdings) -> UserAccess {
        let mut open_ways = self.certificate_ways(holdings, |_| true);
        open_ways.extend(holdings.unindexed.iter().filter_map(|file| self.file_way(file)));
        open_ways.extend(self.profile_way(holdings));
        for server in &self.servers {
            open_ways.extend(fingerprint_ways(server, holdings));
        }
        open_ways.extend(self.password_way(holdings));

        let has_valid = holdings.certificates.iter().any(|certificate| !certificate.is_revoked);
        UserAccess {
            open_ways,
            doubts: self.doubts(holdings),
            pki_certificate: (has_valid || self.knows_pki).then_some(has_valid),
            ..UserAccess::new(holdings.user.clone())
        }
    }

    /// Returns the ways in by the certificates whose serial numbers are `wanted`.
    pub(crate) fn certificate_ways(
        &self,
        holdings: &Holdings,
        wanted: impl Fn(PkiSerial) -> bool,
    ) -> Vec<WayIn> {
        let certificates = holdings.certificates.iter().filter(|held| wanted(held.serial));
        let devices = holdings.devices.iter().filter(|held| wanted(held.serial));
        certificates
            .filter_map(|certificate| self.pki_way(holdings, certificate))
            .chain(devices.filter_map(|device| self.former_ca_way(device)))
            .chain(self.unnamed.iter().filter_map(|server| unnamed_way(server, holdings, &wanted)))
            .collect()
    }

    /// Returns what jeton cannot check about any certificate, because it does not know a server.
    pub(crate) fn unnamed_doubts(&self) -> impl Iterator<Item = String> {
        self.unnamed.iter().map(|server| {
            format!("jeton neither checks nor disconnects at {}; {NAME_IT}", server.label())
        })
    }

    /// Returns why a server may accept a certificate of the PKI although its CRL lists it.
    pub(crate) fn pki_doubts(&self) -> impl Iterator<Item = String> {
        self.blind_spots.iter().cloned().chain(self.servers.iter().filter_map(restart_doubt))
    }

    /// Returns why the user may log in with the profile of a colleague.
    pub(crate) fn shared_profile_doubt(&self, holdings: &Holdings) -> Option<String> {
        let line = self.servers.iter().find_map(|server| server.sharing_line.as_ref())?;
        (!holdings.is_password_closed).then(|| {
            format!(
                "{} may log in with a profile that several people use, because of {line}; {}",
                holdings.user,
                self.password_remedy(&holdings.user)
            )
        })
    }

    /// Returns the doubt about a user who has connected under a common name that no known certificate
    /// has. Where jeton does not list all certificates anyway, there are other doubts.
    pub(crate) fn unknown_certificate_doubt(&self, holdings: &Holdings) -> Option<String> {
        let needs_ca = |server: &ServerAdmission| server.has_ca && server.password_line.is_none();
        let lists_all = self.knows_pki && self.servers.iter().all(needs_ca);
        (lists_all && holdings.profile.is_none()).then(|| {
            format!(
                "{} has connected with a certificate that the PKI does not list; add it to index.txt, \
                 and repeat the block",
                holdings.user
            )
        })
    }

    /// Judges a certificate that the PKI has only as a file. Root revokes no such certificate, so the
    /// way has no serial number.
    fn file_way(&self, unindexed: &UnindexedCertificate) -> Option<WayIn> {
        let PkiDevice { serial, user, .. } = &unindexed.certificate;
        if !self.servers.is_empty() && self.servers_admitting(*serial).is_empty() {
            return None;
        }
        let file = unindexed.file.display();
        let cause =
            format!("{file} is a valid certificate of {user} ({serial}) that the index lacks");
        Some(WayIn::new(WayInKind::Profile, cause, self.index_remedy(unindexed)))
    }

    fn pki_way(&self, holdings: &Holdings, certificate: &HeldCertificate) -> Option<WayIn> {
        let HeldCertificate { serial, pki, is_revoked, .. } = certificate;
        let mut admitting = self.servers_admitting(*serial);
        if pki.is_some() && self.servers.iter().any(|server| server.pki == *pki) {
            admitting.retain(|server| server.pki == *pki || !server.foreign_cas.is_empty());
        }
        let is_open = if self.servers.is_empty() { !is_revoked } else { !admitting.is_empty() };
        if !is_open {
            return None;
        }

        let user = &holdings.user;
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

    fn servers_admitting(&self, serial: PkiSerial) -> Vec<&ServerAdmission> {
        let with_ca = self.servers.iter().filter(|server| server.has_ca);
        with_ca.filter(|server| !server.revoked.contains(&serial)).collect()
    }

    fn former_cas(&self) -> impl Iterator<Item = &FormerCa> {
        self.servers.iter().filter(|server| server.has_ca).flat_map(|server| &server.former_cas)
    }

    fn former_ca_way(&self, device: &HeldDevice) -> Option<WayIn> {
        let ca = self
            .former_cas()
            .find(|ca| !ca.is_revoked && ca.may_vouch_for(device.serial, device.created_at))?;
        let cause = format!(
            "the device {} dates from jeton's former CA {:?}, for which jeton signs no CRL",
            device.name, ca.name
        );
        let remedy = "revoke that CA as described under \"Replace the CA\" in the manual; all \
                      users with a device from that CA then need a new link";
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
            !self.servers_admitting(serial).is_empty()
        };
        if !is_open {
            return None;
        }

        let cause = format!(
            "downloaded profiles keep working: those of {} have the certificate {serial}, which \
             jeton finds in no PKI under that name",
            holdings.user
        );
        let remedy = "revoke the certificate at the CA that has issued it, and give the new CRL to \
                      the VPN server";
        Some(WayIn::new(WayInKind::Profile, cause, remedy))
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
        Some(WayIn::new(WayInKind::Password, cause, self.password_remedy(user)))
    }

    fn password_remedy(&self, user: &UserName) -> String {
        format!(
            "disable the account where its password is checked, and then run `{}`",
            self.command("user set --closed-elsewhere", &shell::operand(user.as_str()))
        )
    }

    fn doubts(&self, holdings: &Holdings) -> Vec<String> {
        let mut doubts = self.blind_spots.clone();
        for server in &self.servers {
            doubts.extend(self.server_doubts(server));
        }
        doubts.extend(self.unnamed_doubts());
        doubts.extend(self.shared_profile_doubt(holdings));

        if matches!(holdings.profile, Some(HeldProfile::Opaque)) && !holdings.is_password_closed {
            doubts.push(format!("jeton finds no certificate in the profile of {}", holdings.user));
        }
        for device in &holdings.devices {
            // The PKI's index has only the revoked certificates of that CA, not all of them.
            if self
                .former_cas()
                .any(|ca| ca.is_revoked && ca.may_vouch_for(device.serial, device.created_at))
            {
                doubts.push(format!(
                    "the device {} dates from a former CA of jeton; if you ever renewed that CA, the \
                     device is refused only if you have revoked each of the CA's certificates",
                    device.name
                ));
            }

            // One server may have lost the CRL of a former CA that another server still has.
            let knows_no_issuer = |server: &ServerAdmission| {
                server.has_ca
                    && server.former_cas.iter().all(|ca| ca.used_until < device.created_at)
            };
            if self.ca_since.is_some_and(|since| device.created_at < since)
                && (self.servers.is_empty() || self.servers.iter().any(knows_no_issuer))
            {
                doubts.push(format!(
                    "the device {} is older than jeton's CA, so it may be from a former CA",
                    device.name
                ));
            }
        }
        doubts
    }

    fn server_doubts(&self, server: &ServerAdmission) -> Vec<String> {
        let name = &server.name;
        let mut doubts = Vec::from_iter(restart_doubt(server));
        if let Some(line) = &server.token_line {
            doubts.push(format!(
                "a session token can outlive the password, because of {line}; jeton closes such a \
                 connection when it sees it"
            ));
        }
        if server.files.unverified_fingerprints > 0 {
            let count = counted(server.files.unverified_fingerprints, "fingerprint");
            doubts.push(format!("{name} has {count} whose certificate jeton cannot find"));
        }
        if !server.has_ca {
            return doubts;
        }

        for ca in &server.foreign_cas {
            doubts.push(format!("{name} trusts the CA {ca}, whose certificates jeton cannot list"));
        }
        for ca in server.former_cas.iter().filter(|ca| !ca.is_revoked) {
            doubts.push(format!(
                "{name} still trusts jeton's former CA {:?}, of which jeton may not know every device",
                ca.name
            ));
        }
        if server.pki.is_some() && !self.knows_pki {
            doubts.push(format!("jeton cannot list the certificates in the PKI of {name}"));
        }
        doubts
    }
}

fn restart_doubt(server: &ServerAdmission) -> Option<String> {
    server.needs_restart.then(|| {
        format!(
            "{} has changed since the server started, so the server may admit more than the file \
             says until it is restarted",
            server.name
        )
    })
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
        let cause = format!("{} trusts the same CA, and lacks the revocation", server.label());
        WayIn::new(WayInKind::UnnamedServer, cause, NAME_IT)
    })
}

fn fingerprint_ways(server: &ServerAdmission, holdings: &Holdings) -> Vec<WayIn> {
    let user = &holdings.user;
    let in_profile = match &holdings.profile {
        Some(HeldProfile::Certificate { fingerprint, .. }) => Some(fingerprint),
        Some(HeldProfile::Opaque | HeldProfile::Withdrawn) | None => None,
    };

    let mut ways = Vec::new();
    for (fingerprint, file) in &server.fingerprints {
        let owners = server.files.fingerprint_owners.get(fingerprint);
        let is_owner = owners.is_some_and(|owners| owners.contains(user.as_str()));
        if !is_owner && in_profile != Some(fingerprint) {
            continue;
        }

        let cause = format!("{} lists the fingerprint of a certificate of {user}", server.name);
        let edit = format!("s/{fingerprint}/{}/I", blank_fingerprint());
        let remedy = format!(
            "run `sed -i --follow-symlinks {} {}`, and restart the VPN server",
            shell::word(&edit),
            shell::path(file)
        );
        ways.push(WayIn::new(WayInKind::Fingerprint, cause, remedy));
    }
    ways
}

fn names(servers: &[&ServerAdmission]) -> String {
    servers.iter().map(|server| server.name.as_str()).collect::<Vec<_>>().join(" and ")
}

#[cfg(test)]
mod tests;
