//! Text as editors save it: with or without a byte order mark, and with any line end. No error has
//! a byte of the text, which may be secret.

use std::io;

use encoding_rs::{DecoderResult, Encoding, UTF_8};
use thiserror::Error;
use zeroize::Zeroizing;

/// The byte order mark of UTF-8.
const BOM: &[u8] = b"\xef\xbb\xbf";

/// Why bytes are not the text that was expected.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
pub enum EncodingError {
    /// A line has bytes that are not UTF-8.
    #[error("line {line} is not UTF-8: save it as UTF-8")]
    NotUtf8 {
        /// The number of the first such line, from 1.
        line: usize,
    },
    /// The text is UTF-16, as Windows PowerShell writes it.
    #[error("the text is UTF-16, from line 1 on: save it as UTF-8")]
    Utf16,
    /// The text has the byte order mark of UTF-16, but an odd length or an unpaired surrogate.
    #[error("the text begins like UTF-16, but is not valid UTF-16")]
    InvalidUtf16,
    /// The text is RTF, as TextEdit writes it.
    #[error("the text is rich text (RTF): save it as plain text in UTF-8")]
    RichText,
    /// A key, certificate or list is binary.
    #[error("the content is binary (DER or PKCS #12): convert it to PEM")]
    Der,
    /// A block of PEM has lost its line ends.
    #[error("the PEM is on one line: it has lost its line ends")]
    OneLine,
}

impl EncodingError {
    /// Returns how to repair the file.
    #[must_use]
    pub const fn remedy(self) -> &'static str {
        match self {
            Self::NotUtf8 { .. } => {
                "choose UTF-8 under `Save as`, or convert it: iconv -f WINDOWS-1252 -t UTF-8"
            }
            Self::Utf16 => "choose UTF-8 under `Save as`, or convert it: iconv -f UTF-16 -t UTF-8",
            Self::InvalidUtf16 => "copy the file again, or save it as UTF-8",
            Self::RichText => "in TextEdit, choose Format, Make Plain Text",
            Self::Der => {
                "`openssl x509`, `openssl crl` and `openssl pkey` convert with `-inform DER`; \
                 `openssl pkcs12` unpacks a .p12 or .pfx"
            }
            Self::OneLine => {
                "copy the file again; in a shell, a variable keeps its line ends only in quotes"
            }
        }
    }
}

