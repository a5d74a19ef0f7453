//! The configuration: `jeton.toml` and the `JETON_*` variables.
//!
//! Loading it reads one file and checks the settings alone. Each command checks the files that the
//! settings name when it opens them; `jeton config check` checks all of them.
//!
//! A file may have only the settings that its commands need: for minting, `public_url` and
//! `keys.signing`. So a setting without a default is an `Option`, and each command rejects a
//! configuration that lacks what it needs.

mod access;
mod acme;
mod cluster;
mod document;
mod editing;
mod error;
mod for_jobs;
mod for_other_nodes;
#[doc(hidden)]
pub mod fuzzing;
mod jobs;
mod limits;
mod local;
mod log;
mod mail;
mod openvpn;
mod optional;
mod owner;
mod places;
mod profiles;
mod setting;
mod share;
mod sign_in;
mod signing_dir;
pub mod source;
mod staff;

use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jeton_api::texts::share::ShareConfig;
use jeton_core::failure::Failure;
use jeton_core::os::{copies, file_access, input};
use jeton_core::profile::PkiLayout;
use jeton_core::token::IpNetwork;
use jeton_core::token::url::PublicUrl;
use jeton_mail::{MailConfig, Mailer};
use jeton_net::acme::AcmeSettings;
use jeton_net::tls::CertificateStore;
use jeton_openvpn::pki;
use jeton_openvpn::pki::reader::PkiPlaces;
use rustix::process::geteuid;

use crate::jobs::JobSettings;
use crate::sign_in::SignInSettings;
use document::Settings;
use setting::{HostNames, Switchable};

pub use cluster::{ClusterAddresses, ClusterConfig, PEERS_MAX};
pub use document::Environment;
pub(super) use document::variable;
pub use editing::{with_setting, with_value, without_setting};
pub use error::{ConfigError, ConfigFault, Origin};
pub use for_other_nodes::is_behind_local_proxy;
pub use limits::Limits;
pub use local::LocalSettings;
pub use log::{LogConfig, LogFormat, LogLevel};
pub use openvpn::OpenVpnConfig;
pub(super) use owner::ledger_owner;
pub use places::PLACES;
pub use profiles::{AS_EXPORTED, ControlKey, ProfilesConfig};
pub use signing_dir::{Keys, NODE_KEY_DIR};

/// Every key with its default and a comment, as `jeton config example` prints it.
pub const EXAMPLE: &str = include_str!("example.toml");

/// Where `jeton gate` looks for its rules.
pub const GATE_RULES: &str = jeton_openvpn::findings::GATE_RULES;

/// The default of `public.listen`: HTTPS on all IPv4 addresses.
pub const PUBLIC_LISTEN: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::UNSPECIFIED), 443);

/// The default of `admin.listen`.
pub const ADMIN_LISTEN: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 8444);

/// All settings. Paths are resolved against the directory of the file.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Config {
    /// The file that was read; `None` if all settings are in variables.
    pub file: Option<PathBuf>,
    /// The origin of all links.
    pub public_url: Option<PublicUrl>,
    /// The public listener.
    pub public: Public,
    /// What recipients see of the sender.
    pub share: ShareConfig,
    /// Where its certificate comes from, unless from files.
    pub acme: Option<AcmeSettings>,
    /// The admin listener.
    pub admin: Admin,
    /// Where to listen for monitoring systems, besides the admin listener.
    pub metrics: Option<SocketAddr>,
    /// The directories of the keys.
    pub keys: Keys,
    /// Where profiles come from.
    pub profiles: Option<ProfilesConfig>,
    /// The VPN servers of this machine.
    pub openvpn: OpenVpnConfig,
    /// The directory of the ledger.
    pub ledger: LedgerConfig,
    /// How this node takes part in a cluster.
    pub cluster: ClusterConfig,
    /// Connections, times, rates and cache sizes.
    pub limits: Limits,
    /// Where to write which downloads are ended, for `jeton gate`.
    pub gate_rules: Option<PathBuf>,
    /// Where to write which certificates are revoked, for an OpenVPN server on this machine.
    pub gate_crl: Option<PathBuf>,
    /// The status file of the OpenVPN server on this machine.
    pub gate_status: Option<PathBuf>,
    /// How to log.
    pub log: LogConfig,
    /// How links are mailed, if they are.
    pub mail: Option<MailConfig>,
    /// How people sign in with a company account, if they do.
    pub sign_in: Option<SignInSettings>,
    /// The jobs that timers run.
    pub jobs: JobSettings,
    /// A line for each unknown `JETON_*` variable that is ignored.
    pub warnings: Vec<String>,
}

