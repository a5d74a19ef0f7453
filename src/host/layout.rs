//! Where the files of a new node are.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::text::shell;

use super::package::{self, PackageDir};

/// The directory of the ledger.
pub(crate) const LEDGER: &str = "ledger";

const AUDIT_LOG: &str = "audit.jsonl";

/// Where the files of a new node are: all in one directory, or, for the service of the packages, in
/// those of the system.
#[derive(Clone, Debug)]
pub(crate) struct Layout {
    /// The directory of jeton.toml.
    pub(crate) dir: PathBuf,
    /// Whether the node is the service of the packages.
    pub(crate) service: bool,
}

/// Returns `true` if a package has created its directories.
fn is_installed() -> bool {
    package::user().is_some_and(|user| user != 0)
}

impl Layout {
    /// Returns the layout with everything in `dir`.
    pub(crate) fn in_one(dir: &Path) -> Self {
        Self { dir: dir.to_owned(), service: false }
    }

    /// Returns the layout for the option `--dir`. Without it, root creates the service of the
    /// packages, if they are installed.
    pub(crate) fn choose(dir: Option<&Path>) -> Self {
        match dir {
            Some(dir) => Self::in_one(dir),
            None if package::may_administer() && is_installed() => {
                Self { dir: PackageDir::Config.path(), service: true }
            }
            None => Self::in_one(Path::new(".")),
        }
    }

    /// Does the same, but refuses the current directory where root would create the service.
    pub(crate) fn choose_as_root(dir: Option<&Path>) -> Result<Self, Failure> {
        let layout = Self::choose(dir);
        if dir.is_none() && !layout.service && is_installed() {
            let hint = "run this with sudo, or name a directory of your own with --dir";
            return Err(Failure::say("only root can set up the service of the package", hint));
        }
        Ok(layout)
    }

    /// Returns the path of the file or directory `name`.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        match self.state_dir() {
            Some(state) if name == LEDGER => state.join(name),
            Some(_) | None => self.dir.join(name),
        }
    }

    /// Returns the directory of the ledger, if it is not the one of jeton.toml.
    pub(crate) fn state_dir(&self) -> Option<PathBuf> {
        self.service.then(|| PackageDir::State.path())
    }

    /// Returns the user of the packages' service, if the node is that service.
    pub(crate) fn service_user(&self) -> Option<u32> {
        if self.service { package::user() } else { None }
    }

    /// Returns the options that name the configuration to other commands, with a blank before them:
    /// none where they look for it.
    pub(crate) fn config_option(&self) -> String {
        if self.service || self.dir == Path::new(".") {
            return String::new();
        }
        format!(" --config {}", shell::path(&self.dir.join("jeton.toml")))
    }

    /// Returns the command that starts the node.
    pub(crate) fn start_command(&self) -> String {
        if self.service {
            return "systemctl enable --now jeton".to_owned();
        }
        format!("jeton serve{}", self.config_option())
    }

    /// Returns the sections of jeton.toml about what the node writes.
    pub(crate) fn sections(&self) -> String {
        let (ledger, log) = if self.service {
            (self.path(LEDGER), PackageDir::Log.path().join(AUDIT_LOG))
        } else {
            (LEDGER.into(), AUDIT_LOG.into())
        };
        let (ledger, log) = (ledger.display(), log.display());
        format!(
            "\
[ledger]
dir = \"{ledger}\"

[log]
# The audit log: one JSON line for each delivered profile, refusal and operator change.
audit = \"{log}\"
"
        )
    }

    /// Returns the setting in `[admin]` for the socket of the command line, if it has one.
    pub(crate) fn socket(&self) -> String {
        if !self.service {
            return String::new();
        }
        format!("socket = \"{}\"\n", PackageDir::Runtime.path().join("admin.sock").display())
    }
}
