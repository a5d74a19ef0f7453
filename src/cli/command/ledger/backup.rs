//! `jeton ledger backup`: saves the ledger of a running node in a file.

use std::path::PathBuf;

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_ledger::raft::LedgerCopy;

use crate::cli::global::Global;
use crate::cli::node_choice::NodeChoice;
use crate::cli::terminal::output;

const EXAMPLES: &str = "\
Examples:
  jeton ledger backup /backup/jeton-$(date +%F).ledger
                                             # each night, from cron or a systemd timer
  jeton ledger restore /backup/jeton-2026-12-21.ledger
                                             # after the ledger was lost

Back up the keys, jeton.toml and the profiles, too: the file is only the ledger. It
contains user names, but no link, key or profile.";

/// Save the ledger in a file while the service runs
///
/// Links keep working meanwhile. jeton reads the file back to check it.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(super) struct BackupArgs {
    /// File to write; it must not exist
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    file: PathBuf,

    #[command(flatten)]
    node: NodeChoice,
}

pub(super) fn run(args: &BackupArgs, global: &Global) -> Result<(), Failure> {
    let path = &args.file;
    let exists = || Failure::say(format!("{} exists", path.display()), "name a new file");
    if path.exists() {
        return Err(exists());
    }
    let backup = args.node.open(&global.load()?)?.backup()?;
    durable::write_new(path, 0o600, &backup).map_err(Failure::cannot(
        "write",
        path,
        "name a new file on a disk with space",
    ))?;
    let copy = LedgerCopy::read(path).map_err(|error| {
        Failure::new(&error, "this backup is of no use: check the disk, and make another one")
    })?;
    output::remark(&format!(
        "{} has everything until {}. To restore it: jeton ledger restore",
        path.display(),
        copy.log_time()
    ));
    Ok(())
}
