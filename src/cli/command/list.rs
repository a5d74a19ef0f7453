//! `jeton list`: lists the tokens that the ledger knows.

use clap::builder::PossibleValue;
use indicatif::ProgressBar;
use jeton_api::json::tokens::{EmailInfo, TokenInfo, TokenList};
use jeton_core::failure::Failure;
use jeton_core::os::processors;
use jeton_core::text::counted;
use jeton_core::token::{Batch, ProfileKind, UserName};
use jeton_ledger::{EmailOutcome, LinkRefusal, StateFilter, TokenState};
use jeton_mint::time::local_time;
use serde_json::json;

use crate::cli::choice::one_of;
use crate::cli::global::Global;
use crate::cli::node_choice::NodeChoice;
use crate::cli::terminal::format::ListFormat;
use crate::cli::terminal::table::{Table, TableParts};
use crate::cli::terminal::{output, progress};
use crate::client::query::TokenFilter;
use crate::client::{AdminClient, ClientError};

const EXAMPLES: &str = "\
Examples:
  jeton list
  jeton list --user alice
  jeton list --state unused --profile-type autologin
  jeton list --state all --batch 0a1b2c3d    # every link of a batch
  jeton list --format json | jq -r '.[] | select(.uses_left == null) | .id'
  jeton list --format csv > links.csv

A link is listed at once if `jeton mint` could reach the service. A link that was minted
offline is listed only from its first counted use on. The uses of an unlimited link are
counted only if jeton issues a certificate for each device, so other unlimited offline links
are never listed. You can still revoke them. Only --state all lists expired links, for a day
or two.

The default output is a table for people, even in a pipe; in scripts, use --format json or
csv. The expiry is in UTC and in local time.";

/// List the links that jeton has recorded
///
/// By default, this lists only the links that can still be used. It needs the running service and
/// its admin key.
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ListArgs {
    /// Only links of this user
    #[arg(long)]
    user: Option<UserName>,

    /// Only links to profiles of this kind: user-locked, autologin or server-locked
    #[arg(long, value_name = "KIND")]
    profile_type: Option<ProfileKind>,

    /// Only links in this state
    #[arg(long, default_value = "live", value_parser = one_of(&StateFilter::ALL, describe_filter))]
    state: StateFilter,

    /// Only links of this batch
    #[arg(long, value_name = "ID")]
    batch: Option<Batch>,

    /// Output format
    #[arg(long, value_enum, default_value_t = ListFormat::Text)]
    format: ListFormat,

    #[command(flatten)]
    node: NodeChoice,
}

pub(crate) fn run(args: ListArgs, global: &Global) -> Result<(), Failure> {
    let ListArgs { user, profile_type, state, batch, format, node } = args;
    let node = node.open(global)?;
    let user = node.typed_filter(user.as_ref())?;
    let query = TokenFilter { user, profile_type, state, batch };
    print(&node, &query, format, none(&query), |tokens, is_whole| match format {
        ListFormat::Text => for_people(tokens, state, is_whole),
        ListFormat::Json | ListFormat::Csv => for_programs(tokens),
    })
}

/// Prints the tokens that match `query`, or the remark `none` for people, as [`print_pages`] does.
pub(crate) fn print(
    node: &AdminClient,
    query: &TokenFilter,
    format: ListFormat,
    none: &str,
    table: impl Fn(&[TokenInfo], bool) -> Table,
) -> Result<(), Failure> {
    let parts = |TokenList { tokens, next }| (tokens, next.is_none());
    let pages = node.tokens(query).map(|page| page.map(parts));
    print_pages(pages, "link", format, none, table)
}

