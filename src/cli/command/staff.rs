//! `jeton staff`: shows or carries out what the staff list asks for.

use jeton_access::people::ending::EndingPlan;
use jeton_api::json::staff::StaffPlan;
use jeton_api::names::NameSource;
use jeton_core::failure::Failure;
use jeton_mint::Minter;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_tables::TableRemarks;

use super::user::block::block_users;
use crate::cli::confirmation::WaitArgs;
use crate::cli::global::Global;
use crate::cli::terminal::output::{self, Details};
use crate::cli::{minting, table_args};
use crate::client::AdminClient;
use crate::staff::{RunLimits, StaffCommand, StaffJob};

const EXAMPLES: &str = "\
Examples:
  jeton staff                              # show the plan
  jeton staff --yes                        # carry it out, as jeton-staff.timer does each morning
  jeton staff --yes --invite-at-most 300   # invite a whole company once

Exit codes: 0 nothing is left to you; 1 the list is refused, the run has failed, or you have
to decide about a user.";

/// Block the leavers of the staff list, and invite its joiners
///
/// The section `[staff]` of jeton.toml names the list. The report also goes to `alerts.to`, and
/// whatever jeton cannot decide is a problem in `jeton status`.
///
/// Nobody reads the plan of a timer, so this is more careful than `jeton user sync`: it waits for a
/// leaving date, and blocks a missing user only with `staff.block_missing`, after a second export.
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct StaffArgs {
    /// Carry out the plan
    #[arg(long)]
    yes: bool,

    /// Refuse a list that ends the access of more users [default: a tenth of the users, but at
    /// least 3]
    #[arg(long, value_name = "N")]
    at_most: Option<u32>,

    /// Invite nobody if there are more joiners [default: as for --at-most]
    #[arg(long, value_name = "N")]
    invite_at_most: Option<u32>,

    /// Say how the list was read, even without a terminal
    #[arg(long)]
    verbose: bool,

    #[command(flatten)]
    wait: WaitArgs,

    #[command(flatten)]
    passphrase: PassphraseArgs,
}

struct StaffCommandLine<'a> {
    args: &'a StaffArgs,
    global: &'a Global,
}

pub(crate) fn run(args: &StaffArgs, global: &Global) -> Result<(), Failure> {
    let command = StaffCommandLine { args, global };
    let limits = RunLimits { blocks: args.at_most, invitations: args.invite_at_most };
    let job = StaffJob::new(global.loaded()?, &command, limits)?;
    if args.yes {
        return job.carry_out();
    }
    job.show_plan()?;
    output::remark("Nothing was changed. To carry out this plan, add --yes.");
    Ok(())
}

impl StaffCommand for StaffCommandLine<'_> {
    fn open_node(&self) -> Result<AdminClient, Failure> {
        AdminClient::open(self.global.loaded()?, None, &self.args.passphrase)
    }

    fn open_minter(&self) -> Result<Minter, Failure> {
        minting::wait_for_ledger(self.global.loaded()?);
        minting::open_minter(None, None, &self.args.passphrase, self.global)
    }

    fn block(
        &self,
        plan: &mut EndingPlan,
        node: &AdminClient,
    ) -> Result<Result<(), Failure>, Failure> {
        let config = self.global.loaded()?;
        Ok(block_users(plan, NameSource::Cell, self.args.wait, node, config)?.result.conclude())
    }

    fn remark(&self, remarks: &TableRemarks, plan: &StaffPlan) {
        let is_asked = self.args.verbose || !self.args.yes || plan.refusal.is_some();
        Details::new(is_asked).show_with_warnings(remarks);
        table_args::warn_of_plan(plan, "`staff.keep`");
    }

    fn show(&self, text: &str) -> Result<(), Failure> {
        output::show(text)
    }
}
