//! What the view is built from.

use std::collections::{HashMap, HashSet};
use std::path::PathBuf;

use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{DeviceOrigin, DownloadRecord, PkiDevice, PkiSerial, ProfileChange, State};
use jeton_openvpn::pki::RenewedRoot;
use serde::{Deserialize, Serialize};

/// Everything that jeton knows about users at one moment.
pub(crate) struct Evidence<'a> {
    pub(crate) now: UnixSeconds,
    pub(crate) scope: ViewScope,
    pub(crate) state: &'a State,
    pub(crate) pkis: &'a [PkiIndex],
    pub(crate) clients: &'a ClientNames,
    /// The users that the source of profiles lists.
    pub(crate) profile_users: &'a [UserName],
    /// Whether each device gets a certificate, so that any user can have a profile.
    pub(crate) serves_any_user: bool,
    /// Whether jeton's certificates have the user's name as their common name.
    pub(crate) has_plain_names: bool,
    /// Returns why the profile of a user's device no longer fits the servers.
    pub(crate) profile_change: &'a dyn Fn(&UserName, &DeviceOrigin) -> Option<ProfileChange>,
    /// Returns the last connection that the node has saved from `gate.status`.
    pub(crate) saved_sighting: &'a dyn Fn(&DownloadRecord) -> Option<UnixSeconds>,
}

/// How much of the view to build.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum ViewScope {
    /// Leaves out the links, of which a ledger may have millions.
    Devices,
    Everything,
}

/// The names of clients, as the VPN servers list them.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClientNames {
    /// The clients that are connected now; `None` if no server reports to this node.
    pub(crate) connected: Option<HashSet<String>>,
    /// When each name was last listed since this node started.
    pub(crate) last_listed: HashMap<String, UnixSeconds>,
}

/// The certificates in the `index.txt` of a PKI.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct PkiIndex {
    pub(crate) dir: PathBuf,
    pub(crate) clients: Vec<PkiClient>,
    /// The certificates of servers and CAs.
    pub(crate) others: Vec<PkiSerial>,
    /// The common names of these certificates.
    #[serde(default)]
    pub(crate) other_names: Vec<String>,
    /// The common names of valid client certificates that are not possible as user names.
    pub(crate) odd_names: Vec<String>,
    /// The root CA, if it was renewed after it had issued some of `clients`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) renewed_root: Option<RenewedRoot>,
    /// Why `clients` may be incomplete or out of date.
    pub(crate) doubt: Option<String>,
}

/// A client certificate in the index of a PKI.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct PkiClient {
    pub(crate) certificate: PkiDevice,
    pub(crate) revoked_at: Option<UnixSeconds>,
}
