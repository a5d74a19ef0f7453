//! The problems that take long to find, as of one moment.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use arc_swap::ArcSwap;
use jeton_core::problem::Problem;
use jeton_core::token::UnixSeconds;
use jeton_ledger::StalledMember;
use jeton_openvpn::findings::VpnFinding;
use parking_lot::Mutex;

/// For whom a survey is made on request.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum SurveyFor {
    Administrator,
    /// `jeton status --mail`. It runs so often that it must not make OpenVPN log anything, and it is
    /// not overdue while it asks.
    Alerts,
}

/// The result of one survey.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    pub(super) user_problems: Vec<Problem>,
    pub(super) full_disks: Vec<Problem>,
    pub(super) job_problems: Vec<Problem>,
    /// The findings about users; `None` to use those of the node's last periodic look.
    pub(super) people_findings: Option<Vec<VpnFinding>>,
    /// Why the sign-in provider cannot be used, if it was asked.
    pub(super) provider_error: Option<String>,
}

/// What the service keeps between surveys.
#[derive(Debug, Default)]
pub(crate) struct Surveys {
    pub(super) latest: ArcSwap<Survey>,
    /// The directories whose file systems must have room.
    pub(super) written_dirs: ArcSwap<Vec<PathBuf>>,
    /// The last answer of the leader, if another node leads.
    pub(super) leader_stalls: ArcSwap<Vec<StalledMember>>,
    /// By the name of the server.
    pub(super) device_connections: Mutex<BTreeMap<String, DeviceConnections>>,
}

/// When a device from jeton last began a connection at one server.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct DeviceConnections {
    pub(super) certain: Option<UnixSeconds>,
    /// The same for a name that a profile of the installer has, too.
    pub(super) possible: Option<UnixSeconds>,
}

impl Surveys {
    /// Watches the room in `dirs` from now on.
    pub(crate) fn watch_dirs(&self, dirs: Vec<PathBuf>) {
        self.written_dirs.store(Arc::new(dirs));
    }
}