/// Prints a list of items, or the remark `none` for people. Each page is printed when it arrives,
/// with whether it is the last one: `table` makes its rows, and is told whether the page is the
/// whole list. `unit` is the word for an item.
pub(crate) fn print_pages<T: Send>(
    pages: impl Iterator<Item = Result<(Vec<T>, bool), ClientError>> + Send,
    unit: &str,
    format: ListFormat,
    none: &str,
    table: impl Fn(&[T], bool) -> Table,
) -> Result<(), Failure> {
    let mut parts = TableParts::new(format);
    let mut listed = 0;
    let progress =
        if output::is_to_file() { progress::counter("listed") } else { ProgressBar::hidden() };
    processors::prefetch(pages, |pages| {
        for page in pages {
            let (items, is_last) = page.map_err(|error| incomplete(error.into(), listed, unit))?;
            let is_whole = listed == 0 && is_last;
            if is_whole && items.is_empty() && format == ListFormat::Text {
                output::remark(none);
                return Ok(());
            }
            if output::show_part(&parts.add(&table(&items, is_whole))?)?.is_break() {
                return Ok(());
            }
            listed += items.len();
            progress.inc(items.len() as u64);
        }
        output::show(parts.end())
    })
}

fn incomplete(failure: Failure, listed: usize, unit: &str) -> Failure {
    if listed == 0 {
        return failure;
    }
    let listed = counted(listed, unit);
    Failure::say(format!("the list ends after {listed}: {}", failure.reason()), failure.hint())
}

fn none(query: &TokenFilter) -> &'static str {
    match query {
        TokenFilter { user: None, profile_type: None, state: StateFilter::Live, batch: None } => {
            "jeton knows no links that can still be used. A link that was minted offline is \
             listed only from its first use on, and an unlimited one may never be."
        }
        TokenFilter { state: StateFilter::Live, .. } => {
            "jeton knows no such links that can still be used; --state all lists the others."
        }
        TokenFilter { .. } => "jeton knows no such links.",
    }
}

/// Omits the state where all tokens are live, and networks, emails and notes if the whole list has none.
fn for_people(tokens: &[TokenInfo], state: StateFilter, is_whole: bool) -> Table {
    let mut table = Table::from_items(
        tokens,
        &[
            ("id", |token| token.id.to_string().into()),
            ("user", |token| token.user.to_string().into()),
            ("kind", |token| token.profile_type.as_str().into()),
            ("uses left", |token| uses_left(token).into()),
            ("state", |token| state_text(token).into()),
            ("expires", |token| token.ends_at.to_string().into()),
            ("local time", |token| local_time::local(token.ends_at).into()),
            ("network", |token| json!(token.network)),
            ("email", |token| token.email.as_ref().map(email_text).into()),
            ("note", |token| note(token).into()),
        ],
    );
    if state == StateFilter::Live {
        table = table.without("state");
    }
    if is_whole && tokens.iter().all(|token| token.network.is_none()) {
        table = table.without("network");
    }
    if is_whole && tokens.iter().all(|token| token.email.is_none()) {
        table = table.without("email");
    }
    if is_whole && tokens.iter().all(|token| token.note.is_empty()) {
        table = table.without("note");
    }
    table
}

fn for_programs(tokens: &[TokenInfo]) -> Table {
    Table::from_items(
        tokens,
        &[
            ("id", |token| token.id.to_string().into()),
            ("key_id", |token| token.key_id.to_string().into()),
            ("batch", |token| token.batch.to_string().into()),
            ("user", |token| token.user.as_str().into()),
            ("profile_type", |token| token.profile_type.as_str().into()),
            ("uses", |token| token.uses.into()),
            ("used", |token| token.used.into()),
            ("uses_left", |token| token.uses_left.into()),
            ("state", |token| token.state.as_str().into()),
            ("note", |token| note(token).into()),
            ("issued_at", |token| token.issued_at.to_string().into()),
            ("expires_at", |token| token.expires_at.to_string().into()),
            ("refusal", |token| json!(token.refusal)),
            ("ends_at", |token| json!(token.ends_at)),
            ("mailed_to", |token| json!(token.email.as_ref().map(|email| &email.to))),
            ("mailed_at", |token| json!(token.email.as_ref().map(|email| email.at))),
            ("mail_outcome", |token| json!(token.email.as_ref().map(|email| email.outcome))),
            ("network", |token| json!(token.network)),
        ],
    )
}

