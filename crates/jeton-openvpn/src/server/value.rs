//! What jeton knows of an OpenVPN server. Pure.
//!
//! Every path is absolute and as this machine sees it: resolved through the working directory, `cd`
//! and, where OpenVPN opens the file after it, `chroot`. Only the symbolic links of a container are
//! followed. A `None` or an empty list means that the configuration does not have the option.

use std::fmt;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use jeton_core::profile::server::syntax::ConfigLine;
use serde::{Deserialize, Serialize};

pub(crate) use super::argument::Located;
use super::key_check::GateLines;
use super::pool::AddressPool;
use super::process::ProcessId;

/// One instance of OpenVPN. It has no secret.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct VpnServer {
    /// The file that the server is started with.
    pub file: PathBuf,
    /// That file, then all that it includes.
    pub files: Vec<PathBuf>,
    /// The working directory, after the last `cd`.
    pub directory: PathBuf,
    /// For a server in a container: the path that the directory of `file` has in there.
    pub mounted_at: Option<PathBuf>,
    /// Whether the server is in a container that has, or may have, a network of its own.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_own_network: bool,
    /// The process whose command line and mounts went into this value.
    #[serde(skip)]
    pub process: Option<ProcessId>,
    /// See [`VpnServer::name_for`].
    #[serde(skip)]
    pub directory_name: DirectoryName,
    /// Whether the CRL file is mounted by itself, so that the server would not see a new file.
    #[serde(skip)]
    pub is_crl_mounted: bool,
    /// The lines with options that neither 2.6 nor 2.7 has. These versions do not start with them.
    pub unknown_options: Vec<ConfigLine>,
    /// The sockets of the server: at least one, and several only in 2.7.
    pub listeners: Vec<VpnListener>,
    /// Whether `proto` names TCP. A `local` line may name another protocol for its socket.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_tcp_proto: bool,
    /// From `dev-type`, or else from the name in `dev`.
    pub device: Option<Located<DeviceType>>,
    /// Ciphers and the like.
    pub negotiation: Negotiation,
    /// `tls-auth`, `tls-crypt` and `tls-crypt-v2`. A server may have the last beside one of the
    /// others, and then takes clients with either. `tls-crypt-v2` comes first.
    pub control_keys: Vec<ControlChannelKey>,
    /// `ca`.
    pub ca: Option<Located<PemSource>>,
    /// `capath`.
    pub ca_directory: Option<Located<PathBuf>>,
    /// `cert`.
    pub cert: Option<Located<PemSource>>,
    /// `extra-certs`.
    pub extra_certs: Option<Located<PemSource>>,
    /// `pkcs12`, which has the server's certificate and, without `ca`, the CAs. jeton does
    /// not look into it.
    pub pkcs12: Option<ConfigLine>,
    /// `crl-verify`.
    pub crl: Option<Located<CrlVerify>>,
    /// The `crl-verify` lines above the last. OpenVPN ignores them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub overridden_crls: Vec<Located<CrlVerify>>,
    /// Whether the CRL's path is relative, so that the server needs no access above its working
    /// directory.
    pub crl_is_relative: bool,
    /// The files with a private key, a passphrase or a password of the server, inline ones too. The
    /// key of the control channel does not count: clients have it.
    pub secret_files: Vec<PathBuf>,
    /// `user`: a name.
    pub user: Option<Located<String>>,
    /// `group`: a name.
    pub group: Option<Located<String>>,
    /// `chroot`.
    pub chroot: Option<Located<PathBuf>>,
    /// `tmp-dir`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tmp_dir: Option<Located<PathBuf>>,
    /// `management`.
    pub management: Option<Located<ManagementInterface>>,
    /// The lines through which the server asks `jeton gate`.
    pub gate: GateLines,
    /// What the server asks of a login.
    pub login: LoginRules,
    /// What the server asks of a client's certificate, besides a chain to `ca`.
    pub peer: PeerChecks,
    /// Every option that may depend on the common name, except `duplicate-cn`.
    pub name_rules: Vec<NameRule>,
    /// `duplicate-cn`.
    pub duplicate_cn: Option<ConfigLine>,
    /// `client-config-dir`.
    pub client_config_dir: Option<Located<PathBuf>>,
    /// `ccd-exclusive`.
    pub ccd_exclusive: Option<ConfigLine>,
    /// The IPv4 addresses for clients without `ifconfig-push`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pool: Option<AddressPool>,
    /// Whether this is a routed server that pushes no route, and has no script that could.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub pushes_no_route: bool,
    /// `ifconfig-pool-persist`, which has an address for each common name.
    pub pool_file: Option<Located<PathBuf>>,
    /// `status`, or else the file that the systemd unit of this configuration names.
    pub status: Option<StatusOutput>,
    /// `port-share`: the host and the port that get all other connections.
    pub port_share: Option<Located<(String, String)>>,
    /// The third argument of `port-share`: where the server writes each client's address.
    pub port_share_dir: Option<PathBuf>,
    /// `writepid`, or else the file that the systemd unit of this configuration names.
    pub pid_file: Option<PathBuf>,
    /// The upper bound of `reneg-sec`, in seconds; 0 if the server never renegotiates.
    pub reneg_seconds: u32,
    /// `tran-window`, in seconds.
    pub transition_seconds: u32,
    /// `hand-window`, in seconds.
    pub handshake_seconds: u32,
    /// `max-clients`.
    pub max_clients: Option<Located<u32>>,
    /// Whether the server accepts many clients (`mode server`), and not one peer (only `tls-server`).
    pub is_multi_client: bool,
}

