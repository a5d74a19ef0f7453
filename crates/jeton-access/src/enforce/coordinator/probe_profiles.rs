//! Makes the profiles of a probe, and revokes one of them.
//!
//! The revocation is an entry of the ledger, so a server that refuses the probe has files that are
//! at least as new as all earlier revocations.

use jeton_core::profile::{Download, DownloadName, Profile, UseNumber};
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::{KeyId, Nonce, ProfileKind, UnixSeconds, UserName};
use jeton_ledger::AccessChange;
use jeton_openvpn::probe::{ProbeProfiles, remotes};
use jeton_redeem::issuing::{IssuingError, ProbeCertificate};
use zeroize::Zeroizing;

use super::state::Coordinator;

/// By how many seconds the TLS key of the revoked profile is backdated. The rule that revokes it
/// then spares the devices of a running `jeton doctor`, which have the same user.
const KEY_BACKDATED_S: u64 = 120;

/// The most users whose profiles are loaded to find one for the gate.
const USERS_MAX: usize = 100;

/// A profile that still lacks what each device gets for itself.
struct BaseProfile {
    profile: Profile,
    kind: ProfileKind,
}

impl Coordinator {
    /// Returns a text that changes with the `remote` lines of the test devices.
    pub(super) fn remote_lines(&self) -> Option<String> {
        Some(remotes::summary(self.base_profile().ok()?.profile.text()))
    }

    /// Returns a probe that has only the control, or why there is none.
    pub(super) fn control_profile(&self) -> Result<ProbeProfiles, String> {
        let base = self.base_profile()?;
        let certificate = self.probe_certificate(&base)?;
        Ok(ProbeProfiles {
            control: base.render(certificate.as_ref(), self.valid_key_date()),
            revoked: None,
            is_for_gate: certificate.is_none(),
        })
    }

    /// Returns the profile of `user` without a certificate or a private key.
    pub(super) fn keyless_profile(
        &self,
        user: &UserName,
        kind: ProfileKind,
    ) -> Option<ProbeProfiles> {
        if self.ledger.status().clock_fault.is_some() {
            return None;
        }
        let base = BaseProfile { profile: self.profiles.load(user, kind).ok()?, kind };
        let control = base.render(None, self.valid_key_date());
        Some(ProbeProfiles { control, revoked: None, is_for_gate: true })
    }

    /// Returns a date in the future, so that no revocation by `jeton doctor` covers the TLS key.
    fn valid_key_date(&self) -> UnixSeconds {
        self.ledger.now().plus(UserName::DOCTOR_LIFETIME)
    }

    /// Returns a whole probe once the ledger has its revocation, or why there is none. If it
    /// `follows_revocation`, no earlier rule of the gate may cover it.
    pub(super) async fn revoked_probe(
        &self,
        follows_revocation: bool,
    ) -> Result<ProbeProfiles, String> {
        let control = self.control_profile()?;
        let base = self.base_profile()?;
        let certificate = self.probe_certificate(&base)?;
        let revoked_until = self.ledger.download_rules().doctor_until();
        let key_date = key_date(revoked_until, follows_revocation, self.ledger.now());

        let revocation = AccessChange::RevokeProbe {
            certificate: certificate.as_ref().map(|signed| (signed.serial, signed.not_after)),
            keys_until: base.profile.has_tls_keys().then_some(key_date),
        };
        self.ledger.change_access(revocation).await.map_err(|error| error_chain(&error))?;
        Ok(ProbeProfiles { revoked: Some(base.render(certificate.as_ref(), key_date)), ..control })
    }

    fn base_profile(&self) -> Result<BaseProfile, String> {
        if self.ledger.status().clock_fault.is_some() {
            return Err("jeton makes no test device while its clock may be wrong".to_owned());
        }

        let users = if self.profiles.serves_any_user() {
            vec![UserName::doctor()]
        } else {
            self.profiles.users().unwrap_or_default()
        };
        for user in users.iter().take(USERS_MAX) {
            for kind in [ProfileKind::UserLocked, ProfileKind::Autologin, ProfileKind::ServerLocked]
            {
                if let Ok(profile) = self.profiles.load(user, kind)
                    && profile.has_download_keys()
                {
                    return Ok(BaseProfile { profile, kind });
                }
            }
        }
        Err("jeton has no profile from which to make a test device".to_owned())
    }

    fn probe_certificate(&self, base: &BaseProfile) -> Result<Option<ProbeCertificate>, String> {
        let Some(ca) = base.profile.authority() else { return Ok(None) };
        match self.issuing.probe_certificate(ca) {
            Ok(certificate) => Ok(Some(certificate)),
            Err(IssuingError::NoIssuer) => {
                Err("the jeton service to which the server reports has no `profiles.ca_key`"
                    .to_owned())
            }
            Err(error) => Err(error_chain(&error)),
        }
    }
}

impl BaseProfile {
    fn render(
        &self,
        certificate: Option<&ProbeCertificate>,
        key_date: UnixSeconds,
    ) -> Zeroizing<String> {
        let download = Download {
            name: DownloadName { token: Nonce([0; 16]), number: UseNumber::Counted(1) },
            key_id: KeyId([0; 4]),
            kind: self.kind,
            user: &UserName::doctor(),
            at: key_date,
        };
        let profile =
            self.profile.for_download(&download, certificate.map(ProbeCertificate::as_issued));
        match certificate {
            Some(_) => Zeroizing::new(profile.text().to_owned()),
            None => without_user_keys(profile.text()),
        }
    }
}

/// Returns the date of the revoked TLS key. The ledger has revoked the keys of the reserved name up
/// to `revoked_until`.
fn key_date(
    revoked_until: Option<UnixSeconds>,
    must_be_new: bool,
    now: UnixSeconds,
) -> UnixSeconds {
    let earliest = revoked_until.unwrap_or_default().plus(must_be_new.into());
    earliest.clamp(now.minus(KEY_BACKDATED_S), now)
}

/// Removes the certificate and the private key of a real user from a profile that jeton rendered.
fn without_user_keys(profile: &str) -> Zeroizing<String> {
    let mut kept = Zeroizing::new(String::with_capacity(profile.len()));
    let mut is_in_block = false;
    for line in profile.split_inclusive('\n') {
        match line.trim() {
            "<cert>" | "<key>" | "<pkcs12>" => is_in_block = true,
            "</cert>" | "</key>" | "</pkcs12>" => is_in_block = false,
            _ if is_in_block => {}
            _ => kept.push_str(line),
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_earlier_rule_covers_the_key_that_follows_a_revocation() {
        for (revoked_until, must_be_new, expected) in [
            (None, true, 880),
            (Some(500), false, 880),
            (Some(880), true, 881),
            (Some(990), true, 991),
            (Some(990), false, 990),
            (Some(5_000), true, 1_000),
        ] {
            let revoked_until = revoked_until.map(UnixSeconds::new);
            let date = key_date(revoked_until, must_be_new, UnixSeconds::new(1_000));
            assert_eq!(date.get(), expected, "{revoked_until:?}");
        }
    }

    #[test]
    fn a_probe_of_the_gate_has_no_key_of_a_user() {
        let profile = "<ca>\na\n</ca>\n<cert>\nb\n</cert>\n<key>\nc\n</key>\nremote h\n";
        assert_eq!(*without_user_keys(profile), "<ca>\na\n</ca>\nremote h\n");
    }
}
