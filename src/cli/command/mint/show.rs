//! The formats in which `jeton mint` shows links.

use std::io::{self, IsTerminal as _};

use jeton_core::failure::Failure;
use jeton_core::text::counted;
use jeton_core::token::ProfileKind;
use jeton_service::mint::Minted;
use jeton_service::tables::MintedPart;
use jeton_service::texts::humanize::local_time;

use super::blocked::BlockedOrders;
use crate::cli::terminal::format::MintFormat;
use crate::cli::terminal::labeled_lines::Facts;
use crate::cli::terminal::table::Table;
use crate::cli::terminal::{output, qr};

/// Draws the QR code of each link on stderr.
pub(super) fn draw(minted: &[Minted]) -> Result<(), Failure> {
    for minted in minted {
        output::remark(&format!(
            "{}: scan this code with a phone on which OpenVPN Connect is installed.",
            minted.claims.user
        ));
        output::remark(&qr::draw(&minted.links.scan, &io::stderr())?);
    }
    Ok(())
}

/// Formats a part of the links.
pub(in crate::cli) fn formatted(
    MintedPart { links: minted, other_cells, .. }: &MintedPart,
    format: MintFormat,
    other_columns: &[String],
    is_first: bool,
) -> Result<String, Failure> {
    let table = || table(minted).with_others(other_columns, other_cells);
    match format {
        MintFormat::Text => {
            let is_terminal = io::stdout().is_terminal();
            let blocks: Vec<_> = minted.iter().map(|minted| block(minted, is_terminal)).collect();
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

/// Returns two lines for each link: for whom it is and when it expires, and its share link.
pub(super) fn brief(links: &[Minted], blocked: &BlockedOrders) -> String {
    let lines = |Minted { kind, claims, links, .. }: &Minted| {
        let kind = if *kind == ProfileKind::default() { String::new() } else { format!("{kind} ") };
        let uses = match claims.uses.count() {
            Some(1) => "once".to_owned(),
            Some(count) => counted(count, "time"),
            None => "any number of times".to_owned(),
        };
        let network = claims.network.map(|network| format!(" from {network}")).unwrap_or_default();
        let expiry = local_time::on_paper(claims.expires_at());
        let state = if blocked.is_refused(&claims.user) {
            "is refused until the user has access again".to_owned()
        } else {
            format!("works {uses}{network}")
        };
        format!(
            "The {kind}link for {} {state}, and expires on {expiry}:\n{}\n",
            claims.user, links.share
        )
    };
    links.iter().map(lines).collect()
}

/// Returns the lines of one link. On a terminal the share link leads, because it is the one to
/// send. Scripts rely on the other order.
fn block(minted: &Minted, is_terminal: bool) -> String {
    let Minted { kind, claims, token, links } = minted;
    let mut facts = Facts::default();
    if is_terminal {
        facts.add("share", &links.share);
    }
    facts.add("user", claims.user.as_str());
    facts.add("import", &links.import);
    facts.add("download", &links.download);
    if !is_terminal {
        facts.add("share", &links.share);
    }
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
    Table::from_items(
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
    use jeton_core::token::{NewUserName, UnixSeconds, UseLimit};
    use jeton_service::api::access_limits::AccessLimits;
    use jeton_service::mint::Order;
    use jeton_service::mint::order_check::OrderCheck;
    use jeton_service::mint::permission::Permissions;
    use jeton_service::tables::{TableOptions, orders_csv};

    use super::*;
    use crate::samples::{mint, order};

    const NOW: u64 = 1_795_435_200;

    fn minted() -> Vec<Minted> {
        let order = |user| Order { uses: UseLimit::Unlimited, ..order(user) };
        mint(&["alice", "bob"].map(order), NOW)
    }

    fn whole(links: Vec<Minted>, format: MintFormat) -> String {
        formatted(&MintedPart { links, ..MintedPart::default() }, format, &[], true).unwrap()
    }

    #[test]
    fn the_parts_join_to_the_whole() {
        for format in MintFormat::value_variants() {
            let part = |start, end| {
                let other_cells = (start..end).map(|at| vec![format!("{at}@x")]).collect();
                let part = MintedPart {
                    links: minted().drain(start..end).collect(),
                    other_cells,
                    recipients: Vec::new(),
                };
                formatted(&part, *format, &["email".to_owned()], start == 0).unwrap()
            };
            assert_eq!(part(0, 1) + &part(1, 2), part(0, 2));
        }
    }

    #[test]
    fn the_share_link_leads_only_on_a_terminal() {
        let labels = |is_terminal| {
            let text = anstream::adapter::strip_str(&block(&minted()[0], is_terminal)).to_string();
            text.lines().filter_map(|line| line.split(' ').next()).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(labels(true), "share user import download id batch kind uses expires");
        assert_eq!(labels(false), "user import download share id batch kind uses expires");
    }

    #[test]
    fn the_brief_form_has_the_share_link_and_only_what_is_unusual() {
        let special = Order {
            kind: ProfileKind::Autologin,
            uses: UseLimit::Limited(NonZeroU32::new(3).unwrap()),
            network: Some("192.0.2.0/24".parse().unwrap()),
            ..order("bob")
        };
        let minted = mint(&[Order { uses: UseLimit::ONCE, ..order("alice") }, special], NOW);
        let expiry = local_time::on_paper(UnixSeconds::new(NOW + 3_600));
        let expected = [
            format!("The link for alice works once, and expires on {expiry}:"),
            minted[0].links.share.clone(),
            format!(
                "The autologin link for bob works 3 times from 192.0.2.0/24, and expires on {expiry}:"
            ),
            minted[1].links.share.clone(),
        ];
        assert_eq!(brief(&minted, &BlockedOrders::default()).lines().collect::<Vec<_>>(), expected);

        let alice = minted[0].claims.user.clone();
        let limits = AccessLimits { blocked: vec![alice.clone()], last_days: Vec::new() };
        let blocked =
            BlockedOrders::find([alice].into_iter(), &limits, &[].into(), UnixSeconds::new(NOW));
        let text = brief(&minted, &blocked);
        assert!(
            text.starts_with("The link for alice is refused until") && text.contains("bob works")
        );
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
        let again = orders_csv::read(
            file.path(),
            &TableOptions::default(),
            order_for,
            &check,
            UnixSeconds::new(NOW),
        )
        .unwrap();
        assert_eq!(again.rows().map(|row| row.unwrap().order).collect::<Vec<_>>(), orders);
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
