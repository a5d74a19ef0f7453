//! The configuration: `jeton.toml` and the `JETON_*` variables.
//!
//! Loading it reads one file and checks the settings alone. Each command checks the files that the
//! settings name when it opens them; `jeton config check` checks all of them.
//!
//! A file may have only the settings that its commands need: for minting, `public_url` and
//! `keys.signing`. So a setting without a default is an `Option`, and each command rejects a
//! configuration that lacks what it needs.

mod cluster;
mod document;
mod error;
#[doc(hidden)]
pub mod fuzzing;
mod limits;
mod log;
mod profiles;
mod setting;
mod signing_dir;
pub(crate) mod source;

use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rustix::process::geteuid;

use crate::failure::Failure;
use crate::os::file_access;
use crate::token::IpNetwork;
use crate::token::url::PublicUrl;
use document::Settings;
use setting::{HostNames, Switchable};

pub use cluster::{ClusterConfig, ClusterListener};
pub use document::Environment;
pub use error::{ConfigError, ConfigFault, Origin};
pub use limits::Limits;
pub use log::{LogConfig, LogFormat, LogLevel};
pub use profiles::{ControlKey, ProfilesConfig};

/// Every key with its default and a comment, as `jeton config example` prints it.
pub const EXAMPLE: &str = include_str!("example.toml");

/// The default paths of the configuration, in the order in which they are tried.
pub const PLACES: [&str; 2] = ["jeton.toml", "/etc/jeton/jeton.toml"];

/// Where `jeton gate` looks for its rules.
pub const GATE_RULES: &str = "/var/cache/jeton/gate.rules";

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
    /// The public door.
    pub public: Public,
    /// The admin door.
    pub admin: Admin,
    /// Where to listen for monitoring systems, besides the admin door.
    pub metrics: Option<SocketAddr>,
    /// The directories of the keys.
    pub keys: Keys,
    /// Where profiles come from.
    pub profiles: Option<ProfilesConfig>,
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
}

/// `[public]`: the public door, where users download profiles.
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
    /// The proxies whose `X-Forwarded-For` is trusted, at the admin door, too.
    pub trusted_proxies: Vec<IpNetwork>,
    /// Whether they begin each connection with the PROXY protocol.
    pub proxy_protocol: bool,
}

/// `[admin]`: the admin door. On an address other than loopback, it has the TLS of the public door.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Admin {
    /// Where to listen for browsers and programs; `None` if it is off.
    pub listen: Option<SocketAddr>,
    /// The names, besides `localhost`, under which browsers may reach it.
    pub hosts: Vec<String>,
    /// The socket for the command line.
    pub socket: PathBuf,
    /// The private profile key that this node mints with; `None` if it does not mint, as is usual.
    pub signing_key: Option<PathBuf>,
}

/// `[keys]`: the directories of the keys.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Keys {
    /// The public keys that this node trusts, `PURPOSE/ID.pem`.
    pub trusted: PathBuf,
    /// The private keys, `PURPOSE-ID.pem`, on machines that sign.
    pub signing: Option<PathBuf>,
}

/// `[ledger]`: the ledger.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct LedgerConfig {
    /// The directory of the ledger. Nothing else is in it but, by default, `admin.socket`.
    pub dir: PathBuf,
}

impl Config {
    /// Returns what messages call the configuration: the path of the file, or its variables.
    pub(crate) fn name(&self) -> String {
        let of_file = self.file.as_ref().map(|file| file.display().to_string());
        of_file.unwrap_or_else(|| "the JETON_* variables".to_owned())
    }

    /// Returns the failure of a command that needs `key`, such as `public_url`.
    pub(crate) fn missing(&self, key: &str) -> Failure {
        let variable = document::variable(key);
        let place = if self.file.is_some() { "it there or in " } else { "" };
        Failure::say(
            format!("`{key}` is not set in {}", self.name()),
            format!("set {place}{variable}; `jeton config example` shows how"),
        )
    }

