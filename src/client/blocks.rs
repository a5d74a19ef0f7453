//! Blocks users, and asks for their ways in.

use std::thread;
use std::time::{Duration, Instant};

use jeton_api::json::servers::WAIT_MAX_S;
use jeton_api::json::users::{BlockInfo, BlockList};
use jeton_api::json::ways_in::{
    DeviceRevocation, LastDayConfirmation, NewDeviceRevocation, USERS_MAX, UserAccess,
    UserAccessList, UserSelection,
};
use jeton_core::token::{AdminRole, UserName};

use super::{AdminClient, ClientError};

/// How long a cluster gets to elect a leader before a block is sent once more.
const ELECTION_PAUSE: Duration = Duration::from_secs(1);

/// Blocks `users`, and waits for no VPN server.
pub(crate) fn block(node: &AdminClient, users: &[UserName]) -> Result<Vec<BlockInfo>, ClientError> {
    let mut blocked = Vec::new();
    for part in users.chunks(USERS_MAX) {
        let selection = UserSelection { users: part.to_vec(), wait: 0 };
        blocked.extend(send_blocks(
            || Ok(node.post::<BlockList>(AdminRole::Admin, "blocks", &selection)?.users),
            ELECTION_PAUSE,
        )?);
    }
    Ok(blocked)
}

/// Sends blocks `together`, and once more after `pause` if the node is unavailable.
fn send_blocks<T>(
    together: impl Fn() -> Result<T, ClientError>,
    pause: Duration,
) -> Result<T, ClientError> {
    let result = together();
    if let Err(ClientError::Refused { status: 503, .. }) = result {
        thread::sleep(pause);
        return together();
    }
    result
}

/// Returns the ways in of `users` once none is about to close, or at `deadline`.
pub(crate) fn ways_in(
    node: &AdminClient,
    users: &[UserName],
    deadline: Instant,
) -> Result<Vec<UserAccess>, ClientError> {
    let mut all = Vec::new();
    for part in users.chunks(USERS_MAX) {
        let left = deadline.saturating_duration_since(Instant::now()).as_secs();
        let wait = u32::try_from(left).unwrap_or(WAIT_MAX_S).min(WAIT_MAX_S);
        let selection = UserSelection { users: part.to_vec(), wait };
        all.extend(node.post::<UserAccessList>(AdminRole::Viewer, "ways-in", &selection)?.users);
    }
    Ok(all)
}

/// Records the revocation of a device, and waits for nothing.
pub(crate) fn revoke_device(
    node: &AdminClient,
    name: &str,
) -> Result<DeviceRevocation, ClientError> {
    let revocation = NewDeviceRevocation { device: name.to_owned(), wait: 0 };
    node.post(AdminRole::Admin, "devices/revocations", &revocation)
}

/// Confirms the last days of `users`, and waits for nothing.
pub(crate) fn confirm_last_days(
    node: &AdminClient,
    users: &[UserName],
) -> Result<Vec<LastDayConfirmation>, ClientError> {
    let confirm = |part: &[UserName]| {
        let selection = UserSelection { users: part.to_vec(), wait: 0 };
        node.post(AdminRole::Admin, "last-days/confirmations", &selection)
    };
    users.chunks(USERS_MAX).map(confirm).collect()
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    #[test]
    fn repeats_a_block_once_if_the_node_is_unavailable() {
        for (statuses, expected) in [
            (&[200][..], Some("together")),
            (&[503, 200], Some("together")),
            (&[503, 503], None),
            (&[403], None),
        ] {
            let left = RefCell::new(statuses.iter().copied());
            let together = || match left.borrow_mut().next().unwrap() {
                200 => Ok("together"),
                status => Err(ClientError::Refused {
                    status,
                    message: String::new(),
                    hint: String::new(),
                }),
            };
            let sent = send_blocks(together, Duration::ZERO);
            assert_eq!(sent.ok(), expected, "{statuses:?}");
            assert_eq!(left.borrow_mut().next(), None, "{statuses:?}");
        }
    }
}
