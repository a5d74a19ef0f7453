//! The local settings of a node that joins through `cluster.peers`. They may be incomplete, because
//! the cluster supplies the rest.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_net::peers::node_files::{SettingValues, section_of};

use super::cluster::refused_by_ephemeral;
use super::document::{Environment, Settings};
use super::editing::with_value;
use super::error::{ConfigError, ConfigFault, Origin};
use super::places::{PLACES, find};
use super::{Config, use_copies};
use crate::listeners::cluster::{NodeAddress, SharedSecrets};

/// The sections that can be checked only together with the cluster's settings.
const SHARED_SECTIONS: [&str; 5] = ["acme", "admin", "profiles", "public", "sign_in"];

/// The settings that a joining node chooses itself if they are missing.
const DETECTED: [&str; 2] = ["cluster.address", "cluster.listen"];

/// The variables and the `jeton.toml`, if any, of a node with `cluster.peers`.
#[derive(Clone, Debug)]
pub struct LocalSettings {
    /// The configuration without the cluster's settings.
    pub partial: Config,
    /// Where `jeton.toml` is, or would be created.
    pub path: PathBuf,
    text: String,
    environment: Environment,
}

impl LocalSettings {
    /// Reads the settings as [`Config::load`] does, except that the file may be missing. Returns
    /// `None` without `cluster.peers`, and leaves it to that function to report errors then.
    pub fn read(explicit: Option<&Path>) -> Result<Option<Self>, Failure> {
        let environment = Environment::from_variables(std::env::vars_os());
        let [default, _] = PLACES;
        let path = find(explicit, &environment).ok().flatten().unwrap_or_else(|| default.into());
        let is_chosen = explicit.is_some() || path.is_absolute();
        use_copies(&path);
        let text = match input::text(&path, input::SETTINGS_MAX) {
            Ok(text) => Some(text),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => None,
            Err(_) => return Ok(None),
        };

        let Some(local) = Self::parse(text, environment, path)? else { return Ok(None) };
        if let Some(file) = &local.partial.file {
            local.partial.check_writers(file, is_chosen)?;
        }
        Ok(Some(local))
    }

    /// Does the same for the `text` of the file at `path`, which is `None` if there is no file.
    pub fn parse(
        text: Option<String>,
        environment: Environment,
        path: PathBuf,
    ) -> Result<Option<Self>, Failure> {
        let file = text.is_some().then(|| path.clone());
        let text = text.unwrap_or_default();
        let (config, mut faults) = Config::parse(&text, &environment, &path);
        if config.cluster.peers.is_empty() {
            return Ok(None);
        }

        let local = Self { partial: Config { file, ..config }, path, text, environment };
        faults.retain(|fault| !local.can_be_completed(fault));
        if local.partial.cluster.is_ephemeral {
            faults.extend(refused_by_ephemeral(&local.settings()));
        }
        local.reject(faults)?;
        Ok(Some(local))
    }

    /// Returns `true` if the file or a variable sets `name`.
    pub fn sets(&self, name: &str) -> bool {
        self.settings().origin(name) != Origin::Nowhere
    }

    /// Returns the local `profiles.source`.
    pub fn profile_source(&self) -> Option<String> {
        self.settings().take("profiles.source")
    }

    /// Returns the local `cluster.listen` and `cluster.address`.
    pub fn cluster_addresses(&self) -> (Option<SocketAddr>, Option<NodeAddress>) {
        let mut settings = self.settings();
        (settings.take("cluster.listen"), settings.take("cluster.address"))
    }

    /// Reads the current secrets in `cluster.secret_file`.
    pub fn secrets(&self) -> Result<SharedSecrets, Failure> {
        SharedSecrets::read(self.secret_file()?)
    }

    pub fn secret_file(&self) -> Result<&Path, Failure> {
        let file = self.partial.cluster.secret_file.as_deref();
        file.ok_or_else(|| self.partial.missing("cluster.secret_file"))
    }

    /// Adds those of `values` that are not set locally. Returns the complete configuration, and the
    /// text of its file.
    pub fn complete(&self, values: &SettingValues) -> Result<(Config, String), Failure> {
        let mut text = self.text.clone();
        for (name, value) in values.iter().filter(|(name, _)| !self.sets(name)) {
            text = with_value(&text, name, value).ok_or_else(|| {
                let error = format!("cannot add `{name}` to {}", self.partial.name());
                Failure::say(error, format!("write that section as [{}]", section_of(name)))
            })?;
        }
        let (config, faults) = Config::parse(&text, &self.environment, &self.path);
        // Line numbers would refer to a text that is in no file.
        if let Some(fault) = faults.first() {
            let error =
                format!("the settings of this node and its cluster do not fit: {}", fault.what);
            return Err(Failure::say(
                error,
                format!("correct {}, and restart", self.partial.name()),
            ));
        }
        Ok((Config { file: self.partial.file.clone(), ..config }, text))
    }

    fn can_be_completed(&self, fault: &ConfigFault) -> bool {
        fault.key.as_deref().is_some_and(|key| {
            SHARED_SECTIONS.contains(&section_of(key)) || DETECTED.contains(&key) && !self.sets(key)
        })
    }

    fn reject(&self, faults: Vec<ConfigFault>) -> Result<(), ConfigError> {
        if faults.is_empty() {
            return Ok(());
        }
        Err(ConfigError::Faults { name: self.partial.name(), faults })
    }

    fn settings(&self) -> Settings<'_> {
        Settings::read(&self.text, &self.environment, Path::new(""))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const JOINING: &str = "[cluster]\npeers = [\"a:1\"]\nsecret_file = \"s\"\n";

    fn parse(text: &str) -> Result<Option<LocalSettings>, Failure> {
        LocalSettings::parse(Some(text.to_owned()), Environment::default(), "jeton.toml".into())
    }

    #[test]
    fn only_mistakes_that_the_cluster_cannot_complete_are_refused_at_once() {
        for (more, is_accepted) in [
            ("", true),
            ("listen = \"0.0.0.0:7443\"", true),
            ("listen = \"off\"", false),
            ("address = \"no port\"", false),
            ("[profiles]\npki = \"/pki\"", true),
            ("[log]\nlevel = \"loud\"", false),
            ("[openvpn]\nconfig = \"server.conf\"", true),
            ("ephemeral = true\n[openvpn]\nconfig = \"server.conf\"", false),
            ("ephemeral = true\n[ledger]\ndir = \"ledger\"", false),
        ] {
            assert_eq!(parse(&format!("{JOINING}{more}")).is_ok(), is_accepted, "{more}");
        }
        assert!(parse("[cluster]\npeers = [\"a:1\"]").is_err());
        assert!(parse("[cluster]\nsecret_file = \"s\"").unwrap().is_none());
    }
}
