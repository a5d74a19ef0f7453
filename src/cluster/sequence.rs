//! `jeton setup` on a node of a cluster: join, start, follow the other nodes, and then set up the VPN
//! server or test a download. A stage without work is skipped, so any run completes an earlier one.

use std::net::SocketAddr;

use jeton_core::failure::Failure;
use jeton_core::token::url::PublicUrl;
use jeton_openvpn::pki::read_certificates;
use jeton_service::listeners::cluster::JoinLine;
use jeton_service::node::config::Config;

use super::dialog::{NodeDialog, confirm_changes};
use super::following::FollowPlan;
use super::joining::{JoinPlan, check_same_cluster};
use super::key_changes::KeyName;
use super::local_servers::LocalServers;
use super::rejoining::RejoinPlan;
use super::restored_pki::RestoredPki;
use super::starting::{NodeStart, StartOutcome};
use crate::host::key_trust::is_joined;
use crate::setup::SetupRequest;

/// What the administrator has asked of `jeton setup` about a cluster.
pub(crate) struct ClusterSetup<'a> {
    pub(crate) request: &'a SetupRequest<'a>,
    pub(crate) line: Option<JoinLine>,
    pub(crate) listen: Option<SocketAddr>,
    pub(crate) address: Option<&'a str>,
    pub(crate) trusted_keys: &'a [KeyName],
    pub(crate) public_url: Option<&'a PublicUrl>,
    pub(crate) dialog: &'a dyn NodeDialog,
}

/// What the last stage has to know from the earlier ones.
#[derive(Default)]
pub(crate) struct ClusterNotes {
    /// Whether the HTTPS certificate stays as it is, unless an option asks for ACME.
    pub(crate) keeps_certificate: bool,
    /// What the administrator has to do, in paragraphs.
    pub(crate) left: Vec<String>,
    /// What the administrator can do later, in paragraphs.
    pub(crate) later: Vec<String>,
    /// The error with which the run ends, because this node still differs from the others.
    pub(crate) difference: Option<Failure>,
}

impl ClusterSetup<'_> {
    /// Runs the stages. Returns notes if the plan for a VPN server comes next, and otherwise `None`.
    pub(crate) fn run(&self) -> Result<Option<ClusterNotes>, Failure> {
        let (request, addresses) = (self.request, (self.listen, self.address));
        let say = |text: &str| self.dialog.say(text);
        let (node, agreed) = match (request.existing()?, &self.line) {
            (None, Some(line)) => {
                let plan = JoinPlan::new(request, line, addresses)?;
                self.check_url(Some(plan.url()))?;
                let Some(steps) = self.propose(&plan.notes(), plan.steps())? else {
                    return Ok(None);
                };
                (plan.carry_out(say)?, steps)
            }
            (Some(config), Some(line)) if RejoinPlan::is_needed(&config, line) => {
                let plan = RejoinPlan::new(request, config, line, addresses)?;
                let Some(steps) = self.propose(&plan.notes(), plan.steps())? else {
                    return Ok(None);
                };
                (plan.carry_out(say)?, steps)
            }
            (Some(config), Some(line)) => {
                check_same_cluster(&config, line, self.address)?;
                return self.resume(config);
            }
            (Some(config), None) if config.cluster.listener.is_some() => {
                return self.resume(config);
            }
            (_, None) if self.trusted_keys.is_empty() => return Ok(Some(ClusterNotes::default())),
            (_, None) => {
                return Err(Failure::say(
                    "--trust-key takes a key from another node, but this machine is in no cluster",
                    "copy the public key here, and run `jeton key trust FILE`",
                ));
            }
        };
        MemberRun::new(self, node, agreed).run()
    }

    /// Runs the stages on a member. Its join goes on if it is unfinished, or if the machine has got one
    /// of the cluster's VPN servers since.
    fn resume(&self, config: Config) -> Result<Option<ClusterNotes>, Failure> {
        let layout = &self.request.layout;
        let is_unfinished = NodeStart::is_unfinished(layout);
        let mut servers = LocalServers::default();
        if is_joined(&config) && config.openvpn.config.is_empty() {
            let cas = config.ca_cert().map(read_certificates).unwrap_or_default();
            servers = LocalServers::find(self.request, &cas)?;
        }
        let mut node = NodeStart::new(layout, config);
        if servers.is_empty() && !is_unfinished {
            return MemberRun::new(self, node, Vec::new()).run();
        }

        let last = if servers.is_empty() { "finish the join" } else { "restart jeton" };
        let steps = [servers.steps(), node.steps(), vec![last.to_owned()]].concat();
        let Some(agreed) = self.propose(&servers.notes, steps)? else { return Ok(None) };
        let is_in_effect = servers.is_empty() || node.add_servers(&servers)?;
        let mut run = MemberRun::new(self, node, agreed);
        if is_in_effect {
            return run.run();
        }
        run.postpone_blocks("Restart");
        Ok(Some(run.notes))
    }

    /// Returns the `steps` once the administrator has agreed to them, and `None` for a dry run.
    fn propose(
        &self,
        notes: &[String],
        steps: Vec<String>,
    ) -> Result<Option<Vec<String>>, Failure> {
        notes.iter().for_each(|note| self.dialog.say(note));
        Ok(self.dialog.agree(&steps)?.then_some(steps))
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

/// The stages after the join.
struct MemberRun<'a> {
    setup: &'a ClusterSetup<'a>,
    node: NodeStart<'a>,
    /// The steps that the administrator has agreed to, which no later plan repeats.
    agreed: Vec<String>,
    /// Whether this run makes or finishes a join.
    is_joining: bool,
    has_server: bool,
    /// Whether this run has seen the node become ready.
    is_ready: bool,
    notes: ClusterNotes,
}

