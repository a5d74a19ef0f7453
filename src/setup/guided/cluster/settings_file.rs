//! Edits the `jeton.toml` of a node.

use std::path::PathBuf;

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_service::node::config::{Config, Environment, with_value, without_setting};
use serde_json::Value;

use crate::setup::guided::managed;

/// The name of a setting, and its new value; `None` removes the setting.
pub(super) type SettingChange = (String, Option<Value>);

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
        let (_, faults) = Config::parse(&new, &Environment::default(), &file);
        match faults.first() {
            Some(fault) => Err(by_hand(&fault.to_string())),
            None => Ok(Self { file, old, new }),
        }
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

/// Returns a change as a step, such as ``set `profiles.passwords` to "none"``.
pub(super) fn describe((name, value): &SettingChange) -> String {
    match value {
        Some(value) => format!("set `{name}` to {value}"),
        None => format!("remove `{name}`"),
    }
}
