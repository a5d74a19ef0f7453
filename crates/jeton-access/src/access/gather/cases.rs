//! What this node finds about the users, devices and links that are judged.

use std::collections::BTreeSet;

use jeton_api::json::servers::ServerConfirmation;
use jeton_api::json::ways_in::{WayIn, WayInKind};
use jeton_core::token::UserName;
use jeton_ledger::{NodeId, RevocationPosition};
use tokio::time::Instant;

use crate::access::decide::cases::{AccessEvidence, Case, Judged, complete_all};
use crate::access::decide::files::{FileEvidence, OtherNames};
use crate::access::decide::servers::ServerEvidence;
use crate::access::decide::survey::TunnelSurvey;
use crate::access::state::Access;
use crate::error::ServiceError;
use crate::people::{People, ViewOf, ViewScope};

/// A request for verdicts.
pub(in crate::access) struct Inquiry<'a> {
    pub(in crate::access) judged: &'a [Judged],
    /// The position from which closed tunnels count.
    pub(in crate::access) since: Option<u64>,
    pub(in crate::access) deadline: Instant,
    /// Whether the servers are asked for their tunnels.
    pub(in crate::access) may_look: bool,
    /// The nodes that speak for their own servers.
    pub(in crate::access) covered: BTreeSet<NodeId>,
}

impl<'a> Inquiry<'a> {
    /// Returns a request that looks at no tunnel if `deadline` has passed.
    pub(in crate::access) fn new(
        judged: &'a [Judged],
        since: Option<u64>,
        deadline: Instant,
    ) -> Self {
        let may_look = Instant::now() < deadline;
        Self { judged, since, deadline, may_look, covered: BTreeSet::new() }
    }
}

impl Access {
    /// Returns the users who are judged, or whose single devices or links are.
    pub(in crate::access) fn holders(&self, judged: &[Judged]) -> Vec<UserName> {
        let state = self.state();
        judged.iter().filter_map(|one| one.holder(&state)).collect()
    }

    /// Returns the view of the `holders`, and a way in if the profiles of the judged users cannot be
    /// read.
    pub(in crate::access) async fn people_to_judge(
        &self,
        judged: &[Judged],
        holders: &[UserName],
    ) -> Result<(People, Option<WayIn>), ServiceError> {
        let people = if judged.iter().any(|one| one.user().is_some()) {
            self.view_near(holders, ViewOf::judged(holders)).await
        } else {
            self.view(ViewScope::Devices, ViewOf::users(holders)).await
        };
        match people {
            Err(ServiceError::Profiles(error)) => {
                let cause = format!("jeton cannot check the user's other profiles: {error}");
                let way = WayIn::new(WayInKind::Profile, cause, "run `jeton config check`");
                Ok((self.view(ViewScope::Devices, ViewOf::All).await?, Some(way)))
            }
            result => Ok((result?, None)),
        }
    }

    /// Returns what the ledger and the files say about each of `judged`.
    pub(in crate::access) async fn open_cases(
        &self,
        judged: &[Judged],
        files: &FileEvidence<'_>,
        unreadable: Option<&WayIn>,
    ) -> Vec<Case> {
        let names = OtherNames::new(files.people);
        let mut cases = Vec::new();
        for one in judged {
            let mut case = Case::new(one, files, &names);
            if let Some(revocation) = one.revocation()
                && let Some(way) = self.unlisted_way(&revocation).await
            {
                case.reasons.open_ways.insert(0, way.clone());
                case.reasons.possible_loss = Some(way);
            }
            if one.user().is_some() {
                case.reasons.open_ways.extend(unreadable.cloned());
            }
            cases.push(case);
        }
        cases
    }

    /// Returns the first and the last position of the revocations that the servers have to confirm.
    pub(in crate::access) fn range(
        &self,
        inquiry: &Inquiry<'_>,
    ) -> (RevocationPosition, RevocationPosition) {
        let last = self.state().access().last_real_position();
        (inquiry.since.map_or(last, RevocationPosition), last)
    }

    pub(in crate::access) async fn confirmation(
        &self,
        inquiry: &Inquiry<'_>,
    ) -> ServerConfirmation {
        if !self.profiles.has_download_keys() {
            return ServerConfirmation::default();
        }
        let wait = inquiry.deadline.saturating_duration_since(Instant::now());
        self.coordinator.confirmation_within(Some(self.range(inquiry)), wait).await
    }

    /// Adds to `cases` what the running servers show, after `swept` tunnels were closed.
    pub(in crate::access) fn complete_cases(
        &self,
        cases: &mut [Case],
        files: &FileEvidence<'_>,
        servers: &ServerEvidence,
        survey: &TunnelSurvey<'_>,
        swept: usize,
    ) {
        let (intrusions, lost) = (&self.intrusions.lock(), &self.lost_devices.lock());
        complete_all(cases, &AccessEvidence { files, servers, survey, intrusions, lost }, swept);
    }
}
