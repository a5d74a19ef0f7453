//! `jeton backup`: saves jeton and the VPN servers in one archive.

use std::io::{self, IsTerminal as _};
use std::path::PathBuf;

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_mint::keys::passphrase::PassphraseArgs;

use crate::backup::services::commands_to_finish_move;
use crate::backup::{MachineBackup, destination, scheduled};
use crate::cli::global::Global;
use crate::cli::terminal::output;

const EXAMPLES: &str = "\
Examples:
  jeton backup                               # into `backup.to`, as jeton-backup.timer does daily
  jeton backup vpn.tar.gz
  jeton backup /var/backups                  # picks a new dated name, and prints it
  (umask 077; ssh root@vpn jeton backup - > vpn.part && mv vpn.part vpn.tar.gz)
                                             # from another machine

Exit codes: 0 the backup is complete; 1 there is no backup, or files are missing from it.";

/// Save jeton and the VPN servers in one file
///
/// The file is a .tar.gz with the ledger, the audit log, jeton's settings and keys, and the files
/// and scripts of the VPN servers. It contains all private keys, so keep it secret, and keep it on
/// another machine. The service can keep running. `jeton restore` reads the file.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct MachineBackupArgs {
    /// New file to write, a directory, or - for stdout [default: a new file in `backup.to`, where
    /// only the latest `backup.keep` such files stay]
    #[arg(value_name = "FILE", value_hint = ValueHint::AnyPath)]
    file: Option<PathBuf>,

    #[command(flatten)]
    passphrase: PassphraseArgs,
}

pub(crate) fn run(args: &MachineBackupArgs, global: &Global) -> Result<(), Failure> {
    let Some(path) = &args.file else {
        return scheduled::run(global.loaded()?, &args.passphrase, |file, backup| {
            warn_of_omissions(backup);
            output::show(&format!("{}\n", file.display()))
        });
    };
    let file = (path.as_os_str() != "-").then(|| destination(path)).transpose()?;
    if file.is_none() && io::stdout().is_terminal() {
        let hint = "redirect it to a file, and run `ssh` without -t";
        return Err(Failure::say("stdout is a terminal, which would damage the backup", hint));
    }
    let mut backup = MachineBackup::collect(global.loaded()?, &args.passphrase)?;
    match file {
        Some(file) => {
            backup.save(&file)?;
            output::show(&format!("{}\n", file.display()))?;
        }
        None => backup.write_to(output::secret().bytes()).map_err(|error| {
            let hint = "the output is incomplete: check the disk, or the program that reads it";
            Failure::say(format!("cannot write the backup: {error}"), hint)
        })?,
    }
    warn_of_omissions(&backup);
    backup.conclude()?;
    for command in commands_to_finish_move(global.loaded()?) {
        output::remark(&format!("If this is for a move, now stop the VPN server: {command}"));
    }
    Ok(())
}

fn warn_of_omissions(backup: &MachineBackup) {
    for (path, reason) in &backup.omitted {
        output::warn(format!("cannot back up {}: {reason}", path.display()));
    }
}
