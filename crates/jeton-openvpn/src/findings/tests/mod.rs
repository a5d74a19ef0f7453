//! Tables of cases. Each case changes a healthy [`Site`], and says what becomes of one finding.

mod ca_periods;
mod loading;
mod openssl;
mod outdated_index;
pub(crate) mod pki;
mod retired;
mod running;
mod site;
mod stopping;
mod user_rules;

use self::site::Site;
use super::{FindingName, VpnFinding};

/// Declares the modules that have a table `CASES`, and a test for each table.
macro_rules! tables {
    ($($table:ident,)*) => {
        $(
            mod $table;

            #[test]
            fn $table() {
                check($table::CASES);
            }
        )*

        const TABLES: &[&[Case]] = &[$($table::CASES,)*];
    };
}

tables! {
    addresses,
    authority,
    crls,
    gate,
    instance,
    login,
    lost_revocations,
    negotiation,
    new_crl,
    routes,
    server_trust,
    transport,
    trust,
    x509,
}

/// What becomes of a finding, from the best to the worst.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Outcome {
    Absent,
    Warning,
    /// A fault with which alice still gets her profile.
    Fault,
    /// Because of the finding, alice gets no profile.
    Stops,
}

struct Case {
    name: FindingName,
    what: &'static str,
    change: fn(&mut Site),
    outcome: Outcome,
    /// A part of the finding's text.
    text: &'static str,
}

const fn absent(name: FindingName, what: &'static str, change: fn(&mut Site)) -> Case {
    Case { name, what, change, outcome: Outcome::Absent, text: "" }
}

const fn warning(name: FindingName, what: &'static str, change: fn(&mut Site)) -> Case {
    Case { outcome: Outcome::Warning, ..absent(name, what, change) }
}

const fn fault(name: FindingName, what: &'static str, change: fn(&mut Site)) -> Case {
    Case { outcome: Outcome::Fault, ..absent(name, what, change) }
}

const fn stops(name: FindingName, what: &'static str, change: fn(&mut Site)) -> Case {
    Case { outcome: Outcome::Stops, ..absent(name, what, change) }
}

impl Case {
    /// Also requires that the cause or the remedy contains `text`.
    const fn saying(self, text: &'static str) -> Self {
        Self { text, ..self }
    }

    fn run(&self) -> Result<(), String> {
        let mut site = Site::new();
        (self.change)(&mut site);
        let result = site.examine();

        let cause_for_alice = result.stops.users.get(&site::user("alice"));
        let stops_alice = cause_for_alice.is_some_and(|cause| cause.is_named(self.name));
        let judge = |finding: &&VpnFinding| {
            if finding.stops_downloads || stops_alice {
                Outcome::Stops
            } else if finding.is_fault() {
                Outcome::Fault
            } else {
                Outcome::Warning
            }
        };
        let found: Vec<_> = result.findings.iter().filter(|one| one.name == self.name).collect();
        let outcome = found.iter().map(judge).max().unwrap_or(Outcome::Absent);

        let is_as_expected = if found.is_empty() {
            // A finding is also absent if a mistake in the case has kept the check from running.
            let unreadable = [FindingName::ServerUnreadable, FindingName::ProfilesUnreadable];
            !result.findings.iter().any(|finding| unreadable.contains(&finding.name))
        } else {
            found.iter().any(|finding| finding.to_string().contains(self.text))
        };
        if outcome == self.outcome && is_as_expected {
            return Ok(());
        }

        let all: Vec<_> = result.findings.iter().map(VpnFinding::to_string).collect();
        let Self { name, what, outcome: expected, text, .. } = self;
        Err(format!("{name:?}, {what}: expected {expected:?} {text:?}, got {outcome:?}: {all:#?}"))
    }
}

fn check(cases: &[Case]) {
    let failures: Vec<_> = cases.iter().filter_map(|case| case.run().err()).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn the_unchanged_site_has_no_findings() {
    let mut site = Site::new();
    assert_eq!(site.examine().findings, []);
    site.issue();
    assert_eq!(site.examine().findings, []);
}

#[test]
fn each_finding_has_a_case_that_raises_it_and_one_that_does_not() {
    // The service raises and tests the findings about people, and the one about a failed comparison.
    let is_of_service =
        |name: FindingName| name.is_about_people() || name == FindingName::ComparisonFailed;
    for name in FindingName::ALL.iter().filter(|name| !is_of_service(**name)) {
        let cases = TABLES.iter().copied().flatten().filter(|case| case.name == *name);
        let outcomes: Vec<_> = cases.map(|case| case.outcome).collect();
        assert!(outcomes.iter().any(|outcome| *outcome != Outcome::Absent), "none raises {name:?}");
        assert!(outcomes.contains(&Outcome::Absent), "{name:?} has no case without the finding");
    }
}
