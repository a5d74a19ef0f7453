//! Profiles rendered from an easy-rsa PKI and a client template.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use zeroize::Zeroizing;

use super::certificate::Certificate;
use super::index::{CertificateStatus, Index};
use super::layout::IdentityPem;
use super::pem::{self, Pem};
use super::pki_layout::PkiLayout;
use super::render::Material;
use super::server::FingerprintServer;
use super::shared_files::{SharedFiles, SharedParts};
use super::{Fingerprint, Passwords, Profile, ProfileError, ProfileSource, file, kind, revoked};
use crate::os::copies::locate_entry;
use crate::os::file_version::FileMemo;
use crate::token::{ProfileKind, UnixSeconds, UserName};

/// The paths of an easy-rsa PKI, and of what its profiles have in common.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct EasyRsaFiles {
    /// The directory with `issued` and `private`, and usually `ca.crt` and `index.txt`.
    pub pki: PathBuf,
    /// The client template and the TLS key.
    pub shared: SharedFiles,
    /// The server's configuration, if it has no authority and lists the fingerprints of its
    /// clients. `ca.crt` and `index.txt` are then not read.
    pub fingerprints: Option<PathBuf>,
}

impl EasyRsaFiles {
    fn layout(&self) -> PkiLayout<'_> {
        PkiLayout::new(&self.pki)
    }

    fn certificate(&self, user: &UserName) -> PathBuf {
        self.layout().certificate(user.as_str())
    }

    fn key(&self, user: &UserName) -> PathBuf {
        self.layout().key(user.as_str())
    }

    /// Returns all problems that affect every profile.
    #[must_use]
    pub fn check(&self) -> Vec<ProfileError> {
        if !locate_entry(&self.pki).is_dir() {
            return vec![ProfileError::NotADirectory { path: self.pki.clone() }];
        }
        let directories = [self.layout().issued(), self.layout().private()];
        let missing = directories.into_iter().filter(|path| !locate_entry(path).is_dir());
        let mut problems: Vec<_> =
            missing.map(|path| ProfileError::NotADirectory { path }).collect();
        match self.read_clients() {
            Ok(clients) => problems.extend(self.read_server(&clients).err()),
            Err(problem) => {
                problems.push(problem);
                if self.fingerprints.is_none() {
                    let clients = ClientList::OfAuthority(Index::default());
                    problems.extend(self.read_server(&clients).err());
                }
            }
        }
        problems.extend(self.shared.check());
        problems
    }

    /// The file that says which certificates are valid.
    fn clients(&self) -> PathBuf {
        self.fingerprints.clone().unwrap_or_else(|| self.layout().index())
    }

    fn read_clients(&self) -> Result<ClientList, ProfileError> {
        let path = self.clients();
        if self.fingerprints.is_some() {
            return FingerprintServer::read(&path).map(ClientList::OfServer);
        }
        let index = Index::parse(&file::read_text_verbatim(&path)?);
        index.map(ClientList::OfAuthority).map_err(|source| ProfileError::Index { path, source })
    }

    /// The file with the certificate by which clients recognize their server: its authority's, or
    /// its own.
    fn server(&self, clients: &ClientList) -> PathBuf {
        match clients {
            ClientList::OfServer(server) => server.certificate_file.clone(),
            ClientList::OfAuthority(_) => self.layout().ca_certificate(),
        }
    }

    /// Returns the block by which clients recognize their server: the authority's certificates,
    /// without the text dump above them, or the server's fingerprint.
    fn read_server(&self, clients: &ClientList) -> Result<ServerBlock, ProfileError> {
        let path = self.server(clients);
        let text = match clients {
            ClientList::OfServer(FingerprintServer { inline_certificate: Some(text), .. }) => {
                text.clone()
            }
            ClientList::OfServer(_) | ClientList::OfAuthority(_) => file::read_text(&path)?,
        };
        let certificate = Certificate::first_in(&text, &path)?;
        Ok(match clients {
            ClientList::OfAuthority(_) => ServerBlock {
                name: "ca",
                body: pem::matching(&text, is_certificate),
                not_after: Some(certificate.not_after),
            },
            ClientList::OfServer(_) => ServerBlock {
                name: "peer-fingerprint",
                body: certificate.fingerprint.into(),
                not_after: None,
            },
        })
    }
}

