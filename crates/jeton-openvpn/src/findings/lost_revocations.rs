//! Finds revocations that the administrator has made, but that do not reach the server.

use std::collections::{BTreeSet, HashSet};

use jeton_core::text::counted;
use jeton_core::x509::{Certificate, Crl};

use super::finding::{FindingName, VpnFinding};
use super::inspection::FileObstacle;
use super::pair::{Calendar, ServerSide, is_same_file, some_of};
use crate::server::CrlVerify;

pub(super) fn findings(side: &ServerSide<'_>, calendar: &Calendar) -> Vec<VpnFinding> {
    if side.server.login.ignores_certificates {
        return Vec::new();
    }
    [missing_from_crl(side, calendar), overridden_line(side)].into_iter().flatten().collect()
}

/// Returns `true` if the server has CRLs that jeton could not read.
fn has_unknown_crls(side: &ServerSide<'_>) -> bool {
    let inspection = side.inspection;
    match side.server.crl.as_ref().map(|line| &line.value) {
        Some(CrlVerify::Directory(dir)) => inspection.unread.iter().any(|(path, _)| path == dir),
        Some(CrlVerify::File(_)) if inspection.crls.is_none() => {
            inspection.crl_obstacle != Some(FileObstacle::Missing)
        }
        Some(CrlVerify::File(_) | CrlVerify::Inline(_)) | None => false,
    }
}

/// Reports the unexpired certificates that the PKI's index has as revoked, and the server does not.
fn missing_from_crl(side: &ServerSide<'_>, calendar: &Calendar) -> Option<VpnFinding> {
    let inspection = side.inspection;
    let revocations = inspection.pki_revocations.as_ref()?;
    if has_unknown_crls(side) {
        return None;
    }
    let ca = Certificate::decode(std::slice::from_ref(&revocations.ca))?.pop()?;
    let refused = inspection.refused_by(&side.crls, &ca, calendar.now);
    let listed: HashSet<_> = refused.into_iter().map(without_zeros).collect();

    let mut missing = Vec::new();
    for entry in &revocations.certificates {
        let is_listed = listed.contains(without_zeros(&entry.serial))
            || inspection.has_serial_file(&entry.serial);
        if !is_listed && !calendar.is_past(entry.not_after) {
            missing.push(entry);
        }
    }
    if missing.is_empty() {
        return None;
    }

    let names: BTreeSet<_> = missing.iter().map(|entry| format!("{:?}", entry.name)).collect();
    let cause = format!(
        "the PKI in {} has revoked {} ({}) that the server does not know as revoked",
        inspection.pki.as_ref()?.display(),
        counted(missing.len(), "certificate"),
        some_of(names),
    );
    Some(VpnFinding::fault(FindingName::PkiRevocationsMissing, cause, side.new_crl_remedy()))
}

/// Removes the leading zero that DER adds to keep a number positive.
fn without_zeros(mut serial: &[u8]) -> &[u8] {
    while let [0, rest @ ..] = serial {
        serial = rest;
    }
    serial
}

/// Reports a `crl-verify` line that has no effect, because OpenVPN uses only the last line. That is
/// a fault if revocations are lost by it.
fn overridden_line(side: &ServerSide<'_>) -> Option<VpnFinding> {
    let last = side.server.crl.as_ref()?;
    let overridden = side.server.overridden_crls.iter();
    let places: Vec<_> = overridden
        .filter(|line| !is_same_source(&line.value, &last.value))
        .map(|line| line.place.to_string())
        .collect();
    if places.is_empty() {
        return None;
    }

    let name = FindingName::CrlVerifyOverridden;
    let cause = format!(
        "OpenVPN uses only the last `crl-verify`, at {}, and ignores {}",
        last.place,
        some_of(places)
    );
    let remedy = "keep only the line whose file gets the PKI's CRL, and restart the server; \
                  running `jeton setup` again removes a line that it has added";
    let ignored = Crl::decode(&side.inspection.ignored_crls);
    if has_unknown_crls(side) || !ignored.iter().any(|crl| is_lost(crl, &side.crls)) {
        return Some(VpnFinding::warning(name, cause, remedy));
    }
    let cause = format!("{cause}, so certificates that are revoked there still connect");
    Some(VpnFinding::fault(name, cause, remedy))
}

fn is_same_source(one: &CrlVerify, other: &CrlVerify) -> bool {
    match (one, other) {
        (CrlVerify::File(one), CrlVerify::File(other)) => one == other || is_same_file(one, other),
        _ => one == other,
    }
}

/// Returns `true` if `ignored` has a revocation that the `used` CRLs of its CA lack. A newer CRL
/// replaces an older CRL, whatever it lists.
fn is_lost(ignored: &Crl, used: &[Crl]) -> bool {
    let same_ca: Vec<_> = used.iter().filter(|crl| crl.issuer() == ignored.issuer()).collect();
    if same_ca.iter().any(|crl| crl.this_update() > ignored.this_update()) {
        return false;
    }
    let listed: HashSet<_> = same_ca.into_iter().flat_map(Crl::serials).collect();
    ignored.serials().any(|serial| !listed.contains(serial))
}