impl<'a> MemberRun<'a> {
    /// Begins after the `agreed` steps of a join, which are empty on an established member.
    fn new(setup: &'a ClusterSetup<'a>, node: NodeStart<'a>, agreed: Vec<String>) -> Self {
        let is_joining = !agreed.is_empty();
        let is_follower = is_joining || is_joined(node.config());
        let has_server = !node.config().openvpn.config.is_empty()
            || !is_follower && setup.request.finds_server();
        let keeps_certificate = is_follower || !setup.trusted_keys.is_empty();
        let notes = ClusterNotes { keeps_certificate, ..ClusterNotes::default() };
        Self { setup, node, agreed, is_joining, has_server, is_ready: false, notes }
    }

    fn run(mut self) -> Result<Option<ClusterNotes>, Failure> {
        if !self.has_server && self.setup.request.organization.is_some() {
            let hint = "run that on the node with the VPN server, and then `jeton setup` here";
            return Err(Failure::say("--organization needs a VPN server on this machine", hint));
        }
        if self.is_established_server() {
            self.start_beside_server()?;
            self.follow()?;
        } else if self.start()? {
            // The blocks are first, because a blocked user may be able to connect until then.
            self.apply_blocks()?;
            if self.follow()? {
                self.test()?;
            }
        }

        if self.has_server && self.node.missing_copies().is_none() || self.is_established_server() {
            return Ok(Some(self.notes));
        }
        let ClusterNotes { left, later, difference, .. } = self.notes;
        left.iter().chain(&later).for_each(|paragraph| self.setup.dialog.say(paragraph));
        difference.map_or(Ok(None), Err)
    }

    /// Returns `true` on a VPN host that joined in an earlier run, or is the first node. The plan for
    /// its server must run whatever the state of the cluster, because that plan repairs the machine.
    const fn is_established_server(&self) -> bool {
        self.has_server && !self.is_joining
    }

    /// Gets consent to those `steps` that no earlier plan had. Returns `false` for a dry run.
    fn agree(&mut self, mut steps: Vec<String>) -> Result<bool, Failure> {
        steps.retain(|step| !self.agreed.contains(step));
        let is_agreed = steps.is_empty() || self.setup.dialog.agree(&steps)?;
        self.agreed.extend(steps);
        Ok(is_agreed)
    }

    /// Starts the service if necessary. Returns `false` if it does not run afterwards.
    fn start(&mut self) -> Result<bool, Failure> {
        // Do not wait for a running member, which may need the files of the others to become ready.
        if !self.is_joining && self.node.is_running() {
            return Ok(true);
        }
        if !self.is_joining && self.node.steps().is_empty() {
            self.setup.check_url(self.node.config().public_url.as_ref())?;
        }
        Ok(self.agree(self.node.steps())? && self.wait_until_ready()?)
    }

    /// Starts the service of a joined VPN host, so that it can follow the others in this run. On the
    /// first node, the plan for the server starts it.
    fn start_beside_server(&mut self) -> Result<(), Failure> {
        let steps = NodeStart::steps_for(&self.setup.request.layout, false);
        if is_joined(self.node.config())
            && !steps.is_empty()
            && self.agree(steps)?
            && let Err(failure) = self.wait_until_ready()
        {
            self.setup.dialog.say(&format!("warning: {}", failure.reason()));
        }
        Ok(())
    }

    /// Starts the service, and waits for it. Returns `false` if the administrator has to act first.
    fn wait_until_ready(&mut self) -> Result<bool, Failure> {
        let ClusterSetup { request, dialog, .. } = self.setup;
        match self.node.carry_out(request.passphrase, |text| dialog.say(text))? {
            StartOutcome::Ready(next) => (self.is_ready, self.notes.later) = (true, next),
            StartOutcome::LacksCopies(text) => self.notes.left.push(text),
            StartOutcome::NotStarted if self.has_server => self.postpone_blocks("Start"),
            StartOutcome::NotStarted => self.notes.left.push(format!(
                "Start jeton, and keep it running: jeton serve{0}\nThen test it: jeton setup{0}",
                request.layout.config_option()
            )),
        }
        Ok(self.is_ready)
    }

