//! How long a command waits for the VPN servers after it has revoked devices.

use std::time::Duration;

/// The option of a command that revokes devices.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct WaitArgs {
    /// How long to wait for each VPN server to confirm the revocation, such as 30s or 2m
    #[arg(long, value_name = "SECONDS", default_value = "10", value_parser = seconds)]
    wait: Duration,
}

fn seconds(text: &str) -> Result<Duration, &'static str> {
    let (number, unit) = match text.strip_suffix('m') {
        Some(minutes) => (minutes, 60),
        None => (text.strip_suffix('s').unwrap_or(text), 1),
    };
    let seconds = number.parse::<u64>().ok().and_then(|number| number.checked_mul(unit));
    let seconds = seconds.filter(|seconds| *seconds <= 3_600);
    seconds.map(Duration::from_secs).ok_or("expected 0 to 3600 seconds, such as 30, 30s or 2m")
}

impl WaitArgs {
    pub(crate) const fn time(self) -> Duration {
        self.wait
    }
}
