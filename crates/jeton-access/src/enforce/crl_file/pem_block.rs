//! Finds the CRLs in a text, and tells jeton's from those of other CAs. Pure.

use std::ops::Range;

use jeton_core::x509::{Crl, pem};
use jeton_redeem::ca::{CertificateChain, RevocationList};

/// A CRL in a text.
pub(super) struct CrlBlock<'a> {
    pub(super) range: Range<usize>,
    /// The bytes in `range`.
    pub(super) pem: &'a [u8],
    pub(super) crl: Crl,
    /// The content of the CRL, if it is jeton's.
    pub(super) own: Option<RevocationList>,
}

/// Returns each CRL in `text` that can be parsed. `ca` is jeton's CA.
pub(super) fn find_all<'a>(text: &'a [u8], ca: &CertificateChain) -> Vec<CrlBlock<'a>> {
    let parse = |section: pem::Section| {
        let crl = Crl::from_der(&section.der).ok()?;
        let pem = text.get(section.range.clone())?;
        Some(CrlBlock { range: section.range, pem, own: own_content(&crl, ca), crl })
    };
    pem::sections(text, pem::CRL).flatten().filter_map(parse).collect()
}

fn own_content(crl: &Crl, ca: &CertificateChain) -> Option<RevocationList> {
    // Both name and signature must fit. Otherwise a node could replace the CRL of the parent CA,
    // which may revoke jeton's CA.
    if !crl.is_issued_by(ca.own()) {
        return None;
    }
    // jeton may share the PKI's key, and cannot adopt serial numbers of another form.
    let content = RevocationList::from_crl(crl);
    (content.serials.len() == crl.serials().len()).then_some(content)
}

/// Adds a line feed, unless `text` is empty or ends with one.
pub(super) fn finish_line(text: &mut Vec<u8>) {
    if text.last().is_some_and(|last| *last != b'\n') {
        text.push(b'\n');
    }
}
