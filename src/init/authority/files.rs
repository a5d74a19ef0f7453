//! The files of a CA.

use std::path::{Path, PathBuf};
use std::{fs, io};

use jeton_core::failure::Failure;
use jeton_core::os::file_access::check_writers;
use jeton_core::os::{durable, input};
use jeton_core::text::shell;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::KeySearch;
use jeton_mint::keys::passphrase::Passphrase;
use jeton_redeem::ca::{CaError, CertificateAuthority, CertificateChain};
use jeton_service::node::config::{Config, ConfigError, ProfilesConfig};
use rustix::process::geteuid;

use super::installed::is_installed_ca;

/// The names of the files.
pub(crate) const CERTIFICATE: &str = "ca.crt";
pub(crate) const KEY: &str = "ca.key";
pub(crate) const REQUEST: &str = "ca.csr";

/// The directory of a CA beside jeton.toml.
pub(crate) const DIR: &str = "ca";

/// How many names are tried for the copy of an old certificate.
const COPIES_MAX: usize = 100;

/// The files of a CA, and the configuration of this machine, if there is one.
pub(crate) struct AuthorityFiles {
    pub(crate) dir: PathBuf,
    pub(crate) certificate: PathBuf,
    pub(crate) key: PathBuf,
    pub(crate) config: Option<Config>,
}

impl AuthorityFiles {
    /// Returns the files of a new CA in `dir`, or else beside the configuration.
    pub(crate) fn for_new_ca(dir: Option<&Path>, config: Option<&Path>) -> Result<Self, Failure> {
        let config = match Config::load(config) {
            Ok(config) => Some(config),
            Err(ConfigError::NotFound) => None,
            Err(error) => return Err(error.into()),
        };
        let file = config.as_ref().and_then(|config| config.file.as_ref());
        let beside = file.map(|file| file.with_file_name(DIR));
        let dir = dir.map(Path::to_owned).or(beside).unwrap_or_else(|| ".".into());
        let certificate = dir.join(CERTIFICATE);
        let key = dir.join(KEY);
        Ok(Self { dir, certificate, key, config })
    }

    /// Returns the files of the CA that `dir` or the configuration names, or else of a CA
    /// that was created without them.
    pub(crate) fn find(dir: Option<&Path>, config: Option<&Path>) -> Result<Self, Failure> {
        let mut files = Self::for_new_ca(dir, config)?;
        let profiles = files.config.as_ref().and_then(|config| config.profiles.as_ref());
        if dir.is_none()
            && let Some(ProfilesConfig::Issue { ca_cert, ca_key, .. }) = profiles
        {
            let key = ca_key.clone().unwrap_or_else(|| ca_cert.with_file_name(KEY));
            files.dir = key.parent().unwrap_or_else(|| Path::new(".")).to_owned();
            files.certificate.clone_from(ca_cert);
            files.key = key;
        }
        Ok(files)
    }

