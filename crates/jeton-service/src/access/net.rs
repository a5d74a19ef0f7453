//! The net under all revocations: it closes each connection of a user who must be out, however that
//! user got in, and remembers those that began while the block was in effect.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use jeton_core::os::{durable, input};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::RevocationPosition;
use jeton_openvpn::server::TunnelNames;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use super::access_view::AccessView;
use super::cases::{Inquiry, Judged};
use super::decide::intrusions::Intrusions;
use super::decide::survey::TunnelSurvey;
use crate::access::decide::node_verdict::NodeVerdict;
use crate::api::connections::{Closing, SocketState, Tunnel, TunnelKey};
use crate::people::connections::{GATE_STATUS, ServerTunnels, TunnelClaim, possible_owners};
use crate::people::{People, ViewScope, must_be_out};
use crate::service::Service;

/// The bounds of the pause between two rounds. Within them, it is this many times as long as a round.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(15);
const PAUSE_FACTOR: u32 = 20;

/// For how many seconds after a block or an intrusion the servers are asked for their lists, and how
/// often. At other times they report once a minute, because they log each question.
const ALERT_FOR_S: u64 = 120;
const ASK_EVERY: Duration = Duration::from_secs(4);

/// How often to judge a block that has left a way open, outside of an alert.
const JUDGE_EVERY: Duration = Duration::from_secs(30);

/// How often to look whether the faults have to be saved.
const SAVE_EVERY: Duration = Duration::from_millis(500);

/// How long a server gets to list its tunnels. A socket that is held takes a second to say so.
const LIST_WITHIN: Duration = Duration::from_secs(2);

/// How many seconds a block is taken to need, if it is older than this run of the service.
const IN_EFFECT_AFTER_S: u64 = 60;

/// For how many seconds a block counts as recent, so that its doubts are shown.
const RECENT_S: u64 = 86_400;

/// Closes once the tunnels that a revoked certificate of the PKI may have. The servers list them under
/// the name of the user, whose other devices connect again.
pub(super) struct Sweep {
    pub(super) user: UserName,
    /// When the servers were known to refuse the certificate.
    refused_at: UnixSeconds,
    pub(super) closed: BTreeSet<TunnelKey>,
}

impl Sweep {
    pub(super) const fn new(user: UserName, refused_at: UnixSeconds) -> Self {
        Self { user, refused_at, closed: BTreeSet::new() }
    }

    pub(super) fn covers(&self, tunnel: &Tunnel) -> bool {
        let device = tunnel.name.as_deref().and_then(TunnelNames::user_and_suffix);
        device.is_none_or(|(user, _)| user != self.user.as_str())
            && tunnel.since.is_none_or(|since| since <= self.refused_at.get())
    }
}

impl Service {
    /// Returns when devices of `user` were last revoked.
    pub(super) fn revoked_at(&self, user: &UserName) -> Option<UnixSeconds> {
        self.ledger.copy().state.access().revoked_at(user)
    }

    pub(super) fn is_recently_revoked(&self, user: &UserName) -> bool {
        self.revoked_at(user).is_some_and(|at| self.now() < at.plus(RECENT_S))
    }

    /// Watches the connections of the users who must be out. Those that are faults are kept in the
    /// ledger's directory `dir`, which others cannot read. Never returns.
    pub(crate) async fn watch_intruders(&self, dir: &Path) {
        let file = dir.join("intrusions");
        let saved = input::regular(&file, input::LIST_MAX).unwrap_or_default();
        self.intrusions.lock().restore(&saved);
        tokio::join!(self.save_intrusions(&file, saved.to_vec()), self.close_intrusions());
    }

    /// Keeps `file`, which has the bytes `saved`, current. Never returns.
    async fn save_intrusions(&self, file: &Path, mut saved: Vec<u8>) {
        if saved.is_empty() {
            saved = Intrusions::default().save(self.now());
        }
        loop {
            sleep(SAVE_EVERY).await;
            let current = self.intrusions.lock().save(self.now());
            if current != saved {
                saved.clone_from(&current);
                let file = file.to_owned();
                // Without the file, a restart ends the fault early. The audit log still has it.
                let _ = spawn_blocking(move || durable::replace(&file, 0o600, &current)).await;
            }
        }
    }

    async fn close_intrusions(&self) {
        let connections = &self.people_sources.connections;
        let (mut pause, mut asked_at, mut seen) = (PAUSE_MIN, Instant::now(), None);
        let mut judge_at = Instant::now();
        loop {
            sleep(pause).await;
            // A node that is cut off may not know that a user was unblocked.
            if self.ledger.status().staleness.is_stale() || connections.tunnels(None).is_empty() {
                continue;
            }
            let (shut_out, is_alert) = self.shut_out_users();
            if shut_out.is_empty() {
                continue;
            }
            if is_alert && asked_at.elapsed() >= ASK_EVERY {
                asked_at = Instant::now();
                connections.refresh().await;
            }

            let began = Instant::now();
            let is_waiting = |user: &UserName| !self.intrusions.lock().is_in_effect(user);
            let waiting: Vec<_> =
                shut_out.into_iter().filter(is_waiting).map(Judged::User).collect();
            if !waiting.is_empty() && (is_alert || judge_at <= began) {
                judge_at = began + JUDGE_EVERY;
                // A verdict notes the blocks that are in effect. After an error, the next round does.
                let _ = self.own_verdicts(&Inquiry::new(&waiting, None, began)).await;
            }
            let version =
                Some((connections.version(), self.ledger.copy().state.access().position()));
            let mut is_closing = false;
            let lists = connections.tunnels(None);
            if seen != version
                && let Ok(owners) =
                    self.people_of(ViewScope::Devices, possible_owners(&lists)).await
            {
                seen = version;
                is_closing = self.close_tunnels(&owners, &lists, None) > 0;
            }
            pause = (began.elapsed() * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX);
            if is_closing {
                connections.refresh().await;
            }
        }
    }

