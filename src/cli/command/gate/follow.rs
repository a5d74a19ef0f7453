//! `jeton gate follow`: keeps the rules of the gate on a machine without a node.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueHint};
use jeton_access::enforce::{EnforcementSettings, RulesWriter, StateSource};
use jeton_api::json::enforcement::{DesiredState, DesiredStateQuery};
use jeton_core::failure::Failure;
use jeton_service::node::config::GATE_RULES;
use tokio_util::sync::CancellationToken;

use crate::cli::follow::follow;
use crate::cli::global::Global;
use crate::cli::node_choice::NodeChoice;
use crate::client::AdminClient;
use crate::client::work_feed::WorkFeed;

const EXAMPLES: &str = "\
Examples:
  jeton admin-link --role viewer --expires 366d --format token > viewer.token
                                           # on a machine with the admin key
  jeton gate follow --node https://node1.example.com:8444 --token-file viewer.token
                                           # on the VPN server, as a service that always runs

Anyone who has that token can see which links there are, and can change nothing.";

/// How often to ask for the rules while the long poll fails.
const INTERVAL: Duration = Duration::from_secs(1);

/// Only keep the gate's rules current; prefer `jeton enforce`
///
/// This learns from the service which devices are revoked, and writes them to a file for
/// `jeton gate`. If the service does not answer, the file becomes out of date, and `jeton gate
/// --stale` decides whether clients may connect.
///
/// `jeton enforce` also disconnects revoked devices and confirms each revocation.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct FollowArgs {
    /// Where to write the rules
    #[arg(long, value_name = "FILE", default_value = GATE_RULES, value_hint = ValueHint::FilePath)]
    to: PathBuf,

    /// A file with an admin token, so that this machine needs no admin key
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "node-url")]
    token_file: Option<PathBuf>,

    #[command(flatten)]
    node: NodeChoice,
}

pub(super) fn run(args: &FollowArgs, global: &Global) -> Result<(), Failure> {
    let node = match &args.token_file {
        Some(file) => args.node.open_with_token(file)?,
        None => args.node.open(global)?,
    };
    let work = WorkFeed::for_gate(&node)?;
    let waiter = work.waiter(&CancellationToken::new());
    follow(&RulesFeed { node, work }, RulesWriter::new(args.to.clone()), waiter)
}

/// Gets the rules from the admin API.
struct RulesFeed {
    node: AdminClient,
    work: WorkFeed,
}

impl StateSource for RulesFeed {
    fn settings(&self) -> EnforcementSettings {
        EnforcementSettings::default()
    }

    fn poll_interval(&self) -> Option<Duration> {
        (!self.work.is_answered()).then_some(INTERVAL)
    }

    fn desired_state(&self, _: &DesiredStateQuery) -> Result<Option<DesiredState>, Failure> {
        Ok(Some(DesiredState { rules: self.node.download_rules()?, ..DesiredState::default() }))
    }
}
