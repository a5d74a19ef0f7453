//! The argument that says which device a command changes.

use crate::cli::pasted;

#[derive(clap::Args)]
pub(super) struct DeviceChoice {
    /// The device: its name in `jeton device list`, its serial number, or a common name that no
    /// other device has
    name: String,
}

impl DeviceChoice {
    pub(super) fn name(&self) -> &str {
        pasted::unmarked(&self.name)
    }
}
