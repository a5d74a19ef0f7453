//! Decides which problems are worth an email. Pure.
//!
//! All problems of one name count as one. Only their names, levels and users are compared, because
//! their texts contain times and counts.

use std::collections::BTreeMap;

use jeton_api::json::people::ProblemInfo;
use jeton_core::problem::ProblemName;
use jeton_core::token::{UnixSeconds, UserName};
use serde::{Deserialize, Serialize};

const HOUR_S: u64 = 3_600;

/// How many runs in a row must find an error. A restart is over before the second one.
const ERROR_RUNS: u32 = 2;

/// For how many seconds a warning must last. A daily job has had its turn by then.
const WARNING_AFTER_S: u64 = 36 * HOUR_S;

/// The seconds between reminders of an error, and of a warning.
const ERROR_REMINDER_S: u64 = 24 * HOUR_S;
const WARNING_REMINDER_S: u64 = 30 * 24 * HOUR_S;

/// A reminder may be this many seconds early, or it would come one run later each time.
const EARLY_S: u64 = 150;

/// What is gone for fewer seconds than this has only come and gone.
const OVER_AFTER_S: u64 = HOUR_S;

/// For how many seconds after its end a reported warning is not news again.
const FORGOTTEN_AFTER_S: u64 = 7 * 24 * HOUR_S;

/// What one run has found.
pub(super) struct Observation<'a> {
    pub(super) problems: Vec<ProblemInfo>,
    /// `false` if the service has not answered, so that a missing problem may still exist.
    pub(super) is_complete: bool,
    /// The names in `alerts.ignore`.
    pub(super) ignored: &'a [String],
}

/// The problems that earlier runs have found, by name.
#[derive(Debug, Default, Deserialize, Serialize)]
pub(super) struct AlertMemory(BTreeMap<String, WatchedProblem>);

#[derive(Debug, Default, Deserialize, Serialize)]
struct WatchedProblem {
    since: UnixSeconds,
    /// How many runs in a row have found it as an error, or as `block-unchecked`.
    urgent_runs: u32,
    /// The first run that has not found it.
    gone_at: Option<UnixSeconds>,
    reported: Option<ReportedProblem>,
}

#[derive(Debug, Default, Deserialize, Serialize)]
struct ReportedProblem {
    at: UnixSeconds,
    /// The cause, for the email that says that the error is over; `None` for a warning.
    error: Option<String>,
    /// The first run that has not found it as an error.
    error_gone_at: Option<UnixSeconds>,
    /// The users whom an email has named, each with the last run that has found them.
    users: BTreeMap<UserName, UnixSeconds>,
}

/// What the next email has to say. Each list has the errors first.
#[derive(Default)]
pub(super) struct News<'a> {
    /// The problems that are new, worse, or about another user.
    pub(super) new: Vec<&'a ProblemInfo>,
    pub(super) lasting: Vec<&'a ProblemInfo>,
    /// The names and former causes of the errors that have ended.
    pub(super) over: Vec<(String, String)>,
}

/// What the problems of one name are due for.
#[derive(Clone, Copy, Eq, PartialEq)]
enum AlertDue {
    Nothing,
    Alert,
    /// A reminder, at the latest, and before that with any other reminder of the same level.
    Reminder {
        at: UnixSeconds,
        is_error: bool,
    },
}

impl Observation<'_> {
    fn heeded(&self) -> impl Iterator<Item = &ProblemInfo> {
        self.problems.iter().filter(|it| !self.ignored.iter().any(|name| name == name_of(it)))
    }

    pub(super) fn has_error(&self) -> bool {
        self.heeded().any(ProblemInfo::is_fault)
    }
}

impl News<'_> {
    pub(super) const fn is_empty(&self) -> bool {
        self.new.is_empty() && self.lasting.is_empty() && self.over.is_empty()
    }
}

impl AlertMemory {
    /// Takes the result of the run at `now`, and returns what is due. That stays due until
    /// [`Self::mark_sent`] is called.
    pub(super) fn observe<'a>(
        &mut self,
        observed: &'a Observation<'_>,
        now: UnixSeconds,
    ) -> News<'a> {
        let present = by_name(observed.heeded());
        self.0.retain(|name, _| !observed.ignored.contains(name));
        for name in present.keys() {
            let first_sight = || WatchedProblem { since: now, ..WatchedProblem::default() };
            self.0.entry((*name).to_owned()).or_insert_with(first_sight);
        }

        let mut news = News::default();
        let mut reminders = Vec::new();
        self.0.retain(|name, watched| {
            let problems = present.get(name.as_str()).map_or(&[][..], Vec::as_slice);
            if problems.is_empty() && !observed.is_complete {
                return true;
            }
            watched.update(problems, now);
            // An expiry that has come true is not over.
            let successor = ProblemName::parse(name).and_then(ProblemName::successor);
            if successor.is_some_and(|it| present.contains_key(it.as_str())) {
                watched.forget_ended_error();
            }
            news.over
                .extend(watched.ended_error(now).map(|cause| (name.clone(), cause.to_owned())));
            match watched.due(problems, now) {
                AlertDue::Nothing => {}
                AlertDue::Alert => news.new.extend(problems),
                AlertDue::Reminder { at, is_error } => reminders.push((at, is_error, problems)),
            }
            !watched.is_forgotten(now)
        });

        // Three lasting errors are one email a day, and not three.
        for (_, is_error, problems) in &reminders {
            if reminders.iter().any(|(at, other, _)| other == is_error && *at <= now) {
                news.lasting.extend(*problems);
            }
        }
        news.new.sort_by_key(|problem| !problem.is_fault());
        news.lasting.sort_by_key(|problem| !problem.is_fault());
        news
    }

    /// Notes that the mail server has accepted the email with `news`.
    pub(super) fn mark_sent(&mut self, news: &News<'_>, now: UnixSeconds) {
        for (name, _) in &news.over {
            match self.0.get_mut(name) {
                // It goes on as a warning, which the administrator knows by now.
                Some(watched) if watched.gone_at.is_none() => watched.forget_ended_error(),
                Some(_) | None => drop(self.0.remove(name)),
            }
        }
        for (name, problems) in by_name(news.new.iter().chain(&news.lasting).copied()) {
            let Some(watched) = self.0.get_mut(name) else { continue };
            let reported = watched.reported.get_or_insert_default();
            reported.at = now;
            if let Some(error) = problems.iter().find(|problem| problem.is_fault()) {
                reported.error = Some(error.cause.clone());
            }
            reported.users.extend(users_of(&problems).map(|user| (user.clone(), now)));
        }
    }
}

