//! Replaces the CRLs of one CA in a file, if an administrator's CRL is fit to follow them. Whom that
//! locks out or lets back in is for the caller to check. Pure.

use std::collections::BTreeSet;

use jeton_core::text::encoding;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{CaCrls, Certificate, Crl, is_jeton_crl, pem};

use super::pem_block::finish_line;
use super::repair::repair;

/// The most CRLs in the file to install. Each is compared with each other.
pub(crate) const NEW_CRLS_MAX: usize = 100;

/// Why a CRL is not installed.
#[derive(Debug, Eq, PartialEq)]
pub(crate) enum CrlRefusal {
    /// The input has a damaged CRL, or none.
    Unreadable,
    /// The input has more than [`NEW_CRLS_MAX`] CRLs.
    TooMany,
    /// The input has only CRLs of jeton's CAs.
    Own,
    /// It lists only the changes since another CRL.
    Delta,
    /// It expired at this time.
    Expired(UnixSeconds),
    /// It has this date, which is in the future.
    Future(UnixSeconds),
    /// A different CRL with this date is in effect, and the new CRL is not later.
    NotLater(UnixSeconds),
    /// jeton signs its own CRL with the same key, and OpenVPN uses only one CRL of each CA.
    SharedKey,
    /// The server's file has a damaged certificate or key.
    OtherDamage,
}

/// Returns the latest CRL of each CA in `input`, except those of jeton's CAs. `input` is in PEM or
/// DER.
///
/// # Errors
///
/// [`CrlRefusal`] if a CRL is not fit to be installed, or if there is none.
pub(crate) fn parse_new_crls(input: &[u8], now: UnixSeconds) -> Result<Vec<Crl>, CrlRefusal> {
    let repaired = repair(&encoding::to_utf8(input).map_err(|_| CrlRefusal::Unreadable)?);
    let all: Result<Vec<_>, _> = Crl::parse_pem(&repaired.text).collect();
    let all = all.ok().filter(|all| !all.is_empty() && !repaired.has_lost_crl);
    let all = all.filter(|all| all.iter().all(Crl::has_matching_algorithms));
    let all = all.ok_or(CrlRefusal::Unreadable)?;
    if all.len() > NEW_CRLS_MAX {
        return Err(CrlRefusal::TooMany);
    }

    let mut latest = Vec::new();
    for crl in all.iter().filter(|crl| !is_jeton_crl(crl)) {
        if crl.is_delta() {
            return Err(CrlRefusal::Delta);
        }
        if crl.this_update() > now {
            return Err(CrlRefusal::Future(crl.this_update()));
        }
        let of_ca = all.iter().filter(|other| crl.has_same_ca(other, &[]));
        if CaCrls::new(of_ca, now).superseded().contains(&crl) {
            continue;
        }
        if let Some(expiry) = crl.next_update().filter(|expiry| *expiry <= now) {
            return Err(CrlRefusal::Expired(expiry));
        }
        latest.push(crl.clone());
    }
    if latest.is_empty() { Err(CrlRefusal::Own) } else { Ok(latest) }
}

/// A new CRL, and the CA that has signed it.
#[derive(Clone, Debug)]
pub(crate) struct CrlReplacement {
    /// The new CRL.
    pub(crate) crl: Crl,
    /// The CA that has signed it.
    pub(crate) ca: Certificate,
}

/// The new content of a server's file.
#[derive(Debug)]
pub(crate) struct ReplacedCrls {
    /// The content.
    pub(crate) text: Vec<u8>,
    /// Whether something unreadable was removed.
    pub(crate) was_damaged: bool,
    /// The CRLs with which to compare those in `text`: the same, except that each replaced CA has its
    /// earlier CRLs, from the file and from jeton's copy.
    pub(crate) before: Vec<Crl>,
}

