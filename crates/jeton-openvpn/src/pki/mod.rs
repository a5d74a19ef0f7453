//! Finds the PKIs that issue the certificates of a server's clients.
//!
//! `jeton setup`, the findings and `jeton user block` all use this search, so they see the same PKIs.

mod by_user;
mod commands;
mod copies;
mod fingerprints;
mod index;
mod older;
pub mod reader;
mod renewed_root;
#[cfg(test)]
mod tests;
mod trusted;
mod unindexed;
mod untrusted;

use std::collections::HashSet;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use jeton_core::os::input;
use jeton_core::profile::PkiLayout;
use jeton_core::x509::{Certificate, KeySearch};

pub use self::by_user::PkiByUser;
pub use self::commands::{
    CrlDestination, PkiCommands, install_crl, make_crl_by_hand, make_crl_elsewhere,
};
pub(crate) use self::commands::{PkiOwner, issued_name};
pub use self::copies::PkiCopies;
use self::copies::have_same_ca;
pub use self::fingerprints::{FingerprintNames, blank_fingerprint};
pub use self::index::{PkiClient, PkiIndex};
pub use self::older::OlderDetails;
pub use self::renewed_root::RenewedRoot;
use self::trusted::TrustedCas;
pub use self::trusted::{
    ca_certificate_file, certificates_at, issued_files, read_certificates, share_a_key,
};
pub(crate) use self::unindexed::certificate_files;
pub use self::unindexed::{UnindexedCertificate, may_be_from};
pub(crate) use self::untrusted::UntrustedPki;
use crate::server::{Located, PemSource, VpnServer};

/// Where a PKI is, relative to a directory of easy-rsa, of the server, or of a user.
const PLACES: [&str; 8] = [
    "",
    "easy-rsa/pki",
    "pki",
    "easy-rsa/easyrsa3/pki",
    "easyrsa3/pki",
    "easy-rsa/3/pki",
    "easy-rsa/keys",
    "keys",
];

/// The most subdirectories of one directory that are searched.
const SUBDIRECTORIES_MAX: usize = 200;

/// Returns the PKI near `server` that most likely lists its clients.
pub fn find(server: &VpnServer) -> Option<PathBuf> {
    find_copies(server).in_use.into_iter().next()
}

/// Returns the PKI that [`find`] returns, and its copies.
pub fn find_copies(server: &VpnServer) -> PkiCopies {
    find_by_ca(server, &[]).into_iter().next().unwrap_or_default()
}

/// Returns each PKI in use whose clients `server` accepts: those near it, and the `named` ones.
pub fn find_all(server: &VpnServer, named: &[PathBuf]) -> Vec<PathBuf> {
    find_by_ca(server, named).into_iter().flat_map(|copies| copies.in_use).collect()
}

/// Returns the PKIs of each CA whose clients `server` accepts, as during a move to a new CA. A
/// `named` PKI is always in use, and comes after those near the server.
pub(crate) fn find_by_ca(server: &VpnServer, named: &[PathBuf]) -> Vec<PkiCopies> {
    let search = PkiSearch::new(server);
    let mut near: Vec<_> = search.candidates().filter(|pki| has_index(pki)).collect();
    near.sort_by_cached_key(|pki| !search.is_easy_rsa_3(pki));
    let mut seen = HashSet::new();
    near.retain(|pki| seen.insert(pki.canonicalize().ok()) && search.lists_clients(pki));

    let mut found = Vec::new();
    while let Some(first) = near.first().cloned() {
        found.push(PkiCopies::compare(&near));
        // If the server's CAs are hidden, nothing speaks for a second PKI.
        near.retain(|pki| {
            *pki != first && !have_same_ca(&first, pki) && search.trusts(pki) == Some(true)
        });
    }

    // The indexes of the users' certificates are known by their canonical paths, too.
    for pki in named.iter().filter_map(|pki| pki.canonicalize().ok()) {
        let is_found = |dir: &PathBuf| dir.canonicalize().is_ok_and(|dir| dir == pki);
        if found.iter().flat_map(|it| &it.in_use).any(is_found) || !search.lists_clients(&pki) {
            continue;
        }
        let is_copy = |it: &PkiCopies| it.in_use.iter().any(|dir| have_same_ca(dir, &pki));
        if let Some(copies) = found.iter_mut().find(|it| is_copy(it)) {
            copies.in_use.push(pki);
        } else if found.is_empty() || search.trusts(&pki) == Some(true) {
            found.push(PkiCopies { in_use: vec![pki], unused: Vec::new() });
        }
    }
    found
}

