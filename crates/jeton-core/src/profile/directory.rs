//! Profiles stored as files: `<root>/<user>/<kind>.ovpn` for one kind, or `<root>/<user>.ovpn` for
//! all kinds.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use zeroize::Zeroizing;

use super::certificate::Certificate;
use super::document::OvpnDocument;
#[cfg(feature = "program")]
use super::exported::ExportedProfile;
use super::file::{self, file_stems};
use super::lint::{Subject, lint_document, linted_profile};
use super::render::render;
use super::revoked::RevokedFile;
use super::{Fingerprint, Passwords, Profile, ProfileError, ProfileSource};
use crate::os::copies::locate_entry;
use crate::token::{ProfileKind, UnixSeconds, UserName};

const SUFFIX: &str = ".ovpn";

/// A directory of finished profiles.
///
/// The file of one kind is served verbatim, and must be of that kind. The file for all kinds is
/// rendered as the requested kind.
#[derive(Clone, Debug)]
pub struct Directory {
    root: PathBuf,
    passwords: Passwords,
    /// A CRL, or the index of an easy-rsa PKI.
    crl: Option<Arc<RevokedFile>>,
    delivers_exports: bool,
}

impl Directory {
    /// Opens the directory `root`.
    ///
    /// # Errors
    ///
    /// [`ProfileError::NotADirectory`].
    pub fn open(root: impl Into<PathBuf>) -> Result<Self, ProfileError> {
        let root = root.into();
        if !locate_entry(&root).is_dir() {
            return Err(ProfileError::NotADirectory { path: root });
        }
        Ok(Self { root, passwords: Passwords::default(), crl: None, delivers_exports: false })
    }

    /// Returns the source for a server that asks for passwords or does not.
    #[must_use]
    pub fn with_passwords(self, passwords: Passwords) -> Self {
        Self { passwords, ..self }
    }

    /// Returns the source with a list of revoked certificates, which give no profile: a CRL, or the
    /// index of an easy-rsa PKI.
    #[must_use]
    pub fn with_crl(self, crl: Option<PathBuf>) -> Self {
        Self { crl: crl.map(|path| Arc::new(RevokedFile::new(path))), ..self }
    }

    /// Returns the source that delivers each file as it was exported, if `delivers_exports` is set.
    #[doc(hidden)]
    #[must_use]
    #[cfg(feature = "program")]
    pub fn with_exports(self, delivers_exports: bool) -> Self {
        Self { delivers_exports, ..self }
    }

    fn for_kind(&self, user: &UserName, kind: ProfileKind) -> PathBuf {
        self.root.join(user.as_str()).join(format!("{kind}{SUFFIX}"))
    }

    fn for_all_kinds(&self, user: &UserName) -> PathBuf {
        self.root.join(format!("{}{SUFFIX}", user.as_str()))
    }

    fn has_file_for_a_kind(&self, user: &UserName) -> bool {
        ProfileKind::ALL.iter().any(|kind| locate_entry(&self.for_kind(user, *kind)).is_file())
    }

    fn has_file_for_all_kinds(&self, user: &UserName) -> bool {
        locate_entry(&self.for_all_kinds(user)).is_file()
    }

    /// Validates the certificate in a profile and returns the first moment at which it is no longer
    /// valid; `None` for a profile without a certificate.
    fn validate_certificate(
        &self,
        text: &str,
        user: &UserName,
        path: &Path,
        now: UnixSeconds,
    ) -> Result<Option<UnixSeconds>, ProfileError> {
        let document = OvpnDocument::parse(text);
        let Some(body) = document.block("cert") else { return Ok(None) };
        let certificate = Certificate::first_in(body, path)?;
        certificate.validate_time(user, now)?;
        self.check_revocation(&certificate, user)?;
        if !certificate.names(user) {
            return Err(ProfileError::WrongCertificate {
                user: user.clone(),
                path: path.to_owned(),
                name: certificate.client_name().map(str::to_owned),
            });
        }
        if !certificate.may_be_of(document.block("key").unwrap_or_default()) {
            return Err(ProfileError::WrongKey { user: user.clone(), path: path.to_owned() });
        }
        Ok(Some(certificate.not_after))
    }

    fn check_revocation(
        &self,
        certificate: &Certificate,
        user: &UserName,
    ) -> Result<(), ProfileError> {
        if let Some(crl) = &self.crl
            && crl.has(&certificate.serial)?
        {
            return Err(ProfileError::CertificateRevoked { user: user.clone() });
        }
        Ok(())
    }

    /// Loads an export. The default kind gets any file, and another kind only a file of that kind,
    /// so that a server-locked link never delivers a private key.
    #[cfg(feature = "program")]
    fn load_export(
        &self,
        user: &UserName,
        kind: ProfileKind,
        now: UnixSeconds,
    ) -> Result<Profile, ProfileError> {
        let paths = [self.for_kind(user, kind), self.for_all_kinds(user)];
        if let Some(path) = paths.iter().find(|path| exists(path)) {
            let export = ExportedProfile::read(path)?;
            let profile = export.check(user, now)?;
            if let Some(certificate) = export.certificate() {
                self.check_revocation(certificate, user)?;
            }
            if kind == ProfileKind::UserLocked || kind == profile.exported_kind() {
                return Ok(profile);
            }
        }
        Err(ProfileError::NotFound { user: user.clone(), kind })
    }

