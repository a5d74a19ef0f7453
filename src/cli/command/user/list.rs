//! `jeton user list`: one row for each user.

use clap::Args;
use jeton_api::json::users::UserInfo;
use jeton_api::mint::access_end::AccessEnd;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_mint::expiry::{Expiry, ExpiryError};
use jeton_mint::users_file;
use serde_json::json;

use crate::cli::command::device::list::last_seen_text;
use crate::cli::terminal::format::UserFormat;
use crate::cli::terminal::output;
use crate::cli::terminal::table::Table;
use crate::client::AdminClient;

const EXAMPLES: &str = "\
Examples:
  jeton user list
  jeton user list --idle 90d                    # who may have left
  jeton user list --format json | jq -r '.[] | select(.connected) | .user'
  jeton user list --format toml > users.toml    # for `jeton mint --users` elsewhere

DEVICES counts the certificates that are neither expired nor revoked, and LINKS the recorded
links that can still be used. UNTIL is the end of the user's access. PROBLEM says why a link
would give no profile, which clients the profile needs, or that an unused invitation has
stopped working in the last 30 days. Times are in UTC.

JSON and CSV also have the kinds of profile that a link can give now, and their expiry.";

/// List everyone who has a profile, a device, a recorded link or a setting
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct UserListArgs {
    /// Only users who have not connected for this long, such as 90d, although they had a device
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    idle: Option<u32>,

    /// Output format
    #[arg(long, value_enum, default_value_t = UserFormat::Text)]
    format: UserFormat,
}

/// Returns the seconds of a span.
fn parse_span(text: &str) -> Result<u32, &'static str> {
    // Like a last day, this span is more likely to have months than minutes.
    let is_clear = text.parse::<AccessEnd>().is_ok();
    let seconds = match text.parse() {
        Ok(span @ Expiry::After(_)) if is_clear => span.seconds_from(SystemClock.now()),
        Ok(_) | Err(_) => Err(ExpiryError::Syntax),
    };
    seconds.map_err(|_| "expected a span such as 90d or `6 months`")
}

pub(super) fn run(args: &UserListArgs, node: &AdminClient) -> Result<(), Failure> {
    let list = match (args.format, args.idle) {
        (UserFormat::Toml, None) => node.users()?,
        (_, idle) => node.users_with_readiness(idle)?,
    };
    output::show(&written(&list.users, args.format)?)?;
    list.warnings.iter().for_each(output::warn);
    if list.any_user && list.users.is_empty() && args.idle.is_none() {
        output::remark(
            "There are no users yet. `jeton mint --user NAME` makes a link for any name.",
        );
    }
    Ok(())
}

fn written(users: &[UserInfo], format: UserFormat) -> Result<String, Failure> {
    match format {
        UserFormat::Text => Ok(for_people(users).to_text()),
        UserFormat::Json => for_programs(users).to_json(),
        UserFormat::Csv => for_programs(users).to_csv(),
        UserFormat::Toml => {
            let known = users.iter().filter(|user| user.profile || user.autologin || user.blocked);
            Ok(users_file::write(known.map(|user| (&user.user, user.autologin))))
        }
    }
}

fn for_people(users: &[UserInfo]) -> Table {
    Table::from_items(
        users,
        &[
            ("user", |user| user.user.to_string().into()),
            ("devices", |user| json!(user.devices)),
            ("links", |user| json!(user.links)),
            ("last seen", |user| {
                last_seen_text(user.connected == Some(true), user.last_seen, user.never_seen).into()
            }),
            ("until", |user| json!(user.until)),
            ("email", |user| json!(user.email)),
            ("autologin", |user| json!(user.autologin)),
            ("problem", |user| match problem(user) {
                None if !user.profile => "there is no profile to deliver".into(),
                // The API also calls a revoked invitation expired.
                None if is_expired(user) == Some(true) => "the invitation no longer works".into(),
                problem => problem.into(),
            }),
        ],
    )
}

