//! The verbs and properties of Access Server that jeton lacks, and the commands that do their jobs.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use jeton_core::failure::Failure;
use jeton_core::text::shell;

use super::arguments::{NAME, PUT, SacliArgs, UNSET, is_called};
use super::property;

/// These stand for the user in a hint, as an operand and as an option.
const USER: &str = "{user}";
const USER_OPTION: &str = "{--user}";

const BLOCK: &str = "`jeton user block {user}` refuses the user's links, and revokes and \
                     disconnects the user's devices";
const UNBLOCK: &str = "`jeton user unblock {user}` lets a blocked user have new links";
const ADMIN_TOKEN: &str = "`jeton admin-link` signs in an administrator, and prints a token for \
                           the API with `--format token`";

/// Returns what to do instead of a verb of Access Server; `None` for any other word.
fn instead_of(verb: &str) -> Option<&'static str> {
    Some(match verb {
        "RevokeUser" => {
            "`jeton user block {user}` revokes the user's devices, and refuses new links until \
             `jeton user unblock`"
        }
        "UserPropDelAll" => BLOCK,
        "DisconnectUser" | "DisconnectClient" => {
            "jeton disconnects a device when it revokes it: `jeton user block {user}`, or `jeton \
             device revoke DEVICE` for one device"
        }
        "RevokeCert" | "RevokeUserProfile" => {
            "`jeton device revoke DEVICE` takes a serial number, or a name from `jeton device list`"
        }
        "EnumClients" | "ListUserProfiles" | "UserPropProfileCount" => {
            "`jeton device list` lists the devices, and `jeton user list` counts them for each user"
        }
        "GetUserlogin" | "Get1" | "Get5" => {
            "`jeton mint {--user} --save FILE` writes the user's profile to a file"
        }
        "GetAutologin" => {
            "`jeton mint {--user} --profile-type autologin --save FILE` writes that profile to a file"
        }
        "GetGeneric" => {
            "`jeton mint {--user} --profile-type server-locked --save FILE` writes that profile to \
             a file, if the server accepts a password alone"
        }
        "GetInstaller" | "AutoGenerateOnBehalfOf" | "AutoGenerateClient" => {
            "`sacli --user NAME AddProfileToken` mints a link to a profile, and `jeton mint \
             {--user} --save FILE` writes one to a file"
        }
        "UserPropGet" => "`jeton user list` lists the users and who may have autologin",
        "VPNStatus" | "VPNSummary" => {
            "`jeton status` counts the connections, and `jeton user list` shows who is connected"
        }
        "GenerateAuthToken" => ADMIN_TOKEN,
        "SetLocalPassword"
        | "RemoveLocalPassword"
        | "GoogleAuthRegen"
        | "GoogleAuthLock"
        | "TotpRegen"
        | "TotpLock" => "jeton keeps no passwords or one-time codes: the VPN server checks them",
        "ConfigQuery" | "ConfigPut" | "ConfigDel" => {
            "the settings are in jeton.toml: `jeton config example` explains them, and `jeton \
             config check` checks them"
        }
        "start" | "Start" | "stop" | "Stop" | "Reset" | "status" | "Status" => {
            "`jeton status` shows the state; `systemctl` starts and stops the service `jeton`"
        }
        "Version" => "`jeton --version` prints the version",
        _ => return None,
    })
}

/// Returns what to do instead of setting or removing a property.
fn instead_of_property(args: &SacliArgs) -> &'static str {
    let is_set = args.verb == PUT && property::is_true(args.value.as_deref()).unwrap_or(true);
    if args.minter.names_key("prop_deny") {
        if is_set { BLOCK } else { UNBLOCK }
    } else if args.minter.names_key("prop_superuser") {
        ADMIN_TOKEN
    } else if args.minter.names_key("type") {
        "jeton needs no record of a new user; `sacli --user NAME AddProfileToken` mints a link"
    } else {
        "`--key prop_autologin` is the only property that jeton has; it is the same as `jeton user \
         allow-autologin {user}`"
    }
}

