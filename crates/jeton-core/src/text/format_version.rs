//! Tells data that a newer jeton wrote from data that is damaged. Pure.
//!
//! Every stored format begins with its name and its version, such as `jeton runs 4`. A reader looks
//! at the version first, because a newer format may change all that follows.

use thiserror::Error;

/// A newer jeton wrote the data. It is whole, so nothing may replace or repair it.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
pub enum NewerFormat {
    /// It names a higher version of its format.
    #[error("it was written by a newer jeton (format {found}; this one reads up to {newest})")]
    Version {
        /// The version that it names.
        found: u32,
        /// The highest version that this jeton reads.
        newest: u32,
    },
    /// Its checksums are right, but this jeton does not know all that it holds.
    #[error("it was written by a newer jeton")]
    Content,
}

impl NewerFormat {
    /// Compares the start of `data` with `own`, the start that this jeton writes: a name and a version.
    ///
    /// # Errors
    ///
    /// [`NewerFormat::Version`] if `data` has the same name and a higher version.
    pub fn check(own: impl AsRef<[u8]>, data: impl AsRef<[u8]>) -> Result<(), Self> {
        let name_len = own.as_ref().iter().take_while(|byte| !byte.is_ascii_digit()).count();
        let (name, newest) = own.as_ref().split_at(name_len);
        let found = data.as_ref().strip_prefix(name).unwrap_or_default();
        Self::compare(number(found), number(newest))
    }

    /// Compares two versions of a format.
    ///
    /// # Errors
    ///
    /// [`NewerFormat::Version`] if `found` is higher than `newest`.
    pub const fn compare(found: u32, newest: u32) -> Result<(), Self> {
        if found > newest { Err(Self::Version { found, newest }) } else { Ok(()) }
    }
}

/// Returns the decimal number with which `bytes` begin; 0 if there is none.
fn number(bytes: &[u8]) -> u32 {
    let digits = bytes.iter().map_while(|byte| char::from(*byte).to_digit(10));
    digits.fold(0, |number, digit| number.saturating_mul(10).saturating_add(digit))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_higher_version_of_the_same_format_is_newer() {
        let check = |data| NewerFormat::check("jeton runs 4\n", data);
        for (data, found) in [("jeton runs 5\n7", 5), ("jeton runs 10", 10)] {
            assert_eq!(check(data), Err(NewerFormat::Version { found, newest: 4 }));
        }
        for data in ["jeton runs 4\n7", "jeton runs 2\n", "jeton runs x", "jeton clock 5\n", ""] {
            assert_eq!(check(data), Ok(()), "{data}");
        }
    }
}
