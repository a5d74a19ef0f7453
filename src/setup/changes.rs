//! The difference between jeton's own files and what they should be.

use std::path::{Path, PathBuf, absolute};

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_core::token::url::PublicUrl;
use jeton_service::node::config::Config;
use serde_json::Value;
use zeroize::Zeroizing;

use crate::host::layout::Layout;
use crate::host::plan::{ChangeKind, Due, PlanStep, RunPlan, StepKind, TaskKind};
use crate::host::settings_file::{SettingChange, describe};
use crate::init::openvpn_server::quoted;

/// The most changed lines of a template that a plan shows.
const LINES_SHOWN: usize = 40;

/// The settings and files to write, and how the plan describes them.
#[derive(Default)]
pub(crate) struct NodeChanges {
    pub(crate) settings: Vec<SettingChange>,
    pub(crate) files: Vec<(PathBuf, Zeroizing<String>)>,
    pub(crate) plan: RunPlan,
    /// Whether an option or an answer has asked for one of the changes.
    pub(crate) is_requested: bool,
}

impl NodeChanges {
    pub(crate) fn set(&mut self, name: &str, value: impl Into<Value>) {
        self.settings.push((name.to_owned(), Some(value.into())));
    }

    /// Removes a setting if it `is_set`.
    pub(crate) fn unset(&mut self, name: &str, is_set: bool) {
        if is_set {
            self.settings.push((name.to_owned(), None));
        }
    }

    /// Sets or removes a setting, with a step that shows the change.
    pub(crate) fn show_and_set(&mut self, name: &str, value: Option<Value>) {
        let change = (name.to_owned(), value);
        self.describe_setting(name, describe(&change));
        self.settings.push(change);
    }

    /// Adds the step for a change of the setting `name`.
    pub(crate) fn describe_setting(&mut self, name: &str, text: impl Into<String>) {
        self.plan.add(PlanStep::new(ChangeKind::ChangeSetting, text).about(name));
    }

    /// Changes the setting `name` from the `old` path to the `new` one, unless they are the same.
    pub(crate) fn change_path(
        &mut self,
        name: &str,
        (old, new): (Option<&Path>, Option<&Path>),
        layout: &Layout,
    ) -> Result<(), Failure> {
        if old.map(whole) != new.map(whole) {
            self.show_and_set(name, new.map(|path| path_value(path, layout)).transpose()?);
        }
        Ok(())
    }

    pub(crate) fn step(&mut self, kind: impl Into<StepKind>, text: impl Into<String>) {
        self.plan.add(PlanStep::new(kind, text));
    }

    /// Adds the task to make `change` on the other nodes, if `config` belongs to a cluster.
    pub(crate) fn ask_for_other_nodes(&mut self, config: &Config, change: ClusterWideChange<'_>) {
        if config.cluster.listener.is_some() {
            self.plan.add(change.task());
        }
    }
}

/// A change that the other nodes of a cluster need, too. One run can make several.
#[derive(Clone, Copy)]
pub(crate) enum ClusterWideChange<'a> {
    /// Settings or files that `jeton setup` on another node takes from this one.
    Settings,
    /// Another node takes this only if an option confirms it.
    PublicUrl(&'a PublicUrl),
    Exports,
}

impl ClusterWideChange<'_> {
    fn task(self) -> PlanStep {
        let (subject, text) = match self {
            Self::Settings => ("settings", "Run `jeton setup` on each other node.".to_owned()),
            Self::PublicUrl(url) => (
                "public URL",
                format!("Run this on each other node: jeton setup --public-url {url}"),
            ),
            Self::Exports => (
                "exports",
                "A cluster does not share exports, so repeat this command on each other node."
                    .to_owned(),
            ),
        };
        PlanStep::new(TaskKind::SetUpOtherNodes, text).about(subject).due(Due::Later)
    }
}

/// Resolves the links in `path`, if it exists.
pub(crate) fn real(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}

