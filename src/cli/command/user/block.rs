//! `jeton user block` and `unblock`: one command for a user who leaves.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal as _};
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};

use clap::ValueHint;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::text::{mail_address, shell};
use jeton_core::token::{UserName, UserNameError};
use jeton_openvpn::findings::some_of;
use jeton_service::api::users::BlockInfo;
use jeton_service::api::verdict::VerdictQuery;
use jeton_service::node::config::Config;
use serde_json::Value;

use crate::cli::confirmation::WaitArgs;
use crate::cli::guesses::is_table_name;
use crate::cli::shutout::{RecordedChanges, Shutout, ShutoutResult, pki_targets};
use crate::cli::table_args::TableArgs;
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::{output, question, table};
use crate::client::typos::{PossibleTypo, possible_typos};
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
connect, or the block failed. A name that seems to be mistyped gives 1, too, but in a table
only a warning.";

const UNBLOCK_EXAMPLES: &str = "\
Examples:
  jeton user unblock alice
  jeton mint --user alice";

/// Block users who leave: revoke their links and devices, and disconnect them
///
/// Until you run `jeton user unblock`, jeton also refuses new links for these users, including
/// links that are minted offline. The revoked links and devices stay revoked even then.
///
/// On a terminal and without --format, jeton asks before it blocks an unknown name that resembles a
/// known one. Otherwise it blocks that name, and says so if the known user still has access.
#[derive(clap::Args)]
#[command(after_help = BLOCK_EXAMPLES)]
pub(super) struct BlockArgs {
    /// Names of the users
    #[arg(required_unless_present = "csv", value_parser = checked_name)]
    #[arg(conflicts_with_all = ["csv", "yes", "TableArgs"])]
    user: Vec<String>,

    /// Instead, block everyone in this table, in any form that `jeton mint --csv` reads. Without
    /// --yes, only show the plan, and exit with 1
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(super) csv: Option<PathBuf>,

    /// Carry out the plan of --csv
    #[arg(long)]
    pub(super) yes: bool,

