//! `jeton mint`: mints tokens offline, for users or for each line of a file.

use std::io::ErrorKind::PermissionDenied;
use std::iter;
use std::path::{Path, PathBuf};

use clap::{ArgGroup, ValueHint};
use indicatif::ProgressBar;

use crate::cli::global::{Global, LazyConfig};
use crate::cli::minting::{self, MinterArgs, PermissionArgs, RecordArgs};
use crate::cli::terminal::facts::Facts;
use crate::cli::terminal::format::MintFormat;
use crate::cli::terminal::table::Table;
use crate::cli::terminal::{output, progress, qr};
use crate::client::AdminClient;
use crate::config::source;
use crate::failure::Failure;
use crate::humanize::{counted, local_time};
use crate::mint::bulk::orders_csv::Orders;
use crate::mint::bulk::{MintedPart, MintedParts, mint_in_parts, orders_csv, sheet};
use crate::mint::expiry::Expiry;
use crate::mint::order_check::OrderCheck;
use crate::mint::permission::Permissions;
use crate::mint::{Minted, Order};
use crate::os::clock::{Clock as _, SystemClock};
use crate::os::{processors, random};
use crate::profile::{Passwords, ProfileError};
use crate::text::plain_text::error_chain;
use crate::token::{Batch, IpNetwork, NewUserName, ProfileKind, Token, UnixSeconds, UseLimit};

const EXAMPLES: &str = "\
Examples:
  jeton mint --user alice                              one use, one hour
  jeton mint --user alice --user bob --expires 7d      a link for each, in one batch
  jeton mint --user alice --uses unlimited --expires 2026-12-01T12:00Z
  jeton mint --user alice --qr                         with a QR code for the phone
  jeton mint --user alice --record --note 'new phone'  in `jeton list` at once
  jeton mint --user alice --format share | mail -s VPN alice@example.com
  jeton mint --csv people.csv > links.csv              a link for each line, in one batch
  jeton mint --csv people.csv --sheet links.html       a page to print, with QR codes
  jeton mint --user alice --key k.pem --public-url https://vpn.example.com
                                                       on a machine without jeton.toml

The first line of people.csv names its columns: user, and optionally profile_type,
expires, uses and network. The options apply to empty cells. Cells are separated by
commas, or by semicolons or tabs if the first line has no comma. Other columns, such as
email, are kept beside the links. The tables that jeton writes can be read, too.

If jeton.toml on this machine has [profiles], a user without a profile is refused.

Minting needs a signing key and the public URL, but no network. Send users the share
link: previews and scanners that open it spend no use.";

/// Mint links to the profiles of users, offline
///
/// By default, a link works once, within one hour. All links of one run are a batch, which
/// `jeton revoke --batch` revokes as a whole.
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
#[command(group(ArgGroup::new("orders").required(true).args(["users", "csv"])))]
pub(crate) struct MintArgs {
    /// User of the profile; repeat the option to mint a link for each
    #[arg(long = "user", value_name = "USER")]
    users: Vec<NewUserName>,

    /// CSV file that describes one link on each line, or `-` for stdin; see below
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    csv: Option<PathBuf>,

    /// Kind of profile: user-locked (asks for the user's password), autologin (needs no password)
    /// or server-locked (for any user, with a password)
    #[arg(long, value_name = "KIND", default_value_t)]
    profile_type: ProfileKind,

    /// When the link expires: a span such as 90m, 1h, 7d, `2 weeks`, or a time such as
    /// 2026-12-01T12:00Z; at most 366 days
    #[arg(long, value_name = "WHEN", default_value = "1h", allow_hyphen_values = true)]
    expires: Expiry,

    /// Number of uses, or `unlimited`
    #[arg(long, value_name = "N", default_value_t = UseLimit::ONCE)]
    uses: UseLimit,

    /// Network from which the link can be used, such as 192.0.2.0/24 [default: any]
    #[arg(long, value_name = "CIDR")]
    network: Option<IpNetwork>,

    /// Output format [default: text; csv with --csv; none with --sheet]
    #[arg(long, value_enum)]
    format: Option<MintFormat>,

    /// Write a new HTML file to print, with a QR code and a link for each user
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    sheet: Option<PathBuf>,

    /// Draw the import link as a QR code on stderr
    #[arg(long)]
    qr: bool,

    /// Mint also for users without a profile, and do not ask the node whether the links work
    #[arg(long)]
    unchecked: bool,

    #[command(flatten)]
    minter: MinterArgs,

    #[command(flatten)]
    permission: PermissionArgs,

    #[command(flatten)]
    recording: RecordArgs,
}

