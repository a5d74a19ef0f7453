//! The names of all problems. Pure.
//!
//! The word of a printed name is in JSON, metric labels and `openvpn.ignore`, so it never changes.

use std::fmt;

macro_rules! names {
    (
        findings { $($finding:ident $finding_word:literal,)* }
        printed { $($printed:ident $printed_word:literal,)* }
        unprinted { $($unprinted:ident $unprinted_word:literal,)* }
    ) => {
        /// A way in which profiles and a VPN server disagree, or will.
        #[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
        pub enum FindingName {
            $($finding,)*
        }

        impl FindingName {
            pub const ALL: &[Self] = &[$(Self::$finding,)*];

            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$finding => $finding_word,)*
                }
            }
        }

        /// What a problem is, whatever its words.
        #[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
        pub enum ProblemName {
            Finding(FindingName),
            $($printed,)*
            $($unprinted,)*
        }

        impl ProblemName {
            /// The names that the manual explains.
            pub const PRINTED: &[Self] = &[$(Self::Finding(FindingName::$finding),)* $(Self::$printed,)*];

            pub const fn as_str(self) -> &'static str {
                match self {
                    Self::Finding(finding) => finding.as_str(),
                    $(Self::$printed => $printed_word,)*
                    $(Self::$unprinted => $unprinted_word,)*
                }
            }
        }
    };
}

