//! Which texts are a typo or two apart. Pure.

use strsim::damerau_levenshtein;

/// The most typos in one text.
const TYPOS_MAX: u8 = 2;

/// Returns the number of typos that turn `meant` into `typed`, if it is small but the texts differ.
pub fn typo_distance(typed: &str, meant: &str) -> Option<usize> {
    let typos_max = if typed.len() < 5 { 1 } else { usize::from(TYPOS_MAX) };
    if typed == meant || typed.len().abs_diff(meant.len()) > typos_max {
        return None;
    }
    let distance = damerau_levenshtein(&typed.to_lowercase(), &meant.to_lowercase());
    (distance <= typos_max).then_some(distance)
}

/// Returns `true` if the texts are equal without their digits, as `pc`, `pc1` and `pc20` are.
pub(super) fn differ_only_in_digits(one: &str, other: &str) -> bool {
    let is_kept = |byte: &u8| !byte.is_ascii_digit();
    one.bytes().filter(is_kept).eq(other.bytes().filter(is_kept))
}

/// The characters of a text, in any order and letter case. Comparing these rules out most pairs of
/// texts much faster than [`typo_distance`] does.
///
/// The characters fall into 64 groups. Each group has a bit for its first character in the text, and
/// another for its second.
#[derive(Clone, Copy, Debug)]
pub(super) struct Letters([u64; 2]);

impl Letters {
    pub(super) fn new(text: &str) -> Self {
        let (mut once, mut twice) = (0_u64, 0_u64);
        for letter in text.to_lowercase().chars() {
            // In upper case, no letter of ASCII shares its group with a digit.
            let bit = 1 << (u32::from(letter.to_ascii_uppercase()) % u64::BITS);
            twice |= once & bit;
            once |= bit;
        }
        Self([once, twice])
    }

    /// Returns `false` only if the texts have no [`typo_distance`]. One typo sets at most one bit,
    /// and clears at most one.
    pub(super) fn may_be_typo_of(self, other: Self) -> bool {
        let bits_max = u32::from(TYPOS_MAX);
        self.count_beyond(other) <= bits_max && other.count_beyond(self) <= bits_max
    }

    /// Counts the bits that `other` does not have.
    const fn count_beyond(self, other: Self) -> u32 {
        let (Self([once, twice]), Self([other_once, other_twice])) = (self, other);
        (once & !other_once).count_ones() + (twice & !other_twice).count_ones()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_letters_rule_out_no_typo(parts in prop::array::uniform7("[abB1.\u{e4}\u{130}]{0,2}")) {
            let [start, one, other, middle, second, another, end] = parts;
            let typed = format!("{start}{one}{middle}{second}{end}");
            let meant = format!("{start}{other}{middle}{another}{end}");
            let is_possible = Letters::new(&typed).may_be_typo_of(Letters::new(&meant));
            prop_assert!(is_possible || typo_distance(&typed, &meant).is_none());
        }
    }

    #[test]
    fn the_letters_rule_out_other_names_in_the_same_domain() {
        let [one, other] = ["carla.lopez@example.com", "max.pohle@example.com"].map(Letters::new);
        assert!(!one.may_be_typo_of(other));
    }
}
