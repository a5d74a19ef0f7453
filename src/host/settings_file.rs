//! Edits the `jeton.toml` of a node.

use std::fmt::Display;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_service::node::config::{
    ClusterAddresses, Config, Environment, with_value, without_setting,
};
use serde_json::Value;

use super::{managed, systemd};

/// The name of a setting, and its new value; `None` removes the setting.
pub(crate) type SettingChange = (String, Option<Value>);

/// Returns a change as a step, such as ``set `profiles.passwords` to "none"``.
pub(crate) fn describe((name, value): &SettingChange) -> String {
    match value {
        Some(value) => format!("set `{name}` to {value}"),
        None => format!("remove `{name}`"),
    }
}

pub(crate) fn read(file: &Path) -> Result<String, Failure> {
    input::text(file, input::SETTINGS_MAX).map_err(Failure::cannot(
        "read",
        file,
        "run this as root",
    ))
}

/// Returns `true` if the file of `config` contains this section `header`, even without a setting.
pub(crate) fn has_section(config: &Config, header: &str) -> Result<bool, Failure> {
    let text = config.file.as_deref().map(read).transpose()?.unwrap_or_default();
    Ok(text.lines().any(|line| line.trim_start().starts_with(header)))
}

/// Returns `text`, which is from `file`, with the `changes`.
pub(crate) fn edited(
    text: &str,
    changes: &[SettingChange],
    file: &Path,
) -> Result<String, Failure> {
    let edited = changes.iter().try_fold(text.to_owned(), |text, (name, value)| match value {
        Some(value) => with_value(&text, name, value),
        None => without_setting(&text, name),
    });
    edited.ok_or_else(|| refusal(file.display(), changes, "it has no line for a setting"))
}

fn refusal(file: impl Display, changes: &[SettingChange], why: &str) -> Failure {
    let changes: Vec<_> = changes.iter().map(describe).collect();
    Failure::say(
        format!("jeton cannot edit {file}: {why}"),
        format!("{}; then restart jeton, and run this again", changes.join(", ")),
    )
}

/// A change to `jeton.toml` that was checked, and can be taken back.
pub(crate) struct SettingsEdit {
    file: PathBuf,
    old: String,
    new: String,
}

impl SettingsEdit {
    /// Prepares `changes`. If jeton must not make them, the hint has them for the administrator.
    pub(crate) fn new(config: &Config, changes: &[SettingChange]) -> Result<Self, Failure> {
        let by_hand = |why: &str| refusal(config.name(), changes, why);
        let file = config.file.clone().ok_or_else(|| by_hand("there is no file"))?;
        let old = read(&file)?;
        if managed::notice_in(old.as_bytes()).is_some() {
            return Err(by_hand("a tool manages it"));
        }

        let new = edited(&old, changes, &file)?;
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

    /// Returns the changed text, for a caller that writes it together with other files.
    pub(crate) fn into_text(self) -> String {
        self.new
    }

    pub(crate) fn write(&self) -> Result<(), Failure> {
        self.replace_by(&self.new)
    }

    pub(crate) fn take_back(&self) -> Result<(), Failure> {
        self.replace_by(&self.old)
    }

    fn replace_by(&self, text: &str) -> Result<(), Failure> {
        let unwritable = Failure::cannot("write", &self.file, "run this as its owner");
        durable::rewrite(&self.file, text.as_bytes()).map_err(unwritable)
    }
}

/// Restarts the packaged service. If it does not start, takes `edit` back, so that the links of this
/// machine work again.
pub(crate) fn restart_service(edit: Option<&SettingsEdit>) -> Result<(), Failure> {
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