fn for_programs(users: &[UserInfo]) -> Table {
    Table::from_items(
        users,
        &[
            ("user", |user| json!(user.user)),
            ("autologin", |user| json!(user.autologin)),
            ("profile", |user| json!(user.profile)),
            ("kinds", |user| {
                let kinds = user.ready.iter().flat_map(|ready| &ready.kinds);
                kinds.map(|kind| kind.as_str()).collect::<Vec<_>>().join(" ").into()
            }),
            ("expires_at", |user| json!(user.ready.as_ref().and_then(|ready| ready.expires_at))),
            ("problem", |user| problem(user).into()),
            ("blocked", |user| json!(user.blocked)),
            ("until", |user| json!(user.until)),
            ("email", |user| json!(user.email)),
            ("links", |user| json!(user.links)),
            ("devices", |user| json!(user.devices)),
            ("connected", |user| json!(user.connected)),
            ("last_seen", |user| json!(user.last_seen)),
            ("never_seen", |user| json!(user.never_seen)),
            ("invitation", |user| {
                is_expired(user)
                    .map(|is_expired| if is_expired { "expired" } else { "waiting" })
                    .into()
            }),
        ],
    )
}

/// Returns whether the user's invitation has expired; `None` if the user is not invited.
fn is_expired(user: &UserInfo) -> Option<bool> {
    user.invitation.map(|invitation| invitation.expired)
}

fn problem(user: &UserInfo) -> Option<String> {
    if user.blocked {
        return Some("the user is blocked".to_owned());
    }
    let ready = user.ready.as_ref()?;
    ready.problem.clone().or_else(|| Some(format!("needs {}", ready.needs.as_ref()?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_format_has_the_permissions() {
        // bob has none of the optional fields.
        let users: Vec<UserInfo> = serde_json::from_str(
            r#"[{"user":"alice","autologin":true,"profile":true,"devices":2,"connected":true,
                 "ready":{"kinds":["user-locked","autologin"],"expires_at":"2028-03-03T10:00:00Z"}},
                {"user":"bob","autologin":false,"profile":false,"blocked":true}]"#,
        )
        .unwrap();

        let text = written(&users, UserFormat::Text).unwrap();
        assert_eq!(
            anstream::adapter::strip_str(&text).to_string(),
            "USER   DEVICES  LINKS  LAST SEEN  UNTIL  EMAIL  AUTOLOGIN  PROBLEM\n\
             alice  2        0      connected                yes\n\
             bob    0        0      unknown                  no         the user is blocked\n"
        );
        assert_eq!(
            written(&users, UserFormat::Csv).unwrap(),
            "user,autologin,profile,kinds,expires_at,problem,\
             blocked,until,email,links,devices,connected,last_seen,never_seen,invitation\n\
             alice,true,true,user-locked autologin,2028-03-03T10:00:00Z,,false,,,0,2,true,,false,\n\
             bob,false,false,,,the user is blocked,true,,,0,0,,,false,\n"
        );
        let toml = written(&users, UserFormat::Toml).unwrap();
        assert!(toml.contains("name = \"alice\"\nautologin = true\n"), "{toml}");
        assert!(toml.contains("name = \"bob\"\nautologin = false\n"), "{toml}");
    }

    #[test]
    fn shows_an_expired_invitation() {
        for (expired, word) in [(false, "waiting"), (true, "expired")] {
            let invitation = json!({ "expired": expired, "expires_at": "2028-03-03T10:00:00Z" });
            let carol = json!({ "user": "carol", "autologin": false, "profile": true, "invitation": invitation });
            let users = [serde_json::from_value(carol).unwrap()];
            let text = written(&users, UserFormat::Text).unwrap();
            assert_eq!(text.contains("the invitation no longer works"), expired, "{text}");
            assert!(written(&users, UserFormat::Csv).unwrap().ends_with(&format!(",{word}\n")));
        }
    }

    #[test]
    fn idleness_takes_only_a_span() {
        assert_eq!(parse_span("90d"), Ok(90 * 86_400));
        for text in ["90", "6m", "0d", "2099-01-01", "never", ""] {
            assert!(parse_span(text).is_err(), "{text}");
        }
    }
}
