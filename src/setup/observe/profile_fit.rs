//! Observes whether `[profiles]` still matches the VPN servers.

use std::path::{Path, PathBuf};

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_openvpn::findings::{FindingName, Sampling};
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::{Config, ControlKey, ProfilesConfig};
use jeton_service::node::vpn_watch::examine;

use crate::setup::decide::ProfileFit;
use crate::setup::request::SetupRequest;

/// The paths from which profiles are made.
pub(crate) struct ProfilePaths<'a> {
    pub(crate) template: &'a Path,
    pub(crate) control_key: Option<&'a ControlKey>,
    /// The PKI, if profiles get its certificates.
    pub(crate) pki: Option<&'a Path>,
}

impl<'a> ProfilePaths<'a> {
    pub(crate) fn of(config: &'a Config) -> Option<Self> {
        match config.profiles.as_ref()? {
            ProfilesConfig::EasyRsa { template, control_key, pki, .. } => {
                Some(Self { template, control_key: control_key.as_ref(), pki: Some(pki) })
            }
            ProfilesConfig::Issue { template, control_key, .. } => {
                Some(Self { template, control_key: control_key.as_ref(), pki: None })
            }
            ProfilesConfig::Directory { .. } => None,
        }
    }
}

pub(crate) fn is_gone(path: &Path) -> bool {
    matches!(path.try_exists(), Ok(false))
}

pub(super) fn observe(
    request: &SetupRequest<'_>,
    config: &Config,
    servers: &[VpnServer],
) -> ProfileFit {
    let Some((paths, first)) = ProfilePaths::of(config).zip(servers.first()) else {
        return ProfileFit::Fits;
    };
    let files = [Some(paths.template), paths.control_key.map(ControlKey::path), paths.pki];
    let configurations = config.openvpn.config.iter().map(PathBuf::as_path);
    if files.into_iter().flatten().chain(configurations).any(is_gone) {
        return ProfileFit::Broken;
    }

    let mut findings = examine(config, Sampling::HEALTH, SystemClock.now()).findings;
    findings.retain(|finding| finding.name.is_mended_in_profile());
    // With several servers, profiles may be meant for only some of them.
    if findings.iter().any(|it| it.stops_downloads || it.is_refusal() && servers.len() == 1) {
        return ProfileFit::Broken;
    }
    match first.listeners.first() {
        Some(listener)
            if servers.len() == 1
                && request.vpn_port.is_none()
                && findings.iter().any(|finding| finding.name == FindingName::PortDiffers) =>
        {
            ProfileFit::OtherPort(listener.public_port())
        }
        Some(_) | None => ProfileFit::Fits,
    }
}
