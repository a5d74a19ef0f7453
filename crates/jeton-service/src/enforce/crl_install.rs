//! Gives an administrator's CRL to each server that trusts its CA: `jeton crl install`.
//!
//! All places are checked before the first is written, so a refused CRL changes nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_core::profile::indexed_certificates;
use jeton_core::text::counted;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, Crl, PkiSerial, name};
use jeton_openvpn::findings::{RevocationMethod, ServerInspection, check_revocation};
use jeton_openvpn::pki::{PkiSearch, ca_certificate_file, find_copies, read_certificates};
use jeton_openvpn::server::{CrlVerify, Restart, VpnServer};
use rustix::fs::{Access, access};
use rustix::io::Errno;

use super::crl_update::{serial_file, update_file, write_public};
use super::paths::{damaged_path, kept_path};
use super::root_files;
use crate::certificates::ca::crl_file::replacement::{
    CrlRefusal, CrlReplacement, NEW_CRLS_MAX, ReplacedCrls, parse_new_crls, replace_crls,
};

const NEW_CRL: &str = "make a new CRL that is valid for years, and install that";

/// What to install, and where.
pub struct CrlInstallation<'a> {
    /// The file with the CRL, or its PKI. `None` stands for the PKI of the servers.
    pub source: Option<&'a Path>,
    pub servers: &'a [VpnServer],
    /// The PKIs that the settings name.
    pub named_pkis: &'a [PathBuf],
    pub drops_revocations: bool,
    pub now: UnixSeconds,
}

/// What an installation has done.
#[derive(Debug, Default)]
pub struct InstalledCrl {
    /// The files and directories that were written.
    pub changed: Vec<PathBuf>,
    /// Those that already had the CRL.
    pub unchanged: Vec<PathBuf>,
    /// The copies of damaged files.
    pub saved: Vec<PathBuf>,
    /// The servers that read their `crl-verify` line only at their next start.
    pub awaiting_restart: Vec<PathBuf>,
    /// Why a server that trusts the CA does not refuse the revoked certificates.
    pub failures: Vec<Failure>,
}

/// A file or directory of `crl-verify`, and the CRLs that it gets.
#[derive(Default)]
struct CrlTarget {
    is_directory: bool,
    replacements: Vec<CrlReplacement>,
    /// The CAs of the servers that read it.
    trusted: Vec<Certificate>,
}

/// A PKI on this machine.
struct LocalPki {
    dir: PathBuf,
    ca: Certificate,
    /// Whether the settings or the search for a server's PKI lead to it.
    is_in_use: bool,
}

