//! Revokes a test device, and shows that the servers refuse it while they accept a later device.
//!
//! The doctor revokes everything of the reserved name, and not a single device. So all runs share
//! one rule in the ledger, and a link that was never used is revoked, too.

use std::thread;
use std::time::{Duration, Instant};

use jeton_api::json::revocations::NewRevocation;
use jeton_api::json::ways_in::FINISH_MOVE;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_openvpn::probe::Probe;
use jeton_openvpn::probe::routes::{self, ControlledAttempt, RevocationProof, VpnRoute, wait};

use super::check::CheckResult::{self, Fault, NotTested};
use super::check::DoctorCheck;
use super::connecting::Connecting;
use super::supply::Supply;
use crate::client::{AdminClient, confirmation};

pub(super) const NAME: &str = "revocation";

/// How long the servers may take to report a revocation. A CRL is signed a second after the revocation.
const WRITTEN_WITHIN: Duration = Duration::from_secs(6);

/// How long a server may go on accepting a revoked device. `jeton crl follow` reports nothing, and
/// fetches the CRL every two seconds.
const WAIT_UNSEEN: Duration = Duration::from_secs(4);

/// How long to wait for the confirmation of the last revocation.
const CONFIRMED_WITHIN: Duration = Duration::from_secs(2);

/// Revokes the links and devices of the reserved name. Returns the last second that this covers,
/// once it is over, and the position that the servers have to confirm.
fn revoke(node: &AdminClient) -> Result<(UnixSeconds, Option<u64>), Failure> {
    let info = node.revoke(&NewRevocation::user(UserName::doctor()).with_downloads())?;
    let until = info.issued_until.unwrap_or_else(|| SystemClock.now());
    wait(Duration::from_secs(2), || SystemClock.now() > until);
    Ok((until, info.position))
}

/// Revokes what a run has left. If the servers `follow` revocations, waits for them, so that the
/// run changes none of their files after it is over.
pub(super) fn clean_up(node: &AdminClient, follow: bool) -> Result<(), Failure> {
    let (_, position) = revoke(node)?;
    if follow && let Some(position) = position {
        // The devices are revoked, whether or not the node answers this.
        let _ = confirmation::wait(node, position, position, CONFIRMED_WITHIN);
    }
    Ok(())
}

/// Revokes `first`, and returns a check for each server that has accepted it in `connecting`.
pub(super) fn prove(
    node: &AdminClient,
    supply: &Supply<'_>,
    first: &Probe,
    connecting: &Connecting<'_>,
) -> Vec<DoctorCheck> {
    let began = Instant::now();
    let (until, position) = match revoke(node) {
        Ok(revoked) => revoked,
        Err(failure) => return vec![DoctorCheck::from_failure(Fault, NAME, &failure)],
    };
    if let Some(position) = position {
        // The handshakes decide, whatever the servers report.
        let _ = confirmation::wait(node, position, position, WRITTEN_WITHIN);
    }
    let control = match supply.next(SystemClock.now().max(until.plus(1))) {
        Ok(control) => control,
        Err(failed) => return vec![failed],
    };

    let main = connecting.passed();
    let others = connecting.other_passed().into_iter().map(|route| (route, Duration::ZERO));
    let all: Vec<_> = main.iter().copied().chain(others).collect();
    let mut checks = routes::at_once(&all, |(route, took)| {
        loop {
            let waited = began.elapsed();
            let attempt = route.attempt_with_control(first, &control, *took);
            if attempt.proof() != RevocationProof::Accepted || waited >= WAIT_UNSEEN {
                // Only another route can lead elsewhere, because a main one ends at a named server.
                let is_main = main.iter().any(|(main, _)| std::ptr::eq(*main, *route));
                return judge(route, &attempt, waited, !is_main && first.has_one_host());
            }
            thread::sleep(WAIT_UNSEEN.saturating_sub(began.elapsed()));
        }
    });

    let of_others = checks.split_off(main.len());
    if !checks.iter().any(DoctorCheck::is_fault) {
        checks.extend(of_others.into_iter().filter(DoctorCheck::is_fault));
    }
    checks
}

/// Returns the check for a server that was tried when the revocation was `waited` old. If the route
/// `is_only_host` of the profiles, it should have led to a server of this machine.
pub(super) fn judge(
    route: &VpnRoute<'_>,
    attempt: &ControlledAttempt,
    waited: Duration,
    is_only_host: bool,
) -> DoctorCheck {
    let say =
        |result, what: &str| DoctorCheck::new(result, NAME, format!("{}: {what}", route.label()));
    match attempt.proof() {
        RevocationProof::Accepted => {
            let what = format!("accepts a device {} s after it was revoked", waited.as_secs());
            say(Fault, &what).hint(if is_only_host {
                FINISH_MOVE
            } else {
                "run `jeton enforce` on the VPN server, and restart the server if its `crl-verify` \
                 or gate line is new"
            })
        }
        RevocationProof::Refused => {
            say(CheckResult::Ok, "refuses a revoked device, and accepts a new device")
        }
        RevocationProof::ControlFailed => {
            say(Fault, "refuses a new device after a revocation")
                .hint("see the server's log: it may be unable to read the new CRL, or be at `max-clients`")
        }
        RevocationProof::NotReached => say(NotTested, "the server is no longer reachable"),
    }
}
