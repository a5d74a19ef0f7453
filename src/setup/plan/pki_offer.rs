//! Offers `openvpn.revoke_in_pki` in the plan of a first `jeton setup`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jeton_access::enforce::pki::{check_can_revoke, needs_passphrase};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_openvpn::pki::{find_all, has_index};
use jeton_openvpn::server::VpnServer;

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
        if has_index(&found.pki) {
            found.remarks.add(refusal(&found.pki, &failure));
        }
        return None;
    }
    let start = found.section.find(SECTION)? + SECTION.len();
    found.section.insert_str(start, SETTING);
    let pki = found.pki.display();
    let limit =
        if needs_passphrase(&found.pki) { ", when root's commands get its passphrase" } else { "" };
    let others: String =
        other_pkis(found).iter().map(|dir| format!(", and in {}", dir.display())).collect();
    let text = format!(
        "let root revoke blocked users in {pki}{limit}{others}\n  (`revoke_in_pki`, with backups in \
         jeton-revocations there; --no-revoke-in-pki declines)"
    );
    let brief = format!("let jeton revoke blocked users in {pki}{limit}{others}");
    Some(PlanStep::new(ChangeKind::RevokeInPki, text).about(pki).briefly(brief))
}

/// Returns the further PKIs of the servers in which the setting lets root revoke.
fn other_pkis(found: &FoundServer) -> BTreeSet<PathBuf> {
    let servers = found.servers.iter().filter_map(|file| VpnServer::read(file).ok());
    let all = servers.flat_map(|server| find_all(&server, &[]));
    let mut others: BTreeSet<_> = all.filter_map(|pki| pki.canonicalize().ok()).collect();
    let named = found.pki.canonicalize().ok();
    others.retain(|pki| {
        Some(pki) != named.as_ref() && check_can_revoke(pki, SystemClock.now()).is_ok()
    });
    others
}
