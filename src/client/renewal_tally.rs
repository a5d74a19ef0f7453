//! Whom a renewal has missed. Pure.
//!
//! `device renew --all` cannot be resumed, because a repeat also renews the devices that the first
//! run has brought about. `--user` has the same effect within one user.

use std::collections::BTreeMap;

use jeton_core::token::UserName;
use jeton_service::api::renewals::{PlannedRenewal, RenewalObstacle, RenewalPlan};

/// Whether the user of a device has got its link or its reminder.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Reached {
    No,
    /// The email has failed in a way that does not rule out its arrival.
    Perhaps,
    Yes,
}

/// The devices of one plan, and how far a run has got with each.
pub(crate) struct RenewalTally {
    users: BTreeMap<UserName, BTreeMap<String, Reached>>,
}

/// What a run has left undone.
#[derive(Debug, Default, Eq, PartialEq)]
pub(crate) struct MissedRenewals<'a> {
    /// The users for whom `--user` does exactly what is missing.
    pub(crate) users: Vec<&'a UserName>,
    /// The other devices. `--user` could renew a new profile along with them.
    pub(crate) devices: Vec<&'a str>,
}

impl RenewalTally {
    /// Starts the tally of a `plan` that still has its skipped devices.
    pub(crate) fn new(plan: &RenewalPlan) -> Self {
        let mut tally = Self { users: BTreeMap::new() };
        for renewal in plan.devices.iter().chain(&plan.reminders) {
            let had_its_turn = matches!(
                renewal.skipped,
                Some(RenewalObstacle::LiveLink | RenewalObstacle::Reminded)
            );
            tally.note(renewal, if had_its_turn { Reached::Yes } else { Reached::No });
        }
        tally
    }

    pub(crate) fn note(&mut self, renewal: &PlannedRenewal, reached: Reached) {
        let devices = self.users.entry(renewal.user.clone()).or_default();
        devices.insert(renewal.device.clone(), reached);
    }

    /// Returns `true` if no device can get a successor, so that a repeat would do no harm.
    pub(crate) fn has_reached_nobody(&self) -> bool {
        self.users.values().all(is_untouched)
    }

    pub(crate) fn missed(&self) -> MissedRenewals<'_> {
        let mut missed = MissedRenewals::default();
        for (user, devices) in &self.users {
            if is_untouched(devices) {
                missed.users.push(user);
            } else {
                let left = devices.iter().filter(|(_, reached)| **reached != Reached::Yes);
                missed.devices.extend(left.map(|(device, _)| device.as_str()));
            }
        }
        missed
    }
}

impl MissedRenewals<'_> {
    pub(crate) const fn is_empty(&self) -> bool {
        self.users.is_empty() && self.devices.is_empty()
    }
}

fn is_untouched(devices: &BTreeMap<String, Reached>) -> bool {
    devices.values().all(|reached| *reached == Reached::No)
}

#[cfg(test)]
mod tests {
    use Reached::{No, Perhaps, Yes};
    use RenewalObstacle::{AutologinDenied, Idle, LiveLink, NoAddress, Reminded};
    use serde_json::json;

    use super::*;

    fn renewal(number: usize, skipped: Option<RenewalObstacle>) -> PlannedRenewal {
        let renewal = json!({
            "device": format!("ann.{number}"), "user": "ann", "label": "",
            "expires_at": "2030-01-01T00:00:00Z", "profile_type": "user-locked", "skipped": skipped,
        });
        serde_json::from_value(renewal).unwrap()
    }

    fn missed(tally: &RenewalTally) -> String {
        let MissedRenewals { users, devices } = tally.missed();
        Vec::from_iter(users.into_iter().map(UserName::as_str).chain(devices)).join(" ")
    }

    #[test]
    fn names_a_user_only_if_no_device_of_that_user_has_got_a_link() {
        for (results, expected) in [
            ([Yes, Yes], ""),
            ([No, No], "ann"),
            ([Yes, No], "ann.1"),
            ([Perhaps, No], "ann.0 ann.1"),
        ] {
            let mut tally = RenewalTally::new(&RenewalPlan::default());
            for (number, reached) in results.into_iter().enumerate() {
                tally.note(&renewal(number, None), reached);
            }
            assert_eq!(missed(&tally), expected, "{results:?}");
            assert_eq!(tally.has_reached_nobody(), expected == "ann", "{results:?}");
        }
    }

    #[test]
    fn a_skipped_device_is_missed_unless_an_earlier_run_has_reached_it() {
        for (skipped, expected) in [
            (NoAddress, "ann"),
            (Idle, "ann"),
            (AutologinDenied, "ann"),
            (LiveLink, ""),
            (Reminded, ""),
        ] {
            let renewal = renewal(0, Some(skipped));
            let plan = RenewalPlan { devices: vec![renewal], ..RenewalPlan::default() };
            assert_eq!(missed(&RenewalTally::new(&plan)), expected, "{skipped:?}");
        }
    }
}
