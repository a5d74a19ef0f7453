//! Settles revocations, and returns their verdicts. It acts between the queries of `gather/cases.rs`,
//! in the order in which the evidence comes true: the servers' confirmation, their files, and then
//! their tunnels. In a cluster, it adds what the other members find.

use std::time::Duration;

use jeton_api::json::servers::{ServerConfirmation, WAIT_MAX_S};
use jeton_api::json::verdict::{AccessVerdict, VerdictList};
use jeton_api::json::ways_in::{UserAccess, Verdict};
use jeton_core::token::UserName;
use jeton_ledger::{RevocationPosition, WatchTopic};
use jeton_net::peers::calls::NodeTopic;
use jeton_net::wake;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout};

use super::decide::cases::{Case, Judged};
use super::decide::command_lines::CommandLines;
use super::decide::doubt::DoubtSource;
use super::decide::files::FileEvidence;
use super::decide::node_verdict::NodeVerdict;
use super::decide::survey::TunnelSurvey;
use super::decide::verdict::decide;
use super::gather::cases::Inquiry;
use super::state::Access;
use crate::error::ServiceError;
use crate::people::connections::ServerTunnels;
use crate::people::{ViewOf, ViewScope};

/// How long a request waits for what is about to close, unless it says otherwise.
pub const DEFAULT_WAIT: Duration = Duration::from_secs(5);

/// How long the look at the tunnels may take even after the deadline.
const TUNNELS_WITHIN: Duration = Duration::from_secs(3);

/// How long a node may take to answer if it is not to wait, and how long after its wait otherwise.
/// It then still looks at the tunnels.
const QUICK_ANSWER: Duration = Duration::from_secs(3);
const LATE_ANSWER: Duration = Duration::from_secs(8);

/// How long a node that is asked waits for the revocations that the question is about.
const APPLIED_WITHIN: Duration = Duration::from_secs(2);

/// Asks a node for the verdicts by its own machine.
#[derive(Deserialize, Serialize)]
pub struct VerdictQuestion {
    judged: Vec<Judged>,
    /// The last revocation that the sender has applied.
    position: RevocationPosition,
    since: Option<u64>,
    wait_ms: u64,
}

/// What one node finds, in the order of the request.
#[derive(Deserialize, Serialize)]
pub struct NodeVerdicts {
    verdicts: Vec<NodeVerdict>,
    is_settled: bool,
}

/// What a user who has signed in learns about the revocation of a device.
#[derive(Debug, Eq, PartialEq)]
pub struct OwnDeviceVerdict {
    /// The verdict about the device itself, apart from the `older` profiles.
    pub verdict: Verdict,
    /// The names of the user's older devices, which may be the same phone.
    pub older: Vec<String>,
    /// The names of the user's devices that have replaced it, and still work.
    pub replaced_by: Vec<String>,
    /// Whether the user has a link that a lost device may find in its mailbox.
    pub has_link: bool,
}

impl OwnDeviceVerdict {
    const UNCHECKED: Self = Self {
        verdict: Verdict::Unchecked,
        older: Vec::new(),
        replaced_by: Vec::new(),
        has_link: false,
    };
}

/// The reasons for each subject, in the order of the request.
pub(super) struct Judgment {
    pub(super) cases: Vec<Case>,
    confirmation: ServerConfirmation,
    /// Whether waiting will revoke no further access.
    is_settled: bool,
    commands: CommandLines,
}

impl Judgment {
    pub(super) fn verdicts(&self) -> Vec<AccessVerdict> {
        self.cases.iter().map(|case| decide(&case.subject, &case.reasons, &self.commands)).collect()
    }
}

impl Access {
    /// Returns the verdicts once waiting would not change them, or soon after `deadline`. If that has
    /// passed, no server is asked for its tunnels. Closed tunnels count from the position `since` on.
    pub async fn verdicts(
        &self,
        judged: &[Judged],
        since: Option<u64>,
        deadline: Instant,
    ) -> Result<VerdictList, ServiceError> {
        let judgment = self.settle(judged, since, deadline).await?;
        let verdicts = judgment.verdicts();
        let Judgment { mut confirmation, is_settled, .. } = judgment;
        // A fresh list of tunnels outweighs what a server remarked at the revocation.
        if verdicts.iter().all(|verdict| verdict.tunnels_left.is_none()) {
            confirmation.servers.iter_mut().for_each(|server| server.tunnels_left = None);
        }
        Ok(VerdictList { verdicts, confirmation, is_settled })
    }

