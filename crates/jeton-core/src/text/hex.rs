//! Bytes as hexadecimal digits. Pure.

use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE, HEXUPPER};

/// Returns two lower-case digits for each byte.
pub fn lower(bytes: &[u8]) -> String {
    // This allocates once, so a caller who wipes the result leaves no copy of a secret.
    HEXLOWER.encode(bytes)
}

/// Returns two upper-case digits for each byte, as OpenSSL writes serial numbers.
pub fn upper(bytes: &[u8]) -> String {
    HEXUPPER.encode(bytes)
}

/// Returns upper-case pairs with colons between them, as OpenSSL writes fingerprints.
pub(crate) fn with_colons(bytes: &[u8]) -> String {
    let pairs: Vec<_> = bytes.chunks(1).map(upper).collect();
    pairs.join(":")
}

/// Reads what [`lower`] writes for `N` bytes, and no other spelling.
pub fn parse_lower<const N: usize>(digits: &str) -> Option<[u8; N]> {
    HEXLOWER.decode(digits.as_bytes()).ok()?.try_into().ok()
}

/// Reads digits of either case as a big-endian number. Returns `None` for empty or other text.
pub fn parse_number(digits: &str) -> Option<Vec<u8>> {
    let padding = "0".repeat(digits.len() % 2);
    let bytes = HEXLOWER_PERMISSIVE.decode((padding + digits).as_bytes()).ok()?;
    (!bytes.is_empty()).then_some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_two_digits_for_each_byte() {
        let bytes = [0x00, 0x0a, 0xf0];
        assert_eq!(lower(&bytes), "000af0");
        assert_eq!(upper(&bytes), "000AF0");
        assert_eq!(with_colons(&bytes), "00:0A:F0");
        assert_eq!(with_colons(&[]), "");
    }

    #[test]
    fn a_number_has_any_length_and_case_but_an_id_has_one_spelling() {
        for (digits, number, id) in [
            ("0abc", Some(vec![0x0a, 0xbc]), Some([0x0a, 0xbc])),
            ("0ABc", Some(vec![0x0a, 0xbc]), None),
            ("abc", Some(vec![0x0a, 0xbc]), None),
            ("bc", Some(vec![0xbc]), None),
            ("+abc", None, None),
            ("", None, None),
        ] {
            assert_eq!((parse_number(digits), parse_lower(digits)), (number, id), "{digits}");
        }
    }
}
