//! The verdicts of the whole cluster: what this node finds, and what it hears from the nodes beside
//! the VPN servers.

use std::iter;
use std::time::Duration;

use jeton_core::token::UserName;
use jeton_ledger::RevocationPosition;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use super::cases::{Inquiry, Judged};
use super::verdicts::{DEFAULT_WAIT, NodeVerdicts, TUNNELS_WITHIN};
use super::witnesses::WitnessAnswers;
use crate::access::decide::node_verdict::NodeVerdict;
use crate::access::decide::verdict::JudgedUser;
use crate::api::servers::WAIT_MAX_S;
use crate::api::verdict::{AccessVerdict, VerdictList};
use crate::api::ways_in::Verdict;
use crate::peers::calls::NodeTopic;
use crate::people::{ViewOf, ViewScope};
use crate::service::{Service, ServiceError};

/// How long a node may take to answer if it is not to wait, and how long after its wait otherwise.
/// It then still looks at the tunnels.
const QUICK_ANSWER: Duration = Duration::from_secs(3);
const LATE_ANSWER: Duration = Duration::from_secs(8);

/// How long a node that is asked waits for the revocations that the question is about.
const APPLIED_WITHIN: Duration = Duration::from_secs(2);
const LOOK_EVERY: Duration = Duration::from_millis(10);

/// Asks a node for the verdicts by its own machine.
#[derive(Deserialize, Serialize)]
pub(crate) struct VerdictQuestion {
    judged: Vec<Judged>,
    /// The last revocation that the sender has applied.
    position: RevocationPosition,
    since: Option<u64>,
    wait_ms: u64,
}

/// The verdicts of all nodes, and what each node knows of each judged user's name.
pub(super) type ClusterVerdicts = (VerdictList, Vec<Vec<JudgedUser>>);

impl Service {
    /// Returns the verdicts once waiting would not change them, or soon after `deadline`. If that has
    /// passed, no server is asked for its tunnels. Closed tunnels count from the position `since` on.
    pub(crate) async fn verdicts(
        &self,
        judged: &[Judged],
        since: Option<u64>,
        deadline: Instant,
    ) -> Result<VerdictList, ServiceError> {
        Ok(self.verdicts_and_names(judged, since, deadline).await?.0)
    }

    pub(super) async fn verdicts_and_names(
        &self,
        judged: &[Judged],
        since: Option<u64>,
        deadline: Instant,
    ) -> Result<ClusterVerdicts, ServiceError> {
        let inquiry = Inquiry::new(judged, since, deadline);
        let heard = self.ask_for_verdicts(&inquiry).await;
        let inquiry = Inquiry { covered: heard.covered(), ..inquiry };
        let (own, mut confirmation) = self.own_verdicts(&inquiry).await?;

        let failures: Vec<_> =
            heard.failures.iter().map(|(node, error)| (node.address.as_str(), *error)).collect();
        let (mut verdicts, mut names) = (Vec::new(), Vec::new());
        for (number, verdict) in own.verdicts.into_iter().enumerate() {
            let others: Vec<(&str, &NodeVerdict)> = heard
                .answers
                .iter()
                .filter_map(|(node, all)| Some((node.address.as_str(), all.verdicts.get(number)?)))
                .collect();
            let all = iter::once(&verdict).chain(others.iter().map(|(_, other)| *other));
            names.push(all.filter_map(NodeVerdict::user).cloned().collect());
            verdicts.push(verdict.combine(&others, &failures));
        }

        // A fresh list of tunnels outweighs what a server remarked at the revocation.
        if verdicts.iter().all(|verdict| verdict.tunnels_left.is_none()) {
            confirmation.servers.iter_mut().for_each(|server| server.tunnels_left = None);
        }
        let is_settled = own.is_settled && heard.answers.iter().all(|(_, all)| all.is_settled);
        Ok((VerdictList { verdicts, confirmation, is_settled }, names))
    }

    async fn ask_for_verdicts(&self, inquiry: &Inquiry<'_>) -> WitnessAnswers<NodeVerdicts> {
        let wait = inquiry.deadline.saturating_duration_since(Instant::now());
        let question = VerdictQuestion {
            judged: inquiry.judged.to_vec(),
            position: self.ledger.copy().state.access().position(),
            since: inquiry.since,
            wait_ms: u64::try_from(wait.as_millis()).unwrap_or(u64::MAX),
        };
        let within = if inquiry.may_look { wait + LATE_ANSWER } else { QUICK_ANSWER };
        self.ask_witnesses(NodeTopic::Access, &question, within).await
    }

