//! Offers `openvpn.revoke_in_pki` in the plan of a first `jeton setup`.

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_service::enforce::pki::can_revoke_in;

use crate::setup::openvpn_server::FoundServer;

const SECTION: &str = "[openvpn]\n";
const SETTING: &str =
    "# Root revokes the installer's certificates of blocked users.\nrevoke_in_pki = true\n";

/// Adds the setting to the configuration of `found` if it can work there, and returns its step.
pub(super) fn add_to(found: &mut FoundServer) -> Option<String> {
    if !can_revoke_in(&found.pki, SystemClock.now()) {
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
