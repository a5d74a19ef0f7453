//! The paths that earlier releases have. They stay so that programs keep compiling; their items are
//! internal. jeton itself uses none of them.

pub use jeton_core::os::{self, clock, disk_fault};
#[cfg(feature = "raft")]
pub use jeton_core::os::{file_access, random};
pub use jeton_core::text::{self, plain_text};
pub use jeton_ledger as ledger;
#[cfg(feature = "server")]
pub use {
    jeton_core::failure,
    jeton_service::activity::{self, metrics},
    jeton_service::certificates::{acme, ca, issuing},
    jeton_service::listeners::{admin, public},
    jeton_service::net::{self, tls},
    jeton_service::node::config,
    jeton_service::redeem::{self, cache},
    jeton_service::texts::qr,
    jeton_service::{mail, mint, sign_in},
};

/// The public listener, under its first name.
#[cfg(feature = "server")]
#[deprecated(since = "0.2.0", note = "use `jeton::public`, which is internal")]
pub mod http {
    pub use jeton_service::listeners::public::{
        PublicDoor, PublicLimits as Limits, RandomRequestIds, Rate, RedemptionLog, RequestIds,
        TrustedProxies, configure, run,
    };
}
