//! `jeton init`: creates everything that a node needs, or nothing.

pub(super) mod certificate;
mod demo_openvpn;
mod demo_pki;
pub(super) mod layout;
pub(super) mod openvpn_server;
pub(super) mod staging;

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use zeroize::Zeroizing;

use crate::ca::NewAuthority;
use crate::cli::command::ca;
use crate::cli::command::ca::new::LifetimeArgs;
use crate::cli::command::ca::parent::Parent;
use crate::cli::command::ledger::creation;
use crate::cli::global::Global;
use crate::cli::terminal::output;
use crate::config::ADMIN_LISTEN;
use crate::failure::Failure;
use crate::keyring;
use crate::mint::signing::passphrase::PassphraseArgs;
use crate::os::clock::{Clock, SystemClock};
use crate::os::random;
use crate::token::url::PublicUrl;
use crate::token::{KeyId, KeyPurpose, SigningKey};
use layout::Layout;
use openvpn_server::FoundServer;
use staging::Staging;

/// The port of a public URL without one.
const HTTPS_PORT: u16 = 443;

const EXAMPLES: &str = "\
Examples:
  jeton init --openvpn /etc/openvpn/server --public-url https://vpn.example.com
                                     for the OpenVPN server of this machine
  jeton init --openvpn /etc/openvpn/server --issue ...
                                     with a certificate of its own for each download
  jeton init --public-url https://vpn.example.com:8443
                                     set [profiles] by hand
  jeton init --dir node1 ...         in a directory, and not as the service of the packages
  jeton init                         to try it on this machine: https://localhost:8443
  jeton init --demo --dir demo       with a small OpenVPN PKI

This creates jeton.toml, keys/trusted, keys/signing, ledger and tls. Anyone who has the
profile-*.pem in keys/signing can mint. A node that only serves links does not need it, so
move it to the machine that mints.";

/// Create keys, ledger, certificate and jeton.toml
///
/// This creates everything or, if it fails, nothing. It never changes an existing file. The
/// certificate is self-signed; replace it with one that your users' devices trust.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct InitArgs {
    /// Directory of the node; created if it does not exist [default: for root, the directories of
    /// the service, if jeton was installed as a package; else the current directory]
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    dir: Option<PathBuf>,

    /// Origin of the links: https://HOST or https://HOST:PORT
    #[arg(long, value_name = "URL", env = "JETON_PUBLIC_URL", value_hint = ValueHint::Url)]
    #[arg(default_value = "https://localhost:8443")]
    public_url: PublicUrl,

    /// Serve the profiles of this OpenVPN server: its configuration, or the directory with it
    ///
    /// This reads the configuration and looks for the easy-rsa PKI, the client template and the TLS
    /// key beside it. It changes none of them.
    #[arg(long, value_name = "PATH", value_hint = ValueHint::AnyPath)]
    openvpn: Option<PathBuf>,

    /// Give each download a certificate of its own, instead of one for each user
    ///
    /// This creates an authority under that of the server's PKI, as `jeton ca new --parent` does.
    /// All users can then have profiles, on several devices, and `jeton revoke --downloads` ends
    /// one of them. If the key of the PKI has a passphrase, --passphrase-file names it.
    #[arg(long, requires = "openvpn")]
    issue: bool,

    #[command(flatten)]
    passphrase: PassphraseArgs,

    /// Create an OpenVPN PKI as well: a CA, a server, and the users alice, bob and carol
    #[arg(long, conflicts_with = "openvpn")]
    demo: bool,
}

pub(crate) fn run(args: InitArgs, _: &Global) -> Result<(), Failure> {
    let layout = Layout::choose(args.dir.as_deref());
    let vpn = match &args.openvpn {
        Some(path) => {
            let host = args.public_url.host();
            let mut found = openvpn_server::find(path, host, args.issue, &layout)?;
            if args.issue {
                found.authority = Some(authority(&found.pki, &args)?);
            }
            Vpn::Found(found)
        }
        None if args.demo => Vpn::Demo,
        None => Vpn::Unknown,
    };
    let plan = Plan {
        listen: listen(&args.public_url),
        admin: admin_beside(listen(&args.public_url)),
        public_url: args.public_url,
        vpn,
    };
    let keys = create(&layout, &plan, &SystemClock)?;
    output::show(&keys.paths(&layout))?;
    output::remark(&next_steps(&layout, &plan));
    Ok(())
}

