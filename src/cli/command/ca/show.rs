//! `jeton ca show`: shows the certificate of a CA.

use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_core::keyring::{KeyFileError, KeyringError};
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::token::UnixSeconds;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_mint::time::{Moment, local_time};
use jeton_redeem::ca::{CaError, CertificateAuthority, CertificateChain};
use serde_json::{Value, json};

use super::options::DirArgs;
use crate::cli::global::Global;
use crate::cli::terminal::format::InspectFormat;
use crate::cli::terminal::labeled_lines::Facts;
use crate::cli::terminal::{output, table};

const EXAMPLES: &str = "\
Examples:
  jeton ca show
  jeton ca show /etc/openvpn/server/ca.crt
  jeton ca show --format json | jq -r .renewal_due_at

OpenSSL prints the same fingerprint: openssl x509 -in ca.crt -noout -fingerprint -sha256";

/// Show the CA: its name, when it expires, and when to renew it
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct ShowArgs {
    /// Certificate to show [default: ca.crt of this machine's CA]
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath, conflicts_with = "dir")]
    file: Option<PathBuf>,

    #[command(flatten)]
    dir: DirArgs,

    /// Output format
    #[arg(long, value_enum, default_value_t = InspectFormat::Text)]
    format: InspectFormat,
}

/// What is known of the private key beside a certificate.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum KeyState {
    Matches,
    Other,
    Encrypted,
    Missing,
    Unsupported,
}

pub(super) fn run(
    args: &ShowArgs,
    passphrase: &PassphraseArgs,
    global: &Global,
) -> Result<(), Failure> {
    let (certificate, key, chain) = if let Some(file) = &args.file {
        let chain = CertificateChain::read(file)?;
        (file.clone(), file.with_extension("key"), chain)
    } else {
        let files = args.dir.find(global)?;
        let chain = files.chain()?;
        (files.certificate, files.key, chain)
    };
    let state = key_state(&certificate, &key, passphrase.read()?.as_str(), &chain)?;
    let now = SystemClock.now();
    output::show(&match args.format {
        InspectFormat::Text => facts(&chain, (&key, state), now)?.to_text(),
        InspectFormat::Json => table::to_json(&json(&chain, state, now)?)?,
    })
}

fn key_state(
    certificate: &Path,
    key: &Path,
    passphrase: Option<&str>,
    chain: &CertificateChain,
) -> Result<KeyState, Failure> {
    // Its key belongs to a certificate that has expired, too.
    match CertificateAuthority::read(certificate, key, passphrase, chain.validity().0) {
        Ok(_) => Ok(KeyState::Matches),
        Err(CaError::OtherKey { .. }) => Ok(KeyState::Other),
        Err(CaError::Key(KeyringError::File {
            source: KeyFileError::PassphraseNeeded, ..
        })) => Ok(KeyState::Encrypted),
        Err(CaError::Key(KeyringError::Io { .. })) => Ok(KeyState::Missing),
        Err(CaError::UnsupportedKey { .. }) => Ok(KeyState::Unsupported),
        Err(error) => Err(error.into()),
    }
}

fn facts(
    chain: &CertificateChain,
    (key, state): (&Path, KeyState),
    now: UnixSeconds,
) -> Result<Facts, Failure> {
    let (from, until) = chain.validity();
    let mut facts = Facts::default();
    facts.add("name", chain.name());
    let issuer = if chain.is_root() { "itself, as a root".to_owned() } else { chain.issuer() };
    facts.add("issued by", issuer);
    facts.add("serial", chain.serial());
    facts.add("SHA-256", chain.fingerprint()?);
    facts.add("valid from", local_time::both(from));
    let relative = Moment::end(until, now).relative;
    let relative = if until <= now { format!("expired {relative}") } else { relative };
    facts.add("valid until", format!("{}, {relative}", local_time::both(until)));
    let due = chain.renewal_due();
    let renewal = if due <= now { "now".to_owned() } else { format!("from {due}") };
    facts.add("renew", format!("{renewal}: jeton ca renew --help"));
    let key = key.display();
    facts.add(
        "key",
        match state {
            KeyState::Matches => format!("{key} belongs to it"),
            KeyState::Other => format!("{key} belongs to another certificate"),
            KeyState::Encrypted => format!("{key} is encrypted: --passphrase-file FILE opens it"),
            KeyState::Missing => format!("{key} cannot be read, or does not exist"),
            KeyState::Unsupported => format!("jeton cannot sign with {}", chain.own().key_kind()),
        },
    );
    Ok(facts)
}

fn json(chain: &CertificateChain, key: KeyState, now: UnixSeconds) -> Result<Value, Failure> {
    let (from, until) = chain.validity();
    Ok(json!({
        "name": chain.name(),
        "issuer": chain.issuer(),
        "is_root": chain.is_root(),
        "serial": chain.serial(),
        "sha256": chain.fingerprint()?,
        "valid_from": from.to_string(),
        "expires_at": until.to_string(),
        "renewal_due_at": chain.renewal_due().to_string(),
        "is_renewal_due": chain.renewal_due() <= now,
        "key_matches": match key {
            KeyState::Matches => Some(true),
            KeyState::Other => Some(false),
            KeyState::Encrypted | KeyState::Missing | KeyState::Unsupported => None,
        },
    }))
}
