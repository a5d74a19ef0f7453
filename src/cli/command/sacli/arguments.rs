//! The options and verbs of `sacli`.

use std::ffi::OsString;
use std::path::Path;

use clap::{Arg, ArgAction};
use jeton_core::token::{Lifetime, ProfileKind, UseLimit, UserName};

use crate::cli::minting::{MinterArgs, PermissionArgs};
use crate::cli::terminal::format::ListFormat;

const EXAMPLES: &str = "\
Examples:
  sacli --user alice AddProfileToken
  sacli --user alice --profile_type autologin AddProfileToken
  sacli --user alice --token_expire=\"1200\" --token_usage_count=\"3\" AddProfileToken
  sacli -u alice -k prop_autologin -v true UserPropPut
  sacli ListProfileTokens
  sacli --id QmF0Y2hFeGFtcGxlSWQwMQ DeleteProfileToken
  sacli --method POST --url api/token-url \\
    --value '{\"profile_type\":\"userlogin\",\"username\":\"alice\",\"lifetime\":86400,\"usages\":2}' apicall

Use `jeton sacli`, or give the binary the name `sacli` as well:
  ln -s \"$(command -v jeton)\" /usr/local/sbin/sacli

AddProfileToken asks the service on this machine for its users and their permissions, and
records the link there. If the service is not reachable, it mints the link anyway; then
--users or --allow-autologin permits autologin.";

/// Under this name, the program is sacli only.
pub(super) const NAME: &str = "sacli";

/// The supported verbs of Access Server.
pub(super) const ADD: &str = "AddProfileToken";
pub(super) const LIST: &str = "ListProfileTokens";
pub(super) const DELETE: &str = "DeleteProfileToken";
pub(super) const PUT: &str = "UserPropPut";
pub(super) const UNSET: &str = "UserPropDel";
pub(super) const API: &str = "apicall";

/// Use the command line of OpenVPN Access Server
#[derive(clap::Args)]
#[command(after_help = EXAMPLES, args = login_options(), mut_arg("key", |key| key.short('k')))]
pub(crate) struct SacliArgs {
    /// User of the new link, or of the listed links
    #[arg(short, long)]
    pub(super) user: Option<UserName>,

    /// Kind of profile: user-locked (or userlogin), autologin, or server-locked (or generic)
    #[arg(
        long = "profile_type",
        visible_alias = "token_profile",
        value_name = "KIND",
        default_value_t
    )]
    pub(super) profile_type: ProfileKind,

    /// Lifetime of the link in minutes
    #[arg(long = "token_expire", value_name = "MIN", default_value = "60", value_parser = minutes)]
    #[arg(allow_negative_numbers = true)]
    pub(super) token_expire: Lifetime,

    /// Number of uses
    #[arg(long = "token_usage_count", value_name = "N", default_value_t = UseLimit::ONCE)]
    #[arg(allow_negative_numbers = true, value_parser = uses)]
    pub(super) token_usage_count: UseLimit,

    /// Link to delete: its id, its token, one of its URLs, or `-` for stdin
    #[arg(long, value_name = "ID|TOKEN|URL")]
    pub(super) id: Option<String>,

    /// Output format of ListProfileTokens: text, json or csv
    #[arg(long, value_enum, default_value_t = ListFormat::Text, hide_possible_values = true)]
    pub(super) format: ListFormat,

    /// Method of an apicall
    #[arg(long, hide = true)]
    pub(super) method: Option<String>,

    /// Path of an apicall
    #[arg(long, hide = true)]
    pub(super) url: Option<String>,

    /// Body of an apicall, or the value of a property
    #[arg(short, long, hide = true)]
    pub(super) value: Option<String>,

    /// Options of verbs that are not supported, so that the hint is about the verb
    #[arg(long, hide = true, aliases = ["new_pass", "cur_pass", "value_file", "lock", "cn"])]
    pub(super) pfilt: Vec<String>,

    #[command(flatten)]
    pub(super) minter: MinterArgs,

    #[command(flatten)]
    pub(super) permission: PermissionArgs,

    /// Verb: AddProfileToken, ListProfileTokens, DeleteProfileToken, UserPropPut, UserPropDel or apicall
    pub(super) verb: String,
}

/// Returns the options with which a script logs in at Access Server. They have no effect: jeton's
/// commands sign in with the admin key, which the caller must be able to read.
fn login_options() -> [Arg; 3] {
    [
        Arg::new("admin").short('a').help("Ignored"),
        Arg::new("password").short('p').help("Ignored").allow_hyphen_values(true),
        Arg::new("prompt").short('i').help("Ignored").action(ArgAction::SetTrue),
    ]
    .map(|option| option.hide(true))
}

/// Returns `true` if the program was called by the name `sacli`.
pub(crate) fn is_called(args: &[OsString]) -> bool {
    args.first().map(Path::new).and_then(Path::file_name).is_some_and(|name| name == NAME)
}

fn uses(text: &str) -> Result<UseLimit, String> {
    text.parse().map_err(|error| format!("{error}; for instance 3"))
}

fn minutes(text: &str) -> Result<Lifetime, String> {
    let lifetime = text.parse::<u32>().ok().and_then(|minutes| minutes.checked_mul(60));
    lifetime.and_then(|seconds| Lifetime::from_seconds(seconds).ok()).ok_or_else(|| {
        format!(
            "expected a number of minutes from 1 to {}; for instance 1440 for a day",
            Lifetime::MAX.seconds() / 60
        )
    })
}

/// Parses the words after `sacli`.
#[cfg(test)]
pub(super) fn parsed(line: &str) -> Result<SacliArgs, clap::Error> {
    use clap::{Args as _, FromArgMatches as _};

    let command = SacliArgs::augment_args(clap::Command::new(NAME));
    let matches =
        command.try_get_matches_from([NAME].into_iter().chain(line.split_whitespace()))?;
    SacliArgs::from_arg_matches(&matches)
}