    /// Asks the administrator of a VPN host without systemd to start or restart the service.
    fn postpone_blocks(&mut self, verb: &str) {
        self.notes.left.push(format!(
            "{verb} `jeton serve`, and then run this, which applies the cluster's blocks to the PKI: \
             jeton setup{}",
            self.setup.request.layout.config_option()
        ));
    }

    /// Applies the cluster's blocks to the PKI of a VPN host that joins.
    fn apply_blocks(&mut self) -> Result<(), Failure> {
        let (config, passphrase) = (self.node.config().clone(), self.setup.request.passphrase);
        if let Some(pki) = RestoredPki::read(&config, passphrase)?
            && self.agree(pki.steps())?
        {
            self.notes.left.extend(pki.apply_blocks(passphrase)?);
            self.setup.dialog.say(&pki.warning());
        }
        Ok(())
    }

    /// Takes the keys, files and settings of the other nodes. Returns `true` if the service uses them.
    fn follow(&mut self) -> Result<bool, Failure> {
        let (setup, config) = (self.setup, self.node.config().clone());
        let mut plan = match FollowPlan::new(&setup.request.layout, &config) {
            Err(_) if self.is_established_server() && setup.trusted_keys.is_empty() => {
                return Ok(false);
            }
            plan => plan?,
        };
        for why in plan.unanswered() {
            setup.dialog.say(&format!("warning: {why}, so jeton could not compare its files"));
        }
        if !self.is_established_server() && setup.public_url != config.public_url.as_ref() {
            setup.check_url(plan.followed_url().as_ref())?;
        }
        confirm_changes(&mut plan, setup.trusted_keys, setup.public_url, setup.dialog)?;
        if !self.agree_to_follow(&plan)? {
            plan.left().iter().for_each(|line| setup.dialog.say(line));
            return Ok(false);
        }

        let has_changes = !plan.steps().is_empty();
        let is_in_effect = !has_changes || plan.carry_out()?;
        if has_changes {
            self.node.reload_config()?;
            setup.dialog.show(if is_in_effect {
                "The service uses the new keys, files and settings."
            } else {
                "Restart `jeton serve` for its new settings."
            })?;
        }
        self.note_differences(&plan)?;
        Ok(is_in_effect)
    }

    /// Gets consent to `plan`. Without a VPN server, this is the last plan, so it includes the test.
    fn agree_to_follow(&mut self, plan: &FollowPlan<'_>) -> Result<bool, Failure> {
        if self.has_server {
            return self.agree(plan.steps());
        }
        let steps = [plan.steps(), self.node.steps()].concat();
        if !steps.is_empty() || !self.agreed.is_empty() || !plan.left().is_empty() {
            return self.agree(steps);
        }
        if plan.has_no_answer() {
            let hint = "start or upgrade another node, and run this again";
            return Err(Failure::say("there is no node to compare this one with", hint));
        }
        self.setup.dialog.agree(&[])
    }

    /// Notes how this node still differs from the others. Ends an unfinished join if nothing is left.
    fn note_differences(&mut self, plan: &FollowPlan<'_>) -> Result<(), Failure> {
        let is_unfinished = NodeStart::is_unfinished(&self.setup.request.layout);
        let differences = plan.left();
        if differences.is_empty() {
            let is_done = is_unfinished && self.notes.left.is_empty() && !plan.has_no_answer();
            return if is_done { self.node.mark_finished() } else { Ok(()) };
        }

        self.notes.left.extend(differences);
        if is_unfinished {
            self.notes.left.push(
                "This machine's files may be older than the cluster's. Settle these differences here, \
                 before you run `jeton setup` on another node."
                    .to_owned(),
            );
        }
        // A run that only joins, or only sets up the server, has done its job despite the differences.
        let is_about_following = !self.is_joining && (!self.has_server || !plan.steps().is_empty());
        if let Some(other) = plan.followed().filter(|_| is_about_following) {
            let error = format!("this node still differs from {other}");
            self.notes.difference = Some(Failure::say(error, "see above"));
        }
        Ok(())
    }

    /// Downloads a profile from a node that this run has joined or started, or that is still untested.
    fn test(&mut self) -> Result<(), Failure> {
        let ClusterSetup { request, dialog, line, .. } = self.setup;
        let is_due = line.is_some() || !self.node.steps().is_empty();
        if !(self.is_ready || is_due && self.wait_until_ready()?) {
            return Ok(());
        }
        match self.node.test_download(request.passphrase) {
            Ok(None) if self.has_server || !self.notes.left.is_empty() => {
                dialog.show("A test download from this node has worked.")
            }
            Ok(None) => dialog.show("Ready. A test download from this node has worked."),
            // A download may fail until the server has jeton's lines. The checks after that say why.
            Ok(Some(_)) | Err(_) if self.has_server => Ok(()),
            Ok(Some(why)) => {
                dialog.show(&format!("This node runs, but jeton tested no download: {why}."))
            }
            Err(failure) => Err(failure),
        }
    }
}