    #[command(flatten)]
    pub(super) table: TableArgs,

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
pub(super) struct BlockOutcome {
    blocks: Vec<BlockInfo>,
    pub(super) result: ShutoutResult,
}

/// Accepts the path of a table, too, so that it does not keep the other names from being blocked.
fn checked_name(text: &str) -> Result<String, UserNameError> {
    if !is_table_name(text) {
        UserName::check(mail_address::unwrapped(text))?;
    }
    Ok(text.to_owned())
}

pub(super) fn block(args: &BlockArgs, node: &AdminClient, config: &Config) -> Result<(), Failure> {
    let (mut users, mut files) = (Vec::new(), Vec::new());
    for text in &args.user {
        match meant_user(text, node) {
            Some(user) => users.push(user),
            None => files.push(text.as_str()),
        }
    }
    let blocked = block_named(&users, args, node, config);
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

/// Returns the user whom an argument means; `None` for the name of a table. A pasted `Name <ADDRESS>`
/// means the address. Neither holds if a user has exactly that name.
fn meant_user(text: &str, node: &AdminClient) -> Option<UserName> {
    let meant = UserName::new(mail_address::unwrapped(text)).ok().filter(|_| !is_table_name(text));
    let Ok(typed) = UserName::new(text) else { return meant };
    // An earlier block of such a name does not make it a user's.
    let is_user = || node.user(&typed).is_ok_and(|it| !it.blocked || !it.devices.is_empty());
    if meant.as_ref() == Some(&typed) || is_user() { Some(typed) } else { meant }
}

fn block_named(
    users: &[UserName],
    args: &BlockArgs,
    node: &AdminClient,
    config: &Config,
) -> Result<(), Failure> {
    let may_ask = args.format.is_none() && question::is_possible() && io::stdout().is_terminal();
    let typos = if may_ask { possible_typos(node, users) } else { Vec::new() };

    // An open question must not delay the block of the other users.
    let is_certain = |user: &&UserName| typos.iter().all(|typo| typo.typed != **user);
    let certain: Vec<_> = users.iter().filter(is_certain).cloned().collect();
    let first = block_and_show(&certain, args, node, config)
        .and_then(|typos| typos.first().map_or(Ok(()), |typo| Err(mistyped(typo))));

    let (mut confirmed, mut declined) = (Vec::new(), Vec::new());
    for PossibleTypo { typed, meant } in typos {
        output::remark(&format!("jeton knows no user {typed}. Did you mean {meant}?"));
        if question::confirm(&format!("Block the name {typed} anyway?"))? {
            confirmed.push(typed);
        } else {
            declined.push(PossibleTypo { typed, meant });
        }
    }
    let second = block_and_show(&confirmed, args, node, config);
    first.and(second)?;

    let Some(PossibleTypo { meant, .. }) = declined.first() else { return Ok(()) };
    let names = some_of(declined.iter().map(|typo| typo.typed.as_str()));
    Err(Failure::say(format!("not blocked: {names}"), block_instead(meant)))
}

/// Returns the failure for a name that is blocked, so that a script notices the user who is not.
pub(super) fn mistyped(PossibleTypo { typed, meant }: &PossibleTypo) -> Failure {
    let cause = format!("jeton knows no user {typed}, and {meant} still has access");
    Failure::say(cause, block_instead(meant))
}

fn block_instead(meant: &UserName) -> String {
    format!("if you meant {meant}, run `jeton user block {}`", shell::operand(meant.as_str()))
}

/// Returns the names that seem to be mistyped.
fn block_and_show(
    users: &[UserName],
    args: &BlockArgs,
    node: &AdminClient,
    config: &Config,
) -> Result<Vec<PossibleTypo>, Failure> {
    if users.is_empty() {
        return Ok(Vec::new());
    }
    let outcome = block_users(users, &[], args.wait, node, config)?;
    match args.format.unwrap_or(ChangeFormat::Text) {
        ChangeFormat::Text => output::show(&outcome.result.text())?,
        ChangeFormat::Json => {
            for line in outcome.to_json() {
                output::show(&table::to_json(&line)?)?;
            }
        }
    }
    outcome.result.conclude().map(|()| outcome.typos())
}

/// Blocks `users`, finishes the blocks of `blocked_before`, and waits once for all.
pub(super) fn block_users(
    users: &[UserName],
    blocked_before: &[UserName],
    wait: WaitArgs,
    node: &AdminClient,
    config: &Config,
) -> Result<BlockOutcome, Failure> {
    let mut seen = BTreeSet::new();
    let mut users: Vec<_> = users.iter().filter(|user| seen.insert(*user)).cloned().collect();
    let shutout = Shutout::begin(node, config, wait);
    let mut blocks = client::blocks::block(node, &users)?;
    let last_second = blocks.last().and_then(|info| info.issued_until);
    let positions = blocks.iter().flat_map(|info| [info.since, info.position]).flatten().collect();

    for access in client::blocks::ways_in(node, blocked_before, Instant::now())? {
        let before = BlockInfo::unblocked(access.user, true);
        let open_ways = access.open_ways;
        blocks.push(BlockInfo { blocked: true, known: Some(true), open_ways, ..before });
    }
    users.extend_from_slice(blocked_before);

    // Root limits the certificates with other names than these, so they must not come from the service.
    let named = users.iter().zip(&blocks);
    let targets = named.flat_map(|(user, info)| pki_targets(user, &info.open_ways)).collect();
    let query = VerdictQuery { users, ..VerdictQuery::default() };
    let result = shutout.finish(RecordedChanges { query, targets, positions })?;

    // A link that is minted in the second of the block would stay revoked after `unblock`.
    while Some(SystemClock.now()) == last_second {
        thread::sleep(Duration::from_millis(20));
    }
    Ok(BlockOutcome { blocks, result })
}

impl BlockOutcome {
    /// Returns the names that have nothing but their block, while a user with a similar name has access.
    pub(super) fn typos(&self) -> Vec<PossibleTypo> {
        let blocked: BTreeSet<_> = self.blocks.iter().map(|info| &info.user).collect();
        let typo = |info: &BlockInfo| {
            let meant = info.did_you_mean.clone().filter(|meant| !blocked.contains(meant))?;
            Some(PossibleTypo { typed: info.user.clone(), meant })
        };
        self.blocks.iter().filter_map(typo).collect()
    }

    /// Returns an object for each user.
    pub(super) fn to_json(&self) -> Vec<Value> {
        self.result.to_json(&self.blocks)
    }
}

pub(super) fn unblock(args: &UnblockArgs, node: &AdminClient) -> Result<(), Failure> {
    let user = &args.user;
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