impl WatchedProblem {
    /// Notes the `problems` of this name that the run at `now` has found, which may be none.
    fn update(&mut self, problems: &[&ProblemInfo], now: UnixSeconds) {
        let is_error = problems.iter().any(|problem| problem.is_fault());
        // It lasts only a day, and somebody who has left may still have access.
        let is_urgent =
            is_error || problems.iter().any(|it| it.is_named(ProblemName::BlockUnchecked));
        self.urgent_runs = if is_urgent { self.urgent_runs.saturating_add(1) } else { 0 };
        if self.gone_at.is_some_and(|at| at.plus(OVER_AFTER_S) <= now) {
            self.since = now;
        }
        self.gone_at = problems.is_empty().then(|| earlier(self.gone_at, now));
        // After the clock was set back, no time may lie in the future.
        self.since = self.since.min(now);

        let Some(reported) = &mut self.reported else { return };
        reported.at = reported.at.min(now);
        let has_ended = reported.error.is_some() && !is_error;
        reported.error_gone_at = has_ended.then(|| earlier(reported.error_gone_at, now));
        for user in users_of(problems) {
            reported.users.entry(user.clone()).and_modify(|seen_at| *seen_at = now);
        }
        reported.users.retain(|_, seen_at| now < seen_at.plus(OVER_AFTER_S));
    }

    fn due(&self, problems: &[&ProblemInfo], now: UnixSeconds) -> AlertDue {
        if problems.is_empty() {
            return AlertDue::Nothing;
        }
        let is_error = problems.iter().any(|problem| problem.is_fault());
        let is_confirmed = self.urgent_runs >= ERROR_RUNS;
        let Some(reported) = &self.reported else {
            let has_lasted = !is_error && self.since.plus(WARNING_AFTER_S) <= now;
            return if is_confirmed || has_lasted { AlertDue::Alert } else { AlertDue::Nothing };
        };

        let has_risen = is_error && reported.error.is_none();
        let has_new_user = users_of(problems).any(|user| !reported.users.contains_key(user));
        if has_risen || has_new_user {
            // A problem that has just come back is as doubtful as a new one.
            let is_back = self.since == now && self.urgent_runs > 0;
            return if is_back && !is_confirmed { AlertDue::Nothing } else { AlertDue::Alert };
        }
        let interval = if is_error { ERROR_REMINDER_S } else { WARNING_REMINDER_S };
        AlertDue::Reminder { at: reported.at.plus(interval - EARLY_S), is_error }
    }

    /// Returns the cause of a reported error that has been gone for an hour.
    fn ended_error(&self, now: UnixSeconds) -> Option<&str> {
        let reported = self.reported.as_ref()?;
        reported
            .error
            .as_deref()
            .filter(|_| reported.error_gone_at.is_some_and(|at| at.plus(OVER_AFTER_S) <= now))
    }

    fn forget_ended_error(&mut self) {
        if let Some(reported) = self.reported.as_mut().filter(|it| it.error_gone_at.is_some()) {
            (reported.error, reported.error_gone_at) = (None, None);
        }
    }

    fn is_forgotten(&self, now: UnixSeconds) -> bool {
        let kept_s = match &self.reported {
            None => OVER_AFTER_S,
            Some(ReportedProblem { error: None, .. }) => FORGOTTEN_AFTER_S,
            // The email that says so removes it.
            Some(ReportedProblem { error: Some(_), .. }) => return false,
        };
        self.gone_at.is_some_and(|at| at.plus(kept_s) <= now)
    }
}

pub(super) fn name_of(problem: &ProblemInfo) -> &str {
    problem.name.as_deref().unwrap_or(ProblemName::Configuration.as_str())
}

fn by_name<'a>(
    problems: impl Iterator<Item = &'a ProblemInfo>,
) -> BTreeMap<&'a str, Vec<&'a ProblemInfo>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for problem in problems {
        groups.entry(name_of(problem)).or_default().push(problem);
    }
    groups
}

fn users_of<'a>(problems: &[&'a ProblemInfo]) -> impl Iterator<Item = &'a UserName> {
    problems.iter().flat_map(|problem| &problem.users)
}

fn earlier(time: Option<UnixSeconds>, now: UnixSeconds) -> UnixSeconds {
    time.map_or(now, |time| time.min(now))
}
