//! Finds the PKI of a server's clients.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use super::certificates::{above, certificates_in, certificates_of, share_a_key};
use crate::ca::has_issued;
use crate::failure::Failure;
use crate::setup::authority::parent::{certificate_of, key_of};
use crate::text::shell;
use crate::vpn::server::{Located, PemSource, VpnServer};

/// Where a PKI is, from a directory of easy-rsa, of the server, or of a user.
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

/// The most directories that are searched below a directory of homes or a home.
const ENTRIES_MAX: usize = 200;

/// Returns the directories in which the files of `server` may be. Any user could have put a file
/// into one that all can write to.
pub(super) fn directories(server: &VpnServer) -> Vec<PathBuf> {
    let own = server.file.parent();
    let all = [own, Some(server.directory.as_path()), own.and_then(Path::parent)];
    all.into_iter().flatten().filter(|dir| !is_open_to_all(dir)).map(Path::to_owned).collect()
}

pub(super) fn is_open_to_all(dir: &Path) -> bool {
    fs::metadata(dir).is_ok_and(|dir| dir.mode() & 0o002 != 0)
}

pub(super) fn is_without_authority(server: &VpnServer) -> bool {
    server.ca.is_none() && server.ca_directory.is_none() && server.peer.fingerprints.is_some()
}

/// Returns the PKI of the clients of `server`, at `named` or else near the server. If jeton
/// `issues` certificates, it needs only the authority of that, in any layout.
pub(super) fn find(
    server: &VpnServer,
    named: Option<&Path>,
    issues: bool,
) -> Result<PathBuf, Failure> {
    let named = named.map(|path| {
        let absolute = fs::metadata(path).and_then(|_| std::path::absolute(path));
        absolute.map_err(Failure::cannot("read", path, "name the directory with ca.crt"))
    });
    let named = named.transpose()?;
    let candidates = named.as_deref().map_or_else(|| near(server), below);
    let is_easy_rsa = |pki: &&PathBuf| {
        pki.join("issued").is_dir()
            && (pki.join("index.txt").is_file() || is_without_authority(server))
    };
    let can_sign = |pki: &&PathBuf| certificate_of(pki).is_file() && key_of(pki).is_some();
    let (own, foreign): (Vec<_>, Vec<_>) =
        candidates.into_iter().partition(|pki| is_trusted(server, pki) != Some(false));
    let easy_rsa = own.iter().find(is_easy_rsa);
    let signer = easy_rsa.filter(can_sign).or_else(|| own.iter().find(can_sign));
    if let Some(pki) = signer.filter(|_| issues).or(easy_rsa) {
        return Ok(pki.clone());
    }
    let at_home = in_a_home(server).filter(|_| named.is_none());
    let name_it = at_home.map_or_else(
        || "name the directory with ca.crt and the key of the authority: --pki DIR".to_owned(),
        |pki| format!("if this is the server's PKI, add: --pki {}", shell::path(&pki)),
    );
    let place = named.as_deref().or_else(|| server.file.parent()).unwrap_or(&server.file).display();
    Err(if let Some(flat) = signer {
        Failure::say(
            format!(
                "{} has an authority, but no index.txt and issued as in easy-rsa 3",
                flat.display()
            ),
            "add --issue, which needs only the authority; or name the PKI with --pki DIR",
        )
    } else if let Some(other) = foreign.iter().find(|pki| is_easy_rsa(pki) || can_sign(pki)) {
        let ca = server.ca.as_ref().map(|ca| ca.place.to_string()).unwrap_or_default();
        let other = other.display();
        Failure::say(format!("{other} is not the PKI of the server's authority ({ca})"), name_it)
    } else if issues {
        Failure::say(
            format!("no easy-rsa PKI and no key of the server's authority is near {place}"),
            format!("{name_it}; for a key on another machine, see docs/guide/authority.md"),
        )
    } else {
        let what = "no easy-rsa PKI, which is a directory with index.txt and issued, is near";
        Failure::say(format!("{what} {place}"), name_it)
    })
}

/// Returns whether the server takes the clients of `pki`; `None` if the files do not show that.
fn is_trusted(server: &VpnServer, pki: &Path) -> Option<bool> {
    let (trusted, own) =
        (certificates_of(server.ca.as_ref()), certificates_in(&certificate_of(pki)));
    let first = own.first().filter(|_| !trusted.is_empty())?;
    let is_below = above(first, &trusted).iter().any(|issuer| has_issued(issuer, first));
    Some(share_a_key(&own, &trusted) || is_below)
}

fn below(dir: &Path) -> Vec<PathBuf> {
    PLACES.iter().map(|place| dir.join(place).components().collect()).collect()
}

/// Returns the places beside the files of `ca` and `cert`, and then those near the configuration.
/// The last is the file of `ca` itself, whose key may be beside it under any name.
fn near(server: &VpnServer) -> Vec<PathBuf> {
    let file = |source: Option<&Located<PemSource>>| match &source?.value {
        PemSource::File(path) => Some(fs::canonicalize(path).map_or_else(
            |_| path.clone(),
            |target| if path.is_symlink() { target } else { path.clone() },
        )),
        PemSource::Inline(_) => None,
    };
    let (ca, cert) = (file(server.ca.as_ref()), file(server.cert.as_ref()));
    let of_ca = ca.as_deref().and_then(Path::parent);
    let of_cert = cert.as_deref().and_then(Path::parent).filter(|dir| dir.ends_with("issued"));
    let beside = of_ca.into_iter().chain(of_cert.and_then(Path::parent)).map(Path::to_owned);
    let mut all: Vec<_> = beside.collect();
    for dir in directories(server) {
        all.extend(below(&dir));
        // Such as EasyRSA-3.1.7, or a PKI for each instance.
        let others = entries(&dir).into_iter().flat_map(|entry| [entry.join("pki"), entry]);
        all.extend(
            others.filter(|pki| is_trusted(server, pki) == Some(true) && is_ours(pki, &dir)),
        );
    }
    all.extend(ca);
    all
}

/// Returns `true` if `pki` has the owner of `dir`, or belongs to root.
fn is_ours(pki: &Path, dir: &Path) -> bool {
    let owner = |path: &Path| fs::metadata(path).ok().map(|one| one.uid());
    owner(pki) == owner(dir) || owner(pki) == Some(0)
}

/// Returns a PKI of the server in a home directory. Any user can make one that looks like it, so
/// only the operator may choose it.
fn in_a_home(server: &VpnServer) -> Option<PathBuf> {
    let homes = std::iter::once(PathBuf::from("/root")).chain(entries(Path::new("/home")));
    let mut all = homes.flat_map(|home| entries(&home)).flat_map(|dir| below(&dir));
    all.find(|pki| key_of(pki).is_some() && is_trusted(server, pki) == Some(true))
}

fn entries(dir: &Path) -> Vec<PathBuf> {
    let all = fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut directories: Vec<_> = all.filter(|path| path.is_dir()).take(ENTRIES_MAX).collect();
    directories.sort();
    directories
}
