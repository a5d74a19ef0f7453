//! What can still connect after `jeton revoke`.

use std::path::Path;
use std::slice;
use std::time::Instant;

use jeton_api::json::revocations::{NewRevocation, RevocationInfo, RevokeKey, RevokeToken};
use jeton_core::keyring::Keyring;
use jeton_core::problem::Problem;
use jeton_core::text::shell;
use jeton_core::token::{KeyPurpose, TrustedKeys as _, UserName};

use crate::cli::terminal::output;
use crate::client::AdminClient;
use crate::client::blocks::ways_in;

/// Returns `false` if no revoked link can have given a profile: it is unused, unknown, or for the
/// admin pages.
pub(super) fn may_have_devices(
    done: &[(&NewRevocation, RevocationInfo)],
    node: &AdminClient,
    trusted: &Path,
) -> bool {
    if done.iter().all(|(_, info)| info.matched == Some(false)) {
        return false;
    }
    match done {
        [(NewRevocation::Token(RevokeToken { token, .. }), _)] => {
            let link = node.token(*token).ok().flatten();
            link.is_none_or(|link| link.used > 0 || link.uses.is_none())
        }
        [(NewRevocation::Key(RevokeKey { key, .. }), _)] => !Keyring::load(trusted)
            .is_ok_and(|keys| keys.find(*key).is_some_and(|key| key.purpose == KeyPurpose::Admin)),
        _ => true,
    }
}

pub(super) fn devices_remark(user: Option<&UserName>, has_appliance: Option<bool>) -> String {
    let remedy = match (has_appliance, user) {
        (Some(true), _) => ", until you revoke it at your VPN server.".to_owned(),
        (Some(false), Some(user)) => {
            format!(". To revoke them too: jeton user block {}", shell::operand(user.as_str()))
        }
        (Some(false), None) => ". To revoke them too: repeat this with --downloads".to_owned(),
        // Either advice may be wrong.
        (None, _) => ".".to_owned(),
    };
    format!("Devices that have a profile still connect{remedy}")
}

/// Names the ways in that `user` keeps. An error of the node is ignored: the revocation is done.
pub(super) fn report_other_ways(node: &AdminClient, user: &UserName) {
    let users = ways_in(node, slice::from_ref(user), Instant::now()).unwrap_or_default();
    for way in users.into_iter().flat_map(|access| access.open_ways) {
        let warning = Problem::warning(format!("{user} can still connect: {}", way.cause));
        output::report(&warning.with_remedy(way.remedy));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggests_a_command_for_the_devices_only_if_the_node_can_revoke_them() {
        let alice = "alice".parse().unwrap();
        for (has_appliance, suggests) in [(Some(false), true), (Some(true), false), (None, false)] {
            let remark = devices_remark(Some(&alice), has_appliance);
            assert_eq!(remark.contains("jeton user block alice"), suggests, "{remark}");
            assert_eq!(devices_remark(None, has_appliance).contains("--downloads"), suggests);
        }
    }
}
