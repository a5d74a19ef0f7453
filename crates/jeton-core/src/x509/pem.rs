//! Finds PEM blocks (RFC 7468) in other text, such as the dump that easy-rsa writes above a
//! certificate. Pure.
//!
//! As in OpenSSL, any bytes may stand between the blocks, and lines may have any length. The
//! libraries for PEM either refuse such text, or do not say where a block is.
//!
//! [`sections`] decodes certificates and CRLs, and makes no copy of a private key in the same file.
//! `blocks` returns text, for private keys and for what goes into a profile. Each copy is wiped.

use std::ops::Range;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use pem_rfc7468::LineEnding;
use zeroize::Zeroizing;

use super::ParseError;
use crate::text::encoding;

/// The labels with which OpenSSL reads a certificate.
pub const CERTIFICATE: &[&str] = &["CERTIFICATE", "X509 CERTIFICATE", TRUSTED_CERTIFICATE];

/// The label of a certificate that is followed by OpenSSL's trust settings.
pub(super) const TRUSTED_CERTIFICATE: &str = "TRUSTED CERTIFICATE";

/// The label of a CRL.
pub const CRL: &[&str] = &["X509 CRL"];

const DASHES: &[u8] = b"-----";

/// What follows a `BEGIN` line, up to the next line that begins with dashes.
struct Frame<'a> {
    label: &'a [u8],
    body: &'a [u8],
    /// Where the block is, or `None` if its `BEGIN` or `END` line is not whole.
    range: Option<Range<usize>>,
}

/// Returns a frame for each `BEGIN` line of `text`.
fn frames(text: &[u8]) -> impl Iterator<Item = Frame<'_>> {
    let mut lines = lines(text).peekable();
    std::iter::from_fn(move || {
        let (start, begin) = lines.find(|(_, line)| line.starts_with(b"-----BEGIN "))?;
        let marker = begin.get(b"-----BEGIN ".len()..)?.trim_ascii_end();
        // A label may have single dashes, as in `OpenVPN tls-crypt-v2 client key`.
        let label_len = marker.windows(2).position(|pair| pair == b"--").unwrap_or(marker.len());
        let (label, after_label) = marker.split_at(label_len);

        while lines.next_if(|(_, line)| !line.starts_with(DASHES)).is_some() {}
        let body_end = lines.peek().map_or(text.len(), |(offset, _)| *offset);
        let body = text.get(start + begin.len()..body_end)?;

        let end = lines.next_if(|(_, line)| {
            after_label == DASHES
                && line.trim_ascii_end().strip_prefix(b"-----END ") == Some(marker)
        });
        let range = end.map(|(offset, line)| start..offset + line.trim_ascii_end().len());
        Some(Frame { label, body, range })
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
    frames(text).filter_map(|frame| {
        let label = labels.iter().find(|label| label.as_bytes() == frame.label)?;
        Some(Section::decode(label, frame))
    })
}

impl Section {
    fn decode(label: &'static str, frame: Frame<'_>) -> Result<Self, ParseError> {
        let range = frame.range.ok_or(ParseError::Truncated)?;
        let mut base64 = frame.body.to_vec();
        base64.retain(|byte| !byte.is_ascii_whitespace());
        let der = BASE64_STANDARD.decode(base64).map_err(|_| ParseError::Base64)?;
        Ok(Self { label, range, der })
    }
}

/// Returns `der` as a PEM block that ends with a line feed.
#[expect(clippy::expect_used, reason = "each label is a constant, and DER has at most 256 MiB")]
pub(super) fn encode(label: &'static str, der: &[u8]) -> String {
    pem_rfc7468::encode_string(label, LineEnding::LF, der).expect("the label is valid")
}

/// A PEM block, including its `BEGIN` and `END` lines.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(crate) struct Pem<'a> {
    /// The text between `BEGIN` and the dashes.
    pub(crate) label: &'a str,
    /// The lines, without the last line feed.
    pub(crate) text: &'a str,
}

