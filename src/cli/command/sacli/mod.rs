//! `jeton sacli`: the command line of OpenVPN Access Server, for people and scripts that use it.
//! Each verb has its own file.

mod add;
mod api_call;
mod arguments;
mod delete;
mod list;
mod other_verbs;
mod property;

use std::ffi::OsString;

use clap::Parser;
use jeton_core::failure::Failure;
use jeton_core::token::{NewUserName, UserName};
use jeton_mint::{Links, Order};

use crate::cli::error::CliError;
use crate::cli::global::{Global, VERSION};
use crate::client::AdminClient;
use arguments::{ADD, API, DELETE, LIST, NAME, PUT, UNSET};
pub(crate) use arguments::{SacliArgs, is_called};
pub(crate) use other_verbs::explain_usage;

/// Use the command line of OpenVPN Access Server
#[derive(Parser)]
#[command(name = NAME, version = VERSION, max_term_width = 100)]
struct SacliCommand {
    #[command(flatten)]
    args: SacliArgs,
    // Comes last, because its heading applies to all options after it.
    #[command(flatten)]
    global: Global,
}

pub(crate) fn run_called(arguments: &[OsString]) -> Result<(), CliError> {
    let SacliCommand { global, args } = SacliCommand::try_parse_from(arguments)
        .map_err(|error| CliError::Usage(explain_usage(error, arguments)))?;
    Ok(run(args, &global)?)
}

pub(crate) fn run(args: SacliArgs, global: &Global) -> Result<(), Failure> {
    unsupported_option(&args).map_or(Ok(()), Err)?;
    match args.verb.as_str() {
        ADD => {
            let order = Order {
                user: new_user(args.user)?,
                kind: args.profile_type,
                lifetime: args.token_expire,
                uses: args.token_usage_count,
                network: None,
            };
            let written = |links: &Links| format!("Added token, import URL {}\n", links.import);
            add::run(&order, &args.minter, &args.permission, global, written)
        }
        API => {
            let call = api_call::read(&args)?;
            add::run(&call.order, &args.minter, &args.permission, global, call.written)
        }
        LIST => {
            let node = AdminClient::open(&global.load()?, None, &args.minter.passphrase)?;
            list::run(&node, args.user, args.format)
        }
        DELETE => {
            let id = args.id.ok_or_else(|| missing(DELETE, "a token", "--id ID"))?;
            let config = global.load()?;
            let node = AdminClient::open(&config, None, &args.minter.passphrase)?;
            delete::run(&node, &id, &config.keys.trusted)
        }
        verb @ (PUT | UNSET) if args.minter.names_key(property::AUTOLOGIN) => {
            let allowed = verb == PUT && property::is_true(args.value.as_deref())?;
            let user = args.user.ok_or_else(|| missing(verb, "a user", "--user NAME"))?;
            let user = if allowed { new_user(Some(user))?.name().clone() } else { user };
            let node = AdminClient::open(&global.load()?, None, &args.minter.passphrase)?;
            property::set(&node, &user, allowed)
        }
        _ => Err(other_verbs::failure(&args)),
    }
}

fn new_user(user: Option<UserName>) -> Result<NewUserName, Failure> {
    let user = user.ok_or_else(|| missing(ADD, "a user", "--user NAME"))?;
    user.try_into().map_err(|error| Failure::new(&error, "give the user another name"))
}

fn missing(verb: &str, what: &str, option: &str) -> Failure {
    Failure::say(format!("{verb} needs {what}"), format!("sacli {option} {verb}"))
}

