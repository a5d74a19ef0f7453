//! `jeton user block` and `unblock`: one command for a user who leaves.

use std::collections::BTreeSet;
use std::thread;
use std::time::Duration;

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::Problem;
use jeton_core::text::counted;
use jeton_core::text::shell;
use jeton_core::token::UserName;
use jeton_service::base::api::users::BlockInfo;
use jeton_service::base::api::ways_in::{REVOKE_UNLISTED, UserAccess};
use jeton_service::node::config::Config;
use serde_json::Value;

use crate::cli::confirmation::WaitArgs;
use crate::cli::shutout::{Shutout, ShutoutResult};
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::{output, table};
use crate::client::{self, AdminClient};

const BLOCK_EXAMPLES: &str = "\
Examples:
  jeton user block alice
  jeton user block bob carol                several users at once
  jeton user list                           shows who is blocked

jeton revokes a certificate from your PKI only with `revoke_in_pki = true` under [openvpn].
If the user can still connect in a way that jeton cannot stop, such as with a password, the
output says what you must do.

Exit codes: 0 the users can no longer connect, as far as jeton can see; 1 a user can still
connect, or the block failed. The first line of the output says which.";

const UNBLOCK_EXAMPLES: &str = "\
Examples:
  jeton user unblock alice
  jeton mint --user alice";

/// Block users who leave: revoke their links and devices, and disconnect them
///
/// Until you run `jeton user unblock`, jeton also refuses new links for these users, including
/// links that are minted offline. The revoked links and devices stay revoked even then.
#[derive(clap::Args)]
#[command(after_help = BLOCK_EXAMPLES)]
pub(super) struct BlockArgs {
    /// Names of the users
    #[arg(required = true)]
    user: Vec<UserName>,

    #[command(flatten)]
    wait: WaitArgs,

    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,
}

/// Accept new links of a blocked user again
///
/// Links and devices from before the block stay revoked. Links that were minted during the block
/// work from now on.
#[derive(clap::Args)]
#[command(after_help = UNBLOCK_EXAMPLES)]
pub(super) struct UnblockArgs {
    /// Name of the user
    user: UserName,

    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,
}

/// The blocks that are recorded, and what they have closed.
pub(super) struct BlockOutcome {
    blocks: Vec<BlockInfo>,
    result: ShutoutResult,
}

pub(super) fn block(args: &BlockArgs, node: &AdminClient, config: &Config) -> Result<(), Failure> {
    let outcome = block_users(&args.user, args.wait, node, config)?;
    match args.format {
        ChangeFormat::Text => output::show(&outcome.text())?,
        ChangeFormat::Json => {
            for line in outcome.to_json() {
                output::show(&table::to_json(&line)?)?;
            }
        }
    }
    outcome.conclude()
}

/// Blocks `users`, closes the ways in that can be closed, and waits once for all.
pub(super) fn block_users(
    users: &[UserName],
    wait: WaitArgs,
    node: &AdminClient,
    config: &Config,
) -> Result<BlockOutcome, Failure> {
    let mut seen = BTreeSet::new();
    let users: Vec<_> = users.iter().filter(|user| seen.insert(*user)).cloned().collect();
    let shutout = Shutout::begin(node, config, wait);
    let blocks = client::blocks::block(node, &users)?;

    // The names come from the command line, because root revokes only certificates with these names.
    let access = users.into_iter().zip(&blocks).map(|(user, info)| UserAccess {
        user,
        open_ways: info.open_ways.clone(),
        doubts: info.doubts.clone(),
        pki_certificate: info.pki_certificate,
    });
    let positions: Vec<_> =
        blocks.iter().flat_map(|info| [info.since, info.position]).flatten().collect();
    let result = shutout.finish(access.collect(), &positions)?;

    // A link that is minted in the second of the block would stay revoked after `unblock`.
    let last_second = blocks.last().and_then(|info| info.issued_until);
    while Some(SystemClock.now()) == last_second {
        thread::sleep(Duration::from_millis(20));
    }
    Ok(BlockOutcome { blocks, result })
}

