//! `jeton serve`: runs a node until a signal stops it.

use std::fs;
use std::io;
use std::num::NonZeroUsize;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::thread::available_parallelism;
use std::time::Duration;

use clap::Args;
use rustix::process::geteuid;
use tokio::runtime::{Builder, Runtime};
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::cli::global::Global;
use crate::cli::terminal::output;
use crate::config::Config;
use crate::failure::Failure;
use crate::ledger::raft::{Identity, IdentityError};
use crate::node::{Node, logging, opening};

/// How often `--wait` looks for a node.
const LOOK_EVERY: Duration = Duration::from_secs(1);

const EXAMPLES: &str = "\
Examples:
  jeton serve                                 with ./jeton.toml, else /etc/jeton/jeton.toml
  jeton serve --config /etc/jeton/jeton.toml --log-format json
  jeton serve --wait                          in a container: create the node beside it, with
                                              `jeton init` or `jeton cluster join`
  kill -HUP PID                               reload keys, profiles and the certificate
  kill -TERM PID                              finish the downloads that have begun, then stop;
                                              a second signal stops at once

Each setting can also be a variable: JETON_PUBLIC_LISTEN is `listen` in [public]. With
JETON_PUBLIC_URL and those that the node needs, it starts without a file.

`jeton config check` reports every problem of a configuration at once.";

/// Serve links: deliver profiles, and count the uses
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ServeArgs {
    /// If there is no configuration or no ledger yet, wait until another command creates it
    ///
    /// This never creates a ledger itself: a lost one would be replaced unnoticed.
    #[arg(long)]
    wait: bool,
}

pub(crate) fn run(args: &ServeArgs, global: &Global) -> Result<(), Failure> {
    runtime()?.block_on(async {
        let mut signals = Signals::listen()?;
        if args.wait && !signals.wait_for_node(global).await? {
            return Ok(());
        }
        let config = global.load()?;
        check_user(&config.ledger.dir)?;
        logging::start(global.log_format, global.log_level, &config.log)?;
        let node = Node::open(config).await?;
        signals.serve(node, Hangup::Reloads).await
    })
}

/// Rejects root on the ledger of another user. That user could not open root's new files, and could
/// have put links there that root must not follow.
fn check_user(ledger: &Path) -> Result<(), Failure> {
    let owner = fs::metadata(ledger).map_or(0, |ledger| ledger.uid());
    if owner == 0 || !geteuid().is_root() {
        return Ok(());
    }
    Err(Failure::say(
        format!("{} belongs to user {owner}, so root does not serve it", ledger.display()),
        "run this as that user, as `systemctl start jeton` does; a node that root runs needs all of \
         its files to belong to root, in a directory that no other user can replace",
    ))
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

/// Starts the threads of the ledger and the cluster door: one for two processors, since the public
/// door has its own thread for each processor.
pub(crate) fn runtime() -> Result<Runtime, Failure> {
    let processors = available_parallelism().map_or(1, NonZeroUsize::get);
    let threads = processors.div_ceil(2);
    Builder::new_multi_thread().worker_threads(threads).enable_all().build().map_err(|error| {
        Failure::new(&error, "the system starts no more threads; check its limits (ulimit -u)")
    })
}

/// What SIGHUP does.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Hangup {
    /// It reloads keys, profiles and the certificate.
    Reloads,
    /// It stops the node, because the terminal was closed.
    Stops,
}

/// The signals of a node. Their handlers are installed before anything is opened.
pub(crate) struct Signals {
    stop: StopSignals,
    force: StopSignals,
    hangup: Signal,
}

/// SIGTERM and SIGINT.
struct StopSignals([Signal; 2]);

impl Signals {
    /// Installs the handlers. From now on, no signal ends the program by itself.
    pub(crate) fn listen() -> Result<Self, Failure> {
        let listen = || -> io::Result<_> {
            let hangup = signal(SignalKind::hangup())?;
            Ok(Self { stop: StopSignals::listen()?, force: StopSignals::listen()?, hangup })
        };
        listen().map_err(|error| Failure::bug(&error))
    }

    /// Waits until a node can start. Returns `false` if a stop signal comes first.
    async fn wait_for_node(&mut self, global: &Global) -> Result<bool, Failure> {
        let Some(failure) = missing(global)? else { return Ok(true) };
        output::remark(&format!("waiting: {}\nhint: {}", failure.reason(), failure.hint()));
        let mut was_missing = true;
        loop {
            tokio::select! {
                () = self.stop.next() => return Ok(false),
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

    /// Serves until a stop signal. A second one does not wait for downloads.
    pub(crate) async fn serve(self, node: Node, hangup: Hangup) -> Result<(), Failure> {
        let Self { mut stop, mut force, hangup: mut hung_up } = self;
        let served = async {
            match hangup {
                Hangup::Reloads => {
                    let reload = async || {
                        hung_up.recv().await;
                    };
                    node.serve(async move { stop.next().await }, reload).await
                }
                Hangup::Stops => {
                    let stop = async move {
                        tokio::select! {
                            () = stop.next() => {}
                            _ = hung_up.recv() => {}
                        }
                    };
                    node.serve(stop, std::future::pending).await
                }
            }
        };
        let forced = async {
            force.next().await;
            force.next().await;
        };
        tokio::select! {
            served = served => served,
            () = forced => {
                tracing::warn!("stopping at once: downloads that have begun are cut off");
                Ok(())
            }
        }
    }
}

impl StopSignals {
    fn listen() -> io::Result<Self> {
        Ok(Self([signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?]))
    }

    /// Completes at the next signal.
    async fn next(&mut self) {
        let Self([terminate, interrupt]) = self;
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    }
}
