//! One text with its arguments, plain or as HTML.
//!
//! The files in `locales/` are trusted and may have markup. Arguments are not, so they are escaped.
//! They are also isolated (Unicode UAX #9), so that a name in another script does not reorder the
//! sentence around it.

use std::borrow::Borrow;
use std::fmt;

use askama::filters::{Escaper as _, HtmlSafe};
use fluent_bundle::{FluentArgs, FluentValue};

use super::language::Language;

/// Markup that a template prints as it is.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Html(String);

impl Html {
    /// Returns `<NAME ATTRIBUTE="VALUE">TEXT</NAME>`, with values and text escaped.
    pub fn element(name: &'static str, attributes: &[(&'static str, &str)], text: &str) -> Self {
        let attributes = attributes.iter().map(|(key, it)| format!(" {key}=\"{}\"", escaped(it)));
        Self(format!("<{name}{}>{}</{name}>", attributes.collect::<String>(), escaped(text)))
    }

    /// Gives the `<a>` of a message its target.
    pub fn linking(&self, target: &str) -> Self {
        Self(self.0.replace("<a>", &format!("<a href=\"{}\" rel=\"noreferrer\">", escaped(target))))
    }
}

impl fmt::Display for Html {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl HtmlSafe for Html {}

fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    // Writing to a string cannot fail.
    let _ = askama::filters::Html.write_escaped_str(&mut escaped, text);
    escaped
}

/// A message and its arguments.
#[must_use]
pub struct LocalizedText<'a> {
    language: Language,
    id: &'a str,
    arguments: Vec<(&'static str, Filling)>,
}

/// The value of an argument.
enum Filling {
    /// Text from outside.
    Foreign(String),
    /// Markup, or text of the same language.
    Own(String),
    Count(u64),
}

impl Language {
    /// Returns the message `id`, to which arguments can be added.
    pub const fn message(self, id: &str) -> LocalizedText<'_> {
        LocalizedText { language: self, id, arguments: Vec::new() }
    }

    /// Returns a message that has neither arguments nor markup.
    pub fn text(self, id: &str) -> String {
        self.message(id).plain()
    }

    /// Returns a message without arguments as HTML.
    pub fn html(self, id: &str) -> Html {
        self.message(id).html()
    }

    /// Returns a text from outside for a line in this language. Only a right-to-left one needs marks
    /// around it.
    pub fn isolated(self, text: &str) -> String {
        if self.direction() == "rtl" { format!("\u{2068}{text}\u{2069}") } else { text.to_owned() }
    }

    /// Returns what a link is valid for, such as `3 imports or downloads`; `None` is unlimited.
    pub fn uses(self, count: Option<u32>) -> String {
        match count {
            Some(count) => self.message("uses").count("count", count.into()).plain(),
            None => self.text("any-uses"),
        }
    }
}

impl LocalizedText<'_> {
    /// Adds a text from outside, such as a name.
    pub fn with(self, name: &'static str, text: &str) -> Self {
        self.add(name, Filling::Foreign(text.to_owned()))
    }

    /// Adds a number, which selects a plural form.
    pub fn count(self, name: &'static str, count: u64) -> Self {
        self.add(name, Filling::Count(count))
    }

    /// Adds markup, for [`LocalizedText::html`].
    pub fn markup(self, name: &'static str, html: impl Borrow<Html>) -> Self {
        self.add(name, Filling::Own(html.borrow().0.clone()))
    }

    /// Adds another message, or a text that jeton made. It is not escaped.
    pub fn part(self, name: &'static str, text: String) -> Self {
        self.add(name, Filling::Own(text))
    }

    fn add(mut self, name: &'static str, filling: Filling) -> Self {
        self.arguments.push((name, filling));
        self
    }

    /// Returns the text.
    pub fn plain(self) -> String {
        let language = self.language;
        self.format(|text| language.isolated(&text))
    }

    /// Returns the text as HTML.
    pub fn html(self) -> Html {
        Html(self.format(|text| Html::element("bdi", &[], &text).0))
    }

    /// Formats the message. A missing message, which tests rule out, becomes its id.
    fn format(self, isolate: impl Fn(String) -> String) -> String {
        let bundle = self.language.bundle();
        let Some(pattern) = bundle.get_message(self.id).and_then(|message| message.value()) else {
            return self.id.to_owned();
        };
        let arguments = self.arguments.into_iter().map(|(name, filling)| match filling {
            Filling::Foreign(text) => (name, FluentValue::from(isolate(text))),
            Filling::Own(text) => (name, FluentValue::from(text)),
            Filling::Count(count) => (name, FluentValue::from(count)),
        });
        let arguments: FluentArgs<'_> = arguments.collect();
        bundle.format_pattern(pattern, Some(&arguments), &mut Vec::new()).into_owned()
    }
}
