//! `jeton user`: lists users, changes their settings, and blocks them.

pub(super) mod block;
mod block_table;
mod last_day;
mod list;
pub(super) mod set;
mod show;
mod sync;

use clap::Subcommand;
use jeton_api::json::users::{UserInfo, UserList};
use jeton_api::names::{NameQuestion, NameSource, ResolvedName, given_name};
use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_core::text::shell;
use jeton_core::token::{NewUserName, UserName};
use jeton_service::node::config::Config;

use crate::cli::ending::{self, EndingCommand};
use crate::cli::global::Global;
use crate::cli::node_choice::NodeChoice;
use crate::cli::notice;
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;
use crate::cli::terminal::table::Table;
use crate::client::AdminClient;

const EXAMPLES: &str = "\
Examples:
  jeton user list
  jeton user show alice
  jeton user set carl --until 2030-03-31
  jeton user allow-autologin alice
  jeton user block alice                        # when alice leaves
  jeton user list --format toml > users.toml    # for `jeton mint --users` elsewhere";

const ALLOW_EXAMPLES: &str = "\
Examples:
  jeton user allow-autologin alice
  jeton mint --user alice --profile-type autologin --allow-autologin

The permission also applies to links that were minted before.";

const DENY_EXAMPLES: &str = "\
Examples:
  jeton user deny-autologin alice
  jeton revoke --user alice                 # revoke all links of the user as well";

/// List users, change their settings, and block them
///
/// These commands need the running service and its admin key.
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct UserArgs {
    #[command(subcommand)]
    command: UserCommand,

    #[command(flatten)]
    node: NodeChoice,
}

#[derive(Subcommand)]
enum UserCommand {
    List(list::UserListArgs),
    Show(show::UserShowArgs),
    Set(set::UserSetArgs),
    Block(block::BlockArgs),
    Unblock(block::UnblockArgs),
    ConfirmLastDay(last_day::ConfirmLastDayArgs),
    Sync(sync::SyncArgs),
    /// Allow a user autologin profiles, which need no password
    #[command(after_help = ALLOW_EXAMPLES)]
    AllowAutologin {
        /// Name of the user
        user: NewUserName,

        /// Output format
        #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
        format: ChangeFormat,
    },
    /// Deny a user autologin profiles, which need no password
    ///
    /// Links to such profiles are refused from now on. A profile that was downloaded before keeps
    /// working until you revoke its certificate.
    #[command(after_help = DENY_EXAMPLES)]
    DenyAutologin {
        /// Name of the user
        #[arg(value_parser = given_name)]
        user: UserName,

        /// Output format
        #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
        format: ChangeFormat,
    },
}

pub(crate) fn run(args: UserArgs, global: &Global) -> Result<(), Failure> {
    let config = args.node.config(global)?;
    let node = args.node.open(global)?;
    notice::around(&node, || dispatch(args.command, &node, config))
}

fn dispatch(command: UserCommand, node: &AdminClient, config: &Config) -> Result<(), Failure> {
    match command {
        UserCommand::List(args) => list::run(&args, node),
        UserCommand::Show(args) => show::run(&args, node),
        UserCommand::Set(args) => set::run(&args, node, config),
        UserCommand::Block(args) => match &args.csv {
            Some(path) => block_table::run(path, &args, node, config),
            None => block::block(&args, node, config),
        },
        UserCommand::Sync(args) => sync::run(&args, node, config),
        UserCommand::Unblock(args) => block::unblock(&args, node),
        UserCommand::ConfirmLastDay(args) => last_day::run(&args, node, config),
        UserCommand::AllowAutologin { user, format } => {
            allow_autologin(&node.typed_user(user.name())?, format, node)
        }
        UserCommand::DenyAutologin { user, format } => {
            let name = ending::resolve(node, &[user], NameQuestion::to_end(NameSource::Typed))?;
            ending::run_for(&name, None, EndingCommand::DenyAutologin, |user| {
                node.permit(user, false)?;
                output::show(&permitted(user, false, format)?)?;
                output::remark(
                    "Autologin links of this user are refused from now on. A profile that was \
                     downloaded before keeps working until you revoke its certificate.",
                );
                Ok(())
            })
        }
    }
}

fn allow_autologin(
    user: &UserName,
    format: ChangeFormat,
    node: &AdminClient,
) -> Result<(), Failure> {
    // An error of the node is ignored here, because the check only gives a warning.
    let question = NameQuestion::to_give(NameSource::Program);
    let names = node.resolve_names(std::slice::from_ref(user), question).unwrap_or_default();
    node.permit(user, true)?;
    output::show(&permitted(user, true, format)?)?;

    let undo = format!(
        "if the name was mistyped: `jeton user deny-autologin {}`; `jeton user list` lists the users",
        shell::operand(user.as_str())
    );
    if let Some(meant) = names.first().and_then(ResolvedName::suggestion) {
        let cause = format!("{user} is not the user {meant}, who is unchanged");
        output::report(&Problem::warning(cause).with_remedy(&undo));
    }
    let Ok(UserList { users, any_user, .. }) = node.related_users(user) else { return Ok(()) };
    if !any_user && !has_profile(&users, user) {
        let cause = format!("there is no profile for {user}; autologin is allowed anyway");
        output::report(&Problem::warning(cause).with_remedy(undo));
    }
    Ok(())
}

fn has_profile(users: &[UserInfo], user: &UserName) -> bool {
    users.iter().any(|known| known.profile && known.user == *user)
}

fn permitted(user: &UserName, allowed: bool, format: ChangeFormat) -> Result<String, Failure> {
    if format == ChangeFormat::Json {
        let row = [("user", user.as_str().into()), ("autologin", allowed.into())];
        return Table::row(row).to_json_lines();
    }
    let may = if allowed { "may" } else { "may not" };
    Ok(format!("{user} {may} have autologin profiles\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn users() -> Vec<UserInfo> {
        serde_json::from_str(
            r#"[{"user":"alice","autologin":true,"profile":true,"ready":{
                    "kinds":["user-locked","autologin"],"expires_at":"2028-03-03T10:00:00Z"}},
                {"user":"bob","autologin":false,"profile":false}]"#,
        )
        .unwrap()
    }

    #[test]
    fn both_formats_have_the_permission() {
        let alice = UserName::new("alice").unwrap();
        let output = |allowed, format| permitted(&alice, allowed, format).unwrap();
        assert_eq!(output(true, ChangeFormat::Text), "alice may have autologin profiles\n");
        assert_eq!(output(false, ChangeFormat::Text), "alice may not have autologin profiles\n");
        assert_eq!(output(false, ChangeFormat::Json), "{\"user\":\"alice\",\"autologin\":false}\n");
    }

    #[test]
    fn finds_users_with_a_profile() {
        let has = |name| has_profile(&users(), &UserName::new(name).unwrap());
        assert_eq!((has("alice"), has("bob"), has("eve")), (true, false, false));
    }
}
