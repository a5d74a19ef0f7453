//! `jeton setup` on a node of a cluster: join, start, follow the other nodes, and then set up the VPN
//! server or test a download. A stage without work is skipped, so any run completes an earlier one.

use std::net::SocketAddr;

use jeton_core::failure::Failure;
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::token::url::PublicUrl;
use jeton_openvpn::pki::read_certificates;
use jeton_service::listeners::cluster::JoinLine;
use jeton_service::node::config::Config;

use super::confirming::confirm_changes;
use super::following::FollowPlan;
use super::joining::{JoinPlan, check_same_cluster};
use super::key_changes::KeyName;
use super::local_servers::LocalServers;
use super::rejoining::RejoinPlan;
use super::restored_pki::RestoredPki;
use super::starting::{NodeStart, StartOutcome};
use crate::dialog::{ConsentQuestions, Dialog};
use crate::host::key_trust::is_joined;
use crate::host::plan::{ChangeKind, NoteKind, PlanStep, RunPlan, TaskKind};
use crate::setup::{SetupRequest, Surroundings};

/// The options of `jeton setup` that concern a cluster.
#[derive(Default)]
pub(crate) struct ClusterOptions<'a> {
    pub(crate) line: Option<JoinLine>,
    pub(crate) listen: Option<SocketAddr>,
    pub(crate) address: Option<&'a str>,
    pub(crate) trusted_keys: &'a [KeyName],
}

/// The stages of `jeton setup` that concern a cluster.
pub(crate) struct ClusterSetup<'a> {
    pub(crate) request: &'a SetupRequest<'a>,
    pub(crate) options: &'a ClusterOptions<'a>,
    pub(crate) public_url: Option<&'a PublicUrl>,
    pub(crate) surroundings: &'a dyn Surroundings,
}

/// What follows these stages.
pub(crate) enum NextStage {
    /// Nothing: the machine has no VPN server, or a dry run cannot look further ahead.
    End,
    /// The plan for this machine's VPN server.
    Server {
        /// Whether the HTTPS certificate stays as it is, unless an option asks for ACME.
        keeps_certificate: bool,
    },
}

impl ClusterSetup<'_> {
    pub(crate) fn run(&self, dialog: &mut Dialog<'_>) -> Result<NextStage, Failure> {
        let (request, options) = (self.request, self.options);
        let addresses = (options.listen, options.address);
        let node = match (request.existing()?, &options.line) {
            (None, Some(line)) => {
                let plan = JoinPlan::new(request, line, addresses)?;
                self.check_url(Some(plan.url()))?;
                if !agree(dialog, &plan.run_plan())? {
                    return Ok(NextStage::End);
                }
                plan.carry_out(&mut dialog.result)?
            }
            (Some(config), Some(line)) if RejoinPlan::is_needed(&config, line) => {
                let plan = RejoinPlan::new(request, config, line, addresses)?;
                if !agree(dialog, &plan.run_plan())? {
                    return Ok(NextStage::End);
                }
                plan.carry_out(&mut dialog.result)?
            }
            // A script repeats its command after a failure, although the join itself has worked.
            (Some(config), Some(line)) => {
                check_same_cluster(&config, line, options.address)?;
                return self.resume(config, dialog);
            }
            (Some(config), None) if config.cluster.listener.is_some() => {
                return self.resume(config, dialog);
            }
            (_, None) if options.trusted_keys.is_empty() => {
                return Ok(NextStage::Server { keeps_certificate: false });
            }
            (_, None) => {
                return Err(Failure::say(
                    "--trust-key takes a key from another node, but this machine is in no cluster",
                    "copy the public key here, and run `jeton key trust FILE`",
                ));
            }
        };
        MemberRun::joining(self, dialog, node).run()
    }

    /// Runs the stages on a member. Its join goes on if it is unfinished, or if the machine has got one
    /// of the cluster's VPN servers since.
    fn resume(&self, config: Config, dialog: &mut Dialog<'_>) -> Result<NextStage, Failure> {
        let layout = &self.request.layout;
        let mut servers = LocalServers::default();
        if is_joined(&config) && config.openvpn.config.is_empty() {
            let cas = config.ca_cert().map(read_certificates).unwrap_or_default();
            servers = LocalServers::find(self.request, &cas)?;
        }
        let mut node = NodeStart::new(layout, config);
        if servers.is_empty() && !NodeStart::is_unfinished(layout) {
            return MemberRun::established(self, dialog, node).run();
        }

        let mut plan = servers.run_plan();
        plan.extend(node.steps());
        plan.add(if servers.is_empty() {
            PlanStep::new(ChangeKind::FinishJoin, "finish the join")
        } else {
            PlanStep::new(ChangeKind::RestartForServers, "restart jeton")
        });
        if !agree(dialog, &plan)? {
            return Ok(NextStage::End);
        }
        if servers.is_empty() || node.add_servers(&servers)? {
            return MemberRun::joining(self, dialog, node).run();
        }
        // The running service does not know the servers yet, so it cannot list their blocks.
        dialog.result.add(self.postponed_blocks(TaskKind::RestartService, "Restart"));
        Ok(NextStage::Server { keeps_certificate: true })
    }

    /// Asks the administrator of a VPN host without systemd to start or restart the service.
    fn postponed_blocks(&self, kind: TaskKind, verb: &str) -> PlanStep {
        let text = format!(
            "{verb} `jeton serve`, and then run this, which applies the cluster's blocks to the PKI: \
             jeton setup{}",
            self.request.layout.config_option()
        );
        // The plan for the server has a task of the same kind, which does not mention the blocks.
        PlanStep::new(kind, text).about("blocks")
    }

    fn check_url(&self, url: Option<&PublicUrl>) -> Result<(), Failure> {
        if self.public_url.is_none_or(|wanted| Some(wanted) == url) {
            return Ok(());
        }
        Err(Failure::say(
            "the cluster has a different public URL from --public-url",
            "leave that option out; or first change the URL on the node with the VPN server",
        ))
    }
}

