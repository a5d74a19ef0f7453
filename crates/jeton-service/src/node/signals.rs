//! The signals that stop and reload a node.

use std::future::pending;
use std::io;

use futures_util::future::LocalBoxFuture;
use jeton_core::failure::Failure;
use sd_notify::NotifyState;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio_util::sync::CancellationToken;

use crate::node::{Node, tell_systemd};

/// What SIGHUP does.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Hangup {
    /// It reloads keys, profiles and the certificate.
    Reloads,
    /// It stops the node, because the terminal was closed.
    Stops,
}

/// The signals of a node. Their handlers are installed before anything is opened.
pub struct Signals {
    stop: StopSignals,
    force: StopSignals,
    hangup: Signal,
}

/// SIGTERM and SIGINT.
struct StopSignals([Signal; 2]);

impl Signals {
    /// Installs the handlers. From now on, no signal ends the program by itself.
    pub fn listen() -> Result<Self, Failure> {
        let listen = || -> io::Result<_> {
            let hangup = signal(SignalKind::hangup())?;
            Ok(Self { stop: StopSignals::listen()?, force: StopSignals::listen()?, hangup })
        };
        listen().map_err(|error| Failure::bug(&error))
    }

    /// Completes at the next stop signal.
    pub async fn stop(&mut self) {
        self.stop.next().await;
    }

    /// Serves until a stop signal, or until `end` completes, whose output it then returns. A second
    /// signal does not wait for downloads.
    pub async fn serve<T>(
        &mut self,
        node: Node,
        hangup: Hangup,
        end: impl Future<Output = T>,
    ) -> Result<Option<T>, Failure> {
        let Self { stop, force, hangup: signal } = self;
        let (reloads, mut stops) = match hangup {
            Hangup::Reloads => (Some(signal), None),
            Hangup::Stops => (None, Some(signal)),
        };
        let (stopping, mut output) = (CancellationToken::new(), None);
        let watching = async {
            tokio::select! {
                () = stop.next() => tell_systemd(NotifyState::Stopping),
                () = received(&mut stops) => {}
                // The node cancels this when its ledger stops. `end` must not outlive that ledger.
                () = stopping.cancelled() => {}
                ended = end => output = Some(ended),
            }
            stopping.cancel();
        };
        let serving = serve_node(node, stopping.clone(), reloads);
        let served = async { tokio::join!(serving, watching).0 };
        let forced = async {
            force.next().await;
            force.next().await;
        };
        tokio::select! {
            served = served => served.map(|()| output),
            () = forced => {
                tracing::warn!(
                    "stopping at once: downloads that have begun are aborted"
                );
                Ok(None)
            }
        }
    }
}

/// Serves `node` until `stopping` is canceled. Rust compiles a future in the crate that polls it, so
/// without this box each command would get its own copy of the listeners.
#[inline(never)]
fn serve_node(
    node: Node,
    stopping: CancellationToken,
    mut reloads: Option<&mut Signal>,
) -> LocalBoxFuture<'_, Result<(), Failure>> {
    Box::pin(node.serve(stopping, async move || received(&mut reloads).await))
}

/// Completes at the next `signal`, and never if there is none.
async fn received(signal: &mut Option<&mut Signal>) {
    match signal {
        Some(signal) => signal.recv().await.unwrap_or_default(),
        None => pending().await,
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
