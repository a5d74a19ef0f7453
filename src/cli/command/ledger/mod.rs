//! `jeton ledger`: creates, saves, restores, compares and corrects ledgers.

mod acknowledge_loss;
mod backup;
mod hash;
mod moved;
mod new;
mod restore;
mod trust_clock;

use clap::{Args, Subcommand};
use jeton_core::failure::Failure;

use crate::cli::global::Global;

/// Back up, restore and repair jeton's data
///
/// The ledger is jeton's data. It holds the uses of links, the devices, the settings of users,
/// and the revocations.
#[derive(Args, Debug)]
pub(crate) struct LedgerArgs {
    #[command(subcommand)]
    command: LedgerCommand,
}

#[derive(Debug, Subcommand)]
enum LedgerCommand {
    New(new::NewArgs),
    Backup(backup::BackupArgs),
    Restore(restore::RestoreArgs),
    AcknowledgeLoss(acknowledge_loss::AcknowledgeLossArgs),
    Moved(moved::MovedArgs),
    Hash(hash::HashArgs),
    TrustClock(trust_clock::TrustClockArgs),
}

pub(crate) fn run(LedgerArgs { command }: LedgerArgs, global: &Global) -> Result<(), Failure> {
    match command {
        LedgerCommand::New(args) => new::run(&args, global),
        LedgerCommand::Backup(args) => backup::run(&args, global),
        LedgerCommand::Restore(args) => restore::run(&args, global),
        LedgerCommand::AcknowledgeLoss(args) => acknowledge_loss::run(&args, global),
        LedgerCommand::Moved(args) => moved::run(&args, global),
        LedgerCommand::Hash(args) => hash::run(&args, global),
        LedgerCommand::TrustClock(args) => trust_clock::run(&args, global),
    }
}
