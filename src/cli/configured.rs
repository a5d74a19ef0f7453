//! The configuration as commands use it.

use std::cell::OnceCell;
use std::net::SocketAddr;

use crate::cli::global::Global;
use crate::config::Config;
use crate::failure::Failure;

/// Where browsers find the admin door.
#[derive(Clone, Debug)]
pub(crate) struct AdminAddress {
    /// Such as `http://127.0.0.1:8444`.
    pub(crate) origin: String,
    /// What a tunnel from another machine has to lead to; `None` if it needs none.
    pub(crate) tunnel_to: Option<SocketAddr>,
}

/// Returns the address of the admin door.
pub(crate) fn admin_address(config: &Config) -> Result<AdminAddress, Failure> {
    let listen = config.admin.listen.ok_or_else(|| {
        Failure::say(
            "the admin door is off",
            "set `listen` in [admin], for instance to \"127.0.0.1:8444\", and restart `jeton serve`",
        )
    })?;
    Ok(match config.public_url.as_ref().filter(|_| config.admin.is_exposed()) {
        Some(url) => {
            let origin = format!("https://{}:{}", url.host(), listen.port());
            AdminAddress { origin, tunnel_to: None }
        }
        None => AdminAddress { origin: format!("http://{listen}"), tunnel_to: Some(listen) },
    })
}

/// The configuration, loaded on first use.
pub(crate) struct LazyConfig<'a> {
    global: &'a Global,
    config: OnceCell<Config>,
}

impl<'a> LazyConfig<'a> {
    pub(crate) const fn new(global: &'a Global) -> Self {
        Self { global, config: OnceCell::new() }
    }

    /// Loads the configuration, once.
    pub(crate) fn get(&self) -> Result<&Config, Failure> {
        if let Some(config) = self.config.get() {
            return Ok(config);
        }
        let config = self.global.load()?;
        Ok(self.config.get_or_init(|| config))
    }
}
