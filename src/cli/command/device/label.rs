//! `jeton device label`: says which device a certificate is on.

use clap::Args;
use jeton_api::json::people::NewLabel;
use jeton_core::failure::Failure;
use jeton_ledger::Note;

use super::choice::DeviceChoice;
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;
use crate::client::AdminClient;

const EXAMPLES: &str = "\
Examples:
  jeton device label alice.4f3c2a10 'work phone'
  jeton device label alice.4f3c2a10 ''            # remove the label

A new device has the --note of its link as its label.";

/// Give a device a label, so that you can tell it from the user's other devices
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct LabelArgs {
    #[command(flatten)]
    device: DeviceChoice,

    /// The new label
    text: Note,

    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,
}

pub(super) fn run(args: LabelArgs, node: &AdminClient) -> Result<(), Failure> {
    let name = args.device.name().to_owned();
    let device = node.label_device(&NewLabel { name, label: args.text })?;
    let text = match device.label.as_str() {
        "" => format!("{} has no label", device.name),
        label => format!("{} has the label \"{label}\"", device.name),
    };
    output::show_change(args.format, text, &device)
}
