//! The configured source of profiles.

use std::path::Path;

use jeton_core::profile::{
    self, Directory, EasyRsa, EasyRsaFiles, IssuedProfiles, ProfileError, ProfileSource,
    SharedFiles, TlsKeyFile, TlsKeyKind,
};
use jeton_core::token::UnixSeconds;

use crate::node::config::{ControlKey, ProfilesConfig};

/// The number of seconds in a day.
const DAY: u64 = 24 * 60 * 60;

/// Opens the source of profiles.
///
/// # Errors
///
/// The first problem that affects every profile.
pub fn open(profiles: &ProfilesConfig) -> Result<Box<dyn ProfileSource>, ProfileError> {
    match profiles {
        ProfilesConfig::Directory { root, crl, passwords, is_exported } => {
            let source = Directory::open(root)?.with_crl(crl.clone()).with_exports(*is_exported);
            Ok(Box::new(source.with_passwords(*passwords)))
        }
        ProfilesConfig::EasyRsa { pki, template, control_key, fingerprints, passwords } => {
            let files = easy_rsa(pki, template, control_key.as_ref(), fingerprints.as_deref());
            Ok(Box::new(EasyRsa::open(files)?.with_passwords(*passwords)))
        }
        ProfilesConfig::Issue {
            ca_cert,
            certificate_days,
            template,
            control_key,
            passwords,
            ..
        } => {
            let files = shared(template, control_key.as_ref());
            let lifetime = u64::from(certificate_days.get()) * DAY;
            Ok(Box::new(IssuedProfiles::open(files, ca_cert.clone(), lifetime, *passwords)?))
        }
    }
}

/// Returns all problems that affect every profile, or, if there are none, those of single profiles.
pub fn check(profiles: &ProfilesConfig, now: UnixSeconds) -> Vec<ProfileError> {
    // `open` makes all the checks of a directory.
    if let ProfilesConfig::EasyRsa { pki, template, control_key, fingerprints, .. } = profiles {
        let of_all = easy_rsa(pki, template, control_key.as_ref(), fingerprints.as_deref()).check();
        if !of_all.is_empty() {
            return of_all;
        }
    }
    match open(profiles) {
        Ok(source) => profile::check_all(source.as_ref(), now),
        Err(error) => vec![error],
    }
}

fn easy_rsa(
    pki: &Path,
    template: &Path,
    control_key: Option<&ControlKey>,
    fingerprints: Option<&Path>,
) -> EasyRsaFiles {
    EasyRsaFiles {
        pki: pki.to_owned(),
        shared: shared(template, control_key),
        fingerprints: fingerprints.map(Path::to_owned),
    }
}

fn shared(template: &Path, control_key: Option<&ControlKey>) -> SharedFiles {
    let tls_key = control_key.map(|key| TlsKeyFile {
        kind: match key {
            ControlKey::TlsAuth(_) => TlsKeyKind::Auth,
            ControlKey::TlsCrypt(_) => TlsKeyKind::Crypt,
            ControlKey::TlsCryptV2(_) => TlsKeyKind::CryptV2Client,
            ControlKey::TlsCryptV2Server(_) => TlsKeyKind::CryptV2Server,
        },
        path: key.path().to_owned(),
    });
    SharedFiles { template: template.to_owned(), tls_key }
}