impl CrlInstallation<'_> {
    /// Installs the CRL. An error means that nothing has changed.
    pub fn run(&self) -> Result<InstalledCrl, Failure> {
        let mut pkis = self.pkis_in_use();
        let source = self.source_file(&pkis)?;
        let hint = "name a PKI's CRL, such as pki/crl.pem";
        let bytes = input::bytes(&source, input::LIST_MAX)
            .map_err(Failure::cannot("read", &source, hint))?;
        let crls =
            parse_new_crls(&bytes, self.now).map_err(|why| explain(why, &source, &source))?;
        pkis.extend(LocalPki::read(durable::parent(&source), false));

        let mut targets = BTreeMap::new();
        let mut trusting = BTreeMap::new();
        for crl in &crls {
            let mut is_trusted = false;
            for server in self.servers {
                let Some(ca) = find_signer(crl, server, &pkis)? else { continue };
                is_trusted = true;
                trusting.insert(&server.file, server);
                let may_drop = (!self.drops_revocations).then(|| self.expired(&ca, &pkis));
                let new = CrlReplacement { crl: crl.clone(), ca, may_drop };
                add_target(&mut targets, server, new)?;
            }
            if !is_trusted {
                return Err(self.untrusted(crl, &source));
            }
        }
        for (path, target) in targets.iter().filter(|(_, target)| !target.is_directory) {
            self.edit(&source, path, &root_files::read(path)?, target)?;
        }

        let mut installed = InstalledCrl::default();
        for (path, target) in targets {
            match self.write(&source, &path, &target, &mut installed.saved) {
                Ok(true) => installed.changed.push(path),
                Ok(false) => installed.unchanged.push(path),
                Err(failure) => installed.failures.push(failure),
            }
        }
        trusting.into_values().for_each(|server| installed.check(server));
        Ok(installed)
    }

    fn pkis_in_use(&self) -> Vec<LocalPki> {
        let near = self.servers.iter().flat_map(|server| find_copies(server).in_use);
        let dirs = self.named_pkis.iter().cloned().chain(near);
        let dirs: BTreeSet<_> = dirs.filter_map(|dir| dir.canonicalize().ok()).collect();
        dirs.iter().filter_map(|dir| LocalPki::read(dir, true)).collect()
    }

    fn source_file(&self, pkis: &[LocalPki]) -> Result<PathBuf, Failure> {
        let cause = match (self.source, pkis) {
            (Some(pki), _) if pki.is_dir() => return Ok(pki.join("crl.pem")),
            (Some(file), _) => return Ok(file.to_owned()),
            (None, [only]) => return Ok(only.dir.join("crl.pem")),
            (None, []) => "found no PKI of the VPN server on this machine".to_owned(),
            (None, _) => {
                let dirs: Vec<_> = pkis.iter().map(|pki| pki.dir.display().to_string()).collect();
                format!("there are several PKIs: {}", dirs.join(", "))
            }
        };
        Err(Failure::say(cause, "name the CRL: `jeton crl install FILE`"))
    }

    /// Returns the certificates of `ca` that an index lists as expired. A CRL has no such dates.
    fn expired(&self, ca: &Certificate, pkis: &[LocalPki]) -> BTreeSet<PkiSerial> {
        let mut expired = BTreeSet::new();
        for pki in pkis.iter().filter(|pki| pki.ca.has_same_key(ca)) {
            let index = input::text(&pki.dir.join("index.txt"), input::INDEX_MAX);
            let rows = indexed_certificates(&index.unwrap_or_default()).unwrap_or_default();
            let rows = rows.iter().filter(|row| row.not_after < self.now);
            expired.extend(rows.filter_map(|row| PkiSerial::from_bytes(&row.serial)));
        }
        expired
    }

    fn untrusted(&self, crl: &Crl, source: &Path) -> Failure {
        let files: Vec<_> = self.servers.iter().map(|it| it.file.display().to_string()).collect();
        let issuer = crl.issuer_common_name().unwrap_or_else(|| crl.issuer().to_string());
        Failure::say(
            format!(
                "{} has a CRL of {issuer:?} that is not signed by a CA of {}",
                source.display(),
                files.join(" or ")
            ),
            "name the CRL of the server's PKI; many CAs have the same name. For an intermediate CA \
             that only clients send, put its ca.crt next to the CRL",
        )
    }

    /// Returns what the file at `path` is to contain instead of `content`.
    fn edit(
        &self,
        source: &Path,
        path: &Path,
        content: &[u8],
        target: &CrlTarget,
    ) -> Result<ReplacedCrls, Failure> {
        let kept = root_files::read(&kept_path(path))?;
        replace_crls(content, &kept, &target.replacements, &target.trusted, self.now)
            .map_err(|why| explain(why, source, path))
    }

    /// Returns `false` if nothing had to change at `path`.
    fn write(
        &self,
        source: &Path,
        path: &Path,
        target: &CrlTarget,
        saved: &mut Vec<PathBuf>,
    ) -> Result<bool, Failure> {
        if target.is_directory {
            // The directory does not say which CA a file belongs to, so none is removed.
            let serials = target.replacements.iter().flat_map(|new| new.crl.serials());
            let files = serials.filter_map(PkiSerial::from_bytes).map(|it| serial_file(path, it));
            let missing: Vec<_> = files.filter(|file| !file.exists()).collect();
            missing.iter().try_for_each(|file| write_public(file, b""))?;
            return Ok(!missing.is_empty());
        }

        let server_files: Vec<_> = self.servers.iter().map(|server| server.file.clone()).collect();
        update_file(path, &server_files, |content| {
            let new = self.edit(source, path, content, target)?;
            if new.was_damaged {
                let copy = damaged_path(path);
                // The file may contain a private key.
                durable::replace(&copy, 0o600, content)
                    .map_err(|error| root_files::failure("write", &copy, &error))?;
                saved.retain(|other| *other != copy);
                saved.push(copy);
            }
            Ok(Some(new.text))
        })
    }
}

impl InstalledCrl {
    /// Records why `server` does not use a CRL that was written to its place, or has no such place.
    fn check(&mut self, server: &VpnServer) {
        let inspection = ServerInspection::read(server.clone());
        if matches!(inspection.restart(), Restart::Pending(lines) if lines.contains("crl-verify")) {
            self.awaiting_restart.push(server.file.clone());
        }
        // A directory cannot take jeton's own CRL, which is no obstacle here.
        if server.crl.as_ref().is_some_and(|line| matches!(line.value, CrlVerify::Directory(_))) {
            return;
        }
        for finding in check_revocation(&inspection, RevocationMethod::Certificates) {
            let cause = format!("{}: {}", server.file.display(), finding.cause);
            self.failures.push(Failure::say(cause, finding.remedy));
        }
    }
}

impl LocalPki {
    fn read(dir: &Path, is_in_use: bool) -> Option<Self> {
        let ca = read_certificates(&ca_certificate_file(dir)).into_iter().next()?;
        Some(Self { dir: dir.to_owned(), ca, is_in_use })
    }
}

