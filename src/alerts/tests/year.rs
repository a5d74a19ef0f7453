//! A year of a site that nobody watches, with a run every five minutes.
//!
//! The users, the renewals, the HTTPS certificate and the jobs get their problems from the service's own
//! decisions. The VPN server is only a flag and two dates.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use jeton_access::people::findings::check_people;
use jeton_access::people::renewal::{self, NextProfile};
use jeton_access::people::sources::PeopleSettings;
use jeton_access::people::test_support::{Office, day, user};
use jeton_api::json::renewals::{RenewalQuery, RenewalReason};
use jeton_core::problem::{FindingName, Problem, ProblemName, last_stretch};
use jeton_core::token::UnixSeconds;
use jeton_ledger::{RegistryChange, TokenRecord};
use jeton_net::acme::{AcmeStatus, ReloadEffect};
use jeton_net::tls::CertificateFault;
use jeton_service::jobs::{Job, JobState};
use jeton_service::service::{CertificateState, raise_outage, server_not_running};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::{AlertMemory, DAY, HOUR, MINUTE, PERIOD, run};

const NEVER: UnixSeconds = day(9_000);

/// What goes wrong, and from or at which time. In a healthy year, that is [`NEVER`].
#[derive(Clone, Copy)]
struct Mishaps {
    server_certificate_expires: UnixSeconds,
    root_expires: UnixSeconds,
    https_expires: UnixSeconds,
    vpn_stops: UnixSeconds,
    service_stops: UnixSeconds,
    enforce_stops: UnixSeconds,
    backups_stop: UnixSeconds,
    renewals_stop: UnixSeconds,
}

const HEALTHY: Mishaps = Mishaps {
    server_certificate_expires: NEVER,
    root_expires: NEVER,
    https_expires: NEVER,
    vpn_stops: NEVER,
    service_stops: NEVER,
    enforce_stops: NEVER,
    backups_stop: NEVER,
    renewals_stop: NEVER,
};

/// What happens at a time that was planned.
enum Step {
    Renewals,
    Download(TokenRecord),
    Backup,
    Block(String),
    /// Only the time has passed that may change what is due.
    Look,
}

struct Site {
    mishaps: Mishaps,
    office: Office,
    random: StdRng,
    steps: BTreeMap<UnixSeconds, Vec<Step>>,
    user_problems: Vec<Problem>,
    booted_at: UnixSeconds,
    backed_up_at: Option<UnixSeconds>,
    /// The times of the restarts, each of which one run meets.
    restarts: BTreeSet<UnixSeconds>,
    memory: AlertMemory,
}

/// The machine is off for three days, its address changes twice, and one ACME order fails.
const OFF: Range<UnixSeconds> = day(100)..day(103);
const STALE_DNS: [Range<UnixSeconds>; 2] = [day(40)..day(41), day(43)..day(44)];
const FAILED_ORDER: Range<UnixSeconds> = day(60)..day(61);

impl Site {
    fn new(seed: u64, users: u64, mishaps: Mishaps) -> Self {
        let mut site = Self {
            mishaps,
            office: Office::new(),
            random: StdRng::seed_from_u64(seed),
            steps: BTreeMap::new(),
            user_problems: Vec::new(),
            booted_at: day(0),
            backed_up_at: (day(0) < mishaps.backups_stop).then_some(day(0)),
            restarts: BTreeSet::new(),
            memory: AlertMemory::default(),
        };
        for number in 0..users {
            site.add_user(format!("user{number}"));
        }
        for morning in (0..365).map(day) {
            site.plan(morning.plus(6 * HOUR), Step::Backup);
            let delay = site.random.random_range(0..30 * MINUTE);
            site.plan(morning.plus(8 * HOUR + delay), Step::Renewals);
            // A playbook restarts both services every night.
            let restart = site.random.random_range(1..12) * PERIOD;
            site.restarts.insert(morning.plus(restart));
        }
        site
    }

    fn add_user(&mut self, name: String) {
        let expiry = day(31).plus(self.random.random_range(0..365 * DAY));
        let link = self.office.link(&name, None);
        self.office.download_until(link, expiry);
        let email = Some(format!("{name}@example.com").parse().unwrap());
        self.office.register(RegistryChange::SetEmail { user: user(&name), email });
        for days in [30, 7] {
            self.plan(expiry.minus(days * DAY), Step::Look);
        }
        if self.random.random_ratio(1, 10) {
            let leaves = day(0).plus(self.random.random_range(0..365 * DAY));
            self.plan(leaves, Step::Block(name));
        }
    }

