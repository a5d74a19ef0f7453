//! The settings that all of jeton's HTTP clients share.

use std::time::Duration;
use std::{io, thread};

use tokio::sync::oneshot;
use ureq::Agent;
use ureq::config::ConfigBuilder;
use ureq::typestate::AgentScope;

/// How long an idle connection is reused. The service closes it after five seconds, and a request that is
/// sent at that moment fails.
const IDLE_MAX: Duration = Duration::from_secs(3);

/// Returns the settings of a client that gives up on a request after `timeout`.
///
/// The client follows no redirect, because its target would receive a token or a secret. Every
/// status is a response, not an error. The caller chooses the proxy and the trusted CAs.
pub fn config(timeout: Duration) -> ConfigBuilder<AgentScope> {
    Agent::config_builder()
        .max_redirects(0)
        .max_redirects_will_error(false)
        .http_status_as_error(false)
        .max_idle_age(IDLE_MAX)
        .timeout_global(Some(timeout))
}

/// Makes a blocking `request` on a thread of its own, because a stopping node would wait for a
/// blocking task.
pub async fn on_own_thread<T: Send + 'static>(
    request: impl FnOnce() -> T + Send + 'static,
) -> io::Result<T> {
    let (sender, receiver) = oneshot::channel();
    thread::Builder::new().spawn(move || drop(sender.send(request())))?;
    receiver.await.map_err(io::Error::other)
}
