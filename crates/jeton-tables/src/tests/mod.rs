//! Tables of orders, read as a whole.

mod exports;
mod joiners;
mod leavers;
mod odd_rows;
mod staff;
mod workbooks;

use std::path::Path;

use jeton_api::mint::order_check::OrderCheck;
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::{NewUserName, ProfileKind, UseLimit};
use jeton_mint::Order;
use jeton_mint::permission::Permissions;
use proptest::prelude::*;

use super::orders_csv::{Orders, parse, read};
use super::*;
use crate::samples::{minter, order};

const NOW: UnixSeconds = UnixSeconds::new(1_795_435_200);

/// What tables are made of.
const PARTS: [&str; 20] = [
    "user",
    "uses",
    "expires",
    "network",
    "profile_type",
    "alice",
    "7d",
    "3",
    "sep=;",
    "'",
    "\"",
    ",",
    ",",
    ";",
    "\t",
    "\r\n",
    "\n",
    "\n",
    "\u{feff}",
    "\u{e9}",
];

/// Returns the orders of a file, or its error and the hint.
fn orders(file: &[u8], user_column: Option<&str>) -> Result<Orders<'static>, String> {
    orders_with(file, &options(user_column))
}

fn orders_with(file: &[u8], options: &TableOptions<'_>) -> Result<Orders<'static>, String> {
    let check = OrderCheck::offline(Permissions::Vouched);
    parse(file, options, |user| order(user.name().as_str()), &check, NOW)
        .map_err(|error| format!("{error}; {}", error.hint(OptionStyle::CommandLine)))
}

fn options(user_column: Option<&str>) -> TableOptions<'static> {
    TableOptions { user_column: user_column.map(str::to_owned), ..TableOptions::default() }
}

fn users(orders: &Orders<'_>) -> Vec<String> {
    orders.rows().map(|row| row.unwrap().order.user.to_string()).collect()
}

#[track_caller]
fn assert_remark(orders: &Orders<'_>, words: &str) {
    assert!(
        orders.remarks.all().iter().any(|remark| remark.contains(words)),
        "{:?}",
        orders.remarks.all()
    );
}

#[track_caller]
fn assert_refused(file: &[u8], words: &str) {
    let error = orders(file, None).map(|orders| users(&orders)).expect_err(words);
    assert!(error.contains(words), "{error}");
}

fn parsed(text: &str) -> Result<Vec<Order>, String> {
    let order_for =
        |user: &NewUserName| Order { uses: UseLimit::Unlimited, ..order(user.name().as_str()) };
    parse(
        text.as_bytes(),
        &TableOptions::default(),
        order_for,
        &OrderCheck::offline(Permissions::Vouched),
        NOW,
    )
    .map(|read| read.rows().map(|row| row.unwrap().order).collect())
    .map_err(|error| error_chain(&error))
}

#[test]
fn keeps_the_columns_that_it_does_not_know() {
    let text = "E-Mail,user,id,Department,\na@b.example,alice,7,'=1+1,\n,bob,,,\n";
    let check = OrderCheck::offline(Permissions::Unknown);
    let read = parse(
        text.as_bytes(),
        &TableOptions::default(),
        |user| order(user.name().as_str()),
        &check,
        NOW,
    )
    .unwrap();
    assert_eq!(read.other_columns, ["E-Mail", "Department"]);
    let cells: Vec<_> = read.rows().map(|row| row.unwrap().other_cells).collect();
    assert_eq!(cells, [["a@b.example", "=1+1"], ["", ""]]);
}

#[test]
fn keeps_the_columns_that_only_the_list_of_users_has() {
    let read = orders(b"user,devices,links,connected,never_seen\nal,2,1,no,no\n", None).unwrap();
    assert_eq!(read.other_columns, ["devices", "links", "connected", "never_seen"]);
}

#[test]
fn warns_of_a_column_that_looks_like_a_last_day() {
    for (column, cell, warns) in [
        ("Last day", "90d", true),
        ("Lahkumine", "31.03.2027", true),
        ("accountExpires", "0", false),
        ("Start date", "2027-03-31", false),
        ("Alkanut", "2020-03-31", false),
    ] {
        let read = orders(format!("user,{column}\nal,{cell}\n").as_bytes(), None).unwrap();
        assert_eq!(read.remarks.all().concat().contains("access_until"), warns, "{column}");
    }
}

