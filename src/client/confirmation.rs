//! Waits until the VPN servers have confirmed what was revoked.

use std::time::{Duration, Instant};

use jeton_api::json::servers::{ServerConfirmation, ServerInfo, ServerState, WAIT_MAX_S};
use jeton_api::json::verdict::{VerdictList, VerdictQuery};
use jeton_api::json::ways_in::USERS_MAX;
use jeton_core::token::AdminRole;
use jeton_openvpn::probe::routes;

use super::{AdminClient, ClientError};

/// Returns the verdicts for a `query` of any length, once waiting would change nothing, or after `time`.
pub(crate) fn verdicts(
    node: &AdminClient,
    query: &VerdictQuery,
    time: Duration,
) -> Result<VerdictList, ClientError> {
    let empty = || VerdictQuery { since: query.since, ..VerdictQuery::default() };
    let mut parts = Vec::new();
    for users in query.users.chunks(USERS_MAX) {
        parts.push(VerdictQuery { users: users.to_vec(), ..empty() });
    }
    parts.extend(
        query.device.is_some().then(|| VerdictQuery { device: query.device.clone(), ..empty() }),
    );
    for revocations in query.revocations.chunks(USERS_MAX) {
        parts.push(VerdictQuery { revocations: revocations.to_vec(), ..empty() });
    }

    let began = Instant::now();
    let mut all = VerdictList::default();
    for mut part in parts {
        let list = loop {
            // Only a request that may wait looks at the tunnels.
            let left = time.saturating_sub(began.elapsed()).as_millis().div_ceil(1_000);
            let left = u32::try_from(left).unwrap_or(u32::MAX).max(u32::from(!time.is_zero()));
            part.wait = left.min(WAIT_MAX_S);
            let list: VerdictList = node.post(AdminRole::Operator, "verdicts", &part)?;
            if list.is_settled || part.wait == left {
                break list;
            }
        };
        all.verdicts.extend(list.verdicts);
        all.confirmation = list.confirmation;
    }
    Ok(all)
}

/// Returns what is in effect of the revocations from the position `first` to `last`, once waiting
/// would change nothing, or after `time`.
pub(crate) fn wait(
    node: &AdminClient,
    first: u64,
    last: u64,
    time: Duration,
) -> Result<ServerConfirmation, ClientError> {
    let began = Instant::now();
    loop {
        let left = time.saturating_sub(began.elapsed()).as_millis().div_ceil(1_000);
        let wait = left.min(WAIT_MAX_S.into());
        let confirmation: ServerConfirmation =
            node.get(&format!("servers?since={first}&position={last}&wait={wait}"))?;
        if confirmation.is_settled() || wait == left {
            return Ok(confirmation);
        }
    }
}

/// Waits up to `time` until the node has a current report on each of its own servers with these
/// `names`.
pub(crate) fn wait_for_reports(node: &AdminClient, names: &[String], time: Duration) {
    let is_awaited = |server: &ServerInfo| {
        names.contains(&server.label)
            && matches!(server.state, ServerState::Pending | ServerState::Silent)
    };
    // The node does not wait for a silent server, so this asks again.
    routes::wait(time, || {
        let answer = node.get::<ServerConfirmation>("servers?wait=1");
        answer.map_or(true, |answer| !answer.servers.iter().any(is_awaited))
    });
}
