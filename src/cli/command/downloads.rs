//! `jeton downloads`: lists the downloads that got a certificate of their own.

use std::collections::BTreeMap;
use std::iter::once;

use jeton_api::json::downloads::{DownloadInfo, DownloadList};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::profile::DownloadName;
use jeton_core::token::{Batch, UserName};
use jeton_mint::expiry::Expiry;
use serde_json::Value;

use crate::cli::command::{list, revoke};
use crate::cli::global::Global;
use crate::cli::node_choice::NodeChoice;
use crate::cli::pasted;
use crate::cli::terminal::format::ListFormat;
use crate::cli::terminal::table::Table;
use crate::client::link_verifier::LinkVerifier;
use crate::client::query::DownloadFilter;
use crate::client::{AdminClient, ClientError};

const EXAMPLES: &str = "\
Examples:
  jeton downloads
  jeton downloads --user alice --all           # also revoked devices
  jeton downloads QmF0Y2hFeGFtcGxlSWQwMQ       # the devices that used one link
  jeton downloads QmF0Y2hFeGFtcGxlSWQwMQ/2     # the same, by the name in a profile's first line
  jeton downloads --expiring 21d               # whose certificates expire within 21 days
  jeton downloads --format json | jq -r '.[] | select(.serial == \"5D1E...\") | .user'

To renew what expires soon: `jeton device renew`.

To revoke a device: `jeton device revoke NAME`. A device is listed until its
certificate expires. `jeton device list` has the same devices with their labels and states,
and also the certificates in your PKI. Times are in UTC.";

/// A profile that is fetched this many seconds before another expires, or later, counts as its renewal.
const RENEWAL_TIME_S: u32 = 30 * 86_400;