impl Pem<'_> {
    /// Returns the content below any headers, or `None` if that is not plain base64.
    pub(crate) fn decode(&self) -> Option<Zeroizing<Vec<u8>>> {
        let lines = self.text.lines().filter(|line| !line.starts_with('-'));
        let lines = lines.skip_while(|line| line.contains(':'));
        // The capacity suffices, so no reallocation leaves an unwiped copy.
        let mut base64 = Zeroizing::new(String::with_capacity(self.text.len()));
        base64.extend(lines.map(str::trim_end));
        let mut bytes = Zeroizing::new(Vec::with_capacity(self.text.len()));
        BASE64_STANDARD.decode_vec(&*base64, &mut bytes).ok().map(|()| bytes)
    }

    /// Returns the value of a header, such as `DEK-Info` (RFC 1421, section 4.6).
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.text.lines().find_map(|line| Some(line.strip_prefix(name)?.strip_prefix(':')?.trim()))
    }

    /// Returns `true` if it contains a private key.
    pub(crate) fn is_private_key(&self) -> bool {
        matches!(
            self.label,
            "PRIVATE KEY" | "ENCRYPTED PRIVATE KEY" | "RSA PRIVATE KEY" | "EC PRIVATE KEY"
        )
    }

    /// Returns `true` if it contains an encrypted private key, in PKCS #8 or in OpenSSL's
    /// traditional form (RFC 1421, section 4.6.1.1).
    pub(crate) fn is_encrypted(&self) -> bool {
        self.label == "ENCRYPTED PRIVATE KEY" || self.header("Proc-Type") == Some("4,ENCRYPTED")
    }
}

/// Returns `true` if `text` contains a private key that has a passphrase.
#[must_use]
pub fn has_encrypted_key(text: &str) -> bool {
    blocks(text).iter().any(Pem::is_encrypted)
}

/// Returns the PEM blocks of `text` in their order. Blocks that are not closed or that contain
/// anything but PEM are left out.
pub(crate) fn blocks(text: &str) -> Vec<Pem<'_>> {
    let found = frames(text.as_bytes()).filter_map(|frame| {
        let pem = Pem { label: str::from_utf8(frame.label).ok()?, text: text.get(frame.range?)? };
        pem.text.lines().all(is_plain).then_some(pem)
    });
    found.collect()
}

/// Returns the PEM blocks of `text` that match `wanted`.
pub(crate) fn matching(text: &str, wanted: impl Fn(&Pem<'_>) -> bool) -> Zeroizing<String> {
    // The capacity suffices, because the blocks are parts of the text. So no reallocation leaves an
    // unwiped copy of a key.
    let mut found = Zeroizing::new(String::with_capacity(text.len() + 1));
    for pem in blocks(text).iter().filter(|pem| wanted(pem)) {
        found.push_str(pem.text);
        found.push('\n');
    }
    found
}

/// Returns the PEM blocks of `text` whose labels are `wanted`.
pub fn blocks_labeled(text: &str, wanted: fn(&str) -> bool) -> Zeroizing<String> {
    matching(text, |pem| wanted(pem.label))
}

/// Returns `true` for the first and the last line of a block, base64, hex, and the headers and blank
/// line of a traditional encrypted key. No such line can close `</cert>` in a profile, or be metadata.
fn is_plain(line: &str) -> bool {
    line.trim_end().bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/=:,-. ".contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extracts_a_block_from_the_text_around_it() {
        let text = "Certificate:\n Data: <x>\n-----BEGIN A-----\nAAAA\n-----END A-----\nrest";
        let found = blocks(text);
        assert_eq!(found.len(), 1);
        assert_eq!(found[0].label, "A");
        assert_eq!(found[0].text, "-----BEGIN A-----\nAAAA\n-----END A-----");
    }

    #[test]
    fn leaves_out_blocks_that_are_unclosed_or_contain_other_text() {
        for text in [
            "-----BEGIN A-----\nAAAA\n",
            "-----BEGIN A-----\nAAAA\n-----END B-----\n",
            "-----BEGIN A-----\n</cert>\n-----END A-----\n",
            "-----BEGIN A-----\n# OVPN\n-----END A-----\n",
            "-----BEGIN A-----\nAAAA\r</cert>\n-----END A-----\n",
            "-----BEGIN A-----\r</cert>\n-----END A-----\n",
            "-----BEGIN </cert>-----\nAAAA\n-----END </cert>-----\n",
            "-----BEGIN A---\nAAAA\n-----END A---\n",
            "-----END A-----\n",
        ] {
            assert!(blocks(text).is_empty(), "{text}");
        }
    }

    #[test]
    fn recognizes_both_forms_of_an_encrypted_key() {
        let new = "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAA\n-----END ENCRYPTED PRIVATE KEY-----";
        let old = "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: X,00\n\nAA\n\
                   -----END RSA PRIVATE KEY-----";
        for text in [new, old] {
            let found = blocks(text);
            assert!(found[0].is_private_key() && found[0].is_encrypted(), "{text}");
        }
    }
}