    /// Returns the users who, like root, may change what the node trusts: the one that runs this
    /// program, and the one that runs the node, who owns its ledger.
    pub(crate) fn users(&self) -> Vec<u32> {
        let owner = fs::metadata(&self.ledger.dir).map(|ledger| ledger.uid());
        owner.into_iter().chain([geteuid().as_raw()]).collect()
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
    /// it or in a variable is wrong or unknown.
    pub fn load(explicit: Option<&Path>) -> Result<Self, ConfigError> {
        let environment = Environment::from_variables(std::env::vars_os());
        let (config, faults) = Self::examine(explicit, &environment)?;
        let is_named = explicit.is_some() || environment.get("JETON_CONFIG").is_some();
        if let Some(file) = &config.file {
            config.check_writers(file, is_named || file.is_absolute())?;
        }
        if faults.is_empty() {
            return Ok(config);
        }
        Err(ConfigError::Faults { name: config.name(), faults })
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
        let Some(path) = find(explicit, environment)? else {
            let (config, faults) = Self::parse("", environment, Path::new(""));
            return Ok((Self { file: None, ..config }, faults));
        };
        let text = fs::read_to_string(&path)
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
        let (public, ledger) = (Public::read(settings), LedgerConfig::read(settings));
        let Switchable(metrics) = settings.take("metrics.listen").unwrap_or(Switchable(None));
        Self {
            file: Some(path.to_owned()),
            public_url: settings.take("public_url"),
            admin: Admin::read(settings, &public, &ledger),
            metrics,
            public,
            keys: Keys::read(settings),
            profiles: ProfilesConfig::read(settings),
            ledger,
            cluster: ClusterConfig::read(settings),
            limits: Limits::read(settings),
            gate_rules: settings.take_path("gate.rules"),
            gate_crl: settings.take_path("gate.crl"),
            gate_status: settings.take_path("gate.status"),
            log: LogConfig::read(settings),
        }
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
    fn read(settings: &mut Settings<'_>, public: &Public, ledger: &LedgerConfig) -> Self {
        let origin = settings.origin("admin.listen");
        let Switchable(listen) =
            settings.take("admin.listen").unwrap_or(Switchable(Some(ADMIN_LISTEN)));
        let socket = settings.take_path("admin.socket");
        let HostNames(hosts) = settings.take("admin.hosts").unwrap_or_default();
        let admin = Self {
            listen,
            hosts,
            socket: socket.unwrap_or_else(|| ledger.dir.join("admin.sock")),
            signing_key: settings.take_path("admin.signing_key"),
        };
        if admin.is_exposed() && public.tls_cert.is_none() {
            let what = "`admin.listen` must be a loopback address, unless `public.tls_cert` and \
                        `public.tls_key` are set, which the admin door then uses, too";
            settings.fault("admin.listen", origin, what);
        }
        admin
    }

    /// Returns `true` if other machines reach the door, so that it has the TLS of the public one.
    #[must_use]
    pub fn is_exposed(&self) -> bool {
        self.listen.is_some_and(|listen| !listen.ip().is_loopback())
    }
}

impl Keys {
    fn read(settings: &mut Settings<'_>) -> Self {
        Self {
            trusted: settings
                .take_path("keys.trusted")
                .unwrap_or_else(|| settings.resolve("keys/trusted")),
            signing: settings.take_path("keys.signing"),
        }
    }
}

impl LedgerConfig {
    fn read(settings: &mut Settings<'_>) -> Self {
        Self { dir: settings.take_path("ledger.dir").unwrap_or_else(|| settings.resolve("ledger")) }
    }
}

/// Returns the path of the file to read; `None` if there is none, and the environment is enough.
fn find(
    explicit: Option<&Path>,
    environment: &Environment,
) -> Result<Option<PathBuf>, ConfigError> {
    if let Some(named) = explicit {
        return Ok(Some(named.to_owned()));
    }
    if let Some(named) = environment.get("JETON_CONFIG") {
        return Ok(Some(named.into()));
    }
    // A file that may exist but cannot be accessed must be reported and not skipped, so an error
    // counts as "exists".
    let exists = |place: &Path| place.try_exists().unwrap_or(true);
    let found = PLACES.map(PathBuf::from).into_iter().find(|place| exists(place));
    // Serving and minting both need this setting.
    if found.is_none() && environment.get("JETON_PUBLIC_URL").is_none() {
        return Err(ConfigError::NotFound);
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    fn parse(text: &str) -> (Config, Vec<String>) {
        let (config, faults) =
            Config::parse(text, &Environment::default(), Path::new("/etc/jeton/jeton.toml"));
        (config, faults.iter().map(ToString::to_string).collect())
    }

    /// Returns [`EXAMPLE`] with every commented-out key enabled.
    fn example_in_full() -> String {
        let full = EXAMPLE.lines().map(|line| match line.strip_prefix('#') {
            Some(rest) if !rest.starts_with(' ') => rest,
            _ => line,
        });
        full.collect::<Vec<_>>().join("\n")
    }

    fn keys(table: &toml::Table, prefix: &str) -> BTreeSet<String> {
        let of = |(key, value): (&String, &toml::Value)| match value.as_table() {
            Some(table) => keys(table, &format!("{prefix}{key}.")),
            None => BTreeSet::from([format!("{prefix}{key}")]),
        };
        table.iter().flat_map(of).collect()
    }

    proptest! {
        #[test]
        fn any_part_of_any_value_can_be_wrong(at in any::<prop::sample::Index>(), part in ".{0,3}") {
            let mut text = example_in_full();
            let characters: Vec<_> = text.char_indices().collect();
            let (place, old) = *at.get(&characters);
            text.replace_range(place..place + old.len_utf8(), &part);
            let (_, faults) = Config::parse(&text, &Environment::default(), Path::new("jeton.toml"));
            let lines = text.lines().count().max(1);
            for fault in faults {
                prop_assert!(!matches!(fault.origin, Origin::Line(line) if line == 0 || line > lines));
            }
        }
    }

    #[test]
    fn the_example_has_the_defaults() {
        let (example, faults) = parse(EXAMPLE);
        assert_eq!(faults, [""; 0]);
        assert_eq!(example, parse("").0);
    }

    /// Every key is taken, so the message about an unknown key lists every key.
    #[test]
    fn the_example_has_every_key() {
        let table: toml::Table = toml::from_str(&example_in_full()).unwrap();
        let environment = Environment::default();
        let mut settings = Settings::read("", &environment, Path::new(""));
        Config::read(&mut settings, Path::new(""));
        let known: BTreeSet<String> = settings.known().map(str::to_owned).collect();
        assert_eq!(keys(&table, ""), known);
    }

    #[test]
    fn relative_paths_are_resolved_against_the_directory_of_the_file() {
        let (config, _) = parse("[keys]\ntrusted = \"here\"\nsigning = \"/there\"");
        assert_eq!(config.keys.trusted, Path::new("/etc/jeton/here"));
        assert_eq!(config.keys.signing.as_deref(), Some(Path::new("/there")));
        assert_eq!(config.ledger.dir, Path::new("/etc/jeton/ledger"));
    }

    #[test]
    fn minting_needs_two_settings() {
        let (config, faults) =
            parse("public_url = \"https://vpn.example.com\"\n[keys]\nsigning = \"k.pem\"");
        assert_eq!(faults, [""; 0]);
        assert_eq!(config.public_url.unwrap().host(), "vpn.example.com");
    }

    #[test]
    fn the_admin_door_needs_tls_unless_only_this_machine_reaches_it() {
        for (address, is_good) in
            [("127.0.0.1", true), ("[::1]", true), ("10.0.0.5", false), ("[fd00::1]", false)]
        {
            let (_, faults) = parse(&format!("[admin]\nlisten = \"{address}:8444\""));
            assert_eq!(faults.is_empty(), is_good, "{address}: {faults:?}");
        }
    }

    #[test]
    fn rejects_contradictory_and_wrong_settings() {
        for (text, fault) in [
            (
                "[admin]\nlisten = \"0.0.0.0:1\"",
                "line 2: `admin.listen` must be a loopback address, unless `public.tls_cert` and \
                 `public.tls_key` are set, which the admin door then uses, too",
            ),
            (
                "[public]\nplain_http = true\ntls_cert = \"c\"",
                "line 2: `public.plain_http` contradicts `public.tls_cert` and `public.tls_key`",
            ),
            (
                "[profiles]\nsource = \"directory\"",
                "line 2: `profiles.root` is missing; this source needs it",
            ),
            (
                "[profiles]\nsource = \"directory\"\nroot = \"r\"\npki = \"p\"",
                "line 4: `profiles.pki` has no effect with source \"directory\"",
            ),
            (
                "[profiles]\nroot = \"r\"",
                "line 2: `profiles.root` has no effect without `profiles.source`",
            ),
            (
                "[profiles]\nsource = \"ldap\"",
                "line 2: `profiles.source` must be \"easy-rsa\", \"issue\" or \"directory\", not \"ldap\"",
            ),
            ("[profiles]\nsource = 7", "line 2: `profiles.source` must be a string in quotes"),
            (
                "[limits]\nconnections = 0",
                "line 2: `limits.connections` must be a whole number from 1 to 4294967295",
            ),
        ] {
            assert_eq!(parse(text).1, [fault], "{text}");
        }
    }

    #[test]
    fn accepts_one_control_channel_key() {
        let easy = "[profiles]\nsource = \"easy-rsa\"\npki = \"p\"\ntemplate = \"t\"\n";
        let (config, faults) = parse(&format!("{easy}tls_crypt = \"k\""));
        assert_eq!(faults, [""; 0]);
        let key = Some(ControlKey::TlsCrypt("/etc/jeton/k".into()));
        assert!(
            matches!(&config.profiles, Some(ProfilesConfig::EasyRsa { control_key, .. }) if *control_key == key)
        );
        let (_, faults) = parse(&format!("{easy}tls_crypt = \"k\"\ntls_auth = \"a\""));
        assert_eq!(faults.len(), 1, "{faults:?}");
    }

    #[test]
    fn the_socket_is_in_the_directory_of_the_ledger() {
        let (config, _) = parse("[ledger]\ndir = \"/var/lib/jeton\"");
        assert_eq!(config.admin.socket, Path::new("/var/lib/jeton/admin.sock"));
        let (config, _) = parse("[admin]\nsocket = \"/run/jeton/admin.sock\"");
        assert_eq!(config.admin.socket, Path::new("/run/jeton/admin.sock"));
    }

    #[test]
    fn the_admin_door_can_be_switched_off() {
        assert_eq!(parse("").0.admin.listen, Some(ADMIN_LISTEN));
        assert_eq!(parse("[admin]\nlisten = \"off\"").0.admin.listen, None);
    }

    #[test]
    fn a_node_mints_only_with_an_explicit_key() {
        let text = "[keys]\nsigning = \"keys/signing\"";
        assert_eq!(parse(text).0.admin.signing_key, None);
        let text = "[admin]\nsigning_key = \"keys/mine.pem\"";
        let key = parse(text).0.admin.signing_key;
        assert_eq!(key.as_deref(), Some(Path::new("/etc/jeton/keys/mine.pem")));
    }

    #[test]
    fn the_config_option_overrides_the_variable() {
        let variables = [("JETON_CONFIG".into(), "/from/variable".into())];
        let environment = Environment::from_variables(variables);
        let named = Path::new("/from/flag");
        assert_eq!(find(Some(named), &environment).unwrap().as_deref(), Some(named));
        let from_variable = find(None, &environment).unwrap();
        assert_eq!(from_variable.as_deref(), Some(Path::new("/from/variable")));
    }
}
