//! A spend that is only worth counting while someone waits for the profile.

use std::fmt;

use crate::{DeviceSpend, Spend};

/// The client for which a use is spent.
pub trait Requester: fmt::Debug + Send + Sync {
    /// Returns `true` if the client no longer waits for its profile.
    fn has_left(&self) -> bool;
}

/// The use that a download spends.
#[derive(Clone, Debug)]
pub enum DownloadSpend {
    /// The profile has no certificate.
    Plain(Spend),
    /// The profile has a certificate, so the ledger also records its device.
    OnDevice(DeviceSpend),
}
