//! The settings of a file and of the environment, each with its origin.
//!
//! [`Settings`] are taken one by one. Reading never stops at the first fault, so that one run
//! reports them all. Any key that was not taken is unknown. This module does no I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::ops::Range;
use std::path::{Path, PathBuf};

use strsim::damerau_levenshtein;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::error::{ConfigFault, Origin};
use super::setting::{FromSetting, Raw};

/// The variables that are not settings.
const OTHER_VARIABLES: [&str; 3] = ["JETON_CONFIG", "JETON_MAIL_PASSWORD", "JETON_PASSPHRASE"];

/// An unknown variable that is at most this many edits from a real one is taken for a typing error.
const TYPO_EDITS_MAX: usize = 2;

/// The most faults that are listed. Further ones are only counted.
const FAULTS_MAX: usize = 50;

/// The most characters of a key, and of a fault, which may repeat a value.
const KEY_LEN_MAX: usize = 100;
const FAULT_LEN_MAX: usize = 600;

/// A copy of the environment variables whose names begin with `JETON_`.
#[derive(Clone, Debug, Default)]
pub struct Environment(BTreeMap<String, OsString>);

impl Environment {
    /// Copies those of `variables` whose names begin with `JETON_`. The others may be secrets of
    /// other programs.
    pub fn from_variables(variables: impl IntoIterator<Item = (OsString, OsString)>) -> Self {
        let ours = variables.into_iter().filter_map(|(name, value)| {
            let name = name.into_string().ok()?;
            name.starts_with("JETON_").then_some((name, value))
        });
        Self(ours.collect())
    }

    pub(super) fn get(&self, name: &str) -> Option<&OsString> {
        self.0.get(name)
    }
}

/// Settings by their dotted paths, such as `public.listen`.
#[derive(Debug)]
pub(super) struct Settings<'a> {
    /// What the file sets, each with its line. A table here is a section with nothing in it.
    in_file: BTreeMap<String, (DeValue<'a>, usize)>,
    environment: &'a Environment,
    base: PathBuf,
    known: BTreeSet<&'static str>,
    faults: Vec<ConfigFault>,
}

impl<'a> Settings<'a> {
    /// Parses TOML. Relative paths in it and in the environment are resolved against `base`.
    pub(super) fn read(text: &'a str, environment: &'a Environment, base: &Path) -> Self {
        let (table, errors) = DeTable::parse_recoverable(text);
        let ends: Vec<_> = text.match_indices('\n').map(|(at, _)| at).collect();
        let mut in_file = BTreeMap::new();
        let line_of = |span: Range<usize>| Origin::Line(line(&ends, span.start));
        let fault = |error: &toml::de::Error| ConfigFault {
            key: None,
            origin: error.span().map_or(Origin::Nowhere, line_of),
            what: error.message().to_owned() + typography(text, error.span()),
        };
        let mut faults: Vec<_> = errors.iter().map(fault).collect();
        // The lines of a private key would be shown as unknown keys.
        if !errors.is_empty()
            && let Some(at) = text.find("-----BEGIN")
        {
            let what = "this is a key or a certificate, not a setting".to_owned();
            faults = vec![ConfigFault { key: None, origin: Origin::Line(line(&ends, at)), what }];
        } else {
            flatten(table.get_ref(), "", &ends, &mut in_file);
        }
        Self { in_file, environment, base: base.to_owned(), known: BTreeSet::new(), faults }
    }

    /// Takes the setting `key`; the environment overrides the file. Returns `None` if it is not
    /// set, or if it is wrong, which adds a fault.
    pub(super) fn take<T: FromSetting>(&mut self, key: &'static str) -> Option<T> {
        self.known.insert(key);
        let from_file = self.in_file.remove(key);
        let name = variable(key);
        let (raw, origin) = match (self.environment.get(&name), from_file) {
            (Some(value), _) => match value.to_str() {
                Some(value) => (Raw::Variable(value.to_owned()), Origin::Environment(name)),
                None => {
                    self.fault(key, Origin::Environment(name), format!("`{key}` is not UTF-8"));
                    return None;
                }
            },
            (None, Some((value, line))) => (Raw::File(value), Origin::Line(line)),
            (None, None) => return None,
        };
        T::from_setting(&raw).map_err(|why| self.fault(key, origin, format!("`{key}` {why}"))).ok()
    }

    /// Takes a path and resolves it.
    pub(super) fn take_path(&mut self, key: &'static str) -> Option<PathBuf> {
        let path: PathBuf = self.take(key)?;
        Some(self.base.join(path))
    }

    /// Resolves a default path.
    pub(super) fn resolve(&self, path: &str) -> PathBuf {
        self.base.join(path)
    }