    /// Returns the users who must be out, and whether one was just blocked or has just come back.
    fn shut_out_users(&self) -> (BTreeSet<UserName>, bool) {
        let (state, now) = (self.ledger.copy().state, self.now());
        let with_last_day = state.registry().last_days().map(|(user, _)| user);
        let users = state.access().blocked().iter().chain(with_last_day);
        let users: BTreeSet<_> = users.filter(|user| must_be_out(&state, user)).cloned().collect();

        let mut intrusions = self.intrusions.lock();
        intrusions.retain(|user| users.contains(user));
        let revoked = state.access().users_since(RevocationPosition::default());
        let blocked_at = revoked.filter(|(user, _)| users.contains(*user)).map(|(_, at)| at);
        let is_alert =
            blocked_at.chain(intrusions.last_seen_at()).any(|at| now < at.plus(ALERT_FOR_S));
        (users, is_alert)
    }

    /// Forgets the connections of `user`, who has access again.
    pub(crate) fn forget_intrusions(&self, user: &UserName) {
        self.intrusions.lock().retain(|other| other != user);
    }

    /// Notes the users among `judged` whose `verdicts` show no way in. Unless jeton `has_looked`, a
    /// connection that it has not seen yet may be from just before.
    pub(super) fn note_blocks_in_effect(
        &self,
        judged: &[Judged],
        verdicts: &[NodeVerdict],
        has_looked: bool,
    ) {
        let state = self.ledger.copy().state;
        let now = self.now().plus(u64::from(!has_looked));
        let mut intrusions = self.intrusions.lock();
        for (judged, NodeVerdict { verdict, .. }) in judged.iter().zip(verdicts) {
            let Some(user) = judged.user().filter(|_| !verdict.has_own_way()) else { continue };
            let assumed = state.access().revoked_at(user).map(|at| at.plus(IN_EFFECT_AFTER_S));
            let since = assumed.filter(|at| *at < self.started_at).unwrap_or(now);
            intrusions.note_in_effect(user, since);
        }
    }

    /// Has the servers close the tunnels of intruders and those of `sweep`, and returns their lists
    /// after that, or at `until`. Without a time, it asks no server, and no list counts as fresh.
    pub(super) async fn tunnels_after_closing(
        &self,
        view: &AccessView<'_>,
        mut sweep: Option<&mut Sweep>,
        until: Option<Instant>,
    ) -> Vec<ServerTunnels> {
        let connections = &self.people_sources.connections;
        let local = &view.facts.servers;
        let is_local = |list: &ServerTunnels| local.iter().any(|own| own.name == list.server);
        loop {
            let asked_at = std::time::Instant::now();
            if until.is_some() {
                connections.refresh_within(LIST_WITHIN).await;
            }
            let mut lists = connections.tunnels(Some(asked_at));
            // For another machine that has not answered, its own report counts.
            lists.retain(|list| {
                list.socket.is_some() || is_local(list) || list.server == GATE_STATUS
            });
            for own in local {
                if lists.iter().all(|list| list.server != own.name) {
                    lists.push(ServerTunnels {
                        server: own.name.clone(),
                        ..ServerTunnels::default()
                    });
                }
            }
            let Some(until) = until else { return lists };

            let owners = self.tunnel_owners(view.people, &lists).await;
            let closing = self.close_tunnels(&owners, &lists, sweep.as_deref_mut());
            let may_answer = |list: &ServerTunnels| {
                is_local(list) && matches!(list.socket, None | Some(SocketState::Held { .. }))
            };
            if (closing == 0 && !lists.iter().any(may_answer)) || Instant::now() >= until {
                return lists;
            }
            sleep(Duration::from_millis(if closing == 0 { 200 } else { 20 })).await;
        }
    }

    /// Notes the tunnels of intruders, and orders the closing of these and of those of `sweep`.
    /// Returns how many of them a further list can show as closed. The view `owners` has to cover the
    /// [`possible_owners`] of all tunnels.
    pub(super) fn close_tunnels(
        &self,
        owners: &People,
        lists: &[ServerTunnels],
        sweep: Option<&mut Sweep>,
    ) -> usize {
        let survey = TunnelSurvey::new(owners, lists);
        let mut to_close = Vec::new();
        for (person, found) in survey.intruders() {
            let user = &person.name;
            if self.intrusions.lock().note(user, found.server, found.tunnel, self.now()) {
                let server = found.server;
                self.record_own_action(
                    user,
                    format!("found {user} connected to {server} after the block"),
                );
            }
            to_close.push((found, true));
        }
        if let Some(sweep) = sweep {
            for found in survey.claimed(&sweep.user, TunnelClaim::Own) {
                if sweep.covers(found.tunnel) {
                    sweep.closed.extend(found.tunnel.key().filter(|_| found.tunnel.is_closed));
                    to_close.push((found, false));
                }
            }
        }

        let can_close = |server: &str| {
            let list = lists.iter().find(|list| list.server == server && server != GATE_STATUS);
            list.is_some_and(|list| matches!(list.socket, None | Some(SocketState::Answered)))
        };
        to_close.retain(|(found, _)| !found.tunnel.is_closed && can_close(found.server));
        for (found, is_final) in &to_close {
            // A list from a status file has no numbers. The next list is from the socket.
            if let Some(tunnel) = found.tunnel.key() {
                let closing = Closing { tunnel, is_final: *is_final };
                self.people_sources.connections.close(found.server, closing);
            }
        }
        to_close.len()
    }
}
