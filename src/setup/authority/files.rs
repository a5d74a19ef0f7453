//! The files of an authority.

use std::io;
use std::path::{Path, PathBuf};

use crate::ca::{CaError, CertificateAuthority, CertificateChain};
use crate::config::{Config, ConfigError, ProfilesConfig};
use crate::failure::Failure;
use crate::mint::signing::passphrase::Passphrase;
use crate::os::durable;
use crate::token::UnixSeconds;

/// The names of the files.
pub(crate) const CERTIFICATE: &str = "ca.crt";
pub(crate) const KEY: &str = "ca.key";
pub(crate) const REQUEST: &str = "ca.csr";

/// The directory of an authority beside jeton.toml.
pub(crate) const DIR: &str = "ca";

/// The files of an authority, and the configuration of this machine, if there is one.
pub(crate) struct AuthorityFiles {
    pub(crate) dir: PathBuf,
    pub(crate) certificate: PathBuf,
    pub(crate) key: PathBuf,
    pub(crate) config: Option<Config>,
}

impl AuthorityFiles {
    /// Returns the files of a new authority in `dir`, or else beside the configuration.
    pub(crate) fn of_new(dir: Option<&Path>, config: Option<&Path>) -> Result<Self, Failure> {
        let config = match Config::load(config) {
            Ok(config) => Some(config),
            Err(ConfigError::NotFound) => None,
            Err(error) => return Err(error.into()),
        };
        let file = config.as_ref().and_then(|config| config.file.as_ref());
        let beside = file.map(|file| file.with_file_name(DIR));
        let dir = dir.map(Path::to_owned).or(beside).unwrap_or_else(|| ".".into());
        let [certificate, key] = [CERTIFICATE, KEY].map(|name| dir.join(name));
        Ok(Self { dir, certificate, key, config })
    }

    /// Returns the files of the authority that `dir` or the configuration names, or else of one
    /// that was created without them.
    pub(crate) fn find(dir: Option<&Path>, config: Option<&Path>) -> Result<Self, Failure> {
        let mut files = Self::of_new(dir, config)?;
        let profiles = files.config.as_ref().and_then(|config| config.profiles.as_ref());
        if dir.is_none()
            && let Some(ProfilesConfig::Issue { ca_cert, ca_key, .. }) = profiles
        {
            let key = ca_key.clone().unwrap_or_else(|| ca_cert.with_file_name(KEY));
            files.dir = key.parent().unwrap_or_else(|| Path::new(".")).to_owned();
            (files.certificate, files.key) = (ca_cert.clone(), key);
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
            let what = format!("there is no authority: {} is missing", self.certificate.display());
            Failure::say(
                what,
                "create one with `jeton ca new`, or name its directory with --dir DIR",
            )
        })
    }

    /// Opens the authority of `certificate` with the key of this one.
    pub(crate) fn open(
        &self,
        certificate: &Path,
        passphrase: &Passphrase,
        at: UnixSeconds,
    ) -> Result<CertificateAuthority, Failure> {
        let passphrase = passphrase.opening(&self.key).map_err(CaError::from)?;
        Ok(CertificateAuthority::read(certificate, &self.key, passphrase.as_str(), at)?)
    }

    /// Replaces the certificates `old`, and keeps them in a file of their own: after a theft of the
    /// key, each certificate that has not expired must be revoked. Returns the path of that file.
    pub(crate) fn renew(
        &self,
        old: &CertificateChain,
        new: &CertificateChain,
    ) -> Result<PathBuf, Failure> {
        let kept = self.certificate.with_file_name(format!("ca-{}.crt", old.serial()));
        for (path, chain) in [(&kept, old), (&self.certificate, new)] {
            let written = durable::replace(path, 0o644, chain.to_pem()?.as_bytes());
            written.map_err(|error| unwritable(path, &error))?;
        }
        Ok(kept)
    }

    /// Returns the lines of `[profiles]` that name the authority, and how the VPN server gets the
    /// list of revoked certificates.
    pub(crate) fn next_steps(&self) -> Result<String, Failure> {
        let file = self.config.as_ref().and_then(|config| config.file.as_deref());
        let base = file.and_then(Path::parent);
        let setting = |named: &Path| {
            let within = base.and_then(|base| named.strip_prefix(base).ok());
            let path =
                within.map_or_else(|| std::path::absolute(named), |path| Ok(path.to_owned()));
            let path = path.unwrap_or_else(|_| named.to_owned());
            serde_json::to_string(&path.display().to_string()).map_err(|error| Failure::bug(&error))
        };
        Ok(format!(
            "\nTo give each download a certificate of its own, set in [profiles] of {}:\n  \
             source = \"issue\"\n  ca_cert = {}\n  ca_key = {}\n\n\
             To have the VPN server refuse what is ended, set in [gate] the file that `crl-verify` names \
             in\nits configuration:\n  crl = \"/etc/openvpn/server/crl.pem\"\n\
             If the node may not write that file, or is on another machine, run as root beside the \
             server:\n  jeton crl follow --to /etc/openvpn/server/crl.pem\n\
             On another machine, add --url and --ca-cert.",
            file.unwrap_or_else(|| Path::new("jeton.toml")).display(),
            setting(&self.certificate)?,
            setting(&self.key)?,
        ))
    }
}

pub(crate) fn unwritable(path: &Path, error: &io::Error) -> Failure {
    let what = format!("cannot write {}: {error}", path.display());
    Failure::say(what, "check that the disk is not full and that you may write there")
}
