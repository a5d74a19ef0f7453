//! `jeton ca`: creates, renews and shows the authority that issues a certificate for each download.

pub(super) mod files;
mod install;
pub(super) mod new;
pub(super) mod parent;
mod renew;
mod show;
mod sign;

use clap::{Args, Subcommand};

use crate::ca::CaError;
use crate::cli::global::Global;
use crate::failure::Failure;
use crate::keyring::{KeyFileError, KeyringError};
use crate::mint::signing::passphrase::PassphraseArgs;

const EXAMPLES: &str = "\
Examples:
  jeton ca new --parent /etc/openvpn/server/easy-rsa/pki
                                     under the authority of the VPN, whose key stays there
  jeton ca new                       a root of its own, which the VPN server must trust, too
  jeton ca show                      until when it is valid, and when to renew it
  jeton ca renew --parent /etc/openvpn/server/easy-rsa/pki

If the key of the VPN's authority is on another machine:
  jeton ca new --request             here: writes ca.key and ca.csr
  jeton ca sign ca.csr --parent PKI > answer.crt
                                     there
  jeton ca install answer.crt        here

docs/certificates.md explains what the VPN server needs, and what to do after a theft.";

/// Create, renew and show the authority that gives each download its own certificate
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
    Renew(renew::RenewArgs),
    Show(show::ShowArgs),
}

pub(crate) fn run(CaArgs { command, passphrase }: CaArgs, global: &Global) -> Result<(), Failure> {
    match command {
        CaCommand::New(args) => new::run(&args, &passphrase, global),
        CaCommand::Sign(args) => sign::run(&args, &passphrase),
        CaCommand::Install(args) => install::run(&args, &passphrase, global),
        CaCommand::Renew(args) => renew::run(&args, &passphrase, global),
        CaCommand::Show(args) => show::run(&args, &passphrase, global),
    }
}

impl From<CaError> for Failure {
    fn from(error: CaError) -> Self {
        let hint = match &error {
            CaError::OutdatedCrl(_) => "if this lasts, check the nodes: `jeton cluster status`",
            CaError::FutureCrl(_) => "check the clock of this machine, and those of the nodes",
            CaError::LinkedCrl(_) => "`realpath` prints it; the server can go on using the link",
            CaError::DamagedCrl(_) => "write the list of the PKI there again: `easyrsa gen-crl`",
            CaError::Key(error) => return Self::new(error, key_hint(error)),
            CaError::Io { .. } => "check the path and its permissions",
            CaError::NoCertificate(_) => "expected `-----BEGIN CERTIFICATE-----` and what follows",
            CaError::NotAnAuthority(_) => {
                "name the certificate of an authority: `easyrsa sign-req ca NAME` signs one"
            }
            CaError::Incomplete(_) => {
                "add the certificates above it, up to the root, to that file; `jeton ca install` also \
                 takes them from further files"
            }
            CaError::PathLength(_) => {
                "use the root as the parent, or create another root: `jeton ca new`"
            }
            CaError::SameName(_) => "choose another one: `jeton ca new --name NAME`",
            CaError::NotRenewed(_) => {
                "`jeton ca show` shows the old one; for another authority, name a new directory with \
                 --dir"
            }
            CaError::OtherIssuer(_) => "name the PKI of that authority with --parent",
            CaError::Expired { .. } => "renew it first: no certificate below it is valid any more",
            CaError::KeyAlgorithm(_) => "use another parent, or create a root: `jeton ca new`",
            CaError::OtherKey { .. } => {
                "find the certificate of this key, or the key of this certificate"
            }
            CaError::Request(_) => {
                "create it with `jeton ca new --request` or `jeton ca renew --request`"
            }
            CaError::ForeignCrl(_) => {
                "if the authority was replaced, use its new certificate here and at the nodes"
            }
            CaError::NoCrl => "expected `-----BEGIN X509 CRL-----` and what follows",
            CaError::NameTooLong(..) => "choose a shorter one",
            CaError::Signature | CaError::Encoding(_) | CaError::Build(_) => {
                return Self::bug(&error);
            }
        };
        Self::new(&error, hint)
    }
}

const fn key_hint(error: &KeyringError) -> &'static str {
    match error {
        KeyringError::File { source: KeyFileError::PassphraseNeeded, .. } => {
            "pass it with --passphrase-file FILE or in the variable JETON_PASSPHRASE"
        }
        KeyringError::File { source: KeyFileError::WrongPassphrase, .. } => {
            "is it the passphrase of another key? `jeton ca new --parent-passphrase-file FILE` names that \
             of the parent's"
        }
        KeyringError::File { .. } => {
            "if OpenSSL reads it, convert it: openssl pkcs8 -topk8 -v2 aes256 -in FILE -out NEW"
        }
        KeyringError::Exposed(_) => "find out who could have read it",
        KeyringError::Io { .. }
        | KeyringError::NotAFile(_)
        | KeyringError::TooLarge(_)
        | KeyringError::Writable(_)
        | KeyringError::NoPurpose { .. }
        | KeyringError::Duplicate { .. }
        | KeyringError::NoSigningKey { .. }
        | KeyringError::NoPrivateKey { .. }
        | KeyringError::Ambiguous { .. }
        | KeyringError::Exists(_) => "run this as the owner of the key, or as root",
    }
}
