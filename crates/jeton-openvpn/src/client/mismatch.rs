//! A disagreement between a profile and a server that one line of the profile fixes. Pure.

/// A disagreement between a profile and a server, with its fix.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Mismatch {
    /// What is wrong: lower case, no period.
    pub cause: String,
    pub fix: ProfileFix,
}

/// A change to one setting of a profile.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ProfileFix {
    /// All options that decide the setting. The fix replaces or removes each of them.
    pub options: &'static [&'static str],
    pub edit: ProfileEdit,
    /// The `<connection>` block to change, counted from 0; `None` for the lines outside of blocks.
    pub connection: Option<usize>,
}

/// What an administrator does to apply a fix.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum ProfileEdit {
    /// Write this line.
    Write(String),
    /// Remove the option that the profile spells like this.
    Remove(String),
}

impl ProfileFix {
    /// Returns the fix that writes `line` in place of `options`.
    pub fn write(options: &'static [&'static str], line: impl Into<String>) -> Self {
        Self { options, edit: ProfileEdit::Write(line.into()), connection: None }
    }

    /// Returns the fix that removes `options`, of which the profile has `name`.
    pub fn remove(options: &'static [&'static str], name: &str) -> Self {
        Self { options, edit: ProfileEdit::Remove(name.to_owned()), connection: None }
    }

    /// Returns the same fix for the `<connection>` block with this index, if there is a block.
    pub(crate) fn in_connection(self, connection: Option<usize>) -> Self {
        Self { connection, ..self }
    }
}
