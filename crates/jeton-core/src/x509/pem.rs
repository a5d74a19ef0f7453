//! Finds certificates and CRLs in PEM (RFC 7468). Pure.
//!
//! As in OpenSSL, any bytes may stand between the blocks, and lines may have any length. Blocks
//! with other labels are not decoded, so no copy is made of a private key in the same file.

use std::ops::Range;

use base64::prelude::{BASE64_STANDARD, Engine as _};

use super::ParseError;
use crate::text::encoding;

/// The labels with which OpenSSL reads a certificate.
pub const CERTIFICATE: &[&str] = &["CERTIFICATE", "X509 CERTIFICATE", TRUSTED_CERTIFICATE];

/// The label of a certificate that is followed by OpenSSL's trust settings.
pub(super) const TRUSTED_CERTIFICATE: &str = "TRUSTED CERTIFICATE";

/// The label of a CRL.
pub const CRL: &[&str] = &["X509 CRL"];

/// The characters in a full line of base64.
const LINE_LEN: usize = 64;

/// One PEM block of a text.
#[derive(Debug, Eq, PartialEq)]
pub struct Section {
    pub(super) label: &'static str,
    /// Where the block is, from the first dash of `BEGIN` to the last dash of `END`.
    pub range: Range<usize>,
    pub der: Vec<u8>,
}

/// Returns the blocks of `text` that have one of `labels`. A damaged block is an error, and does
/// not hide the blocks after it.
pub fn sections(
    text: &[u8],
    labels: &'static [&'static str],
) -> impl Iterator<Item = Result<Section, ParseError>> {
    let mut lines = lines(text).peekable();
    std::iter::from_fn(move || {
        let (start, label) = lines.find_map(|(offset, line)| {
            let rest = line.strip_prefix(b"-----BEGIN ")?;
            let found = rest.split(|byte| *byte == b'-').next()?;
            let label = labels.iter().find(|label| label.as_bytes() == found)?;
            Some((offset, *label))
        })?;

        let mut base64 = Vec::new();
        while let Some((_, line)) = lines.next_if(|(_, line)| !line.starts_with(b"-----")) {
            base64.extend(line.iter().filter(|byte| !byte.is_ascii_whitespace()));
        }

        let end_line = format!("-----END {label}-----");
        let end = lines.next_if(|(_, line)| line.trim_ascii_end() == end_line.as_bytes());
        let Some((end, _)) = end else {
            return Some(Err(ParseError::Truncated));
        };
        let Ok(der) = BASE64_STANDARD.decode(base64) else {
            return Some(Err(ParseError::Base64));
        };
        Some(Ok(Section { label, range: start..end + end_line.len(), der }))
    })
}

/// Returns each line with its offset, without the byte order mark that `cat` leaves of each file.
fn lines(text: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    let mut end = 0;
    text.split_inclusive(|byte| matches!(byte, b'\n' | b'\r')).map(move |line| {
        end += line.len();
        let line = encoding::without_bom(line);
        (end - line.len(), line)
    })
}

/// Returns `der` as a PEM block that ends with a line feed.
pub(super) fn encode(label: &str, der: &[u8]) -> String {
    let mut pem = format!("-----BEGIN {label}-----\n");
    for line in der.chunks(LINE_LEN / 4 * 3) {
        BASE64_STANDARD.encode_string(line, &mut pem);
        pem.push('\n');
    }
    format!("{pem}-----END {label}-----\n")
}
