//! `jeton ca renew`: replaces the certificate of an authority by one that is valid for longer.

use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};

use super::files::{DirArgs, REQUEST, unwritable};
use super::new::LifetimeArgs;
use super::parent::Parent;
use crate::ca::{CaError, CertificateChain, renew, request_renewal};
use crate::cli::global::Global;
use crate::cli::terminal::{moment, output};
use crate::failure::Failure;
use crate::mint::signing::passphrase::PassphraseArgs;
use crate::os::clock::{Clock as _, SystemClock};
use crate::os::durable;

const EXAMPLES: &str = "\
Examples:
  jeton ca renew --parent /etc/openvpn/server/easy-rsa/pki
  jeton ca renew --request           if the parent's key is on another machine: writes ca.csr
  jeton ca renew                     a root, with its own key

Name and key stay the same, so certificates that were issued before stay valid.
`jeton ca show` says when renewal is due.";

/// Renew the certificate of the authority, for the same key
///
/// The new certificate replaces the old one in ca.crt, which is kept in ca-SERIAL.crt.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct RenewArgs {
    /// PKI whose authority issued the old certificate
    #[arg(long, value_name = "PKI", value_hint = ValueHint::DirPath)]
    parent: Option<PathBuf>,

    /// Write a request, ca.csr, for a parent whose key is on another machine
    #[arg(long, conflicts_with_all = ["parent", "days"])]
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
        let opening = passphrase.opening(&files.key).map_err(CaError::from)?;
        let request = request_renewal(&old, &files.key, opening.as_str())?;
        let path = files.dir.join(REQUEST);
        durable::replace(&path, 0o644, request.as_bytes())
            .map_err(|error| unwritable(&path, &error))?;
        output::show(&format!("{}\n", path.display()))?;
        output::remark(&super::new::after_request(&files));
        return Ok(());
    }
    let (now, until) = (SystemClock.now(), args.lifetime.end(SystemClock.now()));
    let new = if let Some(pki) = &args.parent {
        let parent = Parent::open(pki, &passphrase, now)?;
        parent.complete(&renew(&old, &parent.authority, now, until)?)?
    } else if old.is_root() {
        // A root can renew itself after its end, too.
        let authority = files.open(&files.certificate, &passphrase, old.validity().0)?;
        renew(&old, &authority, now, until)?
    } else {
        return Err(Failure::say(
            format!("{} was issued by another authority, {}", old.name(), old.issuer()),
            "name its PKI with --parent, or create a request for it with --request",
        ));
    };
    let new = old.renewed(&new, &files.certificate)?;
    let end = new.validity().1;
    if end <= old.validity().1 {
        let hint = if end < until {
            "the authority above ends then, so renew that first"
        } else {
            "choose more --days"
        };
        let what = format!("a new certificate would end at {end}, no later than the old one");
        return Err(Failure::say(what, hint));
    }
    let kept = files.renew(&old, &new)?;
    output::show(&format!("{}\n", files.certificate.display()))?;
    let (until, remark) = (moment::both(end), args.lifetime.remark(&new, now));
    output::remark(&format!("Valid until {until}{remark}.\n{}", next_steps(&old, &kept)));
    Ok(())
}

/// Returns what to do after a renewal. The old certificates are in `kept`.
pub(super) fn next_steps(old: &CertificateChain, kept: &Path) -> String {
    let server = if old.is_root() {
        "Put it into the file that `ca` names in the configuration of the VPN server, too, and restart \
         that.\n"
    } else {
        ""
    };
    format!(
        "{server}The old one is in {}. In a cluster, copy the new one to the other nodes.\n\
         Then reload the nodes: systemctl reload jeton, or kill -HUP.",
        kept.display()
    )
}