    /// Renders the file for all kinds as `kind`.
    fn transform(
        &self,
        text: &str,
        user: &UserName,
        kind: ProfileKind,
        path: &Path,
    ) -> Result<Zeroizing<String>, ProfileError> {
        let document = OvpnDocument::parse(text);
        lint_document(text, &document, Subject::Template)
            .deny_fatal()
            .map_err(|findings| ProfileError::rejected(user, kind, path, findings))?;
        let host = document.first_remote();
        Ok(render(kind, self.passwords, user, host.as_deref(), &document, &[]))
    }
}

impl ProfileSource for Directory {
    fn users(&self) -> Result<Vec<UserName>, ProfileError> {
        let mut users = file_stems(&self.root, SUFFIX)?;
        users.retain(|user| self.has_file_for_all_kinds(user));
        let directories = file_stems(&self.root, "")?.into_iter();
        users.extend(directories.filter(|user| self.has_file_for_a_kind(user)));
        users.sort();
        users.dedup();
        Ok(users)
    }

    fn lists_user(&self, user: &UserName) -> Result<bool, ProfileError> {
        Ok(file::is_listable(user)
            && (self.has_file_for_all_kinds(user) || self.has_file_for_a_kind(user)))
    }

    fn possible_users(&self, listed: &mut Fingerprint) -> Result<Vec<UserName>, ProfileError> {
        file::changed_stems(&self.root, &[SUFFIX, ""], listed)
    }

    fn warnings(&self, _now: UnixSeconds) -> Vec<ProfileError> {
        let mut names = file_stems(&self.root, "").unwrap_or_default();
        names.sort();
        let misnamed = |name: &UserName| {
            Some(ProfileError::Misnamed {
                why: misnaming(name.as_str())?,
                path: self.root.join(name.as_str()),
            })
        };
        names.iter().filter_map(misnamed).collect()
    }

    fn load(
        &self,
        user: &UserName,
        kind: ProfileKind,
        now: UnixSeconds,
    ) -> Result<Profile, ProfileError> {
        #[cfg(feature = "program")]
        if self.delivers_exports {
            return self.load_export(user, kind, now);
        }
        self.passwords.check(user, kind)?;
        let own = self.for_kind(user, kind);
        if exists(&own) {
            let text = file::read_options(&own)?;
            let not_after = self.validate_certificate(&text, user, &own, now)?;
            return linted_profile(text, user, kind, self.passwords, &own, not_after);
        }
        let shared = self.for_all_kinds(user);
        if !exists(&shared) {
            return Err(ProfileError::NotFound { user: user.clone(), kind });
        }
        let text = file::read_options(&shared)?;
        // A user whose certificate is not valid gets no profile of any kind, so it is validated
        // even for a kind that leaves it out.
        let not_after = self.validate_certificate(&text, user, &shared, now)?;
        let text = self.transform(&text, user, kind, &shared)?;
        linted_profile(text, user, kind, self.passwords, &shared, not_after)
    }

    fn passwords(&self) -> Passwords {
        // jeton adds no password prompt to an export, so the pages need not offer a choice of kinds.
        if self.delivers_exports { Passwords::None } else { self.passwords }
    }

    fn delivers_exports(&self) -> bool {
        self.delivers_exports
    }

    fn files(&self, user: &UserName, kind: ProfileKind) -> Vec<PathBuf> {
        let mut files = vec![self.for_kind(user, kind), self.for_all_kinds(user)];
        #[cfg(feature = "program")]
        if self.delivers_exports {
            files.push(ExportedProfile::assignment_path(&self.for_all_kinds(user)));
        }
        files.extend(self.crl.iter().map(|crl| crl.path.clone()));
        files
    }
}

/// Returns what is wrong with the name of a file that looks like a profile.
fn misnaming(name: &str) -> Option<&'static str> {
    let lower = name.to_ascii_lowercase();
    let is_accent = |c| matches!(c, '\u{300}'..='\u{36f}');
    if name.ends_with(SUFFIX) {
        let mut pairs = name.chars().zip(name.chars().skip(1));
        pairs.any(|(letter, mark)| letter.is_ascii_alphabetic() && is_accent(mark)).then_some(
            "a letter and its accent are two characters in its name, as macOS writes them: rename \
             it, or run `convmv -f utf8 -t utf8 --nfc`",
        )
    } else {
        let ends = [SUFFIX, ".ovpn.txt", ".ovpn.rtf", ".conf", ".opvn"];
        let is_profile = ends.iter().any(|end| lower.ends_with(end));
        is_profile.then_some("the name of a profile must end in .ovpn, in lower case: rename it")
    }
}

/// Returns `true` if something other than a directory is at `path`: the directory of a user named
/// `x.ovpn` is not a profile of the user `x`. Also returns `true` if the metadata cannot be read,
/// so that reading the file reports why.
fn exists(path: &Path) -> bool {
    match fs::metadata(locate_entry(path)) {
        Ok(meta) => !meta.is_dir(),
        Err(error) => !matches!(
            error.kind(),
            std::io::ErrorKind::NotFound | std::io::ErrorKind::NotADirectory
        ),
    }
}
