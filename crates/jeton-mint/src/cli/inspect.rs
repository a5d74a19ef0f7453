//! `jeton-mint inspect`: shows the claims of a link.

use std::path::PathBuf;

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use serde_json::Value;

use crate::inspection::{InspectFormat, Inspection};
use crate::keys::file;
use crate::terminal::{output, pasted};

const EXAMPLES: &str = "\
Examples:
  jeton-mint inspect -                          # paste the link and press Enter
  jeton-mint inspect - --keys laptop.pub.pem    # also check its signature

Only the server knows whether a link is used up or revoked. The exit code is 1 if the text
is not a link or token, or if its signature was checked and is not valid.";

/// Show whom a link is for and when it expires, without using it
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct OfflineInspectArgs {
    /// The link or its token, or `-` to read it from stdin and keep it out of the shell history
    #[arg(value_name = "TOKEN|URL|-")]
    token: String,

    /// Output format
    #[arg(long, value_enum, default_value_t = InspectFormat::Text, ignore_case = true)]
    format: InspectFormat,

    /// Public key to check the signature with [default: do not check it]
    #[arg(long, value_name = "FILE")]
    keys: Option<PathBuf>,
}

pub(super) fn run(args: &OfflineInspectArgs) -> Result<(), Failure> {
    let token = pasted::link(&pasted::read(&args.token)?)?.token;
    let keys = args.keys.as_deref().map(file::read_trusted).transpose()?.unwrap_or_default();
    let inspection = Inspection::new(&token, &keys, SystemClock.now())?;
    output::show(&match args.format {
        InspectFormat::Text => inspection.facts().to_text(),
        InspectFormat::Json => output::to_json(&inspection.json(&Value::Null))?,
    })?;
    inspection.conclude()
}