/// How a line of the configuration can name [`VpnServer::directory`].
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub enum DirectoryName {
    /// The server sees it at the same path as this machine.
    #[default]
    Same,
    InContainer(PathBuf),
    /// The server's container does not have the directory, or is not running.
    Unknown,
}

/// A socket on which the server takes clients.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct VpnListener {
    /// The address or name in `local`; `None` for all addresses.
    pub local: Option<String>,
    /// 0 if the system chooses one.
    pub port: u16,
    /// The port of this machine that leads to `port` of the server's container, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub published_port: Option<u16>,
    pub protocol: VpnProtocol,
    /// The `4` or `6` of `proto`.
    pub family: Option<IpFamily>,
    /// `bind ipv6only`: a socket for IPv6 takes no clients over IPv4.
    pub is_ipv6_only: bool,
    /// The line that sets the port; `None` for the default.
    pub(crate) port_place: Option<ConfigLine>,
    /// The line that sets the protocol; `None` for the default.
    pub(crate) protocol_place: Option<ConfigLine>,
}

impl VpnListener {
    /// Returns the port that clients connect to.
    pub fn public_port(&self) -> u16 {
        self.published_port.unwrap_or(self.port)
    }

    /// Returns the address in `local`; `None` for a name, or if there is no such line.
    pub fn local_address(&self) -> Option<IpAddr> {
        self.local.as_ref()?.parse().ok()
    }
}

/// A transport protocol. It displays as `udp` or `tcp`.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum VpnProtocol {
    Udp,
    Tcp,
}

impl VpnProtocol {
    /// Parses a protocol as OpenVPN spells it, such as `tcp6-server`.
    pub fn parse(name: &str) -> Option<(Self, Option<IpFamily>)> {
        let (protocol, rest) = match name.split_at_checked(3)? {
            ("udp", rest) => (Self::Udp, rest),
            ("tcp", rest) => {
                let role = ["-server", "-client"].iter().find_map(|role| rest.strip_suffix(role));
                (Self::Tcp, role.unwrap_or(rest))
            }
            _ => return None,
        };
        match rest {
            "" => Some((protocol, None)),
            "4" => Some((protocol, Some(IpFamily::V4))),
            "6" => Some((protocol, Some(IpFamily::V6))),
            _ => None,
        }
    }
}

impl fmt::Display for VpnProtocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Udp => "udp",
            Self::Tcp => "tcp",
        })
    }
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum IpFamily {
    V4,
    V6,
}

/// The type of a network device. It displays as `tun`, `tap` or `null`.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum DeviceType {
    Tun,
    Tap,
    Null,
}

impl DeviceType {
    /// Returns the type that the name of a device begins with, as in `tun0`.
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::Tun, Self::Tap, Self::Null]
            .into_iter()
            .find(|one| name.starts_with(&one.to_string()))
    }
}

impl fmt::Display for DeviceType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Tun => "tun",
            Self::Tap => "tap",
            Self::Null => "null",
        })
    }
}

