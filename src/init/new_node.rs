//! Creates everything that the first node needs, or nothing.

use std::fmt::Display;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::keyring;
use jeton_core::os::clock::Clock;
use jeton_core::os::random;
use jeton_core::text::shell;
use jeton_core::token::url::PublicUrl;
use jeton_core::token::{KeyId, KeyPurpose, SigningKey, UnixSeconds};
use jeton_net::listener;
use jeton_service::node::config::{ADMIN_LISTEN, Config};
use zeroize::Zeroizing;

use super::certificate::{self, SELF_SIGNED};
use super::openvpn_server::{FoundServer, quoted};
use super::staging::Staging;
use super::{authority, demo};
use crate::host::layout::Layout;
use crate::recovery::ledger;

/// The directory of the private keys with which commands sign.
pub(crate) const SIGNING_KEYS: &str = "keys/signing";

/// The directory of the service's own key. `jeton mint` would choose a key in [`SIGNING_KEYS`].
const SERVICE_KEYS: &str = "keys/service";

#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) public_url: PublicUrl,
    /// The address of the public listener.
    pub(crate) listen: SocketAddr,
    /// The address of the admin listener.
    pub(crate) admin: SocketAddr,
    pub(crate) front: Front,
    pub(crate) vpn: Vpn,
    pub(crate) minting: MintingKey,
}

/// The key with which the admin pages and the API create links.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum MintingKey {
    None,
    /// The key of `jeton mint`.
    Shared,
    /// A key that only the service uses, so that revoking it leaves the other links valid.
    Own,
}

impl Plan {
    /// Returns the text that jeton.toml will have, with a placeholder for the id of the profile key.
    pub(crate) fn draft_settings(&self, layout: &Layout) -> Result<String, Failure> {
        jeton_toml(layout, self, "*")
    }
}

/// What has the port of the links, and passes them on to the node.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum Front {
    None,
    /// A web server of this machine, which has the certificate.
    Proxy,
    /// OpenVPN, which writes the addresses of its clients to this directory.
    SharedPort(PathBuf),
}

/// The OpenVPN server whose profiles the node will serve.
#[derive(Debug)]
pub(crate) enum Vpn {
    /// The administrator will set `[profiles]`.
    Unknown,
    /// An OpenVPN PKI is created as well.
    Demo,
    /// `--openvpn`
    Found(Box<FoundServer>),
    /// `setup --profiles`, with the text of `[profiles]` and of the sections that follow it.
    Exports(String),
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
    create_born_at(layout, plan, now, now)
}

/// Does the same with a ledger that refuses the links that were minted before `born_at`.
pub(crate) fn create_born_at(
    layout: &Layout,
    plan: &Plan,
    now: UnixSeconds,
    born_at: UnixSeconds,
) -> Result<CreatedKeys, Failure> {
    let mut names = vec!["keys", "ledger", "tls"];
    match &plan.vpn {
        Vpn::Demo => names.push("openvpn"),
        Vpn::Found(found) => {
            names.extend(found.files.iter().map(|(name, _)| *name));
            names.extend(found.authority.as_ref().map(|_| authority::files::DIR));
        }
        Vpn::Exports(_) | Vpn::Unknown => {}
    }
    // jeton.toml is last, so that a directory with it is complete.
    names.push("jeton.toml");
    let staging = Staging::begin(layout, &names)?;
    let profile_key = write_key(&staging, SIGNING_KEYS, KeyPurpose::Profile)?;
    let admin_key = write_key(&staging, SIGNING_KEYS, KeyPurpose::Admin)?;
    ledger::create(&staging.path("ledger"), born_at)?;
    certificate::write(&staging, &plan.public_url, now)?;
    match &plan.vpn {
        Vpn::Demo => {
            demo::pki::write(&staging, "openvpn/pki", now)?;
            demo::openvpn::write(&staging, "openvpn")?;
        }
        Vpn::Found(found) => {
            for (name, text) in &found.files {
                staging.write(name, 0o600, text)?;
            }
            if let Some(new) = &found.authority {
                let dir = Path::new(authority::files::DIR);
                authority::write(&staging, dir, authority::files::CERTIFICATE, new, None)?;
            }
        }
        Vpn::Exports(_) | Vpn::Unknown => {}
    }

    let minting_key = match plan.minting {
        MintingKey::Own => {
            write_key(&staging, SERVICE_KEYS, KeyPurpose::Profile)?.verifying_key().id()
        }
        MintingKey::None | MintingKey::Shared => profile_key.verifying_key().id(),
    };
    staging.write("jeton.toml", 0o644, &jeton_toml(layout, plan, minting_key)?)?;
    staging.publish(&names)?;
    Ok(CreatedKeys { admin_key: admin_key.verifying_key().id(), profile_key })
}

