//! Edits the `jeton.toml` of a node.

use std::path::PathBuf;

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_service::node::config::{
    ClusterAddresses, Config, Environment, with_value, without_setting,
};

use super::setting_changes::{SettingChange, describe};
use crate::setup::guided::{managed, systemd};

/// A change to `jeton.toml` that was checked, and can be taken back.
pub(super) struct SettingsEdit {
    file: PathBuf,
    old: String,
    new: String,
}

impl SettingsEdit {
    /// Prepares `changes`. If jeton must not make them, the hint has them for the administrator.
    pub(super) fn new(config: &Config, changes: &[SettingChange]) -> Result<Self, Failure> {
        let by_hand = |why: &str| {
            let changes: Vec<_> = changes.iter().map(describe).collect();
            Failure::say(
                format!("jeton cannot edit {}: {why}", config.name()),
                format!("{}; then restart jeton, and run this again", changes.join(", ")),
            )
        };
        let file = config.file.clone().ok_or_else(|| by_hand("there is no file"))?;
        let unreadable = Failure::cannot("read", &file, "run this as root");
        let old = input::text(&file, input::SETTINGS_MAX).map_err(unreadable)?;
        if managed::notice_in(old.as_bytes()).is_some() {
            return Err(by_hand("a tool manages it"));
        }

        let edited = changes.iter().try_fold(old.clone(), |text, (name, value)| match value {
            Some(value) => with_value(&text, name, value),
            None => without_setting(&text, name),
        });
        let new = edited.ok_or_else(|| by_hand("it has no line for a setting"))?;
        let parse = |text| Config::parse(text, &Environment::default(), &file);
        let (changed, faults) = parse(&new);
        if let Some(fault) = faults.first() {
            return Err(by_hand(&fault.to_string()));
        }
        if parse(&old).0.has_https() && !changed.has_https() {
            return Err(by_hand("this node would need `public.tls_cert` and `public.tls_key`"));
        }
        Ok(Self { file, old, new })
    }

    pub(super) fn write(&self) -> Result<(), Failure> {
        self.replace_by(&self.new)
    }

    pub(super) fn take_back(&self) -> Result<(), Failure> {
        self.replace_by(&self.old)
    }

    fn replace_by(&self, text: &str) -> Result<(), Failure> {
        let unwritable = Failure::cannot("write", &self.file, "run this as its owner");
        durable::rewrite(&self.file, text.as_bytes()).map_err(unwritable)
    }
}

/// Restarts the packaged service. If it does not start, takes `edit` back, so that the links of this
/// machine work again.
pub(super) fn restart_service(edit: Option<&SettingsEdit>) -> Result<(), Failure> {
    systemd::run(&["restart"], &["jeton"]).inspect_err(|_| {
        // The first failure is the one to report.
        if edit.is_some_and(|edit| edit.take_back().is_ok()) {
            let _ = systemd::run(&["reset-failed"], &["jeton"]);
            let _ = systemd::run(&["restart"], &["jeton"]);
        }
    })
}

/// Returns the settings of the cluster listener.
pub(crate) fn listener_changes(listener: &ClusterAddresses) -> [SettingChange; 2] {
    let ClusterAddresses { listen, address } = listener;
    [("cluster.address", address.to_string()), ("cluster.listen", listen.to_string())]
        .map(|(name, value)| (name.to_owned(), Some(value.into())))
}
