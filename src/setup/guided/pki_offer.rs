//! Offers `openvpn.revoke_in_pki` in the plan of a first `jeton setup`.

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_service::enforce::pki::check_can_revoke_in;

use crate::setup::openvpn_server::FoundServer;

const SECTION: &str = "[openvpn]\n";
const SETTING: &str =
    "# Root revokes the installer's certificates of blocked users.\nrevoke_in_pki = true\n";

/// Adds the setting to the configuration of `found` if it can work there, and returns its step.
/// Otherwise adds a note that says why it cannot.
pub(super) fn add_to(found: &mut FoundServer, notes: &mut Vec<String>) -> Option<String> {
    if let Err(failure) = check_can_revoke_in(&found.pki, SystemClock.now()) {
        notes.push(format!(
            "jeton cannot revoke certificates in your PKI: {}.\n`jeton user block` prints the \
             commands instead. If you change that, set `revoke_in_pki = true` in [openvpn].",
            failure.reason()
        ));
        return None;
    }
    let start = found.section.find(SECTION)? + SECTION.len();
    found.section.insert_str(start, SETTING);
    Some(format!(
        "let root revoke blocked users in {}\n  (`revoke_in_pki`, with backups in \
         jeton-revocations there; --no-revoke-in-pki declines)",
        found.pki.display()
    ))
}