/// `[public]`: the public listener, where users download profiles.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Public {
    /// Where to listen.
    pub listen: SocketAddr,
    /// The certificate chain, PEM.
    pub tls_cert: Option<PathBuf>,
    /// The private key of the certificate, PEM.
    pub tls_key: Option<PathBuf>,
    /// Listen without TLS, behind a proxy that terminates it.
    pub plain_http: bool,
    /// The proxies whose `X-Forwarded-For` is trusted, at the admin listener, too.
    pub trusted_proxies: Vec<IpNetwork>,
    /// Whether they begin each connection with the PROXY protocol.
    pub proxy_protocol: bool,
    /// Where OpenVPN's `port-share` writes the addresses of the clients that it passes on.
    pub port_share_dir: Option<PathBuf>,
}

/// `[admin]`: the admin listener. On an address other than loopback, it has the TLS of the public listener.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Admin {
    /// Where to listen for browsers and programs; `None` if it is off.
    pub listen: Option<SocketAddr>,
    /// The names, besides `localhost`, under which browsers may reach it.
    pub hosts: Vec<String>,
    /// The base URL of sign-in links, if browsers come through a proxy or a published port.
    pub link_url: Option<PublicUrl>,
    /// The socket for the command line.
    pub socket: PathBuf,
    /// The private profile key that this node mints with; `None` if it does not mint, as is usual.
    pub signing_key: Option<PathBuf>,
}

/// `[ledger]`: the ledger.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct LedgerConfig {
    /// The directory of the ledger. Nothing else is in it but, by default, `admin.socket`.
    pub dir: PathBuf,
}

impl Config {
    /// Returns what messages call the configuration: the path of the file, or its variables.
    pub fn name(&self) -> String {
        let of_file = self.file.as_ref().map(|file| file.display().to_string());
        of_file.unwrap_or_else(|| "the JETON_* variables".to_owned())
    }

    /// Returns the failure of a command that needs `key`, such as `public_url`.
    pub fn missing(&self, key: &str) -> Failure {
        let variable = variable(key);
        let place = if self.file.is_some() { "it there or in " } else { "" };
        Failure::say(
            format!("`{key}` is not set in {}", self.name()),
            format!("set {place}{variable}; `jeton config example` shows how"),
        )
    }

    /// Opens what mails the links to `public_url`.
    pub fn mailer(&self, public_url: &PublicUrl) -> Result<Mailer, Failure> {
        let mail = self.mail.as_ref().ok_or_else(|| self.missing("mail.host"))?;
        Mailer::open(mail, self.share.open()?, public_url.host())
    }

    /// Returns `true` if the settings say where the HTTPS certificate comes from, or that a proxy has it.
    pub const fn has_https(&self) -> bool {
        self.public.plain_http || self.acme.is_some() || self.public.tls_cert.is_some()
    }

    /// Returns the file of the certificate that the public listener presents, if it has TLS.
    pub fn certificate_file(&self) -> Option<PathBuf> {
        if self.public.plain_http {
            return None;
        }
        let ordered = self.acme.as_ref().map(AcmeSettings::certificate_file);
        let ordered = ordered.filter(|file| file.try_exists().unwrap_or(true));
        ordered.or_else(|| self.received_certificate()).or_else(|| self.public.tls_cert.clone())
    }

