//! Whom recipients can ask, and the link to them.

use super::message::Html;

/// The fewest digits of a telephone number that can be dialed from outside a company.
const PHONE_DIGITS_MIN: usize = 6;

/// A line such as `help@example.com`, `https://help.example.com` or `IT desk, +49 30 123456`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Contact {
    text: String,
    link: Option<String>,
}

impl Contact {
    /// Takes a line. It leads to the first web or mail address in it, or is a telephone number.
    pub fn new(line: &str) -> Self {
        let text = line.strip_prefix("mailto:").or_else(|| line.strip_prefix("tel:"));
        let text = text.unwrap_or(line);
        let is_around = |c: char| "<>()[],;.".contains(c);
        let mut words = text.split_whitespace().map(|word| word.trim_matches(is_around));
        let link = words.find_map(address_link).or_else(|| phone_link(text));
        Self { text: text.to_owned(), link }
    }

    /// Returns the line as it is shown.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns a link that begins with `https:`, `http:`, `mailto:` or `tel:`.
    pub fn link(&self) -> Option<&str> {
        self.link.as_deref()
    }

    /// Returns the mail address in it.
    pub fn address(&self) -> Option<&str> {
        self.link()?.strip_prefix("mailto:")
    }

    /// Returns the line as a link, if it has one.
    pub fn html(&self) -> Html {
        match self.link() {
            Some(link) => Html::element("a", &[("href", link), ("dir", "auto")], self.text()),
            None => Html::element("bdi", &[], self.text()),
        }
    }
}

fn address_link(word: &str) -> Option<String> {
    if word.starts_with("https://") || word.starts_with("http://") {
        return Some(word.to_owned());
    }
    let (local, domain) = word.split_once('@')?;
    let is_plain = |part: &str| {
        !part.is_empty() && part.chars().all(|c| c.is_alphanumeric() || ".-_+'".contains(c))
    };
    (is_plain(local) && is_plain(domain) && domain.contains('.')).then(|| format!("mailto:{word}"))
}

fn phone_link(text: &str) -> Option<String> {
    // In +49 (0)30, the zero is not dialed.
    let text = if text.starts_with('+') { text.replace("(0)", "") } else { text.to_owned() };
    let number = text.replace([' ', '-', '(', ')', '/', '.'], "");
    let digits = number.strip_prefix('+').unwrap_or(&number);
    let is_number = digits.len() >= PHONE_DIGITS_MIN && digits.bytes().all(|b| b.is_ascii_digit());
    is_number.then(|| format!("tel:{number}"))
}