/// Gets consent to `plan`. Returns `false` if a dry run has to stop, because the later stages depend
/// on its changes.
fn agree(dialog: &mut Dialog<'_>, plan: &RunPlan) -> Result<bool, Failure> {
    Ok(dialog.agree(plan, ConsentQuestions::default())?.is_some() || !plan.has_changes())
}

/// What the machine is to its cluster in this run.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum MemberCase {
    /// This run makes or finishes the join of a node without a VPN server.
    JoiningNode,
    /// This run makes or finishes the join of a VPN host.
    JoiningVpnHost,
    /// A node without a VPN server that is a member already.
    EstablishedNode,
    /// A VPN host that has joined in an earlier run, and takes its files from the other nodes.
    FollowingVpnHost,
    /// The VPN host on which the cluster began, and from which the other nodes take their files.
    FirstVpnHost,
}

impl MemberCase {
    const fn is_joining(self) -> bool {
        matches!(self, Self::JoiningNode | Self::JoiningVpnHost)
    }

    const fn has_server(self) -> bool {
        matches!(self, Self::JoiningVpnHost | Self::FollowingVpnHost | Self::FirstVpnHost)
    }

    /// Returns `true` if the plan for the VPN server must run whatever the state of the cluster, because
    /// that plan repairs the machine.
    const fn is_established_server(self) -> bool {
        matches!(self, Self::FollowingVpnHost | Self::FirstVpnHost)
    }
}

/// What this run knows about the node's service.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum MemberService {
    /// It does not run, because this is a dry run or the administrator has to act first.
    Stopped,
    /// It was running before, and this run has not waited for it.
    Running,
    /// This run has seen it become ready.
    Ready,
}

/// The stages after the join.
struct MemberRun<'a, 'console> {
    setup: &'a ClusterSetup<'a>,
    dialog: &'a mut Dialog<'console>,
    node: NodeStart<'a>,
    case: MemberCase,
}

impl<'a, 'console> MemberRun<'a, 'console> {
    /// Returns the stages of a run that makes or finishes a join.
    fn joining(
        setup: &'a ClusterSetup<'a>,
        dialog: &'a mut Dialog<'console>,
        node: NodeStart<'a>,
    ) -> Self {
        let case = if node.config().openvpn.config.is_empty() {
            MemberCase::JoiningNode
        } else {
            MemberCase::JoiningVpnHost
        };
        Self { setup, dialog, node, case }
    }

    /// Returns the stages for a machine that is a member already.
    fn established(
        setup: &'a ClusterSetup<'a>,
        dialog: &'a mut Dialog<'console>,
        node: NodeStart<'a>,
    ) -> Self {
        let names_server = !node.config().openvpn.config.is_empty();
        let case = if is_joined(node.config()) {
            // A follower serves only the VPN servers that its join has named. Others may have another CA.
            if names_server { MemberCase::FollowingVpnHost } else { MemberCase::EstablishedNode }
        } else if names_server || setup.request.finds_server() {
            MemberCase::FirstVpnHost
        } else {
            MemberCase::EstablishedNode
        };
        Self { setup, dialog, node, case }
    }

