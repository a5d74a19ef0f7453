//! `jeton setup` on a node of a cluster: `--join`, and fetching the files of the other nodes.

use std::net::SocketAddr;

use clap::Args;
use jeton_core::failure::Failure;
use jeton_core::token::url::PublicUrl;
use jeton_service::listeners::cluster::JoinLine;
use jeton_service::node::config::Config;

use crate::cli::join_line;
use crate::cli::terminal::{output, question};
use crate::setup::guided::SetupRequest;
use crate::setup::guided::cluster::{
    FollowPlan, JoinPlan, KeyName, NodeStart, StartOutcome, check_same_cluster,
};

/// The options of `jeton setup` for a cluster.
#[derive(Args)]
#[command(next_help_heading = "Several nodes")]
pub(super) struct NodeOptions {
    /// Make this machine another node of a cluster. `-` reads the line of `jeton cluster invite`
    /// from stdin
    #[arg(long, value_name = "LINE")]
    #[arg(conflicts_with_all = [
        "undo", "openvpn", "pki", "certificates", "ca_key", "template", "vpn_port", "move_pool",
        "several_devices", "one_device", "acme_directory", "acme_contact", "no_acme",
        "organization",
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

impl NodeOptions {
    /// Does what a node of a cluster needs. Returns `false` if the plan for a VPN server is to follow.
    pub(super) fn run(&self, dialog: &NodeDialog<'_>) -> Result<bool, Failure> {
        let line = self.join.as_deref().map(join_line::read).transpose()?;
        match (dialog.request.existing()?, line) {
            (None, Some(line)) => self.join(&line, dialog).map(|()| true),
            (Some(config), Some(line)) => {
                check_same_cluster(&config, &line, self.address.as_deref())?;
                self.complete(&config, dialog).map(|()| true)
            }
            (Some(config), None) if config.cluster.listener.is_some() => {
                if config.openvpn.config.is_empty() && !dialog.request.finds_server() {
                    return self.complete(&config, dialog).map(|()| true);
                }
                self.follow_beside_server(&config, dialog)
            }
            (_, None) if self.trust_key.is_empty() => Ok(false),
            (_, None) => Err(Failure::say(
                "--trust-key takes a key from another node, but this machine is in no cluster",
                "copy the public key into keys/trusted/profile, and reload jeton",
            )),
        }
    }

    fn join(&self, line: &JoinLine, dialog: &NodeDialog<'_>) -> Result<(), Failure> {
        let layout = &dialog.request.layout;
        let plan = JoinPlan::new(layout, line, self.listen, self.address.as_deref())?;
        dialog.check_url(Some(plan.url()))?;
        plan.notes().iter().for_each(|note| dialog.say(note));
        if (dialog.agree)(&plan.steps())? { dialog.start(&plan.carry_out()?) } else { Ok(()) }
    }

    /// Finishes what an earlier run has left on a node without a VPN server, or else has it follow.
    fn complete(&self, config: &Config, dialog: &NodeDialog<'_>) -> Result<(), Failure> {
        dialog.check_url(config.public_url.as_ref())?;
        if dialog.request.organization.is_some() {
            let hint = format!("set `share.name` in {}, and restart jeton", config.name());
            return Err(Failure::say("--organization needs a VPN server on this machine", hint));
        }

        let start = NodeStart::new(&dialog.request.layout, config.clone());
        let steps = start.steps();
        let is_running = start.is_running();
        if !is_running && steps.is_empty() {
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
        dialog.follow(&plan)?;
        if !steps.is_empty() || self.join.is_some() {
            dialog.start(&start)?;
        }
        dialog.conclude(&plan)
    }

    /// Has a node beside a VPN server take the keys of the others. Returns `true` if it had to.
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
        self.confirm_keys(&mut plan, dialog)?;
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
            dialog.say("This run was about keys only. Run it again for the rest.");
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
        self.confirm_keys(&mut plan, dialog)?;
        Ok(plan)
    }

    /// Takes the keys of `--trust-key`, and asks for each further one. `--yes` confirms none.
    fn confirm_keys(
        &self,
        plan: &mut FollowPlan<'_>,
        dialog: &NodeDialog<'_>,
    ) -> Result<(), Failure> {
        let mut names = self.trust_key.clone();
        plan.trust(&names)?;
        if !dialog.may_ask {
            return Ok(());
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
        plan.trust(&names)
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
            "the links of the cluster begin with another address than --public-url",
            "leave that option out; or change `public_url` in the jeton.toml of each node",
        ))
    }

    fn start(&self, start: &NodeStart<'_>) -> Result<(), Failure> {
        match start.carry_out(self.request.passphrase, |text| self.say(text))? {
            StartOutcome::Left(text) => self.say(&text),
            StartOutcome::Ready { untested, next } => {
                self.show(&match untested {
                    None => "Ready. A test download from this node has worked.".to_owned(),
                    Some(why) => format!("This node runs, but jeton tested no download: {why}."),
                })?;
                next.iter().for_each(|paragraph| self.say(paragraph));
            }
        }
        Ok(())
    }

    fn follow(&self, plan: &FollowPlan<'_>) -> Result<(), Failure> {
        if plan.steps().is_empty() {
            return Ok(());
        }
        plan.carry_out()?;
        self.show("The service uses the new keys and files.")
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