/// Creates the authority for downloads under that of `pki`.
fn authority(pki: &Path, args: &InitArgs) -> Result<NewAuthority, Failure> {
    let now = SystemClock.now();
    let parent = Parent::open(pki, &args.passphrase.read()?, now)?;
    let name = ca::new::default_name(Some(args.public_url.host()));
    ca::new::under(&parent, &name, now, LifetimeArgs::default().end(now))
}

#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) public_url: PublicUrl,
    /// The address of the public door.
    pub(crate) listen: SocketAddr,
    /// The address of the admin door.
    pub(crate) admin: SocketAddr,
    pub(crate) vpn: Vpn,
}

/// The OpenVPN server whose profiles the node will serve.
#[derive(Debug)]
pub(crate) enum Vpn {
    /// The operator will set `[profiles]`.
    Unknown,
    /// An OpenVPN PKI is created as well.
    Demo,
    /// `--openvpn`
    Found(FoundServer),
}

#[derive(Debug)]
pub(crate) struct CreatedKeys {
    pub(crate) profile_key: SigningKey,
    admin_key: KeyId,
}

/// Carries out `plan`, completely or not at all.
pub(crate) fn create(
    layout: &Layout,
    plan: &Plan,
    clock: &dyn Clock,
) -> Result<CreatedKeys, Failure> {
    let now = clock.now();
    let mut names = vec!["keys", "ledger", "tls"];
    match &plan.vpn {
        Vpn::Demo => names.push("openvpn"),
        Vpn::Found(found) => {
            names.extend(found.template.as_ref().map(|_| "client-template.txt"));
            names.extend(found.authority.as_ref().map(|_| ca::files::DIR));
        }
        Vpn::Unknown => {}
    }
    // jeton.toml is last, so that a directory with it is complete.
    names.push("jeton.toml");
    let staging = Staging::begin(layout, &names)?;
    let profile_key = write_key(&staging, KeyPurpose::Profile)?;
    let admin_key = write_key(&staging, KeyPurpose::Admin)?;
    creation::create(&staging.path("ledger"), now)?;
    certificate::write(&staging, &plan.public_url, now)?;
    match &plan.vpn {
        Vpn::Demo => {
            demo_pki::write(&staging, "openvpn/pki", now)?;
            demo_openvpn::write(&staging, "openvpn")?;
        }
        Vpn::Found(found) => {
            if let Some(template) = &found.template {
                staging.write("client-template.txt", 0o600, template)?;
            }
            if let Some(new) = &found.authority {
                let dir = Path::new(ca::files::DIR);
                ca::new::write(&staging, dir, ca::files::CERTIFICATE, new, None)?;
            }
        }
        Vpn::Unknown => {}
    }
    let profile_id = profile_key.verifying_key().id();
    staging.write("jeton.toml", 0o644, &jeton_toml(layout, plan, profile_id))?;
    staging.publish(&names)?;
    Ok(CreatedKeys { admin_key: admin_key.verifying_key().id(), profile_key })
}

fn write_key(staging: &Staging, purpose: KeyPurpose) -> Result<SigningKey, Failure> {
    let seed = Zeroizing::new(random::bytes()?);
    let key = SigningKey::from_seed(&seed);
    let (trusted, signing) = (staging.path("keys/trusted"), staging.path("keys/signing"));
    keyring::write_new(&trusted, &signing, purpose, &key, None).map_err(|error| {
        Failure::new(&error, "nothing was created; check that the disk is not full")
    })?;
    Ok(key)
}

