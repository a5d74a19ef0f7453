//! `[share]`: what recipients see of the sender.

use jeton_api::texts::share::{Contact, Languages, ShareConfig, check_line};

use super::document::Settings;
use super::setting::{FromSetting, Raw, list};

/// The most characters of the name. It has to fit a phone's screen and a mail's subject.
const NAME_LEN_MAX: usize = 100;

/// The most characters of the contact.
const CONTACT_LEN_MAX: usize = 200;

pub(super) fn read(settings: &mut Settings<'_>) -> ShareConfig {
    ShareConfig {
        name: settings.take("share.name").map(|SenderName(name)| name),
        contact: settings.take("share.contact"),
        logo: settings.take_path("share.logo"),
        languages: settings.take("share.languages").unwrap_or_default(),
    }
}

struct SenderName(String);

impl FromSetting for SenderName {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        check_line(raw.text()?, NAME_LEN_MAX).map(|name| Self(name.to_owned()))
    }
}

impl FromSetting for Contact {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        check_line(raw.text()?, CONTACT_LEN_MAX).map(Self::new)
    }
}

impl FromSetting for Languages {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let language =
            |text: &String| text.parse().map_err(|why| format!("contains \"{text}\": {why}"));
        let languages = list(raw, "en")?.iter().map(language).collect::<Result<_, _>>()?;
        Self::new(languages).ok_or_else(|| "must name a language, such as [\"en\"]".to_owned())
    }
}
