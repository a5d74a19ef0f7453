//! The problems with access, for `jeton status` and the pages. This closes no tunnel.

use std::collections::BTreeSet;
use std::time::Duration;

use jeton_core::token::UserName;
use jeton_ledger::NodeId;
use jeton_net::peers::calls::NodeTopic;

use super::decide::cases::AccessEvidence;
use super::decide::doubt::Limitation;
use super::decide::due::{due_last_days, shut_out_users};
use super::decide::files::is_recently_revoked;
use super::decide::problems::{self, NodeProblem, UserProblem, may_have_problems};
use super::decide::survey::TunnelSurvey;
use super::state::Access;
use crate::error::ServiceError;
use crate::people::{Device, OlderCertificate, People, Person, ViewOf, ViewScope};

/// How long to wait for the problems of another node.
const ANSWERED_WITHIN: Duration = Duration::from_secs(3);

/// Which lists of tunnels the other nodes use for their problems.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum TunnelLists {
    /// They ask the management sockets, which OpenVPN logs.
    Fresh,
    /// They use the lists that they have, which are at most about a minute old.
    Recent,
}

impl Access {
    /// Returns what is wrong with the access of users who must be out and of revoked devices, and
    /// what will be at the next block. None of it affects downloads.
    pub async fn problems(&self, people: &People, lists: TunnelLists) -> Vec<UserProblem> {
        self.problems_on_all_nodes(people, None, lists).await
    }

    /// Returns those of [`Self::problems`] that are about `person`, whom `people` covers.
    pub async fn problems_of(&self, people: &People, person: &Person) -> Vec<UserProblem> {
        if !may_have_problems(person, people.now) {
            return Vec::new();
        }
        let mut problems =
            self.problems_on_all_nodes(people, Some(&person.name), TunnelLists::Fresh).await;
        problems.retain(|(user, _)| user.as_ref() == Some(&person.name));
        problems
    }

    /// The other nodes may leave out what is not `about` that user.
    async fn problems_on_all_nodes(
        &self,
        people: &People,
        about: Option<&UserName>,
        lists: TunnelLists,
    ) -> Vec<UserProblem> {
        let topic = match lists {
            TunnelLists::Fresh => NodeTopic::AccessProblems,
            TunnelLists::Recent => NodeTopic::RecentAccessProblems,
        };
        let heard = self.ask_members(topic, &about, ANSWERED_WITHIN).await;
        let own = self.own_problems(people, &heard.covered()).await;
        let mut all = own.clone();
        for (node, theirs) in heard.answers {
            all.extend(problems::from_node(&node.address, theirs, &own));
        }
        all
    }

    /// Returns a view of the users who may have problems, by the node's last look at all users.
    pub async fn people_with_problems(&self) -> Result<People, ServiceError> {
        let mut users = self.people.summary.load().may_have_faults.clone();
        let overdue = due_last_days(&self.state(), self.ledger.now());
        users.extend(overdue.into_iter().map(|(user, _)| user));
        self.view(ViewScope::Devices, ViewOf::users(&users)).await
    }

    /// Returns the older certificates among `people` that a server accepts, and that have no owner.
    pub async fn unassigned<'a>(
        &self,
        people: &'a People,
    ) -> Result<Vec<&'a Device>, ServiceError> {
        if people.older.unassigned().next().is_none() {
            return Ok(Vec::new());
        }
        Ok(self.machine_facts().await?.unassigned_devices(people))
    }

    /// Returns the same certificates, whichever users `people` covers.
    pub async fn unassigned_certificates<'a>(
        &self,
        people: &'a People,
    ) -> Result<Vec<&'a OlderCertificate>, ServiceError> {
        if people.older.unassigned().next().is_none() {
            return Ok(Vec::new());
        }
        Ok(self.machine_facts().await?.unassigned(people))
    }

    /// Returns how many of [`Self::unassigned`] are a task, which they are not if they are ignored.
    pub async fn unassigned_task(&self, people: &People) -> Result<usize, ServiceError> {
        let is_ignored = Limitation::Unassigned.is_among(&self.people.settings.load().ignore);
        Ok(if is_ignored { 0 } else { self.unassigned_certificates(people).await?.len() })
    }

    /// Returns the users who were blocked within the last day, or whose last day has taken effect then.
    pub fn recently_shut_out(&self) -> impl Iterator<Item = UserName> + use<> {
        let (state, now) = (self.state(), self.ledger.now());
        shut_out_users(&state)
            .into_iter()
            .filter(move |user| is_recently_revoked(&state, user, now))
    }

    /// Returns the problems without asking another node. The nodes with VPN servers have the rest in
    /// their own metrics.
    pub async fn unasked_problems(&self, people: &People) -> Vec<UserProblem> {
        let covered = self.reporting_members().iter().map(|node| node.node_id).collect();
        self.own_problems(people, &covered).await
    }

    /// Returns the problems by this machine, of all users or at least those `about` one; `None` if it
    /// has no VPN server.
    pub async fn answer_about_problems(
        &self,
        about: Option<UserName>,
        lists: TunnelLists,
    ) -> Result<Option<Vec<NodeProblem>>, ServiceError> {
        if !self.has_server().await? {
            return Ok(None);
        }
        // With the reserved name, a member asks only whether there is a server.
        if about.as_ref().is_some_and(UserName::is_doctor) {
            return Ok(Some(Vec::new()));
        }
        if self.is_stale() {
            return Err(ServiceError::behind());
        }
        if lists == TunnelLists::Fresh {
            self.people.connections.refresh().await;
        }
        let of = about.map_or(ViewOf::All, |user| ViewOf::users([&user]));
        let people = self.view(ViewScope::Devices, of).await?;
        let problems = self.own_problems(&people, &self.member_ids()).await;
        Ok(Some(problems.into_iter().map(NodeProblem::new).collect()))
    }

    /// Returns the problems that this node finds. The nodes in `covered` speak for their own servers.
    async fn own_problems(&self, people: &People, covered: &BTreeSet<NodeId>) -> Vec<UserProblem> {
        // At an appliance, only the user's file shows whether a revoked device has been dealt with.
        let has_appliance = self.has_appliance();
        let needs_profile = |person: &&Person| {
            person.must_be_out() || has_appliance && person.revoked_devices().next().is_some()
        };
        let names = people.users().filter(needs_profile).map(|it| it.name.clone()).collect();
        // This fails only if the node is stopping.
        let Ok(files) = &self.file_evidence(people, names, covered).await else {
            return Vec::new();
        };

        let last = files.state.access().last_real_position();
        let confirmed = (self.coordinator.confirmation(Some((last, last))), None);
        let lists = self.people.connections.tunnels(None);
        let servers = &self.server_evidence(files, confirmed, lists, covered);
        let owners = self.tunnel_owners(people, &servers.lists).await;
        let survey = &TunnelSurvey::new(&owners, &servers.lists);
        let (intrusions, lost) = (&self.intrusions.lock(), &self.lost_devices.lock());
        problems::problems(&AccessEvidence { files, servers, survey, intrusions, lost })
    }
}
