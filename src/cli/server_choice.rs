//! The option that names the VPN servers whose files a command changes.

use std::path::{PathBuf, absolute};
use std::slice;

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_openvpn::server::VpnServer;

use super::global::Global;
use crate::init::openvpn_server::servers_at;

const NAME_THE_SERVER: &str = "name the VPN server's configuration with --openvpn FILE";

#[derive(Args)]
pub(crate) struct ServerChoice {
    /// Configuration of a VPN server; repeat it for several [default: openvpn.config in jeton.toml]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::AnyPath)]
    openvpn: Vec<PathBuf>,
}

impl ServerChoice {
    /// Returns at least one server.
    pub(crate) fn read(&self, global: &Global) -> Result<Vec<VpnServer>, Failure> {
        let mut paths = &self.openvpn;
        if paths.is_empty() {
            let config = global.loaded().map_err(|failure| {
                Failure::say(failure.reason(), format!("{NAME_THE_SERVER}, or {}", failure.hint()))
            })?;
            paths = &config.openvpn.config;
        }

        let mut servers = Vec::new();
        for path in paths {
            if path.is_dir() {
                servers.extend(servers_at(slice::from_ref(path))?);
            } else {
                let file =
                    absolute(path).map_err(Failure::cannot("read", path, NAME_THE_SERVER))?;
                servers.push(VpnServer::read(&file)?);
            }
        }
        if servers.is_empty() {
            return Err(Failure::say(
                "jeton.toml lists no VPN server in [openvpn]",
                NAME_THE_SERVER,
            ));
        }
        Ok(servers)
    }
}