#[test]
fn reads_a_column_of_dates_as_a_whole() {
    for (others, expected) in [
        ("25/04/2027", Some("2027-04-0")),
        ("4-25-2027", Some("2027-03-0")),
        ("05/06/2027", None),
        ("25/04/2027\ncem,04/26/2027", None),
    ] {
        let text = format!("user,access_until\nann,03/04/2027\nbob,{others}\n");
        let read = orders(text.as_bytes(), None).ok();
        let day = read.map(|read| read.last_days.values().next().unwrap().to_string());
        // The last digit of the day depends on the time zone.
        assert_eq!(day.as_ref().map(|day| &day[..9]), expected, "{text}");
        let expiring = orders(text.replace("access_until", "expires").as_bytes(), None);
        assert_eq!(expiring.is_ok(), expected.is_some(), "{text}");
    }
    assert_refused(b"user,access_until\nann,6m\n", "6mo for months");
}

#[test]
fn a_user_without_access_needs_no_profile() {
    let limits = serde_json::json!({
        "blocked": ["gone"],
        "last_days": [{ "user": "old", "until": NOW }],
        "born_at": NOW,
    });
    let limits = serde_json::from_value(limits).unwrap();
    let users =
        serde_json::json!({ "users": [{ "user": "alice", "autologin": false, "profile": true }] });
    let check =
        OrderCheck::from_users(serde_json::from_value(users).unwrap(), Permissions::Unknown);
    let check = check.with_limits(&limits, false, NOW);
    for (row, is_accepted) in
        [("gone,", true), ("gone,9d", true), ("old,", true), ("old,9d", true), ("eve,", false)]
    {
        let text = format!("user,access_until\nalice,\n{row}\n");
        let order_for = |user: &NewUserName| order(user.name().as_str());
        let read = parse(text.as_bytes(), &options(None), order_for, &check, NOW);
        assert_eq!(read.is_ok(), is_accepted, "{row}");
    }
}

#[test]
fn takes_a_name_with_a_blank_if_it_is_a_known_user() {
    let text = "username,email\nMira Holt,mira@corp.test\n";
    assert_refused(text.as_bytes(), "display names");
    let is_user = |name: &str| name == "Mira Holt";
    let known = TableOptions { is_user: Some(&is_user), ..options(None) };
    let check = OrderCheck::offline(Permissions::Unknown);
    let read = parse(text.as_bytes(), &known, |user| order(user.name().as_str()), &check, NOW);
    assert_eq!(users(&read.unwrap()), ["Mira Holt"]);
}

#[test]
fn rejects_a_misspelled_column_in_any_case() {
    for column in ["networks", "NETWORKS", "Netwrk"] {
        let error = parsed(&format!("user,{column}\nalice,192.0.2.0/24\n")).unwrap_err();
        assert!(error.contains("`network`"), "{error}");
    }
}

#[test]
fn requires_only_the_user_and_takes_the_rest_from_the_command_line() {
    for text in ["user\nalice\nbob\n", "\u{feff}user\r\nalice\r\nbob", "user\n\n alice \nbob"] {
        let orders = parsed(text).unwrap();
        let users: Vec<_> = orders.iter().map(|order| order.user.name().as_str()).collect();
        assert_eq!(users, ["alice", "bob"], "{text:?}");
        assert!(orders.iter().all(|order| order.uses == UseLimit::Unlimited));
    }
}

#[test]
fn accepts_any_order_of_columns_and_empty_cells() {
    let text = "uses,expires,user,profile_type\n\
                3,7d,\"smith, al\",autologin\n\
                ,2026-11-24T12:00Z,bob,\n\
                unlimited,,carol,server-locked\n";
    let orders = parsed(text).unwrap();
    assert_eq!(orders[0].user.name().as_str(), "smith, al");
    assert_eq!((orders[0].kind, orders[0].uses.count()), (ProfileKind::Autologin, Some(3)));
    assert_eq!(orders[0].lifetime.seconds(), 7 * 86_400);
    assert_eq!((orders[1].kind, orders[1].uses.count()), (ProfileKind::UserLocked, None));
    assert_eq!(orders[1].lifetime.seconds(), 86_400);
    assert_eq!(orders[2].lifetime.seconds(), 3_600);
}

