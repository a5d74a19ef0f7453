//! Recognizes secret keys in a file of unknown format, even if they are damaged. Pure.

/// The kind of a secret key. A private key orders after a TLS key.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum SecretKind {
    /// A symmetric key for OpenVPN's `tls-auth`, `tls-crypt` or `tls-crypt-v2`.
    TlsKey,
    /// A private key in PEM, DER or PKCS #12.
    PrivateKey,
}

/// Where in a line a key may begin.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum KeySearch {
    /// Also finds a key in a JSON string or a comment. Use this before you disclose a file.
    Anywhere,
    /// Skips a script that only mentions a key's header. Use this before you withdraw access to a
    /// file.
    LineStart,
}

impl KeySearch {
    /// Returns the kind of key in `content`, or the private key if it contains both kinds.
    pub fn find(self, content: &[u8]) -> Option<SecretKind> {
        if is_binary_key(content) {
            return Some(SecretKind::PrivateKey);
        }
        let lines =
            crate::text::encoding::without_bom(content).split(|byte| matches!(byte, b'\r' | b'\n'));
        lines.filter_map(|line| self.find_in_line(line.trim_ascii())).max()
    }

    /// Returns `true` if `content` contains a private key.
    pub fn finds_private_key(self, content: &[u8]) -> bool {
        self.find(content) == Some(SecretKind::PrivateKey)
    }

    fn find_in_line(self, line: &[u8]) -> Option<SecretKind> {
        if self == Self::LineStart && !line.starts_with(b"-----BEGIN ") && line != PKCS12 {
            return None;
        }
        let found = MARKS.iter().find(|(mark, _)| line.windows(mark.len()).any(|it| it == *mark));
        found.map(|(_, kind)| *kind)
    }
}

/// The tag of an inline PKCS #12 file in a profile, which has no PEM header.
const PKCS12: &[u8] = b"<pkcs12>";

const MARKS: [(&[u8], SecretKind); 4] = [
    (b"PRIVATE KEY-", SecretKind::PrivateKey),
    (b"PRIVATE KEY BLOCK-", SecretKind::PrivateKey),
    (PKCS12, SecretKind::PrivateKey),
    (b"-----BEGIN OpenVPN", SecretKind::TlsKey),
];

/// The arcs of password-based encryption in PKCS #5 (1.2.840.113549.1.5) and in PKCS #12
/// (1.2.840.113549.1.12.1), in DER.
const PASSWORD_SCHEMES: [&[u8]; 2] =
    [b"\x2a\x86\x48\x86\xf7\x0d\x01\x05", b"\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x01"];

/// Recognizes PKCS #1, PKCS #8, PKCS #12 and SEC 1 in DER. Each is a SEQUENCE that begins with a
/// small INTEGER, its version. An encrypted PKCS #8 key begins with its encryption scheme instead.
fn is_binary_key(content: &[u8]) -> bool {
    let Some(fields) = sequence_content(content) else { return false };
    if let Some([0x06, _length, scheme @ ..]) = sequence_content(fields) {
        return PASSWORD_SCHEMES.iter().any(|arc| scheme.starts_with(arc));
    }
    matches!(fields, [0x02, 0x01, 0..=3, ..])
}

/// Returns the bytes after the header of a SEQUENCE, even if it is truncated.
fn sequence_content(der: &[u8]) -> Option<&[u8]> {
    let [0x30, length, rest @ ..] = der else { return None };
    let length_bytes = usize::from(length.saturating_sub(0x80));
    rest.get(length_bytes..)
}

#[cfg(test)]
mod tests {
    use super::SecretKind::{PrivateKey, TlsKey};
    use super::*;

    #[test]
    fn recognizes_keys_by_their_content() {
        let cases: &[(&[u8], _)] = &[
            (b"\xef\xbb\xbf-----BEGIN PRIVATE KEY-----\n", Some(PrivateKey)),
            (b"<key>\r  -----BEGIN ENCRYPTED PRIVATE KEY-----\r\n", Some(PrivateKey)),
            (b"-----BEGIN OPENSSH PRIVATE KEY-----", Some(PrivateKey)),
            (b"-----BEGIN PGP PRIVATE KEY BLOCK-----", Some(PrivateKey)),
            (b"#\n-----BEGIN OpenVPN Static key V1-----\n", Some(TlsKey)),
            (b"-----BEGIN OpenVPN Static key V1-----\n<pkcs12>\n", Some(PrivateKey)),
            (b"\x30\x82\x04\x00\x02\x01\x03\x30", Some(PrivateKey)),
            (b"\x30\x77\x02\x01\x01\x04", Some(PrivateKey)),
            // Encrypted with PBES2, and with 3DES as in PKCS #12.
            (b"\x30\x81\xec\x30\x57\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x05\x0d", Some(PrivateKey)),
            (b"\x30\x7f\x30\x1c\x06\x0a\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x01\x03", Some(PrivateKey)),
            // A public RSA key, and a certificate.
            (b"\x30\x82\x01\x22\x30\x0d\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01", None),
            (b"\x30\x82\x04\x00\x30\x82", None),
            (b"-----BEGIN CERTIFICATE-----\n", None),
            (b"# KEEP YOUR PRIVATE KEY SECRET\n", None),
            (b"01\n", None),
            (b"", None),
        ];
        for &(content, expected) in cases {
            for search in [KeySearch::Anywhere, KeySearch::LineStart] {
                assert_eq!(search.find(content), expected, "{}", content.escape_ascii());
                assert_eq!(search.finds_private_key(content), expected == Some(PrivateKey));
            }
        }
    }

    #[test]
    fn only_a_search_anywhere_looks_inside_a_line() {
        for text in ["grep -e '-----BEGIN PRIVATE KEY-----'", r#"{"profile": "<pkcs12>\nMII"}"#] {
            assert_eq!(KeySearch::Anywhere.find(text.as_bytes()), Some(PrivateKey));
            assert_eq!(KeySearch::LineStart.find(text.as_bytes()), None);
        }
    }
}
