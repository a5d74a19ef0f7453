//! `jeton setup` on a node of a cluster: `--join`, and following the other nodes.

use std::net::SocketAddr;

use clap::Args;
use jeton_core::failure::Failure;
use jeton_core::token::url::PublicUrl;
use jeton_openvpn::pki::read_certificates;
use jeton_service::node::config::Config;
use jeton_service::peers::node_files::SensitiveTopic;

use crate::cli::join_line;
use crate::cli::terminal::{output, question};
use crate::cluster::{
    FollowPlan, JoinPlan, KeyName, LocalServers, NodeStart, RejoinPlan, RestoredPki, StartOutcome,
    check_same_cluster,
};
use crate::host::key_trust::is_joined;
use crate::setup::SetupRequest;

/// The options of `jeton setup` for a cluster.
#[derive(Args)]
#[command(next_help_heading = "Several nodes")]
pub(super) struct NodeOptions {
    /// Make this machine another node of a cluster. `-` reads the line of `jeton cluster invite`
    /// from stdin. A VPN server on this machine is set up, too. A jeton.toml from a backup stays, if
    /// the machine has no ledger
    #[arg(long, value_name = "LINE")]
    #[arg(conflicts_with_all = [
        "undo", "pki", "certificates", "ca_key", "template", "vpn_port", "several_devices",
        "one_device", "acme_directory", "acme_contact", "no_acme", "organization",
    ])]
    join: Option<String>,

    /// Where the other nodes connect to [default: the address from which this machine reaches the
    /// inviting node, and the port of that node]
    #[arg(long, value_name = "HOST[:PORT]", requires = "join", value_parser = join_line::host_or_address)]
    address: Option<String>,

    /// Where to listen for the other nodes [default: all addresses, the port of --address]
    #[arg(long, value_name = "ADDRESS:PORT", requires = "join")]
    listen: Option<SocketAddr>,

    /// Trust this key for links, which another node has: its id or its SHA-256, as `jeton key new`
    /// has printed it; may be repeated
    #[arg(long, value_name = "ID", conflicts_with = "undo")]
    trust_key: Vec<KeyName>,
}

/// What a run needs of `jeton setup`.
pub(super) struct NodeDialog<'a> {
    pub(super) request: &'a SetupRequest<'a>,
    pub(super) public_url: Option<&'a PublicUrl>,
    /// Shows the steps of a plan. Returns `false` for a dry run, and an error without consent.
    pub(super) agree: &'a dyn Fn(&[String]) -> Result<bool, Failure>,
    /// Returns a text without what would steer a terminal.
    pub(super) plain: fn(&str) -> String,
    pub(super) may_ask: bool,
}

/// What the plan for a VPN server has to know from the steps for the cluster.
#[derive(Default)]
pub(super) struct ClusterNotes {
    /// Whether the cluster has chosen where the HTTPS certificate comes from.
    pub(super) keeps_certificate: bool,
    /// What the administrator has to do, in paragraphs.
    pub(super) left: Vec<String>,
    /// What the administrator can do later, in paragraphs.
    pub(super) later: Vec<String>,
}

/// `None` if the run is over, and otherwise the notes for the plan for a VPN server.
type NextPlan = Result<Option<ClusterNotes>, Failure>;

impl NodeOptions {
    /// Does what a node of a cluster needs.
    pub(super) fn run(&self, dialog: &NodeDialog<'_>) -> NextPlan {
        let line = self.join.as_deref().map(join_line::read).transpose()?;
        let addresses = (self.listen, self.address.as_deref());
        match (dialog.request.existing()?, line) {
            (None, Some(line)) => {
                let plan = JoinPlan::new(dialog.request, &line, addresses)?;
                dialog.check_url(Some(plan.url()))?;
                self.join(&plan.notes(), &plan.steps(), || plan.carry_out(), dialog)
            }
            (Some(config), Some(line)) if RejoinPlan::is_needed(&config) => {
                let plan = RejoinPlan::new(&dialog.request.layout, &config, &line, addresses)?;
                self.join(&plan.notes(), &plan.steps(), || plan.carry_out(), dialog)
            }
            (Some(config), Some(line)) => {
                check_same_cluster(&config, &line, self.address.as_deref())?;
                self.update_member(&config, dialog)
            }
            (Some(config), None) if config.cluster.listener.is_some() => {
                self.update_member(&config, dialog)
            }
            (_, None) if self.trust_key.is_empty() => Ok(Some(ClusterNotes::default())),
            (_, None) => Err(Failure::say(
                "--trust-key takes a key from another node, but this machine is in no cluster",
                "copy the public key into keys/trusted/profile, and reload jeton",
            )),
        }
    }

