//! What the view is built from.

use std::collections::{HashMap, HashSet};

use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{DeviceOrigin, DownloadRecord, ProfileChange, State};
use jeton_openvpn::pki::PkiIndex;

/// Everything that jeton knows about users at one moment.
pub struct Evidence<'a> {
    pub now: UnixSeconds,
    pub scope: ViewScope,
    pub state: &'a State,
    pub(crate) pkis: &'a [PkiIndex],
    pub clients: &'a ClientNames,
    /// The users that the source of profiles lists.
    pub(crate) profile_users: &'a [UserName],
    /// Whether each device gets a certificate, so that any user can have a profile.
    pub serves_any_user: bool,
    /// Whether jeton's certificates have the user's name as their common name.
    pub(crate) has_plain_names: bool,
    /// Returns why the profile of a user's device no longer fits the servers.
    pub(crate) profile_change: &'a dyn Fn(&UserName, &DeviceOrigin) -> Option<ProfileChange>,
    /// Returns the last connection that the node has saved from `gate.status`.
    pub(crate) saved_sighting: &'a dyn Fn(&DownloadRecord) -> Option<UnixSeconds>,
}

/// How much of the view to build.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ViewScope {
    /// Leaves out the links, of which a ledger may have millions.
    Devices,
    Everything,
}

/// The names of clients, as the VPN servers list them.
#[derive(Clone, Debug, Default)]
pub struct ClientNames {
    /// The clients that are connected now; `None` if no server reports to this node.
    pub connected: Option<HashSet<String>>,
    /// When each name was last listed since this node started.
    pub(crate) last_listed: HashMap<String, UnixSeconds>,
}
