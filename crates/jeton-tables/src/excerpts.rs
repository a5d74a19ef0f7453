//! Shortens the cells and headings that a message repeats. Pure.

/// The most columns that a message lists.
const LISTED_MAX: usize = 40;

/// The most characters of a cell that a message repeats.
const EXCERPT_LEN_MAX: usize = 60;

/// Returns the start of a text from the table, for a message.
pub(super) fn excerpt(text: &str) -> String {
    let mut characters = text.chars();
    let start: String = characters.by_ref().take(EXCERPT_LEN_MAX).collect();
    if characters.next().is_some() { start + "..." } else { start }
}

/// Returns the names of columns or sheets, for a message.
pub(super) fn listed(names: &[String]) -> String {
    let mut names = names.iter().filter(|name| !name.is_empty());
    let first = names.by_ref().take(LISTED_MAX).map(|name| format!("`{}`", excerpt(name)));
    let first = first.collect::<Vec<_>>().join(", ");
    match names.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}
