//! Makes a CRL file readable for OpenVPN after another program has written it badly. Pure.
//!
//! OpenVPN reads only PEM, and stops at the first damaged block (`backend_tls_ctx_reload_crl`). It
//! would never reach a CRL that jeton appends behind such a block.

use jeton_core::text::encoding;
use jeton_core::x509::{Crl, pem};
use memchr::memmem;
use x509_cert::der::Decode as _;
use x509_cert::der::asn1::AnyRef;

use super::pem_block::finish_line;

const BEGIN: &[u8] = b"-----BEGIN X509 CRL-----";
const END: &[u8] = b"-----END X509 CRL-----";

/// The content of a file after its repair.
#[derive(Debug, Default)]
pub(super) struct RepairedText {
    pub(super) text: Vec<u8>,
    /// Whether a damaged CRL was removed.
    pub(super) has_lost_crl: bool,
    /// Whether a certificate or a key may be damaged, which jeton cannot restore.
    pub(super) has_other_damage: bool,
}

/// Converts CRLs in DER to PEM, and removes damaged CRLs. All other bytes stay.
pub(super) fn repair(file: &[u8]) -> RepairedText {
    let file = with_begin_on_new_lines(file);
    let mut repaired = RepairedText::default();

    // A complete CRL stays even if jeton cannot parse its fields: OpenSSL is more lenient.
    let is_complete = |section: &pem::Section| AnyRef::from_der(&section.der).is_ok();
    let mut gap_start = 0;
    for section in pem::sections(&file, pem::CRL).flatten().filter(is_complete) {
        repaired.push_gap(file.get(gap_start..section.range.start).unwrap_or_default());
        gap_start = section.range.end;
        repaired.text.extend_from_slice(file.get(section.range).unwrap_or_default());
    }
    repaired.push_gap(file.get(gap_start..).unwrap_or_default());
    repaired
}

/// Moves a CRL to a new line if it was appended to an unfinished line of another block.
fn with_begin_on_new_lines(file: &[u8]) -> Vec<u8> {
    let mut text = Vec::with_capacity(file.len());
    let mut copied = 0;
    // Without the last dashes, which could be the first dashes of the next BEGIN line.
    for start in memmem::find_iter(file, b"-----BEGIN X509 CRL") {
        let before = file.get(copied..start).unwrap_or_default();
        text.extend_from_slice(before);
        copied = start;

        let line = before.rsplit(|byte| *byte == b'\n').next().unwrap_or_default();
        if is_base64(line) || line.starts_with(b"-") || is_binary(before) {
            finish_line(&mut text);
        }
    }
    text.extend_from_slice(file.get(copied..).unwrap_or_default());
    text
}

impl RepairedText {
    /// Adds the bytes between two complete CRLs.
    fn push_gap(&mut self, gap: &[u8]) {
        if is_binary(gap) {
            self.push_binary(gap);
        } else {
            self.push_text(gap);
        }
    }

    fn push_binary(&mut self, gap: &[u8]) {
        finish_line(&mut self.text);

        let der = gap.trim_ascii_start();
        let without_line_end = der.strip_suffix(b"\n").unwrap_or(der);
        if let Ok(crl) = Crl::from_der(der).or_else(|_| Crl::from_der(without_line_end)) {
            self.text.extend_from_slice(crl.to_pem().as_bytes());
            return;
        }

        let count = |needle: &[u8]| memmem::find_iter(gap, needle).count();
        self.has_lost_crl = true;
        self.has_other_damage |= count(b"-----BEGIN ") > count(BEGIN);
    }

    fn push_text(&mut self, gap: &[u8]) {
        let mut is_in_other_block = false;
        let mut lines = gap.split_inclusive(|byte| *byte == b'\n').peekable();

        while let Some(line) = lines.next() {
            let content = encoding::without_bom(line).trim_ascii_end();
            // The writer may have died within the BEGIN line or the END line.
            if content.starts_with(b"-----B") && BEGIN.starts_with(content) {
                while lines.next_if(|line| is_base64(line.trim_ascii())).is_some() {}
                lines.next_if(|line| END.starts_with(line.trim_ascii()));
                self.has_lost_crl = true;
                continue;
            }

            if content.starts_with(b"-----BEGIN ") {
                self.has_other_damage |= is_in_other_block;
                is_in_other_block = true;
            } else if content.starts_with(b"-----END ") && content.ends_with(b"-----") {
                is_in_other_block = false;
            }
            self.text.extend_from_slice(line);
        }
        self.has_other_damage |= is_in_other_block;
    }
}

fn is_base64(line: &[u8]) -> bool {
    line.iter().all(|byte| byte.is_ascii_alphanumeric() || b"+/=".contains(byte))
}

/// Returns `true` if `bytes` has a control character that text lacks, and that DER and UTF-16 have.
fn is_binary(bytes: &[u8]) -> bool {
    bytes.iter().any(|byte| *byte < b'\t')
}

#[cfg(test)]
mod tests {
    use super::*;

    const CRL: &str = include_str!("../../../../../tests/data/crl-version-1.pem");

    fn der() -> Vec<u8> {
        pem::sections(CRL.as_bytes(), pem::CRL).next().unwrap().unwrap().der
    }

    #[test]
    fn leaves_a_readable_file_unchanged() {
        let commented: String = CRL.lines().map(|line| format!("# {line}\n")).collect();
        for file in [
            String::new(),
            CRL.trim_end().to_owned(),
            format!("\u{feff}{}", CRL.replace('\n', "\r\n")),
            format!("-----\n{commented}{CRL}"),
            format!("-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n{CRL}"),
        ] {
            let repaired = repair(file.as_bytes());
            assert_eq!(repaired.text, file.as_bytes());
            assert!(!repaired.has_lost_crl && !repaired.has_other_damage, "{file}");
        }
    }

    #[test]
    fn converts_der_and_separates_joined_crls_without_loss() {
        let pem = CRL.as_bytes();
        for (file, count) in [
            (der(), 1),
            ([pem, &der()].concat(), 2),
            ([&der(), pem].concat(), 2),
            ([pem.trim_ascii_end(), pem].concat(), 2),
        ] {
            let repaired = repair(&file);
            assert_eq!(repaired.text, pem.repeat(count));
            assert!(!repaired.has_lost_crl);
        }
    }

    #[test]
    fn removes_a_crl_that_is_cut_off_anywhere() {
        let pem = CRL.as_bytes();
        for whole in [pem.trim_ascii_end(), &der()] {
            for len in 10..whole.len() - 1 {
                for file in [[pem, &whole[..len]].concat(), [&whole[..len], pem].concat()] {
                    let repaired = repair(&file);
                    assert_eq!(repaired.text, pem, "{len}");
                    assert!(repaired.has_lost_crl && !repaired.has_other_damage, "{len}");
                }
            }
        }
    }

    #[test]
    fn does_not_repair_a_certificate() {
        let file = format!("{CRL}-----BEGIN CERTIFICATE-----\nAAAA");
        assert!(repair(file.as_bytes()).has_other_damage);
    }
}
