//! `jeton serve`: runs a node until a signal stops it.

use std::time::Duration;

use clap::Args;
use jeton_core::failure::Failure;
use jeton_ledger::raft::{Identity, IdentityError};
use jeton_service::node::config::Config;
use jeton_service::node::signals::{Hangup, Signals};
use jeton_service::node::startup::{check_user, runtime};
use jeton_service::node::{Node, logging, opening};

use crate::cli::global::Global;
use crate::cli::terminal::output;

const LOG_TARGET: &str = "jeton::cli::command::serve";

/// How often `--wait` looks for a node.
const LOOK_EVERY: Duration = Duration::from_secs(1);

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
    runtime()?.block_on(async {
        let mut signals = Signals::listen()?;
        if args.wait && !wait_for_node(&mut signals, global).await? {
            return Ok(());
        }
        let config = Config::load(global.config.as_deref())?;
        check_user(&config.ledger.dir)?;
        logging::start(global.log_format, global.log_level, &config.log)?;
        config.warnings.iter().for_each(|warning| tracing::warn!(target: LOG_TARGET, "{warning}"));
        let node = Node::open(config).await?;
        Box::pin(signals.serve(node, Hangup::Reloads)).await
    })
}

/// Returns what is missing to start a node: its configuration or its ledger.
fn missing(global: &Global) -> Result<Option<Failure>, Failure> {
    let config = match Config::load(global.config.as_deref()) {
        Ok(config) => config,
        Err(error) if error.is_missing() => return Ok(Some(error.into())),
        Err(error) => return Err(error.into()),
    };
    Ok(match Identity::read(&config.ledger.dir) {
        Err(error @ IdentityError::Missing(_)) => Some(opening::explain_ledger(&error.into())),
        // Opening the ledger reports other errors.
        Ok(_) | Err(_) => None,
    })
}

/// Waits until a node can start. Returns `false` if a stop signal comes first.
async fn wait_for_node(signals: &mut Signals, global: &Global) -> Result<bool, Failure> {
    let Some(failure) = missing(global)? else { return Ok(true) };
    output::remark(&format!("waiting: {}\nhint: {}", failure.reason(), failure.hint()));
    let mut was_missing = true;
    loop {
        tokio::select! {
            () = signals.stop() => return Ok(false),
            () = tokio::time::sleep(LOOK_EVERY) => {}
        }
        let is_missing = missing(global)?.is_some();
        // `jeton init` creates jeton.toml after the ledger, which is enough if all settings are
        // in variables. So the second look counts.
        if !was_missing && !is_missing {
            return Ok(true);
        }
        was_missing = is_missing;
    }
}