fn write_key(staging: &Staging, dir: &str, purpose: KeyPurpose) -> Result<SigningKey, Failure> {
    Ok(create_key(&staging.path("keys/trusted"), &staging.path(dir), purpose)?.0)
}

/// Creates a key, and writes its two halves into the directories `trusted` and `signing`.
pub(crate) fn create_key(
    trusted: &Path,
    signing: &Path,
    purpose: KeyPurpose,
) -> Result<(SigningKey, keyring::KeyPair), Failure> {
    let key = SigningKey::from_seed(&Zeroizing::new(random::bytes()?));
    let files = keyring::write_new(trusted, signing, purpose, &key, None).map_err(|error| {
        Failure::new(&error, "nothing was created; check that the disk is not full")
    })?;
    Ok((key, files))
}

fn jeton_toml(layout: &Layout, plan: &Plan, key_id: impl Display) -> Result<String, Failure> {
    let Plan { public_url, listen, admin, front, vpn, minting } = plan;
    let front = match front {
        Front::None => TLS.to_owned(),
        Front::Proxy => BEHIND_A_PROXY.to_owned(),
        Front::SharedPort(dir) => format!("{TLS}port_share_dir = {}\n", quoted(dir)?),
    };
    let profiles = match vpn {
        Vpn::Unknown => PROFILES,
        Vpn::Demo => DEMO_PROFILES,
        Vpn::Exports(sections) => sections,
        Vpn::Found(server) => &server.section,
    };
    let off = if *minting == MintingKey::None { "#" } else { "" };
    let key_dir = if *minting == MintingKey::Own { SERVICE_KEYS } else { SIGNING_KEYS };
    let socket = layout.socket();
    let sections = layout.sections();

    Ok(format!(
        "\
# The configuration of jeton. `jeton config example` prints every setting with its default.

public_url = \"{public_url}\"

[public]
listen = \"{listen}\"
{front}
[admin]
listen = \"{admin}\"
{socket}# With this setting, the admin pages and the API can create links.
{off}signing_key = \"{key_dir}/profile-{key_id}.pem\"

[keys]
trusted = \"keys/trusted\"
# Anyone who has a profile-*.pem from this directory can create links, as `jeton mint` does.
# `jeton list`, `revoke` and `user` sign in with the admin-*.pem.
signing = \"keys/signing\"

{profiles}
# To serve the links from several machines: `jeton cluster --help`.
#[cluster]
#listen = \"0.0.0.0:7443\"
#address = \"node1.example.com:7443\"

{sections}"
    ))
}

const TLS: &str = "\
# The HTTPS certificate. A certificate that jeton gets through ACME replaces it.
tls_cert = \"tls/cert.pem\"
tls_key = \"tls/key.pem\"
";

