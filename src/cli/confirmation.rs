//! Waits for the VPN servers after devices were revoked, and says what is in effect at each.

use std::time::{Duration, Instant};

use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_core::text::counted;
use jeton_service::base::api::servers::{Proof, ServerConfirmation, ServerInfo, ServerState};

use super::terminal::output;
use crate::client::{self, AdminClient};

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
    /// Returns the end of a wait that begins now.
    pub(crate) fn deadline(self) -> Instant {
        Instant::now() + self.wait
    }

    /// Waits for the revocations with these positions, which are in order. There are no positions
    /// if the node runs an older jeton, or if its devices cannot be revoked.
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
            let what = format!(
                "the revocation is recorded, but it is not known whether it is in effect: {}",
                why.reason()
            );
            Failure::say(
                what,
                "`jeton status` lists the VPN servers; it is safe to repeat this command",
            )
        })
    }
}

/// Returns a line for each server. `what` was revoked, such as `2 downloads of alice`.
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
        let cause = cause.as_deref().unwrap_or_default();
        let remedy = remedy.as_deref().unwrap_or_default();
        return format!("NOT in effect at {label}: {cause}: {remedy}");
    }

    let answer = match server.proof {
        Proof::Handshake => format!("confirmed: {label} refuses {what}"),
        Proof::None => {
            let reason = server.no_proof.as_deref().unwrap_or("the service runs an older jeton");
            format!("written, not confirmed: {label} should refuse {what}, but {reason}")
        }
    };
    let disconnected = format!("{} disconnected", counted(*tunnels_cut, "client"));
    match (tunnels_cut, tunnels_left) {
        (0, Some(left)) => format!("{answer}; {left}"),
        (_, Some(left)) => format!("{answer}; {disconnected}; {left}"),
        (_, None) => format!("{answer}; {disconnected}"),
    }
}

/// Fails if a revocation is not in effect at a server. Otherwise says how to get a missing proof.
pub(crate) fn conclude(confirmation: &ServerConfirmation) -> Result<(), Failure> {
    let failed: Vec<_> =
        confirmation.all().filter(|server| server.state != ServerState::Confirmed).collect();
    if let Some(first) = failed.first() {
        let labels: Vec<_> = failed.iter().map(|server| server.label.as_str()).collect();
        let cause = first.cause.as_deref().unwrap_or_default();
        let remedy = first.remedy.as_deref().unwrap_or_default();
        return Err(Failure::say(
            format!("recorded, NOT in effect at {}: {cause}", labels.join(", ")),
            format!("{remedy}. The revocation stands; repeat this command to see it confirmed"),
        ));
    }

    let mut servers = confirmation.servers.iter();
    let obstacle = servers.find_map(|server| server.no_proof.as_ref().zip(server.remedy.as_ref()));
    if let Some((reason, remedy)) = obstacle {
        let cause = format!("revocations cannot be confirmed: {reason}");
        output::report(&Problem::warning(cause).with_remedy(remedy));
    }
    if confirmation.servers.is_empty() {
        output::remark(
            "A VPN server refuses these devices if it reads the CRL of `jeton crl` (crl-verify) or \
             asks `jeton gate`. To have jeton confirm that and disconnect them, name the server's \
             configuration as `config` under [openvpn] in jeton.toml. For a server on another \
             machine, see `jeton enforce --help`.",
        );
    }
    Ok(())
}