impl BlockOutcome {
    /// Returns the text for people. Its first line says if a user can still connect.
    pub(super) fn text(&self) -> String {
        let mut lines = Vec::new();
        if let Some(open) = self.result.open_users() {
            lines.push(format!(
                "{open} can STILL connect: the block is recorded, but a way in stays open"
            ));
        }
        for (named, meant) in self.mistyped() {
            lines.push(format!(
                "{meant} can STILL connect: {named} is another name, without access"
            ));
        }
        lines.extend(self.blocks.iter().map(describe));

        let whose = match self.blocks.as_slice() {
            [only] => only.user.to_string(),
            several => counted(several.len(), "user"),
        };
        lines.extend(self.result.lines(&format!("the devices of {whose}")));
        lines.join("\n") + "\n"
    }

    /// Returns an object for each user.
    pub(super) fn to_json(&self) -> Vec<Value> {
        let pairs = self.blocks.iter().zip(&self.result.users);
        pairs.map(|(info, access)| self.result.to_json(info, access)).collect()
    }

    /// Prints the warnings, and fails if a user can still connect.
    pub(super) fn conclude(&self) -> Result<(), Failure> {
        for BlockInfo { user, known, did_you_mean, .. } in &self.blocks {
            if *known == Some(false) && did_you_mean.is_none() {
                let cause = format!(
                    "jeton knows no profile or device of {user}; the name is blocked anyway"
                );
                let remedy = "if it was mistyped, `jeton user list` lists the users";
                output::report(&Problem::warning(cause).with_remedy(remedy));
            }
        }
        self.result.conclude()?;

        if let Some((named, meant)) = self.mistyped().next() {
            return Err(Failure::say(
                format!("{named} is not the user {meant}, who is unchanged"),
                format!(
                    "names must match exactly: `jeton user block {}`",
                    shell::operand(meant.as_str())
                ),
            ));
        }
        self.check_old_node()
    }

    /// Returns each name without access, with the similar name that has access and was not blocked.
    fn mistyped(&self) -> impl Iterator<Item = (&UserName, &UserName)> {
        let pairs =
            self.blocks.iter().filter_map(|info| Some((&info.user, info.did_you_mean.as_ref()?)));
        pairs.filter(|(_, meant)| self.blocks.iter().all(|info| info.user != **meant))
    }

    /// jeton 0.2.0 does not look for ways in.
    fn check_old_node(&self) -> Result<(), Failure> {
        let Some(info) = self.blocks.iter().find(|info| info.known.is_none()) else {
            return Ok(());
        };
        let cause =
            "another way in may be open: the service runs an older jeton, which does not check";
        let remedy = "finish the upgrade, and repeat this command";
        if !info.ends_downloads {
            return Err(Failure::say(cause, remedy));
        }
        output::report(&Problem::warning(cause).with_remedy(remedy));
        info.unendable.as_deref().map_or(Ok(()), |why| Err(unendable(why)))
    }
}

pub(super) fn unblock(args: &UnblockArgs, node: &AdminClient) -> Result<(), Failure> {
    let user = &args.user;
    let info = node.block(user, false)?;
    let text = if info.was_blocked {
        format!("unblocked {user}: links minted since the block work; older ones stay revoked")
    } else {
        format!("{user} was not blocked")
    };
    output::show_change(args.format, text, &info)
}

fn describe(info: &BlockInfo) -> String {
    let devices = match (info.ends_downloads, info.certificates) {
        (false, _) => String::new(),
        (true, 0) => "; revoked all devices from jeton".to_owned(),
        (true, count) => format!("; revoked {} from jeton", counted(count, "device")),
    };
    format!("blocked {}: all links are refused, later ones too{devices}", info.user)
}

/// Returns the failure of a command that could not revoke the devices that a restore has lost.
pub(in crate::cli) fn unendable(why: &str) -> Failure {
    Failure::say(format!("recorded, but {why}"), REVOKE_UNLISTED)
}
