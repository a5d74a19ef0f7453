//! `jeton serve`: runs a node until a signal stops it.

use std::future::pending;
use std::time::{Duration, Instant};

use clap::Args;
use jeton_core::failure::Failure;
use jeton_ledger::NodeId;
use jeton_ledger::raft::Identity;
use jeton_service::node::config::{Config, LocalSettings};
use jeton_service::node::signals::{Hangup, Signals};
use jeton_service::node::startup::{check_user, runtime};
use jeton_service::node::{Node, logging, opening};

use crate::cli::global::Global;
use crate::cli::terminal::output;
use crate::cluster::automatic;
use crate::host::memory;

/// How often `--wait` looks for a node.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// How long `--wait` leaves the ledger of a removed node to `jeton cluster join`. It then tries that
/// ledger again, in case a member that lagged behind has refused it by mistake.
const REMOVAL_BELIEVED: Duration = Duration::from_mins(2);

const EXAMPLES: &str = "\
Examples:
  jeton serve                                 # with ./jeton.toml, else /etc/jeton/jeton.toml
  jeton serve --config /etc/jeton/jeton.toml --log-format json
  jeton serve --wait                          # in a container: wait for the files from
                                              # `jeton init` or `jeton cluster join`
  kill -HUP PID                               # reload keys, profiles and the certificate
  kill -TERM PID                              # finish the downloads that have begun, then stop;
                                              # a second signal stops at once

Each setting can also be a variable: JETON_PUBLIC_LISTEN is `listen` in [public]. If
JETON_PUBLIC_URL and the other required settings are variables, the service needs no
jeton.toml.

A download node needs only JETON_CLUSTER_PEERS, JETON_CLUSTER_SECRET_FILE and
JETON_CLUSTER_EPHEMERAL=true. It takes all other settings from its cluster. It needs no volume,
but it holds keys while it runs, so you must trust it like the server.

`jeton config check` reports all problems in a configuration at once.";

/// Run the service, which answers links and serves the admin pages
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ServeArgs {
    /// If there is no configuration or no ledger yet, wait until another command creates it
    ///
    /// The service never creates a ledger itself, because that would hide the loss of the old one.
    #[arg(long)]
    wait: bool,
}

pub(crate) fn run(args: &ServeArgs, global: &Global) -> Result<(), Failure> {
    memory::release_in_background();
    runtime()?.block_on(Box::pin(serve(args.wait, global)))
}

/// Serves until a stop signal. With `--wait` or `cluster.peers`, a node that is removed from its cluster
/// starts over as one without a ledger.
async fn serve(waits: bool, global: &Global) -> Result<(), Failure> {
    let mut signals = Signals::listen()?;
    let mut removed = None;
    loop {
        if waits && !wait_for_node(&mut signals, global, removed).await? {
            return Ok(());
        }
        let local = LocalSettings::read(global.config.as_deref())?;
        if let Some(local) = &local {
            start_logging(global, &local.partial)?;
            if local.partial.cluster.is_ephemeral {
                return Box::pin(automatic::serve_ephemeral(local, &mut signals)).await;
            }
            check_user(&local.partial.ledger.dir)?;
            if !Box::pin(automatic::wait_for_ledger(local, removed, &mut signals)).await? {
                return Ok(());
            }
        }

        let config = Config::load(global.config.as_deref())?;
        check_user(&config.ledger.dir)?;
        start_logging(global, &config)?;
        let node = Box::pin(Node::open(config)).await?;
        let handle = node.handle();
        let removal = async move {
            match local {
                Some(local) => automatic::confirmed_removal(&local, &handle).await,
                None if waits => handle.removed().await,
                None => pending().await,
            }
        };
        removed = Box::pin(signals.serve(node, Hangup::Reloads, removal)).await?;
        if removed.is_none() {
            return Ok(());
        }
        tracing::warn!("the cluster has removed this node");
    }
}

/// Starts the log and writes the warnings of `config` to it, unless that is already done.
fn start_logging(global: &Global, config: &Config) -> Result<(), Failure> {
    if !tracing::dispatcher::has_been_set() {
        logging::start(global.log_format, global.log_level, &config.log)?;
        config.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
    }
    Ok(())
}

/// Returns what a command has to create before the node can start: its configuration or its ledger.
fn missing(global: &Global, removed: Option<NodeId>) -> Result<Option<Failure>, Failure> {
    if LocalSettings::read(global.config.as_deref())?.is_some() {
        return Ok(None);
    }
    let config = match Config::load(global.config.as_deref()) {
        Ok(config) => config,
        Err(error) if error.is_missing() => return Ok(Some(error.into())),
        Err(error) => return Err(error.into()),
    };
    if automatic::has_ledger(&config.ledger.dir, removed) {
        return Ok(None);
    }
    Ok(Some(match Identity::read(&config.ledger.dir) {
        Err(error) => opening::explain_ledger_of(&config, &error.into()),
        Ok(_) => Failure::say(
            "this node is no longer a member",
            "run `jeton cluster invite` on a member, and `jeton cluster join -` here",
        ),
    }))
}

/// Waits until a node can start. Returns `false` if a stop signal comes first.
async fn wait_for_node(
    signals: &mut Signals,
    global: &Global,
    removed: Option<NodeId>,
) -> Result<bool, Failure> {
    let Some(failure) = missing(global, removed)? else { return Ok(true) };
    output::remark(&format!("waiting: {}\nhint: {}", failure.reason(), failure.hint()));
    let (mut was_missing, began) = (true, Instant::now());
    loop {
        tokio::select! {
            () = signals.stop() => return Ok(false),
            () = tokio::time::sleep(LOOK_EVERY) => {}
        }
        let removed = removed.filter(|_| began.elapsed() < REMOVAL_BELIEVED);
        let is_missing = missing(global, removed)?.is_some();
        // `jeton init` creates jeton.toml after the ledger, which is enough if all settings are
        // in variables. So the second look counts.
        if !was_missing && !is_missing {
            return Ok(true);
        }
        was_missing = is_missing;
    }
}
