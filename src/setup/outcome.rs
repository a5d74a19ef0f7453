//! What a run of `jeton setup` has proved, and what it leaves to the administrator. Pure.

use jeton_openvpn::findings::FindingName;

use crate::diagnose::doctor::{CheckResult, DoctorCheck};

const LINKS: &str = "links";
const HANDSHAKE: &str = "handshake";
const REMOTE: &str = "remote";
const REVOCATION: &str = "revocation";

/// Maximum number of lines in the last paragraph of a run.
const LAST_LINES_MAX: usize = 5;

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
    /// Whether the ACME server has reached the public URL during this run, for a trusted certificate.
    pub(super) is_url_validated: bool,
    /// How to send new profiles, if this run has changed their address.
    pub(super) renewal_advice: Option<String>,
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

    /// Returns `true` for a check that would have needed a new device or a new HTTPS certificate.
    fn is_spared(&self, check: &DoctorCheck) -> bool {
        let needs_device = self.issues && [HANDSHAKE, REVOCATION].contains(&check.name);
        self.is_passive
            && check.result == CheckResult::NotTested
            && (needs_device || check.name == LINKS)
    }

    fn has_spared_checks(&self) -> bool {
        self.checks.iter().any(|check| self.is_spared(check))
    }

    /// Returns `true` if `check` is no reason for doubt. Many routers do not loop connections back, so
    /// the ACME server's visit stands in for a request from this machine.
    fn is_settled(&self, check: &DoctorCheck) -> bool {
        match check.result {
            CheckResult::Ok => true,
            CheckResult::NotTested => {
                self.is_spared(check) || check.name == LINKS && self.is_url_validated
            }
            CheckResult::Warning | CheckResult::Fault => false,
        }
    }

    /// Returns `true` if the links were checked without success.
    pub(super) fn doubts_links(&self) -> bool {
        self.checks.iter().any(|check| check.name == LINKS && !self.is_settled(check))
    }

    /// Returns the paragraphs for the administrator, with the required ones nearest to the result.
    pub(super) fn tasks(&self) -> Vec<String> {
        self.later.iter().chain(&self.left).chain(&self.renewal_advice).cloned().collect()
    }

    /// Returns the text above the [`result`](Self::result). Long instructions stand apart, so that the
    /// last paragraph stays short.
    pub(crate) fn instructions(&self) -> Option<String> {
        let tasks = self.tasks();
        let lines = tasks.iter().flat_map(|task| task.lines()).count();
        match lines {
            0 => None,
            _ if lines + self.result().lines().count() <= LAST_LINES_MAX => Some(tasks.join("\n")),
            _ => Some(tasks.join("\n\n") + "\n"),
        }
    }

    /// Returns the last lines of a run without errors.
    pub(crate) fn result(&self) -> String {
        let unproven = self.unproven().join(", or that ");
        let lead = if !self.left.is_empty() {
            "Setup is not finished. After the steps above, send a link"
        } else if self.checks.iter().any(is_sign_of_failure) {
            "Setup is not finished. Fix the warnings above, and then send a link"
        } else if !unproven.is_empty() {
            let place = if self.doubts_links() { "from outside your network" } else { "yourself" };
            &format!("jeton could not confirm that {unproven}.\nTry it {place}")
        } else if self.has_spared_checks() {
            "This run changed nothing, so it did not test a link. `jeton doctor` does that.\nSend a link"
        } else {
            "Ready. Send a link"
        };
        let pages =
            self.admin_link.as_ref().map(|command| format!("Open the admin pages: {command}\n"));
        format!("{lead}: {}\n{}", self.mint, pages.unwrap_or_default())
    }

    fn is_kept(&self, promise: Promise) -> bool {
        if self.impossible.contains(&promise) {
            return false;
        }
        let Some(name) = self.proof(promise) else { return true };
        let mut own = self.checks.iter().filter(|check| check.name == name).peekable();
        (own.peek().is_some() || (name == REVOCATION && self.is_passive))
            && own.all(|check| self.is_settled(check))
    }

    /// Returns what has to work, and is not known to. A block cannot be tested before a profile
    /// connects, so that gap is not named twice.
    fn unproven(&self) -> Vec<&'static str> {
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
            CheckResult::NotTested => !self.is_settled(check) && is_needed(check.name),
            CheckResult::Warning if check.name == FindingName::DevicesOutdated.as_str() => {
                self.renewal_advice.is_none()
            }
            CheckResult::Warning | CheckResult::Fault => true,
        };
        self.checks.iter().filter(is_remarkable).cloned().collect()
    }
}

/// Returns `true` if `check` suggests that links fail, or that profiles do not lead to the server.
fn is_sign_of_failure(check: &DoctorCheck) -> bool {
    check.is_obstacle || check.name == REMOTE && check.result == CheckResult::Warning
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
            assert_eq!(outcome.has_spared_checks(), outcome.is_passive);
        }
    }

    fn at_home(links: CheckResult, is_url_validated: bool) -> SetupOutcome {
        let checks = [(LINKS, links), (HANDSHAKE, Ok), (REMOTE, NotTested), (REVOCATION, Ok)];
        SetupOutcome { is_url_validated, admin_link: Some("admin".to_owned()), ..outcome(&checks) }
    }

    fn with_warning(name: &'static str, is_obstacle: bool) -> SetupOutcome {
        let mut outcome = at_home(NotTested, true);
        outcome.checks.push(DoctorCheck { is_obstacle, ..DoctorCheck::new(Warning, name, "") });
        outcome
    }

    #[test]
    fn ready_needs_evidence_and_no_sign_to_the_contrary() {
        let task = || vec!["task".to_owned()];
        // The result is the start of the text, and the number of checks to show.
        for (outcome, start, shown) in [
            (at_home(Ok, false), "Ready.", 0),
            (at_home(NotTested, true), "Ready.", 0),
            (at_home(NotTested, false), "jeton could not confirm", 1),
            (at_home(Warning, true), "jeton could not confirm", 1),
            (SetupOutcome { is_passive: true, ..at_home(NotTested, false) }, "This run changed", 0),
            (with_warning("devices-outdated", false), "Ready.", 1),
            (
                SetupOutcome {
                    renewal_advice: task().pop(),
                    ..with_warning("devices-outdated", false)
                },
                "Ready.",
                0,
            ),
            (with_warning("service", true), "Setup is not", 1),
            (with_warning(REMOTE, false), "Setup is not", 1),
            (SetupOutcome { left: task(), ..at_home(Ok, true) }, "Setup is not", 0),
            (SetupOutcome { later: task(), ..at_home(Ok, true) }, "Ready.", 0),
        ] {
            assert!(outcome.result().starts_with(start), "{:?}", outcome.checks);
            assert_eq!(outcome.remarkable().len(), shown, "{:?}", outcome.checks);
            assert_eq!(outcome.doubts_links(), start.ends_with("confirm"));
        }
    }

    #[test]
    fn the_last_paragraph_has_at_most_five_lines() {
        assert_eq!(at_home(Ok, false).instructions(), None);
        for (task, expected) in [("b\nc", "a\nb\nc"), ("b\nc\nd", "a\n\nb\nc\nd\n")] {
            let (later, left) = (vec!["a".to_owned()], vec![task.to_owned()]);
            let outcome = SetupOutcome { later, left, ..at_home(Ok, false) };
            assert_eq!(
                (outcome.instructions().unwrap().as_str(), outcome.result().lines().count()),
                (expected, 2)
            );
        }
    }
}
