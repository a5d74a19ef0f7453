//! Applies the number formats that look the same in every locale: zeros and text around a whole
//! number, as in `00000`, and text around text. Source: ECMA-376, part 1, section 18.8.31.
//!
//! The file does not say in which locale it is viewed, so any other format is only classified.

/// The format of a cell that has none.
pub(super) const GENERAL: &str = "General";

/// The most characters of a format, as in Excel.
const LEN_MAX: usize = 255;

/// Spreadsheets keep 15 digits, so a number of this size may have lost some.
const ROUNDED_MIN: f64 = 1e15;

/// How a number is shown.
#[derive(Debug, Eq, PartialEq)]
pub(super) enum Formatted {
    Exact(String),
    /// With the decimal or thousands separator of the locale.
    Localized,
    /// Perhaps scaled, rounded or hidden.
    Unknown,
}

/// What the format of a date shows.
#[derive(Debug, Eq, PartialEq)]
pub(super) enum DateParts {
    Day,
    DayAndTime,
    Time,
    /// The format is built in, and depends on the locale.
    Unknown,
}

#[derive(Clone, Copy, Eq, PartialEq)]
enum FormatItem {
    Literal(char),
    /// `General` or `@`: the whole value.
    Value,
    /// `0`, which shows a leading zero, or `#` and `?`, which do not.
    Digit {
        pads: bool,
    },
    /// Any other character with a meaning, in lower case.
    Code(char),
}

/// The items between two semicolons. The sections of a format are for positive numbers, negative
/// numbers, zero, and text.
type FormatSection = Vec<FormatItem>;

pub(super) fn apply_to_number(format: &str, number: f64) -> Formatted {
    if number.abs() >= ROUNDED_MIN {
        return Formatted::Unknown;
    }
    let stored = number.to_string();
    if format == GENERAL || format.is_empty() {
        return Formatted::Exact(stored);
    }

    let sections = parse(format).unwrap_or_default();
    let section = match sections.as_slice() {
        [_, _, zero, ..] if number == 0.0 => zero,
        [positive, ..] if number >= 0.0 => positive,
        _ => return Formatted::Unknown,
    };
    if let Some(shown) = fill_value(section, &stored) {
        return Formatted::Exact(shown);
    }
    if has_only_separators(section) {
        return Formatted::Localized;
    }
    if number.fract() != 0.0 {
        return Formatted::Unknown;
    }
    fill_digits(section, &stored).map_or(Formatted::Unknown, Formatted::Exact)
}

/// Returns `text` as it is shown; `None` if the format hides or replaces it.
pub(super) fn apply_to_text(format: &str, text: &str) -> Option<String> {
    let may_apply = format.contains('@') || format.matches(';').count() >= 3;
    if !may_apply || text.is_empty() {
        return Some(text.to_owned());
    }
    let sections = parse(format)?;
    let last = sections.last()?;
    if sections.len() < 4 && !last.contains(&FormatItem::Value) {
        return Some(text.to_owned());
    }
    fill_value(last, text)
}

pub(super) fn date_parts(format: &str) -> DateParts {
    let sections = parse(format).unwrap_or_default();
    let Some(section) = sections.first() else { return DateParts::Unknown };
    let has_any = |codes: &str| codes.chars().any(|code| section.contains(&FormatItem::Code(code)));
    match (has_any("dy"), has_any("hs")) {
        (true, false) => DateParts::Day,
        (true, true) => DateParts::DayAndTime,
        (false, true) => DateParts::Time,
        (false, false) => DateParts::Unknown,
    }
}

/// Splits a format into its sections; `None` if it is malformed.
fn parse(format: &str) -> Option<Vec<FormatSection>> {
    if format.chars().count() > LEN_MAX {
        return None;
    }
    let mut sections = vec![Vec::new()];
    let mut rest = format.chars();
    loop {
        let section = sections.last_mut()?;
        if let Some((word, after)) = rest.as_str().split_at_checked(GENERAL.len())
            && word.eq_ignore_ascii_case(GENERAL)
        {
            section.push(FormatItem::Value);
            rest = after.chars();
        }
        let Some(next) = rest.next() else { return Some(sections) };
        match next {
            ';' => sections.push(Vec::new()),
            '"' => section.extend(rest.by_ref().take_while(|c| *c != '"').map(FormatItem::Literal)),
            '\\' => section.push(FormatItem::Literal(rest.next()?)),
            // Padding, as wide as the next character or filled with it.
            '_' | '*' => _ = rest.next()?,
            '[' => {
                let (inside, after) = rest.as_str().split_once(']')?;
                if !is_color(inside) {
                    section.push(FormatItem::Code('['));
                }
                rest = after.chars();
            }
            '@' => section.push(FormatItem::Value),
            '0' | '#' | '?' => section.push(FormatItem::Digit { pads: next == '0' }),
            '.' | ',' | '%' | '/' | 'a'..='z' | 'A'..='Z' => {
                section.push(FormatItem::Code(next.to_ascii_lowercase()));
            }
            _ => section.push(FormatItem::Literal(next)),
        }
    }
}