/// Returns the PKI near a `file` of the server, for a configuration that names no server.
pub fn find_near(file: &Path) -> Option<PathBuf> {
    let directories = file.ancestors().skip(1).take(2).filter(|dir| !is_world_writable(dir));
    directories.flat_map(usual_places).find(|pki| has_index(pki))
}

/// Returns the `servers` that may trust `pki`.
pub fn servers_of<'a>(pki: &Path, servers: &'a [VpnServer]) -> Vec<&'a VpnServer> {
    servers.iter().filter(|server| PkiSearch::new(server).trusts(pki) != Some(false)).collect()
}

/// The search for the PKI of one server.
pub struct PkiSearch<'a> {
    server: &'a VpnServer,
    trusted: TrustedCas,
}

impl<'a> PkiSearch<'a> {
    pub fn new(server: &'a VpnServer) -> Self {
        Self { server, trusted: TrustedCas::read(server) }
    }

    /// Returns the certificates in `ca` and `capath` of the server.
    pub fn trusted_cas(&self) -> &[Certificate] {
        &self.trusted.0
    }

    /// Returns whether the server accepts the clients of `pki`; `None` if the certificates of either
    /// side cannot be read.
    pub fn trusts(&self, pki: &Path) -> Option<bool> {
        self.trusted.accept_clients_of(&ca_certificate_file(pki))
    }

    /// Returns `true` if `pki` has an index, and the server accepts its clients.
    fn lists_clients(&self, pki: &Path) -> bool {
        // jeton does not open a `pkcs12` file, so only the place speaks for the PKI of its CA.
        let is_ca_hidden = self.server.ca.is_none() && self.server.pkcs12.is_some();
        has_index(pki) && self.trusts(pki).unwrap_or(is_ca_hidden)
    }

    /// Returns `true` if `pki` has the layout of easy-rsa 3, from which jeton can render profiles.
    pub fn is_easy_rsa_3(&self, pki: &Path) -> bool {
        has_easy_rsa_3_layout(pki) && (has_index(pki) || self.server.trusts_only_fingerprints())
    }

    /// Returns the places where the PKI may be, the most likely first. The last is the file of `ca`
    /// itself, whose key may be beside it under the same name.
    pub fn candidates(&self) -> impl Iterator<Item = PathBuf> {
        let ca = named_file(self.server.ca.as_ref());
        let cert = named_file(self.server.cert.as_ref());
        let crl = self.server.crl_file().map(|file| follow_link(file));

        let mut beside = Vec::new();
        beside.extend(ca.as_deref().and_then(Path::parent).map(Path::to_owned));
        if let Some(dir) = cert.as_deref().and_then(Path::parent)
            && dir.ends_with("issued")
        {
            beside.extend(dir.parent().map(Path::to_owned));
        }

        // OpenSSL's own layout has these files in `certs` and `crl`, below the index.
        let mut above = Vec::new();
        for file in [&ca, &cert, &crl].into_iter().flatten() {
            above.extend(file.ancestors().skip(1).take(2).map(Path::to_owned));
        }
        above.retain(|dir| !is_world_writable(dir));

        let near = server_directories(self.server).into_iter().flat_map(|dir| self.below(&dir));
        beside.into_iter().chain(near).chain(above).chain(ca)
    }

    /// Returns the usual places below `dir`, and then its other subdirectories with a trusted CA,
    /// such as `EasyRSA-3.1.7/pki`.
    fn below(&self, dir: &Path) -> Vec<PathBuf> {
        let mut places = usual_places(dir);
        places.extend(other_places(dir).filter(|pki| self.trusts(pki) == Some(true)));
        places
    }

    /// Returns a PKI of the server in a home directory. Any user can imitate a PKI there, so jeton
    /// only suggests the result to the administrator.
    pub fn find_in_homes(&self) -> Option<PathBuf> {
        homes()
            .flat_map(|home| subdirectories(&home))
            .flat_map(|dir| usual_places(&dir))
            .find(|pki| ca_key_file(pki).is_some() && self.trusts(pki) == Some(true))
    }
}

/// Returns `true` if `dir` contains the index of a PKI.
pub fn has_index(dir: &Path) -> bool {
    PkiLayout::new(dir).index().is_file()
}