/// The block by which clients recognize their server.
struct ServerBlock {
    name: &'static str,
    body: Zeroizing<String>,
    /// The first moment at which clients no longer accept the authority.
    not_after: Option<UnixSeconds>,
}

/// Who says which certificates are valid.
#[derive(Debug)]
enum ClientList {
    /// The index of the authority.
    OfAuthority(Index),
    /// The server, which lists their fingerprints.
    OfServer(FingerprintServer),
}

impl ClientList {
    /// Returns `None` for a certificate that the authority did not issue.
    fn status(&self, certificate: &Certificate) -> Option<CertificateStatus> {
        match self {
            Self::OfAuthority(index) => index.status(&certificate.serial),
            Self::OfServer(server) if server.accepts(&certificate.fingerprint) => {
                Some(CertificateStatus::Valid)
            }
            // The files of a removed user may be kept.
            Self::OfServer(_) => Some(CertificateStatus::Revoked),
        }
    }

    /// Returns the files that the server's configuration includes.
    fn included(&self) -> &[PathBuf] {
        match self {
            Self::OfAuthority(_) => &[],
            Self::OfServer(server) => server.files.get(1..).unwrap_or_default(),
        }
    }

    fn has_revoked(&self, user: &UserName) -> bool {
        matches!(self, Self::OfAuthority(index) if index.has_revoked(user))
    }
}

/// Profiles rendered from an easy-rsa PKI and a client template. Each load checks all files for
/// changes, so a revocation takes effect at once.
#[derive(Clone, Debug)]
pub struct EasyRsa {
    files: EasyRsaFiles,
    passwords: Passwords,
    /// The list of valid certificates, while its file is unchanged.
    clients: Arc<Mutex<Option<KnownClients>>>,
    /// The result of [`Self::read_parts`], while the files are unchanged.
    parts: Arc<FileMemo<(SharedParts, Option<UnixSeconds>)>>,
}

/// A list of valid certificates, and the fingerprint of its file.
type KnownClients = (Fingerprint, Arc<ClientList>);

/// A user's valid certificate, with its private key if the profile contains them.
struct ClientIdentity {
    certificate: Zeroizing<String>,
    key: Option<Zeroizing<String>>,
    not_after: UnixSeconds,
}

impl ClientIdentity {
    /// Returns the certificate and the key if the profile contains them.
    fn pem(&self) -> Option<IdentityPem<'_>> {
        Some(IdentityPem { certificate: &self.certificate, key: self.key.as_ref()?.as_str() })
    }
}

impl EasyRsa {
    /// Opens a PKI.
    ///
    /// # Errors
    ///
    /// The first problem that [`EasyRsaFiles::check`] finds.
    pub fn open(files: EasyRsaFiles) -> Result<Self, ProfileError> {
        match files.check().into_iter().next() {
            Some(problem) => Err(problem),
            None => Ok(Self {
                files,
                passwords: Passwords::default(),
                clients: Arc::default(),
                parts: Arc::new(FileMemo::empty()),
            }),
        }
    }

    /// Returns the source for a server that asks for passwords or does not.
    #[must_use]
    pub fn with_passwords(self, passwords: Passwords) -> Self {
        Self { passwords, parts: Arc::new(FileMemo::empty()), ..self }
    }

