//! `jeton ca new`: creates a CA.

use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::token::UnixSeconds;
use jeton_mint::keys::passphrase::{Passphrase, PassphraseArgs};
use jeton_mint::time::local_time;
use jeton_redeem::ca::{AuthorityName, NewAuthority};

use super::options::{DirArgs, LifetimeArgs, ParentKeyArgs};
use crate::cli::global::Global;
use crate::cli::terminal::output;
use crate::host::layout::Layout;
use crate::init::authority::files::{AuthorityFiles, CERTIFICATE, KEY, REQUEST};
use crate::init::authority::{authority_name, under, write};
use crate::init::staging::Staging;

const EXAMPLES: &str = "\
Examples:
  jeton ca new --parent /etc/openvpn/server/easy-rsa/pki
  jeton ca new --parent PKI --parent-passphrase-file root.txt --encrypt --passphrase-file new.txt
  jeton ca new --parent Office_CA.crt --ca-key Office_CA.pem
  jeton ca new --request                 # if the parent's key is on another machine
  jeton ca new                           # a root CA; run `jeton ca trust` next

With --parent or --request, the VPN server accepts the new certificates without a change,
because it trusts the parent CA.";

/// Create jeton's CA, as an intermediate CA of your PKI or as a new root CA
///
/// This writes ca.crt, with the certificates up to the root, and ca.key. It never changes an
/// existing file, and nothing in the PKI.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct NewAuthorityArgs {
    /// PKI of the parent CA: a directory with ca.crt and private/ca.key, or the CA certificate
    #[arg(long, value_name = "PKI", value_hint = ValueHint::AnyPath)]
    parent: Option<PathBuf>,

    #[command(flatten)]
    parent_key: ParentKeyArgs,

    /// File whose first line is the passphrase of the parent's key [default: without --encrypt, the
    /// same as for the new key]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "parent")]
    parent_passphrase_file: Option<PathBuf>,

    /// Write a request, ca.csr, for a parent whose key is on another machine
    #[arg(long, conflicts_with_all = ["parent", "ca_key", "days"])]
    request: bool,

    #[command(flatten)]
    dir: DirArgs,

    /// Name of the CA [default: jeton CA, the host of `public_url`, and the start of the key's
    /// identifier]
    #[arg(long, value_parser = authority_name)]
    name: Option<String>,

    #[command(flatten)]
    lifetime: LifetimeArgs,

    /// Encrypt the new key with a passphrase; without --parent, --passphrase-file implies it
    #[arg(long)]
    encrypt: bool,
}

pub(super) fn run(
    args: &NewAuthorityArgs,
    own: &PassphraseArgs,
    global: &Global,
) -> Result<(), Failure> {
    let files = args.dir.new_files(global)?;
    let now = SystemClock.now();
    let is_encrypted = args.encrypt || args.parent.is_none() && own.names_a_file();
    let passphrase = own.read()?;
    let encryption = is_encrypted.then(|| passphrase.encryption()).transpose()?;
    let host = files.config.as_ref().and_then(|config| config.public_url.as_ref());
    let name = AuthorityName::ForHost(host.map(|url| url.host()));
    let name = args.name.as_deref().map_or(name, AuthorityName::Given);

    let first = if args.request { REQUEST } else { CERTIFICATE };
    let names = [KEY, first];
    // It fails before a passphrase is typed.
    let staging = Staging::begin(&Layout::in_one(&files.dir), &names)?;
    let new = if args.request {
        NewAuthority::requested(name)?
    } else if let Some(pki) = &args.parent {
        let passphrase = match &args.parent_passphrase_file {
            Some(path) => PassphraseArgs::file(path.clone()).read()?,
            None if is_encrypted => Passphrase::none(),
            None => passphrase.clone(),
        };
        under(&args.parent_key.open(pki, &passphrase, now)?, name, now, args.lifetime.end(now))?
    } else {
        NewAuthority::root(name, now, args.lifetime.end(now))?
    };
    write(&staging, Path::new(""), first, &new, encryption.as_ref())?;
    staging.publish(&names)?;

    output::show(&format!("{}\n{}\n", files.dir.join(first).display(), files.key.display()))?;
    let key = if is_encrypted { "encrypted" } else { "not encrypted" };
    let next = if args.request { after_request(&files) } else { after(args, &files, now)? };
    output::remark(&format!(
        "The private key is {key}. Anyone who has it can sign in to the VPN as any user.\n{next}"
    ));
    Ok(())
}

/// Returns what to do with a request.
pub(super) fn after_request(files: &AuthorityFiles) -> String {
    format!(
        "\nCopy {} to the machine with the key of the parent CA, and there:\n  \
         jeton ca sign {REQUEST} --parent PKI > answer.crt\n\
         or, with easy-rsa alone, which writes pki/issued/jeton.crt:\n  \
         ./easyrsa import-req {REQUEST} jeton && ./easyrsa --days=3650 sign-req ca jeton\n\
         Then here, with the PKI's ca.crt if easy-rsa signed it:\n  \
         jeton ca install answer.crt\n\
         Prefer `jeton ca sign`: easy-rsa does not limit the CA to client certificates.",
        files.dir.join(REQUEST).display()
    )
}

/// Returns what the node and the VPN server need next.
fn after(
    args: &NewAuthorityArgs,
    files: &AuthorityFiles,
    now: UnixSeconds,
) -> Result<String, Failure> {
    let chain = files.chain()?;
    let until = local_time::both(chain.validity().1);
    let remark = args.lifetime.remark(&chain, now);
    let mut root = String::new();
    if chain.is_root() {
        let trust = files.trust_command();
        root =
            format!("\nMake the VPN server trust this root, and profiles the server:\n  {trust}\n");
    }
    Ok(format!("The certificate is valid until {until}{remark}.\n{root}{}", files.next_steps()?))
}
