//! Waits for the VPN servers after downloads were ended, and says what is in effect at each.

use std::time::Duration;

use super::terminal::output;
use crate::api::servers::{ServerConfirmation, ServerInfo, ServerState};
use crate::client::{self, AdminClient};
use crate::failure::Failure;
use crate::humanize::counted;

/// The option of a command that ends downloads.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct WaitArgs {
    /// How long to wait until each VPN server has confirmed, such as 30 or 2m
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
    /// Waits for the revocations with these positions, in their order. Without any, the node knows no server: it is
    /// older, or its downloads cannot be ended.
    pub(crate) fn wait(
        self,
        node: &AdminClient,
        positions: impl Iterator<Item = u64> + Clone,
    ) -> Result<ServerConfirmation, Failure> {
        // While a node with an older jeton is a member, the position stays 0.
        let Some((first, last)) = positions.clone().min().zip(positions.last()) else {
            return Ok(ServerConfirmation::default());
        };
        client::confirmation::wait(node, first, last, self.wait).map_err(|error| {
            let why = Failure::from(error);
            let what =
                format!("recorded, but it is not known whether it is in effect: {}", why.reason());
            Failure::say(
                what,
                "`jeton cluster status` lists the VPN servers; it is safe to repeat this",
            )
        })
    }
}

/// Returns a line for each server. `what` was ended, such as `2 downloads of alice`.
pub(crate) fn lines(confirmation: &ServerConfirmation, what: &str) -> String {
    let lines: String = confirmation.all().map(|server| line(server, what) + "\n").collect();
    if !lines.is_empty() {
        return lines;
    }
    "recorded; jeton knows no VPN server to confirm it\n".to_owned()
}

fn line(server: &ServerInfo, what: &str) -> String {
    let ServerInfo { label, cause, remedy, tunnels_cut, tunnels_left, .. } = server;
    if server.state != ServerState::Confirmed {
        let [cause, remedy] = [cause, remedy].map(|text| text.as_deref().unwrap_or_default());
        return format!("recorded, NOT in effect at {label}: {cause}: {remedy}");
    }
    let cut = format!("{} cut", counted(*tunnels_cut, "tunnel"));
    match (tunnels_cut, tunnels_left) {
        (0, Some(left)) => format!("{label}: refuses {what}; {left}"),
        (_, Some(left)) => format!("{label}: refuses {what}; {cut}; {left}"),
        (_, None) => format!("{label}: refuses {what}; {cut}"),
    }
}

/// Fails unless each server has confirmed. Says how to add one if there is none.
pub(crate) fn conclude(confirmation: &ServerConfirmation) -> Result<(), Failure> {
    let mut failed = confirmation.all().filter(|server| server.state != ServerState::Confirmed);
    if let Some(first) = failed.next() {
        let labels: Vec<_> =
            [first].into_iter().chain(failed).map(|one| one.label.as_str()).collect();
        let [cause, remedy] =
            [&first.cause, &first.remedy].map(|text| text.as_deref().unwrap_or_default());
        return Err(Failure::say(
            format!("recorded, NOT in effect at {}: {cause}", labels.join(", ")),
            format!("{remedy}. The revocation stands; repeat this command to see it confirmed"),
        ));
    }
    if confirmation.servers.is_empty() {
        output::remark(
            "A VPN server refuses these downloads if it reads the list of `jeton crl` (crl-verify) or \
             asks `jeton gate`. To have it confirm that and cut tunnels, name its file as `config` \
             under [openvpn] in jeton.toml, or see `jeton enforce --help` for another machine.",
        );
    }
    Ok(())
}