    /// Returns the list of valid certificates. It may have 100,000 lines, so it is parsed once for
    /// each change.
    fn clients(&self) -> Result<Arc<ClientList>, ProfileError> {
        let mut known = self.clients.lock().unwrap_or_else(PoisonError::into_inner);
        let mut paths = vec![self.files.clients()];
        paths.extend(known.iter().flat_map(|(_, clients)| clients.included()).cloned());
        let fingerprint = file::fingerprint(&paths);
        if let Some((_, clients)) = known.as_ref().filter(|(of, _)| *of == fingerprint) {
            return Ok(Arc::clone(clients));
        }
        let clients = Arc::new(self.files.read_clients()?);
        *known = Some((fingerprint, Arc::clone(&clients)));
        Ok(clients)
    }

    /// Returns the files that [`Self::read_parts`] depends on. The index is not among them.
    fn shared_paths(&self) -> Vec<PathBuf> {
        let files = &self.files;
        let clients = files.fingerprints.as_ref().and_then(|_| self.clients().ok());
        let mut paths: Vec<_> = files.fingerprints.iter().cloned().collect();
        paths.extend(clients.iter().flat_map(|clients| clients.included()).cloned());
        paths.push(
            clients
                .map_or_else(|| files.layout().ca_certificate(), |clients| files.server(&clients)),
        );
        paths.extend(files.shared.paths());
        paths
    }

    /// Reads the files that all profiles share. Also returns when the CA expires, if there is one.
    fn read_parts(&self) -> Result<(SharedParts, Option<UnixSeconds>), ProfileError> {
        let server = self.files.read_server(&*self.clients()?)?;
        let block = Material { name: server.name, body: &server.body };
        Ok((self.files.shared.read(self.passwords, block, "")?, server.not_after))
    }

    /// Returns the certificate of `user` if it is listed as valid. An older one of the same name
    /// may be revoked.
    fn certificate(
        &self,
        user: &UserName,
        kind: ProfileKind,
        clients: &ClientList,
    ) -> Result<(Zeroizing<String>, Certificate), ProfileError> {
        let path = self.files.certificate(user);
        let text = file::read_text(&path).map_err(|error| match error.is_missing() {
            // easy-rsa moves a revoked certificate away.
            true if clients.has_revoked(user) => {
                ProfileError::CertificateRevoked { user: user.clone() }
            }
            true => ProfileError::NotFound { user: user.clone(), kind },
            false => error,
        })?;
        let certificate = Certificate::first_in(&text, &path)?;
        if !certificate.belongs_to(user) {
            let name = certificate.client_name().map(str::to_owned);
            return Err(ProfileError::WrongCertificate { user: user.clone(), path, name });
        }
        match clients.status(&certificate) {
            Some(CertificateStatus::Valid) => {
                Ok((pem::matching(&text, is_certificate), certificate))
            }
            Some(CertificateStatus::Revoked) => {
                Err(ProfileError::CertificateRevoked { user: user.clone() })
            }
            Some(CertificateStatus::Expired) => Err(ProfileError::CertificateExpired {
                user: user.clone(),
                at: certificate.not_after,
            }),
            None => Err(ProfileError::CertificateUnlisted {
                user: user.clone(),
                serial: certificate.serial.to_string(),
                index: self.files.clients(),
            }),
        }
    }

    /// Returns the user's identity, or `None` if the user never had a certificate and the kind needs
    /// none. A user whose certificate is not valid gets no profile of any kind.
    fn identity(
        &self,
        user: &UserName,
        kind: ProfileKind,
        clients: &ClientList,
        now: UnixSeconds,
    ) -> Result<Option<ClientIdentity>, ProfileError> {
        let (text, certificate) = match self.certificate(user, kind, clients) {
            Err(ProfileError::NotFound { .. }) if !kind::has_certificate(kind) => return Ok(None),
            other => other?,
        };
        certificate.validate_time(user, now)?;
        let key = kind::has_certificate(kind).then(|| self.read_key(user)).transpose()?;
        if key.as_ref().is_some_and(|key| !certificate.may_be_of(key)) {
            return Err(ProfileError::WrongKey { user: user.clone(), path: self.files.key(user) });
        }
        Ok(Some(ClientIdentity { certificate: text, key, not_after: certificate.not_after }))
    }

