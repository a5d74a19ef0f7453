//! `jeton ca renew`: replaces the certificate of a CA by one that is valid for longer.

use std::path::PathBuf;

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_mint::time::local_time;

use super::options::{DirArgs, LifetimeArgs, ParentKeyArgs};
use crate::cli::global::Global;
use crate::cli::terminal::output;
use crate::init::authority::renewal::{self, next_steps};

const EXAMPLES: &str = "\
Examples:
  jeton ca renew --parent /etc/openvpn/server/easy-rsa/pki
  jeton ca renew --request           # if the parent's key is on another machine: writes ca.csr
  jeton ca renew                     # for a root CA, which signs itself

Name and key stay the same, so certificates that were issued before stay valid.
`jeton ca show` says when renewal is due.";

/// Renew the certificate of the CA, for the same key
///
/// The new certificate replaces the old one in ca.crt, which is kept in ca-SERIAL.crt.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct RenewArgs {
    /// PKI of the parent CA: a directory with ca.crt and private/ca.key, or the CA certificate
    #[arg(long, value_name = "PKI", value_hint = ValueHint::AnyPath)]
    parent: Option<PathBuf>,

    #[command(flatten)]
    parent_key: ParentKeyArgs,

    /// Write a request, ca.csr, for a parent whose key is on another machine
    #[arg(long, conflicts_with_all = ["parent", "ca_key", "days"])]
    request: bool,

    #[command(flatten)]
    dir: DirArgs,

    #[command(flatten)]
    lifetime: LifetimeArgs,
}

pub(super) fn run(
    args: &RenewArgs,
    passphrase: &PassphraseArgs,
    global: &Global,
) -> Result<(), Failure> {
    let files = args.dir.find(global)?;
    let old = files.chain()?;
    let passphrase = passphrase.read()?;
    if args.request {
        let path = renewal::request(&files, &old, &passphrase)?;
        output::show(&format!("{}\n", path.display()))?;
        output::remark(&super::new::after_request(&files));
        return Ok(());
    }

    let now = SystemClock.now();
    let parent = match &args.parent {
        Some(pki) => Some(args.parent_key.open(pki, &passphrase, now)?),
        None => None,
    };
    let until = args.lifetime.end(now);
    let (new, kept) = renewal::renew(&files, &old, parent.as_ref(), &passphrase, now, until)?;

    output::show(&format!("{}\n", files.certificate.display()))?;
    let until = local_time::both(new.validity().1);
    let remark = args.lifetime.remark(&new, now);
    output::remark(&format!("Valid until {until}{remark}.\n{}", next_steps(&files, &old, &kept)));
    Ok(())
}
