//! Puts the certificate of a CA into a file of CAs, and leaves all other bytes alone. Pure.

use std::ops::Range;

use jeton_core::x509::{Certificate, name, pem};
use zeroize::Zeroizing;

use crate::host::config_block::SecretText;

/// What a file has gained. The most urgent is first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum BundleChange {
    AddedRoot,
    Renewed,
    AddedIntermediate,
}

/// Why a file cannot get a certificate.
#[derive(Debug, Eq, PartialEq)]
pub(super) enum BundleError {
    /// A block is incomplete, or the file has no certificate in PEM.
    Unreadable,
    /// Another CA in the file has the same name.
    SameName,
}

/// Returns `text` with `ca`; `None` if it already has that certificate, or one of the same name and
/// key that lasts as long. Only one certificate of a name stays, or OpenVPN would not start.
pub(super) fn with_ca(
    text: &[u8],
    ca: &Certificate,
) -> Result<Option<(SecretText, BundleChange)>, BundleError> {
    let mut namesakes = find_all(text)?;
    namesakes.retain(|(_, other)| name::is_equivalent(other.subject(), ca.subject()));
    if namesakes.iter().any(|(_, other)| !other.has_same_key(ca)) {
        return Err(BundleError::SameName);
    }
    if matches!(namesakes.as_slice(), [(_, only)] if only.not_after() >= ca.not_after()) {
        return Ok(None);
    }

    let all = namesakes.iter().map(|(_, other)| other);
    let pem = all.chain([ca]).max_by_key(|it| it.not_after()).unwrap_or(ca).to_pem();
    // The file may have a private key, of which a reallocation would leave a copy.
    let mut new = Zeroizing::new(Vec::with_capacity(text.len() + pem.len() + 1));
    if namesakes.is_empty() {
        new.extend_from_slice(text);
        if !text.ends_with(b"\n") {
            new.push(b'\n');
        }
        new.extend_from_slice(pem.as_bytes());
        let change =
            if ca.is_root() { BundleChange::AddedRoot } else { BundleChange::AddedIntermediate };
        return Ok(Some((new, change)));
    }

    // The position stays, because the first certificate of jeton's ca.crt is its own.
    let mut start = 0;
    for (index, (range, _)) in namesakes.iter().enumerate() {
        new.extend_from_slice(text.get(start..range.start).unwrap_or_default());
        if index == 0 {
            new.extend_from_slice(pem.as_bytes());
        }
        start = range.end;
    }
    new.extend_from_slice(text.get(start..).unwrap_or_default());
    Ok(Some((new, BundleChange::Renewed)))
}

/// Returns each certificate with its place, up to the end of its last line. A certificate whose
/// fields jeton cannot parse is left out, because OpenSSL is more lenient.
fn find_all(text: &[u8]) -> Result<Vec<(Range<usize>, Certificate)>, BundleError> {
    let mut found = Vec::new();
    for section in pem::sections(text, pem::CERTIFICATE) {
        let Range { start, end } = section.map_err(|_| BundleError::Unreadable)?.range;
        let rest = text.get(end..).unwrap_or_default();
        let line_end = rest.iter().position(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        let parsed = Certificate::parse_pem(text.get(start..end).unwrap_or_default()).flatten();
        found.extend(parsed.map(|certificate| (start..end + line_end, certificate)));
    }
    if found.is_empty() { Err(BundleError::Unreadable) } else { Ok(found) }
}

#[cfg(test)]
mod tests {
    use jeton_redeem::ca::{CertificateChain, NewAuthority, renew};

    use super::*;
    use crate::test_machine::{DAY_S, Machine, NOW};

    fn edit(text: &str, pem: &str) -> Result<Option<(String, BundleChange)>, BundleError> {
        let ca = Certificate::parse_pem(pem.as_bytes()).next().unwrap().unwrap();
        let edited = with_ca(text.as_bytes(), &ca)?;
        Ok(edited.map(|(text, change)| (String::from_utf8(text.to_vec()).unwrap(), change)))
    }

    #[test]
    fn adds_or_renews_one_certificate_and_keeps_everything_else() {
        let machine = Machine::new();
        let authority = machine.root_ca("ca", 10);
        let old = machine.read("ca/ca.crt");
        let chain = CertificateChain::read(&machine.path("ca/ca.crt")).unwrap();
        let renewed = renew(&chain, &authority, NOW, NOW.plus(20 * DAY_S)).unwrap();
        let new = Certificate::parse_pem(renewed.as_bytes()).next().unwrap().unwrap().to_pem();
        let root = |name| NewAuthority::root(name, NOW, NOW.plus(DAY_S)).unwrap().certificates;
        let (other, namesake) = (root("other"), root("ca"));
        let commented: String = old.lines().flat_map(|line| ["# ", line, "\n"]).collect();
        let windows = format!("\u{feff}# ours\n\n{other}").replace('\n', "\r\n");

        let added = |text: String| Ok(Some((text, BundleChange::AddedRoot)));
        let replaced = |text: String| Ok(Some((text, BundleChange::Renewed)));
        for (text, ca, expected) in [
            (other.trim_end().to_owned(), &old, added(format!("{other}{old}"))),
            (windows.clone(), &old, added(format!("{windows}{old}"))),
            (format!("{commented}{other}"), &old, added(format!("{commented}{other}{old}"))),
            (format!("{other}{old}").replace('\n', "\r\n"), &old, Ok(None)),
            (new.clone(), &old, Ok(None)),
            (format!("# a\n{old}# b\n{other}"), &new, replaced(format!("# a\n{new}# b\n{other}"))),
            (format!("{old}{other}{new}"), &old, replaced(format!("{new}{other}"))),
            (namesake, &old, Err(BundleError::SameName)),
            (format!("{old}{}", &other[..100]), &new, Err(BundleError::Unreadable)),
            (String::new(), &old, Err(BundleError::Unreadable)),
        ] {
            assert_eq!(edit(&text, ca), expected, "{text}");
        }
    }
}
