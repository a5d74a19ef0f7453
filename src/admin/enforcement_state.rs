//! What a node keeps in memory of the VPN servers beside it, and why it refuses a writer.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use actix_web::http::StatusCode;
use parking_lot::Mutex;
use rustix::process::geteuid;
use thiserror::Error;

use crate::api::enforcement::ServerFault;
use crate::issuing::IssuingError;
use crate::ledger::{DownloadRules, EndedPosition, SERVERS_MAX, ServerNameError};
use crate::text::plain_text::error_chain;

/// How long a node leaves a server to `jeton enforce` after that has last reported for it.
const LEFT_FOR: Duration = Duration::from_secs(25);

/// How long after the start of a node the silence of a server is no alarm.
const NOTICED_WITHIN: Duration = Duration::from_secs(5);

/// The servers and files on this machine.
#[derive(Debug, Default)]
pub(crate) struct EnforcementState {
    /// The configured servers by name, each with the last report of a `jeton enforce`.
    pub(super) servers: Mutex<BTreeMap<String, Option<Instant>>>,
    /// When the node began to serve.
    began: OnceLock<Instant>,
    /// The files in `[gate]`.
    pub(super) files: Mutex<BTreeMap<PathBuf, GateFile>>,
    /// The last rules and list that were sent, and their digest. A list may have megabytes.
    pub(super) digest: Mutex<Option<OrdersDigest>>,
}

pub(super) type OrdersDigest = (Arc<DownloadRules>, Option<Arc<str>>, String);

/// The last attempt to write a file in `[gate]`.
#[derive(Clone, Debug, Default)]
pub(super) struct GateFile {
    pub(super) position: EndedPosition,
    pub(super) fault: Option<ServerFault>,
    pub(super) alarm: Option<String>,
}

impl EnforcementState {
    /// Expects the servers with these names to confirm, whether or not they have reported.
    pub(crate) fn expect_servers(&self, names: &[String]) {
        *self.servers.lock() = names.iter().map(|name| (name.clone(), None)).collect();
        self.began.get_or_init(Instant::now);
    }

    /// Returns `true` while writers may not have noticed that the node runs.
    pub(super) fn has_just_begun(&self) -> bool {
        self.began.get().is_some_and(|at| at.elapsed() < NOTICED_WITHIN)
    }

    /// Returns `true` if a `jeton enforce` keeps this server current. Only a node that runs as root
    /// takes over from one that has stopped: any other would hide its silence.
    pub(crate) fn has_writer(&self, name: &str) -> bool {
        self.servers
            .lock()
            .get(name)
            .copied()
            .flatten()
            .is_some_and(|at| at.elapsed() < LEFT_FOR || !geteuid().is_root())
    }

    /// Notes an attempt to write all that was ended up to `position` to a file in `[gate]`. Returns
    /// `true` if the one before had a fault.
    pub(crate) fn note_file(
        &self,
        path: &Path,
        position: EndedPosition,
        fault: Option<ServerFault>,
        alarm: Option<String>,
    ) -> bool {
        let last = self.files.lock().insert(path.to_owned(), GateFile { position, fault, alarm });
        last.is_some_and(|last| last.fault.is_some())
    }
}

/// Why a request about a VPN server failed.
#[derive(Debug, Error)]
pub(super) enum EnforcementError {
    #[error("this is not the credential of a VPN server that the ledger knows")]
    Credential,
    #[error("no VPN server has this name")]
    Unknown,
    #[error("this server is in `openvpn.config` of this node, so it would report again")]
    Configured,
    #[error("this name has the form of the id of a node")]
    Reserved,
    #[error(
        "there is no room for another server: a machine has at most 16, the ledger {SERVERS_MAX}"
    )]
    Full,
    #[error(transparent)]
    Name(#[from] ServerNameError),
    #[error("{}", error_chain(.0))]
    Issuing(IssuingError),
}

impl EnforcementError {
    /// Returns the status, a word for programs, and what to do.
    pub(super) const fn parts(&self) -> (StatusCode, (&'static str, &'static str)) {
        let (status, code, hint) = match self {
            Self::Credential => (
                StatusCode::UNAUTHORIZED,
                "not_a_server",
                "`jeton enforce add NAME` prints a new one; an admin token cannot report",
            ),
            Self::Unknown => {
                (StatusCode::NOT_FOUND, "no_server", "`jeton cluster status` lists the servers")
            }
            Self::Configured => (
                StatusCode::CONFLICT,
                "server_configured",
                "take it out of jeton.toml and restart the node first",
            ),
            Self::Reserved | Self::Name(_) => {
                (StatusCode::CONFLICT, "server_name", "choose another name")
            }
            Self::Full => {
                (StatusCode::CONFLICT, "too_many_servers", "`jeton enforce remove` removes one")
            }
            Self::Issuing(_) => {
                (StatusCode::SERVICE_UNAVAILABLE, "no_issuer", "see `jeton cluster status`")
            }
        };
        (status, (code, hint))
    }
}
