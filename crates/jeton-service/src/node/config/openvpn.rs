//! `[openvpn]`.

use std::path::PathBuf;

use jeton_access::access::Limitation;
use jeton_core::problem::ProblemName;
use jeton_openvpn::findings::FindingName;
use jeton_openvpn::server::{ManagementChoice, ManagementSettings};

use super::document::Settings;
use super::setting::{FromSetting, Raw, list, one_or_many, problem_names};

/// The most instances of OpenVPN on one machine.
const SERVERS_MAX: usize = 64;

/// `[openvpn]`: the VPN servers of this machine.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct OpenVpnConfig {
    /// The configuration of each instance.
    pub config: Vec<PathBuf>,
    /// The names of the findings that are not reported, and of the doubts that verdicts accept.
    pub ignore: Vec<String>,
    /// The PKI of the clients, if jeton does not find it beside a server.
    pub pki: Option<PathBuf>,
    /// Whether revocations are confirmed by a handshake with each server.
    pub probe: bool,
    /// Whether root revokes certificates in the PKI of the clients.
    pub revoke_in_pki: bool,
    /// The management sockets to use in place of the servers' own.
    pub management: ManagementSettings,
}

impl OpenVpnConfig {
    /// Returns `true` if `openvpn.ignore` lists the problem with this name.
    #[must_use]
    pub fn ignores(&self, name: ProblemName) -> bool {
        name.is_among(&self.ignore)
    }

    pub(super) fn read(settings: &mut Settings<'_>) -> Self {
        let ServerFiles(files) = settings.take("openvpn.config").unwrap_or_default();
        let probe = settings.take("openvpn.probe").unwrap_or(true);
        let FindingNames(ignore) = settings.take("openvpn.ignore").unwrap_or_default();
        let config: Vec<_> = files.iter().map(|file| settings.resolve(file)).collect();
        Self {
            management: read_management(settings, &config),
            config,
            ignore,
            probe,
            pki: settings.take_path("openvpn.pki"),
            revoke_in_pki: settings.take("openvpn.revoke_in_pki").unwrap_or_default(),
        }
    }
}

fn read_management(settings: &mut Settings<'_>, servers: &[PathBuf]) -> ManagementSettings {
    const KEY: &str = "openvpn.management";
    let origin = settings.origin(KEY);
    let ManagementChoices(sockets) = settings.take(KEY).unwrap_or_default();
    let password_file = settings.take_path("openvpn.management_password_file");
    ManagementSettings::new(servers, sockets, password_file)
        .inspect_err(|why| settings.fault(KEY, origin, format!("`{KEY}` {why}")))
        .unwrap_or_default()
}

/// A list of sockets, or one socket.
#[derive(Default)]
struct ManagementChoices(Vec<ManagementChoice>);

impl FromSetting for ManagementChoices {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let texts = one_or_many(raw, "/run/openvpn-auth-oauth2/server.sock")?;
        Ok(Self(texts.iter().map(|text| text.parse()).collect::<Result<_, &str>>()?))
    }
}

/// A list of paths, or one path.
#[derive(Default)]
struct ServerFiles(Vec<String>);

impl FromSetting for ServerFiles {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let files = one_or_many(raw, "/etc/openvpn/server/server.conf")?;
        if files.len() > SERVERS_MAX {
            return Err(format!("must have at most {SERVERS_MAX} files"));
        }
        for (at, file) in files.iter().enumerate() {
            if file.is_empty() {
                return Err("contains an empty path".to_owned());
            }
            if files.iter().take(at).any(|earlier| earlier == file) {
                return Err(format!("contains \"{file}\" twice"));
            }
        }
        Ok(Self(files))
    }
}

/// The problems that `openvpn.ignore` accepts besides the findings and the limitations.
const IGNORABLE: [ProblemName; 3] = [
    ProblemName::LinksUnreachable,
    ProblemName::LinksPortClosed,
    ProblemName::VpnAddressUnreachable,
];

#[derive(Default)]
struct FindingNames(Vec<String>);

impl FromSetting for FindingNames {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let names: Vec<String> = list(raw, "port-differs")?;
        let findings = FindingName::ALL.iter().map(|name| name.as_str());
        let known: Vec<_> = findings
            .chain(Limitation::ALL.map(Limitation::as_str))
            .chain(IGNORABLE.map(ProblemName::as_str))
            .collect();
        problem_names(names, &known).map(Self)
    }
}
