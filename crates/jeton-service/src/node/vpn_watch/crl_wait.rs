//! Holds back the error about a revocation that is still on its way into the CRL.
//!
//! Both jeton and easy-rsa write the PKI's index first, so a comparison in between finds the
//! revocation missing from the server's CRL.

use std::time::Duration;

use jeton_openvpn::findings::{FindingName, VpnFinding};
use tokio::time::Instant;

/// How long a revocation gets to move from the index to the CRL.
const WAIT: Duration = Duration::from_secs(3);

/// How many waits may follow each other, because further certificates are being revoked.
const ROUNDS_MAX: usize = 3;

#[derive(Debug, Default)]
pub(super) struct CrlWait {
    /// `None` unless findings are being held back.
    deadline: Option<Instant>,
    /// The findings that started the current round.
    awaited: Vec<VpnFinding>,
    rounds: usize,
}

impl CrlWait {
    /// Returns the time until the comparison must be repeated, if findings are being held back.
    pub(super) fn time_left(&self, now: Instant) -> Option<Duration> {
        self.deadline.map(|deadline| deadline.saturating_duration_since(now))
    }

    /// Returns `true` if the findings that were just `found` must not replace the `published` ones yet.
    pub(super) fn holds_back(
        &mut self,
        published: &[VpnFinding],
        found: &[VpnFinding],
        now: Instant,
    ) -> bool {
        let missing: Vec<_> = found
            .iter()
            .filter(|finding| finding.name == FindingName::PkiRevocationsMissing)
            .filter(|finding| !published.contains(finding))
            .cloned()
            .collect();
        if !missing.is_empty() {
            if self.deadline.is_some_and(|deadline| now < deadline) {
                return true;
            }
            // The same revocations after a whole round are really missing.
            if missing != self.awaited && self.rounds < ROUNDS_MAX {
                *self =
                    Self { deadline: Some(now + WAIT), awaited: missing, rounds: self.rounds + 1 };
                return true;
            }
        }
        *self = Self::default();
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns one finding for each letter, which stands for a revoked certificate.
    fn missing(certificates: &str) -> Vec<VpnFinding> {
        let finding =
            |name: char| VpnFinding::fault(FindingName::PkiRevocationsMissing, name, "remedy");
        certificates.chars().map(finding).collect()
    }

    #[test]
    fn a_new_missing_revocation_is_held_back_for_three_seconds() {
        // Each comparison has its second, what it finds missing, and whether that is held back.
        for (published, comparisons) in [
            ("", &[(0, "a", true), (2, "a", true), (3, "a", false)][..]),
            ("", &[(0, "a", true), (1, "", false), (9, "a", true)]),
            ("a", &[(0, "a", false), (1, "b", true), (2, "a", false)]),
            (
                "",
                &[(0, "a", true), (3, "b", true), (6, "c", true), (8, "d", true), (9, "d", false)],
            ),
        ] {
            let (mut wait, began) = (CrlWait::default(), Instant::now());
            for (second, found, is_held) in comparisons {
                let now = began + Duration::from_secs(*second);
                assert_eq!(wait.holds_back(&missing(published), &missing(found), now), *is_held);
                assert_eq!(wait.time_left(now).is_some(), *is_held, "{comparisons:?}");
            }
        }
    }
}
