//! The input of the search for VPN servers.

use std::path::{Path, PathBuf};

use super::names::DevicesWish;

/// What the administrator says about the servers.
pub(crate) struct ServerSearch<'a> {
    /// Configurations, or directories that contain configurations.
    pub(crate) paths: &'a [PathBuf],
    pub(crate) pki: Option<&'a Path>,
    /// The private key of the PKI's CA, if it is not in a usual place.
    pub(crate) ca_key: Option<&'a Path>,
    pub(crate) template: Option<&'a Path>,
    /// Where the links are. Clients connect to this host if no template says otherwise.
    pub(crate) host: &'a str,
    pub(crate) port: u16,
    /// The host that VPN clients connect to. It overrides the template.
    pub(crate) vpn_host: Option<&'a str>,
    /// The port that VPN clients connect to, if it is not the port of the first server.
    pub(crate) vpn_port: Option<u16>,
    /// Whether each device gets a certificate. The caller then creates the CA.
    pub(crate) issues: bool,
    /// The lifetime of such a certificate; `None` leaves the default.
    pub(crate) certificate_days: Option<u32>,
    pub(crate) devices: DevicesWish,
}
