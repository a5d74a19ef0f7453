//! The options of every command, and the configuration that they select.

use std::path::PathBuf;
use std::sync::{Once, OnceLock};

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_service::node::config::{Config, LogFormat, LogLevel};

use crate::cli::terminal::output;
use crate::client::endpoint::NodeUrl;

/// What `--version` prints: the release, and the commit that `build.rs` found.
pub(crate) const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), " (", env!("BUILT_FROM"), ")");

/// The options of every command.
#[derive(Args, Debug, Default)]
#[command(next_help_heading = "Global options")]
pub(crate) struct Global {
    /// Configuration file [default: ./jeton.toml, else /etc/jeton/jeton.toml]
    #[arg(long, global = true, env = "JETON_CONFIG", value_name = "FILE")]
    #[arg(value_hint = ValueHint::FilePath)]
    pub(crate) config: Option<PathBuf>,

    /// Format of log lines: text, json [default: as configured, else text]
    #[arg(long, global = true, env = "JETON_LOG_FORMAT", value_name = "FORMAT")]
    #[arg(hide_possible_values = true)]
    pub(crate) log_format: Option<LogFormat>,

    /// What to log: error, warn, info, debug, trace [default: RUST_LOG, else as configured]
    #[arg(long, global = true, env = "JETON_LOG_LEVEL", value_name = "LEVEL")]
    #[arg(hide_possible_values = true)]
    pub(crate) log_level: Option<LogLevel>,

    #[arg(skip)]
    loaded: OnceLock<Config>,
}

impl Global {
    /// Loads the configuration. The first call shows its warnings.
    pub(crate) fn load(&self) -> Result<Config, Failure> {
        Ok(Config::load(self.config.as_deref()).inspect(warn_once)?)
    }

    /// Returns the configuration for a command that asks the service at `url`, or else the one on
    /// this machine. With a URL, no file has to exist.
    pub(crate) fn loaded_for(&self, url: Option<&NodeUrl>) -> Result<&Config, Failure> {
        if url.is_none() || self.loaded.get().is_some() {
            return self.loaded();
        }
        let config = Config::load_or_default(self.config.as_deref()).inspect(warn_once)?;
        Ok(self.loaded.get_or_init(|| config))
    }

    /// Returns the configuration, which the first call loads.
    pub(crate) fn loaded(&self) -> Result<&Config, Failure> {
        if let Some(config) = self.loaded.get() {
            return Ok(config);
        }
        let config = self.load()?;
        Ok(self.loaded.get_or_init(|| config))
    }
}

fn warn_once(config: &Config) {
    static WARNED: Once = Once::new();
    WARNED.call_once(|| config.warnings.iter().for_each(output::warn));
}
