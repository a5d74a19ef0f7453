//! The formats in which `mint` and `device renew` show links.

use jeton_core::failure::Failure;
use jeton_mint::Minted;
use jeton_mint::link_text::{self, LinksFormat};
use jeton_tables::MintedPart;

use crate::cli::terminal::format::MintFormat;
use crate::cli::terminal::table::Table;

/// Formats a part of the links.
pub(super) fn formatted(
    MintedPart { links, other_cells, .. }: &MintedPart,
    format: MintFormat,
    other_columns: &[String],
    is_first: bool,
) -> Result<String, Failure> {
    let table =
        || Table::from_items(links, link_text::FIELDS).with_others(other_columns, other_cells);
    match format {
        MintFormat::Text => {
            Ok(if is_first { "" } else { "\n" }.to_owned() + &LinksFormat::Text.render(links)?)
        }
        MintFormat::Json => table().to_json_lines(),
        MintFormat::Csv => table().csv(is_first),
        MintFormat::Url => LinksFormat::Url.render(links),
        MintFormat::Share => LinksFormat::Share.render(links),
    }
}

/// Returns two lines for each link: for whom it is and when it expires, and its share link.
pub(super) fn brief(links: &[Minted]) -> String {
    links.iter().map(|link| link_text::brief(link, None)).collect()
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::num::NonZeroU32;

    use clap::ValueEnum as _;
    use jeton_api::mint::order_check::OrderCheck;
    use jeton_core::token::{NewUserName, ProfileKind, UnixSeconds, UseLimit};
    use jeton_mint::Order;
    use jeton_mint::permission::Permissions;
    use jeton_mint::time::local_time;
    use jeton_tables::{TableOptions, orders_csv};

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
        assert_eq!(brief(&minted).lines().collect::<Vec<_>>(), expected);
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
    fn both_binaries_print_the_same_json() {
        assert_eq!(whole(minted(), MintFormat::Json), LinksFormat::Json.render(&minted()).unwrap());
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