pub(crate) fn whole(path: &Path) -> PathBuf {
    absolute(path).unwrap_or_else(|_| path.to_owned())
}

/// Returns `path` as the value of a setting, which is relative inside jeton's own directory.
pub(crate) fn path_value(path: &Path, layout: &Layout) -> Result<Value, Failure> {
    let path = whole(path);
    quoted(&path)?;
    Ok(path.strip_prefix(whole(&layout.dir)).unwrap_or(&path).to_string_lossy().into())
}

pub(super) const WRITE_HINT: &str = "check the directory's permissions and the disk's free space";

/// Writes one of jeton's own files. The old content stays next to it, as `NAME.old`.
pub(crate) fn write_keeping_old(path: &Path, content: &[u8]) -> Result<(), Failure> {
    let unwritable = Failure::cannot("write", path, WRITE_HINT);
    if let Ok(old) = input::bytes(path, input::SETTINGS_MAX) {
        durable::replace(&durable::with_suffix(path, ".old"), 0o600, &old).map_err(&unwritable)?;
    }
    durable::create_dirs(durable::parent(path), 0o700)
        .and_then(|()| durable::update(path, 0o600, content))
        .map_err(unwritable)
}

/// Returns the lines that only the old or only the `new` template has, each on a line of its own.
pub(crate) fn changed_lines(old: Option<&Path>, new: &[u8]) -> String {
    let old = old.and_then(|path| input::bytes(path, input::KEY_MAX).ok()).unwrap_or_default();
    let [old, new] = [old.as_slice(), new].map(shown_lines);
    let only = |mark: char, one: &[String], other: &[String]| -> Vec<String> {
        let lines = one.iter().filter(|line| !other.contains(line));
        lines.map(|line| format!("\n    {mark} {line}")).collect()
    };

    let mut lines = [only('-', &old, &new), only('+', &new, &old)].concat();
    if lines.len() > LINES_SHOWN {
        let more = lines.split_off(LINES_SHOWN).len();
        lines.push(format!("\n    and {more} more"));
    } else if lines.is_empty() {
        lines.push("\n    (only the order of its lines, or an inline block, changes)".to_owned());
    }
    lines.concat()
}

/// Returns the lines of a template without those of inline blocks, which may hold secrets.
fn shown_lines(template: &[u8]) -> Vec<String> {
    let mut is_inside = false;
    let mut lines = Vec::new();
    for line in String::from_utf8_lossy(template).lines().map(str::trim) {
        if line.starts_with('<') && !line.ends_with("connection>") {
            is_inside = !line.starts_with("</");
            lines.push(line.to_owned());
        } else if !is_inside && !line.is_empty() {
            lines.push(line.to_owned());
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_the_changed_lines_of_a_template_but_no_key() {
        let old = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&old, "client\r\nremote a\r\n<tls-crypt>\r\n0a0a\r\n</tls-crypt>\r\n")
            .unwrap();
        let changed = |new: &str| changed_lines(Some(old.path()), new.as_bytes());
        let key = "<tls-crypt>\n0b0b\n</tls-crypt>\n";
        assert_eq!(
            changed(&format!("client\nremote b\n{key}")),
            "\n    - remote a\n    + remote b"
        );
        assert!(changed(&format!("client\nremote a\n{key}")).contains("an inline block"));
        let connection = format!("client\nremote a\n{key}<connection>\nremote c\n</connection>");
        assert!(changed(&connection).contains("+ remote c"));
        assert_eq!(changed(&format!("client\n\n{key}remote a\nverb 3")), "\n    + verb 3");
    }

    #[test]
    fn shows_at_most_40_lines() {
        for (count, last) in [(40, "+ line 39"), (41, "and 1 more")] {
            let new: Vec<_> = (0..count).map(|number| format!("line {number}")).collect();
            let shown = changed_lines(None, new.join("\n").as_bytes());
            assert!(
                shown.ends_with(last) && shown.contains("line 39") && !shown.contains("line 40")
            );
        }
    }
}