/// Returns the failure of a verb that is not supported. Its hint names the command to use.
pub(super) fn failure(args: &SacliArgs) -> Failure {
    let verb = args.verb.as_str();
    let (what, hint) = if matches!(verb, PUT | UNSET) {
        (format!("{verb} of this property"), instead_of_property(args))
    } else {
        let supported = "jeton supports AddProfileToken, ListProfileTokens, DeleteProfileToken, \
                         UserPropPut, UserPropDel and apicall; `jeton help` lists its own commands";
        (format!("the verb {verb}"), instead_of(verb).unwrap_or(supported))
    };
    let user = args.user.as_ref().map_or("NAME", |user| user.as_str());
    Failure::say(format!("{what} is not supported"), for_user(hint, user))
}

/// Puts `user` into a hint. It replaces only one placeholder, because the name may contain the other.
fn for_user(hint: &str, user: &str) -> String {
    if hint.contains(USER_OPTION) {
        hint.replace(USER_OPTION, &shell::option("--user", user))
    } else {
        hint.replace(USER, &shell::operand(user))
    }
}

/// Adds the command to use, if an unknown option belongs to a verb that is not supported.
pub(crate) fn explain_usage(mut error: clap::Error, arguments: &[OsString]) -> clap::Error {
    let is_sacli = is_called(arguments) || arguments.iter().any(|word| word == NAME);
    let mut words = arguments.iter().rev().filter_map(|word| word.to_str());
    if is_sacli
        && error.kind() == ErrorKind::UnknownArgument
        && let Some((verb, hint)) = words.find_map(|word| Some((word, instead_of(word)?)))
    {
        let tip = format!("the verb {verb} is not supported: {}", for_user(hint, "NAME"));
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    error
}

#[cfg(test)]
mod tests {
    use super::super::arguments::parsed;
    use super::*;

    #[test]
    fn the_hint_names_the_command_that_does_the_job() {
        for (line, command) in [
            ("-u a GetAutologin", "`jeton mint --user a --profile-type autologin --save FILE`"),
            ("--user=-a GetUserlogin", "`jeton mint --user=-a --save FILE`"),
            ("GetGeneric", "--user NAME --profile-type server-locked --save FILE"),
            ("-u a AutoGenerateClient", "AddProfileToken"),
            ("-u mira RevokeUser", "`jeton user block mira`"),
            ("-u o'brien UserPropDelAll", "`jeton user block \"o'brien\"`"),
            ("DisconnectUser", "`jeton user block NAME`"),
            ("--cn a RevokeCert", "jeton device revoke"),
            ("-u a -k prop_deny -v true UserPropPut", "`jeton user block a`"),
            ("-u a -k prop_deny -v false UserPropPut", "`jeton user unblock a`"),
            ("-u a -k prop_deny UserPropDel", "`jeton user unblock a`"),
            ("-u a -k prop_superuser -v true UserPropPut", "jeton admin-link"),
            ("-u a -k type -v user_connect UserPropPut", "AddProfileToken"),
            ("-u a -k conn_ip -v 192.0.2.1 UserPropPut", "jeton user allow-autologin a"),
            ("--pfilt a UserPropGet", "jeton user list"),
            ("--user a --new_pass b SetLocalPassword", "no passwords"),
            ("VPNStatus", "jeton status"),
            ("Whatever", "ListProfileTokens"),
            ("Whatever", "UserPropPut"),
        ] {
            let failure = failure(&parsed(line).unwrap()).to_string();
            assert!(failure.contains("is not supported\nhint: "), "{failure}");
            assert!(failure.contains(command), "{failure}");
        }
    }

    #[test]
    fn an_unknown_option_does_not_hide_that_command() {
        let line = "-u a --client_reason bye DisconnectUser";
        for (program, is_named) in [("sacli", true), ("jeton sacli", true), ("jeton mint", false)] {
            let typed = format!("{program} {line}");
            let words: Vec<_> = typed.split(' ').map(OsString::from).collect();
            let error = explain_usage(parsed(line).err().unwrap(), &words).to_string();
            assert_eq!(error.contains("`jeton user block NAME`"), is_named, "{error}");
        }
    }
}
