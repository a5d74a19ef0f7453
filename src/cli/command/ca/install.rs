//! `jeton ca install`: puts the answer to a request in place.

use std::fs;
use std::path::PathBuf;

use clap::{Args, ValueHint};

use super::files::{DirArgs, REQUEST, unwritable};
use crate::ca::{CaError, CertificateChain};
use crate::cli::global::Global;
use crate::cli::terminal::output;
use crate::failure::Failure;
use crate::mint::signing::passphrase::PassphraseArgs;
use crate::os::clock::{Clock as _, SystemClock};
use crate::os::durable;

const EXAMPLES: &str = "\
Examples:
  jeton ca install answer.crt            as `jeton ca sign` printed it
  jeton ca install jeton.crt root.crt    as easy-rsa signed it, and the ca.crt of that PKI";

/// Install the certificate that answers a request
///
/// This checks that the certificate belongs to ca.key and that the files contain every certificate
/// up to the root. Then it writes ca.crt. A renewed certificate replaces the old one, which is kept
/// in ca-SERIAL.crt.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct InstallArgs {
    /// File with the new certificate, and then files with those above it, if the first lacks them
    #[arg(required = true, value_name = "FILE", value_hint = ValueHint::FilePath)]
    answer: Vec<PathBuf>,

    #[command(flatten)]
    dir: DirArgs,
}

pub(super) fn run(
    args: &InstallArgs,
    passphrase: &PassphraseArgs,
    global: &Global,
) -> Result<(), Failure> {
    let files = args.dir.find(global)?;
    let mut pem = String::new();
    for path in &args.answer {
        let text = fs::read_to_string(path)
            .map_err(|source| CaError::Io { path: path.clone(), source })?;
        pem.push_str(&text);
        pem.push('\n');
    }
    let answer = args.answer.first().map_or(files.certificate.as_path(), PathBuf::as_path);
    files.open(answer, &passphrase.read()?, SystemClock.now())?;
    let existing = files.existing()?;
    let next = if let Some(old) = existing {
        let kept = files.renew(&old, &old.renewed(&pem, answer)?)?;
        super::renew::next_steps(&old, &kept)
    } else {
        let chain = CertificateChain::parse(pem.as_bytes(), answer)?;
        let written = durable::replace(&files.certificate, 0o644, chain.to_pem()?.as_bytes());
        written.map_err(|error| unwritable(&files.certificate, &error))?;
        files.next_steps()?
    };
    // It has been answered. If it cannot be removed, it does no harm.
    let _ = fs::remove_file(files.dir.join(REQUEST));
    output::show(&format!("{}\n", files.certificate.display()))?;
    output::remark(&next);
    Ok(())
}