names! {
    findings {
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
        ProfilesLackCa "profiles-lack-ca",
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
    printed {
        TestDeviceRefused "test-device-refused",
        TestDeviceUntried "test-device-untried",
        ServerNotRunning "server-not-running",
        ServiceCannotListen "service-cannot-listen",
        ServerCannotStart "server-cannot-start",
        ApparmorRulesMissing "apparmor-rules-missing",
        WayInOpen "way-in-open",
        BlockedUserConnected "blocked-user-connected",
        BlockedLoginInUse "blocked-login-in-use",
        BlockUnchecked "block-unchecked",
        ServerNotNamed "server-not-named",
        ServerNotManaged "server-not-managed",
        ManagementSocketUnusable "management-socket-unusable",
        LastDayHeld "last-day-held",
        PkiUnreadable "pki-unreadable",
        VpnAddressUnreachable "vpn-address-unreachable",
        LinksPortClosed "links-port-closed",
        LinksUnreachable "links-unreachable",
        LinksCertificateRefused "links-certificate-refused",
        LinksCertificateOverdue "links-certificate-overdue",
        LinksCertificateSelfSigned "links-certificate-self-signed",
        SignInUnavailable "sign-in-unavailable",
        SignInSecretRefused "sign-in-secret-refused",
        DevicesUnlisted "devices-unlisted",
        BindingsLost "bindings-lost",
        Configuration "configuration",
        StatusUnknown "status-unknown",
        JobOverdue "job-overdue",
        StaffUndone "staff-undone",
        StaffListRefused "staff-list-refused",
        RevocationsNotInEffect "revocations-not-in-effect",
        ServerFileDisturbed "server-file-disturbed",
        LedgerRolledBack "ledger-rolled-back",
        LedgerSetBack "ledger-set-back",
        ClockWrong "clock-wrong",
        DiskFault "disk-fault",
        LedgerStopped "ledger-stopped",
        AuditLinesLost "audit-lines-lost",
        NoMajority "no-majority",
        UpgradeUnfinished "upgrade-unfinished",
        NodeSilent "node-silent",
        NodeError "node-error",
        NodeBehind "node-behind",
        NodeStalled "node-stalled",
        NodesDiffer "nodes-differ",
        NoSigner "no-signer",
        SingleSigner "single-signer",
        SingleAdmitter "single-admitter",
        NodeNotCompared "node-not-compared",
        NodeUnreached "node-unreached",
        NodeRefused "node-refused",
        VotersHalfChanged "voters-half-changed",
        VotersEven "voters-even",
    }
    // Only a plan finds these, and uses the names to show each problem once.
    unprinted {
        CaCannotBeReplaced "ca-cannot-be-replaced",
        CertificateForOtherHost "certificate-for-other-host",
        CertificateUnobtainable "certificate-unobtainable",
        ExportSkipped "export-skipped",
        OneDeviceAtATime "one-device-at-a-time",
        OutdatedAddress "outdated-address",
        PasswordIsEnough "password-is-enough",
        ProfilesCannotBeRepaired "profiles-cannot-be-repaired",
        ProxyMissing "proxy-missing",
        ServerOutOfReach "server-out-of-reach",
        CaPathMissing "ca-path-missing",
        PortShareMissing "port-share-missing",
        SocketMissing "socket-missing",
        TmpDirMissing "tmp-dir-missing",
        NodeNotReady "node-not-ready",
        PkiMayBeOld "pki-may-be-old",
        CaPathGoes "ca-path-goes",
        CrlGoes "crl-goes",
        DevicesStay "devices-stay",
        GateGoes "gate-goes",
        IssuedDevicesStay "issued-devices-stay",
        TemplateKeepsLines "template-keeps-lines",
        Unreadable "unreadable",
        CertbotMissing "certbot-missing",
        CredentialRestored "credential-restored",
        KeysReplaced "keys-replaced",
        PortChanges "port-changes",
        PortTaken "port-taken",
        ServerConflicts "server-conflicts",
        ServerNotInstalled "server-not-installed",
        SubnetChanges "subnet-changes",
    }
}

impl ProblemName {
    /// Returns `None` for a word that this binary does not know, which a newer node may send.
    pub fn parse(word: &str) -> Option<Self> {
        Self::PRINTED.iter().copied().find(|name| name.as_str() == word)
    }

    pub fn is_among(self, words: &[String]) -> bool {
        words.iter().any(|word| word == self.as_str())
    }

    /// Returns the problem that takes the place of this one if it gets worse, or is explained.
    #[expect(clippy::wildcard_enum_match_arm, reason = "most problems just end")]
    pub const fn successor(self) -> Option<Self> {
        match self {
            Self::Finding(FindingName::CertificateExpires) => {
                Some(Self::Finding(FindingName::CertificateExpired))
            }
            Self::Finding(FindingName::CrlExpires) => Some(Self::Finding(FindingName::CrlExpired)),
            Self::LinksCertificateOverdue => Some(Self::LinksCertificateRefused),
            Self::ServerNotRunning => Some(Self::ServerCannotStart),
            _ => None,
        }
    }

    /// Returns `true` if the problem concerns a job that a timer runs, and not the VPN or its links.
    pub const fn is_about_jobs(self) -> bool {
        matches!(self, Self::JobOverdue | Self::StaffUndone | Self::StaffListRefused)
    }

    /// Returns `true` if the problem concerns the public URL or its HTTPS certificate.
    pub const fn is_about_links(self) -> bool {
        matches!(
            self,
            Self::LinksPortClosed
                | Self::LinksUnreachable
                | Self::LinksCertificateRefused
                | Self::LinksCertificateOverdue
                | Self::LinksCertificateSelfSigned
        )
    }
}

impl From<FindingName> for ProblemName {
    fn from(finding: FindingName) -> Self {
        Self::Finding(finding)
    }
}

/// Compares a name as another process has sent it.
impl PartialEq<ProblemName> for String {
    fn eq(&self, name: &ProblemName) -> bool {
        self == name.as_str()
    }
}

impl fmt::Display for ProblemName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl FindingName {
    pub fn parse(word: &str) -> Option<Self> {
        let ProblemName::Finding(finding) = ProblemName::parse(word)? else { return None };
        Some(finding)
    }

    pub fn is_among(self, words: &[String]) -> bool {
        ProblemName::from(self).is_among(words)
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
    pub const fn is_personal(self) -> bool {
        matches!(self, Self::ClientRevoked | Self::UserNotAdmitted)
    }

    /// Returns `true` if the finding follows from the CRL, which a running server reads again.
    pub const fn is_about_crl(self) -> bool {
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

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_manual_explains_each_printed_name_and_no_other() {
        let page = include_str!("../../../../docs/reference/problems.md");
        let (tables, _) = page.split_once("\n## Checks for scripts\n").unwrap();
        let first_cells =
            tables.lines().filter_map(|row| Some(row.strip_prefix("| ")?.split_once(" |")?.0));
        let explained = first_cells.flat_map(|cell| cell.split('`').skip(1).step_by(2));
        let printed = ProblemName::PRINTED.iter().map(|name| name.as_str());
        assert_eq!(explained.collect::<BTreeSet<_>>(), printed.collect());
    }

    #[test]
    fn each_printed_word_has_one_name() {
        for name in ProblemName::PRINTED {
            assert_eq!(ProblemName::parse(name.as_str()), Some(*name));
        }
        assert_eq!(ProblemName::parse("from-a-newer-node"), None);
    }
}
