//! Bytes as hexadecimal digits. Pure.

/// Returns two lower-case digits for each byte.
pub fn lower(bytes: &[u8]) -> String {
    // One allocation, so that a caller who wipes the result leaves no copy of a secret.
    let mut digits = String::with_capacity(2 * bytes.len());
    for byte in bytes {
        digits.extend(char::from_digit(u32::from(byte >> 4), 16));
        digits.extend(char::from_digit(u32::from(byte & 0xf), 16));
    }
    digits
}

/// Returns two upper-case digits for each byte, as OpenSSL writes serial numbers.
pub fn upper(bytes: &[u8]) -> String {
    let mut digits = lower(bytes);
    digits.make_ascii_uppercase();
    digits
}

/// Returns upper-case pairs with colons between them, as OpenSSL writes fingerprints.
pub(crate) fn with_colons(bytes: &[u8]) -> String {
    let pairs: Vec<_> = bytes.chunks(1).map(upper).collect();
    pairs.join(":")
}

/// Reads digits of either case as a big-endian number. Returns `None` for empty or other text.
pub fn parse_number(digits: &str) -> Option<Vec<u8>> {
    if digits.is_empty() || !digits.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        return None;
    }
    let byte = |pair| u8::from_str_radix(str::from_utf8(pair).ok()?, 16).ok();
    digits.as_bytes().rchunks(2).rev().map(byte).collect()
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
}