/// What client and server must agree on. Names are spelled as in the configuration.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Negotiation {
    /// `data-ciphers` or `ncp-ciphers`; see [`VpnServer::data_ciphers`].
    pub data_ciphers: Option<Located<Vec<String>>>,
    /// `data-ciphers-fallback`.
    pub(crate) fallback_cipher: Option<Located<String>>,
    /// `cipher`, which 2.6 does not offer to clients.
    pub cipher: Option<Located<String>>,
    /// `compat-mode`: major and minor version.
    pub(crate) compat_mode: Option<(u32, u32)>,
    /// `auth`; the default is SHA1. It matters with `tls-auth`, and with ciphers that are not AEAD.
    pub auth: Option<Located<String>>,
    /// `tls-groups`. With OpenSSL 3, OpenVPN ignores `ecdh-curve`.
    pub groups: Option<Located<Vec<String>>>,
    /// `tls-version-min`, as the minor version: 2 for TLS 1.2, which is the default.
    pub(crate) tls_min: Option<Located<u8>>,
    /// `tls-version-max`, as the minor version.
    pub(crate) tls_max: Option<Located<u8>>,
    /// `tls-cipher`, for TLS up to 1.2.
    pub(crate) tls_ciphers: Option<Located<Vec<String>>>,
    /// `tls-ciphersuites`, for TLS 1.3.
    pub(crate) tls_suites: Option<Located<Vec<String>>>,
    /// `tls-cert-profile`.
    pub cert_profile: Option<Located<String>>,
    /// `comp-lzo` or `compress`, whichever is later.
    pub(crate) compression: Option<Located<Compression>>,
    /// The last `comp-lzo` or `compress` that it pushes, which replaces the line of a client.
    pub pushed_compression: Option<String>,
    /// `opt-verify` of 2.6: it refuses a client whose options differ from its own.
    pub(crate) verifies_options: bool,
    /// `fragment`, which both sides must have or lack.
    pub fragment: Option<Located<u32>>,
    /// `tun-mtu`.
    pub tun_mtu: Option<Located<u32>>,
}

/// How packets are framed for compression.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Compression {
    /// `comp-lzo`, with its argument.
    CompLzo(Option<String>),
    /// `compress`, with its argument.
    Compress(Option<String>),
    /// `compress migrate`: clients may have any framing, or none.
    Migrate,
}

/// A key that protects the control channel.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct ControlChannelKey {
    pub kind: ControlChannelKind,
    /// The server's direction of a `tls-auth` key, 0 or 1. Clients need the other one, or none if
    /// the server has none.
    pub direction: Option<u8>,
    /// The file that has the key: for an inline key, the configuration's file with the block.
    pub file: PathBuf,
    /// Only for an inline key: its [`key_digest`](super::key_digest()).
    pub inline_digest: Option<String>,
    pub place: ConfigLine,
}

/// The kind of a control channel key. It displays as the name of its option.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ControlChannelKind {
    Auth,
    Crypt,
    CryptV2,
}

impl ControlChannelKind {
    /// All kinds, with the preferred kind first.
    pub const ALL: [Self; 3] = [Self::CryptV2, Self::Crypt, Self::Auth];

    /// Returns the name of OpenVPN's option.
    pub const fn option(self) -> &'static str {
        match self {
            Self::Auth => "tls-auth",
            Self::Crypt => "tls-crypt",
            Self::CryptV2 => "tls-crypt-v2",
        }
    }

    /// Returns the setting in `[profiles]` that names the server's key.
    pub const fn setting(self) -> &'static str {
        match self {
            Self::Auth => "tls_auth",
            Self::Crypt => "tls_crypt",
            Self::CryptV2 => "tls_crypt_v2_server",
        }
    }
}

impl fmt::Display for ControlChannelKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.option())
    }
}

/// Where certificates are.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum PemSource {
    /// A file, which may also contain a private key.
    File(PathBuf),
    /// The certificates and CRLs of an inline block, and no other text.
    Inline(String),
}

impl PemSource {
    /// Returns the file; `None` for an inline block.
    pub fn file(&self) -> Option<&Path> {
        match self {
            Self::File(path) => Some(path),
            Self::Inline(_) => None,
        }
    }
}

