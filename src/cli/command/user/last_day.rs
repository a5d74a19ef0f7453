//! `jeton user confirm-last-day`: revokes the devices that jeton has spared after a leap of the clock.

use jeton_api::json::verdict::VerdictQuery;
use jeton_core::failure::Failure;
use jeton_core::token::UserName;
use jeton_service::node::config::Config;

use crate::cli::confirmation::WaitArgs;
use crate::cli::shutout::{RecordedChanges, Shutout, pki_targets};
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::{output, table};
use crate::client::{self, AdminClient};

const EXAMPLES: &str = "\
Examples:
  jeton status                              # names the users who wait for this
  date                                      # check the clock first
  jeton user confirm-last-day carol";

/// Confirm that a user's last day of access has passed, and revoke the devices
///
/// jeton normally revokes the devices by itself. If the clock jumps past that date by more than a
/// day, the clock may be wrong, so jeton waits for this command. It also waits if the service was
/// stopped for that long. Revoking cannot be undone.
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct ConfirmLastDayArgs {
    /// Names of the users
    #[arg(required = true, value_name = "USER")]
    users: Vec<UserName>,

    #[command(flatten)]
    wait: WaitArgs,

    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,
}

pub(super) fn run(
    args: &ConfirmLastDayArgs,
    node: &AdminClient,
    config: &Config,
) -> Result<(), Failure> {
    let named = args.users.iter().map(|user| node.typed_user(user));
    let named = named.collect::<Result<Vec<_>, _>>()?;
    let shutout = Shutout::begin(node, config, args.wait);
    let parts = client::blocks::confirm_last_days(node, &named)?;
    let positions: Vec<_> =
        parts.iter().flat_map(|part| [part.since, part.position]).flatten().collect();

    // Root revokes only for the names on its own command line.
    let mut users: Vec<_> = parts.into_iter().flat_map(|part| part.users).collect();
    users.retain(|access| named.contains(&access.user));
    let passed_over = named.iter().find(|name| users.iter().all(|access| access.user != **name));

    if !users.is_empty() {
        let names = users.iter().map(|access| access.user.clone()).collect();
        let query = VerdictQuery { users: names, ..VerdictQuery::default() };
        let targets = users.iter().flat_map(|it| pki_targets(&it.user, &it.open_ways)).collect();
        let result = shutout.finish(RecordedChanges { query, targets, positions })?;
        match args.format {
            ChangeFormat::Text => output::show(&result.text())?,
            ChangeFormat::Json => {
                for line in result.to_json(&users) {
                    output::show(&table::to_json(&line)?)?;
                }
            }
        }
        result.conclude()?;
    }

    let Some(user) = passed_over else { return Ok(()) };
    Err(Failure::say(
        format!("{user} has no last day of access that needs confirming, and is unchanged"),
        "`jeton status` lists the users whose last day needs confirming; to revoke a user's \
         access now, run `jeton user block NAME`",
    ))
}
