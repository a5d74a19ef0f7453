//! The options of every command, and the configuration that they select.

use std::path::PathBuf;
use std::sync::{Once, OnceLock};

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_service::node::config::{Config, LogFormat, LogLevel};

use crate::cli::terminal::output;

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
        static WARNED: Once = Once::new();
        let config = Config::load(self.config.as_deref())?;
        WARNED.call_once(|| config.warnings.iter().for_each(output::warn));
        Ok(config)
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
