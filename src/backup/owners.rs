//! Users and groups by name, because their ids differ between machines.

use jeton_core::failure::Failure;
use jeton_core::os::account::names_and_ids;
use serde::{Deserialize, Serialize};

/// A user or a group of the machine that was backed up.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct NamedId {
    /// Empty if the id had no name, as with the user of a container.
    pub(super) name: String,
    pub(super) id: u32,
}

/// The users or the groups of this machine.
pub(super) struct IdTable {
    pub(super) noun: &'static str,
    pub(super) rows: Vec<(String, u32)>,
}

impl IdTable {
    pub(super) fn users() -> Self {
        Self { noun: "user", rows: names_and_ids("/etc/passwd") }
    }

    pub(super) fn groups() -> Self {
        Self { noun: "group", rows: names_and_ids("/etc/group") }
    }

    pub(super) fn name(&self, id: u32) -> NamedId {
        let row = self.rows.iter().find(|row| row.1 == id);
        NamedId { name: row.map(|row| row.0.clone()).unwrap_or_default(), id }
    }

    /// Returns the id on this machine. An id without a name becomes root's if an account has it here.
    pub(super) fn local_id(&self, NamedId { name, id }: &NamedId) -> Result<u32, Failure> {
        if name.is_empty() {
            return Ok(if self.name(*id).name.is_empty() { *id } else { 0 });
        }
        self.rows.iter().find(|row| row.0 == *name).map(|row| row.1).ok_or_else(|| {
            Failure::say(
                format!(
                    "the backup needs the {} {name}, which this machine does not have",
                    self.noun
                ),
                "nothing was changed. Run your OpenVPN install script and install jeton's package \
                 first, or create that account",
            )
        })
    }
}
