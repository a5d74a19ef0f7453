//! `jeton ledger backup`: saves the ledger of a running node in a file.

use std::io::{self, IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_core::text::shell;
use jeton_ledger::raft::LedgerCopy;

use crate::cli::global::Global;
use crate::cli::node_choice::NodeChoice;
use crate::cli::terminal::output;
use crate::client::{ClientError, other_nodes};

const EXAMPLES: &str = "\
Examples:
  jeton ledger backup /backup/jeton-$(date +%F).ledger
                                             # each night, from cron or a systemd timer
  (set -C; umask 077; kubectl exec vpn-0 -- jeton ledger backup - > $(date +%F-%H%M%S).ledger)
  jeton ledger backup --others-are-gone survivor-$(date +%F).ledger
                                             # on a node whose cluster has lost its majority
  jeton ledger restore /backup/jeton-2026-12-21.ledger
                                             # after the ledger was lost

The file is only the ledger. It contains user names, but no link, key or profile. To save
the keys, the settings and the VPN servers too, use `jeton backup`.";

/// Save the ledger in a file while the service runs
///
/// Links keep working meanwhile. jeton reads the file back to check it.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(super) struct BackupArgs {
    /// File to write, which must not exist, or - for stdout
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    file: PathBuf,

    /// Save everything that this node has stored, although most voters are lost. This works only on
    /// the node's own machine
    #[arg(long, conflicts_with = "node-url")]
    others_are_gone: bool,

    #[command(flatten)]
    node: NodeChoice,
}

pub(super) fn run(args: &BackupArgs, global: &Global) -> Result<(), Failure> {
    let path = &args.file;
    let is_stdout = path.as_os_str() == "-";
    if is_stdout && io::stdout().is_terminal() {
        return Err(Failure::say(
            "stdout is a terminal, which would damage the backup",
            "redirect it to a file, and run `docker exec` or `kubectl exec` without -t",
        ));
    }
    if !is_stdout && path.exists() {
        return Err(Failure::say(format!("{} exists", path.display()), "name a new file"));
    }
    let backup = if args.others_are_gone {
        other_nodes::survivor_backup(args.node.config(global)?)?
    } else {
        args.node.open(global)?.backup().map_err(explain)?
    };
    let (name, copy) = if is_stdout {
        ("The backup".into(), write_to_stdout(&backup)?)
    } else {
        (path.to_string_lossy(), write_to_file(path, &backup)?)
    };
    output::remark(&format!(
        "{name} has everything until {}. To restore it: jeton ledger restore {}{}",
        copy.log_time(),
        if is_stdout { "FILE".to_owned() } else { shell::path(path) },
        if args.others_are_gone { " --others-are-gone" } else { "" }
    ));
    Ok(())
}

/// Mentions `--others-are-gone` if the ledger is unavailable.
fn explain(error: ClientError) -> Failure {
    let is_unavailable = matches!(error, ClientError::Refused { status: 503, .. });
    let failure = Failure::from(error);
    if !is_unavailable {
        return failure;
    }
    let hint = "`jeton status` says why. If most voters are lost for good, run this with \
                --others-are-gone on a remaining one";
    Failure::say(failure.reason(), hint)
}

/// Checks `backup`, and then writes it. A closed pipe is an error.
fn write_to_stdout(backup: &[u8]) -> Result<LedgerCopy, Failure> {
    let copy = LedgerCopy::from_backup(backup, Path::new("from the service"))
        .map_err(|error| Failure::new(&error, "run the same release of jeton as the service"))?;
    let mut stdout = output::secret().bytes();
    stdout.write_all(backup).and_then(|()| stdout.flush()).map_err(|error| {
        let hint = "the output is incomplete: check the disk, or the program that reads it";
        Failure::say(format!("cannot write the backup: {error}"), hint)
    })?;
    Ok(copy)
}

/// Writes `backup` to a new file, and reads it back.
fn write_to_file(path: &Path, backup: &[u8]) -> Result<LedgerCopy, Failure> {
    let hint = "name a new file on a disk with space";
    durable::write_new(path, 0o600, backup).map_err(Failure::cannot("write", path, hint))?;
    LedgerCopy::read(path).map_err(|error| {
        Failure::new(&error, "this backup is of no use: check the disk, and make another one")
    })
}
