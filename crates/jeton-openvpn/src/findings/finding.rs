//! One way in which profiles and a VPN server disagree, or will.

use std::fmt;
use std::path::{Path, PathBuf};

use jeton_core::problem::{Level, Problem, Topic};
use jeton_core::token::UnixSeconds;

/// Defines the names of findings.
macro_rules! names {
    ($($variant:ident $word:literal,)*) => {
        /// What a finding is about. Its word is in `openvpn.ignore`, the API and a metric label, so
        /// it never changes.
        #[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
        pub enum FindingName {
            $($variant,)*
        }

        impl FindingName {
            pub const ALL: &[Self] = &[$(Self::$variant,)*];

            pub fn parse(word: &str) -> Option<Self> {
                Self::ALL.iter().copied().find(|name| name.as_str() == word)
            }

            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $word,)*
                }
            }
        }
    };
}

names! {
    ComparisonFailed "comparison-failed",
    ServerUnreadable "server-unreadable",
    ServerNotRestarted "server-not-restarted",
    OpenVpnTooOld "openvpn-too-old",
    ProfilesUnreadable "profiles-unreadable",
    RemoteNoHost "remote-no-host",
    AddressDiffers "address-differs",
    PortDiffers "port-differs",
    ProtocolDiffers "protocol-differs",
    DeviceDiffers "device-differs",
    RouteMissing "route-missing",
    CipherDiffers "cipher-differs",
    DigestDiffers "digest-differs",
    FramingDiffers "framing-differs",
    TlsDiffers "tls-differs",
    GroupsDiffer "groups-differ",
    ControlKeyDiffers "control-key-differs",
    KeyDirectionDiffers "key-direction-differs",
    ServerNotTrusted "server-not-trusted",
    ServerNameDiffers "server-name-differs",
    ClientNotTrusted "client-not-trusted",
    ClientNameRefused "client-name-refused",
    ClientRevoked "client-revoked",
    CertificateExpired "certificate-expired",
    CertificateExpires "certificate-expires",
    AuthorityRevoked "authority-revoked",
    AuthorityCopyOutdated "authority-copy-outdated",
    AuthoritySignsServers "authority-signs-servers",
    CrlExpired "crl-expired",
    CrlExpires "crl-expires",
    CrlInvalid "crl-invalid",
    PasswordRequired "password-required",
    PasswordUnchecked "password-unchecked",
    CodeNotAsked "code-not-asked",
    CertificateRequired "certificate-required",
    NameRulesBypassed "name-rules-bypassed",
    UserNotAdmitted "user-not-admitted",
    ClientConfigUnreadable "client-config-unreadable",
    FixedAddressInPool "fixed-address-in-pool",
    FixedAddressShared "fixed-address-shared",
    ScriptCannotRun "script-cannot-run",
    OwnKeyCheck "own-key-check",
    CrlVerifyMissing "crl-verify-missing",
    CrlFileDiffers "crl-file-differs",
    CrlUnreadable "crl-unreadable",
    CrlVerifyOverridden "crl-verify-overridden",
    PkiRevocationsMissing "pki-revocations-missing",
    GateMissing "gate-missing",
    GateCannotRun "gate-cannot-run",
    GateRulesUnread "gate-rules-unread",
    GateTmpDirFull "gate-tmp-dir-full",
    GateTaskLimitLow "gate-task-limit-low",
    ManagementSocketExposed "management-socket-exposed",
    OtherAuthority "other-authority",
    RevokedUserHasDownloads "revoked-user-has-downloads",
    DevicesExpire "devices-expire",
    DevicesOutdated "devices-outdated",
    DevicesHaveOldCa "devices-have-old-ca",
}

impl FindingName {
    pub fn is_among(self, words: &[String]) -> bool {
        words.iter().any(|word| word == self.as_str())
    }

    /// Returns `true` if the finding comes from the view of users, which only a node can build.
    pub const fn is_about_people(self) -> bool {
        matches!(
            self,
            Self::RevokedUserHasDownloads
                | Self::DevicesExpire
                | Self::DevicesOutdated
                | Self::DevicesHaveOldCa
        )
    }

    /// Returns `true` if the finding concerns one user, even when there is no other user.
    pub(super) const fn is_personal(self) -> bool {
        matches!(self, Self::ClientRevoked | Self::UserNotAdmitted)
    }

    /// Returns `true` if the finding follows from the CRL, which a running server reads again.
    pub(super) const fn is_about_crl(self) -> bool {
        matches!(
            self,
            Self::AuthorityRevoked
                | Self::ClientRevoked
                | Self::CrlExpired
                | Self::CrlInvalid
                | Self::CrlUnreadable
        )
    }

    /// Returns `true` if the remedy changes what profiles contain, which existing devices do not get.
    pub const fn changes_profiles(self) -> bool {
        self.is_mended_in_profile()
            || matches!(
                self,
                Self::PasswordRequired
                    | Self::PasswordUnchecked
                    | Self::CodeNotAsked
                    | Self::CertificateRequired
            )
    }

