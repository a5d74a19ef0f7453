//! Checks that a server refuses revoked devices.

use std::collections::BTreeSet;
use std::path::Path;

use jeton_core::os::file_version::FileStamp;
use jeton_core::os::input;
use jeton_core::x509::{CaCrls, Certificate, Crl};

use super::gate::{self, REVOKED_DEVICES_CONNECT};
use super::permissions::let_enter;
use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::{Calendar, ServerSide, is_same_file};
use crate::findings::reading::inspection::{FileObstacle, ServerInspection};
use crate::server::CrlVerify;

/// How many seconds a new CRL gets to reach the server's file.
const COPIED_WITHIN_S: u64 = 5;

/// What a server recognizes a revoked device by.
#[derive(Clone, Copy, Debug)]
pub enum RevocationMethod<'a> {
    /// The device's certificate is in the CRL of jeton's CA.
    Certificates,
    /// The gate refuses the device's TLS key. `rules` is the file that the node writes, if any.
    Keys { rules: Option<&'a Path> },
}

/// Returns why a server would accept a revoked device even after jeton has written its files.
pub fn check_revocation(
    inspection: &ServerInspection,
    method: RevocationMethod<'_>,
) -> Vec<VpnFinding> {
    let found = match method {
        RevocationMethod::Certificates => {
            crl_verify_missing(inspection).or_else(|| unreadable(inspection))
        }
        RevocationMethod::Keys { rules } => gate::check(inspection, rules),
    };
    found.map(|finding| finding.at(&inspection.server.file)).into_iter().collect()
}

fn crl_verify_missing(inspection: &ServerInspection) -> Option<VpnFinding> {
    const THEN: &str = "put the PKI's CRL into that file with `jeton crl install`, and restart the \
                        server";
    let server = &inspection.server;
    let fault = |cause: &str, remedy: String| {
        let cause = format!("{cause}, {REVOKED_DEVICES_CONNECT}");
        Some(VpnFinding::fault(FindingName::CrlVerifyMissing, cause, remedy))
    };

    if server.login.ignores_certificates
        && let Some(place) = &server.login.certificate_optional
    {
        return fault(
            "the server asks for no certificate",
            format!(
                "first send everyone a new link, because this change locks out all existing \
                 profiles without a certificate: write `verify-client-cert require` at {place}, \
                 and restart the server"
            ),
        );
    }

    // Each time OpenVPN loads the file of `crl-verify`, it forgets the CRLs of `capath`.
    if let Some(dir) = &server.ca_directory
        && matches!(
            server.crl.as_ref().map(|line| &line.value),
            None | Some(CrlVerify::Directory(_))
        )
        && inspection.crls.as_ref().is_some_and(|crls| !crls.is_empty())
    {
        return fault(
            "the server takes its CRLs from `capath`, which jeton does not write",
            format!(
                "first move all CRLs from {} into one file, and publish later CRLs there, because \
                 OpenVPN forgets the CRLs of `capath` once it has such a file. Only then name that \
                 file with `crl-verify`, and restart the server",
                dir.value.display()
            ),
        );
    }

    let Some(line) = &server.crl else {
        return fault(
            "the server has no `crl-verify`",
            format!("add `crl-verify crl.pem` to {}, {THEN}", server.file.display()),
        );
    };
    let form = match line.value {
        CrlVerify::File(_) => return None,
        CrlVerify::Directory(_) => "a directory",
        CrlVerify::Inline(_) => "an inline block",
    };
    fault(
        &format!("the server's `crl-verify` is {form}, which jeton does not write"),
        inspection
            .before_new_crl_line(format!("write `crl-verify crl.pem` at {}, {THEN}", line.place)),
    )
}

/// Returns why the server cannot read the file of `crl-verify`.
pub(in crate::findings) fn unreadable(inspection: &ServerInspection) -> Option<VpnFinding> {
    let server = &inspection.server;
    let file = server.crl_file()?.display();
    let FileObstacle::Closed(place) = inspection.crl_obstacle.as_ref()? else {
        let cause = format!(
            "{file} does not exist, so the server learns of no revocation, and does not start again"
        );
        let remedy = ServerSide::new(inspection).new_crl_remedy();
        return Some(VpnFinding::fault(FindingName::CrlUnreadable, cause, remedy));
    };

    let user = &server.user.as_ref()?.value;
    let effect = match (inspection.is_crl_file_closed(), inspection.is_crl_newer) {
        (false, _) => "learns of no revocation",
        (true, false) => "refuses every client once the file changes",
        (true, true) => "now refuses every client that connects",
    };
    let cause = format!("the server's user {user} cannot read {file}, so the server {effect}");
    Some(VpnFinding::fault(FindingName::CrlUnreadable, cause, access_remedy(inspection, place)))
}

/// Returns how the server gets access to its CRL, which the closed `place` keeps from it.
fn access_remedy(inspection: &ServerInspection, place: &Path) -> String {
    if !inspection.is_crl_file_closed() {
        return let_enter(&inspection.server, place);
    }
    "start the service jeton-enforce, which makes the file readable. If it is running, replace the \
     file with a copy that contains only the CRL: jeton changes no file with other content or with \
     a second link"
        .to_owned()
}

/// Reports a server whose file lacks revocations that the node has put into the file `written`.
pub(in crate::findings) fn crl_not_copied(
    side: &ServerSide<'_>,
    ca: &Certificate,
    written: &Path,
    calendar: &Calendar,
) -> Option<VpnFinding> {
    let server_file = side.server.crl_file()?;
    if side.inspection.crls.is_none() || is_same_file(server_file, written) {
        return None;
    }

    let written_at = FileStamp::new(written).changed_at()?;
    let pem = input::regular_or_linked(written, input::LIST_MAX).ok()?;
    let written_crls: Vec<_> = Crl::parse_pem(&pem).flatten().collect();
    let revoked = CaCrls::naming(ca, &written_crls, calendar.now).in_effect()?.revoked();
    let copies = CaCrls::naming(ca, &side.crls, calendar.now);
    let is_copied = copies.in_effect().is_some()
        && revoked.collect::<BTreeSet<_>>().is_subset(&copies.certainly_revoked());
    if is_copied || !calendar.is_past(written_at.plus(COPIED_WITHIN_S)) {
        return None;
    }

    let cause = format!(
        "jeton's CRL is in {}, but the server reads {}, {REVOKED_DEVICES_CONNECT}",
        written.display(),
        server_file.display()
    );
    let remedy = "start `jeton enforce`; with the packages: `systemctl enable --now jeton-enforce`";
    Some(VpnFinding::fault(FindingName::CrlFileDiffers, cause, remedy))
}