    fn plan(&mut self, at: UnixSeconds, step: Step) {
        self.steps.entry(at).or_default().push(step);
    }

    /// Returns the time and the subject of each email of the first `days`.
    fn live(mut self, days: u64) -> Vec<(UnixSeconds, String)> {
        let mut emails = Vec::new();
        for now in (0..days * DAY / PERIOD).map(|number| day(0).plus(number * PERIOD)) {
            if OFF.contains(&now) {
                (self.booted_at, self.memory) = (OFF.end, AlertMemory::default());
                self.restarts.insert(OFF.end);
                continue;
            }
            let problems = self.problems(now);
            emails.extend(run(&mut self.memory, problems, &[], now).map(|it| (now, it.subject)));
            // After a boot, the other timers catch up only after the first run of the alerts.
            self.take_steps(now);
        }
        emails
    }

    fn take_steps(&mut self, now: UnixSeconds) {
        let later = self.steps.split_off(&now.plus(1));
        let due = std::mem::replace(&mut self.steps, later);
        self.office.now = now;
        let mut has_changed = false;
        for step in due.into_values().flatten() {
            has_changed |= !matches!(step, Step::Backup);
            match step {
                Step::Renewals if now < self.mishaps.renewals_stop => self.renew(),
                Step::Download(link) => _ = self.office.download_until(link, NEVER),
                Step::Backup if now < self.mishaps.backups_stop => self.backed_up_at = Some(now),
                Step::Block(name) => self.office.block(&name),
                Step::Renewals | Step::Backup | Step::Look => {}
            }
        }
        if has_changed {
            let findings = check_people(&self.office.view(), &PeopleSettings::default());
            self.user_problems = findings.iter().map(|finding| finding.to_problem()).collect();
        }
    }

    /// Emails the links that are due. One user in three lets the first link expire.
    fn renew(&mut self) {
        let (people, now) = (self.office.view(), self.office.now);
        let query = RenewalQuery {
            reason: RenewalReason::Due,
            user: None,
            includes_idle: false,
            includes_guests: false,
        };
        let next = NextProfile { expires_at: Some(NEVER), is_issued: true, is_export: false };
        let plan = renewal::plan(&people, &query, false, |_, _| Some(next));
        for due in plan.devices.into_iter().filter(|due| due.skipped.is_none()) {
            let device = people.devices().find(|device| device.name() == due.device).unwrap();
            let link = self.office.link_for(due.user.as_str(), Some(device.to_ref()), 7 * DAY);
            self.office
                .register(RegistryChange::LinkMailed { token: link.token, to: due.email.unwrap() });
            self.plan(link.expires_at, Step::Look);
            if now.plus(25 * DAY) > device.expires_at || self.random.random_ratio(2, 3) {
                let delay = self.random.random_range(HOUR..3 * DAY);
                self.plan(now.plus(delay), Step::Download(link));
            }
        }
    }

    /// Returns what `jeton status` would print; `None` if the service does not answer.
    fn problems(&self, now: UnixSeconds) -> Option<Vec<Problem>> {
        let mishaps = self.mishaps;
        if mishaps.service_stops <= now || self.restarts.contains(&now) {
            return None;
        }
        let mut problems = self.user_problems.clone();
        problems.extend(expiry(mishaps.server_certificate_expires, 30, now));
        problems.extend(expiry(mishaps.root_expires, 180, now));
        problems.extend(self.https(now).problems());
        if mishaps.vpn_stops <= now || self.restarts.contains(&now.minus(PERIOD)) {
            problems.push(raise_outage(server_not_running("server.conf", true)));
        }
        if mishaps.enforce_stops <= now {
            problems.push(
                Problem::fault("enforce is silent").named(ProblemName::RevocationsNotInEffect),
            );
        }
        if STALE_DNS.iter().any(|time| time.contains(&now)) {
            let names = [ProblemName::LinksUnreachable, ProblemName::VpnAddressUnreachable];
            problems.extend(names.map(|name| Problem::warning("no longer answers").named(name)));
        }
        let backup = JobState { job: Job::Backup, succeeded_at: self.backed_up_at, failure: None };
        problems.extend(backup.overdue(now, now.get() - self.booted_at.get()));
        Some(problems)
    }