#[test]
fn errors_name_the_line_and_the_column() {
    for (text, message) in [
        ("", "the line with the names of the columns is missing"),
        ("user\n", "the table lists no users"),
        ("name\nalice\n", "line 1 has no column `user`"),
        ("uses\n1\n", "line 1 has no column `user`"),
        ("user,network\nalice,10.0.0.0/99\n", "line 2, column `network`: "),
        ("user\nalice\n\"bob\ncarol\n", "line 3 has an opening quote without a closing one"),
        ("user,uses\n\"a\"\"b,1\n", "line 2 has an opening quote without a closing one"),
        ("user,User\na,b\n", "has the column `user` twice"),
        ("user,Networks\na,b\n", "the column `Networks`: did you mean `network`?"),
        ("user,profil type\na,b\n", "did you mean `profile_type`?"),
        ("user\nalice\na/b\n", "line 3, column `user`: "),
        ("user\na\u{202e}b\n", "line 2, column `user`: the user name holds U+202E"),
        ("user,uses\nalice,\n\"two\nlines\",1\n", "line 3, column `user`: "),
        ("user,uses\nalice,1\nbob,0\n", "line 3, column `uses`: uses are a number from 1"),
        ("user,expires\nalice,7\n", "line 2, column `expires`: 7 has no unit"),
        ("user,expires\nalice,400d\n", "line 2, column `expires`: a link can be valid for"),
        ("user,profile_type\nalice,both\n", "line 2, column `profile_type`: `both` is no"),
        ("user,uses\nalice\n", "line 2: 1 cells, but the first line has 2"),
    ] {
        let error = parsed(text).unwrap_err();
        assert!(error.contains(message), "{text:?}: {error}");
    }
}

#[test]
fn counts_lines_as_an_editor_does() {
    for end in ["\n", "\r\n", "\r"] {
        for bad in ["a/b,", "\"open", "nul\0"] {
            let lines = ["", "user,remark", "alice,\"one", "", "two\"", "", "", bad];
            let error = parsed(&lines.join(end)).unwrap_err();
            assert!(error.starts_with("line 8"), "{end:?}: {error}");
        }
    }
}

#[test]
fn the_hint_for_another_encoding_names_the_format() {
    let check = OrderCheck::offline(Permissions::Unknown);
    let orders = parse(
        &b"user\nj\xfcrgen\n"[..],
        &TableOptions::default(),
        |user| order(user.name().as_str()),
        &check,
        NOW,
    );
    assert!(orders.err().unwrap().hint(OptionStyle::CommandLine).contains("`CSV UTF-8`"));
}

#[test]
fn reads_utf16_only_with_a_byte_order_mark() {
    let utf16 = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
    assert_eq!(users(&orders(&utf16("\u{feff}user\ralice\r"), None).unwrap()), ["alice"]);
    assert_refused(&utf16("user\nalice\n"), "is UTF-16");
}

#[test]
fn limits_the_columns_but_not_the_empty_cells_after_them() {
    let table = |columns: usize, empty: usize| {
        let names: String = (1..columns).map(|number| format!(",c{number}")).collect();
        format!("user{names}{}\nalice{}\n", ",".repeat(empty), ",".repeat(columns - 1 + empty))
    };
    assert_eq!(users(&orders(table(1_000, 15_384).as_bytes(), None).unwrap()), ["alice"]);
    assert_refused(table(1_001, 0).as_bytes(), "1001 columns, more than the limit of 1000");
}

#[test]
fn skips_what_spreadsheets_add() {
    for text in [
        "sep=;\r\nuser;uses\r\nalice;2\r\n",
        "user;uses;;\nalice;2;;\n;;;\n",
        "user,uses\nalice,2,,\n   \n,\n",
    ] {
        let orders = parsed(text).unwrap();
        assert_eq!(orders.len(), 1, "{text:?}");
        assert_eq!((orders[0].user.name().as_str(), orders[0].uses.count()), ("alice", Some(2)));
    }
    let error = parsed("user,uses\nalice,2,x\n").unwrap_err();
    assert_eq!(error, "line 2: 3 cells, but the first line has 2");
}