    /// Returns the file with the certificate and key from another node, if the public listener
    /// presents those instead of `public.tls_cert`.
    pub fn received_certificate(&self) -> Option<PathBuf> {
        let own = self.public.tls_cert.as_deref().filter(|_| self.acme.is_none())?;
        let store = CertificateStore::new(&self.ledger.dir, self.public_url.as_ref()?.host());
        store.file_replacing(own).map(Path::to_owned)
    }

    /// Returns the users who, like root, may change what the node trusts: the one that runs this
    /// program, and the one that runs the node, who owns its ledger.
    pub fn users(&self) -> Vec<u32> {
        // A symbolic link must not choose whom root trusts.
        let direct_owner = || fs::symlink_metadata(&self.ledger.dir).map(|ledger| ledger.uid());
        let owner = self.service_user().or_else(|_| direct_owner());
        owner.into_iter().chain([geteuid().as_raw()]).collect()
    }

    /// Returns the user that runs the service, who owns the ledger or else the directory above it.
    ///
    /// The service usually owns the directory above the ledger, and could put a link to another
    /// user's directory there. So only the owner and root may control the way to the ledger.
    pub fn service_user(&self) -> Result<u32, Failure> {
        let ledger = &self.ledger.dir;
        self.check_access()?;
        let unknown = format!("cannot tell which user runs jeton from {}", ledger.display());
        let owner = ledger_owner(ledger).map_err(|error| {
            Failure::say(
                format!("{unknown}: {error}"),
                "check `ledger.dir`; the directory above it must belong to the user of the service",
            )
        })?;

        file_access::check_writers(ledger, &[owner, geteuid().as_raw()]).map_err(|error| {
            let hint = "`ledger.dir` must lead to a directory that belongs to the user of the \
                        service; if you copied the ledger there as root, run `jeton ledger moved`";
            let cause = if let file_access::OpenToOthers::Owner { place, owner: other } = &error {
                format!("user {owner} owns it, but user {other} controls {}", place.display())
            } else {
                error.to_string()
            };
            Failure::say(format!("{unknown}: {cause}"), hint)
        })?;
        Ok(owner)
    }

    /// Returns the file with the certificate of the authority, if downloads have certificates.
    pub fn ca_cert(&self) -> Option<&Path> {
        let Some(ProfilesConfig::Issue { ca_cert, .. }) = &self.profiles else { return None };
        Some(ca_cert)
    }

    /// Returns `true` if jeton has only the exported profiles of the VPN server, so that it can
    /// neither test nor revoke anything there.
    pub fn has_appliance(&self) -> bool {
        self.openvpn.config.is_empty()
            && self.profiles.as_ref().is_some_and(ProfilesConfig::is_exported)
    }

    /// Returns where the PKIs of the clients are.
    pub fn pki_places(&self) -> PkiPlaces {
        let from_profiles = match &self.profiles {
            Some(ProfilesConfig::EasyRsa { pki, fingerprints: None, .. }) => Some(pki.as_path()),
            Some(ProfilesConfig::Directory { crl: Some(file), .. })
                if PkiLayout::is_index(file) =>
            {
                file.parent()
            }
            Some(_) | None => None,
        };
        let dirs = self.openvpn.pki.as_deref().into_iter().chain(from_profiles);
        let mut dirs: Vec<_> = dirs.map(Path::to_owned).collect();
        if dirs.is_empty()
            && self.openvpn.config.is_empty()
            && let Some(ProfilesConfig::Issue { template, control_key, .. }) = &self.profiles
        {
            let key = control_key.as_ref().map(ControlKey::path);
            dirs.extend(key.into_iter().chain([template.as_path()]).find_map(pki::find_near));
        }
        PkiPlaces { dirs, servers: self.openvpn.config.clone() }
    }

