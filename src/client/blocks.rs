//! Blocks users, and asks for their ways in.

use std::time::Instant;

use jeton_core::token::{AdminRole, UserName};
use jeton_service::base::api::servers::WAIT_MAX_S;
use jeton_service::base::api::users::{BlockInfo, BlockList};
use jeton_service::base::api::ways_in::{
    DeviceRevocation, LastDayConfirmation, NewDeviceRevocation, USERS_MAX, UserAccess,
    UserAccessList, UserSelection,
};

use super::{AdminClient, ClientError};

/// Blocks `users`, and waits for nothing.
pub(crate) fn block(node: &AdminClient, users: &[UserName]) -> Result<Vec<BlockInfo>, ClientError> {
    let mut blocked = Vec::new();
    for part in users.chunks(USERS_MAX) {
        let selection = UserSelection { users: part.to_vec(), wait: 0 };
        match node.post::<BlockList>(AdminRole::Admin, "blocks", &selection) {
            Ok(list) => blocked.extend(list.users),
            // jeton 0.2.0 has only the route for one user. Any other refusal comes again there.
            Err(ClientError::Refused { .. }) => {
                for user in part {
                    blocked.push(node.block(user, true)?);
                }
            }
            Err(error) => return Err(error),
        }
    }
    Ok(blocked)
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
