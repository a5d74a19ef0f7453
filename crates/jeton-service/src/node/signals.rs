//! The signals that stop and reload a node.

use std::io;

use jeton_core::failure::Failure;
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::node::Node;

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

    /// Serves until a stop signal. A second one does not wait for downloads.
    pub async fn serve(self, node: Node, hangup: Hangup) -> Result<(), Failure> {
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
                tracing::warn!(
                    target: "jeton::cli::command::serve",
                    "stopping at once: downloads that have begun are aborted"
                );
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