    /// Returns the certificates, or `None` if the file does not exist.
    pub(crate) fn existing(&self) -> Result<Option<CertificateChain>, Failure> {
        match CertificateChain::read(&self.certificate) {
            Ok(chain) => Ok(Some(chain)),
            Err(CaError::Io { source, .. }) if source.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns the certificates, which must exist.
    pub(crate) fn chain(&self) -> Result<CertificateChain, Failure> {
        self.existing()?.ok_or_else(|| {
            let what = format!("there is no CA: {} is missing", self.certificate.display());
            Failure::say(
                what,
                "create one with `jeton ca new`, or name its directory with --dir DIR",
            )
        })
    }

    /// Opens the CA in `certificate` with the key among these files.
    pub(crate) fn open(
        &self,
        certificate: &Path,
        passphrase: &Passphrase,
        at: UnixSeconds,
    ) -> Result<CertificateAuthority, Failure> {
        let passphrase = passphrase.opening(&self.key).map_err(CaError::from)?;
        Ok(CertificateAuthority::read(certificate, &self.key, passphrase.as_str(), at)?)
    }

    /// Writes the first certificates of the CA.
    pub(crate) fn install(&self, chain: &CertificateChain) -> Result<(), Failure> {
        update(&trusted_target(&self.certificate)?, &chain.to_pem()?)
    }

    /// Replaces the certificates `old`, and returns the path of an exact copy of their file. After a
    /// theft of the key, each certificate that has not expired must be revoked.
    pub(crate) fn renew(
        &self,
        old: &CertificateChain,
        new: &CertificateChain,
    ) -> Result<PathBuf, Failure> {
        let target = trusted_target(&self.certificate)?;
        let unreadable = |source| CaError::Io { path: target.clone(), source };
        let file = input::open_regular(&target).map_err(unreadable)?;
        let content = input::opened(&file, input::KEY_MAX).map_err(unreadable)?;
        if KeySearch::Anywhere.finds_private_key(&content) {
            return Err(Failure::say(
                format!(
                    "{} also has a private key, which a renewal would remove",
                    target.display()
                ),
                "move the key into a file of its own, and name that in `profiles.ca_key`",
            ));
        }

        let copy = self.path_for_copy(old, &content)?;
        durable::write_beside_like(&copy, &file, &content)
            .and_then(|staged| durable::rename(&staged, &copy))
            .map_err(unwritable(&copy))?;

        update(&target, &new.to_pem()?)?;
        Ok(copy)
    }

    /// Returns `ca-SERIAL.crt`, with a further number if that file has other content.
    fn path_for_copy(&self, old: &CertificateChain, content: &[u8]) -> Result<PathBuf, Failure> {
        let serial = old.serial();
        let mut path = self.certificate.with_file_name(format!("ca-{serial}.crt"));
        for next in 2..=COPIES_MAX {
            match input::regular(&path, input::KEY_MAX) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(path),
                Ok(existing) if *existing == content => return Ok(path),
                Ok(_) | Err(_) => path.set_file_name(format!("ca-{serial}-{next}.crt")),
            }
        }
        Err(Failure::say(
            format!("too many files in {} are named ca-{serial}", durable::parent(&path).display()),
            "move some of them to another directory",
        ))
    }

    /// Writes a request of the CA of `chain`, and returns its path. It replaces only an earlier
    /// request for the same key.
    pub(crate) fn write_request(
        &self,
        chain: &CertificateChain,
        request: &str,
    ) -> Result<PathBuf, Failure> {
        let path = self.dir.join(REQUEST);
        if path.symlink_metadata().is_ok() && !self.has_request(chain) {
            return Err(Failure::say(
                format!("{} already exists, and is not a request of this CA", path.display()),
                "nothing was changed; move that file away",
            ));
        }
        update(&path, request)?;
        Ok(path)
    }

    /// Removes the request that `chain` has answered. Any other file of that name stays.
    pub(crate) fn remove_request(&self, chain: &CertificateChain) {
        if self.has_request(chain) {
            // A request that stays does no harm.
            let _ = fs::remove_file(self.dir.join(REQUEST));
        }
    }

    fn has_request(&self, chain: &CertificateChain) -> bool {
        let request = input::regular(&self.dir.join(REQUEST), input::KEY_MAX);
        request.is_ok_and(|request| chain.owns_request(&request))
    }

    /// Returns the command that makes the VPN servers trust this CA.
    pub(crate) fn trust_command(&self) -> String {
        let mut command = "jeton ca trust".to_owned();
        let config = self.config.as_ref();
        if let Some(file) = config.and_then(|config| config.file.as_deref()) {
            command += &format!(" --config {}", shell::path(file));
        }
        if config.and_then(Config::ca_cert) != Some(&self.certificate) {
            command += &format!(" --dir {}", shell::path(&self.dir));
        }
        if config.is_none_or(|config| config.openvpn.config.is_empty()) {
            command += " --openvpn SERVER.conf";
        }
        command
    }

    /// Returns the changes to jeton.toml with which the service uses this CA.
    pub(crate) fn next_steps(&self) -> Result<String, Failure> {
        let file = self.config.as_ref().and_then(|config| config.file.as_deref());
        if file.is_none() && is_installed_ca(&self.dir) {
            let dir = std::path::absolute(&self.dir).unwrap_or_else(|_| self.dir.clone());
            let dir = shell::path(&dir);
            return Ok(format!("\nSet jeton up with this CA:\n  jeton setup --pki {dir}"));
        }

        let base = file.and_then(Path::parent);
        let setting = |named: &Path| {
            let within = base.and_then(|base| named.strip_prefix(base).ok());
            let path =
                within.map_or_else(|| std::path::absolute(named), |path| Ok(path.to_owned()));
            let path = path.unwrap_or_else(|_| named.to_owned());
            serde_json::to_string(&path.display().to_string()).map_err(|error| Failure::bug(&error))
        };
        let mut text = format!(
            "\nTo give each device a certificate of its own, set in [profiles] of {}:\n  \
             source = \"issue\"\n  ca_cert = {}\n  ca_key = {}\n",
            file.unwrap_or_else(|| Path::new("jeton.toml")).display(),
            setting(&self.certificate)?,
            setting(&self.key)?,
        );
        let config = self.config.as_ref();
        match config.and_then(|config| config.profiles.as_ref()) {
            Some(ProfilesConfig::EasyRsa { pki, fingerprints, .. }) => {
                // The server's rules for a user, such as `disable`, must keep applying.
                text += "  common_name = \"user\"\n";
                let also = if fingerprints.is_some() { " and `fingerprints`" } else { "" };
                text += &format!("Remove `pki`{also} from that section.\n");
                if config.is_some_and(|config| config.openvpn.pki.is_none()) {
                    text += "So that a block still finds the certificates of your PKI, set in ";
                    text += &format!("[openvpn]:\n  pki = {}\n", setting(pki)?);
                }
            }
            Some(ProfilesConfig::Directory { .. }) => {
                text += "Remove `root`, `crl` and `passwords` from that section.\n\
                         Name a client configuration without certificates in `template`.\n";
            }
            Some(ProfilesConfig::Issue { .. }) | None => {}
        }

        if config.is_none_or(|config| config.openvpn.config.is_empty()) {
            text += "For revocations to reach the VPN server, list its configuration in `config` of \
                     [openvpn],\nand run `jeton enforce` there as root.\n";
        }
        Ok(text + "Then restart jeton, and run `jeton setup` to check the VPN server.")
    }
}

/// Returns the file that `path` leads to. Refuses a symbolic link that another user could have
/// placed, because root would then write wherever that user likes.
pub(crate) fn trusted_target(path: &Path) -> Result<PathBuf, Failure> {
    if !path.is_symlink() {
        return Ok(path.to_owned());
    }
    if let Err(error) = check_writers(path, &[geteuid().as_raw()]) {
        return Err(Failure::say(
            format!("{} is a symbolic link that another user can change: {error}", path.display()),
            "nothing was changed; replace the link with the file itself",
        ));
    }
    path.canonicalize().map_err(Failure::cannot("follow the link", path, "remove the link"))
}

/// Writes a public file. An existing file keeps its owner and permissions.
fn update(path: &Path, text: &str) -> Result<(), Failure> {
    durable::update(path, 0o644, text.as_bytes()).map_err(unwritable(path))
}

fn unwritable(path: &Path) -> impl Fn(io::Error) -> Failure {
    Failure::cannot("write", path, "check that the disk is not full and that you may write there")
}
