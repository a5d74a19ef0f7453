//! Collects this node's facts of a verdict, in the order in which they come true: the files, the
//! servers' confirmation, and then the tunnels.

use std::collections::BTreeSet;
use std::time::Duration;

use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::RevocationPosition;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use super::access_view::AccessView;
use super::cases::{Case, Inquiry, Judged};
use super::net::Sweep;
use crate::access::decide::node_verdict::NodeVerdict;
use crate::access::decide::survey::TunnelSurvey;
use crate::access::decide::verdict::{VerdictFacts, VerdictSubject};
use crate::api::servers::ServerConfirmation;
use crate::api::ways_in::{UserAccess, WayIn, WayInKind};
use crate::people::{People, ViewOf, ViewScope};
use crate::service::{Service, ServiceError};

/// How long a request waits for what is about to close, unless it says otherwise.
pub(crate) const DEFAULT_WAIT: Duration = Duration::from_secs(5);

/// How often to look again while root is about to close a way in.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// How long the look at the tunnels may take even after the deadline.
pub(super) const TUNNELS_WITHIN: Duration = Duration::from_secs(3);

fn is_closing(ways: &[WayIn]) -> bool {
    ways.iter().any(|way| way.closing)
}

/// What one node finds, in the order of the request.
#[derive(Deserialize, Serialize)]
pub(crate) struct NodeVerdicts {
    pub(super) verdicts: Vec<NodeVerdict>,
    /// Whether waiting will close no further way in.
    pub(super) is_settled: bool,
}

impl Service {
    /// Returns what this node finds and what all servers have confirmed, once waiting would not
    /// change that, or soon after the deadline.
    pub(super) async fn own_verdicts(
        &self,
        inquiry: &Inquiry<'_>,
    ) -> Result<(NodeVerdicts, ServerConfirmation), ServiceError> {
        let Inquiry { judged, since, deadline, may_look, ref covered } = *inquiry;
        let users: Vec<_> = judged.iter().filter_map(Judged::user).cloned().collect();
        loop {
            let (people, unreadable) = self.people_to_judge(judged, &users).await?;
            let view = self.access_view(&people, users.clone(), covered).await?;
            let mut cases = self.cases(&view, judged).await;
            let is_settled = !cases.iter().any(|case| is_closing(&case.facts.open_ways));
            if !is_settled && Instant::now() < deadline {
                sleep(LOOK_EVERY).await;
                continue;
            }

            for case in
                cases.iter_mut().filter(|case| matches!(case.subject, VerdictSubject::User(_)))
            {
                case.facts.open_ways.extend(unreadable.clone());
            }
            let confirmation = self.confirmation_by(since, deadline).await;
            let mut own = confirmation.clone();
            own.servers.retain(|server| server.node().is_none_or(|id| !covered.contains(&id)));
            let look_until = may_look.then(|| deadline.max(Instant::now() + TUNNELS_WITHIN));
            let verdicts = self.decide_all(&view, cases, &own, look_until).await;

            let is_settled = is_settled && confirmation.is_settled();
            if is_settled {
                self.note_blocks_in_effect(judged, &verdicts, may_look);
            }
            return Ok((NodeVerdicts { verdicts, is_settled }, confirmation));
        }
    }

    /// Returns the view, and a way in if the profiles of the judged `users` cannot be read.
    async fn people_to_judge(
        &self,
        judged: &[Judged],
        users: &[UserName],
    ) -> Result<(People, Option<WayIn>), ServiceError> {
        let holders: Vec<_> = judged.iter().filter_map(Judged::holder).cloned().collect();
        let people = if users.is_empty() {
            self.people_of(ViewScope::Devices, ViewOf::users(&holders)).await
        } else {
            self.people_or_all(&holders).await
        };
        match people {
            Err(ServiceError::Profiles(error)) => {
                let cause = format!("jeton cannot check the user's other profiles: {error}");
                let way = WayIn::new(WayInKind::Profile, cause, "run `jeton config check`");
                Ok((self.people_within(ViewScope::Devices).await?, Some(way)))
            }
            result => Ok((result?, None)),
        }
    }

