//! `jeton user block` and `unblock`: one command for a user who leaves.

use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};

use clap::ValueHint;
use jeton_access::people::ending::EndingPlan;
use jeton_api::json::users::BlockInfo;
use jeton_api::json::verdict::VerdictQuery;
use jeton_api::names::{NameQuestion, NameSource, given_name};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::text::shell;
use jeton_core::token::{UserName, UserNameError};
use jeton_openvpn::findings::some_of;
use jeton_service::node::config::Config;
use serde_json::Value;

use crate::cli::confirmation::WaitArgs;
use crate::cli::ending::{self, Consent, EndingCommand};
use crate::cli::guesses::is_table_name;
use crate::cli::shutout::{RecordedChanges, Shutout, ShutoutResult, pki_targets};
use crate::cli::table_args::{KeepArgs, LeaverArgs, TableArgs};
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::{output, table};
use crate::client::{self, AdminClient};

const BLOCK_EXAMPLES: &str = "\
Examples:
  jeton user block alice
  jeton user block bob carol                # several users at once
  jeton user block --csv leavers.csv        # show the plan for a table; --yes carries it out
  jeton user list                           # shows who is blocked

jeton revokes a certificate from your PKI only with `revoke_in_pki = true` under [openvpn].
If the user can still connect in a way that jeton cannot stop, such as with a password or
an exported profile, the output says what you must do.

Exit codes: 0 the users are out, or jeton lists what it could not check; 1 a user can still
connect, the block failed, or a name is similar to that of a user who keeps access.";

const UNBLOCK_EXAMPLES: &str = "\
Examples:
  jeton user unblock alice
  jeton mint --user alice";

/// Block users who leave: revoke their links and devices, and disconnect them
///
/// Until you run `jeton user unblock`, jeton also refuses new links for these users, including
/// links that are minted offline. The revoked links and devices stay revoked even then.
///
/// On a terminal and without --yes or --format, jeton asks before it blocks an unknown name that
/// resembles a known one. Otherwise it blocks that name, and says so if the known user still has
/// access.
#[derive(clap::Args)]
#[command(after_help = BLOCK_EXAMPLES)]
pub(super) struct BlockArgs {
    /// Names of the users
    #[arg(required_unless_present = "csv", value_parser = checked_name)]
    #[arg(conflicts_with_all = ["csv", "at_most", "KeepArgs", "TableArgs", "LeaverArgs"])]
    user: Vec<String>,

    /// Instead, block the leavers in this table, in any form that `jeton mint --csv` reads. A
    /// leaver whose date is still to come gets that last day. Without --yes, only show the plan,
    /// and exit with 1
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(super) csv: Option<PathBuf>,

    /// Ask nothing, and carry out the plan of --csv
    #[arg(long)]
    pub(super) yes: bool,

    #[command(flatten)]
    pub(super) keep: KeepArgs,

    /// Refuse a table that takes the access of more users now [default: half, but at least 3]
    #[arg(long, value_name = "N")]
    pub(super) at_most: Option<u32>,

    #[command(flatten)]
    pub(super) table: TableArgs,

    #[command(flatten)]
    pub(super) leavers: LeaverArgs,

    #[command(flatten)]
    pub(super) wait: WaitArgs,

    /// Output format [default: text]
    #[arg(long, value_enum)]
    pub(super) format: Option<ChangeFormat>,
}

/// Accept new links of a blocked user again
///
/// Links and devices from before the block stay revoked. Links that were minted during the block
/// work from now on. The email address is removed, because the name may go to another person.
#[derive(clap::Args)]
#[command(after_help = UNBLOCK_EXAMPLES)]
pub(super) struct UnblockArgs {
    /// Name of the user
    user: UserName,

    /// Keep the email address, because the same person is back
    #[arg(long)]
    keep_email: bool,

    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,
}

/// The blocks that are recorded, and what they have closed.
pub(in crate::cli) struct BlockOutcome {
    blocks: Vec<BlockInfo>,
    pub(in crate::cli) result: ShutoutResult,
}

/// Accepts the path of a table, too, so that it does not keep the other names from being blocked.
fn checked_name(text: &str) -> Result<String, UserNameError> {
    if !is_table_name(text) {
        given_name(text)?;
    }
    Ok(text.to_owned())
}

