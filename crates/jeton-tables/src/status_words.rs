//! Whether the heading or a value of a column sounds like a status or a leaving date. Pure.

use std::collections::HashMap;
use std::sync::LazyLock;

use jeton_api::names::plain_letters;

/// The most words of a value that may be a status. A longer text is a title or a path.
const VALUE_WORDS_MAX: usize = 3;

/// The most words of a value that may name an absence, such as `On leave of absence`.
const ABSENCE_WORDS_MAX: usize = 4;

/// The patterns of each section of `status_words.txt`.
static SECTIONS: LazyLock<HashMap<&str, Vec<String>>> = LazyLock::new(|| {
    let sections = include_str!("status_words.txt").split("\n[").skip(1);
    let sections = sections.filter_map(|section| section.split_once(']'));
    sections.map(|(name, words)| (name, words.split_whitespace().map(fold).collect())).collect()
});

/// What a heading seems to be about.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum HeadingTopic {
    /// Something else that has a state or a date, such as a password or a birthday.
    Other,
    /// Joining the company. Its dates mark no leaver, but `Hire status` may.
    Entry,
    /// Being away for a while.
    Absence,
    Leaving,
    Status,
    Unknown,
}

impl HeadingTopic {
    pub(super) fn of(heading: &str) -> Self {
        let words = Words::new(heading);
        let topics = [
            ("heading: other topic", Self::Other),
            ("heading: entry", Self::Entry),
            ("heading: absence", Self::Absence),
            ("heading: leaving", Self::Leaving),
            ("heading: status", Self::Status),
        ];
        let topic = topics.into_iter().find(|(section, _)| words.match_any(section));
        topic.map_or(Self::Unknown, |(_, topic)| topic)
    }
}

/// Returns `true` for a heading such as `Worker status`, but not for `Storage status`.
pub(super) fn is_about_employment(heading: &str) -> bool {
    Words::new(heading).match_any("heading: employment")
}

/// Returns `true` for a heading such as `Employed` or `Is active`, under which no means leaver.
pub(super) fn asks_if_staff(heading: &str) -> bool {
    let mut words = Words::new(heading).each;
    words.retain(|word| !Words::new(word).are_one_of("heading: filler"));
    sounds_like_staff(&words.concat())
}

/// Returns `true` if `value` is short, and has words such as `parental leave`.
pub(super) fn sounds_like_absence(value: &str) -> bool {
    let words = Words::new(value);
    words.each.len() <= ABSENCE_WORDS_MAX && words.match_any("value: absence")
}

/// Returns `true` if all of `value` is a word such as `active`.
pub(super) fn sounds_like_staff(value: &str) -> bool {
    Words::new(value).are_one_of("value: staff")
}

/// Returns `true` if all of `value` is yes or no in a language in which jeton takes no answer.
pub(super) fn sounds_like_answer(value: &str) -> bool {
    Words::new(value).are_one_of("value: yes or no")
}

/// Returns `true` if `value` is short, and has a word such as `terminated`.
pub(super) fn sounds_like_leaver(value: &str) -> bool {
    let words = Words::new(value);
    words.each.len() <= VALUE_WORDS_MAX && words.match_any("value: leaver")
}

/// Returns `true` if all of `value` says that a person has left, as `Terminated` and `Voluntarily
/// terminated` do, but not `Password expired`.
pub(super) fn means_leaver(value: &str) -> bool {
    let words = Words::new(value).each;
    let is_about_leaving = |word: &String| {
        let word = Words::new(word);
        word.match_any("value: leaver") || word.match_any("value: beside leaver")
    };
    let needs_all_words = !words.iter().any(|word| sounds_like_leaver(word));
    sounds_like_leaver(value) && (needs_all_words || words.iter().all(is_about_leaving))
}

/// Returns `true` if `value` has a word such as `never`.
pub(super) fn sounds_like_no_date(value: &str) -> bool {
    Words::new(value).match_any("value: no date")
}

/// The words of a text, in the form in which they are compared.
struct Words {
    each: Vec<String>,
    joined: String,
}

impl Words {
    fn new(text: &str) -> Self {
        // A capital begins a word, as in `contractEnd`.
        let mut spaced = String::new();
        for c in text.chars() {
            if c.is_uppercase() && spaced.ends_with(char::is_lowercase) {
                spaced.push(' ');
            }
            spaced.push(c);
        }
        let folded = fold(&spaced);
        let each = folded.split(|c: char| !c.is_alphanumeric());
        let each = each.filter(|word| word.contains(char::is_alphabetic)).map(str::to_owned);
        let each: Vec<_> = each.collect();
        Self { joined: each.concat(), each }
    }

    fn are_one_of(&self, section: &str) -> bool {
        SECTIONS.get(section).is_some_and(|words| words.contains(&self.joined))
    }

    fn match_any(&self, section: &str) -> bool {
        SECTIONS.get(section).into_iter().flatten().any(|pattern| {
            let Some(start) = pattern.strip_suffix('*') else { return self.each.contains(pattern) };
            match start.strip_prefix('*') {
                Some(part) => self.joined.contains(part),
                None => self.each.iter().any(|word| word.starts_with(start)),
            }
        })
    }
}

/// Returns `text` in lower case and without accents.
fn fold(text: &str) -> String {
    plain_letters(&text.to_lowercase())
}

#[cfg(test)]
mod tests {
    use super::HeadingTopic::{self, Absence, Entry, Leaving, Other, Status, Unknown};

    #[test]
    fn finds_the_topic_of_a_heading() {
        for (topic, headings) in [
            (Leaving, "until,End date,contractEnd,AccountExpirationDate,Austrittsdatum"),
            (Leaving, "Date de d\u{e9}part,Fecha de baja,\u{9000}\u{8077}\u{65e5}"),
            (Leaving, "Deactivation date,\u{c7}\u{131}k\u{131}\u{15f} tarihi"),
            (Status, "Worker Status,nsaccountlock,Activ\u{e9},\u{c9}tat,\u{c0c1}\u{d0dc}"),
            (Other, "Password expires,MFA status,Marital status,SickLeaveHours,Last login"),
            (Entry, "Hire date,Hire Status,Starter/Leaver,Eintrittsdatum"),
            (Absence, "On leave,OnLeave,Leave of absence,Parental leave until,Elternzeit"),
            (Unknown, "Department,D\u{e9}partement,Gender,Standort,Vendor,State"),
        ] {
            for heading in headings.split(',') {
                assert_eq!(HeadingTopic::of(heading), topic, "{heading}");
            }
        }
    }
}
