//! What the demo needs: a directory, free ports, a small VPN, and a link.

pub(crate) mod cluster;
pub(crate) mod openvpn;
pub(crate) mod pki;

use std::fs::Permissions;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::random;
use jeton_core::token::url::PublicUrl;
use jeton_core::token::{Lifetime, NewUserName, ProfileKind, SigningKey, UseLimit};
use jeton_mint::{Minted, Minter, Order};
use jeton_service::node::Node;
use jeton_service::node::config::{Config, Environment};
use tempfile::TempDir;

/// The preferred port.
pub(crate) const PORT: u16 = 8443;

/// The lifetime of the demo's link: one hour, the default of `mint`.
const LIFETIME_S: u32 = 60 * 60;

/// Creates the temporary directory, which only its owner can read.
pub(crate) fn temp_dir() -> Result<TempDir, Failure> {
    tempfile::Builder::new()
        .prefix("jeton-demo-")
        .permissions(Permissions::from_mode(0o700))
        .tempdir()
        .map_err(|error| Failure::new(&error, "set TMPDIR to a directory that you may write to"))
}

/// Allows alice autologin profiles, and mints a link to one for one use.
pub(crate) async fn link_for_alice(
    node: &Node,
    profile_key: &SigningKey,
    public_url: PublicUrl,
) -> Result<Minted, Failure> {
    let alice = NewUserName::new("alice").map_err(|error| Failure::bug(&error))?;
    node.ledger().permit(alice.name().clone(), true).await.map_err(|error| Failure::bug(&error))?;
    let order = Order {
        user: alice,
        kind: ProfileKind::Autologin,
        lifetime: Lifetime::from_seconds(LIFETIME_S).map_err(|error| Failure::bug(&error))?,
        uses: UseLimit::ONCE,
        network: None,
    };
    let minter = Minter::new(profile_key, public_url);
    Ok(minter.mint_one(&order, SystemClock.now(), random::fill)?)
}

pub(crate) fn address(port: Option<u16>) -> Result<SocketAddr, Failure> {
    match port {
        Some(port) => Ok((Ipv4Addr::LOCALHOST, port).into()),
        None => free((Ipv4Addr::LOCALHOST, PORT).into()),
    }
}

/// Returns `wanted` if its port is free, else the same address with a free port.
pub(crate) fn free(wanted: SocketAddr) -> Result<SocketAddr, Failure> {
    let any = SocketAddr::new(wanted.ip(), 0);
    TcpListener::bind(wanted)
        .or_else(|_taken| TcpListener::bind(any))
        .and_then(|listener| listener.local_addr())
        .map_err(|error| Failure::new(&error, "name a port that you may use with --port"))
}

pub(crate) fn public_url(address: SocketAddr) -> Result<PublicUrl, Failure> {
    format!("https://{address}").parse().map_err(|error| Failure::bug(&error))
}

/// Loads the configuration of the demo, without the environment variables.
pub(crate) fn load_config(dir: &Path) -> Result<Config, Failure> {
    let (config, _faults) =
        Config::examine(Some(&dir.join("jeton.toml")), &Environment::default())?;
    Ok(config)
}