    /// Loads the file that `explicit` names, else `JETON_CONFIG`, else `./jeton.toml`, else
    /// `/etc/jeton/jeton.toml`. A `JETON_*` variable overrides the setting in the file:
    /// `JETON_PUBLIC_LISTEN` for `public.listen`. If there is no file, but `JETON_PUBLIC_URL` is
    /// set, all settings come from variables, and their paths are relative to the current
    /// directory.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if there is no such file, if other users can change it, or if a setting in
    /// it or in a variable is wrong, if a key is unknown, or if a variable is misspelled.
    pub fn load(explicit: Option<&Path>) -> Result<Self, ConfigError> {
        let (config, faults) = Self::examine_if_safe(explicit)?;
        if config.cluster.is_ephemeral && !config.cluster.peers.is_empty() {
            return Err(ConfigError::Ephemeral);
        }
        if faults.is_empty() {
            return Ok(config);
        }
        Err(ConfigError::Faults { name: config.name(), faults })
    }

    /// Does what [`Config::examine`] does, unless other users can change the file.
    fn examine_if_safe(explicit: Option<&Path>) -> Result<(Self, Vec<ConfigFault>), ConfigError> {
        let environment = Environment::from_variables(std::env::vars_os());
        let (config, faults) = Self::examine(explicit, &environment)?;
        let is_named = explicit.is_some() || environment.get("JETON_CONFIG").is_some();
        if let Some(file) = &config.file {
            config.check_writers(file, is_named || file.is_absolute())?;
        }
        Ok((config, faults))
    }

    /// Rejects a file that other users can change: they could have this user sign a token and send
    /// it to them. The owner of a file that was `chosen` is trusted. One that was just found in the
    /// current directory must belong to this user or to root.
    fn check_writers(&self, file: &Path, chosen: bool) -> Result<(), ConfigError> {
        let mut users = vec![geteuid().as_raw()];
        if chosen {
            users = self.users();
            users.extend(fs::metadata(file).map(|file| file.uid()));
        }
        file_access::check_writers(file, &users)
            .map_err(|source| ConfigError::OpenToOthers { path: file.to_owned(), source })
    }

    /// Loads as [`Config::load`] does, and returns all faults as well. A setting that is wrong has
    /// its default value.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if there is no such file, or if it cannot be read.
    pub fn examine(
        explicit: Option<&Path>,
        environment: &Environment,
    ) -> Result<(Self, Vec<ConfigFault>), ConfigError> {
        let Some(path) = places::find(explicit, environment)? else {
            let (config, faults) = Self::parse("", environment, Path::new(""));
            return Ok((Self { file: None, ..config }, faults));
        };
        use_copies(&path);
        let text = input::text(&path, input::SETTINGS_MAX)
            .map_err(|source| ConfigError::Io { path: path.clone(), source })?;
        Ok(Self::parse(&text, environment, &path))
    }

    /// Parses `text` as the file at `path`; see [`Config::examine`].
    #[must_use]
    pub fn parse(text: &str, environment: &Environment, path: &Path) -> (Self, Vec<ConfigFault>) {
        let base = path.parent().unwrap_or_else(|| Path::new(""));
        let mut settings = Settings::read(text, environment, base);
        let config = Self::read(&mut settings, path);
        (config, settings.finish())
    }

