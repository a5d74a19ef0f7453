//! The alerts, with a mail server that accepts everything.

mod timing;
#[cfg(feature = "test-support")]
mod year;

use jeton_core::problem::Problem;
use jeton_core::token::UnixSeconds;
use jeton_mail::AdminNotice;

use super::news::AlertMemory;
use super::{observation, wording};
use crate::diagnose::overview::NoOverview;

const MINUTE: u64 = 60;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;

/// The seconds between two runs.
const PERIOD: u64 = 5 * MINUTE;

/// Makes one run that finds these `problems`, or no service for `None`, and returns its email.
fn run(
    memory: &mut AlertMemory,
    problems: Option<Vec<Problem>>,
    ignored: &[String],
    now: UnixSeconds,
) -> Option<AdminNotice> {
    let found =
        problems.map(|all| Vec::from_iter(all.into_iter().map(|it| it.raised_at(now).into())));
    let no_service =
        || NoOverview::from(jeton_core::failure::Failure::say("no service", "start it"));
    let observed = observation(found.ok_or_else(no_service), ignored);
    let news = memory.observe(&observed, now);
    if news.is_empty() {
        return None;
    }
    memory.mark_sent(&news, now);
    Some(wording::email("vpn", &news))
}