/// What `crl-verify` names.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum CrlVerify {
    /// A file of CRLs, which the server reads again when it changes.
    File(PathBuf),
    /// A directory with a file for each revoked serial number, named in decimal.
    Directory(PathBuf),
    /// The CRLs of an inline block, which only a restart changes.
    Inline(String),
}

/// The management interface.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct ManagementInterface {
    pub address: ManagementAddress,
    /// [`VpnServer::management_password`] reads the password.
    pub password: Option<ManagementPassword>,
    /// `management-client`: the server connects to the address, and does not listen on it.
    pub connects_out: bool,
    /// Whether another program has to stay connected (`management-client-auth`, `management-hold`,
    /// `management-external-key`), or leaving signals the server (`management-signal`). The server
    /// talks to one program at a time.
    pub is_reserved: bool,
    /// Whether jeton's settings name this interface. Its address is then one of this machine.
    #[serde(skip)]
    pub is_from_settings: bool,
    /// `management-client-user`.
    pub(crate) client_user: Option<String>,
    /// `management-client-group`.
    pub(crate) client_group: Option<String>,
}

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ManagementAddress {
    Unix(PathBuf),
    /// The host may be `tunnel`, for the server's address in the VPN.
    Tcp {
        host: String,
        port: u16,
    },
}

/// Where the password of the management interface is.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ManagementPassword {
    /// In the first line of this file.
    File(PathBuf),
    /// The password was typed when the server started.
    Typed,
}

/// What the server asks of a login. See [`VpnServer::passwords`].
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct LoginRules {
    /// `auth-user-pass-verify`, `management-client-auth`, or a plugin that is known to check
    /// passwords; the value is the option's name.
    pub checker: Option<Located<String>>,
    /// A plugin of which jeton does not know whether it checks passwords; the value is its file
    /// name.
    pub unknown_plugin: Option<Located<String>>,
    /// A plugin that expects the answer to a `static-challenge` beside the password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) one_time_code: Option<ConfigLine>,
    /// `auth-user-pass-optional`.
    pub password_optional: Option<ConfigLine>,
    /// `verify-client-cert none` or `optional`.
    pub(crate) certificate_optional: Option<ConfigLine>,
    /// `verify-client-cert none`: the server asks for no certificate, so no CRL applies.
    pub ignores_certificates: bool,
    /// `username-as-common-name`.
    pub(crate) username_as_common_name: Option<ConfigLine>,
    /// `auth-gen-token`.
    pub(crate) generates_tokens: Option<ConfigLine>,
}

/// What the server asks of a client's certificate.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct PeerChecks {
    /// `peer-fingerprint`: SHA-256 in upper case with colons. The place is the first line.
    pub fingerprints: Option<Located<Vec<String>>>,
    /// `verify-hash`: the fingerprints, of which the certificate just above the client's must have
    /// one; SHA-1 or SHA-256, spelled as above.
    pub issuer_fingerprints: Option<Located<Vec<String>>>,
    /// `verify-x509-name`: the name, and `subject`, `name` or `name-prefix`.
    pub x509_name: Option<Located<(String, String)>>,
    /// `x509-username-field`, unless it is just `CN`: the fields that make the common name.
    pub username_fields: Option<Located<Vec<String>>>,
    /// `remote-cert-eku`, or what `remote-cert-tls` stands for: `TLS Web Client Authentication`.
    pub extended_key_usage: Option<Located<String>>,
    /// `remote-cert-ku`: the certificate must have all bits of one of them. It is empty if any key
    /// usage will do, as with `remote-cert-tls`.
    pub key_usage: Option<Located<Vec<u32>>>,
    /// `ns-cert-type`: `client` or `server`.
    pub(crate) ns_cert_type: Option<Located<String>>,
    /// `tls-verify`: a script decides, too.
    pub script: Option<ConfigLine>,
}

/// An option that may depend on the common name.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct NameRule {
    /// Such as `client-config-dir`.
    pub option: String,
    /// For a script that has to admit each client: its program, as the line spells it.
    pub program: Option<String>,
    pub place: ConfigLine,
}

/// The file in which the server lists its clients.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct StatusOutput {
    pub file: PathBuf,
    /// `None` if the systemd unit names the file; a server that is started otherwise has none.
    pub place: Option<ConfigLine>,
}
