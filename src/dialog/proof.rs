//! What the checks at the end of `jeton setup` have proved. Pure.

use jeton_openvpn::findings::FindingName;

use crate::diagnose::doctor::{CheckResult, DoctorCheck};

const LINKS: &str = "links";
const HANDSHAKE: &str = "handshake";
const REMOTE: &str = "remote";
const REVOCATION: &str = "revocation";

/// What has to work before `setup` says that jeton is ready.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Promise {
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

/// The verdict of a run without errors.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum Ending {
    /// The administrator still has required tasks.
    TasksRemain,
    /// A warning suggests that links or profiles do not work.
    WarningsRemain,
    /// Nothing speaks against these promises, but they have no evidence.
    Unconfirmed(Vec<Promise>),
    /// The run has changed nothing, so it has spared the checks that need a test device.
    Untested,
    Ready,
}

/// The checks of a machine that `setup` has finished, and what they have to prove there.
#[derive(Default)]
pub(crate) struct SetupProof {
    /// The checks of `jeton doctor`; none if it is too early for them.
    pub(crate) checks: Vec<DoctorCheck>,
    /// The command that mints a link.
    pub(crate) mint: String,
    /// The command that opens the admin pages, unless they are off.
    pub(crate) admin_link: Option<String>,
    /// The promises that the configuration of a server rules out.
    pub(crate) impossible: Vec<Promise>,
    /// Whether each device gets a certificate, so that `jeton doctor` can make and revoke one.
    pub(crate) issues_certificates: bool,
    /// Whether the run has changed nothing, and so has made no test device either.
    pub(crate) is_passive: bool,
    /// Whether the ACME server has reached the public URL during this run, for a trusted certificate.
    pub(crate) is_url_validated: bool,
    /// Whether jeton has only exported profiles, so that it is responsible only for the links.
    pub(crate) has_appliance: bool,
}

