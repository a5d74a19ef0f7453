//! `[share]`: who sends the links, and in which languages.

use std::path::PathBuf;

use jeton_core::failure::Failure;
use jeton_core::text::plain_text::steers;

use super::contact::Contact;
use super::logo::Logo;
use super::offer::Languages;

/// The settings of `[share]`.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct ShareConfig {
    pub name: Option<String>,
    pub contact: Option<Contact>,
    pub logo: Option<PathBuf>,
    pub languages: Languages,
}

/// Who sends the links. The default is anonymous, and offers all languages.
#[derive(Clone, Debug, Default)]
pub struct Sender {
    /// The name of the organization; without one, the host of the links stands for it.
    pub name: Option<String>,
    pub contact: Option<Contact>,
    pub logo: Option<Logo>,
    pub languages: Languages,
}

impl ShareConfig {
    /// Reads the logo, and returns the sender.
    pub fn open(&self) -> Result<Sender, Failure> {
        let logo = self.logo.as_deref().map(Logo::read).transpose()?;
        Ok(Sender { logo, ..self.without_logo() })
    }

    /// Returns the sender without reading the logo.
    pub fn without_logo(&self) -> Sender {
        let Self { name, contact, languages, logo: _ } = self.clone();
        Sender { name, contact, logo: None, languages }
    }
}

/// Returns a name or a contact without the blanks around it, or what it must be.
pub fn check_line(text: &str, len_max: usize) -> Result<&str, String> {
    let text = text.trim();
    if text.is_empty() || text.chars().count() > len_max {
        return Err(format!("must have 1 to {len_max} characters"));
    }
    if text.contains(steers) {
        return Err("must be one line, without control or directional characters".to_owned());
    }
    Ok(text)
}
