//! `jeton ca`: creates, renews and shows the CA that issues a certificate for each device.
//!
//! The work is in `init/authority`, and that of `ca trust` in `server_edit/ca_trust.rs`.

mod install;
mod new;
mod options;
mod renew;
mod show;
mod sign;
mod trust;

use clap::{Args, Subcommand};
use jeton_core::failure::Failure;
use jeton_mint::keys::passphrase::PassphraseArgs;

pub(super) use self::trust::TrustArgs;
use crate::cli::global::Global;

const EXAMPLES: &str = "\
Examples:
  jeton ca new --parent /etc/openvpn/server/easy-rsa/pki
                                     # signed by your VPN's CA, whose key is not copied
  jeton ca new && jeton ca trust     # a new root CA, which the VPN server must trust, too
  jeton ca show                      # until when it is valid, and when to renew it
  jeton ca renew --parent /etc/openvpn/server/easy-rsa/pki

If the key of the VPN's CA is on another machine:
  jeton ca new --request             # here: writes ca.key and ca.csr
  jeton ca sign ca.csr --parent PKI > answer.crt
                                     # there
  jeton ca install answer.crt        # here

The manual explains what the VPN server needs, and how to replace the CA after a theft.";

/// Create, renew and show the CA that signs device certificates
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct CaArgs {
    #[command(subcommand)]
    command: CaCommand,

    #[command(flatten)]
    passphrase: PassphraseArgs,
}

#[derive(Subcommand)]
enum CaCommand {
    New(new::NewAuthorityArgs),
    Sign(sign::SignArgs),
    Install(install::InstallArgs),
    Trust(TrustArgs),
    Renew(renew::RenewArgs),
    Show(show::ShowArgs),
}

pub(crate) fn run(CaArgs { command, passphrase }: CaArgs, global: &Global) -> Result<(), Failure> {
    match command {
        CaCommand::New(args) => new::run(&args, &passphrase, global),
        CaCommand::Sign(args) => sign::run(&args, &passphrase),
        CaCommand::Install(args) => install::run(&args, &passphrase, global),
        CaCommand::Trust(args) => trust::run(&args, global),
        CaCommand::Renew(args) => renew::run(&args, &passphrase, global),
        CaCommand::Show(args) => show::run(&args, &passphrase, global),
    }
}
