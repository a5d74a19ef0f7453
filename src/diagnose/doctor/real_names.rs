//! Finds out whether a server that refuses the reserved name refuses every new device.
//!
//! A `tls-verify` script may admit only listed names, which is fine. It may also limit the depth of
//! the chain, or look up the serial number, and then no device of jeton connects.

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::profile::{Download, DownloadName, UseNumber};
use jeton_core::token::{KeyId, Nonce, ProfileKind, UserName};
use jeton_ledger::TimeRange;
use jeton_openvpn::findings::Sampling;
use jeton_openvpn::probe::Probe;
use jeton_redeem::issuing::ProbeCertificate;
use jeton_service::node::config::{Config, source};
use jeton_service::node::opening;
use jeton_service::node::vpn_watch::examine_source;

use crate::client::AdminClient;

/// The most users whose names are tried.
const USERS_MAX: usize = 7;

/// Tried as well, because a script may fail at the blanks in the reserved name.
const ORDINARY_NAME: &str = "jeton-doctor";

/// Returns test devices with the names of some users, or `None` if this machine cannot sign them.
/// Their keys never leave this process and its test clients.
pub(super) fn probes(config: &Config, node: &AdminClient) -> Option<Vec<Probe>> {
    let now = SystemClock.now();
    let issuer = opening::issuer(config).ok()??;
    let source = source::open(config.profiles.as_ref()?).ok()?;
    let curve = examine_source(config, Ok(source.as_ref()), Sampling::HEALTH, now).curve;

    let reserved = UserName::doctor();
    let download = Download {
        name: DownloadName { token: Nonce([0; 16]), number: UseNumber::Counted(1) },
        key_id: KeyId([0; 4]),
        kind: ProfileKind::UserLocked,
        user: &reserved,
        at: now,
    };
    let profile = source.load(&reserved, download.kind, now).ok()?;

    let make = |user: &str| {
        let suffix = if issuer.duplicate_cn { "" } else { ".00000000" };
        let time = TimeRange { earliest: now, latest: now };
        let signed = ProbeCertificate::sign(&issuer, &[user, suffix].concat(), curve, time).ok()?;
        let profile = profile.for_download(&download, Some(signed.as_issued()));
        Probe::from_download(profile.text().as_bytes()).ok()
    };
    let users = node.users().ok()?.users;
    let admitted = users.iter().filter(|info| !info.blocked);
    let names = admitted.map(|info| info.user.as_str()).take(USERS_MAX);
    Some(names.chain([ORDINARY_NAME]).filter_map(make).collect())
}