    /// Has all nodes finish what is left of revoking `judged`, and returns what they then find.
    pub(super) async fn settle(
        &self,
        judged: &[Judged],
        since: Option<u64>,
        deadline: Instant,
    ) -> Result<Judgment, ServiceError> {
        let inquiry = Inquiry::new(judged, since, deadline);
        let wait = deadline.saturating_duration_since(Instant::now());
        let question = VerdictQuestion {
            judged: judged.to_vec(),
            position: self.state().access().position(),
            since,
            wait_ms: u64::try_from(wait.as_millis()).unwrap_or(u64::MAX),
        };
        let within = if inquiry.may_look { wait + LATE_ANSWER } else { QUICK_ANSWER };
        let heard = self.ask_members::<NodeVerdicts>(NodeTopic::Access, &question, within).await;
        let mut judgment =
            self.settle_here(&Inquiry { covered: heard.covered(), ..inquiry }).await?;

        let failures: Vec<_> =
            heard.failures.iter().map(|(node, error)| (node.address.as_str(), *error)).collect();
        for (number, case) in judgment.cases.iter_mut().enumerate() {
            let answers = heard.answers.iter();
            let others: Vec<_> = answers
                .filter_map(|(node, all)| Some((node.address.as_str(), all.verdicts.get(number)?)))
                .collect();
            case.add_nodes(&others, &failures, &judgment.commands);
        }
        judgment.is_settled &= heard.answers.iter().all(|(_, all)| all.is_settled);
        Ok(judgment)
    }

    /// Does the same on this machine alone, and asks no server for its tunnels.
    pub(super) async fn settle_without_waiting(
        &self,
        judged: &[Judged],
    ) -> Result<(), ServiceError> {
        self.settle_here(&Inquiry::new(judged, None, Instant::now())).await.map(drop)
    }

    /// Waits for the revocations, records the finished ones, and closes tunnels. Returns what this
    /// node finds once waiting would not change that, or soon after the deadline.
    async fn settle_here(&self, inquiry: &Inquiry<'_>) -> Result<Judgment, ServiceError> {
        let holders = self.holders(inquiry.judged);
        // A server that only follows jeton's files has the revocation by then, too.
        self.confirmation(inquiry).await;
        loop {
            let recovered = self.state().recovered_devices().count();
            let (people, unreadable) = self.people_to_judge(inquiry.judged, &holders).await?;
            let files = self.file_evidence(&people, holders.clone(), &inquiry.covered).await?;
            // A device that was recovered meanwhile is no longer lost, but may not be in `people`.
            if files.state.recovered_devices().count() > recovered {
                continue;
            }
            let mut cases = self.open_cases(inquiry.judged, &files, unreadable.as_ref()).await;
            let is_closing = cases.iter().any(|case| case.reasons.is_closing());
            if is_closing && Instant::now() < inquiry.deadline {
                // Root sends no event when it has revoked in the PKI.
                sleep(wake::POLL).await;
                continue;
            }

            // An unblock may follow this verdict at once, and must find the revocations final.
            self.record_finished_revocations(&people).await;
            let confirmation = self.confirmation(inquiry).await;
            let (lists, swept) =
                self.close_remaining_tunnels(&cases, &files, &confirmation, inquiry).await;

            let confirmed = (confirmation.clone(), Some(self.range(inquiry).0));
            let servers = self.server_evidence(&files, confirmed, lists, &inquiry.covered);
            let owners = self.tunnel_owners(&people, &servers.lists).await;
            let survey = TunnelSurvey::new(&owners, &servers.lists);
            self.note_lost_devices(&survey);
            self.complete_cases(&mut cases, &files, &servers, &survey, swept);
            let is_recovering = cases.iter().any(Case::awaits_lost_device);
            if is_recovering && Instant::now() < inquiry.deadline {
                wake::changed(&mut self.ledger.watch(WatchTopic::Access), wake::POLL).await;
                continue;
            }
            let is_settled = !is_closing && !is_recovering && confirmation.is_settled();
            if is_settled {
                self.note_blocks_in_effect(&cases, inquiry.may_look);
            }
            return Ok(Judgment {
                cases,
                confirmation,
                is_settled,
                commands: files.facts.commands,
            });
        }
    }

    /// Closes the tunnels of `cases` that are left, if the inquiry allows that. Returns the servers'
    /// lists, and how many tunnels were closed.
    async fn close_remaining_tunnels(
        &self,
        cases: &[Case],
        files: &FileEvidence<'_>,
        confirmation: &ServerConfirmation,
        inquiry: &Inquiry<'_>,
    ) -> (Vec<ServerTunnels>, usize) {
        let has_remark = confirmation.all().any(|server| server.tunnels_left.is_some());
        if !inquiry.may_look || !cases.iter().any(|case| case.needs_lists(has_remark)) {
            return (self.lists_since(std::time::Instant::now(), files), 0);
        }
        let sweeps: Vec<_> = cases.iter().flat_map(Case::sweeps).cloned().collect();
        self.disconnect(files, &sweeps, inquiry.deadline.max(Instant::now() + TUNNELS_WITHIN)).await
    }