    /// Returns where `key` is set. Call this before [`Settings::take`].
    pub(super) fn origin(&self, key: &str) -> Origin {
        let name = variable(key);
        if self.environment.get(&name).is_some() {
            return Origin::Environment(name);
        }
        self.in_file.get(key).map_or(Origin::Nowhere, |(_, line)| Origin::Line(*line))
    }

    /// Adds a fault for each first setting that is set without the second. Call this before
    /// [`Settings::take`].
    pub(super) fn check_needs(&mut self, needs: &[(&'static str, &'static str)]) {
        for &(key, other) in needs {
            let origin = self.origin(key);
            if origin != Origin::Nowhere && self.origin(other) == Origin::Nowhere {
                self.fault(key, origin, format!("`{key}` needs `{other}`"));
            }
        }
    }

    /// Adds a fault of `key`.
    pub(super) fn fault(
        &mut self,
        key: impl Into<String>,
        origin: Origin,
        what: impl Into<String>,
    ) {
        let what = what.into().chars().take(FAULT_LEN_MAX).collect();
        self.faults.push(ConfigFault { key: Some(key.into()), origin, what });
    }

    /// Returns the keys that were taken.
    #[cfg(test)]
    pub(super) fn known(&self) -> impl Iterator<Item = &'static str> {
        self.known.iter().copied()
    }

    /// Returns a warning for each unknown variable that is no fault, such as one of a script. Call
    /// this after all keys are taken.
    pub(super) fn warnings(&self) -> Vec<String> {
        let unrelated = self.unknown_variables().into_iter().filter(|(_, meant)| meant.is_none());
        unrelated
            .map(|(name, _)| {
                format!("{}: no setting has this name, so it is ignored", name.escape_debug())
            })
            .collect()
    }

    /// Returns the variables that were not taken, each with the variable that it misspells.
    fn unknown_variables(&self) -> Vec<(String, Option<String>)> {
        let known = self.known.iter().map(|key| variable(key));
        let known: BTreeSet<_> = known.chain(OTHER_VARIABLES.map(String::from)).collect();
        let unknown = self.environment.0.keys().filter(|name| !known.contains(*name));
        unknown.map(|name| (name.clone(), closest(name, &known))).collect()
    }

    /// Returns all faults, sorted by origin, with one for each key that was not taken and for each
    /// misspelled variable.
    pub(super) fn finish(mut self) -> Vec<ConfigFault> {
        for (key, (value, line)) in std::mem::take(&mut self.in_file) {
            let is_section = self.known.iter().any(|known| is_below(known, &key));
            let what = match (is_section, value) {
                (true, DeValue::Table(_)) => continue,
                (true, _) => format!("`{key}` is a section, written [{key}]"),
                (false, _) => self.unknown(&key),
            };
            self.fault(key, Origin::Line(line), what);
        }
        for (name, meant) in self.unknown_variables() {
            let Some(meant) = meant else { continue };
            let what = format!("no setting has this name; did you mean {meant}?");
            self.faults.push(ConfigFault { key: None, origin: Origin::Environment(name), what });
        }
        self.faults.sort_by(|a, b| a.origin.cmp(&b.origin));
        if self.faults.len() > FAULTS_MAX {
            let what = format!("and {} more", self.faults.len() - FAULTS_MAX);
            self.faults.truncate(FAULTS_MAX);
            self.faults.push(ConfigFault { key: None, origin: Origin::Nowhere, what });
        }
        self.faults
    }

    /// Describes an unknown key and lists the keys of its section.
    fn unknown(&self, key: &str) -> String {
        let (section, _) = key.rsplit_once('.').unwrap_or(("", key));
        let known = self.known.iter().filter_map(|known| match known.rsplit_once('.') {
            Some((of, name)) => (of == section).then_some(name),
            None => section.is_empty().then_some(*known),
        });
        let known = known.collect::<Vec<_>>().join(", ");
        match (known.is_empty(), section) {
            (true, _) => format!("unknown setting `{key}`"),
            (false, "") => {
                format!("unknown setting `{key}`; known settings outside of sections: {known}")
            }
            (false, _) => {
                format!("unknown setting `{key}`; known settings of [{section}]: {known}")
            }
        }
    }
}

/// Returns the name of the environment variable that overrides `key`.
pub(in crate::node) fn variable(key: &str) -> String {
    format!("JETON_{}", key.replace('.', "_").to_ascii_uppercase())
}

/// Returns the one of `variables` that a typing error may have turned into `name`.
fn closest(name: &str, variables: &BTreeSet<String>) -> Option<String> {
    let name = name.to_ascii_uppercase();
    let closest = variables.iter().map(|real| (damerau_levenshtein(&name, real), real)).min();
    closest.filter(|(edits, _)| *edits <= TYPO_EDITS_MAX).map(|(_, real)| real.clone())
}