    /// Returns `true` if the usual remedy is to edit the profile.
    pub const fn is_mended_in_profile(self) -> bool {
        matches!(
            self,
            Self::RemoteNoHost
                | Self::AddressDiffers
                | Self::PortDiffers
                | Self::ProtocolDiffers
                | Self::DeviceDiffers
                | Self::CipherDiffers
                | Self::DigestDiffers
                | Self::FramingDiffers
                | Self::TlsDiffers
                | Self::GroupsDiffer
                | Self::ControlKeyDiffers
                | Self::KeyDirectionDiffers
                | Self::ServerNotTrusted
                | Self::ServerNameDiffers
        )
    }
}

/// The result of a check, which is printed as a [`Problem`]. It holds no secret.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct VpnFinding {
    pub name: FindingName,
    pub level: Level,
    /// The configuration file of the server, if the finding is about one server.
    pub server: Option<PathBuf>,
    /// What is wrong: lower case, no period.
    pub cause: String,
    /// The command or the line that fixes it.
    pub remedy: String,
    /// Whether the check is certain that this profile cannot connect to this server.
    pub(super) is_refusal: bool,
    /// Whether the cause is in one user's certificate or key.
    pub(super) is_about_own_certificate: bool,
    /// Whether the cause is in existing devices, although the name usually is about new profiles.
    pub(super) is_about_devices: bool,
    /// Whether links answer 503 because of the finding. The module `stopping` decides that.
    pub stops_downloads: bool,
    /// Whether the finding is only a guess, which a successful probe of the server outweighs.
    pub yields_to_probe: bool,
    /// When the expiry that this finding announces locks all users out.
    pub locks_out_at: Option<UnixSeconds>,
}

impl VpnFinding {
    pub fn warning(name: FindingName, cause: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self {
            name,
            level: Level::Warning,
            server: None,
            cause: cause.into(),
            remedy: remedy.into(),
            is_refusal: false,
            is_about_own_certificate: false,
            is_about_devices: false,
            stops_downloads: false,
            yields_to_probe: false,
            locks_out_at: None,
        }
    }

    /// Makes a fault with which profiles still connect.
    pub fn fault(name: FindingName, cause: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { level: Level::Fault, ..Self::warning(name, cause, remedy) }
    }

    /// Makes a fault with which a profile cannot connect.
    pub(super) fn refusal(
        name: FindingName,
        cause: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self { is_refusal: true, ..Self::fault(name, cause, remedy) }
    }

    /// Makes the part of a problem that stays with existing devices once new profiles are right.
    pub fn about_devices(name: FindingName, level: Level, cause: String, remedy: String) -> Self {
        Self { level, is_about_devices: true, ..Self::warning(name, cause, remedy) }
    }

    /// Returns `true` if the finding comes from the view of users.
    pub const fn is_about_people(&self) -> bool {
        self.is_about_devices || self.name.is_about_people()
    }

    pub fn to_problem(&self) -> Problem {
        Problem {
            name: Some(self.name.as_str()),
            subject: self.server.clone().map(Topic::Server),
            ..Problem::new(self.level, &self.cause).with_remedy(&self.remedy)
        }
    }

    pub(super) fn at(self, server: &Path) -> Self {
        Self { server: Some(server.to_owned()), ..self }
    }

    pub(super) fn about_own_certificate(self) -> Self {
        Self { is_about_own_certificate: true, locks_out_at: None, ..self }
    }

    pub(super) fn locking_out_at(self, expiry: UnixSeconds) -> Self {
        Self { locks_out_at: Some(expiry), ..self }
    }

    pub(super) fn into_warning(self) -> Self {
        Self { level: Level::Warning, is_refusal: false, ..self }
    }

    /// Returns `true` if the finding's name is among `names`.
    pub fn is_among(&self, names: &[String]) -> bool {
        self.name.is_among(names)
    }

    pub fn is_fault(&self) -> bool {
        self.level == Level::Fault
    }

    /// Returns `true` if a profile certainly cannot connect because of the finding.
    pub const fn is_refusal(&self) -> bool {
        self.is_refusal
    }

    /// Returns `true` if printing this finding after `known` would say the same thing twice.
    pub(super) fn repeats(&self, known: &Self) -> bool {
        let is_same_place = self.server.is_none() || self.server == known.server;
        self.name == known.name && self.cause == known.cause && is_same_place
    }
}

impl fmt::Display for VpnFinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_problem().fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_has_each_finding_and_no_other() {
        let page = include_str!("../../../../docs/reference/problems.md");
        let (_, section) = page.split_once("\n## Profiles and the VPN server\n").unwrap();
        let rows = section.split("\n## ").next().unwrap().lines();
        let named = rows.filter_map(|row| Some(row.strip_prefix("| `")?.split_once('`')?.0));
        let names = FindingName::ALL.iter().map(|name| name.as_str());
        assert_eq!(named.collect::<Vec<_>>(), names.collect::<Vec<_>>());
    }
}
