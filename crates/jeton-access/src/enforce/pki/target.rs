//! A certificate that root is asked to revoke. Pure.

use std::collections::HashSet;

use jeton_api::json::ways_in::{PkiRequest, WayIn};
use jeton_core::token::UserName;
use jeton_core::x509::Certificate;
use jeton_ledger::{CertificateKey, DeviceId, PkiSerial};

/// A certificate to revoke.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct PkiTarget {
    pub serial: PkiSerial,
    /// The index must list it under this name, unless the PKI has revoked it and has lost its row.
    pub name: UserName,
    /// Limits it to one PKI, because another may have the same serial number and name.
    pub key: Option<CertificateKey>,
    /// Whether the administrator has typed or seen `name`. Otherwise only the service says whose the
    /// certificate is, so one command revokes few of them.
    pub is_named: bool,
}

impl PkiTarget {
    /// Returns the certificate that is a `way` in for `user`, whom the administrator has named.
    pub fn of_way(user: &UserName, way: &WayIn) -> Option<Self> {
        let name = way.certificate_name.as_ref().unwrap_or(user).clone();
        Some(Self { serial: way.serial?, is_named: name == *user, name, key: way.certificate_id })
    }

    /// Returns `false` if it belongs to another PKI than that of `ca`.
    pub(super) fn may_be_from(&self, ca: Option<&Certificate>) -> bool {
        self.key.zip(ca).is_none_or(|(key, ca)| key == CertificateKey::issued_by(ca, self.serial))
    }
}

/// The certificates as a command line or a table names them.
#[derive(Debug, Default)]
pub struct TypedCertificates {
    texts: HashSet<String>,
    serials: HashSet<PkiSerial>,
}

impl TypedCertificates {
    pub fn new<'a>(texts: impl IntoIterator<Item = &'a str>) -> Self {
        let texts: HashSet<_> = texts.into_iter().map(str::to_owned).collect();
        let serials = texts.iter().filter_map(|text| text.parse().ok()).collect();
        Self { texts, serials }
    }

    /// Returns `true` if the serial number, the ID or a name of `target` was typed. Root checks all of
    /// them against the index, so the service cannot pass off another certificate as this one.
    pub fn include(&self, target: &PkiTarget) -> bool {
        let PkiTarget { serial, name, key, .. } = target;
        let id = key.filter(|key| key.serial == *serial).map(|key| key.to_string());
        let mut spellings =
            [name.to_string(), DeviceId::Pki(*serial).name(name)].into_iter().chain(id);
        self.serials.contains(serial) || spellings.any(|spelling| self.texts.contains(&spelling))
    }
}

impl From<PkiRequest> for PkiTarget {
    fn from(PkiRequest { certificate, key }: PkiRequest) -> Self {
        Self { serial: certificate.serial, name: certificate.user, key, is_named: true }
    }
}
