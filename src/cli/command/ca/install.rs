//! `jeton ca install`: puts the answer to a request in place.

use std::path::PathBuf;

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_mint::keys::passphrase::PassphraseArgs;

use super::options::DirArgs;
use crate::cli::global::Global;
use crate::cli::terminal::output;
use crate::init::authority::renewal;

const EXAMPLES: &str = "\
Examples:
  jeton ca install answer.crt            # as `jeton ca sign` printed it
  jeton ca install jeton.crt root.crt    # as easy-rsa signed it, and the ca.crt of that PKI";

/// Install the certificate that the parent CA has signed for jeton's CA
///
/// This checks that the certificate belongs to ca.key and that the files contain every certificate
/// up to the root. Then it writes ca.crt. A renewed certificate replaces the old one, which is kept
/// in ca-SERIAL.crt.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct InstallArgs {
    /// File with the new certificate, and then files with its parent CAs if the first omits them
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
    let next = renewal::install(&files, &args.answer, &passphrase.read()?, SystemClock.now())?;
    output::show(&format!("{}\n", files.certificate.display()))?;
    output::remark(&next);
    Ok(())
}