pub(crate) fn run(args: &MintArgs, global: &Global) -> Result<(), Failure> {
    let now = SystemClock.now();
    let recorder = args.recording.open(&args.minter.passphrase, global)?;
    let permissions = args.permission.read()?;
    let is_given = !matches!(permissions, Permissions::Unknown);
    let check = match &recorder {
        Some(recorder) => recorder.ask(permissions)?,
        None => args.offline_check(permissions, global, now),
    };
    let passwords = minting::passwords(global);
    let check = if args.unchecked { check.without_profiles() } else { check };
    let check = check.with_passwords(passwords);
    let Orders { rows, count, other_columns, remarks } = args.orders(&check, now)?;
    let minter = args.minter.open(global)?;
    let batch = Batch(random::bytes()?);
    let mut parts = mint_in_parts(&minter, rows, batch, now).peekable();
    if let Some(recorder) = recorder.as_ref().filter(|_| !args.unchecked)
        && let Some(Ok(part)) = parts.peek()
        && let Some(first) = part.links.first()
    {
        recorder.check(first, is_given)?;
    }
    let mut parts: MintedParts<'_> = Box::new(parts);
    // Write the sheet first: if this fails, no link was shown.
    if let Some(path) = &args.sheet {
        let minted = write_sheet(path, parts, count, passwords)?;
        parts = Box::new(iter::once(Ok(minted)));
    }
    let shown = args.show(parts, count, &other_columns, recorder.is_some());
    let tokens = shown.map_err(|failure| with_batch(&failure, batch))?;
    if args.format() == Some(MintFormat::Text) {
        output::remark(
            "Anyone who has a link can use it. Send the share link: a preview that opens it spends \
             no use.",
        );
    }
    if args.csv.is_some() || args.sheet.is_some() {
        output::remark(&batch_remark(count, batch));
    }
    remarks.iter().for_each(|remark| output::remark(remark));
    let Some(recorder) = recorder else { return Ok(()) };
    if tokens.len() > 1 {
        output::remark(
            "Recording the links at the node. If this is interrupted, all links still work, but \
             `jeton list` lists the unrecorded ones only from their first use on.",
        );
    }
    let bar = progress::bar(tokens.len(), "recording");
    let recorded = recorder.record(&tokens, &bar);
    bar.finish_and_clear();
    recorded
}

impl MintArgs {
    /// Returns what can be checked without recording: the profiles on this machine, if there are
    /// any, and who may have autologin, if a node is here.
    fn offline_check(
        &self,
        permissions: Permissions,
        global: &Global,
        now: UnixSeconds,
    ) -> OrderCheck {
        let config = LazyConfig::new(global);
        let Ok(config) = config.get() else { return OrderCheck::offline(permissions) };
        if self.profile_type == ProfileKind::Autologin
            && matches!(permissions, Permissions::Unknown)
            && let Ok(node) = AdminClient::open(config, None, &self.minter.passphrase)
            && let Ok(users) = node.users()
        {
            return OrderCheck::of_users(users, Permissions::Unknown);
        }
        let check = OrderCheck::offline(permissions);
        let profiles = config.profiles.as_ref().filter(|_| !self.unchecked);
        match profiles.map(source::open) {
            Some(Ok(source)) => check.with_profiles(source, now),
            // A user who mints may not be allowed to read them.
            Some(Err(ProfileError::Io { source, .. })) if source.kind() == PermissionDenied => {
                check
            }
            Some(Err(error)) => {
                output::remark(&format!(
                    "warning: cannot open the profiles, so the users are not checked: {}",
                    error_chain(&error)
                ));
                check
            }
            None => check,
        }
    }

    /// Returns the orders of the command line or of the file.
    fn orders(&self, check: &OrderCheck, now: UnixSeconds) -> Result<Orders<'_>, Failure> {
        let lifetime = self.expires.lifetime(now).map_err(|error| {
            Failure::new(&error, "--expires takes a span such as 1h or 7d, or a time in the future")
        })?;
        let order = move |user: &NewUserName| Order {
            user: user.clone(),
            kind: self.profile_type,
            lifetime,
            uses: self.uses,
            network: self.network,
        };
        match &self.csv {
            Some(path) => orders_csv::read(path, order, check, now),
            None => {
                let orders: Vec<_> = self.users.iter().map(order).collect();
                orders.iter().try_for_each(|order| check.accept(order))?;
                Ok(orders.into())
            }
        }
    }

    /// Shows each part of the links while the next one is minted. Returns the tokens if they
    /// `are_kept`.
    fn show(
        &self,
        parts: MintedParts<'_>,
        count: usize,
        other_columns: &[String],
        are_kept: bool,
    ) -> Result<Vec<Token>, Failure> {
        let (mut is_first, mut tokens) = (true, Vec::new());
        let bar = if output::is_to_file() {
            progress::bar(count, "minting")
        } else {
            ProgressBar::hidden()
        };
        let mut show = |part: MintedPart| -> Result<(), Failure> {
            if let Some(format) = self.format() {
                output::show(&formatted(&part, format, other_columns, is_first)?)?;
            }
            if self.qr {
                draw(&part.links)?;
            }
            is_first = false;
            bar.inc(part.links.len() as u64);
            if are_kept {
                tokens.extend(part.links.into_iter().map(|one| one.token));
            }
            Ok(())
        };
        processors::prefetch(parts, |mut parts| parts.try_for_each(|part| show(part?)))?;
        bar.finish_and_clear();
        Ok(tokens)
    }

    /// Returns the output format; `None` if the sheet is the only output.
    fn format(&self) -> Option<MintFormat> {
        match (self.format, &self.csv, &self.sheet) {
            (Some(format), ..) => Some(format),
            (None, _, Some(_)) => None,
            (None, Some(_), None) => Some(MintFormat::Csv),
            (None, None, None) => Some(MintFormat::Text),
        }
    }
}

