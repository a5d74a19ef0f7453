//! Closes each connection of a user who must be out, however that user got in, and remembers those
//! that began while the block was in effect. Also closes the tunnels of revoked devices.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use jeton_api::json::connections::Closing;
use jeton_core::token::UserName;
use jeton_ledger::{RevocationPosition, WatchTopic};
use jeton_net::wake;
use tokio::time::{Instant, sleep};

use crate::access::decide::cases::{Case, Judged};
use crate::access::decide::due::{in_effect_since, is_alert, shut_out_users};
use crate::access::decide::files::FileEvidence;
use crate::access::decide::intrusions::Intrusions;
use crate::access::decide::owners::possible_owners;
use crate::access::decide::revoked_tunnels::CrlArrivals;
use crate::access::decide::servers::may_still_answer;
use crate::access::decide::survey::{SurveyedTunnel, TunnelScope, TunnelSurvey};
use crate::access::state::{Access, NoteFile};
use crate::people::ViewScope;
use crate::people::connections::{Farewell, ServerTunnels};

/// The bounds of the pause after a round. Within them, it is this many times as long as the round.
const PAUSE_MIN: Duration = Duration::from_millis(200);
const PAUSE_MAX: Duration = Duration::from_secs(15);
const PAUSE_FACTOR: u32 = 20;

/// How often the servers are asked for their lists during an alert, and how often a block is then
/// judged until it is in effect.
const ASK_EVERY: Duration = Duration::from_secs(4);
const JUDGE_IN_ALERT_EVERY: Duration = Duration::from_secs(1);

/// How often to judge a block that has left a way open, outside of an alert.
const JUDGE_EVERY: Duration = Duration::from_secs(30);

/// How long a server gets to list its tunnels. A socket that is held takes a second to say so.
const LIST_WITHIN: Duration = Duration::from_secs(2);

/// How long to wait before a server is asked again: after an order to close, and after no answer.
const ASK_AFTER_CLOSING: Duration = Duration::from_millis(20);
const ASK_AFTER_SILENCE: Duration = Duration::from_millis(200);

/// What the watch of intruders remembers between its rounds.
#[derive(Default)]
struct IntruderWatch {
    asked_at: Option<Instant>,
    judged_at: Option<Instant>,
    /// The version of the lists and the position of the revocations that were last looked at.
    seen: Option<(u64, RevocationPosition)>,
    crl_arrivals: CrlArrivals,
    /// Whether the servers have not been asked for their lists since the last arrival.
    has_new_crl: bool,
}

/// Returns `true` and restarts the period if `every` has passed since `last`.
fn is_due(last: &mut Option<Instant>, every: Duration) -> bool {
    let is_due = last.is_none_or(|at| at.elapsed() >= every);
    if is_due {
        *last = Some(Instant::now());
    }
    is_due
}

impl Access {
    /// Watches the connections of the users who must be out. Those that are errors are kept in the
    /// ledger's directory `dir`, which others cannot read. Never returns.
    pub async fn watch_intruders(&self, dir: &Path) {
        let empty = Intrusions::default().save(self.ledger.now());
        let mut file = NoteFile::open(dir.join("intrusions"), &empty);
        self.intrusions.lock().restore(&file.saved);

        let mut changes = self.ledger.watch(WatchTopic::Access);
        let mut lists = self.people.connections.watch();
        let mut servers = self.machine.watch();
        let mut watch = IntruderWatch::default();
        loop {
            let (took, next_round) = self.look_for_intruders(&mut watch).await;
            let current = self.intrusions.lock().save(self.ledger.now());
            file.save(current).await;

            sleep((took * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX)).await;
            tokio::select! {
                _ = wake::changed(&mut changes, next_round) => {}
                () = wake::next(&mut lists) => {}
                () = wake::next(&mut servers) => {}
            }
        }
    }

    /// Makes one round. Returns how long it has worked, and how long to wait for an event.
    async fn look_for_intruders(&self, watch: &mut IntruderWatch) -> (Duration, Duration) {
        let connections = &self.people.connections;
        // This comes before any return, or a later round would record too late a time.
        let in_pkis = Arc::clone(&self.machine.watch().borrow().pki_revocations);
        if watch.crl_arrivals.follow(Arc::clone(&in_pkis), self.ledger.now()) {
            (watch.has_new_crl, watch.seen) = (true, None);
        }
        if self.is_stale() {
            return (Duration::ZERO, wake::RECHECK);
        }
        let state = self.state();
        let mut users = shut_out_users(&state);
        self.intrusions.lock().retain(|user| users.contains(user));
        let has_revocations = state.access().last_real_position() != RevocationPosition::default()
            || in_pkis.iter().any(|revoked| !revoked.is_empty());
        if (users.is_empty() && !has_revocations) || connections.tunnels(None).is_empty() {
            return (Duration::ZERO, Duration::MAX);
        }
        let is_alert = is_alert(&state, &self.intrusions.lock(), self.ledger.now());
        // Another tool may have revoked a client that has connected since the last list.
        let has_new_crl = std::mem::take(&mut watch.has_new_crl);
        if (is_alert && is_due(&mut watch.asked_at, ASK_EVERY)) || has_new_crl {
            connections.refresh().await;
        }

        let began = Instant::now();
        let judge_every = if is_alert { JUDGE_IN_ALERT_EVERY } else { JUDGE_EVERY };
        users.retain(|user| !self.intrusions.lock().is_in_effect(user));
        let is_waiting = !users.is_empty();
        if is_waiting && is_due(&mut watch.judged_at, judge_every) {
            let waiting: Vec<_> = users.into_iter().map(Judged::User).collect();
            // A verdict notes the blocks that are in effect. After an error, the next round does.
            let _ = self.settle_without_waiting(&waiting).await;
        }

        let version = Some((connections.version(), self.state().access().position()));
        let lists = connections.tunnels(None);
        let mut closing = 0;
        if watch.seen != version
            && let Ok(owners) = self.view(ViewScope::Devices, possible_owners(&lists)).await
        {
            watch.seen = version;
            let survey = TunnelSurvey::new(&owners, &lists);
            closing = self.close_tunnels(&survey, &[])
                + self.close_revoked(&survey, &watch.crl_arrivals).await;
        }
        let took = began.elapsed();
        if closing > 0 {
            connections.refresh().await;
            // Only this list may show them as closed, and a verdict counts what is noted here.
            let lists = connections.tunnels(None);
            if let Ok(owners) = self.view(ViewScope::Devices, possible_owners(&lists)).await {
                let survey = TunnelSurvey::new(&owners, &lists);
                self.close_tunnels(&survey, &[]);
                self.close_revoked(&survey, &watch.crl_arrivals).await;
            }
        }
        (took, if is_alert || is_waiting { judge_every } else { Duration::MAX })
    }