    fn join<'a>(
        &self,
        notes: &[String],
        steps: &[String],
        carry_out: impl FnOnce() -> Result<NodeStart<'a>, Failure>,
        dialog: &NodeDialog<'_>,
    ) -> NextPlan {
        notes.iter().for_each(|note| dialog.say(note));
        if !(dialog.agree)(steps)? {
            return Ok(None);
        }
        let start = carry_out()?;
        if NodeStart::is_unfinished(&dialog.request.layout) {
            return self.finish_join(&start, dialog);
        }
        dialog.start(&start).map(|()| None)
    }

    fn update_member(&self, config: &Config, dialog: &NodeDialog<'_>) -> NextPlan {
        let layout = &dialog.request.layout;
        let mut start = NodeStart::new(layout, config.clone());
        if NodeStart::is_unfinished(layout) {
            let steps = [start.steps(), vec!["finish the join".to_owned()]].concat();
            return if (dialog.agree)(&steps)? {
                self.finish_join(&start, dialog)
            } else {
                Ok(None)
            };
        }

        let is_joined = is_joined(config);
        if !config.openvpn.config.is_empty() || !is_joined && dialog.request.finds_server() {
            let notes = ClusterNotes { keeps_certificate: is_joined, ..ClusterNotes::default() };
            return Ok((!self.follow_beside_server(config, dialog)?).then_some(notes));
        }

        let cas = config.ca_cert().map(read_certificates).unwrap_or_default();
        let servers = is_joined.then(|| LocalServers::find(dialog.request, &cas)).transpose()?;
        let Some(servers) = servers.filter(|servers| !servers.is_empty()) else {
            return self.complete(config, dialog).map(|()| None);
        };
        servers.notes.iter().for_each(|note| dialog.say(note));
        if !(dialog.agree)(&[servers.steps(), vec!["restart jeton".to_owned()]].concat())? {
            return Ok(None);
        }
        if start.add_servers(&servers)? {
            return self.finish_join(&start, dialog);
        }
        Ok(Some(dialog.until_started("Restart `jeton serve`")))
    }

    /// Starts a node that has joined with a VPN server or from a backup, and brings its settings and
    /// its PKI up to date.
    fn finish_join(&self, start: &NodeStart<'_>, dialog: &NodeDialog<'_>) -> NextPlan {
        let (config, passphrase) = (start.config(), dialog.request.passphrase);
        let has_server = !config.openvpn.config.is_empty();
        let later = match start.carry_out(passphrase, |text| dialog.say(text))? {
            StartOutcome::Ready(next) => next,
            StartOutcome::NotStarted if has_server => {
                return Ok(Some(dialog.until_started("Start `jeton serve`")));
            }
            outcome @ (StartOutcome::NotStarted | StartOutcome::LacksCopies(_)) => {
                return dialog.report(start, outcome).map(|()| None);
            }
        };

        // The blocks are first, because a blocked user may be able to connect until then.
        let mut left = Vec::new();
        if let Some(pki) = RestoredPki::read(config, passphrase)? {
            if !pki.steps().is_empty() {
                (dialog.agree)(&pki.steps())?;
            }
            left.extend(pki.apply_blocks(passphrase)?);
            dialog.say(&pki.warning());
        }

        let plan = self.follow_plan(config, dialog)?;
        if !plan.steps().is_empty() && (dialog.agree)(&plan.steps())? && !dialog.follow(&plan)? {
            left.push("After the restart, run `jeton setup` here again.".to_owned());
        }
        if !plan.left().is_empty() {
            left.extend(plan.left());
            left.push(
                "This machine's files may be older than the cluster's. Settle these differences here, \
                 before you run `jeton setup` on another node."
                    .to_owned(),
            );
        }
        if left.is_empty() && !plan.has_no_answer() {
            start.mark_finished()?;
        }

        if !has_server {
            dialog.report(start, StartOutcome::Ready([left, later].concat()))?;
            return Ok(None);
        }
        // A download may fail until the server has jeton's lines. The checks after that say why.
        if matches!(start.test_download(passphrase), Ok(None)) {
            dialog.show("A test download from this node has worked.")?;
        }
        Ok(Some(ClusterNotes { keeps_certificate: true, left, later }))
    }

    /// Finishes what an earlier run has left on a node without a VPN server, or else has it follow.
    fn complete(&self, config: &Config, dialog: &NodeDialog<'_>) -> Result<(), Failure> {
        if dialog.request.organization.is_some() {
            let hint = "run that on the node with the VPN server, and then `jeton setup` here";
            return Err(Failure::say("--organization needs a VPN server on this machine", hint));
        }

        let start = NodeStart::new(&dialog.request.layout, config.clone());
        let steps = start.steps();
        let is_running = start.is_running();
        if !is_running && steps.is_empty() {
            dialog.check_url(config.public_url.as_ref())?;
            return dialog.start(&start);
        }
        if !is_running {
            if !(dialog.agree)(&steps)? {
                return Ok(());
            }
            dialog.start(&start)?;
            if !start.is_running() {
                return Ok(());
            }
            let plan = self.follow_plan(config, dialog)?;
            if plan.steps().is_empty() || (dialog.agree)(&plan.steps())? {
                dialog.follow(&plan)?;
            }
            return dialog.conclude(&plan);
        }

        // A test that has failed may need the files of the other nodes.
        let plan = self.follow_plan(config, dialog)?;
        let all = [plan.steps(), steps.clone()].concat();
        if all.is_empty() && plan.has_no_answer() {
            let hint = "start or upgrade another node, and run this again";
            return Err(Failure::say("there is no node to compare this one with", hint));
        }
        if all.is_empty() && !plan.left().is_empty() {
            return dialog.conclude(&plan);
        }
        if !(dialog.agree)(&all)? {
            plan.left().iter().for_each(|line| dialog.say(line));
            return Ok(());
        }
        if dialog.follow(&plan)? && (!steps.is_empty() || self.join.is_some()) {
            dialog.start(&start)?;
        }
        dialog.conclude(&plan)
    }

    /// Has a node beside a VPN server follow the others. Returns `true` if it had to.
    fn follow_beside_server(
        &self,
        config: &Config,
        dialog: &NodeDialog<'_>,
    ) -> Result<bool, Failure> {
        let mut plan = match FollowPlan::new(&dialog.request.layout, config) {
            Ok(plan) => plan,
            // The plan for the server starts a service that is down.
            Err(_) if self.trust_key.is_empty() => return Ok(false),
            Err(failure) => return Err(failure),
        };
        self.confirm(&mut plan, dialog)?;
        if plan.steps().is_empty() {
            plan.left().iter().for_each(|line| dialog.say(line));
            return Ok(false);
        }
        if (dialog.agree)(&plan.steps())? {
            dialog.follow(&plan)?;
            dialog.conclude(&plan)?;
        }
        let has_more = dialog.public_url.is_some() || dialog.request.organization.is_some();
        if self.trust_key.is_empty() || has_more {
            dialog.say("This run only followed the other nodes. Run it again for the VPN server.");
        }
        Ok(true)
    }

    fn follow_plan<'a>(
        &self,
        config: &'a Config,
        dialog: &'a NodeDialog<'_>,
    ) -> Result<FollowPlan<'a>, Failure> {
        let mut plan = FollowPlan::new(&dialog.request.layout, config)?;
        for why in plan.unanswered() {
            output::warn(format_args!("{why}, so jeton could not compare its files"));
        }
        if dialog.public_url != config.public_url.as_ref() {
            dialog.check_url(plan.followed_url().as_ref())?;
        }
        self.confirm(&mut plan, dialog)?;
        Ok(plan)
    }

    /// Takes what `--trust-key` and `--public-url` name, and asks about each further key and sensitive
    /// setting. `--yes` confirms none of them.
    fn confirm(&self, plan: &mut FollowPlan<'_>, dialog: &NodeDialog<'_>) -> Result<(), Failure> {
        let mut names = self.trust_key.clone();
        let is_named =
            dialog.public_url.is_some_and(|url| plan.followed_url().as_ref() == Some(url));
        let mut topics = Vec::from_iter(is_named.then_some(SensitiveTopic::PublicUrl));
        plan.confirm(&names, &topics)?;
        if !dialog.may_ask {
            return Ok(());
        }

        for change in plan.unconfirmed_settings() {
            dialog.say(&change.describe(plan.followed().unwrap_or_default()));
            if question::confirm("A stolen node could offer this, too. Did you make that change?")?
            {
                topics.push(change.topic);
            }
        }
        for key in plan.unconfirmed_keys() {
            dialog.say(&format!(
                "{} trusts the key {}. Whoever has that key can create links. Check it with `jeton \
                 key list` on the machine that made it.",
                plan.followed().unwrap_or_default(),
                key.id()
            ));
            let answer = question::ask("Type its id to trust it here, or press Enter:")?;
            match answer.parse::<KeyName>() {
                Ok(name) if name.names(key) => names.push(name),
                _ if answer.is_empty() => {}
                _ => dialog.say("That is not its id."),
            }
        }
        plan.confirm(&names, &topics)
    }
}

