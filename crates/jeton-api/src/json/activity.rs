//! The types of the events in the audit log and in the list of recent activity.

use std::str::FromStr;

use serde::{Deserialize, Serialize};
use thiserror::Error;

/// What happened, in one word.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum EventName {
    /// A link was looked at. Nothing was spent.
    Viewed,
    /// A profile was delivered.
    Delivered,
    /// A request got no profile.
    Refused,
    /// An operator changed something.
    Operation,
    /// A user signed in, or changed an own device.
    Account,
}

impl EventName {
    /// All event names.
    pub const ALL: [Self; 5] =
        [Self::Viewed, Self::Delivered, Self::Refused, Self::Operation, Self::Account];

    /// Returns the word.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Viewed => "viewed",
            Self::Delivered => "delivered",
            Self::Refused => "refused",
            Self::Operation => "operation",
            Self::Account => "account",
        }
    }
}

/// The error of parsing an event name.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
#[error("expected viewed, delivered, refused, operation or account")]
pub struct UnknownEvent;

impl FromStr for EventName {
    type Err = UnknownEvent;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        Self::ALL.into_iter().find(|event| event.as_str() == name).ok_or(UnknownEvent)
    }
}