impl From<EncodingError> for io::Error {
    fn from(error: EncodingError) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

/// Converts `bytes` to UTF-8 if their byte order mark says that they are UTF-16, as the `>` of
/// Windows PowerShell writes it. The mark stays, and all other input is copied unchanged.
///
/// Files that OpenVPN reads must not pass through this function, because OpenVPN would refuse them.
///
/// # Errors
///
/// [`EncodingError::InvalidUtf16`]. No character is ever replaced.
pub fn to_utf8(bytes: &[u8]) -> Result<Zeroizing<Vec<u8>>, EncodingError> {
    let encoding = Encoding::for_bom(bytes).map_or(UTF_8, |(encoding, _)| encoding);
    if encoding == UTF_8 {
        return Ok(Zeroizing::new(bytes.to_vec()));
    }
    // The decoder gets a buffer that is wiped, because its own would keep a secret after an error.
    let mut decoder = encoding.new_decoder_without_bom_handling();
    let capacity = decoder.max_utf8_buffer_length_without_replacement(bytes.len());
    let mut utf8 = Zeroizing::new(vec![0; capacity.unwrap_or_default()]);
    let (result, _, len) = decoder.decode_to_utf8_without_replacement(bytes, &mut utf8, true);
    utf8.truncate(len);
    if result == DecoderResult::InputEmpty { Ok(utf8) } else { Err(EncodingError::InvalidUtf16) }
}

/// Returns `bytes` as text without a byte order mark, and with LF for each CRLF and CR.
///
/// # Errors
///
/// Returns an error unless they are plain text in UTF-8.
pub fn decode(bytes: &[u8]) -> Result<Zeroizing<String>, EncodingError> {
    decode_with(bytes, |_| false)
}

/// Decodes the options of OpenVPN as [`decode`] does. OpenVPN takes any bytes in a comment; there,
/// each one that is not UTF-8 becomes `?`.
///
/// # Errors
///
/// Those of [`decode`].
pub fn decode_options(bytes: &[u8]) -> Result<Zeroizing<String>, EncodingError> {
    decode_with(bytes, |before| {
        let mut words = before.split_ascii_whitespace();
        // OpenVPN 3 shows the values of such comments.
        words.any(|word| word.starts_with(['#', ';'])) && !before.starts_with("# OVPN_")
    })
}

/// Decodes PEM as [`decode`] does. Bytes that are not UTF-8 become `?`, which only the text around
/// the blocks can have. Blanks at the end of a line are dropped.
///
/// # Errors
///
/// Returns an error for UTF-16, RTF and DER, and for a block on one line.
pub fn decode_pem(bytes: &[u8]) -> Result<Zeroizing<String>, EncodingError> {
    let text = decode_with(bytes, |_| true)?;
    // DER begins with the tag of a SEQUENCE.
    if bytes.starts_with(&[0x30]) && !text.contains("-----BEGIN") && has_binary(bytes) {
        return Err(EncodingError::Der);
    }
    let mut trimmed = Zeroizing::new(String::with_capacity(text.len() + 1));
    for line in text.lines() {
        if line.split_once("-----BEGIN").is_some_and(|(_, rest)| rest.contains("-----END")) {
            return Err(EncodingError::OneLine);
        }
        // `cat` leaves the mark of each file that it joins.
        trimmed.extend([line.trim_start_matches('\u{feff}').trim_end(), "\n"]);
    }
    Ok(trimmed)
}

/// Returns `bytes` without a byte order mark.
#[must_use]
pub fn without_bom(bytes: &[u8]) -> &[u8] {
    bytes.strip_prefix(BOM).unwrap_or(bytes)
}

/// Returns `true` if `bytes` begin like UTF-16, with a byte order mark or with two ASCII characters.
/// This only names the cause of a refusal.
pub const fn is_utf16(bytes: &[u8]) -> bool {
    matches!(
        bytes,
        [0xff, 0xfe, ..]
            | [0xfe, 0xff, ..]
            | [1..=127, 0, 1..=127, 0, ..]
            | [0, 1..=127, 0, 1..=127, ..]
    )
}

fn has_binary(bytes: &[u8]) -> bool {
    bytes.iter().any(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace())
}

/// `is_free` gets a line up to its first byte that is not UTF-8, and says whether the rest of the
/// line may have such bytes.
fn decode_with(
    bytes: &[u8],
    is_free: impl Fn(&str) -> bool,
) -> Result<Zeroizing<String>, EncodingError> {
    if is_utf16(bytes) {
        return Err(EncodingError::Utf16);
    }
    if bytes.starts_with(b"{\\rtf") {
        return Err(EncodingError::RichText);
    }
    let mut bytes = bytes;
    while let Some(rest) = bytes.strip_prefix(BOM) {
        bytes = rest;
    }
    // The text never grows, so no reallocation leaves a copy. One more byte is for a last LF.
    let mut text = Zeroizing::new(String::with_capacity(bytes.len() + 1));
    let mut is_in_free_text = false;
    for chunk in bytes.utf8_chunks() {
        push_lines(&mut text, chunk.valid());
        if chunk.invalid().is_empty() {
            continue;
        }
        let mut lines = chunk.valid().rsplit(['\r', '\n']);
        let before = lines.next().unwrap_or_default();
        is_in_free_text = (is_in_free_text && lines.next().is_none()) || is_free(before);
        if !is_in_free_text {
            return Err(EncodingError::NotUtf8 { line: text.matches('\n').count() + 1 });
        }
        text.push('?');
    }
    Ok(text)
}

/// Appends `lines` with LF for each CR and CRLF, and for the CR CR LF of a second conversion.
fn push_lines(text: &mut String, lines: &str) {
    let mut rest = lines;
    while let Some((line, after)) = rest.split_once('\r') {
        text.extend([line, "\n"]);
        rest = after.strip_prefix('\n').or_else(|| after.strip_prefix("\r\n")).unwrap_or(after);
    }
    text.push_str(rest);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn takes_a_byte_order_mark_and_any_line_end() {
        for text in ["a\n\nb", "\u{feff}a\r\n\r\nb", "a\r\rb", "a\r\r\n\nb"] {
            assert_eq!(*decode(text.as_bytes()).unwrap(), "a\n\nb", "{text:?}");
        }
    }

    #[test]
    fn converts_utf16_only_if_it_has_a_byte_order_mark() {
        for (bytes, expected) in [
            (&b"\xff\xfe\xfc\0\x3d\xd8\x11\xdd"[..], Ok("\u{feff}\u{fc}\u{1f511}".as_bytes())),
            (b"\xfe\xff\0a", Ok("\u{feff}a".as_bytes())),
            (b"\xef\xbb\xbf# \xfc", Ok(b"\xef\xbb\xbf# \xfc")),
            (b"a\0b\0", Ok(b"a\0b\0")),
            (b"\xff\xfea", Err(EncodingError::InvalidUtf16)),
            (b"\xff\xfe\x3d\xd8a\0", Err(EncodingError::InvalidUtf16)),
        ] {
            assert_eq!(to_utf8(bytes), expected.map(|utf8| utf8.to_vec().into()), "{bytes:x?}");
        }
    }

    #[test]
    fn names_another_encoding() {
        for (bytes, error) in [
            (&b"a\rb\r\n# B\xfcro"[..], EncodingError::NotUtf8 { line: 3 }),
            (b"\xff\xfea\0", EncodingError::Utf16),
            (b"a\0b\0", EncodingError::Utf16),
            (b"{\\rtf1\\ansi", EncodingError::RichText),
        ] {
            assert_eq!(decode(bytes), Err(error));
        }
    }

    #[test]
    fn only_comments_of_options_may_have_another_encoding() {
        let text = decode_options(b"# B\xfcro \xe4\ndev tun ;\xfc\n").unwrap();
        assert_eq!(*text, "# B?ro ?\ndev tun ;?\n");
        let error = decode_options(b"# \xfc\nremote a#b\xfcro\n");
        assert_eq!(error, Err(EncodingError::NotUtf8 { line: 2 }));
    }

    #[test]
    fn names_what_happened_to_pem() {
        let text = decode_pem(b"\xfc\r\n\xef\xbb\xbf-----BEGIN A----- \r\nAA\t\r\n-----END A-----");
        assert_eq!(*text.unwrap(), "?\n-----BEGIN A-----\nAA\n-----END A-----\n");
        assert_eq!(
            decode_pem(b"-----BEGIN A----- AA -----END A-----"),
            Err(EncodingError::OneLine)
        );
        assert_eq!(decode_pem(b"\x30\x82\x01\x0a\x02"), Err(EncodingError::Der));
    }
}