impl NodeDialog<'_> {
    fn say(&self, text: &str) {
        output::remark(&(self.plain)(text));
    }

    fn show(&self, text: &str) -> Result<(), Failure> {
        output::show(&format!("{}\n", (self.plain)(text)))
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

    /// Returns the notes for a node that does not run with its VPN server before the `action`.
    fn until_started(&self, action: &str) -> ClusterNotes {
        let text = format!(
            "{action}, and then run this, which applies the cluster's blocks to the PKI: jeton setup{}",
            self.request.layout.config_option()
        );
        ClusterNotes { keeps_certificate: true, left: vec![text], later: Vec::new() }
    }

    fn start(&self, start: &NodeStart<'_>) -> Result<(), Failure> {
        self.report(start, start.carry_out(self.request.passphrase, |text| self.say(text))?)
    }

    /// Tests a node that is ready, and says what to do next.
    fn report(&self, start: &NodeStart<'_>, outcome: StartOutcome) -> Result<(), Failure> {
        let option = self.request.layout.config_option();
        match outcome {
            StartOutcome::LacksCopies(text) => self.say(&text),
            StartOutcome::NotStarted => self.say(&format!(
                "Start jeton, and keep it running: jeton serve{option}\n\
                 Then test it: jeton setup{option}"
            )),
            StartOutcome::Ready(next) => {
                self.show(&match start.test_download(self.request.passphrase)? {
                    None => "Ready. A test download from this node has worked.".to_owned(),
                    Some(why) => format!("This node runs, but jeton tested no download: {why}."),
                })?;
                next.iter().for_each(|paragraph| self.say(paragraph));
            }
        }
        Ok(())
    }

    /// Carries out `plan`. Returns `false` if the service still has to be restarted.
    fn follow(&self, plan: &FollowPlan<'_>) -> Result<bool, Failure> {
        if plan.steps().is_empty() {
            return Ok(true);
        }
        let is_in_effect = plan.carry_out()?;
        self.show(if is_in_effect {
            "The service uses the new keys, files and settings."
        } else {
            "Restart `jeton serve` for its new settings."
        })?;
        Ok(is_in_effect)
    }

    /// Fails if this node still differs from the others.
    fn conclude(&self, plan: &FollowPlan<'_>) -> Result<(), Failure> {
        let left = plan.left();
        left.iter().for_each(|line| self.say(line));
        match plan.followed().filter(|_| !left.is_empty()) {
            Some(other) => {
                Err(Failure::say(format!("this node still differs from {other}"), "see above"))
            }
            None => Ok(()),
        }
    }
}
