//! `jeton crl install`: gives the CRL of a PKI to the VPN servers.

use std::path::PathBuf;

use clap::{Args, ValueHint};
use jeton_access::enforce::CrlInstallation;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::{Level, Problem};

use crate::cli::global::Global;
use crate::cli::server_choice::ServerChoice;
use crate::cli::terminal::output;
use crate::host::wording;

const EXAMPLES: &str = "\
Examples:
  ./easyrsa --days=3650 gen-crl && jeton crl install
  jeton crl install office.crl           # from a CA on another machine
  jeton crl install --openvpn /etc/openvpn/server/server.conf     # without jeton.toml";

/// Give your PKI's CRL to the VPN servers on this machine
///
/// Each server that trusts the CRL's CA gets it in place of that CA's earlier CRLs. The CRLs of
/// other CAs stay. Neither a restart nor a running jeton is needed.
///
/// This refuses a CRL that is expired, dated in the future, from another CA, or not later than the
/// one in effect, and a CRL that would undo a revocation or lock out certificates that it does not
/// revoke.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct InstallCrlArgs {
    /// The CRL, in PEM or DER [default: crl.pem of the servers' PKI]
    #[arg(value_hint = ValueHint::FilePath)]
    file: Option<PathBuf>,

    #[command(flatten)]
    servers: ServerChoice,

    /// Accept a CRL that is missing revocations, so that those certificates can connect again
    #[arg(long)]
    drop_revocations: bool,
}

pub(super) fn run(args: &InstallCrlArgs, global: &Global) -> Result<(), Failure> {
    let servers = args.servers.read(global)?;
    // With --openvpn, a typo in jeton.toml must not stop a revocation.
    let named_pkis = global.loaded().map(|config| config.pki_places().dirs).unwrap_or_default();
    let installation = CrlInstallation {
        source: args.file.as_deref(),
        servers: &servers,
        named_pkis: &named_pkis,
        drops_revocations: args.drop_revocations,
        now: SystemClock.now(),
    };
    let mut installed = installation.run()?;

    let expiry = wording::crl_expiry(installed.expires_at, installation.now);
    if !installed.changed.is_empty() {
        let places = wording::paths(&installed.changed);
        output::show(&format!("Installed the CRL in {places}.{expiry}\n"))?;
    } else if !installed.unchanged.is_empty() {
        let places = wording::paths(&installed.unchanged);
        output::show(&format!("The CRL is already in {places}.{expiry}\n"))?;
    }
    if let Some(at) = installed.shortened_from {
        output::remark(&format!(
            "The replaced CRL was valid until {at}. An expired CRL locks out every client of its CA; \
             `./easyrsa --days=3650 gen-crl` makes one for ten years."
        ));
    }
    for server in &installed.awaiting_restart {
        let server = server.display();
        output::warn(format!("restart the server of {server}: its `crl-verify` line has changed"));
    }
    for copy in &installed.saved {
        output::warn(format!(
            "the server's file was damaged, and is saved as {}; install again any CRL of another CA \
             that it had",
            copy.display()
        ));
    }

    let Some(last) = installed.failures.pop() else { return Ok(()) };
    for failure in &installed.failures {
        output::report(&Problem::from_failure(Level::Fault, failure));
    }
    Err(last)
}