pub(super) fn block(args: &BlockArgs, node: &AdminClient, config: &Config) -> Result<(), Failure> {
    let given: Vec<_> = args.user.iter().filter_map(|text| given_name(text).ok()).collect();
    let mut names = ending::resolve(node, &given, NameQuestion::to_end(NameSource::Typed))?;
    names.retain(|name| name.is_user() || !is_table_name(name.given.as_str()));
    let is_file = |text: &&String| {
        is_table_name(text) && names.iter().all(|name| name.given.as_str() != text.as_str())
    };
    let files: Vec<_> = args.user.iter().filter(is_file).collect();

    let may_ask = args.format.is_none() && !args.yes;
    let consent = if may_ask { Consent::TypedOrConfirmed } else { Consent::Typed };
    let mut plan = EndingPlan::of_names(&names, None);
    let blocked = ending::run(&mut plan, EndingCommand::Block, consent, |plan| {
        let outcome = block_users(plan, NameSource::Typed, args.wait, node, config)?;
        match args.format.unwrap_or(ChangeFormat::Text) {
            ChangeFormat::Text => output::show(&outcome.result.text())?,
            ChangeFormat::Json => {
                for line in outcome.to_json() {
                    output::show(&table::to_json(&line)?)?;
                }
            }
        }
        outcome.result.conclude()
    });
    let Some(first) = files.first() else { return blocked };
    if let Err(failure) = blocked {
        output::warn(failure.reason());
    }
    Err(Failure::say(
        format!("not blocked, because this is a file's name, not a user's: {}", some_of(&files)),
        format!(
            "to block the people in it, run `jeton user block {}`",
            shell::option("--csv", first)
        ),
    ))
}

/// Blocks the users whose access `plan` ends now, finishes its earlier blocks, and waits once for all.
/// The names come from `source`.
pub(in crate::cli) fn block_users(
    plan: &mut EndingPlan,
    source: NameSource,
    wait: WaitArgs,
    node: &AdminClient,
    config: &Config,
) -> Result<BlockOutcome, Failure> {
    let mut users: Vec<_> = plan.now.iter().map(|end| end.user.clone()).collect();
    let shutout = Shutout::begin(node, config, wait);
    let mut blocks = client::blocks::block(node, &users)?;
    let last_second = blocks.last().and_then(|info| info.issued_until);
    let positions = blocks.iter().flat_map(|info| [info.since, info.position]).flatten().collect();

    plan.learn_from(&blocks, source);

    for access in client::blocks::ways_in(node, &plan.unfinished, Instant::now())? {
        let before = BlockInfo::unblocked(access.user, true);
        let open_ways = access.open_ways;
        blocks.push(BlockInfo { blocked: true, known: Some(true), open_ways, ..before });
    }
    users.extend_from_slice(&plan.unfinished);

    // Root limits the certificates with other names than these, so they must not come from the service.
    let named = users.iter().zip(&blocks);
    let mut targets =
        Vec::from_iter(named.flat_map(|(user, info)| pki_targets(user, &info.open_ways)));
    // The names in a job's plan do come from the service, and nobody has read them.
    targets.iter_mut().for_each(|target| target.is_named &= !plan.is_unattended);
    let query = VerdictQuery { users, ..VerdictQuery::default() };
    let result = shutout.finish(RecordedChanges { query, targets, positions })?;

    // A link that is minted in the second of the block would stay revoked after `unblock`.
    while Some(SystemClock.now()) == last_second {
        thread::sleep(Duration::from_millis(20));
    }
    Ok(BlockOutcome { blocks, result })
}

impl BlockOutcome {
    /// Returns an object for each user.
    pub(super) fn to_json(&self) -> Vec<Value> {
        self.result.to_json(&self.blocks)
    }
}

pub(super) fn unblock(args: &UnblockArgs, node: &AdminClient) -> Result<(), Failure> {
    let user = &node.typed_user(&args.user)?;
    let info = node.unblock(user, args.keep_email)?;
    let text = if info.was_blocked {
        format!("unblocked {user}: links minted since the block work; older ones stay revoked")
    } else {
        format!("{user} was not blocked")
    };
    output::show_change(args.format, text, &info)?;
    if let Some(address) = &info.removed_email {
        output::remark(&format!(
            "Removed the email address {address}. If this is the same person: jeton user set {} {}",
            shell::option("--email", address.as_str()),
            shell::operand(user.as_str())
        ));
    }
    Ok(())
}
