//! The commands: one file or directory for each variant of [`CliCommand`], with the arguments and a
//! function `run`. What they share is in the modules beside this one. Each command also needs a
//! group in `cli/help.rs`.

mod address_change;
mod admin_link;
mod backup;
mod ca;
mod cluster;
mod completions;
mod config;
mod crl;
mod demo;
mod device;
mod doctor;
mod downloads;
mod enforce;
mod fetch;
mod gate;
mod healthcheck;
mod init;
mod inspect;
mod key;
mod ledger;
mod list;
mod mail;
mod man;
mod mint;
mod restore;
mod revoke;
pub(crate) mod sacli;
mod serve;
mod setup;
mod sign_in;
mod staff;
mod status;
#[cfg(test)]
mod tests;
mod user;

use clap::Subcommand;
use jeton_core::failure::Failure;

use crate::cli::global::Global;

#[derive(Subcommand)]
pub(crate) enum CliCommand {
    Setup(setup::SetupArgs),
    Init(init::InitArgs),
    Demo(demo::DemoArgs),
    Serve(serve::ServeArgs),
    Mint(Box<mint::MintArgs>),
    Mail(mail::MailArgs),
    SignIn(sign_in::SignInArgs),
    Inspect(inspect::InspectArgs),
    List(list::ListArgs),
    Revoke(revoke::RevokeArgs),
    Status(status::OverviewArgs),
    Device(device::DeviceArgs),
    Downloads(downloads::DownloadsArgs),
    Enforce(enforce::EnforceArgs),
    Gate(gate::GateArgs),
    Crl(crl::CrlArgs),
    Fetch(fetch::FetchArgs),
    User(user::UserArgs),
    Staff(staff::StaffArgs),
    AdminLink(admin_link::AdminLinkArgs),
    Key(key::KeyArgs),
    Ca(ca::CaArgs),
    Backup(backup::MachineBackupArgs),
    Restore(restore::MachineRestoreArgs),
    Ledger(ledger::LedgerArgs),
    Cluster(cluster::ClusterArgs),
    Config(config::ConfigArgs),
    Doctor(doctor::DoctorArgs),
    Healthcheck(healthcheck::HealthcheckArgs),
    Sacli(sacli::SacliArgs),
    Completions(completions::CompletionsArgs),
    Man(man::ManArgs),
}

impl CliCommand {
    /// Runs the command. `command_line` is the whole command line, which completions and manual
    /// pages describe.
    pub(crate) fn run(
        self,
        global: &Global,
        mut command_line: clap::Command,
    ) -> Result<(), Failure> {
        match self {
            Self::Setup(args) => setup::run(&args, global),
            Self::Init(args) => init::run(args, global),
            Self::Demo(args) => demo::run(args, global),
            Self::Serve(args) => serve::run(&args, global),
            Self::Mint(args) => mint::run(&args, global),
            Self::Mail(args) => mail::run(&args, global),
            Self::SignIn(args) => sign_in::run(&args, global),
            Self::Inspect(args) => inspect::run(&args, global),
            Self::List(args) => list::run(args, global),
            Self::Revoke(args) => revoke::run(args, global),
            Self::Status(args) => status::run(&args, global),
            Self::Device(args) => device::run(args, global),
            Self::Downloads(args) => downloads::run(args, global),
            Self::Enforce(args) => enforce::run(args, global),
            Self::Gate(args) => gate::run(args, global),
            Self::Crl(args) => crl::run(&args, global),
            Self::Fetch(args) => fetch::run(&args),
            Self::User(args) => user::run(args, global),
            Self::Staff(args) => staff::run(&args, global),
            Self::AdminLink(args) => admin_link::run(args, global),
            Self::Key(args) => key::run(args, global),
            Self::Ca(args) => ca::run(args, global),
            Self::Backup(args) => backup::run(&args, global),
            Self::Restore(args) => restore::run(&args),
            Self::Ledger(args) => ledger::run(args, global),
            Self::Cluster(args) => cluster::run(args, global),
            Self::Config(args) => config::run(args, global),
            Self::Doctor(args) => doctor::run(&args, global),
            Self::Healthcheck(args) => healthcheck::run(args, global),
            Self::Sacli(args) => sacli::run(args, global),
            Self::Completions(args) => completions::run(args, &mut command_line),
            Self::Man(args) => man::run(args, command_line),
        }
    }
}
