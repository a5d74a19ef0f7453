//! `jeton ca trust`: makes the VPN servers and jeton's profiles trust each other.

use std::path::PathBuf;

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};

use super::options::DirArgs;
use crate::cli::global::Global;
use crate::cli::server_choice::ServerChoice;
use crate::cli::terminal::question::StandardStreams;
use crate::dialog::{Dialog, DialogOptions};
use crate::server_edit::ca_trust::TrustPlan;
use crate::server_edit::ca_trust_check::TrustScope;
use crate::setup_run;

const EXAMPLES: &str = "\
Examples:
  jeton ca new && jeton ca trust         # a new root CA
  jeton ca trust pki/ca.crt              # a second root CA, or a renewed one
  jeton ca trust /root/vpn-root/ca.crt --openvpn /etc/openvpn/server/server.conf";

/// Make the VPN servers trust jeton's CA, and new profiles trust the servers
///
/// This adds jeton's CA to the `ca` file of each server, and the server's CA to jeton's ca.crt. A
/// renewed certificate replaces the one with the same name and key. Each changed file is first
/// saved with the ending .before-jeton.
///
/// This refuses a certificate that would lock out clients, or let revoked ones in. If the CA's PKI has
/// revoked certificates, its CRL is installed along with it.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct TrustArgs {
    /// Certificate of a root CA to trust instead of jeton's CA, in PEM or DER
    #[arg(value_hint = ValueHint::FilePath)]
    file: Option<PathBuf>,

    #[command(flatten)]
    servers: ServerChoice,

    #[command(flatten)]
    dir: DirArgs,

    /// Restart the VPN servers that need it. This disconnects their users for a while
    #[arg(long)]
    restart_openvpn: bool,

    /// Do not ask about the restart
    #[arg(short, long)]
    yes: bool,
}

pub(super) fn run(args: &TrustArgs, global: &Global) -> Result<(), Failure> {
    let options = DialogOptions { assumes_yes: args.yes, ..DialogOptions::default() };
    args.run(global, &Dialog::new(&StandardStreams, options))
}

impl TrustArgs {
    pub(crate) fn run(&self, global: &Global, dialog: &Dialog<'_>) -> Result<(), Failure> {
        let servers = self.servers.read(global)?;
        let own = self.dir.find(global)?;
        // With --openvpn, there need not be a jeton.toml.
        let pkis = global.loaded().map(|config| config.pki_places().dirs).unwrap_or_default();
        let own_file = Some(own.certificate.as_path());
        let scope = TrustScope { servers: &servers, pkis, own: own_file, now: SystemClock.now() };
        let plan = match &self.file {
            None => TrustPlan::for_own_ca(&own, &scope)?,
            Some(file) => {
                // The ca.crt in the current directory could be anyone's.
                let is_known = self.dir.is_given() || own.config.is_some();
                let own = own_file.filter(|own| is_known && own.exists());
                TrustPlan::for_root(file, TrustScope { own, ..scope })?
            }
        };
        setup_run::trust(&plan, &servers, self.restart_openvpn, dialog)
    }
}