/// Returns the state of a link for people, to whom `unused` would mean that it works.
pub(crate) fn state_text(token: &TokenInfo) -> String {
    match token.hidden_refusal() {
        None => token.state.as_str().to_owned(),
        Some(LinkRefusal::Expired) => LinkRefusal::Expired.as_str().to_owned(),
        Some(refusal) => format!("refused: {}", refusal.as_str()),
    }
}

/// Returns the recipient, the time, and the outcome unless the email was sent.
pub(crate) fn email_text(email: &EmailInfo) -> String {
    let outcome = match email.outcome {
        EmailOutcome::Sent => "",
        EmailOutcome::Unknown => "unconfirmed: ",
        EmailOutcome::Failed => "FAILED: ",
    };
    let to = email.to.as_ref().map(|to| format!("{to} ")).unwrap_or_default();
    format!("{outcome}{to}at {}", email.at)
}

fn note(token: &TokenInfo) -> Option<&str> {
    Some(token.note.as_str()).filter(|note| !note.is_empty())
}

/// Returns `2 of 3`, or `unlimited`.
fn uses_left(token: &TokenInfo) -> String {
    match (token.uses_left, token.uses) {
        (Some(left), Some(uses)) => format!("{left} of {uses}"),
        _ => "unlimited".to_owned(),
    }
}

fn describe_filter(filter: StateFilter) -> PossibleValue {
    let help = match filter {
        StateFilter::Live => "Those that deliver a profile now",
        StateFilter::Only(TokenState::Unused) => "Never used",
        StateFilter::Only(TokenState::InUse) => "Used, with uses left",
        StateFilter::Only(TokenState::UsedUp) => "No uses left",
        StateFilter::Only(TokenState::Revoked) => "Revoked",
        StateFilter::All => "Every link, even if it is refused or has just expired",
    };
    PossibleValue::new(filter.as_str()).help(help)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::fake_node::tokens;

    fn plain(tokens: &[TokenInfo], state: StateFilter) -> String {
        let text = for_people(tokens, state, true).to_text();
        anstream::adapter::strip_str(&text).to_string()
    }

    #[test]
    fn the_table_has_the_uses_left() {
        let plain = plain(&tokens(), StateFilter::Live);
        assert!(plain.contains("AQEBAQICAgICAgICAgICAg  alice  user-locked  2 of 3"), "{plain}");
        assert!(plain.contains("bob    autologin    unlimited"), "{plain}");
        assert!(plain.contains("2026-11-23T13:00:00Z"), "{plain}");
    }

    #[test]
    fn the_table_has_states_and_notes_only_if_they_differ() {
        let (all, live) = (StateFilter::All, StateFilter::Live);
        let head = |text: String| text.lines().next().unwrap().to_owned();
        assert!(head(plain(&tokens(), all)).contains("STATE"));
        assert!(!head(plain(&tokens(), live)).contains("STATE"));
        assert!(head(plain(&tokens(), live)).ends_with("NOTE"));
        assert!(head(plain(&tokens()[1..], live)).ends_with("LOCAL TIME"));
        let first_page = for_people(&tokens()[1..], live, false).to_csv().unwrap();
        assert!(head(first_page).ends_with("note"), "a later page may have notes");
    }

    #[test]
    fn json_and_csv_have_every_field() {
        let json = for_programs(&tokens()).to_json().unwrap();
        let list: serde_json::Value = serde_json::from_str(&json).unwrap();
        assert_eq!((&list[0]["uses_left"], &list[1]["uses_left"]), (&2.into(), &().into()));
        assert_eq!((&list[0]["note"], &list[1]["note"]), (&"her phone".into(), &().into()));
        assert!(
            json.starts_with(r#"[{"id":"AQEBAQICAgICAgICAgICAg","key_id":"3f2a9c01","#),
            "{json}"
        );
        let csv = for_programs(&tokens()).to_csv().unwrap();
        assert_eq!(
            csv.lines().nth(2),
            Some(
                "AQEBAQMDAwMDAwMDAwMDAw,3f2a9c01,01010101,bob,autologin,unlimited,0,unlimited,unused,,\
                 2026-11-23T12:00:00Z,2026-11-23T13:00:00Z,,2026-11-23T13:00:00Z,,,,"
            )
        );
    }
}