/// Returns the CA that has signed `crl`, if `server` trusts it.
fn find_signer(
    crl: &Crl,
    server: &VpnServer,
    pkis: &[LocalPki],
) -> Result<Option<Certificate>, Failure> {
    if server.trusts_only_fingerprints() {
        return Ok(None);
    }
    let search = PkiSearch::new(server);
    let is_signer = |ca: &&Certificate| {
        name::is_equivalent(ca.subject(), crl.issuer()) && crl.is_from_key_of(ca)
    };
    let mut signers: Vec<_> = search.trusted_cas().iter().filter(is_signer).collect();
    if signers.is_empty() {
        // Only clients may have the certificate of an intermediate CA, and `pkcs12` hides all CAs.
        let accepted = pkis.iter().filter(|pki| search.trusts(&pki.dir).unwrap_or(pki.is_in_use));
        signers.extend(accepted.map(|pki| &pki.ca).filter(is_signer));
    }

    // OpenSSL would ignore such a CRL, and the server would admit all revoked certificates.
    if let Some(ca) = signers.first()
        && !signers.iter().any(|ca| crl.names_issuer(ca))
    {
        return Err(Failure::say(
            format!(
                "the CRL refers to another certificate of the CA {} than {} has, so the server \
                 would ignore it",
                ca.label(),
                server.file.display()
            ),
            "give the server the renewed certificate with `jeton ca trust FILE`, and restart it",
        ));
    }
    Ok(signers.first().map(|ca| (*ca).clone()))
}

/// Adds the place that `server` reads, unless the server has none.
fn add_target(
    targets: &mut BTreeMap<PathBuf, CrlTarget>,
    server: &VpnServer,
    new: CrlReplacement,
) -> Result<(), Failure> {
    let (path, is_directory) = match server.crl.as_ref().map(|line| &line.value) {
        Some(CrlVerify::File(file)) => (file, false),
        Some(CrlVerify::Directory(dir)) => (dir, true),
        Some(CrlVerify::Inline(_)) | None => return Ok(()),
    };
    server.check_reach(path)?;
    let path = root_files::resolved(path);
    if path.is_symlink() {
        return Err(Failure::say(
            format!("{} is a symbolic link that another user can change", path.display()),
            "name the file itself in `crl-verify`, and restart the server",
        ));
    }

    let dir = if is_directory { &path } else { durable::parent(&path) };
    if access(dir, Access::WRITE_OK) == Err(Errno::ACCESS) {
        return Err(Failure::say(
            format!("you may not write to {}", dir.display()),
            "run this as root",
        ));
    }

    let target = targets.entry(root_files::canonical_name(&path).unwrap_or(path)).or_default();
    target.is_directory = is_directory;
    target.trusted.extend_from_slice(PkiSearch::new(server).trusted_cas());
    target.replacements.push(new);
    Ok(())
}

/// Explains why the CRL in `source` does not go into the server's file at `path`.
fn explain(refusal: CrlRefusal, source: &Path, path: &Path) -> Failure {
    let (source, path) = (source.display(), path.display());
    match refusal {
        CrlRefusal::Unreadable => Failure::say(
            format!("{source} has no CRL, or a damaged one"),
            "name a complete CRL in PEM or DER, such as pki/crl.pem",
        ),
        CrlRefusal::TooMany => Failure::say(
            format!("{source} has more than {NEW_CRLS_MAX} CRLs"),
            "name a file with only the latest CRL of each CA",
        ),
        CrlRefusal::Own => Failure::say(
            format!("{source} has only the CRL of jeton's CA"),
            "`jeton enforce` keeps that CRL current; name the CRL of your PKI",
        ),
        CrlRefusal::Delta => Failure::say(
            format!("{source} is a delta CRL, which OpenVPN ignores"),
            "name the complete CRL of that CA",
        ),
        CrlRefusal::Expired(at) => Failure::say(
            format!("the CRL in {source} expired at {at}, so the server would refuse every client"),
            NEW_CRL,
        ),
        CrlRefusal::Future(at) => Failure::say(
            format!("the CRL in {source} is dated {at}, which is in the future on this machine"),
            "check the clocks of this machine and of the machine that signed the CRL",
        ),
        CrlRefusal::NotLater(at) => Failure::say(
            format!("the CRL in {source} is not later than the one in effect in {path}, of {at}"),
            NEW_CRL,
        ),
        CrlRefusal::Drops(serials) => {
            let count = counted(serials.len(), "revoked certificate");
            let serials: Vec<_> = serials.iter().map(ToString::to_string).collect();
            Failure::say(
                format!(
                    "the CRL in {source} would let {count} of {path} back in: {}",
                    serials.join(", ")
                ),
                "if the PKI is an old copy, make the CRL in the original; otherwise put the revoked \
                 rows back into index.txt. If those certificates have expired or may connect \
                 again, add --drop-revocations",
            )
        }
        CrlRefusal::SharedKey => shared_key(),
        CrlRefusal::OtherDamage => Failure::say(
            format!("{path} has a damaged certificate or key, which jeton cannot restore"),
            "repair that file or move it away, and run this again",
        ),
    }
}

/// Returns the failure to give a server the CRL of a PKI whose key is also that of jeton's CA.
pub(super) fn shared_key() -> Failure {
    Failure::say(
        "jeton signs its own CRL with the PKI's key, and OpenVPN uses only one CRL of each CA",
        "give jeton a CA of its own, with `jeton ca new --parent PKI`",
    )
}
