//! The open ways in: for an answer of the API, and as faults for `jeton status` and the pages.

use std::sync::Arc;
use std::time::Duration;

use jeton_core::problem::Problem;
use jeton_core::text::shell;
use jeton_core::token::UserName;
use jeton_ledger::{LastDay, LastDayState, RevocationPosition};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use super::view::{AccessView, read_profile};
use crate::base::api::servers::ServerInfo;
use crate::base::api::ways_in::{UserAccess, WayIn};
use crate::people::{Device, People, Person};
use crate::service::Service;
use crate::service::ServiceError;

/// How often to look again while root is about to close a way in.
const LOOK_EVERY: Duration = Duration::from_millis(200);

impl Service {
    /// Reads what the servers admit, and the profiles of `users`.
    async fn access_view<'a>(
        &self,
        people: &'a People,
        users: Vec<UserName>,
    ) -> Result<AccessView<'a>, ServiceError> {
        let sources = Arc::clone(&self.access_sources);
        let store = Arc::clone(&self.profiles);
        let now = people.now;
        let (mut facts, profiles) = spawn_blocking(move || {
            let with_profile = |user| read_profile(&store, &user).map(|profile| (user, profile));
            (sources.read(now), users.into_iter().filter_map(with_profile).collect())
        })
        .await?;

        facts.assign_pkis(&people.pki_dirs);
        facts.can_revoke_downloads = self.profiles.has_download_keys();
        facts.knows_pki = !people.pki_dirs.is_empty() && people.pki_doubts.is_empty();
        facts.blind_spots.extend(people.pki_doubts.iter().cloned());
        for name in self.coordinator.servers_elsewhere() {
            facts.blind_spots.push(format!(
                "{name} is on another machine, where jeton sees neither the PKI's CRL nor how \
                 clients log in"
            ));
        }
        Ok(AccessView { people, facts, profiles })
    }

    /// Returns what `judge` says of each user, once no way in is about to close, or at `deadline`.
    pub(crate) async fn settled_access(
        &self,
        users: &[UserName],
        deadline: Instant,
        judge: impl Fn(&AccessView<'_>, &UserName) -> UserAccess,
    ) -> Result<Vec<UserAccess>, ServiceError> {
        loop {
            let people = self.people().await?;
            let view = self.access_view(&people, users.to_vec()).await?;
            let judged: Vec<_> = users.iter().map(|user| judge(&view, user)).collect();

            let is_closing = judged.iter().flat_map(|user| &user.open_ways).any(|way| way.closing);
            if !is_closing || Instant::now() >= deadline {
                return Ok(judged);
            }
            sleep(LOOK_EVERY).await;
        }
    }

    /// Returns a way in for each server that has not confirmed `position` by `deadline`.
    pub(crate) async fn unconfirmed_ways(
        &self,
        position: Option<u64>,
        deadline: Instant,
    ) -> Vec<WayIn> {
        let Some(position) = position.map(RevocationPosition) else { return Vec::new() };
        let wait = deadline.saturating_duration_since(Instant::now());
        let confirmation = self.coordinator.confirmation_within(Some((position, position)), wait);
        confirmation.await.all().filter_map(ServerInfo::open_way).collect()
    }

    /// Returns the open ways in of users who must be out and of revoked devices, and the last days
    /// that wait for a confirmation. These faults affect neither `healthcheck` nor downloads.
    pub(crate) async fn access_faults(&self, people: &People) -> Vec<(UserName, Problem)> {
        let is_concerned = |person: &&Person| {
            !person.has_access(people.now) || revoked_devices(person).next().is_some()
        };
        let concerned: Vec<_> = people.users().filter(is_concerned).collect();
        if concerned.is_empty() {
            return Vec::new();
        }

        let shut_out = concerned.iter().filter(|person| must_be_out(person));
        let names = shut_out.map(|person| person.name.clone()).collect();
        // This fails only if the node is stopping.
        let Ok(view) = self.access_view(people, names).await else { return Vec::new() };

        let mut faults = Vec::new();
        for person in concerned {
            let own =
                open_way_faults(&view, person).into_iter().chain(held_last_day(&view, person));
            faults.extend(own.map(|problem| (person.name.clone(), problem)));
        }
        faults
    }
}

fn must_be_out(person: &Person) -> bool {
    person.is_blocked
        || person.settings.last_day.is_some_and(|day| day.state == LastDayState::Enforced)
}

/// Returns the devices that were revoked through jeton. A finding covers what only the PKI revoked.
fn revoked_devices(person: &Person) -> impl Iterator<Item = &Device> {
    person.devices.iter().filter(|device| {
        device.revocation_request.is_some()
            || (device.revoked_at.is_some() && device.created_at.is_some())
    })
}

fn open_way_faults(view: &AccessView<'_>, person: &Person) -> Vec<Problem> {
    let user = &person.name;
    let ways = if must_be_out(person) {
        view.judge(user).open_ways
    } else {
        revoked_devices(person).flat_map(|device| view.judge_device(user, device.id)).collect()
    };
    let subject = if person.is_blocked {
        format!("{user} is blocked, but")
    } else if must_be_out(person) {
        format!("{user} is past the last day of access, but")
    } else {
        format!("a revoked device of {user}")
    };

    let fault = |way: WayIn| {
        let problem = Problem::fault(format!("{subject} can still connect: {}", way.cause));
        Problem { name: Some("way-in-open"), ..problem.with_remedy(way.remedy) }
    };
    ways.into_iter().map(fault).collect()
}

fn held_last_day(view: &AccessView<'_>, person: &Person) -> Option<Problem> {
    let Some(LastDay { until, state: LastDayState::Held }) = person.settings.last_day else {
        return None;
    };
    if person.is_blocked {
        return None;
    }

    let user = &person.name;
    let problem = Problem::fault(format!(
        "the clock has jumped past the last day of {user}, {until}, so jeton refuses the user's \
         links but has revoked no device"
    ));
    let remedy = format!(
        "if the clock is right, run `{}`; otherwise correct the clock, and set the date again",
        view.facts.command("user confirm-last-day", &shell::operand(user.as_str()))
    );
    Some(Problem { name: Some("last-day-held"), ..problem.with_remedy(remedy) })
}
