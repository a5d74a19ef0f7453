//! `jeton staff`: follows the staff list, and reports what it has done.
//!
//! The service decides and remembers, in `jeton-access`'s `people/staff`. A run has no journal: it
//! stores the findings, blocks, invites, sends the report, and only then stores its success.
//!
//! ```text
//! list     reads the list, and words its refusal
//! wording  writes the plan and the report
//! ```

mod list;
mod wording;

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use jeton_access::people::ending::EndingPlan;
use jeton_access::people::staff::report::undone_problem;
use jeton_api::json::staff::StaffPlan;
use jeton_api::json::staff_runs::{
    NewStaffReport, NewStaffResult, REFUSAL_LEN_MAX, StaffChange, StaffChangeKind, StaffReport,
    StaffResult, StaffRun, UndoneStaffUser, UninvitedUser,
};
use jeton_api::json::verdict::VerdictQuery;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::token::{AdminRole, UserName};
use jeton_mint::Minter;
use jeton_service::jobs::{Job, StaffSettings};
use jeton_service::node::config::Config;
use jeton_tables::TableRemarks;
use jeton_tables::joiners::Invitee;

use self::list::JobList;
use crate::client::recording::Recorder;
use crate::client::{self, AdminClient};
use crate::mailing::invitations;
use crate::mailing::notices::{self, AdminMailer};

/// What a run needs from the command line.
pub(crate) trait StaffCommand {
    fn open_node(&self) -> Result<AdminClient, Failure>;
    fn open_minter(&self) -> Result<Minter, Failure>;
    /// Blocks the users of `plan`. The inner error says that one of them can still connect.
    fn block(
        &self,
        plan: &mut EndingPlan,
        node: &AdminClient,
    ) -> Result<Result<(), Failure>, Failure>;
    /// Says how the list was read, and what may be wrong with it.
    fn remark(&self, remarks: &TableRemarks, plan: &StaffPlan);
    fn show(&self, text: &str) -> Result<(), Failure>;
}

/// The options that lift the limits of one run.
#[derive(Clone, Copy)]
pub(crate) struct RunLimits {
    pub(crate) blocks: Option<u32>,
    pub(crate) invitations: Option<u32>,
}

/// One run of the job.
pub(crate) struct StaffJob<'a> {
    config: &'a Config,
    settings: &'a StaffSettings,
    command: &'a dyn StaffCommand,
    limits: RunLimits,
}

/// How a run has ended that has not failed on its way.
enum RunEnding {
    /// The report was accepted. An error names those who should have lost access and have not.
    Reported(Result<(), Failure>),
    Refused(Failure),
}

/// An accepted list, and what to do about it.
struct DecidedRun {
    run: StaffRun,
    invitees: BTreeMap<UserName, Box<Invitee>>,
}

impl<'a> StaffJob<'a> {
    pub(crate) fn new(
        config: &'a Config,
        command: &'a dyn StaffCommand,
        limits: RunLimits,
    ) -> Result<Self, Failure> {
        let settings = config.jobs.staff.as_ref().ok_or_else(|| config.missing("staff.file"))?;
        Ok(Self { config, settings, command, limits })
    }

    /// Shows the plan, and changes nothing.
    pub(crate) fn show_plan(&self) -> Result<(), Failure> {
        let DecidedRun { run, .. } = self.decide(&self.command.open_node()?, false)??;
        self.command.show(&wording::plan(&run))?;
        conclude(&run.report.undone)
    }

    /// Carries out the plan, once no other run is under way.
    pub(crate) fn carry_out(&self) -> Result<(), Failure> {
        let run = self.config.job_runs().begin(Job::Staff)?;
        // All users of the machine can read what this notes, so a refusal and the undone users, whose
        // texts quote the list, are stored in the ledger instead.
        match run.finish(self.run(), SystemClock.now())? {
            RunEnding::Reported(result) => result,
            RunEnding::Refused(refusal) => Err(refusal),
        }
    }

    /// The inner error is why the list is refused.
    fn decide(
        &self,
        node: &AdminClient,
        is_stored: bool,
    ) -> Result<Result<DecidedRun, Failure>, Failure> {
        let JobList { run: mut new, invitees, remarks } =
            match list::read(self.settings, SystemClock.now()) {
                Ok(list) => list,
                Err(refusal) => return Ok(Err(refusal)),
            };
        (new.list.remember, new.list.at_most) = (is_stored, self.limits.blocks);
        new.invite_at_most = self.limits.invitations;
        let run: StaffRun = node.post(AdminRole::Admin, "staff-runs", &new)?;
        self.command.remark(&remarks, &run.plan);
        Ok(list::refusal(&run.plan).map_or_else(|| Ok(DecidedRun { run, invitees }), Err))
    }

