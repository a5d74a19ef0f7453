//! Which differences between two texts are a typo. Pure.

use strsim::osa_distance;

use super::spelling::SEPARATORS;

/// The fewest characters of a name that can have a typo. Shorter names, such as `tim` and `tom`, are
/// often one edit apart.
const NAME_MIN: usize = 4;

/// Returns `true` if one name may be a typo of the other. Both are in lower case, and have no domain.
pub(super) fn is_typo(one: &str, other: &str) -> bool {
    one.chars().count().max(other.chars().count()) >= NAME_MIN
        && is_one_edit(one, other)
        && !differ_in_initial(one.chars(), other.chars())
        && !differ_in_initial(one.chars().rev(), other.chars().rev())
}

/// Returns `true` if the texts differ in one character or in the order of two neighbors, and not in
/// digits alone.
pub(super) fn is_one_edit(one: &str, other: &str) -> bool {
    !differ_only_in_digits(one, other) && osa_distance(one, other) == 1
}

/// Returns `true` if the texts are equal without their digits, as `pc`, `pc1` and `pc20` are.
fn differ_only_in_digits(one: &str, other: &str) -> bool {
    let is_kept = |byte: &u8| !byte.is_ascii_digit();
    one.bytes().filter(is_kept).eq(other.bytes().filter(is_kept))
}

/// Returns `true` if two names differ only in their first character, and if that may be an initial, as
/// in `jsmith` and `j.smith`. In `john.smith`, it is part of a word.
fn differ_in_initial(
    one: impl Iterator<Item = char> + Clone,
    other: impl Iterator<Item = char>,
) -> bool {
    let mut rest = one.skip(1);
    rest.clone().eq(other.skip(1))
        && rest.position(|character| SEPARATORS.contains(&character)).is_none_or(|at| at == 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typo_is_one_edit_that_colleagues_are_unlikely_to_differ_in() {
        for (name, typos, others) in [
            ("kbirch", "kbrch kbiirch kbirxh kbrich bkirch kbirhc", "kbirch kbrh kbxrxh kbhrci"),
            ("jsmith", "smith jsmit ajsmith jsmithh", "asmith jsmitg ajones"),
            ("smithj", "smith smithjj smitjh", "smitha"),
            ("john.smith", "john.smitg kohn.smith johnsmith john_smith", "jane.smith"),
            ("j.smith", "j.smitg j.smth", "a.smith"),
            ("smith.j", "amith.j", "smith.a"),
            ("mira", "mra mara mria", "kira miro mr"),
            ("tim", "timm", "tom tmi ti"),
            ("j\u{f6}rg", "j\u{e4}rg jr\u{f6}g", "b\u{f6}rg"),
            ("\u{e5}sa", "", "\u{e5}ke \u{e5}ma"),
            ("host12", "hst12 hostl2", "host13 host21 host1 host123"),
        ] {
            for (texts, expected) in [(typos, true), (others, false)] {
                for text in texts.split_whitespace() {
                    assert_eq!(is_typo(text, name), expected, "{text} for {name}");
                    assert_eq!(is_typo(name, text), expected, "{name} for {text}");
                }
            }
        }
    }
}