    /// Returns the state of a certificate for 90 days, which is due for renewal after 60.
    fn https(&self, now: UnixSeconds) -> CertificateState {
        let end = self.mishaps.https_expires;
        let fault = if end <= now {
            Some(CertificateFault::Expired(end))
        } else {
            let error_from = last_stretch(end.minus(90 * DAY), end);
            (end.minus(14 * DAY) <= now).then_some(CertificateFault::ExpiresSoon(end, error_from))
        };
        let has_failed = FAILED_ORDER.contains(&now) || end.minus(30 * DAY) <= now;
        let order = has_failed.then(|| AcmeStatus {
            has_certificate: true,
            next_attempt: now.plus(HOUR),
            last_error: Some("the order has failed".to_owned()),
            reload: ReloadEffect::Orders { left: 5 },
        });
        CertificateState { fault, order, is_self_signed: false }
    }
}

/// Returns the problem of a certificate for ten years, of which jeton warns `days` ahead.
fn expiry(end: UnixSeconds, days: u64, now: UnixSeconds) -> Option<Problem> {
    if end <= now {
        return Some(
            Problem::fault("a certificate has expired").named(FindingName::CertificateExpired),
        );
    }
    (end.minus(days * DAY) <= now).then(|| {
        let warning =
            Problem::warning("a certificate expires").named(FindingName::CertificateExpires);
        warning.becoming_error_at(last_stretch(end.minus(3_650 * DAY), end))
    })
}

#[test]
fn a_healthy_year_sends_nothing() {
    assert_eq!(Site::new(1, 12, HEALTHY).live(365), []);
}

/// Here, a device becomes due or a link expires at almost any hour.
#[test]
fn the_renewals_of_a_large_company_send_nothing() {
    assert_eq!(Site::new(2, 400, HEALTHY).live(20), []);
}

#[test]
fn each_mishap_is_told_in_time_and_then_only_as_a_reminder() {
    const AT: UnixSeconds = day(50).plus(12 * HOUR);
    let before_expiry =
        |days: u64| vec![AT.minus(days * DAY).plus(36 * HOUR), AT.minus(7 * DAY), AT.plus(PERIOD)];
    let after_boot = day(0).plus(HOUR + 2 * PERIOD);
    for (mishaps, alerts) in [
        (Mishaps { server_certificate_expires: AT, ..HEALTHY }, before_expiry(30)),
        (
            Mishaps { root_expires: AT, ..HEALTHY },
            vec![day(0).plus(36 * HOUR), AT.minus(7 * DAY), AT.plus(PERIOD)],
        ),
        (Mishaps { https_expires: AT, ..HEALTHY }, before_expiry(30)),
        (Mishaps { vpn_stops: AT, ..HEALTHY }, vec![AT.plus(PERIOD)]),
        (Mishaps { service_stops: AT, ..HEALTHY }, vec![AT.plus(PERIOD)]),
        (Mishaps { enforce_stops: AT, ..HEALTHY }, vec![AT.plus(PERIOD)]),
        (Mishaps { backups_stop: AT, ..HEALTHY }, vec![day(52).plus(6 * HOUR + 2 * PERIOD)]),
        (Mishaps { backups_stop: day(0), ..HEALTHY }, vec![after_boot]),
    ] {
        let emails = Site::new(3, 0, mishaps).live(56);
        let new = emails.iter().filter(|(_, subject)| !subject.starts_with("vpn: still: "));
        let new = Vec::from_iter(new.map(|(at, _)| *at));
        let is_in_time =
            |(at, due): (&UnixSeconds, &UnixSeconds)| at.get().abs_diff(due.get()) <= PERIOD;
        assert!(
            new.len() == alerts.len() && new.iter().zip(&alerts).all(is_in_time),
            "{emails:#?}"
        );

        let last = *new.last().unwrap();
        let reminders = emails.iter().filter(|(at, _)| last < *at).count() as u64;
        assert_eq!(reminders, (day(56).get() - last.get()) / DAY, "{emails:#?}");
    }
}

#[test]
fn renewals_that_have_stopped_are_told_weeks_before_a_device_expires() {
    let emails = Site::new(2, 100, Mishaps { renewals_stop: day(10), ..HEALTHY }).live(20);
    let [(at, subject)] = emails.as_slice() else { panic!("{emails:?}") };
    assert!(day(10) < *at && subject.starts_with("vpn: profiles expire"), "{emails:?}");
}