/// Mints all `count` links and writes them to a sheet.
fn write_sheet(
    path: &Path,
    parts: MintedParts<'_>,
    count: usize,
    passwords: Passwords,
) -> Result<MintedPart, Failure> {
    let bar = progress::bar(count, "minting");
    let mut minted = MintedPart::default();
    for part in parts {
        let part = part?;
        minted.links.extend(part.links);
        minted.other_cells.extend(part.other_cells);
        bar.set_position(minted.links.len() as u64);
    }
    bar.set_message("drawing");
    bar.set_position(0);
    sheet::write(path, &minted.links, passwords, &bar)?;
    bar.finish_and_clear();
    if count > sheet::CARDS_EASY_MAX {
        output::remark(&large_sheet(count));
    }
    Ok(minted)
}

fn large_sheet(cards: usize) -> String {
    format!(
        "warning: the sheet has {cards} cards; browsers may have problems with more than {}\n\
         hint: split the table and mint a sheet for each part; `--format csv` has no such limit",
        sheet::CARDS_EASY_MAX
    )
}

/// Adds to the hint of a failure how to revoke the links that were shown before it.
fn with_batch(failure: &Failure, batch: Batch) -> Failure {
    let revoke = format!("To revoke links that were already shown: jeton revoke --batch {batch}");
    Failure::say(failure.reason(), format!("{}. {revoke}", failure.hint()))
}

fn batch_remark(count: usize, batch: Batch) -> String {
    let links = counted(count, "link");
    format!("{links}, batch {batch}. To revoke all of them: jeton revoke --batch {batch}")
}

fn draw(minted: &[Minted]) -> Result<(), Failure> {
    for minted in minted {
        output::remark(&format!("{}:", minted.claims.user));
        output::remark(&qr::draw(&minted.links.scan, &std::io::stderr())?);
    }
    Ok(())
}

/// Formats a part of the links.
fn formatted(
    MintedPart { links: minted, other_cells }: &MintedPart,
    format: MintFormat,
    other_columns: &[String],
    is_first: bool,
) -> Result<String, Failure> {
    let table = || table(minted).with_others(other_columns, other_cells);
    match format {
        MintFormat::Text => {
            let blocks: Vec<_> = minted.iter().map(block).collect();
            Ok(if is_first { "" } else { "\n" }.to_owned() + &blocks.join("\n"))
        }
        MintFormat::Json => table().to_json_lines(),
        MintFormat::Csv => table().csv(is_first),
        MintFormat::Url => {
            Ok(minted.iter().map(|minted| format!("{}\n", minted.links.import)).collect())
        }
        MintFormat::Share => {
            Ok(minted.iter().map(|minted| format!("{}\n", minted.links.share)).collect())
        }
    }
}

fn block(minted: &Minted) -> String {
    let Minted { kind, claims, token, links } = minted;
    let mut facts = Facts::default();
    facts.add("user", claims.user.as_str());
    facts.add("import", &links.import);
    facts.add("download", &links.download);
    facts.add("share", &links.share);
    facts.add("id", token.id().nonce.to_string());
    facts.add("batch", claims.nonce.batch().to_string());
    facts.add("kind", kind.as_str());
    facts.add("uses", claims.uses.to_string());
    if let Some(network) = claims.network {
        facts.add("network", network.to_string());
    }
    facts.add("expires", local_time::both(claims.expires_at()));
    facts.to_text()
}

