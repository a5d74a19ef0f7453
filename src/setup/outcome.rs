//! What a run of `jeton setup` has proved, and what it leaves to the administrator. Pure.

use crate::diagnose::doctor::{CheckResult, DoctorCheck};

pub(super) const LINKS: &str = "links";
const HANDSHAKE: &str = "handshake";
const REVOCATION: &str = "revocation";

/// What has to work before `setup` says that jeton is ready.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Promise {
    LinksAreTrusted,
    ProfileConnects,
    BlockLocksOut,
    BlockDisconnects,
}

impl Promise {
    const ALL: [Self; 4] =
        [Self::LinksAreTrusted, Self::ProfileConnects, Self::BlockLocksOut, Self::BlockDisconnects];

    const fn text(self) -> &'static str {
        match self {
            Self::LinksAreTrusted => "recipients reach the links without a warning",
            Self::ProfileConnects => "a profile connects",
            Self::BlockLocksOut => {
                "a block locks a user out, which needs a CRL that jeton can sign"
            }
            Self::BlockDisconnects => "a block disconnects a user, which needs a management socket",
        }
    }
}

/// What a run has come to.
#[derive(Default)]
pub(crate) struct SetupOutcome {
    /// The checks of `jeton doctor`; none if it is too early for them.
    pub(crate) checks: Vec<DoctorCheck>,
    /// What the administrator has to do, in paragraphs.
    pub(crate) left: Vec<String>,
    /// What the administrator can do later, in paragraphs.
    pub(crate) later: Vec<String>,
    /// The command that mints a link.
    pub(crate) mint: String,
    /// The command that opens the admin pages, unless they are off.
    pub(crate) admin_link: Option<String>,
    /// The promises that the configuration of a server rules out.
    pub(super) impossible: Vec<Promise>,
    /// Whether each device gets a certificate, so that `jeton doctor` can make and revoke one.
    pub(super) issues: bool,
    /// Whether the run has changed nothing, and so has made no test device either.
    pub(super) is_passive: bool,
    /// Whether jeton has only exported profiles, so that it is responsible only for the links.
    pub(super) has_appliance: bool,
}

impl SetupOutcome {
    /// Returns the name of the checks that have to prove `promise`.
    const fn proof(&self, promise: Promise) -> Option<&'static str> {
        match promise {
            Promise::LinksAreTrusted => Some(LINKS),
            Promise::ProfileConnects if self.has_appliance => None,
            Promise::ProfileConnects => Some(HANDSHAKE),
            Promise::BlockLocksOut if self.issues => Some(REVOCATION),
            Promise::BlockLocksOut | Promise::BlockDisconnects => None,
        }
    }

    /// Returns `true` for a check that would have needed a new certificate.
    fn is_spared(&self, check: &DoctorCheck) -> bool {
        self.is_passive
            && self.issues
            && [HANDSHAKE, REVOCATION].contains(&check.name)
            && check.result == CheckResult::NotTested
    }

    /// Returns `true` if a handshake was left to `jeton doctor`.
    pub(crate) fn has_spared_handshake(&self) -> bool {
        self.checks.iter().any(|check| self.is_spared(check))
    }

    fn is_kept(&self, promise: Promise) -> bool {
        if self.impossible.contains(&promise) {
            return false;
        }
        let Some(name) = self.proof(promise) else { return true };
        let mut own = self.checks.iter().filter(|check| check.name == name).peekable();
        (own.peek().is_some() || (name == REVOCATION && self.is_passive))
            && own.all(|check| check.result == CheckResult::Ok || self.is_spared(check))
    }

    /// Returns what has to work, and is not known to. A block cannot be tested before a profile
    /// connects, so that gap is not named twice.
    pub(crate) fn unproven(&self) -> Vec<&'static str> {
        let connects = self.is_kept(Promise::ProfileConnects);
        let is_gap = |promise: &Promise| {
            let is_untestable = *promise == Promise::BlockLocksOut && !connects;
            self.impossible.contains(promise) || !(is_untestable || self.is_kept(*promise))
        };
        Promise::ALL.into_iter().filter(is_gap).map(Promise::text).collect()
    }

    /// Returns the checks to read: errors, warnings, and why a needed one was not made.
    pub(crate) fn remarkable(&self) -> Vec<DoctorCheck> {
        let is_needed =
            |name| Promise::ALL.iter().any(|promise| self.proof(*promise) == Some(name));
        let is_remarkable = |check: &&DoctorCheck| match check.result {
            CheckResult::Ok => false,
            CheckResult::NotTested => !self.is_spared(check) && is_needed(check.name),
            CheckResult::Warning | CheckResult::Fault => true,
        };
        self.checks.iter().filter(is_remarkable).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use CheckResult::{NotTested, Ok, Warning};
    use Promise::{BlockDisconnects, BlockLocksOut, LinksAreTrusted, ProfileConnects};

    use super::*;

    fn outcome(results: &[(&'static str, CheckResult)]) -> SetupOutcome {
        let checks =
            results.iter().map(|(name, result)| DoctorCheck::new(*result, name, "")).collect();
        SetupOutcome { checks, issues: true, ..SetupOutcome::default() }
    }

    #[test]
    fn is_ready_only_if_a_link_and_a_block_are_proved() {
        let [links, connects, revokes] = [(LINKS, Ok), (HANDSHAKE, Ok), (REVOCATION, Ok)];
        let passed = || outcome(&[links, connects, revokes, ("login", NotTested)]);
        let untested = || outcome(&[links, (HANDSHAKE, NotTested), (REVOCATION, NotTested)]);
        let unrevoked = || outcome(&[links, connects, (REVOCATION, NotTested)]);
        // The result is the gaps, and the number of checks to show.
        for (outcome, gaps, shown) in [
            (passed(), &[][..], 0),
            (outcome(&[]), &[LinksAreTrusted, ProfileConnects], 0),
            (outcome(&[(LINKS, Warning), connects, revokes]), &[LinksAreTrusted], 1),
            (outcome(&[links, connects, (HANDSHAKE, NotTested), revokes]), &[ProfileConnects], 1),
            (outcome(&[links, connects]), &[BlockLocksOut], 0),
            (unrevoked(), &[BlockLocksOut], 1),
            (SetupOutcome { has_appliance: true, issues: false, ..untested() }, &[], 0),
            (SetupOutcome { issues: false, ..unrevoked() }, &[], 0),
            (
                SetupOutcome { impossible: vec![BlockDisconnects], ..passed() },
                &[BlockDisconnects],
                0,
            ),
            (untested(), &[ProfileConnects], 2),
            (SetupOutcome { is_passive: true, ..untested() }, &[], 0),
        ] {
            let gaps: Vec<_> = gaps.iter().map(|gap| gap.text()).collect();
            assert_eq!((outcome.unproven(), outcome.remarkable().len()), (gaps, shown));
            assert_eq!(outcome.has_spared_handshake(), outcome.is_passive);
        }
    }
}