impl SetupProof {
    /// Returns the name of the checks that have to prove `promise`.
    const fn proof(&self, promise: Promise) -> Option<&'static str> {
        match promise {
            Promise::LinksAreTrusted => Some(LINKS),
            Promise::ProfileConnects if self.has_appliance => None,
            Promise::ProfileConnects => Some(HANDSHAKE),
            Promise::BlockLocksOut if self.issues_certificates => Some(REVOCATION),
            Promise::BlockLocksOut | Promise::BlockDisconnects => None,
        }
    }

    /// Returns `true` for a check that would have needed a new device or a new HTTPS certificate.
    fn is_spared(&self, check: &DoctorCheck) -> bool {
        let needs_device =
            self.issues_certificates && [HANDSHAKE, REVOCATION].contains(&check.name);
        self.is_passive
            && check.result == CheckResult::NotTested
            && (needs_device || check.name == LINKS)
    }

    fn has_spared_checks(&self) -> bool {
        self.checks.iter().any(|check| self.is_spared(check))
    }

    /// Returns `true` if `check` is no reason for doubt. Many routers do not loop connections back, so
    /// the ACME server's visit stands in for a request from this machine.
    fn leaves_no_doubt(&self, check: &DoctorCheck) -> bool {
        match check.result {
            CheckResult::Ok => true,
            CheckResult::NotTested => {
                self.is_spared(check) || check.name == LINKS && self.is_url_validated
            }
            CheckResult::Warning | CheckResult::Fault => false,
        }
    }

    /// Returns `true` if the links were checked without success.
    pub(crate) fn doubts_links(&self) -> bool {
        self.checks.iter().any(|check| check.name == LINKS && !self.leaves_no_doubt(check))
    }

    /// Returns the verdict, given whether the administrator `has_required_tasks`.
    pub(super) fn ending(&self, has_required_tasks: bool) -> Ending {
        let unproven = self.unproven();
        if has_required_tasks {
            Ending::TasksRemain
        } else if self.checks.iter().any(is_sign_of_failure) {
            Ending::WarningsRemain
        } else if !unproven.is_empty() {
            Ending::Unconfirmed(unproven)
        } else if self.has_spared_checks() {
            Ending::Untested
        } else {
            Ending::Ready
        }
    }

    /// Returns the verdict in words, and the commands to go on with.
    pub(super) fn last_lines(&self, has_required_tasks: bool) -> String {
        let lead = match self.ending(has_required_tasks) {
            Ending::TasksRemain => "Setup is not finished. After the steps above, send a link",
            Ending::WarningsRemain => {
                "Setup is not finished. Fix the warnings above, and then send a link"
            }
            Ending::Unconfirmed(promises) => {
                let texts: Vec<_> = promises.into_iter().map(Promise::text).collect();
                let place =
                    if self.doubts_links() { "from outside your network" } else { "yourself" };
                &format!(
                    "jeton could not confirm that {}.\nTry it {place}",
                    texts.join(", or that ")
                )
            }
            Ending::Untested => {
                "This run changed nothing, so it did not test a link. `jeton doctor` does that.\nSend a link"
            }
            Ending::Ready => "Ready. Send a link",
        };
        let pages =
            self.admin_link.as_ref().map(|command| format!("Open the admin pages: {command}\n"));
        format!("{lead}: {}\n{}", self.mint, pages.unwrap_or_default())
    }

    fn is_kept(&self, promise: Promise) -> bool {
        if self.impossible.contains(&promise)
            || (promise == Promise::ProfileConnects && self.may_have_wrong_port())
        {
            return false;
        }
        let Some(name) = self.proof(promise) else { return true };
        let mut own = self.checks.iter().filter(|check| check.name == name).peekable();
        // A passive run does not even list the check of a revocation.
        (own.peek().is_some() || (name == REVOCATION && self.is_passive))
            && own.all(|check| self.leaves_no_doubt(check))
    }

    /// Returns `true` if the profiles have another port than the server, and no `remote` has answered.
    /// A router may forward that port, but a handshake at the server's own port does not show it.
    fn may_have_wrong_port(&self) -> bool {
        let mut reported = self.checks.iter().flat_map(|check| &check.reports);
        // A run that has spared the handshakes says that instead.
        let is_settled = |check: &DoctorCheck| {
            (check.has_tried_remote && check.result == CheckResult::Ok)
                || (check.name == HANDSHAKE && self.is_spared(check))
        };
        reported.any(|known| known.name == FindingName::PortDiffers.as_str())
            && !self.checks.iter().any(is_settled)
    }

    /// Returns what has to work, and is not known to. A block cannot be tested before a profile
    /// connects, so that gap is not named twice.
    fn unproven(&self) -> Vec<Promise> {
        let connects = self.is_kept(Promise::ProfileConnects);
        let is_gap = |promise: &Promise| {
            let is_untestable = *promise == Promise::BlockLocksOut && !connects;
            self.impossible.contains(promise) || !(is_untestable || self.is_kept(*promise))
        };
        Promise::ALL.into_iter().filter(is_gap).collect()
    }

    /// Returns the checks to read: errors, warnings, and why a needed one was not made.
    pub(super) fn remarkable(&self) -> Vec<DoctorCheck> {
        let is_needed =
            |name| Promise::ALL.iter().any(|promise| self.proof(*promise) == Some(name));
        let is_remarkable = |check: &&DoctorCheck| match check.result {
            CheckResult::Ok => false,
            CheckResult::NotTested => !self.leaves_no_doubt(check) && is_needed(check.name),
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
    use jeton_core::problem::Problem;

    use super::*;
    use crate::diagnose::problems::{KnownProblem, ProblemSource};

    fn outcome(results: &[(&'static str, CheckResult)]) -> SetupProof {
        let checks =
            results.iter().map(|(name, result)| DoctorCheck::new(*result, name, "")).collect();
        SetupProof { checks, issues_certificates: true, ..SetupProof::default() }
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
            (SetupProof { has_appliance: true, issues_certificates: false, ..untested() }, &[], 0),
            (SetupProof { issues_certificates: false, ..unrevoked() }, &[], 0),
            (SetupProof { impossible: vec![BlockDisconnects], ..passed() }, &[BlockDisconnects], 0),
            (untested(), &[ProfileConnects], 2),
            (SetupProof { is_passive: true, ..untested() }, &[], 0),
        ] {
            assert_eq!((outcome.unproven().as_slice(), outcome.remarkable().len()), (gaps, shown));
            assert_eq!(outcome.has_spared_checks(), outcome.is_passive);
        }
    }

    fn at_home(links: CheckResult, is_url_validated: bool) -> SetupProof {
        let checks = [(LINKS, links), (HANDSHAKE, Ok), (REMOTE, NotTested), (REVOCATION, Ok)];
        SetupProof { is_url_validated, admin_link: Some("admin".to_owned()), ..outcome(&checks) }
    }

    fn with_warning(name: &'static str, is_obstacle: bool) -> SetupProof {
        let mut outcome = at_home(NotTested, true);
        outcome.checks.push(DoctorCheck { is_obstacle, ..DoctorCheck::new(Warning, name, "") });
        outcome
    }

    #[test]
    fn ready_needs_evidence_and_no_sign_to_the_contrary() {
        let unconfirmed = || Ending::Unconfirmed(vec![LinksAreTrusted]);
        // The result is the ending, and the number of checks to show.
        for (outcome, ending, shown) in [
            (at_home(Ok, false), Ending::Ready, 0),
            (at_home(NotTested, true), Ending::Ready, 0),
            (at_home(NotTested, false), unconfirmed(), 1),
            (at_home(Warning, true), unconfirmed(), 1),
            (SetupProof { is_passive: true, ..at_home(NotTested, false) }, Ending::Untested, 0),
            (with_warning("devices-outdated", false), Ending::Ready, 1),
            (with_warning("service", true), Ending::WarningsRemain, 1),
            (with_warning(REMOTE, false), Ending::WarningsRemain, 1),
        ] {
            assert_eq!(outcome.ending(false), ending, "{:?}", outcome.checks);
            assert_eq!(outcome.ending(true), Ending::TasksRemain);
            assert_eq!(outcome.last_lines(false).starts_with("Ready."), ending == Ending::Ready);
            assert_eq!(outcome.remarkable().len(), shown, "{:?}", outcome.checks);
            assert_eq!(outcome.doubts_links(), ending == unconfirmed());
        }
    }

    #[test]
    fn is_not_ready_with_another_port_in_the_profiles_unless_a_remote_has_answered() {
        let problem = Problem::warning("").named(FindingName::PortDiffers);
        let reports = Some(KnownProblem::new(ProblemSource::Findings, problem.clone()).into());
        let port_differs = DoctorCheck { reports, ..problem.into() };
        let of_remote = |result, name| DoctorCheck {
            has_tried_remote: true,
            ..DoctorCheck::new(result, name, "")
        };
        for (check, ending) in [
            (of_remote(NotTested, REMOTE), Ending::Unconfirmed(vec![ProfileConnects])),
            (of_remote(Ok, REMOTE), Ending::Ready),
            // The `remote` is the listening address of another server.
            (of_remote(Ok, HANDSHAKE), Ending::Ready),
            (DoctorCheck::new(NotTested, HANDSHAKE, ""), Ending::Untested),
        ] {
            let mut outcome = at_home(Ok, false);
            outcome.is_passive = ending == Ending::Untested;
            outcome.checks.extend([port_differs.clone(), check]);
            assert_eq!(outcome.ending(false), ending, "{:?}", outcome.checks);
        }
    }
}
