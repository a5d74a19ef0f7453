//! Profiles whose certificates are issued for each download. No file has a key of a user, and every
//! user can have a profile.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::certificate::Certificate;
use super::download::{AuthorityId, CertificateTerms};
use super::render::Material;
use super::shared_files::{SharedFiles, SharedParts};
use super::{Passwords, Profile, ProfileError, ProfileSource, file, kind, pem};
use crate::os::file_version::FileMemo;
use crate::token::{ProfileKind, UnixSeconds, UserName};

/// The most bytes of a user's name. A common name has at most 64 (`TLS_USERNAME_LEN` of OpenVPN),
/// and nine of them may tell the user's downloads apart.
const USER_LEN_MAX: usize = 55;

/// Profiles whose certificates are issued for each download.
#[derive(Clone, Debug)]
pub struct IssuedProfiles {
    shared: SharedFiles,
    authority: PathBuf,
    /// The CA at the start. Nodes sign with its key until they are reloaded.
    id: AuthorityId,
    lifetime: u64,
    passwords: Passwords,
    /// The result of [`Self::read_parts`], while the files are unchanged.
    parts: Arc<FileMemo<(SharedParts, UnixSeconds)>>,
}

/// The certificates of the CAs, in PEM.
struct Authorities {
    /// The CAs by which clients recognize the server.
    roots: String,
    /// The CAs between a root and the certificates of clients.
    intermediates: String,
    until: UnixSeconds,
}

impl IssuedProfiles {
    /// Opens a source. `authority` contains the certificate of the authority and those above it,
    /// and of the server's authority if that is another one. Certificates are valid for `lifetime`
    /// seconds.
    ///
    /// # Errors
    ///
    /// The first problem of the files.
    pub fn open(
        shared: SharedFiles,
        authority: PathBuf,
        lifetime: u64,
        passwords: Passwords,
    ) -> Result<Self, ProfileError> {
        let own = Certificate::first_in(&file::read_text(&authority)?, &authority)?;
        let id = AuthorityId::of(&own.public_key);
        let parts = Arc::new(FileMemo::empty());
        let source = Self { shared, authority, id, lifetime, passwords, parts };
        source.check().into_iter().next().map_or(Ok(source), Err)
    }

    fn check(&self) -> Vec<ProfileError> {
        self.authorities().err().into_iter().chain(self.shared.check()).collect()
    }

    /// Reads all files. Also returns when the first of the CAs expires.
    fn read_parts(&self) -> Result<(SharedParts, UnixSeconds), ProfileError> {
        let Authorities { roots, intermediates, until } = self.authorities()?;
        let ca = Material { name: "ca", body: &roots };
        Ok((self.shared.read(self.passwords, ca, &intermediates)?, until))
    }

    fn authorities(&self) -> Result<Authorities, ProfileError> {
        let path = &self.authority;
        let text = file::read_text(path)?;
        let mut roots = String::new();
        let mut intermediates = String::new();
        let own = Certificate::first_in(&text, path)?;
        if AuthorityId::of(&own.public_key) != self.id {
            return Err(ProfileError::AuthorityReplaced { path: path.clone() });
        }
        let mut until = own.not_after;
        for pem in pem::blocks(&text).iter().filter(|pem| pem.label == "CERTIFICATE") {
            let certificate = Certificate::first_in(pem.text, path)?;
            until = until.min(certificate.not_after);
            let list = if certificate.is_root { &mut roots } else { &mut intermediates };
            list.extend([pem.text, "\n"]);
        }
        if roots.is_empty() {
            return Err(ProfileError::NoPem { path: path.clone(), what: "root certificate" });
        }
        Ok(Authorities { roots, intermediates, until })
    }
}

impl ProfileSource for IssuedProfiles {
    fn template(&self) -> Option<&Path> {
        Some(&self.shared.template)
    }

    /// Returns none: the files name no user.
    fn users(&self) -> Result<Vec<UserName>, ProfileError> {
        Ok(Vec::new())
    }

    fn serves_any_user(&self) -> bool {
        true
    }

    fn load(
        &self,
        user: &UserName,
        kind: ProfileKind,
        now: UnixSeconds,
    ) -> Result<Profile, ProfileError> {
        self.passwords.check(user, kind)?;
        let current = self.parts.try_get(&self.files(user, kind), || self.read_parts())?;
        let (ref parts, until) = *current;
        if now >= until {
            return Err(ProfileError::AuthorityExpired { path: self.authority.clone(), at: until });
        }
        if !kind::has_certificate(kind) {
            return parts.profile(user, kind, None, Some(until));
        }
        if user.as_str().len() > USER_LEN_MAX {
            return Err(ProfileError::NameTooLong { user: user.clone(), len_max: USER_LEN_MAX });
        }
        let terms = CertificateTerms {
            authority: self.id,
            lifetime: self.lifetime,
            authority_until: until,
        };
        Ok(parts.profile(user, kind, None, None)?.with_certificates(terms))
    }

    fn passwords(&self) -> Passwords {
        self.passwords
    }

    fn has_download_keys(&self) -> bool {
        true
    }

    fn files(&self, _user: &UserName, _kind: ProfileKind) -> Vec<PathBuf> {
        [self.authority.clone()].into_iter().chain(self.shared.paths()).collect()
    }
}