fn jeton_toml(layout: &Layout, plan: &Plan, profile_key: KeyId) -> String {
    let Plan { public_url, listen, admin, vpn } = plan;
    let profiles = match vpn {
        Vpn::Unknown => PROFILES,
        Vpn::Demo => DEMO_PROFILES,
        Vpn::Found(server) => &server.section,
    };
    // A demo shows everything. Otherwise a node mints only if the operator enables it.
    let off = if matches!(vpn, Vpn::Demo) { "" } else { "#" };
    let (socket, sections) = (layout.socket(), layout.sections());
    format!(
        "\
# Created by `jeton init`. `jeton config example` prints every key with its default.

public_url = \"{public_url}\"

[public]
listen = \"{listen}\"
# Self-signed, for the host above. Replace it with a certificate that your users'
# devices trust.
tls_cert = \"tls/cert.pem\"
tls_key = \"tls/key.pem\"

[admin]
listen = \"{admin}\"
{socket}# The key that this node mints with, for the web page and the API.
{off}signing_key = \"keys/signing/profile-{profile_key}.pem\"

[keys]
trusted = \"keys/trusted\"
# Anyone who has a profile-*.pem from this directory can mint: move it to the machine that
# mints. `jeton list`, `revoke` and `user` sign in with the admin-*.pem.
signing = \"keys/signing\"

{profiles}
# To share the ledger with more nodes: `jeton cluster --help`.
#[cluster]
#listen = \"0.0.0.0:7443\"
#address = \"node1.example.com:7443\"

{sections}"
    )
}

pub(super) const PROFILES: &str = "\
# Where profiles come from. Uncomment one of these two, and adjust it.
#[profiles]
#source = \"easy-rsa\"
#pki = \"/etc/openvpn/server/easy-rsa/pki\"
#template = \"/etc/openvpn/server/client-template.txt\"
#tls_crypt = \"/etc/openvpn/server/tls-crypt.key\"
#[profiles]
#source = \"directory\"
#root = \"/var/lib/jeton/profiles\"
";

const DEMO_PROFILES: &str = "\
[profiles]
source = \"easy-rsa\"
pki = \"openvpn/pki\"
template = \"openvpn/client-template.txt\"
tls_crypt = \"openvpn/tls-crypt.key\"
";

impl CreatedKeys {
    fn paths(&self, layout: &Layout) -> String {
        let (profile, admin) = (self.profile_key.verifying_key().id(), self.admin_key);
        let names = [
            format!("keys/trusted/profile/{profile}.pem"),
            format!("keys/trusted/admin/{admin}.pem"),
            format!("keys/signing/profile-{profile}.pem"),
            format!("keys/signing/admin-{admin}.pem"),
            "ledger".to_owned(),
            "tls/cert.pem".to_owned(),
            "tls/key.pem".to_owned(),
            "jeton.toml".to_owned(),
        ];
        names.iter().map(|name| format!("{}\n", layout.path(name).display())).collect()
    }
}

fn next_steps(layout: &Layout, plan: &Plan) -> String {
    let named = layout.config_option();
    let (mut found, mut steps) = (String::new(), Vec::new());
    match &plan.vpn {
        Vpn::Unknown => {
            steps.push(format!("set [profiles] in {}", layout.path("jeton.toml").display()));
        }
        Vpn::Found(server) => found = server.summary(&named),
        Vpn::Demo => {}
    }
    if !matches!(plan.vpn, Vpn::Demo) {
        steps.push(format!("jeton config check{named}"));
    }
    steps.push(layout.start_command());
    if let Vpn::Found(FoundServer { authority: Some(_), crl: Some(crl), .. }) = &plan.vpn
        && layout.service
    {
        let crl = crl.display();
        steps.push(format!("systemctl enable --now jeton-crl@$(systemd-escape --path {crl})"));
    }
    steps.push(format!("jeton mint{named} --user alice"));
    format!("{found}\nNext:\n  {}", steps.join("\n  "))
}

/// Returns the address to listen on for `url`: loopback if the host is, otherwise all addresses.
pub(super) fn listen(url: &PublicUrl) -> SocketAddr {
    let address = match url.host() {
        "localhost" => IpAddr::from(Ipv4Addr::LOCALHOST),
        host => match host.parse::<IpAddr>() {
            Ok(address) if address.is_loopback() => address,
            Ok(_) | Err(_) => Ipv4Addr::UNSPECIFIED.into(),
        },
    };
    SocketAddr::new(address, port(url))
}

/// Returns the address of the admin door: its default port, or the next one if the public door uses
/// that.
pub(super) fn admin_beside(public: SocketAddr) -> SocketAddr {
    let is_taken = public.port() == ADMIN_LISTEN.port();
    SocketAddr::new(ADMIN_LISTEN.ip(), ADMIN_LISTEN.port() + u16::from(is_taken))
}