fn is_color(name: &str) -> bool {
    let colors = ["black", "blue", "cyan", "green", "magenta", "red", "white", "yellow", "color"];
    let name = name.trim_end_matches(|c: char| c.is_ascii_digit());
    colors.iter().any(|color| color.eq_ignore_ascii_case(name))
}

/// Applies a section that has the whole value once, and otherwise only literals.
fn fill_value(section: &[FormatItem], value: &str) -> Option<String> {
    let mut value = Some(value);
    let mut shown = String::new();
    for item in section {
        match item {
            FormatItem::Literal(c) => shown.push(*c),
            FormatItem::Value => shown.push_str(value.take()?),
            FormatItem::Digit { .. } | FormatItem::Code(_) => return None,
        }
    }
    value.is_none().then_some(shown)
}

/// Applies a section of digits and literals from the right. The first place takes the digits that
/// are left over.
fn fill_digits(section: &[FormatItem], digits: &str) -> Option<String> {
    let first_place = section.iter().position(|item| matches!(item, FormatItem::Digit { .. }))?;
    let mut digits = digits.chars().rev();
    let mut reversed = Vec::new();
    for (at, item) in section.iter().enumerate().rev() {
        match item {
            FormatItem::Literal(c) => reversed.push(*c),
            FormatItem::Digit { pads: true } => reversed.push(digits.next().unwrap_or('0')),
            FormatItem::Digit { pads: false } => reversed.extend(digits.next()),
            FormatItem::Value | FormatItem::Code(_) => return None,
        }
        if at == first_place {
            reversed.extend(digits.by_ref());
        }
    }
    Some(reversed.into_iter().rev().collect())
}

/// Returns `true` if the section has codes, and each is a separator before a digit. A comma after
/// the last digit would divide the number by 1,000.
fn has_only_separators(section: &[FormatItem]) -> bool {
    let codes = section.iter().filter(|item| matches!(item, FormatItem::Code(_))).count();
    let separators = section
        .array_windows()
        .filter(|pair| matches!(pair, [FormatItem::Code('.' | ','), FormatItem::Digit { .. }]));
    codes > 0 && separators.count() == codes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adds_zeros_and_text_to_a_whole_number() {
        for (format, number, shown) in [
            ("General", 1.5, "1.5"),
            ("@", 123.0, "123"),
            ("00000", 123.0, "00123"),
            ("00", 123.0, "123"),
            ("####", 123.0, "123"),
            ("\"emp-\"0000", 123.0, "emp-0123"),
            ("000\\-00-0", 1234.0, "001-23-4"),
            ("[Blue]0000_);[Red](0)", 123.0, "0123"),
            ("general\" days\"", 7.0, "7 days"),
            ("0;0;000", 0.0, "000"),
        ] {
            assert_eq!(apply_to_number(format, number), Formatted::Exact(shown.into()), "{format}");
        }
    }

    #[test]
    fn classifies_the_other_formats_of_numbers() {
        for format in ["0.00", "#,##0", "_(* #,##0.00_);_(* (#,##0.00);_(* \"-\"??_);_(@_)"] {
            assert_eq!(apply_to_number(format, 3_000.0), Formatted::Localized, "{format}");
        }
        for format in
            ["0%", "0,", "0.00E+00", "# ?/?", ";;;", "\"x\"", "[<9]0;00", "[DBNum1]0", "["]
        {
            assert_eq!(apply_to_number(format, 3_000.0), Formatted::Unknown, "{format}");
        }
        assert_eq!(apply_to_number("0", 2.6), Formatted::Unknown);
        assert_eq!(apply_to_number("General", 1e15), Formatted::Unknown);
    }

    #[test]
    fn applies_only_the_section_for_text_to_text() {
        for (format, shown) in [
            ("00000", Some("mira")),
            ("0\"@corp.test\"", Some("mira")),
            ("m/d/yy;@", Some("mira")),
            ("0;0;0;_(@_)", Some("mira")),
            ("@\"@corp.test\"", Some("mira@corp.test")),
            (";;;", None),
            ("@@", None),
        ] {
            assert_eq!(apply_to_text(format, "mira").as_deref(), shown, "{format}");
        }
    }

    #[test]
    fn finds_the_parts_that_a_date_shows() {
        for (format, parts) in [
            ("[$-x-sysdate]dddd\\, mmmm dd\\, yyyy", DateParts::Day),
            ("d\"th\" mmm", DateParts::Day),
            ("DD.MM.YYYY HH:MM", DateParts::DayAndTime),
            ("h:mm AM/PM", DateParts::Time),
            ("General", DateParts::Unknown),
        ] {
            assert_eq!(date_parts(format), parts, "{format}");
        }
    }
}