    fn read_key(&self, user: &UserName) -> Result<Zeroizing<String>, ProfileError> {
        let path = self.files.key(user);
        let text = file::read_text(&path).map_err(|error| match error.is_missing() {
            true => ProfileError::KeyMissing { user: user.clone(), path: path.clone() },
            false => error,
        })?;
        let key = pem::matching(&text, |pem| pem.is_private_key());
        if key.is_empty() {
            return Err(ProfileError::NoPem { path, what: "private key" });
        }
        Ok(key)
    }
}

impl ProfileSource for EasyRsa {
    fn template(&self) -> Option<&Path> {
        Some(&self.files.shared.template)
    }

    fn delivers_from_pki(&self) -> bool {
        true
    }

    /// Returns the users with a client certificate that is listed as valid.
    fn users(&self) -> Result<Vec<UserName>, ProfileError> {
        let clients = self.clients()?;
        let mut users = file::file_stems(&self.files.layout().issued(), ".crt")?;
        users.retain(|user| self.certificate(user, ProfileKind::UserLocked, &clients).is_ok());
        users.sort();
        Ok(users)
    }

    fn lists_user(&self, user: &UserName) -> Result<bool, ProfileError> {
        let certificate = self.certificate(user, ProfileKind::UserLocked, &*self.clients()?);
        Ok(file::is_listable(user) && certificate.is_ok())
    }

    fn possible_users(&self, listed: &mut Fingerprint) -> Result<Vec<UserName>, ProfileError> {
        self.clients()?;
        file::changed_stems(&self.files.layout().issued(), &[".crt"], listed)
    }

    fn warnings(&self, now: UnixSeconds) -> Vec<ProfileError> {
        let Ok(clients) = self.clients() else { return Vec::new() };
        let users = file::file_stems(&self.files.layout().issued(), ".crt").unwrap_or_default();
        let errors = users
            .iter()
            .filter_map(|user| self.certificate(user, ProfileKind::UserLocked, &clients).err());
        let misnamed = errors
            .filter(|error| matches!(error, ProfileError::WrongCertificate { name: Some(_), .. }));
        let crl = self.files.layout().crl();
        let expired = revoked::next_update(&crl).filter(|at| now >= *at);
        misnamed.chain(expired.map(|at| ProfileError::CrlExpired { path: crl, at })).collect()
    }

    fn load(
        &self,
        user: &UserName,
        kind: ProfileKind,
        now: UnixSeconds,
    ) -> Result<Profile, ProfileError> {
        self.passwords.check(user, kind)?;
        let clients = self.clients()?;
        let identity = self.identity(user, kind, &clients, now)?;
        let current = self.parts.try_get(&self.shared_paths(), || self.read_parts())?;
        let (ref parts, ca_until) = *current;
        if let Some(at) = ca_until.filter(|at| now >= *at) {
            return Err(ProfileError::AuthorityExpired {
                path: self.files.layout().ca_certificate(),
                at,
            });
        }
        let ends = identity.iter().map(|identity| identity.not_after).chain(ca_until);
        parts.profile(user, kind, identity.as_ref().and_then(ClientIdentity::pem), ends.min())
    }

    fn passwords(&self) -> Passwords {
        self.passwords
    }

    fn has_download_keys(&self) -> bool {
        self.files.shared.has_download_keys()
    }

    fn files(&self, user: &UserName, _kind: ProfileKind) -> Vec<PathBuf> {
        let files = &self.files;
        let list = files.clients();
        let mut paths = vec![list.clone(), files.certificate(user), files.key(user)];
        paths.extend(self.shared_paths().into_iter().filter(|path| *path != list));
        paths
    }
}

fn is_certificate(pem: &Pem<'_>) -> bool {
    pem.label == "CERTIFICATE"
}