    /// Orders the closing of the tunnels that revoked devices have got, and returns their number.
    async fn close_revoked(&self, survey: &TunnelSurvey<'_>, arrivals: &CrlArrivals) -> usize {
        let suspects = survey.suspects(self.last_plain_name(), arrivals);
        if suspects.is_empty() {
            return 0;
        }
        // That fails only if the node is stopping.
        let Ok(mut facts) = self.machine_facts().await else { return 0 };
        facts.add_pkis(survey.people);

        let mut count = 0;
        for suspect in suspects {
            if let Some(farewell) = suspect.farewell(&facts) {
                self.order_closing(suspect.found, farewell == Farewell::Stop);
                count += 1;
            }
        }
        count
    }

    fn order_closing(&self, found: &SurveyedTunnel<'_>, is_final: bool) {
        // A list from a status file has no numbers. The next list is from the socket.
        if let Some(tunnel) = found.tunnel.key() {
            let closing = Closing { tunnel, is_final, identifies: false };
            self.people.connections.close(&found.list.server, closing);
        }
    }

    /// Forgets the connections of `user`, who has access again.
    pub fn forget_intrusions(&self, user: &UserName) {
        self.intrusions.lock().retain(|other| other != user);
    }

    /// Notes the users among `cases` who can make no new connection. Unless jeton `has_looked`, a
    /// connection that it has not seen yet may be from just before.
    pub(in crate::access) fn note_blocks_in_effect(&self, cases: &[Case], has_looked: bool) {
        let state = self.state();
        let now = self.ledger.now().plus(u64::from(!has_looked));
        let mut intrusions = self.intrusions.lock();
        let shut_out = cases.iter().filter(|case| !case.reasons.can_connect());
        for user in shut_out.filter_map(|case| case.subject.user()) {
            let since = in_effect_since(&state, &user.name, self.started_at, now);
            intrusions.note_in_effect(&user.name, since);
        }
    }

    /// Has the servers close the tunnels of intruders and those in `sweeps`. Returns their lists
    /// after that, or at `until`, and how many tunnels in `sweeps` were closed.
    pub(in crate::access) async fn disconnect(
        &self,
        files: &FileEvidence<'_>,
        sweeps: &[TunnelScope],
        until: Instant,
    ) -> (Vec<ServerTunnels>, usize) {
        let mut swept = BTreeSet::new();
        loop {
            let asked_at = std::time::Instant::now();
            self.people.connections.refresh_within(LIST_WITHIN).await;
            let lists = self.lists_since(asked_at, files);
            let owners = self.tunnel_owners(files.people, &lists).await;
            let survey = TunnelSurvey::new(&owners, &lists);
            swept.extend(survey.closed_by(sweeps));

            let is_closing = self.close_tunnels(&survey, sweeps) > 0;
            let is_done = !is_closing && !may_still_answer(&lists, &files.facts.servers);
            if is_done || Instant::now() >= until {
                return (lists, swept.len());
            }
            sleep(if is_closing { ASK_AFTER_CLOSING } else { ASK_AFTER_SILENCE }).await;
        }
    }

    /// Notes the tunnels of intruders, and orders the closing of these and of those in `sweeps`.
    /// Returns how many of them a further list can show as closed.
    fn close_tunnels(&self, survey: &TunnelSurvey<'_>, sweeps: &[TunnelScope]) -> usize {
        for (person, found) in survey.intruders() {
            let (user, server) = (&person.name, &found.list.server);
            if self.intrusions.lock().note(user, server, found.tunnel, self.ledger.now()) {
                let did = format!("found {user} connected to {server} after the block");
                self.record_own_action(Some(user), did);
            }
        }

        self.note_lost_devices(survey);
        let mut to_close = survey.to_close(sweeps);
        to_close
            .retain(|(found, _)| !self.lost_devices.lock().awaits(found.tunnel, survey.people.now));
        for &(found, is_final) in &to_close {
            self.order_closing(found, is_final);
        }
        to_close.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_step_is_due_at_first_and_then_once_in_each_period() {
        let mut last = None;
        for (seconds, expected) in [(0, true), (3, false), (1, true), (3, false), (9, true)] {
            tokio::time::advance(Duration::from_secs(seconds)).await;
            assert_eq!(is_due(&mut last, Duration::from_secs(4)), expected);
        }
    }
}
