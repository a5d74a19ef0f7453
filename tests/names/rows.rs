//! The rows of the matrix, and the test that no command or route is missing from them.

use std::any::TypeId;
use std::collections::BTreeSet;
use std::fs;

use jeton_core::token::{NewUserName, UserName};
use serde_json::Value;

use self::Rule::{Assigns, Ends, Extends, Gives, Looks, Spares, Unblocks};

/// What a call does with the user whom it names.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum Rule {
    /// It ends or limits access.
    Ends,
    /// It gives a link.
    Gives,
    Unblocks,
    /// It gives a permission, or more time.
    Extends,
    /// It gives an older certificate to the user.
    Assigns,
    /// It blocks everyone else.
    Spares,
    Looks,
}

/// A command line, or a request as its method, path and body.
///
/// `NAME` stands for the name. The files `names.csv` and `owners.csv` have it in their only row.
/// `staff.csv` and `STAFF` list it with all other users, and `others.csv` lists only the others.
#[derive(Clone, Copy)]
pub(super) struct Call(pub(super) &'static str);

#[rustfmt::skip]
pub(super) const ROWS: &[(Rule, Call)] = &[
    (Ends, Call("user block NAME")),
    (Ends, Call("user block --csv names.csv --yes")),
    (Ends, Call("user set NAME --until 30d")),
    (Ends, Call("user deny-autologin NAME")),
    (Ends, Call("revoke --user NAME")),
    (Ends, Call("sacli --user NAME --key prop_autologin --value false UserPropPut")),
    (Ends, Call("sacli --user NAME --key prop_autologin UserPropDel")),
    (Ends, Call(r#"POST /api/v1/blocks {"users":["NAME"],"wait":0}"#)),
    (Ends, Call(r#"PUT /api/v1/users/NAME/blocked {"blocked":true}"#)),
    (Ends, Call(r#"PUT /api/v1/users/NAME/autologin {"allowed":false}"#)),
    (Ends, Call(r#"POST /api/v1/users/NAME/settings {"until":"2090-01-01T00:00:00Z"}"#)),
    (Ends, Call(r#"POST /api/v1/last-days {"last_days":[{"user":"NAME","until":"2090-01-01T00:00:00Z"}]}"#)),
    (Ends, Call(r#"POST /api/v1/revocations {"user":"NAME"}"#)),

    (Gives, Call("mint --user NAME")),
    (Gives, Call("mint --csv names.csv")),
    (Gives, Call("sacli --user NAME AddProfileToken")),
    (Gives, Call(r#"sacli --method POST --url api/token-url --value {"username":"NAME"} apicall"#)),
    (Gives, Call(r#"POST /api/v1/tokens {"user":"NAME"}"#)),
    (Gives, Call(r#"POST /api/token-url {"username":"NAME","usages":1}"#)),

    (Unblocks, Call("user unblock NAME")),
    (Unblocks, Call(r#"PUT /api/v1/users/NAME/blocked {"blocked":false}"#)),
    (Extends, Call("user set NAME --until never")),
    (Extends, Call("user set NAME --until 30d")),
    (Extends, Call("mint --user NAME --access-until 30d")),
    (Extends, Call("user allow-autologin NAME")),
    (Extends, Call("sacli --user NAME --key prop_autologin --value true UserPropPut")),

    (Assigns, Call("device assign gus --user NAME --wait 0")),
    (Assigns, Call("device assign --csv owners.csv --wait 0")),
    (Assigns, Call(r#"POST /api/v1/devices/owners {"assignments":[{"device":"gus","user":"NAME"}]}"#)),

    (Spares, Call("user sync staff.csv --yes")),
    (Spares, Call("user sync others.csv --keep NAME --yes")),
    (Spares, Call(r#"POST /api/v1/staff-plans {"staff":STAFF}"#)),

    (Looks, Call("user show NAME")),
    (Looks, Call("list --user NAME")),
    (Looks, Call("downloads --user NAME")),
    (Looks, Call("device list --user NAME")),
    (Looks, Call("GET /api/v1/users/NAME")),
    (Looks, Call("GET /api/v1/users?related=NAME")),
    (Looks, Call("GET /api/v1/tokens?user=NAME")),
    (Looks, Call("GET /api/v1/downloads?user=NAME")),
    (Looks, Call("GET /api/v1/devices?user=NAME")),
    (Looks, Call("GET /api/v1/activity?user=NAME")),
    (Looks, Call("GET /api/v1/renewals?user=NAME")),
    (Looks, Call(r#"POST /api/v1/names {"names":["NAME"],"purpose":"end","source":"typed"}"#)),
    (Looks, Call(r#"POST /api/v1/verdicts {"users":["NAME"],"wait":0}"#)),
    (Looks, Call(r#"POST /api/v1/ways-in {"users":["NAME"],"wait":0}"#)),
];

/// The commands and routes to which no rule applies, each with the reason.
const WITHOUT_RULE: [(&str, &str); 7] = [
    ("admin-link", "its user is an operator's name for the log"),
    ("setup", "its user is the name under which a new export is stored"),
    ("device renew", "it selects existing devices, and rejects a name that has none"),
    ("user confirm-last-day", "it confirms a day that is stored, after a jump of the clock"),
    ("POST /api/v1/last-days/confirmations", "it does the same"),
    ("POST /api/v1/staff-runs", "it compares its list by the code of `staff-plans`"),
    ("POST /api/v1/staff-runs/reports", "its users are those that `staff-runs` has returned"),
];

impl Call {
    pub(super) fn is_route(self) -> bool {
        self.0.starts_with(char::is_uppercase)
    }

    /// Returns `true` for the API and `sacli`, to which only the exact name is the user. The route
    /// for owners is an exception, because the page and tables send it what people have pasted.
    pub(super) fn is_for_programs(self) -> bool {
        (self.is_route() && !self.is_of("POST /api/v1/devices/owners"))
            || self.0.starts_with("sacli ")
    }

    /// Returns `true` if this calls `target`: a command, or a method and a path.
    fn is_of(self, target: &str) -> bool {
        let target = target.replace("{user}", "NAME");
        let rest = self.0.strip_prefix(&target);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with([' ', '?']))
    }
}

/// Adds the commands that take a user's name, or a table of users. `path` is that of `command`.
fn add_commands(command: &clap::Command, path: &str, found: &mut BTreeSet<String>) {
    let takes_user = command.get_arguments().any(|argument| {
        let kind = argument.get_value_parser().type_id();
        kind == TypeId::of::<UserName>()
            || kind == TypeId::of::<NewUserName>()
            || ["user", "users", "user_column", "csv"].contains(&argument.get_id().as_str())
    });
    if takes_user {
        found.insert(path.to_owned());
    }
    for below in command.get_subcommands() {
        add_commands(below, format!("{path} {}", below.get_name()).trim_start(), found);
    }
}

/// Returns `true` if `part` of the OpenAPI `document` has a user's name, at any depth.
fn has_user_name(document: &Value, part: &Value) -> bool {
    match part {
        Value::String(text) => text.strip_prefix('#').is_some_and(|pointer| {
            pointer.ends_with("UserName")
                || document.pointer(pointer).is_some_and(|schema| has_user_name(document, schema))
        }),
        Value::Array(items) => items.iter().any(|item| has_user_name(document, item)),
        Value::Object(fields) => fields.values().any(|field| has_user_name(document, field)),
        Value::Null | Value::Bool(_) | Value::Number(_) => false,
    }
}

#[test]
fn every_command_and_route_that_takes_a_user_has_a_row() {
    let mut targets = BTreeSet::new();
    add_commands(&jeton::cli::command_line(), "", &mut targets);
    let text = fs::read(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/openapi.json")).unwrap();
    let document: Value = serde_json::from_slice(&text).unwrap();
    for (path, methods) in document["paths"].as_object().unwrap() {
        for (method, operation) in methods.as_object().unwrap() {
            let inputs = [&operation["parameters"], &operation["requestBody"]];
            if inputs.into_iter().any(|input| has_user_name(&document, input)) {
                targets.insert(format!("{} {path}", method.to_uppercase()));
            }
        }
    }

    // This also fails if the search above stops finding the commands or the routes.
    for (_, call) in ROWS {
        assert!(targets.iter().any(|target| call.is_of(target)), "{} takes no user", call.0);
    }
    targets.retain(|target| ROWS.iter().all(|(_, call)| !call.is_of(target)));
    let exempt = BTreeSet::from(WITHOUT_RULE.map(|(target, _)| target.to_owned()));
    assert_eq!(targets, exempt, "each command and route that takes a user needs a row");
}
