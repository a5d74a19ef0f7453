//! `ListProfileTokens`: lists the tokens that are still valid.

use jeton_api::json::tokens::TokenInfo;
use jeton_core::failure::Failure;
use jeton_core::token::UserName;
use serde_json::Value;

use crate::cli::command::list;
use crate::cli::terminal::format::ListFormat;
use crate::cli::terminal::table::Table;
use crate::client::AdminClient;
use crate::client::query::TokenFilter;

/// Lists the valid tokens of one user or of all users.
pub(super) fn run(
    node: &AdminClient,
    user: Option<UserName>,
    format: ListFormat,
) -> Result<(), Failure> {
    let valid = TokenFilter { user, ..TokenFilter::default() };
    list::print(node, &valid, format, "There are no valid tokens.", |tokens, _| match format {
        ListFormat::Text => for_people(tokens),
        ListFormat::Json | ListFormat::Csv => for_programs(tokens),
    })
}

fn for_people(tokens: &[TokenInfo]) -> Table {
    let names = ["token id", "type", "usages left", "expiration", "user"];
    let left = |token: &TokenInfo| token.uses_left.map_or_else(|| "unlimited".into(), Into::into);
    table(tokens, names, left, |token| token.user.to_string().into())
}

fn for_programs(tokens: &[TokenInfo]) -> Table {
    let names = ["id", "profile_type", "uses_left", "expires_at", "user"];
    table(tokens, names, |token| token.uses_left.into(), |token| token.user.as_str().into())
}

fn table(
    tokens: &[TokenInfo],
    names: [&'static str; 5],
    left: fn(&TokenInfo) -> Value,
    user: fn(&TokenInfo) -> Value,
) -> Table {
    let columns: [fn(&TokenInfo) -> Value; 5] = [
        |token| token.id.to_string().into(),
        |token| token.profile_type.as_str().into(),
        left,
        |token| token.ends_at.to_string().into(),
        user,
    ];
    Table::from_items(tokens, &names.into_iter().zip(columns).collect::<Vec<_>>())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::fake_node::tokens;

    #[test]
    fn each_format_has_the_five_columns_of_access_server() {
        let tokens = tokens();
        let text = for_people(&tokens).to_text();
        assert_eq!(
            anstream::adapter::strip_str(&text).to_string(),
            "\
TOKEN ID                TYPE         USAGES LEFT  EXPIRATION            USER
AQEBAQICAgICAgICAgICAg  user-locked  2            2026-11-23T13:00:00Z  alice
AQEBAQMDAwMDAwMDAwMDAw  autologin    unlimited    2026-11-23T13:00:00Z  bob
"
        );
        let csv = for_programs(&tokens).to_csv().unwrap();
        assert_eq!(csv.lines().next(), Some("id,profile_type,uses_left,expires_at,user"));
        let json = for_programs(&tokens[1..]).to_json().unwrap();
        assert!(json.contains(r#""profile_type":"autologin","uses_left":null,"#), "{json}");
    }
}
