//! The directories and the user of the packages' service.
//!
//! A test can install a model of the package in a temporary directory, so that any user can run root's
//! steps. That is why those steps ask this module instead of the system.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;

use jeton_core::failure::Failure;
use jeton_service::node::config::Config;
use rustix::process::geteuid;

/// A directory that the package or its units create.
#[derive(Clone, Copy, Debug)]
pub(crate) enum PackageDir {
    /// For the configuration and the keys.
    Config,
    /// For the ledger. It belongs to the user of the service.
    State,
    /// For the audit log.
    Log,
    /// For the socket of the command line.
    Runtime,
}

impl PackageDir {
    pub(crate) fn path(self) -> PathBuf {
        let path = match self {
            Self::Config => "/etc/jeton",
            Self::State => "/var/lib/jeton",
            Self::Log => "/var/log/jeton",
            Self::Runtime => "/run/jeton",
        };
        #[cfg(test)]
        if let Some(root) = super::model_programs::package_root() {
            return root.join(path.trim_start_matches('/'));
        }
        path.into()
    }
}

/// Returns `true` if this process may set up and remove the service.
pub(crate) fn may_administer() -> bool {
    #[cfg(test)]
    if super::model_programs::package_root().is_some() {
        return true;
    }
    geteuid().is_root()
}

/// Returns the user for whom the package has created its directories.
pub(crate) fn user() -> Option<u32> {
    #[cfg(test)]
    if super::model_programs::package_root().is_some() {
        return Some(super::model_programs::SERVICE_USER);
    }
    Some(fs::metadata(PackageDir::State.path()).ok()?.uid())
}

/// Returns the user who runs the service of `config`, with or without the package.
pub(crate) fn user_of(config: &Config) -> Result<u32, Failure> {
    // Only root could give the model's ledger to that user.
    #[cfg(test)]
    if super::model_programs::package_root().is_some() {
        return Ok(super::model_programs::SERVICE_USER);
    }
    config.service_user()
}
