//! The modules that a release has at the top level besides `token`, `keyring` and `profile`. Their
//! items are internal and may change.
#![expect(unused_imports, reason = "only the paths are checked")]

#[cfg(feature = "server")]
use jeton::{
    activity, admin, ca, cache, cli, cluster, config, failure, issuing, metrics, mint, public, qr,
    redeem, tls,
};
use jeton::{clock, disk_fault, ledger, plain_text};
#[cfg(feature = "raft")]
use jeton::{file_access, random};

/// What 66f4961 has as `http`.
#[cfg(feature = "server")]
mod http {
    use jeton::http::{
        Limits, PublicDoor, RandomRequestIds, Rate, RedemptionLog, RequestIds, TrustedProxies,
        configure, run,
    };
}

/// What 0.2.0 added.
mod since_0_2 {
    #[cfg(feature = "server")]
    use jeton::{acme, mail, net};
    use jeton::{os, text};
}

/// What 0.3.0 added.
#[cfg(feature = "server")]
mod since_0_3 {
    use jeton::sign_in;
}

/// Internal items that 0.8.0 has under these names.
#[cfg(feature = "server")]
mod renamed_in_0_9 {
    use jeton::ledger::Topic;
    use jeton::os::processors::share;
    use jeton::plain_text::without_steering;
}
