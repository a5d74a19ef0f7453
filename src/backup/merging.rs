//! Keeps the revocations in a file that a restore replaces. Pure.
//!
//! The machine has either a new VPN from an install script, whose revocations mean nothing to the
//! restored CA, or the VPN of the backup, which may have revoked more since.

use std::collections::{BTreeMap, BTreeSet};

use jeton_core::profile::server::syntax::readable_options;
use jeton_core::x509::Crl;
use jeton_ledger::DownloadRules;

/// How the machine's `index.txt` relates to the one in the backup.
#[derive(Debug, Eq, PartialEq)]
pub(super) enum IndexRelation {
    /// It belongs to another CA.
    Unrelated,
    /// It contains nothing that the backup is missing.
    Covered,
    /// It has further certificates or revocations. This text combines both files.
    Ahead(String),
}

/// Returns the expiry, the serial number and the subject in a line of `index.txt`.
fn certificate_in(line: &str) -> Option<[&str; 3]> {
    let fields: Vec<_> = line.split('\t').collect();
    let [_, expiry, _, serial, _, subject] = *fields.as_slice() else { return None };
    Some([expiry, serial, subject])
}

pub(super) fn compare_indexes(present: &str, saved: &str) -> IndexRelation {
    let mut unmatched: BTreeMap<_, _> =
        saved.lines().filter_map(|line| Some((certificate_in(line)?, line))).collect();
    let (mut is_related, mut is_ahead) = (false, false);
    let mut lines = Vec::new();
    for line in present.lines() {
        let Some(certificate) = certificate_in(line) else { continue };
        let old = unmatched.remove(&certificate);
        let current = old.filter(|old| old.starts_with('R') || !line.starts_with('R'));
        is_related |= old.is_some();
        is_ahead |= current.is_none();
        lines.push(current.unwrap_or(line));
    }
    lines.extend(unmatched.into_values());
    match (is_related, is_ahead) {
        (false, _) => IndexRelation::Unrelated,
        (true, false) => IndexRelation::Covered,
        (true, true) => IndexRelation::Ahead(lines.join("\n") + "\n"),
    }
}

/// Returns the text to write instead of `saved`, if that would drop a revocation in `present`.
pub(super) fn with_present_revocations(present: &str, saved: &str) -> Option<String> {
    if has_more_rules(present, saved) || has_removed_fingerprints(present, saved) {
        return Some(present.to_owned());
    }
    merge_crls(present, saved)
}

/// The ledger contains the saved rules too, so the service adds any that the present file is missing.
fn has_more_rules(present: &str, saved: &str) -> bool {
    match (present.parse::<DownloadRules>(), saved.parse::<DownloadRules>()) {
        (Ok(present), Ok(saved)) => present.iter().any(|rule| !saved.has(&rule)),
        (Err(_), _) | (_, Err(_)) => false,
    }
}

/// A server without a CA revokes a client by removing its fingerprint.
fn has_removed_fingerprints(present: &str, saved: &str) -> bool {
    let [present, saved] = [present, saved].map(fingerprints);
    !present.is_disjoint(&saved) && !present.is_superset(&saved)
}

fn fingerprints(text: &str) -> BTreeSet<String> {
    let options = readable_options(text);
    let lists = options.iter().filter(|option| option.name() == "peer-fingerprint");
    let lines = lists.flat_map(|option| option.value().lines()).map(str::trim);
    lines
        .filter(|line| line.starts_with(|c: char| c.is_ascii_hexdigit()))
        .map(str::to_uppercase)
        .collect()
}

/// Takes each issuer's CRL from `present` if it revokes more than the one in `saved`.
fn merge_crls(present: &str, saved: &str) -> Option<String> {
    let [own, mut merged]: [Vec<_>; 2] =
        [present, saved].map(|text| Crl::parse_pem(text.as_bytes()).flatten().collect());
    let (mut is_related, mut is_ahead) = (false, false);
    for crl in &own {
        // easy-rsa gives every CA the same name by default.
        let old = merged.iter_mut().find(|old| {
            old.issuer() == crl.issuer() && old.authority_key_id() == crl.authority_key_id()
        });
        is_related |= old.is_some();
        let known: BTreeSet<_> = old.iter().flat_map(|old| old.serials()).collect();
        let revokes_more = crl.serials().any(|serial| !known.contains(serial));
        is_ahead |= revokes_more;
        match old {
            Some(old) if revokes_more => old.clone_from(crl),
            Some(_) => {}
            None => merged.push(crl.clone()),
        }
    }
    if !is_related || !is_ahead {
        return None;
    }
    // A configuration or a `ca` file with an inline CRL cannot be rebuilt from its CRLs.
    let has_only_crls = saved.matches("-----BEGIN").count()
        == saved.matches("-----BEGIN X509 CRL").count()
        && !saved.contains("<crl-verify>");
    Some(if has_only_crls && merged != own {
        merged.iter().map(Crl::to_pem).collect()
    } else {
        present.to_owned()
    })
}