    fn run(mut self) -> Result<NextStage, Failure> {
        if !self.case.has_server() && self.setup.request.organization.is_some() {
            let hint = "run that on the node with the VPN server, and then `jeton setup` here";
            return Err(Failure::say("--organization needs a VPN server on this machine", hint));
        }
        match self.case {
            MemberCase::JoiningNode | MemberCase::EstablishedNode => {
                self.start_follow_and_test()?;
                Ok(NextStage::End)
            }
            MemberCase::JoiningVpnHost => {
                self.start_follow_and_test()?;
                // A new VPN host cannot be checked before the administrator has copied the users' keys.
                Ok(match self.node.missing_copies() {
                    Some(_) => NextStage::End,
                    None => NextStage::Server { keeps_certificate: true },
                })
            }
            MemberCase::FollowingVpnHost => {
                self.start_beside_server()?;
                self.follow()?;
                Ok(NextStage::Server { keeps_certificate: true })
            }
            // The plan for the server starts the service of the first node.
            MemberCase::FirstVpnHost => {
                self.follow()?;
                // A run that only trusts a key must not begin to order certificates.
                let keeps_certificate = !self.setup.options.trusted_keys.is_empty();
                Ok(NextStage::Server { keeps_certificate })
            }
        }
    }

    fn start_follow_and_test(&mut self) -> Result<(), Failure> {
        let service = self.start()?;
        if service == MemberService::Stopped {
            return Ok(());
        }
        // The blocks are first, because a blocked user may be able to connect until then.
        self.apply_blocks()?;
        if self.follow()? && !self.dialog.is_dry_run() {
            self.test(service)?;
        }
        Ok(())
    }

    /// Starts the service if necessary.
    fn start(&mut self) -> Result<MemberService, Failure> {
        // Do not wait for a running member, which may need the files of the others to become ready.
        if !self.case.is_joining() && self.node.is_running() {
            return Ok(MemberService::Running);
        }
        let plan = RunPlan::from_iter(self.node.steps());
        // Without a service there is no comparison, which would otherwise check the URL.
        if !self.case.is_joining() && !plan.has_changes() {
            self.setup.check_url(self.node.config().public_url.as_ref())?;
        }
        let is_ready = agree(self.dialog, &plan)? && self.wait_until_ready()?;
        Ok(if is_ready { MemberService::Ready } else { MemberService::Stopped })
    }

    /// Starts the service of a joined VPN host, so that it can follow the others in this run.
    fn start_beside_server(&mut self) -> Result<(), Failure> {
        let plan = RunPlan::from_iter(NodeStart::steps_for(&self.setup.request.layout, false));
        if !plan.has_changes() || !agree(self.dialog, &plan)? {
            return Ok(());
        }
        // The plan for the server comes next, and may repair what keeps the node from starting.
        if let Err(failure) = self.wait_until_ready() {
            self.warn(Problem::warning(failure.reason()).named(ProblemName::NodeNotReady))?;
        }
        Ok(())
    }

    /// Shows `problem` at once, because it may change the answer to a question that follows.
    fn warn(&mut self, problem: Problem) -> Result<(), Failure> {
        self.dialog.show_plan(&RunPlan { steps: Vec::new(), problems: vec![problem] })
    }

    /// Starts the service, and waits for it. Returns `false` if the administrator has to act first.
    fn wait_until_ready(&mut self) -> Result<bool, Failure> {
        let request = self.setup.request;
        let outcome = self.node.carry_out(request.passphrase, |text| self.dialog.say(text))?;
        let is_ready = matches!(outcome, StartOutcome::Ready(_));
        let tasks = match outcome {
            StartOutcome::Ready(next) => next,
            StartOutcome::LacksCopies(task) => vec![task],
            StartOutcome::NotStarted if self.case.has_server() => {
                vec![self.setup.postponed_blocks(TaskKind::StartService, "Start")]
            }
            StartOutcome::NotStarted => {
                let text = format!(
                    "Start jeton, and keep it running: jeton serve{0}\nThen test it: jeton setup{0}",
                    request.layout.config_option()
                );
                vec![PlanStep::new(TaskKind::StartService, text)]
            }
        };
        self.dialog.result.extend(tasks);
        Ok(is_ready)
    }

    /// Applies the cluster's blocks to the PKI of a VPN host that joins.
    fn apply_blocks(&mut self) -> Result<(), Failure> {
        let passphrase = self.setup.request.passphrase;
        let is_root = self.setup.surroundings.is_root();
        if let Some(pki) = RestoredPki::read(self.node.config(), passphrase, is_root)?
            && agree(self.dialog, &pki.run_plan())?
        {
            self.dialog.result.extend(pki.apply_blocks(passphrase)?);
            self.dialog.result.add_problem(pki.warning());
        }
        Ok(())
    }