/// Returns `true` if `pki` keeps its certificates where the commands of easy-rsa 3 look for them.
pub fn has_easy_rsa_3_layout(pki: &Path) -> bool {
    PkiLayout::new(pki).issued().is_dir()
}

/// Returns the home directories of root and of the other users.
pub fn homes() -> impl Iterator<Item = PathBuf> {
    std::iter::once(PathBuf::from("/root")).chain(subdirectories(Path::new("/home")))
}

/// Returns the places below `dir` where installers and tutorials put a PKI, beginning with `dir`.
pub fn usual_places(dir: &Path) -> Vec<PathBuf> {
    PLACES.iter().map(|place| dir.join(place).components().collect()).collect()
}

/// Returns the subdirectories of `dir`, and the `pki` in each, unless they belong to another user.
fn other_places(dir: &Path) -> impl Iterator<Item = PathBuf> {
    let places = subdirectories(dir).into_iter().flat_map(|entry| [entry.join("pki"), entry]);
    places.filter(move |pki| has_trusted_owner(pki, dir))
}

/// Returns the directories in which the files of `server` may be. Leaves out a world-writable
/// directory, into which any user could have put a file.
pub fn server_directories(server: &VpnServer) -> Vec<PathBuf> {
    let own = server.file.parent();
    let working = server.directory.as_path();
    let all = [own, Some(working), own.and_then(Path::parent), working.parent()];

    let mut directories = Vec::new();
    for dir in all.into_iter().flatten().map(Path::to_owned) {
        if !is_world_writable(&dir) && !directories.contains(&dir) {
            directories.push(dir);
        }
    }
    directories
}

pub fn is_world_writable(dir: &Path) -> bool {
    fs::metadata(dir).is_ok_and(|dir| dir.mode() & 0o002 != 0)
}

/// Returns whether `pki` has the key of its CA; `None` if this user may not look.
pub fn has_ca_key(pki: &Path) -> Option<bool> {
    ca_key_file(pki).map_or(Some(false), |key| key.try_exists().ok())
}

/// Returns the file with the CA's key, which is in `private` or beside the certificate.
pub fn ca_key_file(pki: &Path) -> Option<PathBuf> {
    let certificate = ca_certificate_file(pki);
    let mut stem = certificate.file_stem()?.to_str()?;
    if let Some(rest) = stem.strip_suffix("cert") {
        stem = rest.trim_end_matches(['-', '_', '.']);
    }

    for dir in [&certificate.with_file_name("private"), certificate.parent()?] {
        for suffix in [".key", "-key.pem", ".key.pem", "key.pem"] {
            let key = dir.join(format!("{stem}{suffix}"));
            // The code that reads the key reports a missing permission.
            let is_closed = |error: io::Error| error.kind() == io::ErrorKind::PermissionDenied;
            if key.try_exists().unwrap_or_else(is_closed) {
                return Some(key);
            }
        }
    }

    // XCA exports NAME.crt and NAME.pem. Other tools give that name to a certificate.
    let key = certificate.with_extension("pem");
    let has_key = key.is_file()
        && input::pem(&key, input::KEY_MAX)
            .is_ok_and(|text| KeySearch::Anywhere.finds_private_key(text.as_bytes()));
    has_key.then_some(key)
}

/// Returns the file that an option of the server leads to; `None` for an inline block.
fn named_file(source: Option<&Located<PemSource>>) -> Option<PathBuf> {
    source?.value.file().map(follow_link)
}

/// Returns the target of `path` if it is a symbolic link that leads to a file, and otherwise `path`.
pub fn follow_link(path: &Path) -> PathBuf {
    if path.is_symlink()
        && let Ok(target) = fs::canonicalize(path)
    {
        return target;
    }
    path.to_owned()
}

/// Returns `true` if `pki` belongs to root or to the owner of `dir`.
fn has_trusted_owner(pki: &Path, dir: &Path) -> bool {
    let owner = |path: &Path| fs::metadata(path).ok().map(|metadata| metadata.uid());
    owner(pki).is_some_and(|uid| uid == 0 || Some(uid) == owner(dir))
}

fn subdirectories(dir: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(dir) else { return Vec::new() };
    let paths = entries.flatten().map(|entry| entry.path());
    let mut found: Vec<_> = paths.filter(|path| path.is_dir()).take(SUBDIRECTORIES_MAX).collect();
    found.sort();
    found
}
