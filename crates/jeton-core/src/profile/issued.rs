//! Profiles whose certificates are issued for each download. No file has a key of a user, and every
//! user can have a profile.

use std::path::PathBuf;

use pkcs8::der::pem::{LineEnding, encode_string};

use super::certificate::Certificate;
use super::download::{AuthorityId, CertificateTerms};
use super::render::Material;
use super::shared_files::SharedFiles;
use super::{Passwords, Profile, ProfileError, ProfileSource, file, kind, pem};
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
        let source = Self { shared, authority, id, lifetime, passwords };
        source.check().into_iter().next().map_or(Ok(source), Err)
    }

    fn check(&self) -> Vec<ProfileError> {
        self.authorities().err().into_iter().chain(self.shared.check()).collect()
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
        let Authorities { roots, intermediates, until } = self.authorities()?;
        if now >= until {
            return Err(ProfileError::AuthorityExpired { path: self.authority.clone(), at: until });
        }
        let ca = Material { name: "ca", body: &roots };
        if !kind::has_certificate(kind) {
            return self.shared.profile(user, kind, self.passwords, &[ca], Some(until));
        }
        if user.as_str().len() > USER_LEN_MAX {
            return Err(ProfileError::NameTooLong { user: user.clone(), len_max: USER_LEN_MAX });
        }
        // The profile is linted with blocks as long as the ones that it will have.
        let [cert, key] = ["CERTIFICATE", "PRIVATE KEY"].map(stand_in);
        let mut materials =
            vec![ca, Material { name: "cert", body: &cert }, Material { name: "key", body: &key }];
        if !intermediates.is_empty() {
            materials.push(Material { name: "extra-certs", body: &intermediates });
        }
        let profile = self.shared.profile(user, kind, self.passwords, &materials, None)?;
        let terms = CertificateTerms {
            authority: self.id,
            lifetime: self.lifetime,
            authority_until: until,
        };
        Ok(profile.without(&[("cert", &cert), ("key", &key)]).with_certificates(terms))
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

/// Returns a block in PEM that is longer than any certificate or key that is issued.
#[expect(clippy::expect_used, reason = "the labels are those of RFC 7468")]
fn stand_in(label: &str) -> String {
    encode_string(label, LineEnding::LF, &[0; 1_920]).expect("a valid label encodes")
}