/// Returns `file` with each of the `replacements`. `kept` is jeton's copy of the file's CRLs, and
/// `trusted` are the CAs of the servers that read the file.
///
/// # Errors
///
/// [`CrlRefusal`] if a new CRL may not follow those of its CA, or if `file` has other damage.
pub(crate) fn replace_crls(
    file: &[u8],
    kept: &[u8],
    replacements: &[CrlReplacement],
    trusted: &[Certificate],
    now: UnixSeconds,
) -> Result<ReplacedCrls, CrlRefusal> {
    let repaired = repair(file);
    if repaired.has_other_damage {
        return Err(CrlRefusal::OtherDamage);
    }
    let mut text = repaired.text;
    let mut was_damaged = repaired.has_lost_crl;
    if memchr::memmem::find(&text, b"-----BEGIN ").is_none() {
        was_damaged |= !text.trim_ascii().is_empty();
        text.clear();
    }

    let kept: Vec<_> = Crl::parse_pem(kept).flatten().collect();
    let (mut before, mut installed) = (Vec::new(), Vec::new());
    for new in replacements {
        let is_of_ca = |crl: &Crl| crl.is_from_key_of(&new.ca);
        let present: Vec<_> = Crl::parse_pem(&text).flatten().filter(is_of_ca).collect();
        if matches!(present.as_slice(), [only] if is_same_list(only, &new.crl)) {
            continue;
        }
        // A running server may still have what the file has lost.
        let known: Vec<_> = present.iter().chain(kept.iter().filter(|crl| is_of_ca(crl))).collect();
        new.check(&known, now)?;
        before.extend(known.into_iter().cloned());
        installed.push(&new.crl);
        text = with_crl(&text, &new.ca, &new.crl.to_pem());
    }

    // Once the file has any CRL, OpenVPN admits all certificates of a CA whose CRL is missing.
    let mut present: Vec<_> = Crl::parse_pem(&text).flatten().collect();
    for one in &kept {
        let of_ca = kept.iter().filter(|other| one.has_same_ca(other, trusted));
        let Some(crl) = CaCrls::new(of_ca, now).latest() else { continue };
        let is_needed = is_jeton_crl(crl) || trusted.iter().any(|ca| crl.may_be_signed_by(ca));
        let is_replaced = replacements.iter().any(|new| crl.is_from_key_of(&new.ca))
            || present.iter().any(|other| crl.has_same_ca(other, trusted));
        if is_needed && !is_replaced && crl.this_update() <= now {
            finish_line(&mut text);
            text.extend_from_slice(crl.to_pem().as_bytes());
            present.push(crl.clone());
        }
    }
    before.extend(present.into_iter().filter(|crl| !installed.contains(&crl)));
    Ok(ReplacedCrls { text: without_blank_lines(&text), was_damaged, before })
}

impl CrlReplacement {
    /// Fails unless the new CRL may replace the `known` CRLs of its CA.
    fn check(&self, known: &[&Crl], now: UnixSeconds) -> Result<(), CrlRefusal> {
        if known.iter().any(|crl| is_jeton_crl(crl)) {
            return Err(CrlRefusal::SharedKey);
        }
        for crl in CaCrls::new(known.iter().copied(), now).outranking(&self.crl) {
            if !is_same_list(crl, &self.crl) {
                return Err(CrlRefusal::NotLater(crl.this_update()));
            }
        }
        Ok(())
    }
}

/// Returns `true` if two CRLs of a CA have the same effect. Each ECDSA signature is different, even
/// of the same content.
fn is_same_list(left: &Crl, right: &Crl) -> bool {
    (left.this_update(), left.next_update()) == (right.this_update(), right.next_update())
        && left.revoked().collect::<BTreeSet<_>>() == right.revoked().collect()
}

/// Returns `text` with `crl` in place of the CRLs of `ca`. `crl` comes first, because `openssl crl`
/// shows only the first CRL of a file.
pub(crate) fn with_crl(text: &[u8], ca: &Certificate, crl: &str) -> Vec<u8> {
    let mut content = crl.as_bytes().to_vec();
    let mut start = 0;
    for section in pem::sections(text, pem::CRL).flatten() {
        if Crl::from_der(&section.der).is_ok_and(|old| old.is_from_key_of(ca)) {
            content.extend_from_slice(text.get(start..section.range.start).unwrap_or_default());
            start = section.range.end;
        }
    }
    content.extend_from_slice(text.get(start..).unwrap_or_default());
    without_blank_lines(&content)
}

/// Removes the blank lines and byte order marks between PEM blocks, with which mbed TLS may load no
/// CRL at all. Inside a block, a blank line ends the headers of an encrypted key.
fn without_blank_lines(text: &[u8]) -> Vec<u8> {
    let mut rest = Vec::with_capacity(text.len());
    let mut is_in_block = false;
    for line in text.split_inclusive(|byte| *byte == b'\n').map(encoding::without_bom) {
        is_in_block |= line.starts_with(b"-----BEGIN ");
        if is_in_block || !line.trim_ascii().is_empty() {
            rest.extend_from_slice(line);
        }
        is_in_block &= !line.starts_with(b"-----END ");
    }
    finish_line(&mut rest);
    rest
}
