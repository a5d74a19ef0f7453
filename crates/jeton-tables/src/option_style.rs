//! How a hint names the options that say how to read a table. Pure.

use jeton_core::text::shell;

/// Where the administrator gives these options.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum OptionStyle {
    #[default]
    CommandLine,
    /// The section `[staff]` of `jeton.toml`.
    Settings,
}

/// An option by its name on the command line without the hyphens, and a value.
pub(super) type OptionValue<'a> = (&'static str, &'a str);

/// The options that may be repeated, and whose settings are lists.
const LISTS: [&str; 4] = ["active", "leaving", "leaving-date-column", "ignore-column"];

impl OptionStyle {
    /// Returns the name of `option` for a sentence.
    pub(super) fn name(self, option: &str) -> String {
        match self {
            Self::CommandLine => format!("--{option}"),
            Self::Settings => format!("`staff.{}`", option.replace('-', "_")),
        }
    }

    /// Returns `option` for a sentence, with a `placeholder` for its value.
    pub(super) fn with(self, option: &str, placeholder: &str) -> String {
        match self {
            Self::CommandLine => format!("--{option} {placeholder}"),
            Self::Settings => self.name(option),
        }
    }

    /// Does what [`Self::with`] does, in backticks.
    pub(super) fn quoted(self, option: &str, placeholder: &str) -> String {
        match self {
            Self::CommandLine => format!("`{}`", self.with(option, placeholder)),
            Self::Settings => self.name(option),
        }
    }

    /// Returns an `option` without a value.
    pub(super) fn switch(self, option: &str) -> String {
        match self {
            Self::CommandLine => self.name(option),
            Self::Settings => format!("`{} = true` under [staff]", option.replace('-', "_")),
        }
    }

    /// Returns `options` as the administrator can paste them.
    pub(super) fn given(self, options: &[OptionValue<'_>]) -> String {
        if self == Self::CommandLine {
            let words = options.iter().map(|(name, value)| shell::option(&self.name(name), value));
            return format!("`{}`", Vec::from_iter(words).join(" "));
        }

        let mut settings = Vec::<(&str, Vec<String>)>::new();
        for (name, value) in options {
            // A string of JSON is one of TOML, too.
            let value = serde_json::Value::from(*value).to_string();
            match settings.iter_mut().find(|(known, _)| known == name) {
                Some((_, values)) => values.push(value),
                None => settings.push((name, vec![value])),
            }
        }
        let lines = settings.iter().map(|(name, values)| {
            let (key, values) = (name.replace('-', "_"), values.join(", "));
            if LISTS.contains(name) {
                format!("`{key} = [{values}]`")
            } else {
                format!("`{key} = {values}`")
            }
        });
        format!("{} under [staff]", Vec::from_iter(lines).join(", "))
    }
}