    /// Takes the keys, files and settings of the other nodes. Returns `true` if the service uses them.
    fn follow(&mut self) -> Result<bool, Failure> {
        let (setup, config) = (self.setup, self.node.config().clone());
        let trusted_keys = setup.options.trusted_keys;
        let mut plan = match FollowPlan::new(&setup.request.layout, &config) {
            // A comparison needs the service, which the plan for the server may have to repair first.
            Err(_) if self.case.is_established_server() && trusted_keys.is_empty() => {
                return Ok(false);
            }
            plan => plan?,
        };
        plan.unanswered().map_or(Ok(()), |problem| self.warn(problem))?;
        // Only a VPN host changes the public URL. Elsewhere, the option confirms that of the cluster.
        if !self.case.is_established_server() && setup.public_url != config.public_url.as_ref() {
            setup.check_url(plan.followed_url().as_ref())?;
        }
        confirm_changes(&mut plan, trusted_keys, setup.public_url, self.dialog)?;
        if !self.agree_to_follow(&plan)? {
            return Ok(false);
        }

        let has_changes = plan.run_plan().has_changes();
        let is_in_effect = !has_changes || plan.carry_out()?;
        if has_changes {
            self.node.reload_config()?;
        }
        self.note_differences(&plan, has_changes)?;
        if !is_in_effect {
            let text = "Restart `jeton serve` for its new settings.";
            self.dialog.result.add(PlanStep::new(TaskKind::RestartService, text));
        } else if has_changes {
            let text = "The service uses the new keys, files and settings.";
            self.dialog.result.add(PlanStep::new(NoteKind::NodeFollows, text));
        }
        Ok(is_in_effect)
    }

    /// Gets consent to `plan`. Without a VPN server, this is the last plan, so it includes the test.
    fn agree_to_follow(&mut self, plan: &FollowPlan<'_>) -> Result<bool, Failure> {
        let mut steps = plan.run_plan();
        if self.case.has_server() {
            return agree(self.dialog, &steps);
        }
        steps.extend(self.node.steps());
        if steps.steps.is_empty() && !self.dialog.has_shown_changes() {
            // A node that was compared with no other must not be called up to date.
            if plan.has_no_answer() {
                let hint = "start or upgrade another node, and run this again";
                return Err(Failure::say("there is no node to compare this one with", hint));
            }
            self.dialog.record_no_changes(|| self.setup.surroundings.obstacles(self.node.config()));
        }
        agree(self.dialog, &steps)
    }

    /// Notes how this node still differs from the others. Ends an unfinished join if nothing is left.
    fn note_differences(
        &mut self,
        plan: &FollowPlan<'_>,
        has_changes: bool,
    ) -> Result<(), Failure> {
        let is_unfinished = NodeStart::is_unfinished(&self.setup.request.layout);
        let (differences, result) = (plan.differences(), &mut self.dialog.result);
        if differences.is_empty() {
            // An open task may be a block that is not applied yet, so the next run has to try again.
            let is_done = is_unfinished && !result.has_required_tasks() && !plan.has_no_answer();
            return if is_done { self.node.mark_finished() } else { Ok(()) };
        }

        result.extend(differences);
        if is_unfinished {
            let text = "This machine's files may be older than the cluster's. Resolve these differences \
                        here, before you run `jeton setup` on another node.";
            result.add(PlanStep::new(TaskKind::ResolveDifferencesFirst, text));
        }
        // A run that only joins, or only sets up the server, has done its job despite the differences.
        let is_about_following =
            !self.case.is_joining() && (!self.case.has_server() || has_changes);
        if let Some(other) = plan.followed().filter(|_| is_about_following) {
            let error = format!("this node still differs from {other}");
            result.failure = Some(Failure::say(error, "see above"));
        }
        Ok(())
    }

    /// Downloads a profile from a node that this run has joined or started, or that is still untested.
    fn test(&mut self, service: MemberService) -> Result<(), Failure> {
        let is_due = self.setup.options.line.is_some() || !self.node.steps().is_empty();
        if !(service == MemberService::Ready || is_due && self.wait_until_ready()?) {
            return Ok(());
        }
        let text = match self.node.test_download(self.setup.request.passphrase) {
            // "Ready" is for the last stage of a run that leaves nothing to do.
            Ok(None) if self.case.has_server() || self.dialog.result.has_required_tasks() => {
                "A test download from this node has worked.".to_owned()
            }
            Ok(None) => "Ready. A test download from this node has worked.".to_owned(),
            // A download may fail until the server has jeton's lines. The checks after that say why.
            Ok(Some(_)) | Err(_) if self.case.has_server() => return Ok(()),
            Ok(Some(why)) => format!("This node runs, but jeton tested no download: {why}."),
            Err(failure) => return Err(failure),
        };
        self.dialog.result.add(PlanStep::new(NoteKind::TestDownload, text));
        Ok(())
    }
}
