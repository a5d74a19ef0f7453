//! Finds revocations that the administrator has made, but that do not reach the server.

use std::collections::BTreeSet;

use jeton_core::profile::PkiLayout;
use jeton_core::text::{counted, shell};
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{CaCrls, Crl};

use crate::findings::cas::server_trust::{ServerPki, ServerTrust};
use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::{Calendar, ServerSide, is_same_file, some_of};
use crate::findings::reading::dropped::DroppedRevocation;
use crate::findings::reading::inspection::FileObstacle;
use crate::findings::reading::pki_inspection::PkiInspection;
use crate::pki::install_crl;
use crate::server::CrlVerify;

pub(in crate::findings) fn findings(
    side: &ServerSide<'_>,
    trust: &ServerTrust,
    calendar: &Calendar,
) -> Vec<VpnFinding> {
    if side.server.login.ignores_certificates {
        return Vec::new();
    }
    let mut found = Vec::new();
    // `crl-unreadable` is the one problem of a server that cannot reach its file.
    let inspection = side.inspection;
    let is_out_of_reach = matches!(inspection.crl_obstacle, Some(FileObstacle::Closed(_)))
        && !inspection.is_crl_file_closed();
    if !has_unknown_crls(side) && !is_out_of_reach {
        found.extend(trust.pkis().filter_map(|pki| missing_from_crl(side, pki, calendar)));
        found.extend(inspection.pkis().filter_map(|pki| dropped_from_crl(side, pki, calendar)));
    }
    found.extend(overridden_line(side, calendar.now));
    found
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

/// Reports the unexpired certificates that the index of `pki` has as revoked, and the server does not.
fn missing_from_crl(
    side: &ServerSide<'_>,
    pki: &ServerPki,
    calendar: &Calendar,
) -> Option<VpnFinding> {
    let missing: Vec<_> =
        pki.unenforced.iter().filter(|row| !calendar.is_past(row.not_after)).collect();
    if missing.is_empty() {
        return None;
    }

    let names: BTreeSet<_> = missing.iter().map(|entry| format!("{:?}", entry.name)).collect();
    let cause = format!(
        "the PKI in {} has revoked {} ({}) that the server does not know as revoked",
        pki.dir.display(),
        counted(missing.len(), "certificate"),
        some_of(names),
    );
    let remedy = side.new_crl_remedy_in(side.inspection.pkis().find(|it| it.dir == pki.dir));
    Some(VpnFinding::fault(FindingName::PkiRevocationsMissing, cause, remedy))
}

/// Reports the unexpired certificates that neither the server's CRL nor `pki` revokes any more. That
/// is only a warning if jeton knows of none that it is still valid.
fn dropped_from_crl(
    side: &ServerSide<'_>,
    pki: &PkiInspection,
    calendar: &Calendar,
) -> Option<VpnFinding> {
    let mut names = Vec::new();
    let mut has_valid = false;
    for DroppedRevocation { serial, certificate } in &pki.dropped {
        match certificate {
            Some((_, expiry)) if calendar.is_past(*expiry) => continue,
            Some((name, _)) => names.push(format!("{serial} of {name:?}")),
            None => names.push(serial.to_string()),
        }
        has_valid |= certificate.is_some();
    }
    if names.is_empty() {
        return None;
    }

    let cause = format!(
        "the server's CRL has lost {} that an earlier CRL had: {}",
        counted(names.len(), "revocation"),
        some_of(names)
    );
    let crl = shell::path(&PkiLayout::new(&pki.dir).crl());
    let remedy = format!(
        "if {} is an old copy, install the CRL of the original; otherwise run `jeton device revoke \
         SERIAL` for each, or put the revoked rows back into index.txt and install a new CRL. \
         If those certificates have expired or may connect again, run `{} --drop-revocations`",
        pki.dir.display(),
        install_crl(&side.server.file, &crl)
    );
    let finding = VpnFinding::fault(FindingName::PkiRevocationsMissing, cause, remedy);
    Some(if has_valid { finding } else { finding.into_warning() })
}

/// Reports a `crl-verify` line that has no effect, because OpenVPN uses only the last line. That is
/// a fault if revocations are lost by it.
fn overridden_line(side: &ServerSide<'_>, now: UnixSeconds) -> Option<VpnFinding> {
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
    if has_unknown_crls(side) || !ignored.iter().any(|crl| is_lost(crl, &side.crls, now)) {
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
fn is_lost(ignored: &Crl, used: &[Crl], now: UnixSeconds) -> bool {
    let of_ca = || used.iter().filter(|crl| crl.has_same_ca(ignored, &[]));
    let with_ignored = CaCrls::new(of_ca().chain([ignored]), now).listed();
    !with_ignored.is_subset(&CaCrls::new(of_ca(), now).listed())
}
