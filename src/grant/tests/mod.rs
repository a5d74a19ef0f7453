//! Grants to a user who owns no file. The owner of a file can set its ACL, so they need no root.

mod closing;
mod granting;
mod reach;

use std::path::Path;

use jeton_core::os::account::Account;
use jeton_core::os::acl::READ;

use crate::test_machine::Machine;

/// The user of the service.
pub(super) const SERVICE: u32 = 47_110;

pub(super) fn service() -> Account {
    Account { user: SERVICE, groups: Vec::new() }
}

fn can_read(machine: &Machine, name: &str) -> bool {
    assert!(machine.path(name).exists(), "{name}");
    service().obstacle(&machine.path(name), Path::new("/"), READ).is_none()
}