    async fn confirmation_by(&self, since: Option<u64>, deadline: Instant) -> ServerConfirmation {
        if !self.redeemer.profiles.has_download_keys() {
            return ServerConfirmation::default();
        }
        let last = self.ledger.copy().state.access().last_real_position();
        let range = (since.map_or(last, RevocationPosition), last);
        let wait = deadline.saturating_duration_since(Instant::now());
        self.coordinator.confirmation_within(Some(range), wait).await
    }

    async fn decide_all(
        &self,
        view: &AccessView<'_>,
        cases: Vec<Case>,
        confirmation: &ServerConfirmation,
        look_until: Option<Instant>,
    ) -> Vec<NodeVerdict> {
        let local = &view.facts.servers;
        let now = self.now();
        let mut sweep = cases.iter().find_map(|case| case.sweep(now));
        let needs_lists = cases.iter().any(|case| case.tunnels_of.is_some());
        let lists = self
            .tunnels_after_closing(view, sweep.as_mut(), look_until.filter(|_| needs_lists))
            .await;
        let owners = self.tunnel_owners(view.people, &lists).await;
        let survey = TunnelSurvey::new(&owners, &lists);

        // The servers count the tunnels of all subjects together.
        let cut: u32 = confirmation.all().map(|server| server.tunnels_cut).sum();
        let cut = if cases.len() == 1 { cut as usize } else { 0 };
        let has_servers = !view.is_relayed || confirmation.all().next().is_some();
        let decide_one = |Case { subject, mut facts, tunnels_of }| {
            if view.is_relayed {
                facts.open_ways.retain(|way| way.kind == WayInKind::UnnamedServer);
                facts.doubts = view.facts.unnamed_doubts().collect();
                facts.pki_certificate = None;
            }
            let mut closed = 0;
            if let (VerdictSubject::User(_), Some(user)) = (&subject, &tunnels_of) {
                let revoked_at = self.revoked_at(user).unwrap_or(now);
                facts.doubts.extend(self.unknown_certificate_doubt(view, &lists, user));
                let intrusions = self.intrusions.lock();
                let came_back = intrusions.after_block(user, now);
                facts.doubts.extend(came_back.map(|intrusion| intrusion.describe(user)));
                facts.tunnels = survey.checks(user, |_| true);
                closed = intrusions.closed_since(user, revoked_at);
            } else if let Some(sweep) = sweep.as_ref().filter(|_| tunnels_of.is_some()) {
                facts.tunnels = survey.checks(&sweep.user, |tunnel| sweep.covers(tunnel));
                closed = sweep.closed.len();
            }
            let (confirmation, connections_closed) =
                (has_servers.then_some(confirmation), closed.max(cut));
            NodeVerdict::new(
                subject,
                VerdictFacts { confirmation, local, connections_closed, ..facts },
            )
        };
        cases.into_iter().map(decide_one).collect()
    }

    /// Returns how `users` can connect besides their devices from jeton, once no way in is about to
    /// close, or at `deadline`.
    pub(crate) async fn ways_in(
        &self,
        users: &[UserName],
        deadline: Instant,
    ) -> Result<Vec<UserAccess>, ServiceError> {
        loop {
            let people = self.people_around(users).await?;
            let view = self.access_view(&people, users.to_vec(), &BTreeSet::new()).await?;
            let judged: Vec<_> = users.iter().map(|user| view.judge(user)).collect();
            if !judged.iter().any(|one| is_closing(&one.open_ways)) || Instant::now() >= deadline {
                return Ok(judged);
            }
            sleep(LOOK_EVERY).await;
        }
    }
}

impl Case {
    /// Returns the tunnels to close for a certificate of the PKI that the servers refuse by `now`.
    fn sweep(&self, now: UnixSeconds) -> Option<Sweep> {
        let is_due =
            matches!(self.subject, VerdictSubject::PkiDevice(_)) && self.facts.open_ways.is_empty();
        Some(Sweep::new(self.tunnels_of.clone().filter(|_| is_due)?, now))
    }
}