    /// Returns how `users` can connect besides their devices from jeton, once no way in is about to
    /// close, or at `deadline`.
    pub async fn ways_in(
        &self,
        users: &[UserName],
        deadline: Instant,
    ) -> Result<Vec<UserAccess>, ServiceError> {
        let judged: Vec<_> = users.iter().cloned().map(Judged::User).collect();
        loop {
            let Judgment { cases, commands, .. } =
                self.settle(&judged, None, Instant::now()).await?;
            let all: Vec<_> = cases.into_iter().filter_map(|it| it.other_ways(&commands)).collect();
            let is_closing = all.iter().flat_map(|access| &access.open_ways).any(|way| way.closing);
            if !is_closing || Instant::now() >= deadline {
                return Ok(all);
            }
            sleep(wake::POLL).await;
        }
    }

    /// Returns the verdict about the device with this `name`, if `user` has such a device.
    pub async fn own_device_verdict(
        &self,
        user: &UserName,
        name: &str,
    ) -> Option<OwnDeviceVerdict> {
        let deadline = Instant::now() + DEFAULT_WAIT;
        let Ok(people) = self.view(ViewScope::Everything, ViewOf::users([user])).await else {
            return Some(OwnDeviceVerdict::UNCHECKED);
        };
        let person = people.user(user)?;
        let mut devices = person.devices.iter();
        // A user revokes no certificate of the PKI.
        let device = devices.find(|one| one.name() == name && one.pki_certificate().is_none())?;
        // A device that has merely expired is out, but the user must not read that it is revoked.
        if !device.is_working() && device.revoked_at.is_none() {
            return None;
        }

        let (state, replaced_by) = (self.state(), device.own_successors());
        // A link from signing in lasts for minutes, and is in no mailbox.
        let mut links = person.live_links().map(|link| link.token.record.token);
        // If the device is lost, its user revokes the successor next, and is warned then.
        let has_link =
            replaced_by.is_empty() && links.any(|link| !state.registry().is_from_account(link));
        let mut own = OwnDeviceVerdict { replaced_by, has_link, ..OwnDeviceVerdict::UNCHECKED };

        let judged = [Judged::Device(user.clone(), device.id)];
        if let Ok(Judgment { mut cases, commands, .. }) = self.settle(&judged, None, deadline).await
            && let Some(Case { subject, mut reasons, .. }) = cases.pop()
        {
            own.older = reasons.older_profiles().into_iter().collect();
            // The page names each of these, and must not also say that the revocation is in doubt.
            reasons.doubts.retain(|doubt| doubt.source() != DoubtSource::OtherProfiles);
            own.verdict = decide(&subject, &reasons, &commands).verdict;
        }
        Some(own)
    }

    /// Returns those of the blocked `users` who have a way in, or whose recent block is unchecked.
    pub async fn unfinished(&self, users: Vec<UserName>) -> Result<Vec<UserName>, ServiceError> {
        if users.is_empty() {
            return Ok(users);
        }
        let judged: Vec<_> = users.into_iter().map(Judged::User).collect();
        let cases = self.settle(&judged, None, Instant::now() + TUNNELS_WITHIN).await?.cases;
        let (state, now) = (self.state(), self.ledger.now());
        Ok(cases.iter().filter_map(|case| case.unfinished_user(&state, now)).cloned().collect())
    }

    /// Returns the verdicts by this machine; `None` if it has no VPN server.
    pub async fn answer_about_verdicts(
        &self,
        question: VerdictQuestion,
    ) -> Result<Option<NodeVerdicts>, ServiceError> {
        if !self.has_server().await? {
            return Ok(None);
        }
        let VerdictQuestion { judged, position, since, wait_ms } = question;
        let wait = Duration::from_millis(wait_ms).min(Duration::from_secs(WAIT_MAX_S.into()));
        let inquiry = Inquiry::new(&judged, since, Instant::now() + wait);
        timeout(APPLIED_WITHIN, self.applied(position))
            .await
            .map_err(|_| ServiceError::behind())?;

        // A verdict waits for root only once the ledger has the request.
        self.request_pki_revocations().await?;
        let Judgment { cases, is_settled, commands, .. } =
            self.settle_here(&Inquiry { covered: self.member_ids(), ..inquiry }).await?;
        let verdicts = cases.into_iter().map(|case| NodeVerdict::new(case, &commands)).collect();
        Ok(Some(NodeVerdicts { verdicts, is_settled }))
    }

    /// Completes once this node is current, and has applied the revocation at `position`.
    async fn applied(&self, position: RevocationPosition) {
        let mut changes = self.ledger.watch(WatchTopic::All);
        while self.is_stale() || self.state().access().position() < position {
            wake::changed(&mut changes, wake::POLL).await;
        }
    }
}