fn table(minted: &[Minted]) -> Table {
    Table::of(
        minted,
        &[
            ("id", |minted| minted.token.id().nonce.to_string().into()),
            ("key_id", |minted| minted.token.id().key_id.to_string().into()),
            ("batch", |minted| minted.claims.nonce.batch().to_string().into()),
            ("user", |minted| minted.claims.user.as_str().into()),
            ("profile_type", |minted| minted.kind.as_str().into()),
            ("uses", |minted| minted.claims.uses.count().into()),
            ("network", |minted| minted.claims.network.map(|network| network.to_string()).into()),
            ("issued_at", |minted| minted.claims.issued_at.to_string().into()),
            ("expires_at", |minted| minted.claims.expires_at().to_string().into()),
            ("import_url", |minted| minted.links.import.as_str().into()),
            ("download_url", |minted| minted.links.download.as_str().into()),
            ("share_url", |minted| minted.links.share.as_str().into()),
            ("token", |minted| minted.token.as_str().into()),
        ],
    )
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::num::NonZeroU32;

    use clap::ValueEnum as _;

    use super::*;
    use crate::mint::permission::Permissions;
    use crate::mint::tests::{mint, order};
    use crate::token::UnixSeconds;

    const NOW: u64 = 1_795_435_200;

    fn minted() -> Vec<Minted> {
        let order = |user| Order { uses: UseLimit::Unlimited, ..order(user) };
        mint(&["alice", "bob"].map(order), NOW)
    }

    fn whole(links: Vec<Minted>, format: MintFormat) -> String {
        formatted(&MintedPart { links, other_cells: Vec::new() }, format, &[], true).unwrap()
    }

    #[test]
    fn the_parts_join_to_the_whole() {
        for format in MintFormat::value_variants() {
            let part = |start, end| {
                let other_cells = (start..end).map(|at| vec![format!("{at}@x")]).collect();
                let part = MintedPart { links: minted().drain(start..end).collect(), other_cells };
                formatted(&part, *format, &["email".to_owned()], start == 0).unwrap()
            };
            assert_eq!(part(0, 1) + &part(1, 2), part(0, 2));
        }
    }

    #[test]
    fn the_url_format_is_the_import_link_alone() {
        let url = whole(minted(), MintFormat::Url);
        let minted = minted();
        let lines: Vec<_> = url.lines().collect();
        let prefix =
            "openvpn://import-profile/https://vpn.example.com/rest/GetProfileViaToken?token=";
        assert_eq!(lines[0], format!("{prefix}{}", minted[0].token.as_str()));
        assert_eq!(lines.len(), 2);
    }

    #[test]
    fn its_csv_orders_the_same_again() {
        let orders = [
            Order { uses: UseLimit::Unlimited, ..order("=1+1") },
            Order { uses: UseLimit::Limited(NonZeroU32::new(3).unwrap()), ..order("bob") },
            Order { network: Some("192.0.2.0/24".parse().unwrap()), ..order("carol") },
            Order { kind: ProfileKind::Autologin, ..order("J\u{fc}rgen, \"J\"") },
        ];
        let mut file = tempfile::NamedTempFile::new().unwrap();
        file.write_all(whole(mint(&orders, NOW), MintFormat::Csv).as_bytes()).unwrap();
        let check = OrderCheck::offline(Permissions::Vouched);
        let order_for = |user: &NewUserName| order(user.name().as_str());
        let again =
            orders_csv::read(file.path(), order_for, &check, UnixSeconds::new(NOW)).unwrap();
        assert_eq!(again.rows.map(|row| row.unwrap().0).collect::<Vec<_>>(), orders);
    }

    #[test]
    fn the_json_format_has_one_object_a_line() {
        let json = whole(minted(), MintFormat::Json);
        let minted = minted();
        let first: serde_json::Value = serde_json::from_str(json.lines().next().unwrap()).unwrap();
        for (field, value) in [
            ("id", "AQEBAQICAgICAgICAgICAg"),
            ("batch", "01010101"),
            ("user", "alice"),
            ("profile_type", "user-locked"),
            ("issued_at", "2026-11-23T12:00:00Z"),
            ("expires_at", "2026-11-23T13:00:00Z"),
            ("token", minted[0].token.as_str()),
        ] {
            assert_eq!(first[field], value, "{field}");
        }
        assert!(first["uses"].is_null() && first["network"].is_null(), "{first}");
        assert_eq!(json.lines().count(), 2);
    }

    #[test]
    fn the_text_format_has_the_links_and_the_expiry() {
        let text = whole(minted(), MintFormat::Text);
        let minted = minted();
        let plain = anstream::adapter::strip_str(&text).to_string();
        let share = format!("share     https://vpn.example.com/t/{}", minted[0].token.as_str());
        for line in [share.as_str(), "user      alice", "user      bob", "uses      unlimited"] {
            assert!(plain.lines().any(|found| found == line), "{line} in {plain}");
        }
        assert!(plain.contains("expires   2026-11-23T13:00:00Z"), "{plain}");
    }
}
