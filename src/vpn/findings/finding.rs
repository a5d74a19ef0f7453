//! One way in which profiles and a VPN server disagree, or will.

use std::fmt;
use std::path::{Path, PathBuf};

/// How bad a finding is.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum FindingLevel {
    /// No profile can connect, an ended one is not refused, or one escapes the server's rules.
    Fault,
    /// It probably fails, fails for single users, or will fail within 30 days.
    Warning,
}

impl FindingLevel {
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Fault => "fault",
            Self::Warning => "warning",
        }
    }
}

/// Defines the names of findings.
macro_rules! names {
    ($($variant:ident $word:literal,)*) => {
        /// What a finding is about. Its word is in `openvpn.ignore`, the API and a metric label, so
        /// it never changes.
        #[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
        pub(crate) enum FindingName {
            $($variant,)*
        }

        impl FindingName {
            pub(crate) const ALL: &[Self] = &[$(Self::$variant,)*];

            pub(crate) fn of(word: &str) -> Option<Self> {
                Self::ALL.iter().copied().find(|name| name.as_str() == word)
            }

            pub(crate) const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $word,)*
                }
            }
        }
    };
}

names! {
    ServerUnreadable "server-unreadable",
    ServerNotRestarted "server-not-restarted",
    ProfilesUnreadable "profiles-unreadable",
    RemoteNoHost "remote-no-host",
    AddressDiffers "address-differs",
    PortDiffers "port-differs",
    ProtocolDiffers "protocol-differs",
    DeviceDiffers "device-differs",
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
    AuthoritySignsServers "authority-signs-servers",
    CrlExpired "crl-expired",
    CrlExpires "crl-expires",
    CrlInvalid "crl-invalid",
    PasswordRequired "password-required",
    PasswordUnchecked "password-unchecked",
    CertificateRequired "certificate-required",
    NameRulesBypassed "name-rules-bypassed",
    UserNotAdmitted "user-not-admitted",
    ClientConfigUnreadable "client-config-unreadable",
    ScriptCannotRun "script-cannot-run",
    CrlVerifyMissing "crl-verify-missing",
    CrlFileDiffers "crl-file-differs",
    CrlUnreadable "crl-unreadable",
    GateMissing "gate-missing",
    GateCannotRun "gate-cannot-run",
    GateRulesUnread "gate-rules-unread",
    OtherAuthority "other-authority",
    RevokedUserHasDownloads "revoked-user-has-downloads",
}

/// One way in which profiles and a VPN server disagree, or will. It holds no secret.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct VpnFinding {
    pub(crate) name: FindingName,
    pub(crate) level: FindingLevel,
    /// The configuration file of the instance that it is about, if it is about one.
    pub(crate) server: Option<PathBuf>,
    /// What is wrong: lower case, no period.
    pub(crate) cause: String,
    /// The command or the line that mends it.
    pub(crate) remedy: String,
    /// Whether a profile with it certainly cannot connect to the server as that runs now.
    pub(crate) stops: bool,
}

impl VpnFinding {
    pub(crate) fn warning(
        name: FindingName,
        cause: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        let (cause, remedy) = (cause.into(), remedy.into());
        Self { name, level: FindingLevel::Warning, server: None, cause, remedy, stops: false }
    }

    /// Makes a fault with which profiles still connect.
    pub(super) fn fault(
        name: FindingName,
        cause: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self { level: FindingLevel::Fault, ..Self::warning(name, cause, remedy) }
    }

    /// Makes a fault with which a profile cannot connect.
    pub(super) fn stop(
        name: FindingName,
        cause: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self { stops: true, ..Self::fault(name, cause, remedy) }
    }

    pub(super) fn at(self, server: &Path) -> Self {
        Self { server: Some(server.to_owned()), ..self }
    }

    pub(super) fn into_warning(self) -> Self {
        Self { level: FindingLevel::Warning, stops: false, ..self }
    }

    /// Returns `true` if its name is among `names`.
    pub(crate) fn is_among(&self, names: &[String]) -> bool {
        names.iter().any(|name| name == self.name.as_str())
    }

    pub(crate) fn is_fault(&self) -> bool {
        self.level == FindingLevel::Fault
    }
}

/// Writes `NAME: SERVER: CAUSE: REMEDY`.
impl fmt::Display for VpnFinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: ", self.name.as_str())?;
        if let Some(server) = &self.server {
            write!(f, "{}: ", server.display())?;
        }
        write!(f, "{}: {}", self.cause, self.remedy)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_guide_has_each_finding_and_no_other() {
        let guide = include_str!("../../../docs/guide/troubleshooting.md");
        let (_, section) = guide.split_once("\n## Findings\n").unwrap();
        let rows = section.split("\n## ").next().unwrap().lines();
        let named = rows.filter_map(|row| Some(row.strip_prefix("| `")?.split_once('`')?.0));
        let names = FindingName::ALL.iter().map(|name| name.as_str());
        assert_eq!(named.collect::<Vec<_>>(), names.collect::<Vec<_>>());
    }
}
