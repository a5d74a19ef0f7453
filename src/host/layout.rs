//! Where the files of a new node are.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::text::shell;
use rustix::process::geteuid;

/// The directory of the ledger.
pub(crate) const LEDGER: &str = "ledger";

/// The directory of the configuration and the keys of a service.
const CONFIG: &str = "/etc/jeton";

/// The directory for the ledger of a service. The packages create it for the user of the service.
const STATE: &str = "/var/lib/jeton";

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
    fs::metadata(STATE).is_ok_and(|state| state.uid() != 0)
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
            None if geteuid().is_root() && is_installed() => {
                Self { dir: CONFIG.into(), service: true }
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
    pub(crate) fn state_dir(&self) -> Option<&Path> {
        self.service.then(|| Path::new(STATE))
    }

    /// Returns the user of the packages' service, if the node is that service.
    pub(crate) fn service_user(&self) -> Option<u32> {
        Some(fs::metadata(self.state_dir()?).ok()?.uid())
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
            (format!("{STATE}/{LEDGER}"), "/var/log/jeton/audit.jsonl")
        } else {
            (LEDGER.to_owned(), "audit.jsonl")
        };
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
    pub(crate) fn socket(&self) -> &'static str {
        if self.service { "socket = \"/run/jeton/admin.sock\"\n" } else { "" }
    }
}
