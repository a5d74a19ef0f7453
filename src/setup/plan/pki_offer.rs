//! Offers `openvpn.revoke_in_pki` in the plan of a first `jeton setup`.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_service::enforce::pki::{check_can_revoke, needs_passphrase};

use crate::host::plan::{ChangeKind, NoteKind, PlanStep};
use crate::init::openvpn_server::FoundServer;

const SECTION: &str = "[openvpn]\n";
const SETTING: &str =
    "# Root revokes the certificates of blocked users in your PKI.\nrevoke_in_pki = true\n";

/// Returns the note that jeton will not revoke in `pki` because of `failure`.
pub(crate) fn refusal(pki: &Path, failure: &Failure) -> PlanStep {
    let text = format!(
        "jeton will not revoke certificates in your PKI: {}. `jeton user block` prints the \
         commands for that. If you remove the cause, set `revoke_in_pki = true` in [openvpn].",
        failure.reason()
    );
    PlanStep::new(NoteKind::NoRevokingInPki, text).about(pki.display())
}

/// Adds the setting to the configuration of `found` if it can work there, and returns its step.
/// Otherwise adds a remark, if the PKI lists certificates.
pub(crate) fn add_to(found: &mut FoundServer) -> Option<PlanStep> {
    if let Err(failure) = check_can_revoke(&found.pki, SystemClock.now()) {
        if found.pki.join("index.txt").exists() {
            found.remarks.add(refusal(&found.pki, &failure));
        }
        return None;
    }
    let start = found.section.find(SECTION)? + SECTION.len();
    found.section.insert_str(start, SETTING);
    let pki = found.pki.display();
    let limit =
        if needs_passphrase(&found.pki) { ", when root's commands get its passphrase" } else { "" };
    let text = format!(
        "let root revoke blocked users in {pki}{limit}\n  (`revoke_in_pki`, with backups in \
         jeton-revocations there; --no-revoke-in-pki declines)"
    );
    let brief = format!("let jeton revoke blocked users in {pki}{limit}");
    Some(PlanStep::new(ChangeKind::RevokeInPki, text).about(pki).briefly(brief))
}