    fn run(&self) -> Result<RunEnding, Failure> {
        let recorder = Recorder::new(self.command.open_node()?, None);
        let node = recorder.node();
        let decided = match self.decide(node, true)? {
            Ok(decided) => decided,
            Err(refusal) => {
                let text = |text: &str| Some(text.chars().take(REFUSAL_LEN_MAX).collect());
                end(
                    node,
                    &NewStaffResult {
                        refusal: text(refusal.reason()),
                        remedy: text(refusal.hint()),
                    },
                )?;
                return Ok(RunEnding::Refused(refusal));
            }
        };

        let mut ending =
            EndingPlan { is_unattended: true, ..EndingPlan::of_staff(&decided.run.plan) };
        let are_out =
            if ending.is_empty() { Ok(()) } else { self.command.block(&mut ending, node)? };
        let uninvited = self.invite(&decided, &recorder);
        let StaffReport { changes, undone } =
            node.post(AdminRole::Admin, "staff-runs/reports", &NewStaffReport { uninvited })?;
        self.report(&changes, node)?;
        end(node, &NewStaffResult::default())?;
        Ok(RunEnding::Reported(conclude(&undone).and(are_out)))
    }

    /// Returns the joiners who have got no link. Nothing here keeps the report from being sent.
    fn invite(
        &self,
        DecidedRun { run, invitees }: &DecidedRun,
        recorder: &Recorder,
    ) -> Vec<UninvitedUser> {
        let joiners = run.invite.iter().filter_map(|user| Some((user, &**invitees.get(user)?)));
        let joiners = Vec::from_iter(joiners);
        if joiners.is_empty() {
            return Vec::new();
        }
        let failed = self.command.open_minter().and_then(|minter| {
            let mailer = self.config.mailer(minter.public_url())?;
            invitations::send(&joiners, &minter, &mailer, recorder)
        });
        match failed {
            Ok(failed) => {
                failed.into_iter().map(|(user, cause)| list::uninvited(user, &cause)).collect()
            }
            Err(failure) => {
                let all = joiners.into_iter().map(|(user, _)| user.clone());
                all.map(|user| list::uninvited(user, failure.reason())).collect()
            }
        }
    }

    /// Shows the report, and emails it if there are changes and recipients.
    fn report(&self, changes: &[StaffChange], node: &AdminClient) -> Result<(), Failure> {
        if changes.is_empty() {
            return self.command.show("No changes.\n");
        }
        let blocked = changes.iter().filter(|one| one.change == StaffChangeKind::Blocked);
        let blocked = Vec::from_iter(blocked.map(|one| &one.user));
        let users = blocked.iter().copied().cloned().collect();
        let query = VerdictQuery { users, ..VerdictQuery::default() };
        let verdicts = client::confirmation::verdicts(node, &query, VERDICT_TIME)?.verdicts;
        let verdicts: HashMap<_, _> = blocked.into_iter().zip(verdicts).collect();

        let notice = wording::report(&notices::machine_name(self.config), changes, &verdicts);
        self.command.show(&notice.text)?;
        if self.config.jobs.alerts.as_ref().is_some_and(|alerts| !alerts.to.is_empty()) {
            // If one recipient has the report, it is not sent again for another who has refused it.
            AdminMailer::open(self.config)?.send(&notice)?;
        }
        Ok(())
    }
}

/// The blocks have waited for the servers already, but only a request that may wait looks at tunnels.
const VERDICT_TIME: Duration = Duration::from_secs(1);

fn end(node: &AdminClient, result: &NewStaffResult) -> Result<(), Failure> {
    node.post::<StaffResult>(AdminRole::Admin, "staff-runs/results", result)?;
    Ok(())
}

/// Fails with the words of the problem `staff-undone`, if there are such users.
fn conclude(undone: &[UndoneStaffUser]) -> Result<(), Failure> {
    undone_problem(undone).map_or(Ok(()), |problem| {
        Err(Failure::say(problem.cause, problem.remedy.unwrap_or_default()))
    })
}