fn is_below(key: &str, section: &str) -> bool {
    key.strip_prefix(section).is_some_and(|rest| rest.starts_with('.'))
}

fn flatten<'a>(
    table: &DeTable<'a>,
    prefix: &str,
    ends: &[usize],
    settings: &mut BTreeMap<String, (DeValue<'a>, usize)>,
) {
    for (key, value) in table {
        let path =
            prefix.chars().chain(key.get_ref().chars()).take(KEY_LEN_MAX).collect::<String>();
        let line = line(ends, Spanned::span(key).start);
        match value.get_ref().as_table() {
            Some(table) if !table.is_empty() => {
                flatten(table, &format!("{path}."), ends, settings);
            }
            Some(_) | None => {
                settings.insert(path, (value.get_ref().clone(), line));
            }
        }
    }
}

/// Returns the number of the line of byte `at`, counted from 1. `ends` are the places of all LF.
fn line(ends: &[usize], at: usize) -> usize {
    ends.partition_point(|end| *end < at) + 1
}

/// Returns what a word processor has left at the place of a syntax error.
fn typography(text: &str, span: Option<Range<usize>>) -> &'static str {
    let near = span.and_then(|span| text.get(span.start..)).unwrap_or_default();
    let mut near = near.chars().take_while(|c| *c != '\n').take(KEY_LEN_MAX);
    match near.find(|c| matches!(c, '\u{2018}'..='\u{201f}' | '\u{a0}' | '\u{200b}')) {
        Some('\u{a0}' | '\u{200b}') => "; the line has an invisible character: type it again",
        Some(_) => "; the line has curly quotes: write \" in their place",
        None => "",
    }
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU32;

    use super::*;

    fn settings<'a>(text: &'a str, environment: &'a Environment) -> Settings<'a> {
        Settings::read(text, environment, Path::new("/base"))
    }

    fn environment(variables: &[(&str, &str)]) -> Environment {
        Environment::from_variables(variables.iter().map(|(k, v)| ((*k).into(), (*v).into())))
    }

    #[test]
    fn the_environment_overrides_the_file() {
        let set = environment(&[("JETON_A_B", "7"), ("OTHER", "x")]);
        let mut settings = settings("[a]\nb = 5\nc = 6", &set);
        assert_eq!(settings.take("a.b"), NonZeroU32::new(7));
        assert_eq!(settings.take("a.c"), NonZeroU32::new(6));
        assert_eq!(settings.finish(), []);
    }

    #[test]
    fn every_fault_has_its_origin() {
        let set = environment(&[("JETON_A_X", "many"), ("JETON_CONFI", ""), ("JETON_CONFIG", "x")]);
        let mut settings = settings("top = 1\n[a]\nb = \"5\"\nbb = 5\n[c]\n", &set);
        assert_eq!(settings.take::<NonZeroU32>("a.b"), None);
        assert_eq!(settings.take::<NonZeroU32>("a.x"), None);
        let faults: Vec<String> = settings.finish().iter().map(ToString::to_string).collect();
        assert_eq!(
            faults,
            [
                "line 1: unknown setting `top`",
                "line 3: `a.b` must be a whole number without quotes",
                "line 4: unknown setting `a.bb`; known settings of [a]: b, x",
                "line 5: unknown setting `c`",
                "JETON_A_X: `a.x` must be a whole number from 1 to 4294967295",
                "JETON_CONFI: no setting has this name; did you mean JETON_CONFIG?",
            ]
        );
    }

    #[test]
    fn reports_every_syntax_error() {
        let set = Environment::default();
        let faults = settings("a = \nb = 1 2\n[c", &set).finish();
        let lines: BTreeSet<_> = faults.iter().map(|fault| fault.origin.clone()).collect();
        for line in [1, 2, 3] {
            assert!(lines.contains(&Origin::Line(line)), "{faults:?}");
        }
    }

    #[test]
    fn accepts_an_empty_section() {
        let set = Environment::default();
        let mut settings = settings("[a]\n", &set);
        assert_eq!(settings.take::<NonZeroU32>("a.b"), None);
        assert_eq!(settings.finish(), []);
    }

    #[test]
    fn resolves_paths_against_the_base() {
        let set = environment(&[("JETON_B", "b"), ("JETON_C", "/c")]);
        let mut settings = settings("a = \"x/a\"", &set);
        assert_eq!(settings.take_path("a"), Some("/base/x/a".into()));
        assert_eq!(settings.take_path("b"), Some("/base/b".into()));
        assert_eq!(settings.take_path("c"), Some("/c".into()));
    }
}
