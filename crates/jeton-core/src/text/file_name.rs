//! The name of the file in which a user saves a profile. Pure.

/// The characters that Tunnelblick refuses in a name, besides control characters. They include all
/// that Windows refuses. Source: Tunnelblick, `invalidConfigurationName` and `defines.h`.
const REFUSED: &str = "\\/!#&;:~|?'\"<>^[]{}$%*\u{ff}";

/// Returns `USER.ovpn`, with `_` for each character that a client would refuse. Tunnelblick also
/// refuses a name that begins with a dot, or has two dots in a row.
#[must_use]
pub fn of_profile(user: &str) -> String {
    let mut name = String::with_capacity(user.len() + ".ovpn".len());
    let mut rest = user.chars().peekable();
    while let Some(c) = rest.next() {
        let is_stray_dot = c == '.' && (name.is_empty() || matches!(rest.peek(), None | Some('.')));
        name.push(if is_stray_dot || c.is_control() || REFUSED.contains(c) { '_' } else { c });
    }
    name + ".ovpn"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replaces_only_what_a_client_refuses() {
        for (user, expected) in [
            ("alice.b+c@example.com", "alice.b+c@example.com.ovpn"),
            ("Jos\u{e9} (\u{674e}\u{96f7}), x=y", "Jos\u{e9} (\u{674e}\u{96f7}), x=y.ovpn"),
            ("o'brien@example.com", "o_brien@example.com.ovpn"),
            ("guest#EXT#@example.com", "guest_EXT_@example.com.ovpn"),
            ("Sam Smith Jr.", "Sam Smith Jr_.ovpn"),
            (".a...b", "_a__.b.ovpn"),
            ("Lou\u{ff}s", "Lou_s.ovpn"),
            ("a/b\\c\n", "a_b_c_.ovpn"),
            ("!&;:~|?\"<>^[]{}$%*", "__________________.ovpn"),
        ] {
            assert_eq!(of_profile(user), expected);
        }
    }
}