/// Returns a failure if an option has no effect on the verb.
fn unsupported_option(args: &SacliArgs) -> Option<Failure> {
    let (verb, option, hint) = match args.verb.as_str() {
        ADD if args.id.is_some() => (
            ADD,
            "--id",
            "a new link gets its own id: omit --id, or did you mean DeleteProfileToken?",
        ),
        verb @ (ADD | LIST | DELETE | API) if !args.pfilt.is_empty() => {
            (verb, "--pfilt, --new_pass and the like", "omit them: they belong to other verbs")
        }
        LIST if args.id.is_some() => {
            (LIST, "--id", "omit it; `sacli --user NAME ListProfileTokens` lists a user's links")
        }
        DELETE if args.user.is_some() => {
            (DELETE, "--user", "omit it; for all links of a user: `jeton revoke --user NAME`")
        }
        _ => return None,
    };
    Some(Failure::say(format!("{verb} does not support {option}"), hint))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;
    use jeton_core::token::{ProfileKind, UseLimit};

    use super::arguments::parsed;
    use super::*;

    #[test]
    fn parses_options_and_the_verb_in_any_order() {
        for line in [
            "--user alice --profile_type autologin --token_expire 1440 --token_usage_count 3 \
             AddProfileToken",
            "AddProfileToken --token_profile autologin --token_usage_count=3 --user=alice \
             --token_expire=1440",
        ] {
            let args = parsed(line).unwrap();
            assert_eq!(args.user, Some(UserName::new("alice").unwrap()));
            assert_eq!(args.profile_type, ProfileKind::Autologin);
            assert_eq!(args.token_expire.seconds(), 86_400);
            assert_eq!(args.token_usage_count.to_string(), "3");
            assert_eq!(args.verb, "AddProfileToken");
        }
        let args = parsed("--user alice AddProfileToken").unwrap();
        assert_eq!(args.profile_type, ProfileKind::UserLocked);
        assert_eq!((args.token_expire.seconds(), args.token_usage_count), (3_600, UseLimit::ONCE));
    }

    #[test]
    fn rejects_invalid_numbers() {
        for value in ["0", "-1", "x", "1.5", "527041", "99999999999"] {
            let error = parsed(&format!("--user a --token_expire {value} AddProfileToken"));
            let error = error.err().unwrap().to_string();
            assert!(
                error.contains("a number of minutes from 1 to 527040; for instance 1440"),
                "{error}"
            );
        }
        for value in ["0", "-1", "x"] {
            let error = parsed(&format!("--user a --token_usage_count {value} AddProfileToken"));
            let error = error.err().unwrap().to_string();
            assert!(error.contains("uses are a number from 1"), "{error}");
            assert!(error.contains("; for instance 3"), "{error}");
        }
        assert!(parsed("--token_expire 527040 AddProfileToken").is_ok());
    }

    #[test]
    fn parses_the_other_names_of_kinds() {
        for (name, kind) in [
            ("userlogin", ProfileKind::UserLocked),
            ("autologin", ProfileKind::Autologin),
            ("generic", ProfileKind::ServerLocked),
        ] {
            for option in ["--profile_type", "--token_profile"] {
                let args = parsed(&format!("{option}={name} AddProfileToken")).unwrap();
                assert_eq!(args.profile_type, kind);
            }
        }
        let error = parsed("--profile_type all AddProfileToken").err().unwrap().to_string();
        assert!(error.contains("use user-locked, autologin or server-locked"), "{error}");
    }

    #[test]
    fn parses_the_short_options() {
        for login in ["", "-a openvpn -p -secret", "-a openvpn -i"] {
            let args = parsed(&format!("{login} -u alice -k prop_autologin -v true UserPropPut"));
            let args = args.unwrap();
            assert_eq!(args.user, Some(UserName::new("alice").unwrap()));
            assert!(args.minter.names_key(property::AUTOLOGIN));
            assert_eq!((args.value.as_deref(), args.verb.as_str()), (Some("true"), PUT));
        }
    }

    #[test]
    fn rejects_options_that_have_no_effect_on_a_verb() {
        for (line, reason) in [
            ("--user alice --id foo AddProfileToken", "AddProfileToken does not support --id"),
            ("--id foo ListProfileTokens", "ListProfileTokens does not support --id"),
            ("--user a --id foo DeleteProfileToken", "DeleteProfileToken does not support --user"),
        ] {
            let failure = run(parsed(line).unwrap(), &Global::default()).unwrap_err();
            assert_eq!(failure.reason(), reason);
        }
    }

    #[test]
    fn the_hint_names_a_missing_option() {
        for (verb, option) in [(ADD, "--user NAME"), (DELETE, "--id ID")] {
            let failure = run(parsed(verb).unwrap(), &Global::default()).unwrap_err().to_string();
            assert!(failure.contains(&format!("hint: sacli {option} {verb}")), "{failure}");
        }
    }

    #[test]
    fn recognizes_the_program_name_sacli() {
        for (line, called) in [
            ("/usr/bin/sacli --user a X", true),
            ("sacli", true),
            ("/opt/sacli/jeton list", false),
            ("jeton sacli X", false),
        ] {
            let args: Vec<_> = line.split(' ').map(OsString::from).collect();
            assert_eq!(is_called(&args), called, "{line}");
        }
        SacliCommand::command().debug_assert();
    }
}
