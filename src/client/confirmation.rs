//! Waits until the VPN servers have confirmed what was revoked.

use std::time::{Duration, Instant};

use jeton_service::base::api::servers::{ServerConfirmation, WAIT_MAX_S};

use super::{AdminClient, ClientError};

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