const BEHIND_A_PROXY: &str = "\
# A web server of this machine has the certificate.
plain_http = true
trusted_proxies = [\"127.0.0.1\"]
";

pub(crate) const PROFILES: &str = "\
# Where profiles come from. Uncomment one of these two, and adjust it.
#[profiles]
#source = \"easy-rsa\"
#pki = \"/etc/openvpn/server/easy-rsa/pki\"
#template = \"/etc/openvpn/server/client-template.txt\"
#tls_crypt = \"/etc/openvpn/server/tls-crypt.key\"
#[profiles]
#source = \"directory\"
#root = \"/etc/jeton/profiles\"
";

const DEMO_PROFILES: &str = "\
[profiles]
source = \"easy-rsa\"
pki = \"openvpn/pki\"
template = \"openvpn/client-template.txt\"
tls_crypt = \"openvpn/tls-crypt.key\"
";

impl CreatedKeys {
    pub(crate) fn paths(&self, layout: &Layout) -> String {
        let profile = self.profile_key.verifying_key().id();
        let admin = self.admin_key;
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

/// Returns the advice after `init`. It omits the steps that the environment's `variables` cover.
pub(crate) fn next_steps(layout: &Layout, plan: &Plan, variables: &Config) -> String {
    let has_profiles = variables.profiles.is_some();
    let named = layout.config_option();
    let mut found = String::new();
    let mut steps = Vec::new();
    match &plan.vpn {
        Vpn::Unknown if !has_profiles => {
            steps.push(format!("set [profiles] in {}", layout.path("jeton.toml").display()));
        }
        Vpn::Found(server) => found = server.summary(&named),
        Vpn::Exports(_) | Vpn::Unknown | Vpn::Demo => {}
    }
    if !matches!(plan.vpn, Vpn::Demo) {
        steps.push(format!("jeton config check{named}"));
    }
    let remark = if has_profiles { "   # a container does this by itself" } else { "" };
    steps.push(layout.start_command() + remark);
    if matches!(plan.vpn, Vpn::Found(_)) && layout.service {
        steps.push("systemctl enable --now jeton-enforce".to_owned());
    }
    if matches!(plan.vpn, Vpn::Found(_)) {
        steps.push(format!("jeton doctor{named}"));
    }
    let user = if let Vpn::Found(server) = &plan.vpn { server.user.as_str() } else { "alice" };
    steps.push(format!("jeton mint{named} {}", shell::option("--user", user)));
    if variables.public.tls_cert.is_none() {
        found = format!("{found}\n{SELF_SIGNED}\n");
    }
    format!("{found}\nNext:\n  {}", steps.join("\n  "))
}

/// Returns the address to listen on for `url`: loopback if the host is, otherwise all addresses.
pub(crate) fn listen(url: &PublicUrl) -> SocketAddr {
    listen_at(url.host(), url.port())
}

/// Does the same for a listener that others reach at `host` and `port`.
pub(crate) fn listen_at(host: &str, port: u16) -> SocketAddr {
    SocketAddr::new(listen_ip(host, listener::has_ipv6()), port)
}

fn listen_ip(host: &str, has_ipv6: bool) -> IpAddr {
    match host.parse::<IpAddr>() {
        Ok(address) if address.is_loopback() => address,
        Ok(IpAddr::V6(_)) => Ipv6Addr::UNSPECIFIED.into(),
        Err(_) if host == "localhost" => Ipv4Addr::LOCALHOST.into(),
        // A name may have addresses of both families, and `[::]` takes both.
        Err(_) if has_ipv6 => Ipv6Addr::UNSPECIFIED.into(),
        Ok(IpAddr::V4(_)) | Err(_) => Ipv4Addr::UNSPECIFIED.into(),
    }
}

/// Returns the address of the admin listener: its default port, or the next one if the public listener uses
/// that.
pub(crate) fn admin_beside(public: SocketAddr) -> SocketAddr {
    let is_taken = public.port() == ADMIN_LISTEN.port();
    SocketAddr::new(ADMIN_LISTEN.ip(), ADMIN_LISTEN.port() + u16::from(is_taken))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;
    use std::path::PathBuf;
    use std::{assert_matches, fs};

    use jeton_core::os::clock::SystemClock;
    use jeton_service::node::config::{Config, Environment, ProfilesConfig};

    use super::*;

    fn plan(url: &str, demo: bool) -> Plan {
        let public_url: PublicUrl = url.parse().unwrap();
        let vpn = if demo { Vpn::Demo } else { Vpn::Unknown };
        Plan {
            listen: listen(&public_url),
            admin: ADMIN_LISTEN,
            public_url,
            front: Front::None,
            vpn,
            minting: MintingKey::None,
        }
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
        assert!(config.public.listen.ip().is_unspecified());
        assert_eq!(config.public.listen.port(), 443);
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
        assert_matches!(config.profiles, Some(ProfilesConfig::EasyRsa { .. }));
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
    fn a_name_gets_both_families_if_the_machine_has_ipv6() {
        assert_eq!(listen_ip("vpn.example.com", true), Ipv6Addr::UNSPECIFIED);
        assert_eq!(listen_ip("vpn.example.com", false), Ipv4Addr::UNSPECIFIED);
    }

    #[test]
    fn the_port_of_the_url_is_the_port_to_listen_on() {
        for (url, address) in [
            ("https://192.0.2.1:8443", "0.0.0.0:8443"),
            ("https://localhost:8443", "127.0.0.1:8443"),
            ("https://[::1]", "[::1]:443"),
            ("https://[::1]:9", "[::1]:9"),
            ("https://192.0.2.1", "0.0.0.0:443"),
            ("https://[2001:db8::443]", "[::]:443"),
        ] {
            assert_eq!(listen(&url.parse().unwrap()), address.parse().unwrap(), "{url}");
        }
    }
}