/// A user and a kind of profile, and the number of downloads.
type UserDownloads = ((UserName, &'static str), u32);

/// List devices by their links; prefer `jeton device list`
///
/// This lists only the devices for which jeton has issued a certificate. It needs the running
/// service and its admin key.
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct DownloadsArgs {
    /// Only the devices that used this link. Give the link, its id, its token, the name of one of
    /// these devices, or `-` for stdin
    #[arg(value_name = "ID|TOKEN|URL")]
    token: Option<String>,

    /// Only the devices of this user
    #[arg(long)]
    user: Option<UserName>,

    /// Only the devices that used a link of this batch
    #[arg(long, value_name = "ID")]
    batch: Option<Batch>,

    /// Also list revoked devices
    #[arg(long)]
    all: bool,

    /// Only the devices whose certificates expire within this span, such as 21d, or until this time
    #[arg(long, value_name = "WHEN")]
    expiring: Option<Expiry>,

    /// List each user once, with the number of devices; with --expiring, leave out devices for
    /// which the user has since downloaded a new profile
    #[arg(long)]
    by_user: bool,

    /// Output format
    #[arg(long, value_enum, default_value_t = ListFormat::Text)]
    format: ListFormat,

    #[command(flatten)]
    node: NodeChoice,
}

pub(crate) fn run(args: DownloadsArgs, global: &Global) -> Result<(), Failure> {
    let DownloadsArgs { token, user, batch, all: ended, expiring, by_user, format, node } = args;
    let config = node.config(global)?;
    let node = node.open(global)?;
    let verifier = LinkVerifier::new(&config.keys.trusted, &node);
    let token = token.map(|argument| {
        let text = pasted::read(&argument)?;
        match text.trim().parse::<DownloadName>() {
            Ok(name) => Ok(name.token),
            Err(_) => revoke::token(&text, verifier).map(|(nonce, _)| nonce),
        }
    });
    let expires_within = expiring.map(|expiry| expiry.seconds_from(SystemClock.now()));
    let expires_within = expires_within.transpose().map_err(|error| {
        Failure::new(&error, "--expiring takes a span such as 21d, or a time in the future")
    })?;
    let user = node.typed_filter(user.as_ref())?;
    let filter = DownloadFilter { user, token: token.transpose()?, batch, ended, expires_within };
    if by_user && let Some(span) = expires_within {
        let all = DownloadFilter { user: filter.user.clone(), ..DownloadFilter::default() };
        let due = without_renewed(fetch(&node, &filter)?, &fetch(&node, &all)?, span);
        return print_users(once(Ok((due, true))), &filter, format);
    }

    let parts = |DownloadList { downloads, next }| (downloads, next.is_none());
    let pages = node.downloads(&filter).map(|page| page.map(parts));
    if by_user {
        return print_users(pages, &filter, format);
    }
    list::print_pages(
        pages,
        "download",
        format,
        none(&filter),
        |downloads, is_whole| match format {
            ListFormat::Text => for_people(downloads, ended, is_whole),
            ListFormat::Json | ListFormat::Csv => for_programs(downloads),
        },
    )
}

fn print_users(
    pages: impl Iterator<Item = Result<(Vec<DownloadInfo>, bool), ClientError>>,
    filter: &DownloadFilter,
    format: ListFormat,
) -> Result<(), Failure> {
    let users = count_by_user(pages).map(|users| (users, true));
    list::print_pages(once(users), "user", format, none(filter), |users, _| {
        users_table(users, format)
    })
}

fn fetch(node: &AdminClient, filter: &DownloadFilter) -> Result<Vec<DownloadInfo>, ClientError> {
    let mut downloads = Vec::new();
    for page in node.downloads(filter) {
        downloads.extend(page?.downloads);
    }
    Ok(downloads)
}

/// Removes one of the downloads that expire within `span` seconds for each lasting profile of the
/// same user and kind that was fetched while it was due. A link of `jeton mint` does not say which
/// device it renews, so only the number that remains is meaningful.
fn without_renewed(
    mut due: Vec<DownloadInfo>,
    valid: &[DownloadInfo],
    span: u32,
) -> Vec<DownloadInfo> {
    let due_until = due.iter().map(|download| download.not_after).max();
    let owner = |download: &DownloadInfo| (download.user.clone(), download.profile_type.as_str());
    let mut fetched = BTreeMap::<_, Vec<_>>::new();
    for lasting in valid.iter().filter(|download| Some(download.not_after) > due_until) {
        fetched.entry(owner(lasting)).or_default().push(lasting.made_at);
    }

    due.retain(|old| {
        let due_since = old.not_after.minus(span.max(RENEWAL_TIME_S).into()).max(old.made_at);
        let Some(times) = fetched.get_mut(&owner(old)) else { return true };
        let Some(renewal) = times.iter().position(|at| *at >= due_since) else { return true };
        times.swap_remove(renewal);
        false
    });
    due
}

fn none(filter: &DownloadFilter) -> &'static str {
    if *filter == DownloadFilter::default() {
        "There are no devices with a valid certificate from jeton."
    } else if filter.ended {
        "There are no such devices."
    } else {
        "There are no such devices; --all also lists revoked devices."
    }
}

/// Omits when downloads were ended, unless these are listed, and when they were last connected, if
/// that is unknown for the whole list.
fn for_people(downloads: &[DownloadInfo], with_ended: bool, is_whole: bool) -> Table {
    let table = Table::from_items(
        downloads,
        &[
            ("download", |download| download.download.to_string().into()),
            ("user", |download| download.user.to_string().into()),
            ("kind", |download| download.profile_type.as_str().into()),
            ("created", |download| download.made_at.to_string().into()),
            ("expires", |download| download.not_after.to_string().into()),
            ("last seen", |download| download.last_seen.map(|at| at.to_string()).into()),
            ("ended", |download| download.ended_at.map(|at| at.to_string()).into()),
        ],
    );
    let table = if with_ended { table } else { table.without("ended") };
    let is_unknown = is_whole && downloads.iter().all(|download| download.last_seen.is_none());
    if is_unknown { table.without("last seen") } else { table }
}

/// Returns each user and kind of profile, with the number of downloads.
fn count_by_user(
    pages: impl Iterator<Item = Result<(Vec<DownloadInfo>, bool), ClientError>>,
) -> Result<Vec<UserDownloads>, ClientError> {
    let mut users = BTreeMap::new();
    for page in pages {
        for download in page?.0 {
            *users.entry((download.user, download.profile_type.as_str())).or_default() += 1;
        }
    }
    Ok(users.into_iter().collect())
}

/// `jeton mint --csv` makes one link of each row, with as many uses.
fn users_table(users: &[UserDownloads], format: ListFormat) -> Table {
    let [kind, count] = match format {
        ListFormat::Text => ["kind", "downloads"],
        ListFormat::Json | ListFormat::Csv => ["profile_type", "uses"],
    };
    let name: fn(&UserDownloads) -> Value = match format {
        ListFormat::Text => |((user, _), _)| user.to_string().into(),
        ListFormat::Json | ListFormat::Csv => |((user, _), _)| user.as_str().into(),
    };
    Table::from_items(
        users,
        &[
            ("user", name),
            (kind, |((_, kind), _)| (*kind).into()),
            (count, |(_, count)| (*count).into()),
        ],
    )
}

/// `jeton mint --csv` reads the columns `user` and `profile_type`, and ignores the others.
fn for_programs(downloads: &[DownloadInfo]) -> Table {
    Table::from_items(
        downloads,
        &[
            ("download", |download| download.download.to_string().into()),
            ("user", |download| download.user.as_str().into()),
            ("profile_type", |download| download.profile_type.as_str().into()),
            ("made_at", |download| download.made_at.to_string().into()),
            ("not_after", |download| download.not_after.to_string().into()),
            ("serial", |download| download.serial.as_str().into()),
            ("node", |download| download.node.to_string().into()),
            ("ended_at", |download| download.ended_at.map(|at| at.to_string()).into()),
            ("last_seen", |download| download.last_seen.map(|at| at.to_string()).into()),
        ],
    )
}

#[cfg(test)]
mod tests {
    use std::fs;

    use jeton_api::mint::order_check::OrderCheck;
    use jeton_core::token::UnixSeconds;
    use jeton_mint::Order;
    use jeton_mint::permission::Permissions;
    use jeton_tables::orders_csv;

    use super::*;
    use crate::client::fake_node::FakeNode;
    use crate::samples::order;

    const FIRST: &str = r#"{"downloads":[{"download":"AQEBAQICAgICAgICAgICAg/2","user":"alice",
        "profile_type":"user-locked","made_at":"2026-11-23T12:00:00Z","not_after":"2027-11-23T12:00:00Z",
        "serial":"5D1E","node":"0000000000000001"}],
        "next":"9.3f2a9c01.AQEBAQICAgICAgICAgICAg.2"}"#;
    const LAST: &str = r#"{"downloads":[{"download":"AQEBAQMDAwMDAwMDAwMDAw/1","user":"=1+1",
        "profile_type":"server-locked","made_at":"2026-11-23T12:00:00Z",
        "not_after":"2026-12-23T12:00:00Z","serial":"\u001b[31m","node":"0000000000000001",
        "ended_at":"2026-11-24T12:00:00Z"}],"next":null}"#;

    /// Returns the downloads of both pages, and the requests for them.
    fn downloads() -> (Vec<DownloadInfo>, Vec<String>) {
        let node = FakeNode::answering([(200, FIRST), (200, LAST)]);
        let filter = DownloadFilter { ended: true, ..DownloadFilter::default() };
        let pages: Result<Vec<_>, _> = node.client().downloads(&filter).collect();
        let requests = node.requests().iter().map(|request| request.line().to_owned()).collect();
        (pages.unwrap().into_iter().flat_map(|page| page.downloads).collect(), requests)
    }

    #[test]
    fn reads_the_list_page_by_page_from_the_latest_expiry_on() {
        let (downloads, requests) = downloads();
        assert_eq!(downloads.len(), 2);
        let first = "GET /api/v1/downloads?limit=1000&ended=true";
        let next = format!("{first}&after=9.3f2a9c01.AQEBAQICAgICAgICAgICAg.2 HTTP/1.1");
        assert_eq!(requests, [format!("{first} HTTP/1.1"), next]);
    }

    #[test]
    fn the_table_says_what_was_ended_only_if_that_is_listed() {
        let (downloads, _) = downloads();
        let plain = |with_ended| {
            let text = for_people(&downloads, with_ended, true).to_text();
            anstream::adapter::strip_str(&text).to_string()
        };
        assert!(plain(true).lines().next().unwrap().ends_with("EXPIRES               ENDED"));
        assert!(plain(false).lines().next().unwrap().ends_with("EXPIRES"));
        assert!(plain(true).contains("AQEBAQICAgICAgICAgICAg/2  alice  user-locked"));
    }

    /// Returns the users, kinds and uses of the links that `jeton mint --csv` would make.
    fn ordered(csv: &str) -> Vec<(String, &'static str, u32)> {
        let temp = tempfile::tempdir().unwrap();
        let file = temp.path().join("expiring.csv");
        fs::write(&file, csv).unwrap();
        let check = OrderCheck::offline(Permissions::Unknown);
        let order_for = |user: &jeton_core::token::NewUserName| order(user.name().as_str());
        let (options, now) = (jeton_tables::TableOptions::default(), UnixSeconds::new(9));
        let orders = orders_csv::read(&file, &options, order_for, &check, now).unwrap();
        assert!(orders.other_columns.is_empty(), "{:?}", orders.other_columns);
        let fields = |order: &Order| {
            (
                order.user.name().as_str().to_owned(),
                order.kind.as_str(),
                order.uses.count().unwrap(),
            )
        };
        orders.rows().map(|row| fields(&row.unwrap().order)).collect()
    }

    #[test]
    fn its_csv_orders_a_new_link_for_each_certificate_or_for_each_user() {
        let link = |user: &str, kind, uses| (user.to_owned(), kind, uses);
        let csv = for_programs(&downloads().0).to_csv().unwrap();
        assert!(csv.contains(",\u{fffd}[31m,0000000000000001,2026-11-24T12:00:00Z,\n"), "{csv:?}");
        let each = [link("alice", "user-locked", 1), link("=1+1", "server-locked", 1)];
        assert_eq!(ordered(&csv), each);

        let pages = [downloads().0, downloads().0].map(|page| Ok((page, false)));
        let users = count_by_user(pages.into_iter()).unwrap();
        let csv = users_table(&users, ListFormat::Csv).to_csv().unwrap();
        let each = [link("=1+1", "server-locked", 2), link("alice", "user-locked", 2)];
        assert_eq!(ordered(&csv), each);
    }
}