/// Returns the port of `url`, which follows its last colon.
fn port(url: &PublicUrl) -> u16 {
    let url = url.to_string();
    url.rsplit_once(':').and_then(|(_, port)| port.parse().ok()).unwrap_or(HTTPS_PORT)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;
    use crate::config::{Config, Environment, ProfilesConfig};

    fn plan(url: &str, demo: bool) -> Plan {
        let public_url: PublicUrl = url.parse().unwrap();
        let vpn = if demo { Vpn::Demo } else { Vpn::Unknown };
        Plan { listen: listen(&public_url), admin: ADMIN_LISTEN, public_url, vpn }
    }

    fn created(url: &str, demo: bool) -> (tempfile::TempDir, PathBuf, CreatedKeys) {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().join("new");
        let keys = create(&Layout::in_one(&dir), &plan(url, demo), &SystemClock).unwrap();
        (temp, dir, keys)
    }

    fn names(dir: &Path) -> Vec<String> {
        let entries = fs::read_dir(dir).unwrap();
        let mut names: Vec<_> =
            entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }

    #[test]
    fn writes_a_configuration_without_faults() {
        let (_temp, dir, _) = created("https://vpn.example.com", false);
        assert_eq!(names(&dir), ["jeton.toml", "keys", "ledger", "tls"]);
        let file = dir.join("jeton.toml");
        let (config, faults) = Config::examine(Some(&file), &Environment::default()).unwrap();
        assert_eq!(faults, []);
        assert_eq!(config.public.listen, "0.0.0.0:443".parse().unwrap());
        assert_eq!(config.public.tls_cert, Some(dir.join("tls/cert.pem")));
        assert_eq!(config.keys.signing, Some(dir.join("keys/signing")));
        assert_eq!(config.ledger.dir, dir.join("ledger"));
        assert_eq!(config.log.audit, Some(dir.join("audit.jsonl")));
        assert_eq!(config.profiles, None);
    }

    #[test]
    fn a_demo_sets_the_source_of_profiles() {
        let (_temp, dir, _) = created("https://localhost:8443", true);
        let file = dir.join("jeton.toml");
        let (config, faults) = Config::examine(Some(&file), &Environment::default()).unwrap();
        assert_eq!(faults, []);
        assert_eq!(config.public.listen, "127.0.0.1:8443".parse().unwrap());
        assert!(matches!(config.profiles, Some(ProfilesConfig::EasyRsa { .. })));
    }

    #[test]
    fn only_the_owner_can_read_secrets() {
        let (_temp, dir, keys) = created("https://localhost", true);
        let mode = |name: &str| fs::metadata(dir.join(name)).unwrap().permissions().mode() & 0o7777;
        let key = format!("keys/signing/profile-{}.pem", keys.profile_key.verifying_key().id());
        for name in [&key, "tls/key.pem", "openvpn/pki/private/alice.key", "openvpn/tls-crypt.key"]
        {
            assert_eq!(mode(name), 0o600, "{name}");
        }
        for name in ["", "keys/signing", "ledger", "tls", "openvpn/pki/private"] {
            assert_eq!(mode(name), 0o700, "{name}");
        }
    }

    #[test]
    fn never_changes_what_exists() {
        for name in ["jeton.toml", "keys", "ledger", "tls"] {
            let temp = tempfile::tempdir().unwrap();
            fs::write(temp.path().join(name), "precious").unwrap();
            let failure = create(
                &Layout::in_one(temp.path()),
                &plan("https://localhost", false),
                &SystemClock,
            )
            .unwrap_err();
            assert!(failure.to_string().contains("exists"), "{failure}");
            assert_eq!(names(temp.path()), [name]);
            assert_eq!(fs::read_to_string(temp.path().join(name)).unwrap(), "precious");
        }
    }

    #[test]
    fn the_port_of_the_url_is_the_port_to_listen_on() {
        for (url, address) in [
            ("https://vpn.example.com", "0.0.0.0:443"),
            ("https://vpn.example.com:8443", "0.0.0.0:8443"),
            ("https://localhost:8443", "127.0.0.1:8443"),
            ("https://[::1]", "[::1]:443"),
            ("https://[::1]:9", "[::1]:9"),
            ("https://192.0.2.1", "0.0.0.0:443"),
            ("https://[2001:db8::443]", "0.0.0.0:443"),
        ] {
            assert_eq!(listen(&url.parse().unwrap()), address.parse().unwrap(), "{url}");
        }
    }
}
