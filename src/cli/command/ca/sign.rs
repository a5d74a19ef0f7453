//! `jeton ca sign`: signs the request of a CA, on the machine with the key of its parent.

use std::path::PathBuf;

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::input;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_mint::time::local_time;
use jeton_redeem::ca::{CertificateChain, sign_request};

use super::options::{LifetimeArgs, ParentKeyArgs};
use crate::cli::terminal::output;

const EXAMPLES: &str = "\
Examples:
  jeton ca sign ca.csr --parent /etc/openvpn/server/easy-rsa/pki > answer.crt

Anyone who has the key of the request can then sign in to the VPN as any user. So take the
request only from the machine that issues the certificates.";

/// Sign a request of `jeton ca new --request` or `jeton ca renew --request`
///
/// Run this on the machine with the key of the parent CA. It prints the certificates for
/// `jeton ca install`, and changes nothing in the PKI.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct SignArgs {
    /// File with the request
    #[arg(value_name = "REQUEST", value_hint = ValueHint::FilePath)]
    request: PathBuf,

    /// PKI of the parent CA: a directory with ca.crt and private/ca.key, or the CA certificate
    #[arg(long, value_name = "PKI", value_hint = ValueHint::AnyPath)]
    parent: PathBuf,

    #[command(flatten)]
    parent_key: ParentKeyArgs,

    #[command(flatten)]
    lifetime: LifetimeArgs,
}

pub(super) fn run(args: &SignArgs, passphrase: &PassphraseArgs) -> Result<(), Failure> {
    let now = SystemClock.now();
    let request = input::pem(&args.request, input::KEY_MAX).map_err(Failure::cannot(
        "read",
        &args.request,
        "name the ca.csr that `jeton ca new --request` wrote",
    ))?;
    let parent = args.parent_key.open(&args.parent, &passphrase.read()?, now)?;
    let signed = sign_request(&parent.authority, &request, now, args.lifetime.end(now));
    let signed = parent.complete(&signed?)?;
    let chain = CertificateChain::parse(signed.as_bytes(), &args.request)?;
    output::show(&signed)?;
    let until = local_time::both(chain.validity().1);
    let remark = args.lifetime.remark(&chain, now);
    output::remark(&format!(
        "Signed {} until {until}{remark}.\n\
         Copy the output to the machine that sent the request, and run: jeton ca install FILE",
        chain.name()
    ));
    Ok(())
}