    /// Returns the verdict about the device with this `name`, if `user` has such a device.
    pub(crate) async fn own_device_verdict(&self, user: &UserName, name: &str) -> Option<Verdict> {
        let deadline = Instant::now() + DEFAULT_WAIT;
        let Ok(people) = self.people_of(ViewScope::Devices, ViewOf::users([user])).await else {
            return Some(Verdict::Unchecked);
        };
        let mut devices = people.user(user)?.devices.iter();
        // A user revokes no certificate of the PKI.
        let device = devices.find(|one| one.name() == name && one.pki_certificate().is_none())?;
        let list = self.verdicts(&[Judged::Device(user.clone(), device.id)], None, deadline).await;
        let verdict = list.ok().and_then(|list| Some(list.verdicts.first()?.verdict));
        Some(verdict.unwrap_or(Verdict::Unchecked))
    }

    /// Returns those of the blocked `users` who have a way in, or whose recent block is unchecked.
    pub(crate) async fn unfinished(
        &self,
        users: Vec<UserName>,
    ) -> Result<Vec<UserName>, ServiceError> {
        if users.is_empty() {
            return Ok(users);
        }
        let judged: Vec<_> = users.iter().cloned().map(Judged::User).collect();
        let list = self.verdicts(&judged, None, Instant::now() + TUNNELS_WITHIN).await?;
        let is_unfinished = |(user, judged): &(UserName, AccessVerdict)| {
            let is_recent = self.is_recently_revoked(user);
            judged.has_own_way() || (judged.verdict == Verdict::Unchecked && is_recent)
        };
        let pairs = users.into_iter().zip(list.verdicts);
        Ok(pairs.filter(is_unfinished).map(|(user, _)| user).collect())
    }

    /// Returns the verdicts by this machine; `None` if it has no VPN server.
    pub(crate) async fn answer_about_access(
        &self,
        question: VerdictQuestion,
    ) -> Result<Option<NodeVerdicts>, ServiceError> {
        if !self.access_sources.is_beside_server() {
            return Ok(None);
        }
        let VerdictQuestion { judged, position, since, wait_ms } = question;
        let wait = Duration::from_millis(wait_ms).min(Duration::from_secs(WAIT_MAX_S.into()));
        let inquiry = Inquiry::new(&judged, since, Instant::now() + wait);

        let give_up = Instant::now() + APPLIED_WITHIN;
        while !self.has_applied(position) {
            if Instant::now() >= give_up {
                return Err(ServiceError::behind());
            }
            sleep(LOOK_EVERY).await;
        }
        // A verdict waits for root only once the ledger has the request.
        self.request_pki_revocations().await?;
        let inquiry = Inquiry { covered: self.other_node_ids(), ..inquiry };
        Ok(Some(self.own_verdicts(&inquiry).await?.0))
    }

    fn has_applied(&self, position: RevocationPosition) -> bool {
        !self.ledger.status().staleness.is_stale()
            && position <= self.ledger.copy().state.access().position()
    }
}

#[cfg(test)]
mod tests {
    use jeton_core::token::{Batch, KeyId, Nonce, TokenId, UnixSeconds};
    use jeton_ledger::{DeviceId, DownloadId};

    use super::*;
    use crate::api::revocations::NewRevocation;

    #[test]
    fn each_subject_arrives_as_it_was_sent() {
        let user = UserName::new("mira").unwrap();
        let token = TokenId { key_id: KeyId([1; 4]), nonce: Nonce([2; 16]) };
        let judged = vec![
            Judged::User(user.clone()),
            Judged::Device(user.clone(), DeviceId::Jeton(DownloadId { token, number: 3 })),
            Judged::Device(user.clone(), DeviceId::Pki("0A".parse().unwrap())),
            Judged::Revocation(NewRevocation::user(user).with_downloads()),
            Judged::Revocation(NewRevocation::token(token.nonce, None)),
            Judged::Revocation(NewRevocation::token(token.nonce, Some(UnixSeconds::new(5)))),
            Judged::Revocation(NewRevocation::batch(Batch([4; 4]))),
            Judged::Revocation(NewRevocation::key(token.key_id)),
            Judged::Revocation(NewRevocation::download(
                format!("{}/3", token.nonce).parse().unwrap(),
            )),
        ];
        let sent = serde_json::to_vec(&judged).unwrap();
        assert_eq!(serde_json::from_slice::<Vec<Judged>>(&sent).unwrap(), judged);
    }
}
