//! Keeps the revocations in a file that a restore replaces. Pure.
//!
//! The machine has either a new VPN from an install script, whose revocations mean nothing to the
//! restored CA, or the VPN of the backup, which may have revoked more since.

use std::collections::{BTreeMap, BTreeSet};

use jeton_core::profile::IndexRow;
use jeton_core::profile::server::syntax::readable_options;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{CaCrls, Crl};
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

pub(super) fn compare_indexes(present: &str, saved: &str) -> IndexRelation {
    let mut unmatched = BTreeMap::new();
    for line in saved.lines() {
        unmatched.extend(IndexRow::split(line).map(|row| (row.certificate(), (row, line))));
    }
    let (mut is_related, mut is_ahead) = (false, false);
    let mut lines = Vec::new();
    for line in present.lines() {
        let Some(row) = IndexRow::split(line) else { continue };
        let old = unmatched.remove(&row.certificate());
        let current = old.filter(|(old, _)| old.is_revoked() || !row.is_revoked());
        is_related |= old.is_some();
        is_ahead |= current.is_none();
        lines.push(current.map_or(line, |(_, old_line)| old_line));
    }
    lines.extend(unmatched.into_values().map(|(_, line)| line));
    match (is_related, is_ahead) {
        (false, _) => IndexRelation::Unrelated,
        (true, false) => IndexRelation::Covered,
        (true, true) => IndexRelation::Ahead(lines.join("\n") + "\n"),
    }
}

/// Returns the text to write instead of `saved`, if that would drop a revocation in `present`.
pub(super) fn with_present_revocations(
    present: &str,
    saved: &str,
    now: UnixSeconds,
) -> Option<String> {
    if has_more_rules(present, saved) || has_removed_fingerprints(present, saved) {
        return Some(present.to_owned());
    }
    merge_crls(present, saved, now)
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

/// Takes each CA's CRLs from `present` if they revoke more than those in `saved`.
fn merge_crls(present: &str, saved: &str, now: UnixSeconds) -> Option<String> {
    let [own, mut merged]: [Vec<_>; 2] =
        [present, saved].map(|text| Crl::parse_pem(text.as_bytes()).flatten().collect());
    let (mut is_related, mut is_ahead) = (false, false);
    let saved_crls = merged.clone();
    for crl in &own {
        let is_of_ca = |other: &Crl| other.has_same_ca(crl, &[]);
        let [present, saved] =
            [&own, &saved_crls].map(|all| CaCrls::new(all.iter().filter(|it| is_of_ca(it)), now));
        let revokes_more = !present.listed().is_subset(&saved.listed());
        is_related |= saved.latest().is_some();
        is_ahead |= revokes_more;
        if revokes_more || saved.latest().is_none() {
            let at = merged.iter().position(is_of_ca).unwrap_or(merged.len());
            merged.retain(|other| !is_of_ca(other));
            merged.splice(at..at, present.current().cloned());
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
