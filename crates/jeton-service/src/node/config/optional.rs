//! The configuration of a machine that only administers a remote service.

use std::path::Path;

use super::{Config, ConfigError, Environment};

impl Config {
    /// Loads as [`Config::load`] does, but uses the defaults and the variables if there is no file.
    pub fn load_or_default(explicit: Option<&Path>) -> Result<Self, ConfigError> {
        let loaded = Self::load(explicit);
        if !matches!(loaded, Err(ConfigError::NotFound)) {
            return loaded;
        }
        let environment = Environment::from_variables(std::env::vars_os());
        let (mut config, faults) = Self::parse("", &environment, Path::new(""));
        config.file = None;
        if faults.is_empty() {
            Ok(config)
        } else {
            Err(ConfigError::Faults { name: config.name(), faults })
        }
    }
}