    fn read(settings: &mut Settings<'_>, path: &Path) -> Self {
        let public = Public::read(settings);
        let ledger = LedgerConfig::read(settings);
        let Switchable(metrics) = settings.take("metrics.listen").unwrap_or(Switchable(None));
        let public_url = settings.take("public_url");
        let acme = acme::read(
            settings,
            public_url.as_ref(),
            (public.listen, public.plain_http),
            &ledger.dir,
        );
        let has_tls = public.tls_cert.is_some() || acme.is_some();
        let profiles = ProfilesConfig::read(settings);
        let jobs = jobs::read(settings);
        Self {
            file: Some(path.to_owned()),
            public_url,
            acme,
            admin: Admin::read(settings, has_tls, &ledger),
            metrics,
            public,
            share: share::read(settings),
            keys: Keys::read(settings),
            sign_in: sign_in::read(settings, profiles.as_ref()),
            profiles,
            openvpn: OpenVpnConfig::read(settings),
            ledger,
            cluster: ClusterConfig::read(settings),
            limits: Limits::read(settings),
            gate_rules: settings.take_path("gate.rules"),
            gate_crl: settings.take_path("gate.crl"),
            gate_status: settings.take_path("gate.status"),
            log: LogConfig::read(settings),
            mail: mail::read(settings),
            jobs,
            // Last, because the keys are known only when they are taken.
            warnings: settings.warnings(),
        }
    }
}

/// Lets this process read the copies for the configuration `file`, if only root can have made them.
/// Root itself always reads the originals.
fn use_copies(file: &Path) {
    let dir = copies::directory(file);
    if !geteuid().is_root() && dir.is_dir() && file_access::check_writers(&dir, &[]).is_ok() {
        copies::enable(dir);
    }
}

impl Public {
    fn read(settings: &mut Settings<'_>) -> Self {
        let plain_origin = settings.origin("public.plain_http");
        let proxy_origin = settings.origin("public.proxy_protocol");
        let public = Self {
            listen: settings.take("public.listen").unwrap_or(PUBLIC_LISTEN),
            tls_cert: settings.take_path("public.tls_cert"),
            tls_key: settings.take_path("public.tls_key"),
            plain_http: settings.take("public.plain_http").unwrap_or_default(),
            trusted_proxies: settings.take("public.trusted_proxies").unwrap_or_default(),
            proxy_protocol: settings.take("public.proxy_protocol").unwrap_or_default(),
            port_share_dir: settings.take_path("public.port_share_dir"),
        };
        if public.plain_http && (public.tls_cert.is_some() || public.tls_key.is_some()) {
            let what = "`public.plain_http` contradicts `public.tls_cert` and `public.tls_key`";
            settings.fault("public.plain_http", plain_origin, what);
        }
        if public.proxy_protocol && public.trusted_proxies.is_empty() {
            let what = "`public.proxy_protocol` needs the addresses of the proxies in \
                        `public.trusted_proxies`";
            settings.fault("public.proxy_protocol", proxy_origin, what);
        }
        public
    }
}

impl Admin {
    fn read(settings: &mut Settings<'_>, has_tls: bool, ledger: &LedgerConfig) -> Self {
        let origin = settings.origin("admin.listen");
        let Switchable(listen) =
            settings.take("admin.listen").unwrap_or(Switchable(Some(ADMIN_LISTEN)));
        let socket = settings.take_path("admin.socket");
        let HostNames(hosts) = settings.take("admin.hosts").unwrap_or_default();
        let admin = Self {
            listen,
            hosts,
            link_url: settings.take("admin.link_url"),
            socket: socket.unwrap_or_else(|| ledger.dir.join("admin.sock")),
            signing_key: settings.take_path("admin.signing_key"),
        };
        if admin.is_exposed() && !has_tls {
            let what = "`admin.listen` must be a loopback address, unless jeton has a TLS \
                        certificate: set `public.tls_cert` and `public.tls_key`, or [acme]";
            settings.fault("admin.listen", origin, what);
        }
        admin
    }

    /// Returns `true` if other machines reach the listener, so that it has the TLS of the public one.
    #[must_use]
    pub fn is_exposed(&self) -> bool {
        self.listen.is_some_and(|listen| !listen.ip().is_loopback())
    }
}

impl LedgerConfig {
    fn read(settings: &mut Settings<'_>) -> Self {
        Self { dir: settings.take_path("ledger.dir").unwrap_or_else(|| settings.resolve("ledger")) }
    }
}

#[cfg(test)]
mod tests;
