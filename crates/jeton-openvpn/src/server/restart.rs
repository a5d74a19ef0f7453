//! Decides whether a running server needs a restart to match its files. Pure.
//!
//! `setup`, `status`, `enforce` and the verdict all use this result. `loaded` gathers the evidence.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// The most options that one sentence names.
const NAMES_MAX: usize = 4;

/// A digest of the lines of each option that matters, by the option's name. It is `None` if a line
/// names a certificate or key that cannot be read.
pub(super) type OptionDigests = BTreeMap<String, Option<String>>;

/// Whether a server needs a restart to match its files.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Restart {
    /// The process has loaded everything that matters, or no process was found.
    #[default]
    NotNeeded,
    /// The lines of these options, or the certificates and keys that they name, have changed.
    Pending(BTreeSet<String>),
    /// A file is newer than the process, and there is no record of what the process has loaded.
    Unknown,
}

impl Restart {
    /// Compares what a process has `loaded`, if that was recorded, with the `current` files.
    /// `is_older` says whether a file was written after the process started.
    pub(super) fn decide(
        loaded: Option<&OptionDigests>,
        current: &OptionDigests,
        is_older: bool,
    ) -> Self {
        let Some(loaded) = loaded else { return Self::by_dates(is_older) };
        let differs = |option: &&String| match current.get(*option) {
            // A restart would not load this file either; it would take the server down.
            Some(None) => false,
            digest => digest != loaded.get(*option),
        };
        let options: BTreeSet<_> =
            loaded.keys().chain(current.keys()).filter(differs).cloned().collect();
        if options.is_empty() { Self::NotNeeded } else { Self::Pending(options) }
    }

    /// Returns all that the dates of the files can show.
    pub(crate) const fn by_dates(is_older: bool) -> Self {
        if is_older { Self::Unknown } else { Self::NotNeeded }
    }

    pub const fn is_not_needed(&self) -> bool {
        matches!(self, Self::NotNeeded)
    }

    /// Returns `true` unless the process is known to run with the current lines of `option`.
    pub fn may_lack(&self, option: &str) -> bool {
        match self {
            Self::NotNeeded => false,
            Self::Pending(options) => options.contains(option),
            Self::Unknown => true,
        }
    }

    /// Returns `true` if the process may admit a client that its files refuse.
    ///
    /// `is_settled_by_probe` says that the question is only about devices from jeton, and that the
    /// process was seen to refuse a revoked one.
    pub const fn leaves_doubt(&self, is_settled_by_probe: bool) -> bool {
        match self {
            Self::NotNeeded => false,
            Self::Pending(_) => true,
            Self::Unknown => !is_settled_by_probe,
        }
    }

    /// Returns a clause that says what has changed; `None` if no restart is needed.
    pub fn describe(&self) -> Option<String> {
        let options = match self {
            Self::NotNeeded => return None,
            Self::Pending(options) => options,
            Self::Unknown => {
                let text = "a file has changed since the server started, and jeton has no record \
                            of what the server loaded";
                return Some(text.to_owned());
            }
        };
        let names: Vec<_> =
            options.iter().take(NAMES_MAX).map(|name| format!("`{name}`")).collect();
        let more = if options.len() > NAMES_MAX { " and more" } else { "" };
        Some(format!("the running server has not loaded the change to {}{more}", names.join(", ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses `NAME=DIGEST`; `NAME=?` is an option whose file cannot be read.
    fn digests(text: &str) -> OptionDigests {
        let entries = text.split_whitespace().map(|entry| entry.split_once('=').unwrap());
        entries.map(|(name, value)| (name.into(), (value != "?").then(|| value.into()))).collect()
    }

    fn pending(options: &str) -> Restart {
        Restart::Pending(options.split_whitespace().map(str::to_owned).collect())
    }

    #[test]
    fn a_record_outweighs_the_dates() {
        for (loaded, current, is_older, expected) in [
            (None, "ca=1", false, Restart::NotNeeded),
            (None, "ca=1", true, Restart::Unknown),
            (Some("ca=1"), "ca=1", true, Restart::NotNeeded),
            (Some("ca=1"), "ca=2", false, pending("ca")),
            (Some("ca=1 port=1"), "ca=1 user=1", true, pending("port user")),
            (Some("key=1"), "key=?", true, Restart::NotNeeded),
            (Some("key=?"), "key=1", true, pending("key")),
        ] {
            let found = Restart::decide(loaded.map(digests).as_ref(), &digests(current), is_older);
            assert_eq!(found, expected, "{loaded:?} {current}");
        }
    }

    #[test]
    fn a_probe_settles_only_what_no_record_contradicts() {
        for (restart, doubts, lacks) in [
            (Restart::NotNeeded, [false, false], [false, false]),
            (Restart::Unknown, [true, false], [true, true]),
            (pending("ca"), [true, true], [true, false]),
        ] {
            assert_eq!([false, true].map(|is_probed| restart.leaves_doubt(is_probed)), doubts);
            assert_eq!(["ca", "port"].map(|option| restart.may_lack(option)), lacks);
            assert_eq!(restart.describe().is_none(), restart.is_not_needed());
        }
    }

    #[test]
    fn names_the_first_options_that_differ() {
        assert!(pending("ca").describe().unwrap().ends_with("the change to `ca`"));
        assert!(pending("a b c d").describe().unwrap().ends_with("`c`, `d`"));
        assert!(pending("a b c d e").describe().unwrap().ends_with("`c`, `d` and more"));
    }
}