#[test]
fn accepts_semicolons_and_tabs_and_names_in_any_case() {
    for text in ["User;USES\n\"smith; al\";3\n", "user\tUses\nsmith; al\t3\n"] {
        let orders = parsed(text).unwrap();
        assert_eq!(orders[0].user.name().as_str(), "smith; al", "{text:?}");
        assert_eq!(orders[0].uses.count(), Some(3));
    }
    let orders = parsed("user,network\nalice,192.0.2.0/24\nbob;x,\n").unwrap();
    assert_eq!(orders[0].network, Some("192.0.2.0/24".parse().unwrap()));
    assert_eq!((orders[1].user.name().as_str(), orders[1].network), ("bob;x", None));
}

#[test]
fn reports_five_errors_and_counts_the_rest() {
    let error = parsed("user,uses\na/b,0\nalice,x\n,1\nbob,0\nalice\ncarol,0\n").unwrap_err();
    for first in ["line 2, column `user`", "line 2, column `uses`", "line 3, column `uses`"] {
        assert!(error.contains(first), "{error}");
    }
    assert_eq!(error.matches("line ").count() - error.matches("first line").count(), 5);
    assert!(error.ends_with("; and 2 more"), "{error}");
}

proptest! {
    #[test]
    fn any_text_gives_at_most_one_order_a_line(
        parts in prop::collection::vec(prop::sample::select(&PARTS[..]), 0..40),
    ) {
        let text = format!("user{}", parts.concat());
        if let Ok(orders) = parsed(&text) {
            prop_assert!(orders.len() <= text.lines().count(), "{text:?}");
        }
    }
}

#[test]
fn the_error_of_autologin_without_permission_names_the_line() {
    let text = "user,profile_type\nalice,\nbob,autologin\n";
    let order_for = |user: &NewUserName| order(user.name().as_str());
    let check = OrderCheck::offline(Permissions::Unknown);
    let error =
        parse(text.as_bytes(), &TableOptions::default(), order_for, &check, NOW).err().unwrap();
    assert_eq!(
        error.to_string(),
        "line 3, column `profile_type`: the user needs permission to use autologin profiles \
         (need autologin)"
    );
}

#[test]
fn the_error_names_a_missing_file() {
    let message = read(
        Path::new("/nonexistent.csv"),
        &TableOptions::default(),
        |user| order(user.name().as_str()),
        &OrderCheck::offline(Permissions::Unknown),
        NOW,
    )
    .err()
    .unwrap()
    .to_string();
    assert!(message.contains("/nonexistent.csv: cannot be read: No such file"), "{message}");
    assert!(!message.contains("column"), "{message}");
}

#[test]
fn all_parts_are_of_one_batch_and_keep_the_order_and_the_cells() {
    let names = || (0..=PART_LEN).map(|number| number.to_string());
    let rows =
        names().map(|name| Ok(OrderRow { other_cells: vec![name.clone()], ..order(&name).into() }));
    let minter = minter();
    let batch = Batch([1; 4]);
    let parts = mint_in_parts(&minter, rows, batch, UnixSeconds::new(1_000)).map(Result::unwrap);
    let found = parts.flat_map(|part| part.links.into_iter().zip(part.other_cells));
    let found = found.map(|(Minted { claims, .. }, cells)| {
        (claims.nonce.batch(), claims.user.to_string(), cells)
    });
    assert!(found.eq(names().map(|name| (batch, name.clone(), vec![name]))));
}

#[test]
fn finds_the_address_the_name_and_the_language_of_an_export() {
    for text in [
        "user,email,name,language\nal,a@x.example,Al Smith,de\n",
        "First Name [Required],Last Name [Required],Email Address [Required],Locale\nAl,Smith,a@x.example,de\n",
        "userPrincipalName,displayName,preferredLanguage\na@x.example,Al Smith,de\n",
    ] {
        let check = OrderCheck::offline(Permissions::Unknown);
        let order_for = |user: &NewUserName| order(user.name().as_str());
        let orders =
            parse(text.as_bytes(), &TableOptions::default(), order_for, &check, NOW).unwrap();
        let Recipient { line, email, name, language, .. } =
            orders.rows().next().unwrap().unwrap().recipient;
        assert!(orders.has_email && line == 2, "{text}");
        assert_eq!([email, name, language].map(Option::unwrap), ["a@x.example", "Al Smith", "de"]);
    }
}
